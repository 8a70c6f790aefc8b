"""`cluster run` with a terminal and an input, and while masters and agents restart."""
import signal
import subprocess
import unittest

from harness import PROGRAM, SLOWNESS, ClusterTest, Terminal, until


class RunInputTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1", "--agent-cpus", "4", "--agent-mem", "2048")

    def terminal(self, *command, **options):
        return Terminal("run", "--dir", self.cluster.directory, "--tty", "--", *command, **options)

    def assert_no_task_is_left(self):
        until(lambda: not self.cluster.json("tasks", "--open"), 30, "no task is left")

    def test_a_terminal(self):
        terminal = self.terminal("sh", rows=31, columns=91)
        terminal.type("stty size; tty\n")
        terminal.read_until("31 91")
        terminal.read_until("/dev/pts/")
        terminal.resize(41, 101)
        terminal.type("while test \"$(stty size)\" != '41 101'; do sleep 0.1; done; echo re''sized\n")
        terminal.read_until("resized")
        terminal.interrupt_a_program()
        terminal.type("echo in''terrupted; exit 5\n")
        terminal.read_until("interrupted")
        self.assertEqual(terminal.wait(), 5)

    def test_all_output_of_a_short_command_appears(self):
        terminal = self.terminal("sh", "-c", "seq 1000; exit 3")
        terminal.read_until("\n1000\r?\n")
        self.assertEqual(terminal.wait(), 3)

    def test_a_closed_terminal_ends_the_task(self):
        terminal = self.terminal("sh", "-c", "echo started; exec sleep 1000")
        terminal.read_until("started")
        terminal.process.send_signal(signal.SIGHUP)
        self.assertEqual(terminal.wait(), 128 + signal.SIGHUP)
        self.assert_no_task_is_left()

    def test_an_input_without_a_terminal(self):
        done = self.cluster("run", "-i", "--", "sh", "-c", "wc -c; exit 4", input="x" * 3_000_000)
        self.assertEqual((done.stdout.strip(), done.returncode), ("3000000", 4), done.stderr)
        refused = self.cluster("run", "--tty", "--", "true", stdin=subprocess.DEVNULL)
        self.assertEqual(refused.returncode, 2)
        self.assertIn("needs a terminal", refused.stderr)

    def test_no_line_is_lost_or_repeated_while_everything_restarts(self):
        script = "for i in $(seq 200); do echo $i; sleep 0.1; done; exit 3"
        daemons = list(self.cluster.daemons())
        restarted = []
        with subprocess.Popen([PROGRAM, "run", "--dir", self.cluster.directory, "--", "sh", "-c", script],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
            try:
                self.assertEqual(run.stdout.buffer.raw.readline(), b"1\n")  # communicate() skips buffered lines.
                for name in daemons:
                    self.cluster.kill(name)
                restarted = [self.cluster.start(name) for name in daemons]
                output, errors = run.communicate(timeout=60 * SLOWNESS)
                self.assertEqual(output, "".join(f"{n}\n" for n in range(2, 201)))
                self.assertEqual(run.returncode, 3, errors)
                self.assertLessEqual(errors.count("reconnecting"), 1, errors)
            finally:
                run.kill()
                for process in restarted:
                    process.kill()
                    process.wait()
                self.cluster.up()  # For the other tests.


if __name__ == "__main__":
    unittest.main(verbosity=2)
