"""The package loads most of its modules on first use."""
import subprocess
import sys


def output_of(program):
    return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout


def test_the_records_are_not_loaded_until_they_are_used():
    program = "import sys, pylibcluster as p; p.Node; print('pylibcluster.api' in sys.modules, p.api.JobSpec is p.JobSpec)"
    assert output_of(program) == "False True\n"


def test_every_name_can_first_be_used_at_exit():
    program = "import atexit, pylibcluster as p; atexit.register(lambda: print(all(getattr(p, n) for n in p.__all__)))"
    assert output_of(program) == "True\n"


def test_help_shows_the_fields_of_options_and_records():
    program = ("import pydoc, pylibcluster as p; "
               "print(all('Fields:' in pydoc.render_doc(one) for one in (p.LogOptions, p.KeyValue, p.JobSpec)))")
    assert output_of(program) == "True\n"
