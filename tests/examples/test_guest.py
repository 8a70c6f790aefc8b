"""Copies of the example `guest` share keys that masters store, while one of the masters is killed.

Usage: test_guest.py GUEST CLUSTER
"""
import json
import os
import signal
import sys
import unittest

from copies import PROGRAMS
from saved_cluster import CONTEXT, SavedClusterTest


class Guests(SavedClusterTest):
    def hears(self, guest, wanted):
        self.see(lambda name, line: (name, line) == (guest.name, wanted))

    def test_guests_see_each_others_changes_though_a_master_is_killed(self):
        self.start_cluster()
        ann, bob = (self.start(name, PROGRAMS[0], CONTEXT, name) for name in ("ann", "bob"))
        ann.type("hello")
        self.hears(bob, "ann: 1 hello")
        os.kill(json.loads(self.cluster("masters", "--json"))[0]["pid"], signal.SIGKILL)
        bob.type("hi")
        self.hears(ann, "ann: 1 hello  bob: 2 hi")
        ann.type("bye")
        self.hears(bob, "ann: 3 bye  bob: 2 hi")
        self.assertEqual((ann.end(), bob.end()), (0, 0))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
