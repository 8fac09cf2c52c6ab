"""What the tests of the module share."""
import contextlib
import logging
import os
import sys
import time
import unittest
import warnings
from unittest import mock

import edgeraft
from edgeraft._http import run
from edgeraft._replica import Replica

logging.getLogger("edgeraft").addHandler(logging.NullHandler())


class AgentTest(unittest.TestCase):
    def setUp(self):
        self.er = edgeraft.connect(timeout=120)
        self.name = f"python{sys.version_info.minor}-{self._testMethodName[:50]}"  # Several versions of Python share the agent.

    def fails(self, code, call, *args, **kwargs):
        with self.assertRaises(edgeraft.Error) as refused:
            call(*args, **kwargs)
        self.assertEqual(refused.exception.code, code, refused.exception)
        return refused.exception.message

    def fork(self):
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # Python warns of a fork beside threads.
            return os.fork()


class ObjectTest(AgentTest):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.delete)
        self.wait_for_others(120)

    def wait_for_others(self, seconds):
        """Sets the time after which a step that this program cannot settle is an error."""
        patch = mock.patch("edgeraft._settler.WAIT_SECONDS", seconds)
        patch.start()
        self.addCleanup(patch.stop)

    def ask(self, method, action="", body=b""):
        return run(self.er._agent.fetch(method, f"/v1/objects/{self.name}{action}", None, body))

    def unsure(self):
        return "".join(program["reason"] for program in self.ask("GET").get("unsure", []))

    def delete(self):
        with contextlib.suppress(edgeraft.NotFound):
            self.ask("DELETE")

    def replicate(self, target, **options):
        bank = self.er.replicate(self.name, target, **options).__enter__()
        self.addCleanup(bank.__exit__)
        return bank

    def await_checkpoint(self):
        """Returns when a checkpoint covers the whole log."""
        deadline = time.monotonic() + 120
        while (shown := self.ask("GET"))["checkpoint"] < shown["number"]:
            self.assertLess(time.monotonic(), deadline, shown)

    def killed(self):
        """Returns a patch under which a program that ends records nothing more, as at a power cut."""
        return mock.patch.object(Replica, "record_at_end")
