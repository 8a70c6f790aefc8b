"""Runs the Python package's own tests with the library of this build. The package is assembled
in the build folder as an installation would do it, and tested by pytest. With arguments for pytest,
only those tests run. `tools/check scripts` checks its type hints."""
import os
import pathlib
import shutil
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools/acceptance.d"))
import installation  # noqa: E402

python = installation.Cache(offline=True).test_python()  # tools/setup installs it.
source, scratch, library, supervisor, *pytest_arguments = sys.argv[1:]
package = pathlib.Path(source) / "bindings" / "python"
staged = pathlib.Path(scratch).resolve() / "python"
os.environ["PYTHONDONTWRITEBYTECODE"] = "1"

shutil.rmtree(staged, ignore_errors=True)
shutil.copytree(package, staged, ignore=shutil.ignore_patterns("__pycache__"))
subprocess.run([python, pathlib.Path(source, "tools", "bindings"), "--python", staged], check=True)
if supervisor:
    (staged / "pylibcluster" / "cluster-supervisor").symlink_to(os.path.abspath(supervisor))
environment = {**os.environ, "CLUSTER_TEST_PACKAGES": str(installation.Cache(offline=True).function_packages()),
               "CLUSTER_LIBRARY": os.path.abspath(library), "PYTHONPATH": str(staged),
               "CLUSTER_HEADER": str(pathlib.Path(source).resolve() / "include" / "cluster" / "c.h")}
subprocess.run([python, "native_build.py"], cwd=staged, env=environment, check=True)
subprocess.run([python, "-m", "compileall", "-q", staged / "pylibcluster"], check=True)  # Many processes import it.
if not pytest_arguments:
    subprocess.run([python, "-m", "pylibcluster.demo"], cwd=staged, env=environment, check=True)
sys.exit(subprocess.run([python, "-m", "pytest", "-q", "-rfEs", "--durations=10", "-p", "no:cacheprovider",
                         "-o", "testpaths=tests", *pytest_arguments], cwd=staged, env=environment).returncode)
