"""The tools explain themselves, refuse unknown arguments, and return correct exit codes."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def run(tool, *arguments, cwd=None, env=None):
    return subprocess.run([os.path.join(ROOT, tool), *arguments], cwd=cwd, env=env,
                          capture_output=True, text=True, timeout=60, check=False)


class Tools(unittest.TestCase):
    def test_help_says_how_to_call_from_anywhere(self):
        for tool in ("tools/setup", "tools/check", "tools/fix", "tools/test", "tools/fuzz", "tools/soak"):
            done = run(tool, "--help", cwd="/")
            self.assertEqual(0, done.returncode, tool)
            self.assertIn("Usage: " + tool, done.stdout)

    def test_an_unknown_argument_is_refused(self):
        for tool, argument in (("tools/setup", "--lots"), ("tools/check", "--lots"), ("tools/fuzz", "--lots"),
                               ("tools/test", "--preset=lots"), ("tools/soak", "--lots")):
            done = run(tool, argument)
            self.assertEqual(2, done.returncode, tool)
            self.assertIn("lots", done.stderr)

    def test_the_code_that_mutants_change_is_in_the_named_files(self):
        done = run("tools/mutants", "--check")
        self.assertEqual(0, done.returncode, done.stderr)

    def test_setup_names_each_package_that_the_documentation_explains(self):
        with open(os.path.join(ROOT, "tools/setup.d/packages.txt"), encoding="utf-8") as file:
            rows = [line.split() for line in file if line[0].isalpha()]
        listed = [name for row in rows for name in row[2].split("|") if name != "-"]
        with open(os.path.join(ROOT, "docs", "dependencies.md"), encoding="utf-8") as file:
            text = file.read()
        self.assertGreater(len(listed), 10)
        self.assertEqual([], [name for name in listed if f"`{name}`" not in text])

    def test_provisioned_machines_get_each_package_that_agents_ask_for(self):
        done = run("tools/runtime-packages", "--check")
        self.assertEqual(0, done.returncode, done.stderr)
        sources = [path for path in pathlib.Path(ROOT, "src/agentlib").rglob("*.cpp")
                   if path.parent.name != "ingress"]
        asked = {name for path in sources for name in re.findall(r"\(package ([\w-]+)\)", path.read_text())}
        self.assertIn("haproxy", asked)
        self.assertEqual(set(), asked - set(run("tools/runtime-packages", "--list").stdout.split()))

    def test_setup_says_what_to_run_when_it_cannot_install(self):
        with tempfile.TemporaryDirectory() as folder:
            # Simulates a machine without installed packages and a user without privileges.
            for name, body in (("dpkg-query", "exit 1"), ("id", "echo 1000")):
                path = os.path.join(folder, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/bash\n{body}\n")
                os.chmod(path, 0o755)
            done = run("/bin/bash", os.path.join(ROOT, "tools/setup"), env={"PATH": folder})
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertIn("apt-get install --no-install-recommends g++", done.stderr)

    def test_fix_formats_a_file_once(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "a.cpp")
            with open(path, "w", encoding="utf-8") as file:
                file.write("int   f( ){return 1;}\n")
            first = run("tools/fix", path)
            if "clang-format 14 is missing" in first.stderr:
                self.skipTest("clang-format 14 is not installed")
            self.assertEqual(path, first.stdout.strip())
            self.assertEqual("", run("tools/fix", path).stdout.strip())

    def test_fix_leaves_files_in_other_languages_alone(self):
        text = "def f():\n    # One.\n    return  1\n"
        with tempfile.TemporaryDirectory() as folder:
            for name in ("a.py", "a.md", "script"):
                path = os.path.join(folder, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text)
                self.assertEqual("", run("tools/fix", path).stdout)
                with open(path, encoding="utf-8") as file:
                    self.assertEqual(text, file.read())

    def test_a_failed_simulation_fails_the_check_and_its_output_is_shown(self):
        # The check uses the program in build/PRESET, so PRESET may point to this folder.
        with tempfile.TemporaryDirectory(dir=self.build_folder()) as folder:
            program = os.path.join(folder, "apps", "cluster", "cluster")
            os.makedirs(os.path.dirname(program))
            for code, verdict in ((1, "FAILED"), (0, "ok")):
                with open(program, "w", encoding="utf-8") as file:
                    file.write(f'#!/bin/bash\necho "replay: $*"\nexit {code}\n')
                os.chmod(program, 0o755)
                done = run("tools/check", "--preset", os.path.basename(folder), "--seeds", "3..4",
                           "sim")
                self.assertEqual(code, done.returncode)
                self.assertIn(verdict, done.stdout)
                if code:
                    self.assertIn("replay: sim --seeds 3..4", done.stdout)

    def test_a_failure_that_does_not_appear_again_counts_as_flaky(self):
        broken = self.run_tests({"steady": "exit 0", "broken": "exit 1"})
        self.assertEqual(1, broken.returncode, broken.stdout)
        self.assertTrue(broken.stdout.endswith("1 passed, 1 failed\n"), broken.stdout)
        self.assertNotIn("flaky", broken.stdout)

        flaky = self.run_tests({"steady": "exit 0", "seldom (a+b)": "mkdir once || exit 0; exit 1"})
        self.assertEqual(0, flaky.returncode, flaky.stdout)
        self.assertEqual(["flaky: seldom (a+b) (add it to tests/flaky.txt)", "1 flaky, 0 listed in tests/flaky.txt",
                          "1 passed, 0 failed"], flaky.stdout.splitlines()[-3:])

    def test_the_list_of_flaky_tests_is_reported_and_excuses_no_failure(self):
        done = self.run_tests({"seldom": "mkdir once || exit 0; exit 1", "broken": "exit 1"},
                              cmake="mkdir -p tests; printf '# Why.\\nseldom\\nbroken\\n' >tests/flaky.txt")
        self.assertEqual(["flaky: seldom", "1 flaky, 2 listed in tests/flaky.txt", "0 passed, 1 failed"],
                         done.stdout.splitlines()[-3:])

    def test_a_failure_that_appears_again_after_a_pass_fails_the_run(self):
        often = self.run_tests({"often": "mkdir once && exit 1; mkdir twice && exit 0; exit 1"})
        self.assertEqual(1, often.returncode, often.stdout)
        self.assertTrue(often.stdout.endswith("0 passed, 1 failed\n"), often.stdout)

    def test_no_test_at_all_is_a_failure(self):
        none = self.run_tests({})
        self.assertEqual(1, none.returncode, none.stdout)
        self.assertTrue(none.stdout.endswith("0 passed, 1 failed\n"), none.stdout)

    def test_a_passing_run_prints_no_error(self):
        done = self.run_tests({"steady": "exit 0"})
        self.assertEqual((0, ""), (done.returncode, done.stderr))

    def test_without_catch2_the_run_fails_and_says_why(self):
        done = self.run_tests({"stale": "exit 0"}, cmake="echo '-- Tests are not built: Catch2 is not installed'")
        self.assertEqual(1, done.returncode)
        self.assertIn("Catch2 is not installed", done.stdout)

    def test_each_skipped_case_is_counted_and_listed_with_its_reason(self):
        program = """python3 - -v {} <<END
import unittest
class Runs(unittest.TestCase):
    def test_a(self): print("noise " * 1000, flush=True)
@unittest.skip("no rsync")
class Skips(unittest.TestCase):
    def test_b(self): "Has a description."
    def test_c(self): pass
class Late(Runs):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("no root")
unittest.main()
END"""
        done = self.run_tests({
            "all": program.format("Skips Late"), "some": program.format("Runs Late"),
            "code": "echo skipped: no qemu; echo skipped: no qemu; exit 77", "part": "echo skipped: no Java",
            "pytest": "echo 'SKIPPED [2] a.py:1: no Go'"})
        self.assertEqual(0, done.returncode, done.stdout)
        self.assertEqual([
            "skipped: all: Skips.test_b: no rsync", "skipped: all: Skips.test_c: no rsync",
            "skipped: all: Late: no root", "skipped: code: no qemu", "skipped: part: no Java",
            "skipped: pytest: a.py:1: no Go", "skipped: pytest: a.py:1: no Go", "skipped: some: Late: no root",
            "3 passed, 0 failed, 8 skipped"], done.stdout.splitlines()[-9:])

    def test_in_ci_only_a_listed_skip_with_its_listed_reason_passes(self):
        listing = "mkdir -p tests; printf '# Why.\\nguest*: no qemu\\n' >tests/skips.txt"
        listed = {"guest": "echo skipped: no qemu; exit 77", "steady": "exit 0"}
        done = self.run_tests(listed, cmake=listing, ci="true")
        self.assertEqual((0, "1 passed, 0 failed, 1 skipped"), (done.returncode, done.stdout.splitlines()[-1]))

        done = self.run_tests(listed | {"guest2": "echo skipped: no kernel; exit 77", "part": "echo skipped: no qemu"},
                              cmake=listing, ci="true")
        self.assertEqual(1, done.returncode)
        self.assertEqual(["failed, because tests/skips.txt does not allow this skip: guest2: no kernel",
                          "failed, because tests/skips.txt does not allow this skip: part: no qemu",
                          "2 passed, 2 failed, 1 skipped"], done.stdout.splitlines()[-3:])

    def test_a_skip_hides_no_failure(self):
        done = self.run_tests({"both": "echo skipped: a part; exit 1", "later": "mkdir once && exit 1; exit 77"})
        self.assertEqual(1, done.returncode)
        self.assertTrue(done.stdout.endswith("0 passed, 2 failed, 1 skipped\n"), done.stdout)

    def test_another_version_of_clang_format_neither_checks_nor_fixes(self):
        with tempfile.TemporaryDirectory() as folder:
            for name in ("clang-format", "clang-format-14", "a.cpp"):
                path = os.path.join(folder, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write("#!/bin/sh\necho clang-format version 19.1.7\n")
                os.chmod(path, 0o755)
            env = dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}", CLUSTER_ACCEPTANCE_CACHE=folder, CI="")
            checked = run("tools/check", "format", env=env)
            self.assertEqual(0, checked.returncode)
            self.assertRegex(checked.stdout, "clang-format 14 is missing.*\ncheck format +skipped")
            self.assertEqual(1, run("tools/fix", path, env=env).returncode)
            self.assertEqual(1, run("tools/check", "format", env=env | {"CI": "true"}).returncode)

    def run_tests(self, tests, cmake="exit 0", ci=""):
        """Returns the output of tools/test in a tree that has only these tests, which are shell
        scripts by name."""
        with tempfile.TemporaryDirectory() as folder:
            build = os.path.join(folder, "build", "dev")
            for path in (build, os.path.join(folder, "tools"), os.path.join(folder, "bin")):
                os.makedirs(path)
            shutil.copy(os.path.join(ROOT, "tools", "test"), os.path.join(folder, "tools", "test"))
            os.symlink(os.path.join(ROOT, "tools", "test.d"), os.path.join(folder, "tools", "test.d"))
            for stub in ("tools/setup", "tools/check", "bin/cmake"):
                path = os.path.join(folder, stub)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/bash\n{cmake if stub == 'bin/cmake' else 'exit 0'}\n")
                os.chmod(path, 0o755)
            with open(os.path.join(build, "CTestTestfile.cmake"), "w", encoding="utf-8") as file:
                for name, script in tests.items():
                    file.write(f'add_test([=[{name}]=] /bin/bash -c [=[{script}]=])\n')
                    file.write(f'set_tests_properties([=[{name}]=] PROPERTIES SKIP_RETURN_CODE 77)\n')
            env = dict(os.environ, PATH=os.path.join(folder, "bin") + ":" + os.environ["PATH"], PYTHONUNBUFFERED="1",
                       CI=ci)
            return subprocess.run([os.path.join(folder, "tools", "test")], env=env,
                                  capture_output=True, text=True, timeout=120, check=False)

    @staticmethod
    def build_folder():
        path = os.path.join(ROOT, "build")
        os.makedirs(path, exist_ok=True)
        return path


if __name__ == "__main__":
    unittest.main()
