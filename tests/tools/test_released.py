"""A test of the last release may fail only with an upgrade note."""
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "released"))
from run_released import FAILURES, problems_of

NOTES = "Programs keep working.\n## Upgrade notes\n- `cluster top` exits\n  with 1.\n"
PROGRAM = """
import unittest
class Top(unittest.TestCase):
    def test_passes(self): pass
    def test_fails(self): self.fail()
    def test_part(self):
        with self.subTest("a (b)"): raise OSError
class Late(Top):
    @classmethod
    def setUpClass(cls): raise OSError
unittest.main(verbosity=2)
"""


class Released(unittest.TestCase):
    def test_each_kind_of_failure_is_found(self):
        output = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False).stderr
        self.assertEqual({"Top.test_fails", "Top.test_part", "Late"}, set(FAILURES["system"].findall(output)))

    def test_only_the_listed_case_is_excused(self):
        accepted = "# Why.\ngo TestTop : `cluster top` exits with 1\n"
        self.assertEqual([], problems_of("go", 1, {"TestTop"}, accepted, NOTES))
        [problem] = problems_of("go", 1, {"TestTop", "TestOther"}, accepted, NOTES)
        self.assertIn("`go TestOther : ", problem)
        self.assertIn("name no failed case", *problems_of("go", 2, set(), accepted, NOTES))

    def test_an_entry_needs_its_upgrade_note(self):
        for entry in ("go TestTop", "go TestTop : ", "go TestTop : exits with 2", "go TestTop : Programs keep working"):
            self.assertIn("no upgrade note", *problems_of("go", 1, {"TestTop"}, entry, NOTES))


if __name__ == "__main__":
    unittest.main()
