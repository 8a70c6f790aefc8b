"""Copies the modules of pylibcluster that need no C++ library.

They get this package's name, so that both can be installed, also in different versions.
"""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
PACKAGE = "pylibcluster_client"
SHARED = ("api/*", "_calls/*", "_http/*", "_sync_calls/*", "_caller", "_errors", "_groups", "_loop_thread", "_options",
          "_records", "_sync_caller", "_tables")


def add_shared_modules(folder: str) -> None:
    if (HERE / "PKG-INFO").exists():  # A source distribution has them already.
        copy_modules(HERE / PACKAGE, folder)
        return
    generator = HERE.parents[1] / "tools/bindings"
    if not generator.exists():
        raise SystemExit(f"{generator} is missing; install from a complete checkout or from a source distribution")
    with tempfile.TemporaryDirectory() as scratch:
        complete = pathlib.Path(scratch, "pylibcluster")
        shutil.copytree(HERE.parent / "python/pylibcluster", complete)
        subprocess.run([sys.executable, generator, "--python", scratch], check=True)
        copy_modules(complete, folder)


def copy_modules(source: pathlib.Path, folder: str) -> None:
    for path in (path for pattern in SHARED for path in source.glob(pattern + ".py")):
        copy = pathlib.Path(folder, PACKAGE, path.relative_to(source))
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(re.sub(rb"\bpylibcluster\b", PACKAGE.encode(), path.read_bytes()))
