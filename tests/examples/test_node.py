"""Three copies of examples/node form a cluster by themselves and continue to count while one of
them is killed.

Usage: test_node.py NODE
"""
import sys
import unittest

from copies import PROGRAMS, CopiesTest


class Node(CopiesTest):
    def start_on(self, port):
        peers = ",".join(f"127.0.0.1:{one}" for one in self.ports)
        return self.start(port, PROGRAMS[0], f"127.0.0.1:{port}", peers)

    def count_by(self, ports, above=0):
        """Waits until each of these copies has counted beyond `above` and returns the highest
        count."""
        missing, highest = set(ports), above
        while missing:
            # Other lines say why counting failed while there was no leader.
            port, count = self.see(lambda _, line: line.isdigit() and int(line) > above)
            missing.discard(port)
            highest = max(highest, int(count))
        return highest

    def test_copies_with_one_configuration_count_together_and_survive_a_kill(self):
        copies = [self.start_on(port) for port in self.ports]
        count = self.count_by(self.ports)
        copies[0].kill()
        count = self.count_by(self.ports[1:], count)
        self.start_on(self.ports[0])
        self.count_by(self.ports, count)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
