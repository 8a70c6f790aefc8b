"""The tarball runs from any directory, with its own copies of the libraries that a bare system lacks.

Usage: test_tarball.py BUILD SOURCE
"""
import os
import re
import shutil
import sys
import unittest

from hidden import hide, released, run, run_hidden, scratch
from providers import check_providers

BUILD, SOURCE = sys.argv[1:3]


@unittest.skipUnless(shutil.which("patchelf"), "patchelf is not installed")
class Tarball(unittest.TestCase):
    def test_it_runs_a_task_wherever_it_is_unpacked(self):
        [archive] = released("cluster-*.tar.gz") or run(
            os.path.join(SOURCE, "tools/tarball"), "--build", BUILD, "--output", scratch("out")).splitlines()
        os.mkdir(scratch("unpacked"))
        run("tar", "-xf", archive, "-C", scratch("unpacked"), "--strip-components=1")
        hide(BUILD, SOURCE)

        linked = re.findall(r"(\S+)\.so\S* => (.*)", run("ldd", scratch("unpacked/bin/cluster")))
        of_the_system = {"libc", "libm", "libdl", "libpthread", "libgcc_s", "libstdc++", "libz", "libzstd", "libssl",
                         "libcrypto"}
        self.assertEqual({name for name, path in linked if not path.startswith(scratch("unpacked"))},
                         of_the_system & {name for name, _ in linked})
        program = scratch("cluster")
        os.symlink(scratch("unpacked/bin/cluster"), program)
        run(program, "up", "--dir", scratch("state"))
        self.addCleanup(run, program, "down", "--dir", scratch("state"))
        self.assertEqual("hello\n", run(program, "run", "--dir", scratch("state"), "--", "echo", "hello"))
        version = run(program, "--version").split()[1]
        self.assertIn(f"cluster-{version.partition('+')[0]}-linux", archive)
        self.assertIn(version, run(program, "agents", "--dir", scratch("state")).split())
        check_providers(self, lambda line: run("sh", "-c", line), program, scratch("state"))


if __name__ == "__main__":
    run_hidden()
