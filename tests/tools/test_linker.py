"""The build's link options make programs that load: `test_linker.py COMPILER LINK_OPTION...`."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

PAGE = 4096
SOURCE = r"""
thread_local int zero;
asm(".pushsection .text\n.skip PADDING\n.popsection");
int main() { return zero; }
"""


def link(program, padding):
    subprocess.run([*sys.argv[1:], "-x", "c++", "-", "-o", program], input=SOURCE.replace("PADDING", str(padding)),
                   text=True, check=True)


def end_of_code(program):
    segments = subprocess.run(["readelf", "-lW", program], capture_output=True, text=True, check=True).stdout
    code = [fields for fields in map(str.split, segments.splitlines()) if fields[:1] == ["LOAD"] and "E" in fields]
    return int(code[-1][2], 16) + int(code[-1][5], 16)


class Linker(unittest.TestCase):
    def test_a_program_with_a_thread_local_variable_loads_if_its_code_ends_just_before_a_page(self):
        with tempfile.TemporaryDirectory() as directory:
            program = pathlib.Path(directory, "program")
            link(program, PAGE)
            to_next_page = -end_of_code(program) % PAGE
            for gap in range(0, 17, 4):
                with self.subTest(gap=gap):
                    link(program, PAGE + to_next_page - gap)
                    done = subprocess.run([program], capture_output=True, text=True, timeout=60, check=False)
                    self.assertEqual((0, ""), (done.returncode, done.stderr))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
