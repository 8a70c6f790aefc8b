"""Tests the README's state machine.

Usage: test_tickets.py TICKETS
"""
import sys
import unittest

from copies import PROGRAMS, CopiesTest


class Tickets(CopiesTest):
    def test_numbers_have_no_gaps_or_repetitions_while_each_copy_is_killed(self):
        copies = self.start_three(PROGRAMS[0])
        tickets = [copy.ask("ann") for copy in copies.values()]
        for number in (1, 2, 3):
            other = copies[number % 3 + 1]
            other.type("bob")
            copies[number].kill()
            tickets.append(other.next())
            copies[number] = self.start(number, PROGRAMS[0], str(number), *self.ports)
            tickets.append(copies[number].ask("eve"))
        self.assertEqual([str(n) for n in range(1, 10)], tickets)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
