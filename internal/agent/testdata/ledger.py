"""Books the amounts in AMOUNTS on each object that the arguments name, and prints its entries or its error.

The fixtures have fingerprints of this class, so it must not change.
"""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import edgeraft


class Ledger:
    def __init__(self):
        self.entries = []
        self.padding = "x" * 66_000  # above 64 KiB, a program stores seals in place of its state

    @edgeraft.command
    def book(self, amount):
        self.entries.append(min(amount, int(os.environ["LIMIT"])))  # no fingerprint covers the environment

    def listed(self):
        return list(self.entries)


def book_all(name):
    try:
        ledger = edgeraft.connect().replicate(name, Ledger())
    except edgeraft.Error as error:
        return error.code
    for amount in os.environ["AMOUNTS"].split():
        ledger.book(int(amount))
    return ledger.listed()


# A refused start takes seconds, so the objects open side by side.
print(*ThreadPoolExecutor().map(book_all, sys.argv[1:]), sep="\n", flush=True)
os._exit(0)  # like a crash, so that no checkpoint replaces the seals
