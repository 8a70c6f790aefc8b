"""Runs the story of tools/demo, which compares the result with a plain pipeline.

Usage: test_wordcount.py WORDCOUNT
"""
import pathlib
import subprocess
import sys
import tempfile
import unittest

from copies import PROGRAMS, CopiesTest

STORY = pathlib.Path(__file__).resolve().parents[2] / "tools/demo.d/library_story.py"


class WordCount(CopiesTest):
    def test_the_count_is_right_although_two_copies_are_killed(self):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([sys.executable, STORY, PROGRAMS[0], folder], capture_output=True, text=True, check=False)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"ok: \d+ words.*equal to the plain pipeline")
        self.assertIn("Node::open_with", done.stdout)

    def test_results_on_a_dead_copy_are_computed_again(self):
        texts = pathlib.Path(self.folder, "texts")
        texts.mkdir()
        (texts / "one").write_text("to be, or not to be")
        addresses = [f"127.0.0.1:{port}" for port in self.ports]
        copies = {}

        def count_on(*some):
            for address in some:
                copies[address] = self.start(address, PROGRAMS[0], address, ",".join(addresses), texts)
            for _ in some:
                address, _ = self.see(lambda _, line: line.startswith("done: "))
                parts = pathlib.Path(self.folder, f"counts.{address}").glob("reduce/*/counts")
                self.assertEqual(["1 not", "1 or", "2 be", "2 to"],
                                 sorted(line for part in parts for line in part.read_text().splitlines()))

        count_on(*addresses)
        dead = next(one for one in addresses if any(pathlib.Path(self.folder, f"wordcount.{one}").glob("**/counts")))
        for copy in copies.values():
            copy.kill()
        count_on(*(one for one in addresses if one != dead))
        count_on(dead)
        self.assertEqual([0, 0, 0], [copy.end() for copy in copies.values()])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
