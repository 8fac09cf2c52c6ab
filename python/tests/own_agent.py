"""An agent that a test may stop. EDGERAFT_TEST_BINARY names the program."""
import contextlib
import logging
import os
import queue
import shutil
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import Future
from logging.handlers import QueueHandler
from unittest import mock

import edgeraft
from edgeraft._http import run
from edgeraft._session import Session

PATIENCE = 120  # Only a test that fails waits this many seconds.
FOREVER = 900  # This TTL outlasts PATIENCE.
SHORT = 2  # A test can wait for this TTL to pass.


def aside(function, *args):
    """Returns the future of a call. Its thread does not keep a failed test from ending."""
    future = Future()

    def call():
        try:
            future.set_result(function(*args))
        except Exception as error:  # noqa: BLE001 - the test gets the exception
            future.set_exception(error)

    threading.Thread(target=call, daemon=True).start()
    return future


class OwnAgent:
    def __init__(self, folder):
        self.path = f"{folder}/s"
        with open(f"{folder}/config", "w") as config:
            config.write(f'''
                name = "attic"
                data_dir = "{folder}/data"
                key_file = "{folder}/key"
                discovery = "off"
                udp.listen = "127.0.0.1:0"
                timing.heartbeat = "50ms"
                timing.election = "200ms"
                limits.log_bytes = 1048576
                log.level = "error"
            ''')
        self._env = {"EDGERAFT_CONFIG": f"{folder}/config", "EDGERAFT_SOCKET": self.path}
        self._process = None

    def start(self, binary="EDGERAFT_TEST_BINARY"):
        self._process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", os.environ[binary], "run"], env=self._env)
        edgeraft.connect(self.path, PATIENCE).status()

    def init(self):
        subprocess.run([self._process.args[-2], "init"], env=self._env, check=True, stdout=subprocess.DEVNULL)

    def kill(self):
        if self._process:
            self._process.kill()
            self._process.wait()


class BlankAgentTest(unittest.TestCase):
    """A test that starts its agent itself. `sessions` and `warnings` collect the module's sessions and warnings."""

    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        folder = tempfile.mkdtemp()  # A TemporaryDirectory would go when a forked child ends.
        stack.callback(shutil.rmtree, folder)
        self.agent = OwnAgent(folder)
        stack.callback(self.agent.kill)
        self.er = edgeraft.connect(self.agent.path, PATIENCE)
        self.aer = edgeraft.connect_async(self.agent.path, PATIENCE)
        self.name = self._testMethodName[:60]
        self.queue = self.er.queue(self.name, ttl=FOREVER)

        self.warnings = queue.Queue()
        handler = QueueHandler(self.warnings)
        handler.addFilter(lambda record: self.name in record.getMessage())
        logging.getLogger("edgeraft").addHandler(handler)
        stack.callback(logging.getLogger("edgeraft").removeHandler, handler)

        self.sessions = queue.Queue()

        def begin(*args):
            session = Session(*args)
            self.sessions.put(session)
            return session

        for module in "_consumer", "_presence":
            stack.enter_context(mock.patch(f"edgeraft.{module}.Session", begin))

    def warning(self):
        return self.warnings.get(timeout=PATIENCE).getMessage()

    def session(self):
        return self.sessions.get(timeout=PATIENCE)

    def post(self, path, **query):
        return run(self.er._agent.fetch("POST", path, query))

    def revoke(self, session):
        """Ends a session behind the back of its program."""
        self.post(f"/v1/locks/{session.fence['lock']}/release", token=session.fence["token"])

    def mark(self, session):
        """Returns a function that waits until the cluster has ended the session."""
        key = session.fence["lock"]
        run(self.er._agent.fetch("PUT", f"/v1/kv/{key}", {**session.fence, "ephemeral": "true"}))
        changes = self.watch(key)
        return lambda: self.assertEqual(changes(), "expire")

    def watch(self, key):
        """Returns a function that waits for the next change of a present key, and returns its kind."""
        watch = self.er.watch(key)
        self.addCleanup(watch.close)
        self.assertEqual(watch.get(PATIENCE).kind, "present")
        return lambda: watch.get(PATIENCE).kind

    def outlast_a_session(self):
        """Blocks until the cluster has ended a session that began now and that nobody renews."""
        token = self.post("/v1/locks/~idle/acquire", ttl=f"{SHORT}s")["token"]
        self.mark(mock.Mock(fence={"lock": "~idle", "token": token}))()

    def states(self):
        return [job.state for job in self.queue.jobs()]


class OwnAgentTest(BlankAgentTest):
    def setUp(self):
        super().setUp()
        self.agent.start()
        self.agent.init()
