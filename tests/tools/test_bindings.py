"""The generated bindings follow the public headers."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
GROUPS = "tools/bindings.d/groups.txt"
COMPILER = shutil.which("clang++-19") or shutil.which("c++")
METHOD = "  // Paints a wall.\n  Op<void> paint(std::string from, PaintOptions options = defaults_of<PaintOptions>()) const;\n"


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

    def tree_with(self, members, group="wall: Walls.\n  color=paint\n"):
        """Returns a copy of the headers, with one more method whose options have these members."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "include", root / "include")
        shutil.copy(ROOT / "CMakeLists.txt", root)
        (root / GROUPS).parent.mkdir(parents=True)
        (root / GROUPS).write_text((ROOT / GROUPS).read_text() + group)
        header = root / "include/cluster/client.hpp"
        header.write_text(header.read_text().replace(" private:", "  // Walls.\n\n" + METHOD + " private:").replace(
            "class Client :", f"struct PaintOptions {{\n  {members}\n}};\n\nclass Client :"))
        return root

    def test_no_file_is_stale_and_the_table_has_every_method(self):
        done = generate(ROOT, "--check")
        self.assertEqual(0, done.returncode, done.stderr)
        declared = re.findall(r"^  (?:Op|Stream)<.*?>\s(\w+)\(", (ROOT / "include/cluster/client.hpp").read_text(), re.M)
        table = (self.call_table(ROOT) / "all.inc").read_text()
        self.assertCountEqual(declared, re.findall(r"\(client\.(\w+)\(", table))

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
        self.assertEqual(0, generate(root, "--python", root / "bindings/python", "--headers", root / "include").returncode)
        for name, wanted in (("python/pylibcluster/_calls/walls.py", r"from_: str,.*drying: Seconds = 120,.*each coat"),
                             ("python/pylibcluster/_sync_calls/walls.py", r"  def paint\("),
                             ("go/client_walls.go", r"// Paint paints a wall.*options \.\.\.PaintOptions\) error"),
                             ("go/group_wall_api.go", r"// Color paints a wall.*\.Paint\(ctx, from, options\.\.\.\)"),
                             ("python/pylibcluster/_calls/wall_api.py", r"a wall\.\s+color = Alias\(WallsCalls.paint"),
                             ("../include/cluster/client/groups/wall_api.hpp", r"a wall\.\s+Op<void> color\("),
                             ("../docs/reference/client-calls.md", r"`color` \| `paint`"),
                             ("go/records_client.go", r"see \{x\}\. Nil: 120 s\.\s+Drying \*time.Duration")):
            self.assertRegex((root / "bindings" / name).read_text(), "(?s)" + wanted)
        shutil.copy(ROOT / "include/cluster/client.hpp", root / "include/cluster")
        shutil.copy(ROOT / GROUPS, root / GROUPS)
        done = generate(root, "--check")
        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, r"(?s)client_walls.go.*group_wall_api.go.*client-calls.md")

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

    def test_each_method_needs_one_group_and_its_own_name(self):
        for group, problem in (("", "no group has `paint`"),
                               ("  paint submit", "`submit` is already in job_api"),
                               ("  deploy=paint", "`deploy_application` and `paint` are both application_api.deploy"),
                               ("  pant", "Client has no method `pant`"),
                               ("  delete=paint", "`delete` is a keyword"),
                               ("job: Walls.", "already has a group or a method `job_api`"),
                               ("enable: Walls.", "already has a group or a method `enable_api`"),
                               ("paint", "write `GROUP: Comment.`")):
            done = generate(self.tree_with("", group))
            self.assertEqual(1, done.returncode)
            self.assertIn(problem, done.stderr)


class CppGroups(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.include = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        generate(ROOT, "--headers", cls.include).check_returncode()
        cls.GENERATED = "".join(path.read_text() for path in cls.include.glob("cluster/client/groups/*"))

    def compile(self, code, *flags):
        if not COMPILER:
            self.skipTest("no C++ compiler is installed")
        subprocess.run([COMPILER, "-std=c++20", "-I", self.include, "-I", ROOT / "include", *flags, "-xc++", "-"],
                       text=True, input="#include <cluster/client.hpp>\n" + code, timeout=300, check=True)

    def test_each_flat_method_is_called_by_one_method_with_the_same_arguments(self):
        head = r"(?m)^  ((?:Op|Stream)<.*?>)\s(\w+)\(([^;{]*)\) const"
        flat = re.findall(head, (ROOT / "include/cluster/client.hpp").read_text())
        grouped = re.findall(head + r" \{\s+return client_\.(\w+)\(([^;]*)\);", self.GENERATED)
        self.assertCountEqual([(result, name, parameters.split()) for result, name, parameters in flat],
                              [(result, called, parameters.split()) for result, _, parameters, called, _ in grouped])
        for _, _, parameters, _, passed in grouped:
            self.assertEqual(re.findall(r"(\w+)(?: =|,|$)", parameters), re.findall(r"(\w+)\)?(?:,|$)", passed))

    def test_all_methods_compile_and_programs_keep_their_type_names(self):
        self.compile("using namespace cluster;\n" + "".join(
            f"template class cluster_groups::{name}<Client>;\nstruct {name} {{}};\n{name} own_{name};\n"
            for name in ["ClientGroups", *re.findall(r"(?m)^class (\w+)", self.GENERATED)])
            + "Op<std::vector<JobInfo>> (Client::*flat)() const = &Client::jobs;\n", "-fsyntax-only")

    def test_a_program_refers_only_to_the_calls_that_it_makes(self):
        made = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "made.o")
        self.compile("auto use(const cluster::Client& client) { return client.job_api().list(); }", "-c", "-o", made)
        symbols = subprocess.check_output(["nm", "-uC", made], text=True)
        self.assertEqual(["jobs"], re.findall(r"cluster::Client::(\w+)", symbols))


if __name__ == "__main__":
    unittest.main()
