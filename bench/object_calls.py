"""Measures the calls of Python objects on three agents on loopback, beside puts and PySyncObj. bench/object-calls.sh runs it.

The modules take turns, so that a change of the machine's load hits all.
"""
from __future__ import annotations

import argparse
import importlib
import itertools
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import edgeraft
from objects import (
    ACCOUNTS,
    PATIENCE,
    SPAWN,
    Agent,
    Ledger,
    account,
    cluster,
    own_addresses,
    until,
)

STATE_BYTES = (1000, 100_000, 1_000_000, 3_000_000)
ACCOUNT_BYTES = 25
PROGRAMS = 8
THREADS = 16
ROUNDS = 3
SECONDS = 3  # of a round
PUT = "put"  # in place of the name of an object


def work(socket: str, name: str, accounts: int, threads: int) -> None:
    """Is a program. For each line of its input, it calls for SECONDS, and prints the seconds of each call."""
    client = edgeraft.connect(socket, PATIENCE)
    call: Callable[[str, int], object] = client.put if name == PUT else client.replicate(name, Ledger(accounts)).set
    numbers = itertools.count(time.monotonic_ns() % 1_000_000)

    def call_until(deadline: float) -> list[float]:
        seconds = []
        while (began := time.monotonic()) < deadline:
            number = next(numbers)
            call(account(number * 7919 % accounts), 1_000_000 + number % 1_000_000)
            seconds.append(time.monotonic() - began)
        return seconds

    print(flush=True)
    for _ in sys.stdin:
        deadline = time.monotonic() + SECONDS
        with ThreadPoolExecutor(threads) as pool:
            others = pool.map(call_until, [deadline] * (threads - 1))
            print(*call_until(deadline), *itertools.chain(*others), flush=True)


@contextmanager
def program(module: str, agent: Agent, name: str, accounts: int, threads: int) -> Iterator[Any]:
    code = f"import object_calls; object_calls.work({agent.socket!r}, {name!r}, {accounts}, {threads})"
    with subprocess.Popen([sys.executable, "-B", "-c", code], env={"PYTHONPATH": f"{module}:{Path(__file__).parent}"},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1) as process:
        assert process.stdout
        process.stdout.readline()
        yield process


def measure(agents: list[Agent], modules: dict[str, str], state_bytes: int, programs: int, threads: int) -> None:
    seconds: dict[str, list[float]] = defaultdict(list)
    written: dict[str, Counter[str]] = defaultdict(Counter)
    with ExitStack() as stack:
        running = {name: [stack.enter_context(program(module, agents[i % len(agents)], name, state_bytes // ACCOUNT_BYTES, threads)) for i in range(programs)]
                   for name, module in modules.items()}
        for _, (name, processes) in itertools.product(range(ROUNDS), running.items()):
            before = agents[0].written()
            for process in processes:
                print(file=process.stdin)
            seconds[name] += [float(each) for process in processes for each in process.stdout.readline().split()]
            time.sleep(2)  # for what a module writes later
            written[name] += agents[0].written() - before
    for name, calls in seconds.items():
        print(f"{state_bytes} bytes, {programs} programs, {threads} threads, {name}: {len(calls) / ROUNDS / SECONDS:.0f} calls a second, "
              f"{1000 * statistics.mean(calls):.2f} ms, at worst {1000 * max(calls):.0f} ms; "
              f"{written[name]['syncs'] / len(calls):.2f} flushes and {written[name]['bytes'] / len(calls):.0f} bytes a call", flush=True)
        if name != PUT:
            agents[0].run("objects", "delete", "--yes", name)


def seconds_for(call: Callable[[str, int], object], calls: int, threads: int) -> float:
    with ThreadPoolExecutor(threads) as pool:
        began = time.monotonic()
        list(pool.map(lambda i: call(account(i % ACCOUNTS), 1_000_000 + i), range(calls)))
        return time.monotonic() - began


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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--disks", type=Path, help="with a folder for each agent, from device-1 on")
    parser.add_argument("--release", help="the module of a release, to be measured too")
    args = parser.parse_args()
    modules = {"command": str(Path(edgeraft.__file__).parent.parent), **({"release": args.release} if args.release else {})}
    with_put = {PUT: modules["command"], **modules}
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory)
        measure_rival(home / "default", {}, 30)
        measure_rival(home / "tuned", {"appendEntriesPeriod": 0.002, "autoTickPeriod": 0.001}, 300)
        with cluster(args.binary, home, args.disks) as agents:
            for state_bytes in STATE_BYTES:
                measure(agents, with_put if state_bytes == STATE_BYTES[0] else modules, state_bytes, 1, 1)
            for state_bytes in STATE_BYTES[0], ACCOUNTS * ACCOUNT_BYTES:
                measure(agents, modules, state_bytes, 1, THREADS)
                measure(agents, modules, state_bytes, PROGRAMS, 1)


if __name__ == "__main__":
    main()
