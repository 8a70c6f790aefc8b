"""The source archive and the program name their commit, and `tools/acceptance all` resumes."""
import contextlib
import io
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/acceptance.d"))
import all_runs  # noqa: E402


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class SourceArchive(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source = self.folder / "source"
        for name in ("tools", "cmake"):
            shutil.copytree(ROOT / name, self.source / name)
        for name in (".gitattributes", ".gitignore"):
            shutil.copy(ROOT / name, self.source)
        self.shell("""mkdir -p include/cluster; echo '"4.5.6"' >include/cluster/version.hpp
            echo 'project(cluster VERSION 4.5.6 LANGUAGES C)' >CMakeLists.txt; echo '$Format:%H$' >cmake/commit.txt
            git init -q; git add .; git -c user.name=a -c user.email=a@localhost commit -qm first""")

    def shell(self, script: str) -> str:
        return subprocess.check_output(["sh", "-ec", script], cwd=self.source, text=True)

    def test_it_has_a_checksum_and_knows_its_commit_without_git(self) -> None:
        self.shell("tools/release --only source --no-test; cd out/4.5.6; sha256sum -c SHA256SUMS; tar -xf *.gz -C ../../..")
        commit = self.shell("git rev-parse HEAD")[:8]
        for source in (self.source, self.folder / "libcluster-4.5.6"):
            self.assertIn(f'"4.5.6+{commit}"', self.shell(
                f"cmake '-Dsource={source}' -Dversion=4.5.6 -Doutput=v.cpp -P cmake/program_version.cmake; cat v.cpp"))

    def test_uncommitted_changes_are_refused(self) -> None:
        self.assertIn("?? new.cpp", self.shell("touch new.cpp; ! tools/release --only source --no-test 2>&1"))


class AllRuns(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_all(self, script: str, only: list[str] | None = None) -> tuple[int, str]:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            code = all_runs.run_all(["a", "b", "c"], ["sh", "-c", script], self.folder, only)
        return code, " ".join(output.getvalue().split())

    def test_it_goes_on_after_a_failure_and_repeats_only_what_has_not_passed(self) -> None:
        code, said = self.run_all("case $0 in a) echo 'a: failed: no rows'; echo more; exit 1;; b) exit 77;; esac")
        self.assertEqual(1, code)
        self.assertRegex(said, r"a \| failed .*\| no rows \| \| b \| skipped .* all: 1 failed, 1 passed, 1 skipped$")
        self.assertEqual(77, self.run_all("case $0 in b) exit 77;; c) exit 1;; esac")[0])
        self.assertEqual(0, self.run_all("test $0 = b")[0])

    def test_a_named_run_is_repeated_and_loses_its_earlier_result(self) -> None:
        self.assertEqual(0, self.run_all("true")[0])
        self.assertIn("all: 1 failed, 2 passed", self.run_all("false", ["b"])[1])
        self.assertEqual(1, self.run_all("true", [])[0])


if __name__ == "__main__":
    unittest.main()
