"""`tools/test --quick` builds and runs only what is near a change, in a real, small project."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = {f"src/a/f{number:02}.cpp": f"int f{number}() {{ return {number}; }}\n" for number in range(42)}
FILES = SOURCES | {
    ".gitignore": "build\n__pycache__\n",
    "CMakePresets.json": json.dumps({"version": 6, "configurePresets": [{
        "name": "dev", "generator": "Ninja", "binaryDir": "${sourceDir}/build/dev",
        "cacheVariables": {"CMAKE_EXPORT_COMPILE_COMMANDS": "ON", "CLUSTER_MINIMAL": "OFF"}}]}),
    "CMakeLists.txt": f"""cmake_minimum_required(VERSION 4.4)
project(small CXX)
include("{ROOT}/cmake/unity.cmake")
enable_testing()
foreach(name a b)
  file(GLOB sources CONFIGURE_DEPENDS src/${{name}}/*.cpp)
  add_library(lib${{name}} STATIC ${{sources}})
  cluster_unity(lib${{name}})
  add_executable(unit_${{name}} tests/${{name}}.cpp)
  target_link_libraries(unit_${{name}} lib${{name}})
  add_test(NAME "unit_${{name}}: short" COMMAND unit_${{name}})
  add_test(NAME "unit_${{name}}: long" COMMAND unit_${{name}})
  add_test(NAME system_${{name}} COMMAND sh ${{CMAKE_SOURCE_DIR}}/tests/${{name}}.sh)
endforeach()
add_executable(server tests/server.cpp)
set_tests_properties(system_a PROPERTIES ENVIRONMENT SERVER=$<TARGET_FILE:server>)
add_executable(bench bench/bench.cpp)
add_subdirectory(tests/durations)
""",
    "src/b/b.cpp": "int b() { return 0; }\n", "bench/bench.cpp": "int main() {}\n", "tests/server.cpp": "int main() {}\n",
    "tests/a.cpp": "int f1();\nint main() { return f1() - 1; }\n", "tests/b.cpp": "int b();\nint main() { return b(); }\n",
    "tests/a.sh": '"$SERVER"\n', "tests/b.sh": "true\n",
    "tests/durations/seconds.txt": "# Seconds.\n30 unit_a: long\n20 unit_b: long\n40 system_b\n",
    "tests/quick.txt": "src/a : unit_a  # A comment.\n  system_a\nsrc/b/** : unit_b\n. tests/** tools/** bench : system_b\n",
    "tools/setup": "#!/bin/sh\n", "tools/check": '#!/bin/sh\necho "checks: $*"\n'}


class Quick(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(suffix=" tree"))).resolve()
        for name, text in FILES.items():
            self.put(name, text)
        for name in ("tools/test", "tests/durations/CMakeLists.txt", "tests/durations/costs.cmake"):
            shutil.copy(ROOT / name, self.root / name)
        (self.root / "tools/test.d").symlink_to(ROOT / "tools/test.d")
        self.run_tool("sh", "-ec", "git init -q; git add .; git -c user.name=a -c user.email=a@localhost commit -qm Begin")

    def put(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        (self.root / name).chmod(0o755)

    def run_tool(self, *command, code=0):
        done = subprocess.run(command, cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env=os.environ | {"PYTHONDONTWRITEBYTECODE": "1"}, check=False)
        self.assertEqual(code, done.returncode, done.stdout)
        return done.stdout

    def quick(self, code=0):
        self.output = self.run_tool("tools/test", "--quick", code=code)
        return set(re.findall(r"Start +\d+: (.*)", self.output))

    def compiled(self):
        return set(re.findall(r"Building CXX object \S*/(\S+)\.o", (self.root / "build/dev/test-build.log").read_text()))

    def test_a_bug_fails_the_near_tests_and_nothing_else_is_built(self):
        self.put("src/a/f01.cpp", "int f1() { return 2; }\n")
        self.assertEqual({"unit_a: short"}, self.quick(code=1))
        self.assertIn("1 long cases are left to the complete run", self.output)
        self.assertIn("checks: --preset dev --no-sim --changed=HEAD", self.output)
        self.assertTrue(self.output.endswith("0 passed, 1 failed\n"), self.output)
        self.put("src/a/f01.cpp", "int f1() { return 2 - 1; }\n")
        self.assertEqual({"unit_a: short", "system_a"}, self.quick())
        self.assertTrue(self.output.endswith("2 passed, 0 failed\n"), self.output)
        self.assertFalse((self.root / "build/dev/unit_b").exists())

    def test_the_result_of_the_checks_outlasts_the_reuse_of_their_process_id(self):
        own_ids = ("unshare", "--map-root-user", "--pid", "--fork", "--mount-proc")
        if subprocess.run([*own_ids, "sh", "-c", "echo 9 >/proc/sys/kernel/ns_last_pid"], check=False).returncode != 0:
            self.skipTest("this user may not choose process ids")
        self.put("tests/a.sh", 'until read -r id <../id && ! kill -0 "$id"; do :; done 2>/dev/null\n'
                               'rm ../id; echo $((id - 1)) >/proc/sys/kernel/ns_last_pid\n')
        for code in (0, 1):
            self.put("tools/check", f"#!/bin/sh\necho $PPID >build/id\nexit {code}\n")
            output = self.run_tool(*own_ids, "tools/test", "-R", "system_a", code=code)
            self.assertTrue(output.endswith(f"1 passed, {code} failed\n"), output)

    def test_edited_and_new_sources_are_compiled_alone_until_a_complete_run(self):
        self.run_tool("tools/test")
        for text, expected in (("// First.\n", {"f02.cpp", "unity_0_cxx.cxx"}), ("// Second.\n", {"f02.cpp"})):
            self.put("src/a/f02.cpp", text)
            self.quick()
            self.assertEqual(expected, self.compiled())
        self.put("src/a/added.cpp", "int added() { return 0; }\n")
        self.quick()
        self.assertEqual({"added.cpp"}, self.compiled())
        self.run_tool("tools/test")
        self.assertEqual({"unity_0_cxx.cxx", "unity_1_cxx.cxx"}, self.compiled())

    def test_a_changed_test_selects_itself_and_a_benchmark_is_only_built(self):
        self.assertIn("no file differs from HEAD", self.run_tool("tools/test", "--quick", code=1))
        for name, text, expected in (("tests/a.sh", "\n", {"system_a"}), ("tests/b.cpp", "\n", {"unit_b: short"}),
                                     ("tests/b.cpp", '// "long"\n', {"unit_b: short", "unit_b: long"}),
                                     ("bench/bench.cpp", "\n", set())):
            self.put(name, FILES[name] + text)
            self.assertEqual(expected, self.quick())
            self.put(name, FILES[name])
        self.assertEqual({"bench.cpp"}, self.compiled())

    def test_long_tests_start_first_and_durations_can_be_saved(self):
        output = self.run_tool("tools/test", "--save-durations")
        self.assertEqual(["system_b", "unit_a: long", "unit_b: long"], re.findall(r"Start +\d+: (.*)", output)[:3])
        self.assertNotIn("40 system_b", (self.root / "tests/durations/seconds.txt").read_text())

    def test_the_check_finds_a_folder_without_an_entry_and_an_entry_without_a_folder(self):
        check = (sys.executable, "tools/test.d/quick_table.py", ".")
        self.put("src/b/inner/covered.cpp", "")
        self.run_tool(*check)
        self.put("src/a/inner/new.cpp", "")
        self.assertIn("src/a/inner has no entry", self.run_tool(*check, code=1))
        shutil.rmtree(self.root / "src/a")
        self.assertIn("src/a does not exist", self.run_tool(*check, code=1))


class Table(unittest.TestCase):
    def test_each_name_in_the_projects_table_selects_a_test(self):
        if len(sys.argv) < 2:
            self.skipTest("this build leaves out parts")
        sys.path.insert(0, str(ROOT / "tools/test.d"))
        import quick
        import quick_table
        words = {word for words in quick_table.read(str(ROOT)).values() for word in words}
        self.assertGreater(len(words), 50)
        self.assertEqual([], quick.unknown_words(words, quick.tests_of(sys.argv[1])))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
