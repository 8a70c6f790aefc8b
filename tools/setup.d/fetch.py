"""Downloads one thing that tests need into the user's cache, unless it is there: `fetch.py NAME`."""
from __future__ import annotations

import pathlib
import sys
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "acceptance.d"))

import dask_cluster  # noqa: E402
import installation  # noqa: E402
import mesos_go  # noqa: E402

SECONDS_MAX = 600  # For each command, so that a network that drops packets does not block the tests.
DOWNLOADS: dict[str, Callable[[installation.Cache], pathlib.Path]] = {
    "mesos-jar": lambda cache: cache.jar("org.apache.mesos:mesos:1.11.0:jar:shaded-protobuf"),
    "mesos-go": mesos_go.install,
    "pytest": installation.Cache.test_python,
    "numpy": installation.Cache.function_packages,
    "dask": dask_cluster.install,
    "kernel": installation.Cache.kernel,
    "clang-format": lambda cache: cache.python("clang-format-14", "clang-format==14.0.6"),
}


def main(name: str) -> int:
    try:
        DOWNLOADS[name](installation.Cache(offline=False, seconds_max=SECONDS_MAX))
    except (installation.Missing, OSError) as error:
        print(f"tools/setup: continuing without {name}; --retry tries again: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
