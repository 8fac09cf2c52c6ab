"""The block encoder beside the plain one, after random changes."""
import dataclasses
import random
import unittest
from collections import Counter, OrderedDict, defaultdict, deque
from unittest import mock

from edgeraft import _blocks
from edgeraft._blocks import Blocks
from edgeraft._classes import Classes
from edgeraft._codec import Codec
from test_types import Box, Job, Money, Point

SEEDS = 40


@dataclasses.dataclass
class OtherJob:
    bed: int
    tags: set


def value(rng, is_typed, depth=0):
    def inner():
        return value(rng, is_typed, depth + 1)

    makers = [lambda: rng.choice([0, 1, 1.0, True, None, "é", -0.0]), lambda: rng.randrange(10 ** 6)]
    if depth < 2:
        makers += [lambda: [inner()], lambda: {"a": inner(), "b": 1}]
    if depth < 2 and is_typed:
        makers += [lambda: (inner(),), lambda: Job(inner()), lambda: Point(1, inner()), lambda: OrderedDict(a=1, b=inner()),
                   lambda: defaultdict(list, a=inner()), lambda: deque([inner()], 3), lambda: {1, 2}, lambda: {5: inner()}]
    if is_typed and rng.random() < 0.002:
        makers = [lambda: Money(1), lambda: bytearray(b"a"), lambda: float("nan"), object]
    return rng.choice(makers)()


def container(rng, is_typed):
    items = [value(rng, is_typed) for _ in range(rng.choice([0, 15, 17, 80]))]
    keyed = {f"k{i}": item for i, item in enumerate(items)}
    typed = [deque(items, 90), OrderedDict(keyed), Counter(keyed), defaultdict(int, keyed), dict(enumerate(items))]
    return rng.choice([items, keyed, [0] * len(items)] + typed * is_typed)


def change(rng, state, is_typed):
    target = state[rng.choice(list(state))]
    while rng.random() < 0.6:
        parts = list(target.values() if isinstance(target, dict) else target if isinstance(target, (list, tuple, deque)) else [])
        parts += [target.bed] if isinstance(target, (Job, OtherJob)) else []
        target = rng.choice([part for part in parts if not isinstance(part, (int, float, str, type(None)))] or [target])
    new = rng.choice([*state.values()]) if rng.random() < 0.01 else value(rng, is_typed)
    if isinstance(target, defaultdict) and rng.random() < 0.3:
        target.default_factory = rng.choice([set, int])
    elif isinstance(target, OrderedDict) and target and rng.random() < 0.5:
        target.move_to_end(rng.choice(list(target)))
    elif isinstance(target, dict):
        key = rng.choice([*target, f"n{rng.randrange(99)}", *[7] * is_typed])
        old = target.pop(key, None) if rng.random() < 0.5 else None
        if rng.random() < 0.7:
            target[rng.choice([key, f"{key}x"])] = rng.choice([new, old])
    elif isinstance(target, (list, deque)):
        at = rng.randrange(len(target) + 1)
        if at < len(target) and rng.random() < 0.6:
            del target[at]
        if rng.random() < 0.7 and len(target) != getattr(target, "maxlen", None):
            target.insert(at, new)
    elif isinstance(target, set):
        target ^= {rng.randrange(4)}
    elif isinstance(target, Job) and rng.random() < 0.3:
        target.__class__ = OtherJob
    elif isinstance(target, (Job, OtherJob, Money)):
        target.bed = target.cents = new
    elif isinstance(target, bytearray):
        target[0] ^= 1
    else:
        state[rng.choice("abcd")] = container(rng, is_typed)


def attempt(encode, state):
    try:
        return encode(state)
    except TypeError:
        return None


@mock.patch.multiple(_blocks, MIN_ITEMS=4, MAX_ITEMS=16)
class TestBlocks(unittest.TestCase):
    def setUp(self):
        self.codec = Codec(Classes(Box, [OtherJob], {}))

    def test_it_makes_the_same_bytes(self):
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                rng = random.Random(seed)
                is_typed = rng.random() < 0.7
                state = {"a": container(rng, is_typed), "b": container(rng, is_typed), "n": 1}
                blocks = Blocks(self.codec)
                for step in range(60):
                    self.assertEqual(attempt(blocks.encode, state), attempt(self.codec.encode_state, state), (seed, step))
                    change(rng, state, is_typed)

    def test_a_value_that_moves_between_two_neighbours_is_noticed(self):
        state = {"a": [[0, 1], [2], *range(20)]}
        blocks = Blocks(self.codec)
        blocks.encode(state)
        state["a"][1].insert(0, state["a"][0].pop())
        self.assertEqual(blocks.encode(state), self.codec.encode_state(state))

    def test_it_encodes_only_what_has_changed(self):
        state = {"jobs": {f"job {i}": Job(i) for i in range(400)}, "log": deque(range(1000, 1400), 400)}
        blocks = Blocks(self.codec)
        blocks.encode(state)
        with mock.patch.object(_blocks, "Block", wraps=_blocks.Block) as made:
            for i in range(100):
                state["jobs"][f"job {3 * i + 1}"].bed += 1
                del state["jobs"][f"job {4 * i // 3 * 3}"]
                state["log"].append(2000 + i)
                blocks.encode(state)
        # Each of the 100 rounds changes the state in four places, so it needs only a few new blocks. The state has about 75.
        self.assertLess(made.call_count, 100 * 7)


if __name__ == "__main__":
    unittest.main()
