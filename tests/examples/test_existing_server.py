"""Runs Debian's redis with examples/existing_server: all answered changes survive, whichever copies
are killed.

Usage: test_existing_server.py LIBRARY
"""
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from copies import PROGRAMS
from harness import free_ports

[LIBRARY] = PROGRAMS
DEADLINE = 90  # Seconds that anything may take on a busy machine.


class Unanswered(Exception):
    """The copy died before it answered, so the command may have been carried out."""


class Client:
    """Sends commands to whichever copy answers."""

    def __init__(self, ports):
        self.ports, self.lines = ports, None

    def connect(self):
        end = time.monotonic() + DEADLINE
        while time.monotonic() < end:
            for port in self.ports:
                try:
                    with socket.create_connection(("127.0.0.1", port), timeout=DEADLINE) as connection:
                        self.lines = connection.makefile("rwb")
                    if self.answer("PING") == "PONG":
                        return
                except (OSError, Unanswered):
                    continue
        raise AssertionError("no copy answers")

    def ask(self, *words):
        if self.lines is None:
            self.connect()
        return self.answer(*words)

    def ask_until_answered(self, *words):
        """For commands that may be repeated: the leader may change, also when nobody dies."""
        end = time.monotonic() + DEADLINE
        while True:
            try:
                return self.ask(*words)
            except Unanswered:
                if time.monotonic() > end:
                    raise

    def answer(self, *words):
        try:
            parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
            self.lines.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts))
            self.lines.flush()
            return self.read()
        except OSError as error:
            self.close()
            raise Unanswered from error

    def read(self):
        line = self.lines.readline()
        if not line.endswith(b"\r\n"):
            self.close()
            raise Unanswered
        kind, rest = line[:1], line[1:-2].decode()
        if kind == b"*":
            return [self.read() for _ in range(int(rest))]
        if kind == b"$":
            return None if rest == "-1" else self.lines.read(int(rest) + 2)[:-2].decode()
        return int(rest) if kind == b":" else rest

    def close(self):
        if self.lines is not None:
            try:
                self.lines.close()
            except OSError:
                pass  # Closing fails if there is unsent data.
        self.lines = None


class Redis(unittest.TestCase):
    def setUp(self):
        # Both names are the same program.
        server = shutil.which("redis-server") or shutil.which("redis-check-rdb")
        if not server or not shutil.which("redis-cli"):
            self.skipTest("redis is not here: apt-get install redis-tools")
        scratch = tempfile.TemporaryDirectory(prefix="cluster_redis_")
        self.addCleanup(scratch.cleanup)
        self.folder = scratch.name
        os.symlink(os.path.realpath(server), os.path.join(self.folder, "redis-server"))
        ports = free_ports(6)
        self.members, self.ports = " ".join(str(port) for port in ports[:3]), ports[3:]
        self.copies = {}
        self.addCleanup(lambda: [self.kill(number) for number in self.copies])
        for number in (1, 2, 3):
            os.mkdir(os.path.join(self.folder, str(number)))
            self.start(number)
        self.client = Client(self.ports)
        self.addCleanup(self.client.close)

    def start(self, number):
        """Restarts copies that have ended, as a service manager would."""
        environment = {**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}", "SELF": str(number),
                       "MEMBERS": self.members,
                       # LD_PRELOAD splits paths at spaces.
                       "LD_PRELOAD": os.path.basename(LIBRARY),
                       "LD_LIBRARY_PATH": os.path.dirname(LIBRARY)}
        self.copies[number] = subprocess.Popen(
            [os.path.join(self.folder, "redis-server"), "--port", str(self.ports[number - 1]),
             "--appendonly", "yes", "--appendfsync", "always"],
            cwd=os.path.join(self.folder, str(number)), env=environment, stdout=subprocess.DEVNULL)

    def kill(self, number):
        self.copies[number].kill()
        self.copies[number].wait(timeout=DEADLINE)

    def restart_ended(self):
        for number, copy in self.copies.items():
            if copy.poll() is not None:
                self.start(number)

    def leader(self):
        port = int(self.client.ask("CONFIG", "GET", "port")[1])
        return self.ports.index(port) + 1

    def history_size(self, number):
        return os.path.getsize(os.path.join(self.folder, str(number), "history.aof"))

    def test_what_was_answered_survives_the_death_of_each_leader(self):
        self.client.ask("SADD", "drawn", *range(100))
        answered, count = [], 0
        for _ in range(3):
            # The choice is random, so another copy would choose differently.
            self.client.ask("SPOP", "drawn", 20)
            left = sorted(self.client.ask("SMEMBERS", "drawn"))
            leader, kill_at = self.leader(), count + 200
            while count < kill_at + 50:
                count += 1
                if count == kill_at:
                    self.copies[leader].kill()
                try:
                    self.client.ask("RPUSH", "list", count)
                    answered.append(count)
                except Unanswered:
                    pass
            self.assertNotEqual(leader, self.leader())
            self.assertEqual(left, sorted(self.client.ask("SMEMBERS", "drawn")))
            self.copies[leader].wait(timeout=DEADLINE)
            self.restart_ended()
        found = [int(one) for one in self.client.ask("LRANGE", "list", 0, -1)]
        self.assertEqual(sorted(set(found)), found)  # In order and without duplicates.
        self.assertLessEqual(set(answered), set(found))
        self.assertLessEqual(len(found) - len(answered), 3)  # Commands whose answers were lost.

    def test_a_snapshot_is_all_that_copies_begin_with_again(self):
        for number in range(140):  # Enough for two snapshots. The second one replaces the changes.
            self.client.ask_until_answered("SET", "same", bytes([48 + number % 10]) * (1 << 20))
        self.client.ask("SET", "small", "kept")
        end = time.monotonic() + DEADLINE
        while max(self.history_size(number) for number in self.copies) > 100 << 20:
            self.assertLess(time.monotonic(), end, "no snapshot")
            self.client.ask("INCR", "waited")
        waited = self.client.ask("GET", "waited")
        for number in self.copies:
            self.kill(number)
        self.restart_ended()
        self.client.close()
        self.assertEqual(["kept", waited], self.client.ask("MGET", "small", "waited"))
        self.assertEqual("9" * (1 << 20), self.client.ask("GET", "same"))
        self.assertLess(self.history_size(self.leader()), 100 << 20)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
