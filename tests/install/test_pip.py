"""Runs `pip install` from a git URL in a new virtual environment, for a user without a checkout.

The package compiles the library with the options of this build, so most of it comes from the
compiler cache.

Usage: test_pip.py BUILD SOURCE
"""
import importlib.util
import os
import re
import shlex
import shutil
import subprocess
import sys
import unittest

from deploy_story import check_deploy_example
from hidden import hide, released, run, run_hidden, scratch

BUILD, SOURCE = (os.path.realpath(path) for path in sys.argv[1:3])
sys.path.insert(0, os.path.join(SOURCE, "tools", "check.d"))
import tree  # pylint: disable=wrong-import-position

# Libraries that every Linux system has, and OpenSSL, which the system keeps up to date.
OF_THE_SYSTEM = r"linux-vdso|ld-linux|lib(c|m|dl|rt|pthread|stdc\+\+|gcc_s|ssl|crypto)\."


def options_of_build():
    with open(os.path.join(BUILD, "CMakeCache.txt"), encoding="utf-8") as file:
        cache = dict(re.findall(r"^(\w+):\w+=(.*)$", file.read(), re.M))
    if cache["CLUSTER_CCACHE"].endswith("NOTFOUND"):
        raise unittest.SkipTest("without ccache this would compile the whole library again")
    return shlex.join(f"-D{name}={cache[name]}" for name in (
        "CMAKE_BUILD_TYPE", "CMAKE_CXX_FLAGS", "CLUSTER_COLD_FLAGS", "CLUSTER_UNITY", "CLUSTER_WERROR",
        "CLUSTER_GCC_FLAGS", "CLUSTER_PRECOMPILE"))


def make_repository(folder):
    """Creates a repository from the current files, committed or not."""
    for path in tree.files(SOURCE):
        os.makedirs(os.path.dirname(os.path.join(folder, path)), exist_ok=True)
        shutil.copy(os.path.join(SOURCE, path), os.path.join(folder, path))
    git = ("git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@localhost")
    run(*git, "init", "-q")
    run(*git, "add", "-A")
    run(*git, "commit", "-q", "-m", "The tree under test")


class Pip(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        wheels = [shutil.copy(path, scratch()) for path in released("*.whl")]
        options = "" if wheels else options_of_build()
        if importlib.util.find_spec("ensurepip") is None:
            raise unittest.SkipTest("this Python makes no virtual environments: Debian's package is python3-venv")
        make_repository(scratch("libcluster"))
        cls.url = f"git+file://{scratch('libcluster').replace(' ', '%20')}#subdirectory=bindings/python"
        hide(BUILD, SOURCE)
        run(sys.executable, "-m", "venv", scratch("environment"))
        cls.python = scratch("environment", "bin", "python")
        if subprocess.run([cls.python, "-m", "pip", "download", "--no-deps", "-d", scratch("probe"), "cffi"],
                          capture_output=True, check=False).returncode != 0:
            raise unittest.SkipTest("pip reaches no package index, from which it takes setuptools and cffi")
        run(cls.python, "-m", "pip", "install", *(wheels or [cls.url, cls.url + "-client"]),
            env={**os.environ, "CMAKE_ARGS": options})

    def test_the_pure_client_installs_beside_it_and_loads_no_library(self):
        self.assertIn("False", run(self.python, "-c", "import sys, pylibcluster_client; print('pylibcluster' in sys.modules)"))

    def test_both_packages_have_one_version(self) -> None:
        run(self.python, "-c", "import pylibcluster as a, pylibcluster_client as b\nfrom importlib.metadata import version\n"
            "assert a.__version__ == b.__version__ == version('pylibcluster') == version('pylibcluster-client')")

    def test_the_demo_runs(self):
        self.assertIn("together they count to 2", run(self.python, "-m", "pylibcluster.demo"))

    def test_copies_deploy_and_run_tasks_while_their_leader_is_killed(self):
        check_deploy_example(self, self.python, "-u", scratch("libcluster", "bindings", "python", "examples", "deploy.py"))

    def test_the_package_has_all_libraries_but_the_system_s_own(self):
        folder = run(self.python, "-c", "import os, pylibcluster; print(os.path.dirname(pylibcluster.__file__))").strip()
        linked = run("ldd", os.path.join(folder, "libcluster.so.1")).splitlines()
        self.assertGreater(len(linked), 5)
        self.assertEqual([], [line for line in linked if folder not in line and not re.search(OF_THE_SYSTEM, line)])

    def test_what_the_build_lacks_is_said_in_one_sentence(self):
        done = subprocess.run([self.python, "-m", "pip", "wheel", "--no-deps", "-w", scratch("wheels"), self.url],
                              capture_output=True, text=True, check=False,
                              env={**os.environ, "CMAKE_ARGS": "-DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON"})
        self.assertNotEqual(0, done.returncode)
        self.assertRegex(done.stdout + done.stderr, "libraries that are not installed; run: apt-get install .*libssl-dev\n")
        self.assertNotIn("Traceback", done.stdout + done.stderr)


if __name__ == "__main__":
    run_hidden()
