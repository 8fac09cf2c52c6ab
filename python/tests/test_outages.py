"""Workers, presence and commands, while a real agent restarts or a session is lost."""
from unittest import mock

import edgeraft
from edgeraft._session import Session
from own_agent import PATIENCE, SHORT, BlankAgentTest, OwnAgentTest, aside


class TestOutages(OwnAgentTest):
    def test_done_and_presence_outlast_the_agent(self):
        self.queue.put("x")
        with self.er.present("here", 1, ttl=SHORT), self.er.queue(self.name, ttl=SHORT).worker() as worker:
            before = self.er.read("here")
            job = next(worker).__enter__()
            self.queue.put("stopped early")
            other = self.er.queue(self.name, ttl=SHORT).worker().get(PATIENCE).__enter__()
            self.agent.kill()
            self.assertTrue(other.lost.wait(PATIENCE))
            done = aside(job.__exit__, None, None, None)
            self.warning()
            self.agent.start()
            done.result(PATIENCE)
            other.__exit__(None, None, None)
            self.assertEqual([(left.value, left.state) for left in self.queue.jobs()], [("stopped early", "waiting")])
            self.outlast_a_session()
            self.assertEqual(self.er.read("here"), before)

    def test_a_waiting_worker_outlasts_the_agent_and_its_session(self):
        taken = aside(next, iter(self.queue))
        session = self.session()
        self.agent.kill()
        self.warning()
        self.assertIsNone(self.queue.worker().get(0))
        self.agent.start()
        self.revoke(session)
        self.queue.put("x")
        with taken.result(PATIENCE) as job:
            self.assertEqual((job.attempts, job.lost.is_set(), bool(job.lost)), (1, False, False))

    def test_the_loop_goes_on_after_another_worker_got_the_job(self):
        self.queue.put("first")
        with self.queue.worker() as worker:
            with next(worker) as job:
                self.revoke(self.session())
                again = self.queue.worker().get(PATIENCE)
            self.assertIn("job_lost", self.warning())
            self.assertTrue(job.lost.is_set())
            self.queue.put("second")
            with again, worker.get(PATIENCE) as second:
                self.assertEqual((again.id, again.attempts, second.value), (job.id, 2, "second"))

    def test_no_job_without_a_renewal(self):
        self.queue.put("x", attempts=1)
        with mock.patch.object(Session, "_renew", side_effect=edgeraft.Error("no_leader", "")):
            self.assertIsNone(self.queue.worker().get(0))
        self.assertEqual(self.states(), ["waiting"])

    def test_commands_outlast_key_traffic_snapshots_and_restarts(self):
        def after(position):
            with self.er.commands(position) as commands:
                return commands.get(PATIENCE)

        position = after(self.er.propose("seen") - 1).position
        index = self.er.propose("missed")
        # These 4.5 MB overflow the agent's log of 1 MiB, so it takes a Raft snapshot.
        for _ in range(75):
            self.er["other"] = "x" * 60_000
        self.assertEqual(after(position).value, "missed")
        self.assertGreater(self.er.status()["storage"]["snapshot"], index)
        self.agent.kill()
        self.agent.start()
        self.assertEqual(after(position).value, "missed")


class TestEarlyPrograms(BlankAgentTest):
    def begin(self, code):
        """Starts a worker and a presence that have to wait. Returns a function that checks that both work in the end."""
        presence = self.er.present(self.name, 1)
        entered = aside(presence.__enter__)
        taken = aside(next, iter(self.queue))
        self.assertIn(code, self.warning())
        self.assertIn(code, self.warning())

        def check():
            entered.result(PATIENCE)
            self.assertIn(self.name, self.er)
            self.queue.put("x")
            with taken.result(PATIENCE):
                presence.__exit__()
            self.assertTrue(self.warnings.empty())
        return check

    def test_before_the_agent(self):
        check = self.begin("unreachable")
        self.agent.start()
        self.agent.init()
        check()

    def test_before_the_cluster(self):
        self.agent.start()
        check = self.begin("not_founded")
        self.agent.init()
        check()
