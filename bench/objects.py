"""Measures a replicated object with a long history, on three agents on loopback. bench/objects.sh runs it."""
from __future__ import annotations

import argparse
import asyncio
import ipaddress
import json
import multiprocessing
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import edgeraft

NAME = "ledger"
ACCOUNTS = 4000  # of 25 bytes each: a state of 100 kB
FILLERS = 64  # connections
STARTS = 5
PATIENCE = 120  # seconds
SPAWN = multiprocessing.get_context("spawn")


def account(i: int) -> str:
    return f"account-{i:06}"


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
    def __init__(self, binary: str, home: Path, data: Path, address: str, peers: list[str]) -> None:
        home.mkdir()
        (home / "config").write_text(f'name = "{home.name}"\ndata_dir = "{data}/data"\n')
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

    def written(self) -> Counter[str]:
        """Returns the bytes and syncs so far."""
        return Counter(self.client.status()["storage"]["written"]["since_start"])


@contextmanager
def cluster(binary: str, home: Path, disks: Path | None = None) -> Iterator[list[Agent]]:
    """Yields three voters, the leader first. `disks` has a folder for each, from device-1 on."""
    peers = own_addresses()
    with ExitStack() as stack:
        agents = []
        for i, address in enumerate(peers):
            agents.append(Agent(binary, home / f"device-{i + 1}", (disks or home) / f"device-{i + 1}", address, peers))
            stack.callback(agents[-1].process.wait)
            stack.callback(agents[-1].process.kill)
            agents[-1].client.status()
        key = json.loads(agents[0].run("init", "--json"))["key"]
        for agent in agents[1:]:
            agent.run("join", stdin=key + "\n")
        until("three voters", lambda: [m["role"] for m in agents[0].client.status()["members"]] == ["voter"] * 3)
        yield sorted(agents, key=Agent.leads, reverse=True)


async def append_all(path: str, numbers: Iterator[int]) -> None:
    """Appends over one connection, without idempotency keys."""
    reader, writer = await asyncio.open_unix_connection(path)
    for i in numbers:
        body = json.dumps({"call": "set", "args": [account(i % ACCOUNTS), 1_000_000 + i], "id": f"{i:016x}"}, separators=(",", ":"))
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
    args = parser.parse_intermixed_args()
    with tempfile.TemporaryDirectory() as home, cluster(args.binary, Path(home)) as agents:
        ledger = agents[0].client.replicate(NAME, Ledger())
        with ledger:  # type: ignore[attr-defined]
            for commands in sorted(args.commands):
                measure_size(agents, ledger, commands)


if __name__ == "__main__":
    main()
