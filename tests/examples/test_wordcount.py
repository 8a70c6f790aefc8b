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
        self.assertRegex(done.stdout, r"ok: the 1000 most frequent words.*equal to the plain pipeline")
        self.assertIn("Node::open_with", done.stdout)

    def test_a_result_is_kept_when_all_copies_restart(self):
        texts = pathlib.Path(self.folder, "texts")
        texts.mkdir()
        (texts / "one").write_text("to be, or not to be")
        addresses = [f"127.0.0.1:{port}" for port in self.ports]
        for asked in (0, 2):
            copies = [self.start(address, PROGRAMS[0], address, ",".join(addresses)) for address in addresses]
            copies[asked].type(str(texts))
            self.assertEqual(["2 to", "2 be", "1 or", "1 not"], [copies[asked].next() for _ in range(4)])
            (texts / "one").write_text("other words")
            for copy in copies:
                copy.kill()


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
