"""`tools/test --changed` selects by the dependencies of a real, small build."""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

SELECTOR = pathlib.Path(__file__).resolve().parents[2] / "tools/test.d/affected.py"
FILES = {
    ".gitignore": "build\n",
    "CMakeLists.txt": """cmake_minimum_required(VERSION 4.4)
project(small C)
enable_testing()
foreach(name a b)
  add_library(lib${name} STATIC src/${name}.c)
  add_executable(${name} tests/${name}.c)
  target_link_libraries(${name} lib${name})
  add_test(NAME ${name} COMMAND ${name})
  add_test(NAME script_${name} COMMAND cat ${CMAKE_SOURCE_DIR}/tests/test_${name}.py)
endforeach()
""",
    "src/a.h": "", "src/a.c": '#include "a.h"\n', "src/b.c": "", "tests/data.txt": "",
    "tests/a.c": "int main() {}\n", "tests/b.c": "int main() {}\n",
    "tests/test_a.py": "", "tests/test_b.py": "import test_a\n"}


class Affected(unittest.TestCase):
    def test_a_change_selects_the_tests_that_depend_on_it(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(suffix=" tree"))).resolve()

        def run(*command):
            return subprocess.check_output(command, cwd=root, text=True).strip()

        for name, text in FILES.items():
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text(text)
        run("sh", "-ec", "git init -q; git add .; cmake -B build -G Ninja; ninja -C build")
        revision = run("git", "write-tree")
        self.assertEqual("", run(sys.executable, SELECTOR, "build", revision))
        for name, expected in (("src/a.h", "a script_a script_b"), ("tests/b.c", "b"), ("tests/test_b.py", "script_b"),
                               ("tests/test_a.py", "script_a script_b"), ("tests/data.txt", "a script_a b script_b"),
                               ("CMakeLists.txt", "a script_a b script_b")):
            with self.subTest(name):
                (root / name).write_text(FILES[name] + "\n")
                numbers = run(sys.executable, SELECTOR, "build", revision)
                (root / name).write_text(FILES[name])
                listed = run("ctest", "--test-dir", "build", "-N", "-I", numbers)
                self.assertEqual(expected.split(), re.findall(r"#\d+: (\S+)", listed))


if __name__ == "__main__":
    unittest.main()
