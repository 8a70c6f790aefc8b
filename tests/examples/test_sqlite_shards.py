"""Moves a shard of the replicated SQLite to a new host, under writes and while leaders are killed.

Usage: test_sqlite_shards.py SQLITE_SHARDS

SQLITE_STATE_MIB is the size of the shard. SQLITE_CGROUPS names a cgroup whose children 1 to 4 limit the hosts.
"""
import concurrent.futures
import os
import sys
import threading
import time
import unittest

from copies import DEADLINE, PROGRAMS, CopiesTest
from harness import free_ports

STATE_MIB = int(os.environ.get("SQLITE_STATE_MIB", "90"))  # Enough to truncate the log.
CGROUPS = os.environ.get("SQLITE_CGROUPS")
SHARDS = (1, 2)
ROW_BYTES = 512 << 10


class SqliteShards(CopiesTest):
    def setUp(self):
        super().setUp()
        self.ports = [str(port) for port in free_ports(4)]
        self.hosts = {number: self.start_host(number) for number in (1, 2, 3, 4)}
        self.client = self.start_host(0)
        self.counted = {shard: [] for shard in SHARDS}
        self.progress = threading.Condition()
        for shard in SHARDS:
            for number in (1, 2, 3):
                self.ok(self.hosts[number], f"create {shard} 1 2 3")
            self.ok(self.client, f"write {shard} CREATE TABLE counter AS SELECT 0 AS n; CREATE TABLE items(id UNIQUE, data)")

    def start_host(self, number):
        enter = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', f"{CGROUPS}/{number}/cgroup.procs"]
        return self.start(number, *(enter if CGROUPS and number else []), PROGRAMS[0], str(number), *self.ports)

    def ok(self, copy, line):
        answer = copy.ask(line)
        self.assertRegex(answer, "^ok", line[:80])
        return answer[3:]

    def retry(self, copy, line):
        """Repeats a command that needs a leader."""
        deadline = time.monotonic() + DEADLINE
        while (answer := copy.ask(line)).startswith("error") or answer == "ok 0":
            self.assertLess(time.monotonic(), deadline, f"{line}: {answer}")
        return answer[3:]

    def count(self, client, shard, stop):
        while not stop.is_set():
            for _ in range(4):
                client.type(f"write {shard} UPDATE counter SET n = n + 1 RETURNING n")
            answers = [client.next() for _ in range(4)]
            with self.progress:
                self.counted[shard] += answers
                self.progress.notify_all()

    def wait_for_writes(self):
        with self.progress:
            goals = {shard: len(self.counted[shard]) + 40 for shard in SHARDS}
            self.assertTrue(self.progress.wait_for(
                lambda: all(len(self.counted[shard]) >= goals[shard] for shard in SHARDS), DEADLINE))

    def kill_leader(self):
        self.wait_for_writes()
        leader = int(self.retry(self.hosts[2], "leader 1"))
        self.assertIsNone(self.hosts[leader].process.poll())
        self.hosts[leader].kill()
        self.wait_for_writes()
        self.hosts[leader] = self.start_host(leader)

    def test_a_shard_moves_and_every_write_counts_once(self):
        rows = (STATE_MIB << 20) // ROW_BYTES
        for row in range(rows):
            self.ok(self.client, f"write 1 INSERT INTO items VALUES({row}, '{'x' * ROW_BYTES}')")

        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.count, self.start_host(0), shard, stop) for shard in SHARDS]
            try:
                self.kill_leader()
                self.ok(self.hosts[4], "join 1 " + self.retry(self.hosts[2], "add 1 4"))
                self.kill_leader()
                self.hosts[4].type("replace 1 1 4")
                self.kill_leader()
                self.hosts[4].kill()
                self.hosts[4] = self.start_host(4)
                self.ok(self.hosts[3], "replace 1 1 4")
                self.ok(self.hosts[1], "drop 1")
                self.kill_leader()
            finally:
                stop.set()
        for writer in writers:
            writer.result()

        for shard, members in ((1, (2, 3, 4)), (2, (1, 2, 3))):
            total = len(self.counted[shard])
            self.assertCountEqual([f"ok {n + 1}" for n in range(total)], self.counted[shard])
            for number in members:
                self.assertEqual(str(total), self.ok(self.hosts[number], f"read {shard} SELECT n FROM counter"))
            print(f"shard {shard}: {total} increments")
        for number in (2, 3, 4):
            self.assertEqual(f"{sum(range(rows))} {rows * ROW_BYTES}",
                             self.ok(self.hosts[number], "read 1 SELECT sum(id), sum(length(data)) FROM items"))
        self.assertFalse(os.path.exists(f"{self.folder}/sqlite.1.1.db"))
        self.assertEqual([0] * 4, [host.end() for host in self.hosts.values()])

    def test_a_wrong_statement_changes_nothing_and_spares_its_neighbours(self):
        wrong = ["SELEC", "COMMIT", "DROP TABLE _checkpoint", "INSERT OR ROLLBACK INTO items VALUES(1, ''), (1, '')"]
        for statement in wrong:
            self.client.type("write 1 UPDATE counter SET n = n + 1")
            self.client.type(f"write 1 UPDATE counter SET n = 100; {statement}")
        self.assertCountEqual(["ok", "error"] * 4, [self.client.next().split()[0] for _ in range(8)])
        for number in (1, 2, 3):
            self.assertEqual("4", self.ok(self.hosts[number], "read 1 SELECT n FROM counter"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
