"""Reads that fill caches, look up keys, or lack their decorator."""
import dataclasses
import functools
import re
from collections import defaultdict

import edgeraft
from common import ObjectTest

computed = []


@dataclasses.dataclass
class Shelf:
    counts: defaultdict = dataclasses.field(default_factory=lambda: defaultdict(int))


class Shop:
    def __init__(self, rows=0):
        self.items = {"tea": {"n": 0}, "milk": {"n": 0}}
        self.geocaches = {}
        self.points = defaultdict(int, zero=0)
        self.visits = defaultdict(lambda: defaultdict(list))
        self.shelves = defaultdict(Shelf)
        self.shelves["top"].counts["tea"] = 1
        self.cache = {}
        self._price_cache = {}
        self._memo = {}
        self._hits = 0
        self.rows = [[row] for row in range(rows + 1)]

    @functools.lru_cache(None)  # noqa: B019 - programs cache their methods
    def _item(self, name):
        return self.items[name]

    @edgeraft.command
    def sell(self, name):
        self._item(name)["n"] += 1
        self.cache[name] = "sold"

    def price(self, name):
        if name not in self._price_cache:
            computed.append(name)
            self._price_cache[name] = 2 * self.items[name]["n"]
        return self._price_cache[name]

    def do(self, code):
        exec(code)  # noqa: S102 - each case is a line of a method
        return 1

    def find(self, code):
        return eval(code)


class TestReads(ObjectTest):
    def shops(self):
        """Yields a small object and one whose state is encoded in blocks. Each must be left as a new program finds it."""
        for rows in 0, 2000:
            with self.replicate(Shop(rows)) as shop:
                yield shop
                shop.sell("milk")
                state = shop.find("{name: value for name, value in vars(self).items() if name != '_price_cache'}")
            with self.replicate(Shop(rows)) as fresh:
                self.assertEqual((fresh.find("vars(self)"), self.unsure()), ({**state, "_price_cache": {}}, ""))
            self.delete()

    def test_a_cache_hits_until_the_next_command(self):
        for shop in self.shops():
            computed.clear()
            self.assertEqual([shop.price("tea"), shop.price("tea"), shop.sell("tea"), shop.price("tea"), shop.price("tea")], [0, 0, None, 2, 2])
            self.assertEqual(len(computed), 2)  # The price is computed once before the sale and once after it.

    def test_a_cache_may_be_new_and_hold_any_type(self):
        for shop in self.shops():
            shop.do(f"self.pattern_cache = {re.__name__}.compile('a')")
            self.assertEqual(shop.pattern_cache.pattern, "a")
            shop.sell("tea")
            self.assertFalse(hasattr(shop, "pattern_cache"))

    def test_what_a_command_keeps_in_a_cache_is_stored(self):
        for shop in self.shops():
            shop.sell("tea")
            shop.do("self.cache.clear()")
            shop.sell("milk")
            self.assertEqual(shop.cache, {"tea": "sold", "milk": "sold"})

    def test_any_other_change_is_undone_and_raises(self):
        for shop in self.shops():
            shop.sell("tea")
            before = repr(shop.find("vars(self)"))
            for code, named in {
                "self._memo['a'] = 1": "_memo",
                "self._hits += 1": "_hits",
                "self._new = None": "_new",
                "del self._memo": "_memo",
                "self.geocaches['oak'] = 1": "geocaches",
                "self.items['tea'].setdefault('_note', '')": "items",
                "self.rows[-1][0] = -1": "rows",
                "self.rows[-1][0] = -1; raise KeyError": "rows",
                "self.items['tea'] = self.items.pop('tea')": "order",
                "self.points['ann'] += 1": "points",
                "self.points['ann'] = 0": "keys",
                "self.points['bob']; self.points.setdefault('ann', 0)": "keys",
                "del self.points['zero']": "keys",
                "self.visits['ann'][1].append(1)": "visits",
                "self.shelves['low'].counts['tea'] += 1": "shelves",
            }.items():
                with self.subTest(code=code):
                    self.assertIn(named, self.fails("state_changed", shop.do, code))
                    self.assertEqual(repr(shop.find("vars(self)")), before)
            # The undoing has kept the very dict that `_item` remembers.
            shop.sell("tea")
            self.assertEqual(shop.items["tea"], {"n": 2})

    def test_a_lookup_in_a_defaultdict_is_no_change(self):
        for shop in self.shops():
            for code, found in {
                "self.points['ann'] + self.points['bob'] + self.points['ann']": 0,
                "self.visits['ann'][1] + self.visits['bob'][2] + self.visits['ann'][3]": [],
                "self.shelves['low'].counts['tea'] + self.shelves['top'].counts['milk']": 0,
                "self.points.copy()['ann']": 0,
            }.items():
                with self.subTest(code=code):
                    computed.clear()
                    self.assertEqual((shop.find(f"computed.append(1) or {code}"), computed), (found, [1]))
            self.assertEqual((shop.points, shop.visits, shop.shelves), ({"zero": 0}, {}, {"top": Shelf({"tea": 1})}))
            self.assertIs(shop.points.default_factory, int)

    def test_other_code_may_fill_a_cache_of_the_original_or_look_up_a_key(self):
        original = Shop()
        shop = self.replicate(original)
        for then in lambda: shop.sell("tea"), lambda: shop.price("milk"):
            self.assertEqual((original.price("milk"), original.points["ann"]), (0, 0))
            then()
            self.assertEqual((original._price_cache, original.points), ({}, {"zero": 0}))
