"""connections.py DATABASE SCRATCH: drives several SQLite processes, one command per line of input.

    N COMMAND [ARGUMENT]    process N carries out a command of `perform`
    N kill                  process N gets SIGKILL
    digest PATH             what SQLite recovers from a database: its hash, and the integrity check

Each command is answered with one line. No connection waits for a lock.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import shutil
import signal
import sqlite3
import sys

path, scratch = sys.argv[1:]
REFUSALS = ("locked", "transaction", "in progress")


def connect(first: str) -> sqlite3.Connection:
    db = sqlite3.connect(path, timeout=0, isolation_level=None)
    execute(db, f"{first}; pragma synchronous=off; pragma cache_size=10")
    return db


def execute(db: sqlite3.Connection, script: str) -> None:
    for statement in script.split(";"):
        try:
            db.execute(statement).fetchall()
        except sqlite3.OperationalError as error:
            if not any(word in str(error) for word in REFUSALS):
                raise


def perform(db: sqlite3.Connection | None, command: str, argument: str) -> sqlite3.Connection | None:
    if command == "close":
        if db:
            db.close()
        return None
    if command == "open":
        return db or connect(argument)
    if command == "sql":
        db = db or connect("")
        execute(db, argument)
    elif command == "copy":  # like any open and close of the file, it drops this process's lock
        shutil.copy(path, os.path.join(os.path.dirname(path), "backup"))
    elif command == "replace":
        os.rename(shutil.copy(path, path + ".new"), path)
    return db


class Process:
    def __init__(self) -> None:
        commands, self.commands = os.pipe()
        self.answers, answers = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.close(self.commands)
            db = None
            for line in os.fdopen(commands):
                command, _, argument = line.strip().partition(" ")
                try:
                    db = perform(db, command, argument)
                    os.write(answers, b"ok")
                except (sqlite3.Error, OSError) as error:
                    os.write(answers, repr(error).encode())
            os._exit(0)
        os.close(commands)
        os.close(answers)

    def ask(self, line: str) -> str:
        os.write(self.commands, line.encode() + b"\n")
        return os.read(self.answers, 4096).decode()

    def kill(self) -> None:
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.commands)
        os.close(self.answers)


def digest(original: str) -> str:
    copy = os.path.join(scratch, "db")
    for suffix in ("", "-wal", "-journal"):
        with contextlib.suppress(FileNotFoundError):
            os.remove(copy + suffix)
        with contextlib.suppress(FileNotFoundError):
            shutil.copyfile(original + suffix, copy + suffix)
    try:
        with contextlib.closing(sqlite3.connect(copy)) as db:
            db.execute("pragma synchronous=off")
            verdict = db.execute("pragma integrity_check(1)").fetchone()[0]
    except sqlite3.Error as error:
        verdict = str(error)
    with open(copy, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()[:16] + " " + " ".join(verdict.split())


processes: dict[str, Process] = {}
for request in sys.stdin:
    name, _, rest = request.strip().partition(" ")
    answer = "ok"
    if name == "digest":
        answer = digest(rest)
    elif rest != "kill":
        if name not in processes:
            processes[name] = Process()
        answer = processes[name].ask(rest)
    elif name in processes:
        processes.pop(name).kill()
    print(answer, flush=True)
for process in processes.values():
    process.kill()
