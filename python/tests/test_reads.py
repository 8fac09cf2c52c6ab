"""Reads that fill caches or lack their decorator, and what the source of a method shows."""
import functools
import time
from collections import defaultdict
from unittest import mock

import edgeraft
from common import ObjectTest
from edgeraft._machine import Machine
from test_edits import LARGE, EditTest

computed = []


class Shop:
    def __init__(self, padding):
        self.items = {"tea": {"n": 0}}
        self.geocaches = {}
        self._cache = {}
        self._index = None
        self._hits = 0
        self._misses = 0
        self._weighed = False
        self._built = False
        self._stock = 5
        self._mode = "on"
        self._orders = {"ann": 1}
        self.padding = "x" * padding

    @functools.lru_cache(None)  # noqa: B019 - programs cache their methods
    def _item(self, name):
        return self.items[name]

    @edgeraft.command
    def sell(self, name):
        self._stock -= 1
        self._built = False
        self._cache.clear()
        self._item(name)["n"] += 1

    def price(self, name):
        if name in self._cache:
            self._hits += 1
        else:
            self._misses += 1
            computed.append(name)
            self._cache[name] = 2 * self.items[name]["n"]
        return self._cache[name]

    def find(self, name):
        self._hits += 1
        if not self._built:
            self._built = True
            self._index = {key: i for i, key in enumerate(self.items)}
        return self._index.get(name)

    def stamped(self):
        self._index = self._index or {"tea": 0}
        return time.perf_counter_ns()

    def noted(self, name):
        return self.items[name].setdefault("_note", "fine")

    def weight(self, name):
        if not self._weighed:
            self._weighed = True
            self.items[name]["_weight"] = 3
        return self.items[name]["_weight"]

    def set_price(self, name, price):
        self._cache[name] = price

    def restock(self):
        self._stock = 9
        return self._stock

    def set_mode(self, mode):
        self._mode = mode
        return self._mode

    def cancel(self, name):
        return self._orders.pop(name, None) is not None

    def hide(self, name):
        self.geocaches[name] = 1
        return True


class TestCaches(ObjectTest):
    def shops(self):
        for padding in 0, LARGE:
            with mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9), self.replicate(Shop(padding)) as shop:
                yield padding, shop
                items = shop.items
            self.assertEqual(self.replicate(Shop(padding)).items, items)
            self.delete()

    def test_a_cache_hits_until_the_next_command(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                computed.clear()
                self.assertEqual([shop.price("tea"), shop.price("tea"), shop.sell("tea"), shop.price("tea"), shop.price("tea")], [0, 0, None, 2, 2])
                # The price is computed once before the sale and once after it.
                self.assertEqual((len(computed), self.unsure()), (2, ""))

    def test_undoing_a_read_keeps_the_values_that_the_program_refers_to(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                shop.sell("tea")
                self.assertEqual((shop.noted("tea"), shop.find("tea")), ("fine", 0))
                shop.sell("tea")
                self.assertEqual(shop.items, {"tea": {"n": 2}})

    def test_a_lazy_index_may_miss_and_count(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                self.assertEqual([shop.find("milk"), shop.find("tea"), shop.sell("tea"), shop.find("milk")], [None, 0, None, None])

    def test_a_flag_is_undone_with_the_memo_that_it_stands_for(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                self.assertEqual([shop.weight("tea"), shop.weight("tea")], [3, 3])

    def test_a_setter_of_a_cache_gets_a_warning(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                with self.assertLogs("edgeraft", "WARNING") as logs:
                    shop.set_price("tea", 1)
                self.assertIn("set_price has changed _cache", logs.output[0])

    def test_a_read_may_return_the_time(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                self.assertLess(shop.stamped(), shop.stamped())

    def test_a_forgotten_decorator_is_an_error_beside_a_cache(self):
        for padding, shop in self.shops():
            with self.subTest(padding=padding):
                for method, *args in ("restock",), ("set_mode", "off"), ("cancel", "ann"), ("hide", "oak"):
                    with self.subTest(method=method):
                        self.assertIn(method, self.fails("state_changed", getattr(shop, method), *args))
                self.assertEqual((shop._stock, shop._mode, shop._orders, shop.geocaches), (5, "on", {"ann": 1}, {}))


class Club:
    def __init__(self, padding):
        self.points = defaultdict(int)
        self._ids = {}
        self._fee_cache = {}
        self.rate_cache = {}
        self.cache = {"bob": 1}
        self.padding = "x" * padding

    @edgeraft.command
    def charge(self, name):
        self.points[name] -= self.fee(name) * self.rate_cache.get(name, 1)

    @edgeraft.command
    def replace(self, name):
        self.cache[name] = 1
        if name in self._fee_cache:
            del self._fee_cache[name]

    def evict(self, name):
        self.cache.pop(name, None)
        return len(self.cache)

    def fee(self, name):
        if name not in self._fee_cache:
            self._fee_cache[name] = len(name)
        return self._fee_cache[name]

    def rate(self, name):
        self.rate_cache[name] = len(name)
        return self.rate_cache[name]

    def id_of(self, name):
        if name not in self._ids:
            self._ids[name] = len(self._ids) + 1
        return self._ids[name]

    def join(self, name):
        self.points[name] = 0

    def enter(self, name):
        return self.points.setdefault(name, 0)

    def show(self, name):
        computed.append(self.points[name])


class TestWritesThatLookLikeCaches(ObjectTest):
    def test_it_is_a_finding_that_outlasts_the_next_start(self):
        for padding in 0, LARGE:
            for method, attribute in ("id_of", "_ids"), ("enter", "points"), ("rate", "rate_cache"), ("evict", "cache"):
                with self.subTest(method=method, padding=padding):
                    with self.replicate(Club(padding)) as club:
                        getattr(club, method)("bob")
                    self.replicate(Club(padding)).__exit__()
                    self.assertIn(f"{method} has changed {attribute} like a cache", self.unsure())
                    self.delete()

    def test_a_key_that_is_set_to_its_default_is_an_error(self):
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                self.assertIn("points", self.fails("state_changed", self.replicate(Club(padding)).join, "ann"))
                self.delete()

    def test_a_look_and_a_cache_that_commands_share_are_neither(self):
        club = self.replicate(Club(0))
        self.assertEqual([club.show("ann"), club.fee("ann"), club.charge("bob"), club.points, self.unsure()], [None, 3, None, {"bob": -3}, ""])


class TestFootprints(EditTest):
    def footprint(self, name, body, prelude=""):
        return Machine(self.bank(("return net(amount)", body), ("FEE = 0", "FEE = 0\n" + prelude)), ()).footprints[name]

    def test_what_a_command_fills_is_no_cache(self):
        for fill in "self._cache[amount] = net(amount)", "dict.__setitem__(self._cache, amount, net(amount))":
            with self.subTest(fill=fill):
                self.assertFalse(Machine(self.bank(("self.balance += self.credit(amount)", fill), ("self", "this")), ()).is_cache("_cache"), fill)
        self.assertTrue(Machine(self.bank(), ()).is_cache("_cache"))

    def test_a_long_chain_of_conditions(self):
        chain = "if amount < 0: pass\n" + "        elif amount < 0: pass\n" * 300
        self.assertEqual(self.start(("return net(amount)", chain + "        return amount")).deposit(5), 105)

    def test_what_a_read_may_write(self):
        for body, writes in {
            "job = self.jobs[0]; job['n'] = 1": {"jobs"},
            "[job.update(n=1) for job in sorted(self.jobs)]": {""},
            "self.withdraw(1)": {"balance"},
            "heapq.heappush(self.jobs[0], 1)": {"jobs"},
            "jobs = self.jobs.copy(); jobs.sort()": set(),
            "jobs = self.jobs[:]; jobs.sort()": set(),
            "self.padding.split().pop()": set(),
            "found = {}; found[1] = self.balance": set(),
        }.items():
            with self.subTest(body=body):
                self.assertEqual(self.footprint("credit", body).writes, writes, body)
