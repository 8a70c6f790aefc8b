"""Tests the build cache: its answers, what it keeps while copies are killed, and its use by a
compiler.

Usage: test_peercache.py PEERCACHE
"""
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.error
import urllib.request

from copies import PROGRAMS
from harness import free_ports, until

[PEERCACHE] = PROGRAMS
DEADLINE = 90  # Seconds that the copies may take to agree on a busy machine.


class Client:
    """A client for memcached's protocol."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=DEADLINE)
        self.file = self.socket.makefile("rb")

    def ask(self, text, lines=1):
        """Returns the lines of the answer. If their number is unknown, it reads up to END."""
        self.socket.sendall(text.encode())
        said = []
        while len(said) < lines if lines else said[-1:] != ["END"]:
            line = self.file.readline()
            if not line:
                raise ConnectionError("the copy is gone")
            said.append(line.decode().rstrip("\r\n"))
        return said if lines != 1 else said[0]

    def set(self, key, value):
        return self.ask(f"set {key} 0 0 {len(value)}\r\n{value}\r\n")

    def get(self, key):
        said = self.ask(f"get {key}\r\n", lines=0)
        return said[1] if len(said) == 3 else None

    def close(self):
        self.file.close()
        self.socket.close()


def http(method, port, path, body=None):
    """Returns the status and the body of the answer."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, method=method)
    try:
        with urllib.request.urlopen(request, timeout=DEADLINE) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


class Writer(threading.Thread):
    """Writes increasing numbers through any copy that answers. Each number is stored under its
    own key and as the latest one."""

    def __init__(self, name, ports):
        super().__init__(name=name)
        self.ports = ports
        self.written = []  # Acknowledged numbers.
        self.tried = 0
        self.stop = threading.Event()
        self.start()

    def run(self):
        client = None
        while not self.stop.is_set():
            self.tried += 1
            number = str(self.tried)
            try:
                client = client or Client(self.ports[self.tried % len(self.ports)])
                said = client.set(f"{self.name}/{number}", number), client.set(f"{self.name}/last", number)
                if said == ("STORED", "STORED"):
                    self.written.append(self.tried)
            except OSError:  # The copy was killed.
                if client:
                    client.close()
                client = None
        if client:
            client.close()

    def end(self):
        self.stop.set()
        self.join()


class Peercache(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cluster_peercache_")
        self.addCleanup(shutil.rmtree, self.folder)
        ports = free_ports(8)
        self.ports, self.members = ports[:4], ports[4:]
        self.copies = [None] * 4  # The last one is not among the peers.
        for number in range(3):
            self.start(number)
        self.addCleanup(lambda: [self.kill(n) for n in range(4) if self.copies[n]])
        self.wait_until_whole(3)

    def start(self, number):
        self.copies[number] = subprocess.Popen(
            [PEERCACHE, f"{self.folder}/{number}", f"127.0.0.1:{self.ports[number]}",
             f"127.0.0.1:{self.members[number]}", ",".join(f"127.0.0.1:{p}" for p in self.members[:3])])

    def kill(self, number, how=signal.SIGKILL):
        self.copies[number].send_signal(how)
        code = self.copies[number].wait(timeout=DEADLINE)
        self.copies[number] = None
        return code

    def stats(self, number):
        try:
            _, text = http("GET", self.ports[number], "/")
        except OSError:
            return {}
        return {name: int(value) for name, value in map(str.split, text.decode().splitlines())}

    def wait_until_whole(self, copies, paused=None):
        """Waits until every shard is served and is on two of the given number of copies."""
        def is_whole():
            all_stats = [self.stats(n) for n in range(4) if self.copies[n] and n != paused]
            return (all(s and s["copies"] == copies and s["shards_ready"] == 64
                        and s["shards_on_one_copy"] == 0 for s in all_stats)
                    and sum(s["shards_here"] for s in all_stats) == 64)
        until(is_whole, DEADLINE, f"64 shards are served by {copies} copies")

    def test_any_copy_answers_for_any_key_in_both_protocols(self):
        one, two = Client(self.ports[0]), Client(self.ports[1])
        self.addCleanup(one.close)
        self.addCleanup(two.close)
        self.assertEqual("STORED", one.ask("set a/key 7 0 5\r\nhello\r\n"))
        self.assertEqual(["VALUE a/key 7 5", "hello", "END"], two.ask("get a/key none\r\n", lines=0))
        self.assertEqual((200, b"hello"), http("GET", self.ports[2], "/a/key"))
        self.assertEqual((200, b""), http("HEAD", self.ports[2], "/a/key"))

        self.assertEqual("NOT_STORED", two.ask("add a/key 0 0 1\r\nx\r\n"))
        self.assertEqual("NOT_STORED", two.ask("replace other 0 0 1\r\nx\r\n"))
        version = two.ask("gets a/key\r\n", lines=0)[0].split()[4]
        self.assertEqual("STORED", one.ask(f"cas a/key 0 0 1 {version}\r\ny\r\n"))
        self.assertEqual("EXISTS", two.ask(f"cas a/key 0 0 1 {version}\r\nz\r\n"))
        self.assertEqual("STORED", one.ask("set gone 0 -1 1\r\nx\r\n"))
        self.assertIsNone(two.get("gone"))

        self.assertEqual(201, http("PUT", self.ports[0], "/blob", bytes(range(256)) * 4000)[0])
        self.assertEqual((200, bytes(range(256)) * 4000), http("GET", self.ports[1], "/blob"))
        self.assertEqual("DELETED", two.ask("delete blob\r\n"))
        self.assertEqual("NOT_FOUND", one.ask("delete blob\r\n"))
        self.assertEqual(404, http("GET", self.ports[2], "/blob")[0])

    def test_what_makes_no_sense_gets_the_protocols_own_errors(self):
        client = Client(self.ports[0])
        self.addCleanup(client.close)
        self.assertEqual("ERROR", client.ask("nonsense\r\n"))
        self.assertEqual("ERROR", client.ask("get\r\n"))
        self.assertEqual("CLIENT_ERROR bad command line format", client.ask("set a b c d\r\n"))
        self.assertEqual("CLIENT_ERROR bad command line format", client.ask(f"get {'k' * 251}\r\n"))
        self.assertEqual("CLIENT_ERROR bad data chunk", client.ask("set a 0 0 1\r\ntoo long\r\n"))
        self.assertEqual("SERVER_ERROR object too large for cache",
                         client.ask(f"set a 0 0 5000000\r\n{'x' * 5000000}\r\n"))
        self.assertTrue(client.ask("version\r\n").startswith("VERSION "))
        self.assertEqual(405, http("POST", self.ports[0], "/a", b"")[0])
        self.assertEqual("STORED", client.set("a", "still here"))

    def test_a_fourth_copy_takes_shards_over_with_their_items(self):
        first = Client(self.ports[0])
        self.addCleanup(first.close)
        values = {f"key/{number}": str(number) for number in range(200)}
        self.assertEqual({"STORED"}, {first.set(*item) for item in values.items()})
        self.start(3)
        until(lambda: self.stats(3).get("shards_here") == 16, DEADLINE, "the fourth copy has its share")
        self.wait_until_whole(4)
        self.assertGreater(self.stats(3)["curr_items"], 0)
        fourth = Client(self.ports[3])
        self.addCleanup(fourth.close)
        self.assertEqual(values, {key: fourth.get(key) for key in values})

    def test_no_write_that_was_acknowledged_is_lost_while_copies_are_killed_stand_still_and_leave(self):
        writers = [Writer(name, [self.ports[0], self.ports[port]]) for name, port in (("a", 1), ("b", 2))]
        for writer in writers:
            self.addCleanup(writer.end)
        until(lambda: all(len(writer.written) > 500 for writer in writers), DEADLINE, "500 writes")
        self.kill(1)
        self.start(1)  # Restarts before the others notice. The copy returns without data.
        self.wait_until_whole(3)  # It received a third of the shards while they were being written.
        self.assertGreater(self.stats(1)["shards_here"], 15)
        self.kill(1)
        self.wait_until_whole(2)
        self.start(1)
        self.wait_until_whole(3)
        # Pauses the copy for longer than its lease while clients write.
        self.copies[0].send_signal(signal.SIGSTOP)
        self.wait_until_whole(2, paused=0)
        self.copies[0].send_signal(signal.SIGCONT)
        self.wait_until_whole(3)
        self.assertEqual(0, self.kill(2, signal.SIGTERM))
        self.wait_until_whole(2)
        for writer in writers:
            writer.end()
        client = Client(self.ports[1])
        self.addCleanup(client.close)
        for writer in writers:
            lost = [number for number in writer.written
                    if client.get(f"{writer.name}/{number}") != str(number)]
            self.assertEqual([], lost[:10], f"{len(lost)} of {len(writer.written)} are lost")
            last = int(client.get(f"{writer.name}/last"))
            self.assertTrue(writer.written[-1] <= last <= writer.tried, last)
        self.assertEqual(0, sum(self.stats(n)["shards_lost"] for n in (0, 1)))

    @unittest.skipUnless(shutil.which("ccache") and shutil.which("gcc"), "ccache is not installed")
    def test_a_second_compilation_finds_what_the_first_one_made_though_a_copy_was_killed(self):
        headers = ["assert", "ctype", "errno", "fcntl", "float", "inttypes", "limits", "locale", "math",
                   "netdb", "poll", "pthread", "pwd", "regex", "sched", "search", "setjmp", "signal",
                   "stdio", "stdlib", "string", "termios", "time", "unistd", "wchar"]
        for header in headers:
            with open(f"{self.folder}/{header}.c", "w", encoding="utf-8") as file:
                file.write(f"#include <{header}.h>\nint use_{header}(int a) {{ return a + 1; }}\n")

        def compile_all(by):
            clean = {name: value for name, value in os.environ.items() if "CCACHE" not in name}
            environment = {**clean, "CCACHE_DIR": f"{self.folder}/{by}.ccache", "CCACHE_REMOTE_ONLY": "1",
                           "CCACHE_REMOTE_STORAGE": f"http://127.0.0.1:{self.ports[by]}"
                                                    "|connect-timeout=30000|operation-timeout=30000"}
            for header in headers:
                subprocess.run(["ccache", "gcc", "-c", f"{header}.c", "-o", f"{header}.{by}.o"],
                               cwd=self.folder, env=environment, check=True)
            said = subprocess.run(["ccache", "--print-stats"], env=environment, check=True,
                                  capture_output=True, text=True).stdout
            return {name: int(value) for name, value in map(str.split, said.splitlines())}

        self.assertEqual(len(headers), compile_all(0)["cache_miss"])
        self.kill(0)
        self.wait_until_whole(2)
        second = compile_all(1)
        self.assertEqual((len(headers), 0), (second["direct_cache_hit"], second["cache_miss"]))
        for header in headers:
            with open(f"{self.folder}/{header}.0.o", "rb") as a, open(f"{self.folder}/{header}.1.o", "rb") as b:
                self.assertEqual(a.read(), b.read())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)  # Prints why tests were skipped.
