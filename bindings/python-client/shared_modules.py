"""Copies the modules of pylibcluster that need no C++ library.

They get this package's name, so that both can be installed, also in different versions.
"""
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
PACKAGE = "pylibcluster_client"
SHARED = ("api/*", "_calls/*", "_http/*", "_sync_calls/*", "_caller", "_errors", "_groups", "_loop_thread", "_options",
          "_records", "_sync_caller", "_tables")


def add_shared_modules(folder: str) -> None:
    is_source_distribution = (HERE / "PKG-INFO").exists()
    source = HERE / PACKAGE if is_source_distribution else HERE.parent / "python/pylibcluster"
    if not source.is_dir():
        raise SystemExit(f"{source} is missing; install from a complete checkout or from a source distribution")
    for path in (path for pattern in SHARED for path in source.glob(pattern + ".py")):
        copy = pathlib.Path(folder, PACKAGE, path.relative_to(source))
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(re.sub(rb"\bpylibcluster\b", PACKAGE.encode(), path.read_bytes()))
