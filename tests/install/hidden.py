"""Helps to test installed packages by hiding the source tree and the build.

A test file calls `run_hidden()` instead of `unittest.main`. It restarts itself in its own mount
namespace, if the machine permits that, and in an empty directory, `scratch()`, which is removed
afterwards with its content.
"""
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "system"))
from namespaces import why_not  # pylint: disable=wrong-import-position

SCRATCH = "CLUSTER_TEST_SCRATCH"
NO_MOUNT = why_not("--mount")
GO = shutil.which("go", path=os.environ["PATH"] + ":/usr/local/go/bin:/usr/lib/go/bin")


def scratch(*parts):
    return os.path.join(os.environ[SCRATCH], *parts)


def released(pattern: str) -> list[str]:
    """Returns the files that tools/release wants tested. Without it there are none, and a test makes its own."""
    folder = os.environ.get("CLUSTER_RELEASE_FILES")
    found = glob.glob(os.path.join(glob.escape(folder), pattern)) if folder else []
    assert found or not folder, f"{folder} has no {pattern}"
    return found


def run(*command, timeout=1500, **how):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=timeout,
                          check=False, **how)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))}\n{done.stdout}\n{done.stderr}")
    return done.stdout


def hide(*folders):
    """Makes these folders empty for this process and its children."""
    for folder in folders:
        if not NO_MOUNT:
            run("mount", "-t", "tmpfs", "tmpfs", folder)


def use_compiler_cache() -> None:
    """Lets CMake projects in `scratch()` reuse the objects of earlier runs, which had other folders."""
    if shutil.which("ccache"):
        os.environ.update(CMAKE_CXX_COMPILER_LAUNCHER="ccache", CCACHE_BASEDIR=scratch(),
                          CCACHE_SLOPPINESS="pch_defines,time_macros")


def run_hidden():
    if SCRATCH in os.environ:
        unittest.main(argv=[sys.argv[0], *sys.argv[4:]], verbosity=2)
    # Mounts below this folder exist only in the namespace, so removing the folder affects nothing
    # else.
    # Some users' paths contain spaces.
    with tempfile.TemporaryDirectory(prefix="cluster install ") as folder:
        alone = [] if NO_MOUNT else ["unshare", "--mount", "--propagation", "private"]
        arguments = [os.path.abspath(word) if os.path.exists(word) else word for word in sys.argv]
        done = subprocess.run([*alone, sys.executable, *arguments], cwd=folder, check=False,
                              env={**os.environ, SCRATCH: folder})
    sys.exit(done.returncode)
