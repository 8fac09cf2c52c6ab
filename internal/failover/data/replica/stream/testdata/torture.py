"""torture.py DATABASE CASE: uses SQLite in one of many ways until standard input ends.

Each transaction changes rows and stores their sum, so a missed page shows. A failed statement ends
the program with an error.
"""

import os
import random
import select
import shutil
import sqlite3
import sys

path, case = sys.argv[1:]
PRAGMAS = {
    "limit": "pragma journal_size_limit=0",
    "spill": "pragma cache_size=5",
    "exclusive": "pragma locking_mode=exclusive",
    "mmap": "pragma mmap_size=10000000",
}


def connect() -> sqlite3.Connection:
    impatient = case in ("notimeout", "modes", "rollback")
    db = sqlite3.connect(path, timeout=0 if impatient else 60, isolation_level=None)
    db.executescript(f"{PRAGMAS.get(case, '')}; pragma synchronous=off; pragma wal_autocheckpoint=30")
    return db


def create() -> None:
    db = connect()
    db.executescript(f"""
        pragma page_size={ {"smallpages": 512, "largepages": 65536}.get(case, 4096) };
        pragma auto_vacuum=incremental;
        pragma journal_mode={"delete" if case == "rollback" else "wal"};
        create table t(k integer primary key, v, b); create index i on t(v);
        create table m(total); insert into m values(0); begin""")
    db.executemany("insert into t values(?, 0, zeroblob(500))", [(k,) for k in range(500)])
    db.commit()
    db.close()


def running(pause: float) -> bool:
    return not select.select([sys.stdin], [], [], pause)[0]


def interlude(db: sqlite3.Connection, odd: bool) -> sqlite3.Connection:
    if case in ("truncate", "notimeout", "writers"):
        db.executescript("pragma wal_checkpoint(truncate)")
    elif case == "vacuum":
        db.executescript("vacuum" if odd else "pragma incremental_vacuum")
    elif case == "modes":
        db.executescript("pragma journal_mode=" + ("delete" if odd else "wal"))
    elif case in ("replace", "reopen"):
        db.close()
        assert not os.path.exists(path + "-wal")
        if case == "replace":
            os.rename(shutil.copy(path, path + ".new"), path)
        return connect()
    return db


def write() -> None:
    db = connect()
    readers = [connect() for _ in range(6 if case == "readers" else 0)]
    n = 0
    while running(0.0005 if case == "flatout" else 0.015):
        n += 1
        db.execute("begin immediate")
        for _ in range(40 if case == "spill" else 3):
            k = random.randrange(500)
            v = random.randrange(10**9)
            db.execute("update m set total = total + ? - (select v from t where k=?)", (v, k))
            db.execute("replace into t values(?, ?, zeroblob(?))", (k, v, random.choice([10, 300, 5000])))
        if case == "killed" and random.randrange(10) == 0:
            os._exit(0)
        db.execute("rollback" if n % 7 == 0 else "commit")
        if readers:
            reader = readers[n % 6]
            reader.rollback()
            if n % 30 < 20:
                reader.executescript("begin; select * from m")
        if n % 8 == 0:
            db = interlude(db, n % 16 != 0)
    for connection in [*readers, db]:
        connection.close()


create()
print("ready", flush=True)
while running(0):
    children = []
    for _ in range(3 if case == "writers" else 1):
        children.append(os.fork())
        if children[-1] == 0:
            write()
            sys.exit()
    if any(os.waitpid(child, 0)[1] for child in children):
        sys.exit(1)
