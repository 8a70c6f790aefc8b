"""Builds the replicated SQLite outside the tree with another Asio, and runs it with more state than memory."""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import sys
import tempfile
from collections.abc import Iterator

import installation
import steps

STATE_MIB = 650
MEMORY_MIB = 256
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(mine LANGUAGES C CXX)
find_package(cluster REQUIRED)
find_package(SQLite3 REQUIRED)
add_executable(sqlite_shards sqlite_shards.cpp)
target_include_directories(sqlite_shards PRIVATE ${ASIO})
target_link_libraries(sqlite_shards PRIVATE cluster::replog SQLite3::SQLite3)
"""


@contextlib.contextmanager
def limited_cgroups() -> Iterator[pathlib.Path]:
    """Yields a cgroup with one child for each host."""
    root = pathlib.Path("/sys/fs/cgroup")
    is_v2 = (root / "cgroup.controllers").exists()
    parent = (root if is_v2 else root / "memory") / f"cluster-sqlite-{os.getpid()}"
    with contextlib.ExitStack() as stack:
        parent.mkdir()
        stack.callback(parent.rmdir)
        if is_v2:
            (parent / "cgroup.subtree_control").write_text("+memory")
        for host in "1234":
            (parent / host).mkdir()
            stack.callback((parent / host).rmdir)
            (parent / host / ("memory.max" if is_v2 else "memory.limit_in_bytes")).write_text(str(MEMORY_MIB << 20))
        yield parent


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    if os.geteuid() != 0:
        raise installation.Missing("only root can set memory limits")
    asio = cache.conda("asio", "asio")
    print(*(one.stem for one in asio.glob("conda-meta/asio-*")))
    with tempfile.TemporaryDirectory(prefix="cluster-sqlite-") as directory, limited_cgroups() as cgroups:
        work = pathlib.Path(directory)
        shutil.copy(steps.ROOT / "examples/sqlite_shards.cpp", work)
        (work / "CMakeLists.txt").write_text(PROJECT)
        steps.build_outside(build, work, f"-DASIO={asio}/include")
        print(steps.run(f"moving {STATE_MIB} MiB between hosts with {MEMORY_MIB} MiB of memory", "env",
                        f"SQLITE_STATE_MIB={STATE_MIB}", f"SQLITE_CGROUPS={cgroups}", "PYTHONPATH=tests/system",
                        sys.executable, "-B", "tests/examples/test_sqlite_shards.py", work / "build/sqlite_shards"))
