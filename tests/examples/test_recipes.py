"""Tests the examples that use shared keys: three copies of each, one of which is killed.

Usage: test_recipes.py ELECT CONFIG_MAP DISCOVERY COORDINATION SHARDS
"""
import sys
import time
import unittest

from copies import DEADLINE, PROGRAMS, CopiesTest

ELECT, CONFIG_MAP, DISCOVERY, COORDINATION, SHARDS = PROGRAMS


class Recipes(CopiesTest):
    def test_one_leads_and_when_it_is_killed_another_does_with_a_higher_token(self):
        copies = self.start_three(ELECT)
        leads = lambda number, line: " leads by token " in line
        first, line = self.see(leads)
        token = int(line.split()[-1])
        copies.pop(first).kill()
        second, line = self.see(lambda number, line: number != first and leads(number, line))
        self.assertIn(second, copies)
        self.assertGreater(int(line.split()[-1]), token)

    def test_a_configuration_that_one_changes_is_reloaded_by_all(self):
        copies = self.start_three(CONFIG_MAP)
        self.see_by(copies, "config:")
        copies[2].type("limit 8")
        self.see_by(copies, "config: limit=8")
        copies[3].type("limit 9")
        self.see_by(copies, "config: limit=9")

    def test_who_serves_is_known_and_who_was_killed_is_gone(self):
        copies = self.start_three(DISCOVERY)
        self.see_by(copies, "serving: 1@host-1:80 2@host-2:80 3@host-3:80")
        copies.pop(3).kill()
        self.see_by(copies, "serving: 1@host-1:80 2@host-2:80")

    def test_a_lock_a_barrier_and_a_counter_hold_among_processes(self):
        copies = self.start_three(COORDINATION)
        self.see_by(copies, "started")
        self.see_by(copies, "balance 30, done 3")

    def test_shards_of_a_killed_copy_run_on_the_others_and_keys_are_found_there(self):
        copies = self.start_three(SHARDS)
        self.see_by(copies, "all are served")
        copies.pop(2).kill()
        self.see_by(copies, "all are served")
        owner = "copy-2:80"
        end = time.monotonic() + DEADLINE
        # Until the copy knows the new owner. In between, the shard is "without an owner".
        while owner in ("copy-2:80", "owner") and time.monotonic() < end:
            copies[1].type("a key")
            _, line = self.see(
                lambda number, line: number == 1 and line.startswith("a key is in shard "))
            owner = line.split()[-1]
        self.assertIn(owner, ("copy-1:80", "copy-3:80"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
