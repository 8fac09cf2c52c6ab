"""Everyday types in states and arguments."""
import dataclasses
import enum
import json
import sys
import threading
import unittest
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from uuid import UUID

import edgeraft
from common import ObjectTest
from edgeraft._classes import Classes
from edgeraft._codec import TYPED, Codec

Point = namedtuple("Point", "x y")
Mode = enum.Enum("Mode", {"ON": "on", "OFF": "off"}, type=str)
Days = enum.Flag("Days", "MON TUE")
Pins = enum.IntFlag("Pins", {"ALL": 7, "PUMP": 1, "VALVES": 6})


@dataclasses.dataclass
class Job:
    bed: int
    tags: set = dataclasses.field(default_factory=set)


class Money:
    def __init__(self, cents):
        self.cents = cents

    def __repr__(self):
        return f"Money({self.cents})"

    def to_edgeraft(self):
        return self.cents

    @classmethod
    def from_edgeraft(cls, cents):
        return cls(cents)


class Box:
    def __init__(self):
        self.mutex = threading.Lock()
        self.value = None
        self.counts = defaultdict(lambda: defaultdict(lambda: 1))

    @edgeraft.command
    def put(self, value):
        with self.mutex:
            self.value = value
        self.counts["puts"]["all"] *= 2

    def count(self, name):
        return self.counts[name]["all"]


# The text is the stored form, which every later release must read.
STORED = [
    ((1, [2]), '["tuple",1,["list",2]]'),
    ({3, 1}, '["set",1,3]'),
    (frozenset([(1, "a")]), '["frozenset",["tuple",1,"a"]]'),
    (deque([1], 3), '["deque",3,1]'),
    ({17: True, "17": None}, '["dict",17,true,"17",null]'),
    (OrderedDict(b=1, a=2), '["ordereddict","b",1,"a",2]'),
    (Counter("aa"), '["counter","a",2]'),
    (defaultdict(list, a=[]), '["defaultdict","list","a",["list"]]'),
    (b"\0\xff", '["bytes","AP8="]'),
    (bytearray(b"a"), '["bytearray","YQ=="]'),
    (float("nan"), '["float","nan"]'),
    (Decimal("1.50"), '["decimal","1.50"]'),
    (Fraction(1, 3), '["fraction","1/3"]'),
    (UUID(int=1), '["uuid","00000000-0000-0000-0000-000000000001"]'),
    (Path("a/b"), '["path","a/b"]'),
    (date(2026, 1, 2), '["date","2026-01-02"]'),
    (time(1, 2, fold=1), '["time","01:02:00",1,null]'),
    (datetime(2026, 1, 2, 3, 4, 5, 6, timezone.utc), '["datetime","2026-01-02T03:04:05.000006",0,[0.0]]'),
    (datetime(2026, 1, 2, tzinfo=timezone(timedelta(hours=1), "CET")), '["datetime","2026-01-02T00:00:00",0,[3600.0,"CET"]]'),
    (timedelta(1, 2, 3), '["timedelta",1,2,3]'),
    (Point(1, (2,)), '["namedtuple","Point",{"x":1,"y":["tuple",2]}]'),
    (Mode.ON, '["enum","Mode","ON"]'),
    (Days.MON | Days.TUE, '["enum","Days",["MON","TUE"]]'),
    (Days.TUE, '["enum","Days","TUE"]'),
    (Days(0), '["enum","Days",0]'),
    (Pins(15), '["enum","Pins",["PUMP","VALVES",8]]'),
    (Job(1, {"a"}), '["dataclass","Job",{"bed":1,"tags":["set","a"]}]'),
    (Money(5), '["converted","Money",5]'),
]


class TestCodec(unittest.TestCase):
    def setUp(self):
        self.codec = Codec(Classes(Box, [], {}))

    def decode(self, text):
        return self.codec.decode_state(f'["{TYPED}",{{"v":{text}}}]'.encode())["v"]

    def test_stored_forms(self):
        for value, text in STORED:
            with self.subTest(stored=text):
                self.assertEqual(self.codec.encode_state({"v": value}).decode(), f'["{TYPED}",{{"v":{text}}}]')
                self.assertEqual(repr(self.decode(text)), repr(value))

    def test_json_stays_as_it_is_whatever_it_has(self):
        state = {TYPED: ["set", 1], "é": {"same": 1.0}, "typed": [TYPED, {}]}
        data = json.dumps(state, separators=(",", ":")).encode()
        self.assertEqual((self.codec.encode_state(state), self.codec.decode_state(data)), (data, state))
        self.assertEqual(self.codec.decode_state(self.codec.encode_state({**state, "t": ()})), {**state, "t": ()})

    def test_a_value_in_two_places_stays_one(self):
        job = Job(1)
        state = self.codec.decode_state(self.codec.encode_state({"a": (b"", [job]), "b": {1: job, 2: Job(1)}}))
        self.assertTrue(state["a"][1][0] is state["b"][1] is not state["b"][2])

    def test_what_would_not_come_back_is_refused(self):
        loop = []
        loop.append(loop)
        unnamed = dataclasses.make_dataclass("Job", [])()
        for name, value in {
            "a plain object": object(),
            "a list that contains itself": loop,
            "a class whose name leads to another class": unnamed,
            "a factory without a name": defaultdict(lambda: 0),
            "a subclass of str": type("Text", (str,), {})(),
        }.items():
            with self.subTest(name):
                self.assertRaises(TypeError, self.codec.encode_state, {"v": value})

    def test_stored_data_names_no_code(self):
        for text in '["dataclass","antigravity.fly",{}]', '["converted","Path","/"]', '["defaultdict","exit"]', '["enum","Job","bed"]', '["eval"]', "[]":
            with self.subTest(stored=text):
                self.assertRaises(ValueError, self.decode, text)
        self.assertNotIn("antigravity", sys.modules)

    def test_flags_that_were_stored_as_a_number(self):
        self.assertEqual(self.decode('["enum","Days",3]'), Days.MON | Days.TUE)

    def test_edited_classes(self):
        renumbered = enum.Flag("Days", "SUN MON TUE")
        stored = self.codec.encode_state({"v": Days.MON | Days.TUE})
        self.assertEqual(Codec(Classes(Box, [renumbered], {})).decode_state(stored)["v"], renumbered.MON | renumbered.TUE)
        self.assertEqual(self.decode('["dataclass","Job",{"bed":1}]'), Job(1))
        self.assertRaisesRegex(ValueError, "bed", self.decode, '["dataclass","Job",{}]')
        self.assertRaisesRegex(ValueError, "Mode.ECO", self.decode, '["enum","Mode","ECO"]')


class TestTypes(ObjectTest):
    def test_values_come_back_from_commands_and_from_a_checkpoint(self):
        values = [value for value, _ in STORED]
        with self.replicate(Box()) as box, self.replicate(Box()) as other:
            box.put(values)
            self.assertEqual(repr(other.value), repr(values))
            self.assertEqual(other.count("absent"), 1)
        self.await_checkpoint()
        box = self.replicate(Box())
        self.assertEqual((repr(box.value), list(box.counts)), (repr(values), ["puts"]))
        box.put(None)
        # The count begins at 1, and each of the two puts doubles it.
        self.assertEqual(box.count("puts"), 4)

    def test_a_class_that_no_module_names(self):
        note = dataclasses.make_dataclass("Note", ["text"])
        self.assertRaisesRegex(TypeError, r"types=\[Note\]", self.replicate(Box()).put, note("a"))
        self.delete()
        self.replicate(Box(), types=[note]).put(note("a"))
        self.assertIn("Note", self.fails("wrong_version", self.replicate, Box()))
        self.assertEqual(self.replicate(Box(), types=[note]).value, note("a"))


if __name__ == "__main__":
    unittest.main()
