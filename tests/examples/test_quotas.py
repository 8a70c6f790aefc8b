"""Tests the example of the allocator: its decisions are those that docs/concepts/allocator.md shows.

Usage: test_quotas.py QUOTAS
"""
import os
import subprocess
import sys
import unittest

QUOTAS = os.path.abspath(sys.argv[1])
PAGE = os.path.join(os.path.dirname(__file__), "..", "..", "docs", "concepts/allocator.md")


class Quotas(unittest.TestCase):
    def test_the_page_shows_what_the_program_prints(self) -> None:
        done = subprocess.run([QUOTAS], capture_output=True, text=True, timeout=60, check=True)
        with open(PAGE, encoding="utf-8") as page:
            self.assertIn("```\n" + done.stdout + "```\n", page.read())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
