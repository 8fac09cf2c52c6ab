"""The waits of threads, whose timeouts may be nearly over when they begin."""
import threading
import unittest

from edgeraft._http import ThreadWakeup


class TestThreadWakeup(unittest.TestCase):
    def test_a_short_wait_ends(self):
        # A wait could only overrun its timeout if the thread was interrupted at one point, so the test needs many tries.
        timeouts = [-1, 0] * 100_000 + [1e-9] * 20_000
        woken = []
        waiter = threading.Thread(target=lambda: woken.extend(ThreadWakeup().wait(seconds) for seconds in timeouts), daemon=True)
        waiter.start()
        waiter.join(120)
        self.assertEqual((len(woken), any(woken)), (len(timeouts), False))

    def test_a_wakeup_may_be_set_again(self):
        # Ctrl-C can end `Condition.wake` before it has dropped a wakeup that it has set.
        for seconds in None, 0, float("inf"):
            wakeup = ThreadWakeup()
            wakeup.set()
            wakeup.set()
            self.assertTrue(wakeup.wait(seconds))
