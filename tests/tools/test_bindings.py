"""The generated bindings follow the public headers."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
NAMES = "tools/bindings.d/call_names.txt"
COMPILER = shutil.which("clang++-22") or shutil.which("c++")
GROUP = """
struct PaintOptions {
  %s
};

// Walls.
class Client::WallApi {
 public:
  // Paints a wall, unlike `job_api().stop`.
  Op<void> %s(std::string from, PaintOptions options = {}) const;

 private:
  Client client_;
};
"""


def generate(root, *arguments):
    return subprocess.run([ROOT / "tools/bindings", "--root", root, *arguments], capture_output=True, text=True,
                          timeout=60, check=False)


class Bindings(unittest.TestCase):
    def call_table(self, root):
        """Returns the folder of the files that the build generates."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        done = generate(root, "--call-table", folder)
        self.assertEqual(0, done.returncode, done.stderr)
        return folder / "client/json/generated"

    def tree_with(self, members, names="wall_api:\n  color=paint\n", method="color"):
        """Returns a copy of the headers, with one more group. The options of its method have these members."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "include", root / "include")
        shutil.copy(ROOT / "CMakeLists.txt", root)
        (root / NAMES).parent.mkdir(parents=True)
        (root / NAMES).write_text((ROOT / NAMES).read_text() + names)
        header = root / "include/cluster/client/groups.hpp"
        header.write_text(header.read_text().replace(" private:", "  WallApi wall_api() const;\n\n private:"))
        header = root / "include/cluster/client.hpp"
        header.write_text(header.read_text() + GROUP % (members, method))
        return root

    def test_no_file_is_stale_and_the_table_has_every_method(self):
        done = generate(ROOT, "--check")
        self.assertEqual(0, done.returncode, done.stderr)
        declared = [(header.stem, name) for header in ROOT.glob("include/cluster/client/groups/*.hpp")
                    for name in re.findall(r"^  (?:Op|Stream)<.*?>\s(\w+)\(", header.read_text(), re.M)]
        table = (self.call_table(ROOT) / "all.inc").read_text()
        self.assertIn(("job_api", "stop"), declared)
        self.assertCountEqual(declared, re.findall(r"\(client\.(\w+)\(\)\.(\w+)\(", table))

    def test_the_call_table_follows_the_headers_and_leaves_equal_files_alone(self):
        root = self.tree_with("bool is_wet = false;")
        table = self.call_table(root)
        self.assertIn('"paint", .refusal', (table / "http_methods.inc").read_text())
        self.assertFalse((root / "bindings").exists())
        for path in table.iterdir():
            os.utime(path, (0, 0))

        header = root / "include/cluster/client.hpp"
        header.write_text(header.read_text().replace("is_wet", "is_dry"))
        self.assertEqual(0, generate(root, "--call-table", table.parents[2]).returncode)

        self.assertIn("plain.is_dry", (table / "all.inc").read_text())
        self.assertEqual(["all.inc"], [path.name for path in table.iterdir() if path.stat().st_mtime])

    def test_a_new_method_reaches_each_language_with_defaults_and_comments(self):
        root = self.tree_with("Duration drying = std::chrono::minutes(2);  // For each coat; see {x}.")
        self.assertEqual(0, generate(root).returncode)
        self.assertEqual(0, generate(root, "--python", root / "bindings/python").returncode)
        self.assertIn("Paints a wall, unlike `stop_job`.", (self.call_table(root) / "all.inc").read_text())
        for name, wanted in (("python/pylibcluster/_calls/wall_api.py",
                              r"async def color\(.*from_: str,.*drying: Seconds = 120,.*`job_api\.stop`.*each coat.*\"paint\""),
                             ("python/pylibcluster/_sync_calls/wall_api.py", r"  def color\("),
                             ("go/group_wall_api.go",
                              r"// Color paints a wall, unlike `JobAPI\(\)\.Stop`.*options \.\.\.PaintOptions\) error.*\"paint\""),
                             ("../docs/reference/client-calls.md", r"`color` \| `paint`"),
                             ("go/records_client.go", r"see \{x\}\. Nil: 120 s\.\s+Drying \*time.Duration")):
            self.assertRegex((root / "bindings" / name).read_text(), "(?s)" + wanted)
        shutil.copytree(ROOT / "include", root / "include", dirs_exist_ok=True)
        shutil.copy(ROOT / NAMES, root / NAMES)
        done = generate(root, "--check")
        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, r"(?s)group_wall_api.go.*client-calls.md")

    def test_the_version_reaches_each_language(self) -> None:
        root = self.tree_with("bool is_wet = false;")
        (root / "CMakeLists.txt").write_text("project(cluster VERSION 4.5.6 LANGUAGES C CXX)")
        self.assertEqual(0, generate(root).returncode)
        self.assertIn("#define CLUSTER_VERSION_MINOR 5\n", (root / "include/cluster/version.hpp").read_text())
        for name in ("go/version.go", "python/pylibcluster/_version.py", "python-client/pylibcluster_client/_version.py"):
            self.assertIn('= "4.5.6"', (root / "bindings" / name).read_text())

    def test_each_method_is_offered_over_http_or_listed_in_the_manual(self):
        table = (self.call_table(ROOT) / "http_methods.inc").read_text()
        manual = (ROOT / "docs/library/http-clients.md").read_text()
        grouped = {flat: f"{section.split()[0]}.{name}"
                   for section in (ROOT / "docs/reference/client-calls.md").read_text().split("\n## ")
                   for name, flat in re.findall(r"\| `(\w+)` \| `(\w+)`", section)}
        missing = [name for name in re.findall(r'"(\w+)", \.refusal', table) if f"`{grouped[name]}`" not in manual]
        self.assertEqual([], missing, "see tools/bindings.d/http_methods.py")

    def test_what_a_binding_cannot_express_is_refused(self):
        for members, problem in (("std::set<int> colors{};", "PaintOptions uses std::set<int>"),
                                 ("std::string from{};", "two arguments named `from`"),
                                 ("std::uint32_t coats = usual();", "PaintOptions::coats: its default")):
            self.assertIn(problem, generate(self.tree_with(members)).stderr)

    def test_each_method_needs_its_own_name_in_c(self):
        for names, method, problem in (("", "color", "wall_api.color has no name for C"),
                                       ("wall_api:\n  color=submit", "color", "`color=submit` repeats"),
                                       ("wall_api:\n  color=paint color=dye", "color", "`color=dye` repeats"),
                                       ("wall_api:\n  color pant", "color", "there is no method `wall_api.pant`"),
                                       ("wall_api:\n  raise=paint", "raise", "a keyword of Python"),
                                       ("paint", "color", "write `GROUP:`")):
            done = generate(self.tree_with("", names, method))
            self.assertEqual(1, done.returncode)
            self.assertIn(problem, done.stderr)


class CppGroups(unittest.TestCase):
    def compile(self, code, *flags):
        if not COMPILER:
            self.skipTest("no C++ compiler is installed")
        subprocess.run([COMPILER, "-std=c++23", "-I", ROOT / "include", *flags, "-xc++", "-"],
                       text=True, input="#include <cluster/client.hpp>\n" + code, timeout=300, check=True)

    def test_programs_may_have_types_with_the_names_of_groups(self):
        self.compile("using namespace cluster;\nstruct JobApi {};\nJobApi own;\n"
                     "Op<std::vector<JobInfo>> (Client::JobApi::*list)() const = &Client::JobApi::list;\n", "-fsyntax-only")

    def test_a_program_refers_only_to_the_calls_that_it_makes(self):
        made = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "made.o")
        self.compile("auto use(const cluster::Client& client) { return client.job_api().list(); }", "-c", "-o", made)
        symbols = subprocess.check_output(["nm", "-uC", made], text=True)
        self.assertEqual(["JobApi::list"], re.findall(r"cluster::Client::([\w:]+)", symbols))


if __name__ == "__main__":
    unittest.main()
