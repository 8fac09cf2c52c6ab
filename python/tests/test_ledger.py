"""The rule of objects and its parts, without I/O."""
import json
import os
import random
import unittest
import zlib
from unittest import mock

from edgeraft import _entries, _ledger
from edgeraft._diff import diff
from edgeraft._entries import Outcome, encode_outcomes, inline, steps_sum, with_fields
from edgeraft._ledger import Ledger, State
from edgeraft._text import CHUNK_BYTES, PRIME, Text

SEEDS = int(os.environ.get("EDGERAFT_TEST_SEEDS", "40"))


def edited(rng, data):
    for _ in range(rng.choice([0, 1, 1, 3, 30])):
        at = rng.randrange(len(data) + 1)
        source = rng.randrange(len(data) + 1)
        size = rng.choice([0, 1, 10, 100, 10_000])
        data = data[:at] + rng.choice([rng.randbytes(size), b"x" * size, data[source:source + size]]) + data[at + rng.choice([0, 1, 50, 9_000]):]
    return data or b"."


class TestText(unittest.TestCase):
    def test_a_change_leads_to_the_new_bytes_and_their_checksum(self):
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                rng = random.Random(seed)
                text = Text.of(rng.randbytes(rng.choice([0, 5, 50_000])))
                for _ in range(20):
                    new = edited(rng, text.data)
                    text = text.patched(diff(text.data, new))
                    self.assertEqual((text.data, text.sum), (new, "%x" % (int.from_bytes(b"\1" + new, "big") % PRIME)), seed)

    def test_a_small_change_of_a_large_state_stays_small(self):
        rng = random.Random(1)
        accounts = {f"account-{i}": 1000 for i in range(20_000)}
        text = Text.of(json.dumps(accounts).encode())
        for _ in range(100):
            name = f"account-{rng.randrange(25_000)}"
            accounts[name] = rng.randrange(10 ** rng.randrange(9))
            accounts.pop(f"account-{rng.randrange(25_000)}", None)
            change = diff(text.data, json.dumps(accounts).encode())
            # Each round changes at most two accounts of a state of more than 400 kB.
            self.assertLess(len(json.dumps(change)), 300)
            text = text.patched(change)
        # The chunks must keep half of their size on average, however often the text is patched.
        self.assertLess(len(text._chunks), 2 * text.size / CHUNK_BYTES)


def feed(ledger, lines):
    """Returns the number up to which the state is settled after each line, with that state."""
    seen = {}
    for number, (version, data) in enumerate(lines[ledger.number:], ledger.number + 1):
        ledger.take(number, 0, version, data)
        while ledger.settle():
            pass
        seen[number] = (ledger.settled, ledger.state.text.data, ledger.state.version)
    return seen


def empty():
    return Ledger(0, State(Text.of(b""), 0))


class RandomLog:
    """A log from programs that lag, race, guess and die. Each state lists its steps, so that it shows what has counted."""

    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.lines = [(1, b"")]
        self.ledger = empty()
        self.unsent = []
        for _ in range(60):
            feed(self.ledger, self.lines)
            self.rng.choices([self.call, self.offer, self.send, self.noise], [3, 3, 5, 1])[0]()

    def outcome(self, before, steps, first):
        after = before + b"".join(b"<%d %d>" % (step, self.rng.randrange(2)) for step in steps)
        if self.rng.random() < 0.2:
            after += self.rng.randbytes(400).hex().encode()
        return Outcome(first, 0, Text.of(before).sum, Text.of(after).sum, diff(before, after), ["[null]"] * len(steps)), after

    def call(self):
        entry = b'{"call":"add","id":"p.%d","settles":1}' % len(self.lines)
        if self.rng.random() < 0.4:
            entry = with_fields(entry, inline(self.outcome(self.ledger.state.text.data, [len(self.lines) + 1], 0)[0]))
        self.lines.append((0, entry))

    def offer(self):
        steps = self.ledger.open
        state = self.ledger.state.text.data
        outcomes = []
        while steps and self.rng.random() < 0.8:
            count = self.rng.randrange(1, 4)
            outcome, state = self.outcome(state, [step.number for step in steps[:count]], steps[0].number)
            if self.rng.random() < 0.7:
                outcomes.append(outcome._replace(steps=steps_sum(steps[:count])))
            steps = steps[count:]
        if outcomes:
            entries = encode_outcomes(outcomes, self.ledger.open[-1].number, self.rng.randbytes(8).hex(), self.rng.choice([300, 60_000]))
            self.unsent.append(entries)

    def send(self):
        if self.unsent:
            entries = self.rng.choice(self.unsent)
            self.lines += [(0, entries.pop(0))] * self.rng.choice([1, 1, 1, 2])
            self.unsent = [entries for entries in self.unsent if entries]

    def noise(self):
        data = bytearray(self.rng.choice(self.lines)[1] or b"?")
        if data.startswith((_entries.OUTCOMES, _entries.PART)):
            # The first 22 bytes stay, so that the entry is still no step.
            data[self.rng.randrange(22, len(data))] = self.rng.choice(b'0123456789-[]",x')
        else:
            data = _entries.REQUEST
        self.lines.append(self.rng.choice([(0, bytes(data)), (self.ledger.version, b""), (self.ledger.version + 1, b"")]))


def fault_in(seed):
    """Returns what is wrong with the ledgers of a random log, or ""."""
    lines = RandomLog(seed).lines
    whole = empty()
    seen = feed(whole, lines)
    states = [b"", *(data for _, data, _ in seen.values())]
    if any(not after.startswith(before) for before, after in zip(states, states[1:])):
        return "a settled state has changed"
    settled = [int(part.split()[0]) for part in whole.state.text.data.split(b"<")[1:]]
    unsettled = empty()
    steps = [unsettled.take(number, 0, *line) for number, line in enumerate(lines[:whole.settled], 1)]
    if len(settled) != len(list(filter(None, steps))):
        return "a step has not taken effect once"
    for taken, (number, data, version) in seen.items():
        later = feed(Ledger(number, State(Text.of(data), version)), lines)
        if any(later[at] != seen[at] for at in later if at >= taken):
            return "a program that starts from a checkpoint differs"
    return ""


class TestLedger(unittest.TestCase):
    def test_a_program_that_starts_from_any_checkpoint_reaches_the_same_bytes(self):
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                self.assertEqual(fault_in(seed), "", seed)

    def test_the_judge_finds_an_outcome_that_ignores_before(self):
        def applied(outcome, text):
            return Text.of(text.data[:3] + b"".join(piece.encode() for piece in outcome.change if isinstance(piece, str)))

        def ignoring(outcome, text, apply=_ledger._applied):
            return apply(outcome, text) or applied(outcome, text)

        with mock.patch.object(_ledger, "_applied", ignoring):
            self.assertIn("a settled state has changed", map(fault_in, range(SEEDS)))

    def test_the_judge_finds_a_checkpoint_that_covers_an_open_step(self):
        with mock.patch.object(Ledger, "settled", property(lambda ledger: ledger.number)):
            self.assertIn("a program that starts from a checkpoint differs", map(fault_in, range(SEEDS)))


# These entries are stored, so every later release must read them.
FIRST = b'{"edgeraft":"outcome","outcomes":[{"first":1,"steps":2948176649,"before":"1","after":"17b226e223a307d","change":["{\\"n\\":0}"],"results":["[null]"]}]}'
CALL = b'{"call":"add","args":[5],"id":"0a1b2c3d4e.1","settles":1,"outcome":{"before":"17b226e223a307d","after":"17b226e223a357d","change":[[0,5],"5}"],"results":["[5]"]}}'
CURL = b'{"call":"add","args":[2]}'
PARTS = [
    b"edgeraft-part 4 0123456789abcdef 1/2 " + bytes.fromhex(
        "78015d8dbd0ec2301083dfc57386363f9ce8ab4419d2f6529080a0249daabc7b0f241616cbf227db0778ddb8c4d43021ef6dc94f86fab98ac91f48f752055b85daf82d991d9da3ab1bac519839e5"),
    b"edgeraft-part 4 0123456789abcdef 2/2 " + bytes.fromhex(
        "c2521e69d6fac25a9b681cad3222a35cfe087dc9728baf4d4ade0fca0505ea102d5cf747fb7cc25340e8a19f36ff2f47"),
]


class TestFormat(unittest.TestCase):
    def state_after(self, *entries):
        ledger = empty()
        feed(ledger, [(1, b""), *((0, entry) for entry in entries)])
        return ledger.state.text.data

    def test_stored_entries(self):
        self.assertEqual(self.state_after(FIRST), b'{"n":0}')
        self.assertEqual(self.state_after(FIRST, CALL), b'{"n":5}')
        self.assertEqual(self.state_after(FIRST, CALL, CURL, PARTS[1]), b'{"n":5}')
        self.assertEqual(self.state_after(FIRST, CALL, CURL, PARTS[1], PARTS[0]), b'{"n":7}')
        self.assertEqual(encode_outcomes(_entries.parse_outcomes(FIRST), 1, "", 1000), [FIRST])

    def test_a_cutoff_voids_only_later_outcomes_of_earlier_steps(self):
        cutoff = b'{"edgeraft":"outcome","cutoff":true}'
        self.assertEqual([self.state_after(cutoff, FIRST), self.state_after(FIRST, cutoff, CALL)], [b"", b'{"n":5}'])
        self.assertEqual(self.state_after(FIRST, CALL, CURL, PARTS[0], cutoff, PARTS[1]), b'{"n":5}')

    def test_an_outcome_for_another_step_with_that_number_does_not_count(self):
        self.assertEqual(self.state_after(FIRST, CALL, CURL.replace(b"2", b"3"), *PARTS), b'{"n":5}')

    def test_a_malformed_outcome_is_skipped(self):
        good = json.loads(FIRST)["outcomes"][0]
        values = None, True, -1, 1.0, "", "Ā", [], [[0, 1]], [[-1, 1]], [[0]], ["Ā"], [None], {}, 10 ** 30
        broken = [{**good, name: value} for name in good for value in values if not (name == "results" and value == ["Ā"])]
        entries = [json.dumps({"edgeraft": "outcome", "outcomes": [outcome]}, separators=(",", ":")).encode() for outcome in [*broken, 1, []]]
        # The padding of 40 MiB puts the outcome beyond MAX_UNPACKED_BYTES.
        bomb = zlib.compress(b" " * (40 << 20) + FIRST)
        entries += [FIRST[:-1], FIRST[:22] + b"[" * 100_000, b"edgeraft-part 1", b"edgeraft-part 1 0123456789abcdef 1/1 ?", b"edgeraft-part 1 0123456789abcdef 1/1 " + bomb]
        for entry in entries:
            with self.subTest(entry=entry[:200]):
                self.assertEqual((self.state_after(entry), self.state_after(entry, FIRST)), (b"", b'{"n":0}'), entry[:200])

    def test_a_number_that_an_interpreter_refuses_hides_no_outcome(self):
        # Newer interpreters refuse to convert more than 4,300 digits.
        self.assertEqual(self.state_after(FIRST, CALL.replace(b"[5],", b"[%s]," % (b"1" * 5000))), b'{"n":5}')


if __name__ == "__main__":
    unittest.main()
