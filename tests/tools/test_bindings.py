"""The generated bindings follow the public headers."""
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
METHOD = "  // Paints a wall.\n  Op<void> paint(std::string from, PaintOptions options = defaults_of<PaintOptions>()) const;\n"


def generate(root, *arguments):
    return subprocess.run([ROOT / "tools/bindings", "--root", root, *arguments], capture_output=True, text=True,
                          timeout=60, check=False)


class Bindings(unittest.TestCase):
    def tree_with(self, members):
        """Returns a copy of the headers, with one more method whose options have these members."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "include", root / "include")
        shutil.copy(ROOT / "CMakeLists.txt", root)
        header = root / "include/cluster/client.hpp"
        header.write_text(header.read_text().replace(" private:", "  // Walls.\n\n" + METHOD + " private:").replace(
            "class Client {", f"struct PaintOptions {{\n  {members}\n}};\n\nclass Client {{"))
        return root

    def test_no_file_is_stale_and_the_table_has_every_method(self):
        done = generate(ROOT, "--check")
        self.assertEqual(0, done.returncode, done.stderr)
        declared = re.findall(r"^  (?:Op|Stream)<.*?>\s(\w+)\(", (ROOT / "include/cluster/client.hpp").read_text(), re.M)
        table = "".join(path.read_text() for path in ROOT.glob("src/client/json/generated/*"))
        self.assertCountEqual(declared, re.findall(r"\(client\.(\w+)\(", table))

    def test_a_new_method_reaches_each_language_with_defaults_and_comments(self):
        root = self.tree_with("Duration drying = std::chrono::minutes(2);  // For each coat; see {x}.")
        self.assertEqual(0, generate(root).returncode)
        for name, wanted in (("python/pylibcluster/_calls/walls.py", r"from_: str,.*drying: Seconds = 120,.*each coat"),
                             ("python/pylibcluster/_sync_calls/walls.py", r"  def paint\("),
                             ("../src/client/json/generated/http_methods.inc", r'"paint", \.refusal'),
                             ("go/client_walls.go", r"// Paint paints a wall.*options \.\.\.PaintOptions\) error"),
                             ("go/records_client.go", r"see \{x\}\. Nil: 120 s\.\s+Drying \*time.Duration")):
            self.assertRegex((root / "bindings" / name).read_text(), "(?s)" + wanted)
        shutil.copy(ROOT / "include/cluster/client.hpp", root / "include/cluster")
        done = generate(root, "--check")
        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, r"(?s)client_walls.go.*all.inc")

    def test_the_version_reaches_each_language(self) -> None:
        root = self.tree_with("bool is_wet = false;")
        (root / "CMakeLists.txt").write_text("project(cluster VERSION 4.5.6 LANGUAGES C CXX)")
        self.assertEqual(0, generate(root).returncode)
        self.assertIn("#define CLUSTER_VERSION_MINOR 5\n", (root / "include/cluster/version.hpp").read_text())
        for name in ("go/version.go", "python/pylibcluster/_version.py", "python-client/pylibcluster_client/_version.py"):
            self.assertIn('= "4.5.6"', (root / "bindings" / name).read_text())

    def test_each_method_is_offered_over_http_or_listed_in_the_manual(self):
        table = (ROOT / "src/client/json/generated/http_methods.inc").read_text()
        manual = (ROOT / "docs/library/http-clients.md").read_text()
        missing = [name for name in re.findall(r'"(\w+)", \.refusal', table) if f"`{name}`" not in manual]
        self.assertEqual([], missing, "see tools/bindings.d/http_methods.py")

    def test_what_a_binding_cannot_express_is_refused(self):
        for members, problem in (("std::set<int> colors{};", "PaintOptions uses std::set<int>"),
                                 ("std::string from{};", "two arguments named `from`"),
                                 ("std::uint32_t coats = usual();", "PaintOptions::coats: its default")):
            self.assertIn(problem, generate(self.tree_with(members)).stderr)


if __name__ == "__main__":
    unittest.main()
