#!/usr/bin/env python3
"""A bank whose accounts are the same on all devices. Type "deposit ann 5", "transfer ann bob 2" or "balance ann"."""
import sys

import edgeraft


class Bank:
    def __init__(self) -> None:
        self.accounts: dict[str, int] = {}

    @edgeraft.command
    def deposit(self, name: str, amount: int) -> int:
        self.accounts[name] = self.balance(name) + amount
        return self.accounts[name]

    @edgeraft.command
    def transfer(self, source: str, target: str, amount: int) -> int:
        if not 0 < amount <= self.balance(source):
            raise ValueError(f"{source} cannot pay {amount}")
        self.deposit(source, -amount)
        self.deposit(target, amount)
        return self.balance(source)

    def balance(self, name: str) -> int:
        return self.accounts.get(name, 0)


def serve(bank: Bank) -> None:
    for line in sys.stdin:
        try:
            verb, *words = line.split()
            amounts = [] if verb == "balance" else [int(words.pop())]
            print(getattr(bank, verb)(*words, *amounts), flush=True)
        except (edgeraft.Error, AttributeError, LookupError, TypeError, ValueError) as error:
            print("error:", error, flush=True)


if __name__ == "__main__":
    serve(edgeraft.connect().replicate("bank", Bank()))
