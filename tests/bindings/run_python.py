"""Runs the Python package's own tests with the library of this build. The package is assembled
in the build folder as an installation would do it, and tested by pytest. With arguments for pytest,
only those tests run. `tools/check scripts` checks its type hints."""
import os
import pathlib
import shutil
import subprocess
import sys

source, scratch, library, supervisor, *pytest_arguments = sys.argv[1:]
package = pathlib.Path(source) / "bindings" / "python"
staged = pathlib.Path(scratch).resolve() / "python"
os.environ["PYTHONDONTWRITEBYTECODE"] = "1"

shutil.rmtree(staged, ignore_errors=True)
shutil.copytree(package, staged, ignore=shutil.ignore_patterns("__pycache__"))
subprocess.run([sys.executable, pathlib.Path(source, "tools", "bindings"), "--python", staged], check=True)
if supervisor:
    (staged / "pylibcluster" / "cluster-supervisor").symlink_to(os.path.abspath(supervisor))
environment = {**os.environ, "CLUSTER_LIBRARY": os.path.abspath(library), "PYTHONPATH": str(staged),
               "CLUSTER_HEADER": str(pathlib.Path(source).resolve() / "include" / "cluster" / "c.h")}
subprocess.run([sys.executable, "native_build.py"], cwd=staged, env=environment, check=True)
if not pytest_arguments:
    subprocess.run([sys.executable, "-m", "pylibcluster.demo"], cwd=staged, env=environment, check=True)
sys.exit(subprocess.run([sys.executable, "-m", "pytest", "-q", "-rfEs", "--durations=10", "-p", "no:cacheprovider",
                         "-o", "testpaths=tests", *pytest_arguments], cwd=staged, env=environment).returncode)
