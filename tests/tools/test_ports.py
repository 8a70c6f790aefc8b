"""The system tests' harness gives out each port only once."""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from harness import free_ports  # noqa: E402


class Ports(unittest.TestCase):
    def test_a_later_call_repeats_no_port_that_is_still_unused(self):
        ports = free_ports(400) + free_ports(400)  # By chance alone, 16 of them would be repeated.
        self.assertEqual(len(set(ports)), 800)


if __name__ == "__main__":
    unittest.main()
