"""The generated parts of the manual. Usage: test_manual.py PROGRAM [arguments of unittest]"""
import difflib
import json
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def run(*command):
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=600, check=False)


def sections(page):
    return {section.partition("\n")[0]: section for section in re.split(r"\n(?=##+ )", page)}


class CliReference(unittest.TestCase):
    def test_the_page_is_current(self):
        done = run(ROOT / "tools/docs", "--print", "--page", "cli", PROGRAM)
        self.assertEqual(0, done.returncode, done.stderr)
        stored = sections((ROOT / "docs/reference/cli.md").read_text(encoding="utf-8"))
        generated = sections(done.stdout)
        self.assertEqual(list(stored), list(generated), "run tools/docs")
        differences = [line for title, text in generated.items() if ": not in this build" not in text
                       for line in difflib.unified_diff(stored[title].split("\n"), text.split("\n"), title, n=0)]
        if differences:
            self.fail("\n".join(["docs/reference/cli.md is outdated; run tools/docs", *differences]))

    def test_the_page_has_commands_of_every_kind_with_their_options_and_examples(self):
        page = sections((ROOT / "docs/reference/cli.md").read_text(encoding="utf-8"))
        self.assertIn("- `--agent-timeout DURATION=15s`: ", page["## cluster up"])
        self.assertIn("- `--wait`: ", page["## cluster scale"])
        self.assertIn("\ncluster kv put config/limit 8\n", page["### cluster kv put"])

    def test_an_option_reads_the_same_with_each_version_of_cli11(self):
        option_item = runpy.run_path(str(ROOT / "tools/docs"))["option_item"]
        for signature in ("  --for TEXT=1h Excludes: --b --a", "  --for TEXT [1h]  Excludes: --a --b"):
            self.assertEqual("- `--for TEXT=1h`: How long (excludes `--a`, `--b`)",
                             option_item(signature + "\n" + " " * 30 + "How long"))


class HttpReference(unittest.TestCase):
    def test_the_page_is_current(self):
        done = run(ROOT / "tools/docs", "--print", "--page", "http-reference", PROGRAM)
        self.assertEqual(0, done.returncode, done.stderr)
        stored = (ROOT / "docs/reference/http-reference.md").read_text(encoding="utf-8")
        differences = difflib.unified_diff(stored.split("\n"), done.stdout.split("\n"), n=0)
        self.assertEqual([], list(differences), "run tools/docs")


class Reasons(unittest.TestCase):
    def test_the_page_is_current_and_complete(self):
        stored = (ROOT / "docs/reference/reasons.md").read_text(encoding="utf-8")
        self.assertEqual(stored, run(ROOT / "tools/docs", "--print", "--page", "reasons").stdout, "run tools/docs")
        self.assertEqual((ROOT / "src/base/reasons/reasons.hpp").read_text().count("inline constexpr"),
                         stored.partition("## Errors")[2].count("\n| `"))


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
        pages = {str(page.relative_to(ROOT / "docs").with_suffix(".html")) for page in ROOT.glob("docs/**/*.md")}
        self.assertEqual(set(), pages - {"adr/README.html"} - indexed)

    def test_the_api_reference_has_every_call_and_no_private_member(self) -> None:
        cpp, c, python, go = (self.pages[self.site / f"api/{name}.html"] for name in ("cpp", "c", "python", "go"))
        calls = re.findall(r"(?m)^  (?:Op|Stream)<.*?>\s(\w+\()", (ROOT / "include/cluster/client.hpp").read_text())
        functions = re.findall(r"(cluster_\w+);", (ROOT / "bindings/c/cluster.map").read_text())
        for page, names in ((cpp, [*calls, 'id="log"']), (c, functions), (python, calls)):
            self.assertEqual([], [name for name in names if name not in page])
        self.assertEqual([], re.findall(r"impl_;|def _[a-z]\w+", cpp + python))
        if shutil.which("go"):
            self.assertTrue(") Deploy(" in go)

    def test_a_link_to_a_source_file_shows_its_path(self):
        self.assertIn("(<code>include/cluster/scheduler.hpp</code>)", self.pages[self.site / "library/simulation.html"])


if __name__ == "__main__":
    PROGRAM = Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
