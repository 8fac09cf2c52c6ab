"""Measures replicated objects on three agents on loopback. bench/objects.sh runs it."""
from __future__ import annotations

import argparse
import asyncio
import importlib
import ipaddress
import json
import multiprocessing
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import edgeraft

NAME = "ledger"
ACCOUNTS = 4000  # of 25 bytes each: a state of 100 kB
SMALL_ACCOUNTS = (4, 160, 640, 2400)  # states that the agent holds after each command
SPARSE_COMMANDS = 3
FILLERS = 64  # connections
THREADS = 16
ROUNDS = 40
STARTS = 5
PATIENCE = 120  # seconds
SPAWN = multiprocessing.get_context("spawn")


def account(i: int) -> str:
    return f"account-{i % ACCOUNTS:06}"


class Ledger:
    def __init__(self, accounts: int = ACCOUNTS) -> None:
        self.accounts = {account(i): 1_000_000 for i in range(accounts)}
        self.commands = 0

    @edgeraft.command
    def set(self, name: str, amount: int) -> None:
        self.accounts[name] = amount
        self.commands += 1


def own_addresses() -> list[str]:
    """The process ID makes the loopback address unique, and Linux gives these ports to no socket by itself."""
    host = ipaddress.IPv4Address("127.64.0.0") + os.getpid()
    return [f"{host}:{port}" for port in (19001, 19002, 19003)]


def until(what: str, done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not done():
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.05)


class Agent:
    def __init__(self, binary: str, home: Path, address: str, peers: list[str]) -> None:
        home.mkdir()
        (home / "config").write_text(f'name = "{home.name}"\ndata_dir = "{home}/data"\n')
        self.binary = binary
        self.socket = str(home / "socket")
        self.env = {
            "EDGERAFT_CONFIG": str(home / "config"), "EDGERAFT_SOCKET": self.socket, "EDGERAFT_KEY_FILE": str(home / "key"),
            "EDGERAFT_DISCOVERY": "off", "EDGERAFT_UDP_LISTEN": address, "EDGERAFT_PEERS": ",".join(peers),
        }
        self.process = subprocess.Popen([binary, "run"], env=self.env, stderr=subprocess.DEVNULL)
        self.client = edgeraft.connect(self.socket, PATIENCE)

    def run(self, *args: str, stdin: str = "") -> str:
        return subprocess.run([self.binary, *args], env=self.env, input=stdin, text=True, check=True, stdout=subprocess.PIPE).stdout

    def resident_mib(self) -> float:
        pages = int(Path(f"/proc/{self.process.pid}/statm").read_text().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE") / 2**20

    def leads(self) -> bool:
        return bool(self.client.status()["node"]["role"] == "leader")

    def written(self) -> int:
        return int(self.client.status()["storage"]["written"]["since_start"]["bytes"])


@contextmanager
def cluster(binary: str, home: Path) -> Iterator[list[Agent]]:
    """Yields three voters, the leader first."""
    peers = own_addresses()
    with ExitStack() as stack:
        agents = []
        for i, address in enumerate(peers):
            agents.append(Agent(binary, home / f"device-{i + 1}", address, peers))
            stack.callback(agents[-1].process.wait)
            stack.callback(agents[-1].process.kill)
            agents[-1].client.status()
        key = json.loads(agents[0].run("init", "--json"))["key"]
        for agent in agents[1:]:
            agent.run("join", stdin=key + "\n")
        until("three voters", lambda: [m["role"] for m in agents[0].client.status()["members"]] == ["voter"] * 3)
        yield sorted(agents, key=Agent.leads, reverse=True)


def seconds_for(call: Callable[[str, int], object], calls: int, threads: int, accounts: int = ACCOUNTS) -> float:
    with ThreadPoolExecutor(threads) as pool:
        began = time.monotonic()
        list(pool.map(lambda i: call(account(i % accounts), 1_000_000 + i), range(calls)))
        return time.monotonic() - began


def compare_with_put(agent: Agent, ledger: Ledger, calls: int) -> None:
    """The two kinds take turns, so that a change of the machine's load hits both."""
    accounts = len(ledger.accounts)
    print(f"a state of {len(json.dumps(ledger.accounts, separators=(',', ':')))} bytes")
    kinds: dict[str, Callable[[str, int], object]] = {"put": agent.client.put, "command": ledger.set}
    seconds, written = dict.fromkeys(kinds, 0.0), dict.fromkeys(kinds, 0)
    each = calls // ROUNDS
    for _ in range(ROUNDS):
        for kind, call in kinds.items():
            before = agent.written()
            seconds[kind] += seconds_for(call, each, 1, accounts)
            written[kind] += agent.written() - before
    calls = each * ROUNDS
    for kind in kinds:
        print(f"{kind}: {1000 * seconds[kind] / calls:.2f} ms, {written[kind] / calls:.0f} bytes, {calls / seconds[kind]:.0f} calls a second")
    print(f"command / put: {seconds['command'] / seconds['put']:.2f} in time, {written['command'] / written['put']:.2f} in bytes")
    print(f"command, {THREADS} threads: {calls / seconds_for(ledger.set, calls, THREADS, accounts):.0f} calls a second")


def measure_sparse(agent: Agent) -> None:
    """A small state is stored after each command if they are rare."""
    ledger = agent.client.replicate("sparse", Ledger(SMALL_ACCOUNTS[0]))
    before = agent.written()
    for i in range(SPARSE_COMMANDS):
        ledger.set(account(0), i)
        time.sleep(60)
    print(f"one command a minute: {(agent.written() - before) / SPARSE_COMMANDS:.0f} bytes each")


def rival_node(own: str, peers: list[str], home: Path, settings: dict[str, Any], orders: Connection) -> None:
    """Runs one node of PySyncObj. It answers an order with its calls a second, or with None unless it leads."""
    rival = importlib.import_module("pysyncobj")
    accounts = importlib.import_module("pysyncobj.batteries").ReplDict()
    conf = rival.SyncObjConf(journalFile=str(home / f"{own}.journal"), fullDumpFile=str(home / f"{own}.dump"), **settings)
    node = rival.SyncObj(own, [p for p in peers if p != own], conf, consumers=[accounts])
    until("a leader of PySyncObj", lambda: node.getStatus()["leader"] is not None)
    if own == peers[0]:
        # One command with the whole state fails, because the journal's file only doubles for each write.
        for name, amount in Ledger().accounts.items():
            accounts.set(name, amount)
    until("the state of PySyncObj", lambda: len(accounts) == ACCOUNTS)
    while True:
        calls, threads = orders.recv()
        if node.getStatus()["leader"] == node.selfNode:
            orders.send(calls / seconds_for(lambda name, amount: accounts.set(name, amount, sync=True, timeout=PATIENCE), calls, threads))
        else:
            orders.send(None)


def measure_rival(home: Path, settings: dict[str, Any], calls: int) -> None:
    home.mkdir()
    peers = own_addresses()
    with ExitStack() as stack:
        pipes = []
        for own in peers:
            ours, theirs = SPAWN.Pipe()
            node = SPAWN.Process(target=rival_node, args=(own, peers, home, settings, theirs))
            node.start()
            theirs.close()
            stack.callback(node.join)
            stack.callback(node.kill)
            pipes.append(ours)
        for threads in 1, THREADS:
            for pipe in pipes:
                pipe.send((calls * threads, threads))
                if rate := pipe.recv():
                    print(f"PySyncObj {settings or 'with its defaults'}, {threads} threads: {rate:.0f} calls a second")


async def append_all(path: str, numbers: Iterator[int]) -> None:
    """Appends over one connection, without idempotency keys."""
    reader, writer = await asyncio.open_unix_connection(path)
    for i in numbers:
        body = json.dumps({"call": "set", "args": [account(i), 1_000_000 + i], "id": f"{i:016x}"}, separators=(",", ":"))
        request = f"POST /v1/objects/{NAME}/append?version=1 HTTP/1.1\r\nHost: edgeraft\r\nContent-Length: {len(body)}\r\n\r\n{body}"
        while True:
            writer.write(request.encode())
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            answer = await reader.readexactly(int(head.split(b"content-length:")[1].split()[0]))
            if head.startswith(b"http/1.1 200"):
                break
            code = json.loads(answer)["error"]["code"]
            if code == "outcome_unknown":
                break  # the caller counts what has arrived
            if code not in ("checkpoint_needed", "log_full", "no_leader", "too_many_requests"):
                raise RuntimeError(answer)
            await asyncio.sleep(0.05)
    writer.close()


def fill(path: str, commands: int) -> None:
    async def in_parallel() -> None:
        numbers = iter(range(commands))
        await asyncio.gather(*(append_all(path, numbers) for _ in range(FILLERS)))

    asyncio.run(in_parallel())


def start_seconds(agent: Agent, commands: int) -> float:
    """Returns the time from the start of a new interpreter to its end after one read."""
    program = f"import edgeraft, objects; print(edgeraft.connect({agent.socket!r}).replicate({NAME!r}, objects.Ledger()).commands)"
    path = os.pathsep.join([str(Path(__file__).parent), str(Path(edgeraft.__file__).parent.parent)])
    began = time.monotonic()
    seen = subprocess.check_output([sys.executable, "-B", "-c", program], env={"PYTHONPATH": path})
    if int(seen) != commands:
        raise RuntimeError(f"a new program has {int(seen)} of {commands} commands")
    return time.monotonic() - began


def measure_size(agents: list[Agent], ledger: Ledger, commands: int) -> None:
    began, before = time.monotonic(), ledger.commands
    while (missing := commands - ledger.commands) > 0:
        filler = SPAWN.Process(target=fill, args=(agents[0].socket, missing), daemon=True)
        filler.start()
        filler.join()
        if filler.exitcode:
            raise RuntimeError("the filler failed")
    commands = ledger.commands
    rate = (commands - before) / (time.monotonic() - began)
    resident = ", ".join(f"{agent.resident_mib():.1f}" for agent in agents)
    starts = [start_seconds(agents[1], commands) for _ in range(STARTS)]
    shown = agents[1].client.status()["objects"][0]
    print(f"{commands} commands ({rate:.0f} a second): agents {resident} MiB resident; "
          f"start {statistics.median(starts):.2f} s, at worst {max(starts):.2f} s; "
          f"checkpoint {shown['checkpoint_bytes']} bytes, later commands {shown['command_bytes']} bytes; load {os.getloadavg()[0]:.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("commands", type=int, nargs="*", default=[100_000, 1_000_000])
    parser.add_argument("--calls", type=int, default=4000, help="of each kind, for the comparison with put")
    args = parser.parse_intermixed_args()
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory)
        measure_rival(home / "default", {}, 30)
        measure_rival(home / "tuned", {"appendEntriesPeriod": 0.002, "autoTickPeriod": 0.001}, 300)
        with cluster(args.binary, home) as agents:
            ledger = agents[0].client.replicate(NAME, Ledger())
            with ledger:  # type: ignore[attr-defined]
                compare_with_put(agents[0], ledger, args.calls)
                for commands in sorted(args.commands):
                    measure_size(agents, ledger, commands)
            for accounts in SMALL_ACCOUNTS:
                compare_with_put(agents[0], agents[0].client.replicate(f"small-{accounts}", Ledger(accounts)), args.calls)
        (home / "sparse").mkdir()
        with cluster(args.binary, home / "sparse") as agents:
            measure_sparse(agents[0])


if __name__ == "__main__":
    main()
