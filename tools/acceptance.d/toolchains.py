"""Compiles samples of the source with conda-forge's newest Asio, protobuf and fmt, and for arm64."""
from __future__ import annotations

import json
import pathlib
import re
import shlex
import shutil
import tempfile

import installation
import steps
from local_mesos import Failure

# The main users of Asio, protobuf and fmt.
USERS = ("base", "net", "http", "dns", "mesos", "operator_api", "scheduler_api", "commands")
ARM_COMPILER = "aarch64-linux-gnu-g++"
CHECKSUMS = """
#include <string>
#include "base/bytes/crc32c.hpp"
int main() {
  std::string bytes;
  for (unsigned size = 0; size < 30000; ++size) {
    bytes += static_cast<char>(size * 2654435761u >> 13);
    if (size % 61 == 0 && cluster::crc32c(bytes, size) != cluster::detail::crc32c_by_table(bytes, size)) return 1;
  }
  return cluster::crc32c("123456789") == 0xe3069283u ? 0 : 1;
}
"""


def compile_with_newest(work: pathlib.Path) -> None:
    prefix, build = work / "conda", work / "build"
    steps.run("installing the libraries", "micromamba", "create", "-y", "-p", prefix, "-c", "conda-forge", "asio",
              "libprotobuf", "fmt")
    print(*(one.stem for one in prefix.glob("conda-meta/*") if re.match("asio|libprotobuf|fmt", one.name)))
    steps.run("configuring", "cmake", "-G", "Ninja", "-B", build, f"-DCMAKE_PREFIX_PATH={prefix}",
              "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-DCLUSTER_UNITY=ON",
              "-DCLUSTER_PRECOMPILE=OFF", "-DCLUSTER_TESTS=OFF")
    steps.run("generating and compiling the messages", "ninja", "-C", build, "cluster_schema", "cluster_mesos_messages",
              "cluster_call_table")
    for entry in json.loads((build / "compile_commands.json").read_text()):
        target = re.search(r"cluster_(\w+)\.dir/Unity/", entry["file"])
        if target and target[1] in USERS:
            words = shlex.split(entry["command"])
            steps.run(f"checking {target[1]}", *words[:words.index("-o")], "-fsyntax-only", entry["file"])


def compile_for_arm64(work: pathlib.Path) -> None:
    compiler = (ARM_COMPILER, "-std=c++23", "-Wall", "-Wconversion", "-Werror", "-Iinclude", "-Isrc")
    source, program = work / "checksums.cpp", work / "checksums"
    source.write_text(CHECKSUMS)
    steps.run("compiling CRC32C for arm64", *compiler, "-O2", "-static", source, "src/base/bytes/crc32c.cpp", "-o",
              program)
    executed = steps.run("comparing it with the table", "qemu-aarch64", "-d", "in_asm", program)
    if "crc32cx" not in executed:
        raise Failure("arm64 does not use the CRC32C instruction")


def run(_build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(**{ARM_COMPILER: "g++-aarch64-linux-gnu", "qemu-aarch64": "qemu-user"})
    if cache.offline or shutil.which("micromamba") is None:
        raise installation.Missing("it downloads the newest libraries with micromamba")
    with tempfile.TemporaryDirectory(prefix="cluster-toolchains-") as directory:
        compile_for_arm64(pathlib.Path(directory))
        compile_with_newest(pathlib.Path(directory))
