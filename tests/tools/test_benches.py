"""A benchmark leaves the files in the directory that it is given.

Usage: test_benches.py FOLDER_OF_THE_PROGRAMS
"""
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from harness import until  # pylint: disable=wrong-import-position

PROGRAMS = pathlib.Path(sys.argv[1])
SHORT_RUNS = ("restart_bench DIR 1",
              "copy_bench --mib 1 --dir DIR",
              "service_bench --array 0 --tasks 0 --dir DIR",
              "shape_bench DIR fill 10 1")


def command(line, folder):
    name, *arguments = line.split()
    return [PROGRAMS / name, *(folder if word == "DIR" else word for word in arguments)]


class GivenDirectory(unittest.TestCase):
    def folder_with_file(self):
        # It is in the build, because /tmp may be in memory, where the journal cannot use O_DIRECT.
        temporary = tempfile.TemporaryDirectory(dir=PROGRAMS, ignore_cleanup_errors=True)
        self.addCleanup(temporary.cleanup)
        folder = pathlib.Path(temporary.name)
        (folder / "mine").touch()
        return folder

    def test_a_run_leaves_the_directory_as_it_was(self):
        for line in SHORT_RUNS:
            with self.subTest(line):
                folder = self.folder_with_file()
                done = subprocess.run(command(line, folder), capture_output=True, text=True, check=False)
                self.assertEqual(0, done.returncode, done.stderr)
                self.assertEqual([folder / "mine"], list(folder.glob("*")))

    def test_an_interrupted_run_leaves_the_directory_as_it_was(self):
        folder = self.folder_with_file()
        with subprocess.Popen(command("service_bench --dir DIR", folder)) as run:
            try:
                until(lambda: list(folder.glob("*/*")), 60, "the benchmark has made its directories")
            finally:
                run.terminate()
        self.assertEqual([folder / "mine"], list(folder.glob("*")))

    def test_a_file_is_refused_as_the_directory(self):
        file = self.folder_with_file() / "mine"
        done = subprocess.run(command(SHORT_RUNS[0], file), capture_output=True, text=True, check=False)
        self.assertEqual(2, done.returncode)
        self.assertIn(f"cannot make a directory in '{file}'", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
