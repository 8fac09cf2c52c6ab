"""Sends the lines of standard input in batches, or prints the jobs of a queue as `queue work --batch` passes them."""
import json
import sys
from itertools import islice

import edgeraft

action, size, queue = sys.argv[1], int(sys.argv[2]), sys.argv[3]
er = edgeraft.connect()
if action == "work":
    for batch in er.queue(queue).batches(size):
        with batch:
            print("\n".join(json.dumps({"id": job.id, "value": job.value}) for job in batch), flush=True)
else:
    send = er.propose_batch if action == "propose" else er.queue(queue).put_batch
    while readings := [line.rstrip("\n") for line in islice(sys.stdin, size)]:
        send(readings)
