"""The generated parts of the manual. Usage: test_manual.py PROGRAM [arguments of unittest]"""
import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def run(*command, cwd=ROOT):
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=600, check=False)


@unittest.skipUnless(shutil.which("mkdocs"), "mkdocs is not installed")
class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        done = run("mkdocs", "build", "--site-dir", cls.site)
        if done.returncode != 0:
            raise AssertionError(done.stdout + done.stderr)
        cls.pages = {path: path.read_text(encoding="utf-8") for path in cls.site.rglob("*.html")}

    def test_every_link_has_its_page_and_anchor(self):
        # MkDocs 1.4 does not check anchors.
        anchors = {path: {"", *re.findall(r'\bid="([^"]+)"', text)} for path, text in self.pages.items()}
        broken = [f"{path.name}: {target}#{anchor}"
                  for path, text in self.pages.items()
                  for target, anchor in re.findall(r'<a href="([\w.][^":#]*\.html|)(?:#([^"]*))?"', text)
                  if anchor not in anchors.get((path.parent / (target or path.name)).resolve(), ())]
        self.assertEqual([], broken)

    def test_the_search_index_has_every_page(self):
        index = json.loads((self.site / "search/search_index.json").read_text(encoding="utf-8"))
        indexed = {entry["location"] for entry in index["docs"] if entry["text"]}
        self.assertEqual(set(), {page.stem + ".html" for page in ROOT.glob("docs/*.md")} - indexed)

    def test_a_link_to_a_source_file_shows_its_path(self):
        self.assertIn("(<code>include/cluster/scheduler.hpp</code>)", self.pages[self.site / "testing.html"])


if __name__ == "__main__":
    PROGRAM = Path(sys.argv.pop(1)).resolve()
    unittest.main()
