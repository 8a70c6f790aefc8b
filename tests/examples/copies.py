"""The base of tests that run several copies of an example and read the lines that they print."""
import os
import queue
import secrets
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

from harness import free_ports

PROGRAMS = [os.path.abspath(path) for path in sys.argv[1:]]
DEADLINE = 120  # Seconds that a line may take on a busy machine.
os.environ["CLUSTER_SECRET"] = secrets.token_hex(32)  # Every example that a test starts inherits it.


class Copy:
    """A process of an example. Each line that it prints goes to `lines` and, with its name, to
    `all_lines`."""

    def __init__(self, name, command, folder, all_lines):
        self.name, self.lines, self.all_lines = name, queue.Queue(), all_lines
        self.process = subprocess.Popen(command, cwd=folder, text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in map(str.strip, self.process.stdout):
            self.lines.put(line)
            self.all_lines.put((self.name, line))

    def type(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def next(self):
        return self.lines.get(timeout=DEADLINE)

    def ask(self, line):
        """Types a line and returns the next line that the program prints."""
        self.type(line)
        return self.next()

    def end(self):
        """Closes the program's input, which ends it, and returns its exit code."""
        try:
            self.process.stdin.close()
        except BrokenPipeError:
            pass
        code = self.process.wait(timeout=DEADLINE)
        self.reader.join()
        self.process.stdout.close()
        return code

    def kill(self):
        self.process.kill()
        self.end()


class CopiesTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cluster_example_")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.ports = [str(port) for port in free_ports(3)]
        self.lines = queue.Queue()

    def start(self, name, *command):
        copy = Copy(name, command, self.folder, self.lines)
        self.addCleanup(copy.kill)
        return copy

    def start_three(self, program):
        """Starts copies 1, 2 and 3, which are told their own number and the ports of all."""
        return {n: self.start(n, program, str(n), *self.ports) for n in (1, 2, 3)}

    def see(self, is_it):
        """Returns the next line of any copy for which `is_it` is true, after the copy's name."""
        while True:
            name, line = self.lines.get(timeout=DEADLINE)
            if is_it(name, line):
                return name, line

    def see_by(self, names, wanted):
        """Waits until each of these copies has printed the line."""
        missing = set(names)
        while missing:
            name, _ = self.see(lambda name, line: name in missing and line == wanted)
            missing.discard(name)
