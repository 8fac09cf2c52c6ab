"""Presence and fenced writes, against a real agent."""
import asyncio
import threading
from unittest import mock

import edgeraft
from edgeraft._presence import PresenceKey
from own_agent import FOREVER, SHORT, OwnAgentTest


class TestPresence(OwnAgentTest):
    def test_the_key_lasts_for_the_block(self):
        presence = self.er.present("here", {"port": 80}, ttl=FOREVER)
        for _ in range(2):
            with presence:
                self.assertEqual(self.er["here"], '{"port":80}')
                self.assertRaises(RuntimeError, presence.__enter__)
                status = self.er.status()
                self.assertEqual((status["locks"], status["services"]), ([], []))
                change = self.watch("here")
            self.assertEqual(change(), "expire")

    def test_a_refused_key_is_an_error(self):
        self.assertRaisesRegex(edgeraft.Error, "too_large", self.er.present("here", "x" * 70_000).__enter__)

    def test_the_key_returns(self):
        with self.er.present("here", "first", ttl=SHORT):
            change = self.watch("here")
            self.revoke(self.session())
            self.assertEqual([change(), change()], ["expire", "put"])
            with self.er.present("here", "second", ttl=FOREVER):
                self.assertEqual(change(), "put")
            self.assertEqual([change(), change(), self.er["here"]], ["expire", "put", "second"])

    def test_the_newest_value_returns(self):
        self.er["here"] = "of an earlier run"
        with self.er.present("here", "starting", ttl=SHORT):
            self.assertEqual(self.er["here"], "starting")
            change = self.watch("here")
            self.er.transaction(edgeraft.Put("here", "ready"), edgeraft.Delete("here"))  # No read can see this value.
            self.assertEqual([change(), change(), change(), self.er["here"]], ["put", "delete", "put", "ready"])
            self.revoke(self.session())
            self.er["here"] = "busy"
            self.assertEqual([change(), change(), change(), self.er["here"]], ["expire", "put", "put", "busy"])
        self.assertEqual(change(), "expire")

    def test_a_put_before_the_key_has_appeared_is_newer(self):
        may_appear = threading.Event()
        stay = PresenceKey.stay

        async def main(put):
            may_appear.clear()
            async with self.aer.present("here", "starting", ttl=FOREVER, wait=False):
                put("here", "ready")
                change = self.watch("here")
                may_appear.set()
                self.assertEqual([change(), self.er["here"]], ["put", "ready"])
            self.assertEqual(change(), "expire")

        with mock.patch.object(PresenceKey, "stay", lambda presence_key: may_appear.wait() and stay(presence_key)):
            asyncio.run(main(self.er.put))
            asyncio.run(main(lambda *item: self.er.transaction(edgeraft.Put(*item))))

    def test_a_put_goes_with_a_block_whose_key_has_not_appeared(self):
        with mock.patch.object(PresenceKey, "stay"), self.er.present("here", "starting", wait=False):
            self.er["here"] = "ready"
            change = self.watch("here")
        self.assertEqual(change(), "delete")

    def test_the_first_value_wins_after_the_agent_was_away(self):
        self.er["here"] = "of an earlier run"
        change = self.watch("here")
        self.agent.kill()
        with self.er.present("here", "starting", ttl=FOREVER, wait=False):
            self.agent.start()
            change()
            self.assertEqual(self.er["here"], "starting")

    def test_a_key_that_was_made_anew_goes_with_the_block(self):
        with self.er.present("here", "first", ttl=FOREVER):
            self.er.transaction(edgeraft.Delete("here"), edgeraft.Put("here", "anew"))
            change = self.watch("here")
        first = change()
        if first == "put":  # The first check came after the start of the watch, and has bound the key again.
            first = change()
        self.assertIn(first, ("delete", "expire"))  # The key expires if the first check came late.

    def test_fenced_writes(self):
        er = self.er
        writes = {
            "put": lambda: er.put("a", 1, lock=lock),
            "delete": lambda: er.delete("a", lock=lock),
            "modify": lambda: er.modify("a", lambda old: 2, lock=lock),
            "ephemeral put": lambda: er.put("b", 1, lock=lock, ephemeral=True),
            "ephemeral transaction": lambda: er.transaction(edgeraft.Put("c", 1), lock=lock, ephemeral=True),
        }
        with er.lock("pump", ttl=FOREVER) as lock:
            for write in writes.values():
                write()
            self.assertEqual(list(er), ["a", "b", "c"])
        for name, write in writes.items():
            with self.subTest(name):
                self.assertRaisesRegex(edgeraft.Error, "lock_lost", write)
        self.assertEqual(list(er), ["a"])
        self.assertRaises(ValueError, er.put, "a", 1, ephemeral=True)
        self.assertRaises(ValueError, er.put, "a", 1, lock=er.lock("pump"))
