"""A workload like the recorder of Home Assistant: each commit adds a state and removes the oldest one.

recorder.py make FOLDER MEGABYTES FILES
recorder.py run FOLDER
"""

import json
import os
import pathlib
import random
import sqlite3
import sys
import time

INSERT = "insert into states(sensor, at, attributes, context) values(?, ?, ?, ?)"


def row() -> tuple[int, float, str, bytes]:
    attributes = {"unit": "W", "class": "measurement", "voltage": round(random.uniform(220, 240), 2)}
    return random.randrange(300), time.time(), json.dumps(attributes), time.time_ns().to_bytes(8, "big") + os.urandom(8)


folder = pathlib.Path(sys.argv[2])
db = sqlite3.connect(folder / "db", timeout=30)
if sys.argv[1] == "make":
    db.executescript("""pragma synchronous=off; create table archive(content);
        create table states(id integer primary key, sensor, at, attributes, context);
        create index a on states(sensor, at); create index b on states(at); create index c on states(context)""")
    db.executemany(INSERT, (row() for _ in range(100_000)))
    while db.execute("pragma page_count").fetchone()[0] * 4096 < int(sys.argv[3]) * 1e6:
        db.executemany("insert into archive values(randomblob(500) || zeroblob(3500))", [()] * 1000)
    db.commit()
    db.execute("pragma journal_mode=wal")
    db.close()
    for n in range(int(sys.argv[4])):
        (folder / str(n // 100)).mkdir(exist_ok=True)
        (folder / str(n // 100) / f"module-{n}.js").write_text(f"exports.n = {n}\n")
else:
    db.execute("pragma synchronous=normal")
    while True:
        db.execute(INSERT, row())
        db.execute("delete from states where id = (select min(id) from states)")
        db.commit()
        time.sleep(0.2 - time.monotonic() % 0.2)
