"""Version 2 of examples/bank: each deposit costs 1, and the upgrade pays a bonus once."""
import edgeraft
from bank import Bank, serve


class BankWithFee(Bank):
    @Bank.deposit.since(2)
    def deposit(self, name, amount):
        self.accounts["fees"] = self.balance("fees") + 1
        self.accounts[name] = self.balance(name) + amount - 1
        return self.accounts[name]

    @edgeraft.upgrade(2)
    def welcome(self):
        self.accounts["bonus"] = self.balance("bonus") + 1


serve(edgeraft.connect().replicate("bank", BankWithFee()))
