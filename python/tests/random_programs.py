"""Runs seeded random programs through restarts, kills, power cuts and edits of their code and settings, beside the same
object in a plain file.

    random_programs.py EDGERAFT FIRST_SEED COUNT

Each run of a program must find the state that the file has, and get the results that the file gets.
"""
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

import edgeraft

RUNS = 8  # Each program runs this many times.

HEAD = '''
import copy, dataclasses, enum, json, os, pickle, random, sys, time, uuid
from collections import Counter, defaultdict, deque
from datetime import date, timedelta
from decimal import Decimal
import edgeraft
from edgeraft._http import run

STEP = {step}
RATE = int(os.environ["RATE"])

class Mode(enum.Enum):
    ON = 1
    OFF = 2

@dataclasses.dataclass
class Job:
    bed: int
{job_field}

def scaled(n):
    return n * {scale}

class House:
    def __init__(self):
        self.total = 0
        self.names = dict()
        self.typed = {typed}
        self.padding = "x" * {padding}
{attribute}

    def look(self):
        return dict(vars(self))

    def unmarked(self, n):
        self.total += n

    @edgeraft.command
    def chance(self, n):
        self.names[str(n)] = f"{{uuid.uuid4()}} {{time.time()}} {{random.random()}}"
        return self.names[str(n)]
'''
# The bodies that an edit may give a command. Some raise, after a change or before.
BODIES = [
    "self.total += n", "self.total -= scaled(n)", "self.total = self.total * 3 % 1000 + STEP", "self.total += typo",
    "self.total += 1; self.names[str(n)] += 1", "self.names[str(n)] = self.total", "self.names.pop(str(n))",
    "self.total += RATE", "self.total = hash(str(n)) % 1000", "self.total += int(open('tariff').read())",
]
TYPED_BODIES = [
    "self.typed['set'] ^= {n}", "self.typed['recent'].append((n, Decimal(n) / 4))", "self.typed['beds'][n].append(Job(n))",
    "self.typed['day'] += timedelta(n)", "self.typed['pins'][Mode(1 + n % 2)] += STEP", "self.names[n] = bytes([n])",
    "self.names[n] = list({str(n), 'a', 'b'})",
]
TYPED = "dict(set=set(), recent=deque(maxlen=3), beds=defaultdict(list), day=date(2026, 1, 1), pins=Counter())"
MAIN = '''
def attempt(target, name, args):
    before = copy.deepcopy(vars(plain))
    try:
        return getattr(target, name)(*args)
    except edgeraft.Error as error:
        return error.code
    except Exception as error:
        vars(plain).update(before)  # A command that raises changes nothing.
        return type(error).__name__

def compare():
    assert house.look() == plain.look(), (house.look(), plain.look())

def save():
    with open("state", "wb") as file:
        pickle.dump(vars(plain), file)

plain = House()
if os.path.exists("state"):
    with open("state", "rb") as file:
        vars(plain).update(pickle.load(file))
er = edgeraft.connect(timeout=120)
house = er.replicate("house", House())
compare()
for by_curl, name, *args in json.loads(sys.argv[1]):
    if name == "unmarked":
        assert attempt(house, name, args) == "state_changed"
    elif name == "chance":
        plain.names[str(args[0])] = house.chance(*args)
    elif by_curl:
        run(er._agent.fetch("POST", "/v1/objects/house/append", None, json.dumps({"call": name, "args": args}).encode()))
        attempt(plain, name, args)
    else:
        assert attempt(house, name, args) == attempt(plain, name, args), name
    save()
    compare()
if sys.argv[3] != "0":  # a power cut takes the agent first
    os.kill(int(sys.argv[3]), 9)
os.kill(os.getpid(), int(sys.argv[2]))  # signal 0 lets it end in order
'''


class Program:
    def __init__(self, rng):
        self.rng = rng
        is_typed = rng.random() < 0.6
        self.bodies = BODIES + TYPED_BODIES * is_typed
        self.padding = rng.choice([0, 0, 0, 70_000, 300_000])
        self.settings = {"step": 1, "scale": 2, "job_field": "", "attribute": "", "typed": TYPED if is_typed else None, "padding": self.padding}
        self.commands = {f"c{i}": (rng.choice(self.bodies), "") for i in range(3)}

    def edit(self):
        rng = self.rng
        name = rng.choice(list(self.commands))
        body, parameter = self.commands[name]
        kind = rng.choice(["body", "body", "parameter", "rename", "step", "scale", "job_field", "attribute"])
        if kind == "body":
            self.commands[name] = rng.choice(self.bodies), parameter
        elif kind == "parameter":
            self.commands[name] = body, "" if parameter else ", note"
        elif kind == "rename":
            self.commands[name + "x"] = self.commands.pop(name)
        elif kind in ("step", "scale"):
            self.settings[kind] += 1
        else:
            self.settings[kind] = "    litres: int = 5" if kind == "job_field" else "        self.limit = 60"

    def source(self):
        methods = [f"\n    @edgeraft.command\n    def {name}(self, n{parameter}):\n        {body}\n        return self.total\n" for name, (body, parameter) in self.commands.items()]
        return HEAD.format(**self.settings) + "".join(methods) + MAIN

    def steps(self):
        names = self.rng.choices([*self.commands] * 6 + ["unmarked", "chance"], k=self.rng.choice([0, 1, 3, 10, 150]))
        curl_share = self.rng.choice([0, 0, 0.5, 1])
        return [[self.rng.random() < curl_share, name, self.rng.randrange(1, 6), *["note"] * bool(self.commands.get(name, ("", ""))[1])] for name in names]


class Device:
    def __init__(self, binary, home):
        self.home = home
        (home / "config").write_text(f'name = "one"\ndata_dir = "{home}/data"\n')
        self.binary = binary
        self.env = {**os.environ, "EDGERAFT_CONFIG": str(home / "config"), "EDGERAFT_SOCKET": str(home / "s"),
                    "EDGERAFT_KEY_FILE": str(home / "key"), "EDGERAFT_DISCOVERY": "off", "EDGERAFT_UDP_LISTEN": "127.0.0.1:0"}
        self.start()
        self.command("init")

    def start(self):
        self.agent = subprocess.Popen([self.binary, "run"], env=self.env, stderr=subprocess.DEVNULL)
        edgeraft.connect(self.env["EDGERAFT_SOCKET"], 120).status()

    def kill(self):
        self.agent.kill()
        self.agent.wait()

    def command(self, *args):
        subprocess.run([self.binary, *args], env=self.env, check=True, capture_output=True)

    def run(self, source, steps, end, rng, *, cuts_power):
        """Each run has other settings, as on another device."""
        (self.home / "tariff").write_text(str(rng.randrange(100)))
        env = {**self.env, "RATE": str(rng.randrange(100)), "PYTHONHASHSEED": str(rng.randrange(1, 100))}
        (self.home / "house.py").write_text(source)
        ran = subprocess.run([sys.executable, "-B", "house.py", json.dumps(steps), str(int(end)), str(self.agent.pid * cuts_power)], cwd=self.home, env=env,
                             capture_output=True, text=True, check=False)
        assert ran.returncode == -end, f"{source}\n{steps}\n{ran.stderr.replace('x' * 100, '')}"


def try_seed(device, seed, seen):
    rng = random.Random(seed)
    program = Program(rng)
    for _ in range(RUNS):
        end = rng.choice([0, signal.SIGTERM, signal.SIGKILL])
        cuts_power = end == signal.SIGKILL and rng.random() < 0.7
        device.run(program.source(), program.steps(), end, rng, cuts_power=cuts_power)
        seen["equal"] += 1
        if cuts_power:
            seen["power cuts"] += 1
            device.kill()
            device.start()
        for _ in range(rng.randrange(3)):
            program.edit()
    shown = edgeraft.connect(device.env["EDGERAFT_SOCKET"], 120).status()["objects"][0]
    assert not shown.keys() & {"unsure", "stopped", "differing"}, shown
    device.command("objects", "delete", "--yes", "house")
    (device.home / "state").unlink(missing_ok=True)


def main(binary, first, count):
    seen = Counter()
    with tempfile.TemporaryDirectory() as home:
        device = Device(binary, Path(home))
        try:
            for seed in range(int(first), int(first) + int(count)):
                print("seed", seed, flush=True)
                try_seed(device, seed, seen)
        finally:
            device.kill()
    print(dict(seen))


if __name__ == "__main__":
    main(*sys.argv[1:])
