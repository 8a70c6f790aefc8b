"""ctest fails if a test program cannot list its cases."""
import pathlib
import subprocess
import tempfile
import unittest

DISCOVERY = pathlib.Path(__file__).resolve().parents[1] / "discovery.cmake"
PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(small C)
enable_testing()
find_package(Catch2 REQUIRED)
include("{DISCOVERY}")
add_executable(works works.c)
add_test(NAME other COMMAND works)
add_executable(probe probe.c)
cluster_discover_tests(probe 60)
"""


class Discovery(unittest.TestCase):
    def test_a_program_that_fails_at_its_start_fails_the_run(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "CMakeLists.txt").write_text(PROJECT)
        (root / "works.c").write_text("int main() {}\n")
        (root / "probe.c").write_text("int main() { return 1; }\n")
        subprocess.run(["sh", "-ec", "cmake -B build -G Ninja; ninja -C build"], cwd=root, check=True)

        done = subprocess.run(["ctest", "--test-dir", root / "build"], capture_output=True, text=True, check=False)

        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("probe", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
