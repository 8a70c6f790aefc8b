"""A project that adds the source with add_subdirectory or FetchContent needs, compiles and inherits only what it uses.

Usage: test_subproject.py BUILD SOURCE CXX
"""
import glob
import hashlib
import json
import os
import pathlib
import re
import runpy
import shutil
import subprocess
import sys
import unittest

from hidden import run, run_hidden, scratch, use_compiler_cache

SOURCE, CXX = sys.argv[2:4]
# CMake does not search for what has a value already.
NOT_FOR_THE_LOG = [*(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("Protobuf", "CLI11", "fmt")),
                   *(f"-DCLUSTER_{name}_INCLUDE=OFF" for name in ("CURL", "JSON", "TOMLPP", "CCTZ", "RE2", "YAML", "LLHTTP",
                                                                 "ARCHIVE", "SECCOMP", "PROTOZERO"))]
NOTHING = [*NOT_FOR_THE_LOG, "-DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON", "-DCLUSTER_CAPNP=OFF",
           *(f"-DCLUSTER_{name}_INCLUDE=OFF" for name in ("ASIO", "LMDB", "ZSTD"))]
ADD = f'add_subdirectory("{SOURCE}" cluster)'
FETCH = f'include(FetchContent)\nFetchContent_Declare(cluster SOURCE_DIR "{SOURCE}")\nFetchContent_MakeAvailable(cluster)'


class Subproject(unittest.TestCase):
    def configure(self, how, program, library, options=()):
        use_compiler_cache()
        project = scratch(self._testMethodName)
        self.build = os.path.join(project, "build")
        os.mkdir(project)
        with open(os.path.join(project, "CMakeLists.txt"), "w", encoding="utf-8") as file:
            file.write(f"cmake_minimum_required(VERSION 4.4)\nproject(mine LANGUAGES CXX)\n"
                       f"set(CMAKE_CXX_SCAN_FOR_MODULES OFF)\n{how}\n"
                       f'add_executable(mine "{SOURCE}/tests/install/outside/{program}.cpp")\n'
                       f"target_link_libraries(mine PRIVATE cluster::{library})\ninstall(TARGETS mine)\n")
        run("cmake", "-S", project, "-B", self.build, "-G", "Ninja", f"-DCMAKE_CXX_COMPILER={CXX}", "-DCLUSTER_UNITY=ON",
            "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", *options)

    def libraries(self):
        return {re.search(r"libcluster_(\w+)\.a$", path)[1] for path in glob.glob(self.build + "/**/*.a", recursive=True)}

    def own_command(self):
        with open(self.build + "/compile_commands.json", encoding="utf-8") as file:
            [command] = [entry["command"] for entry in json.load(file) if "/outside/" in entry["file"]]
        return command

    def test_the_allocator_needs_no_other_library_and_installs_nothing(self):
        self.configure(FETCH, "place", "allocator", NOTHING)
        run("cmake", "--build", self.build)
        self.assertIn("cpus:4", run(self.build + "/mine"))
        self.assertEqual({"allocator", "base_core"}, self.libraries())
        run("cmake", "--install", self.build, "--prefix", scratch("prefix"))
        self.assertEqual(["bin", "bin/mine"], glob.glob("**", root_dir=scratch("prefix"), recursive=True))

    def test_the_log_builds_only_its_layers_and_passes_on_no_flags(self):
        self.configure(ADD, "append", "replog", NOT_FOR_THE_LOG)
        run("cmake", "--build", self.build)
        self.assertEqual("one two three \n", run(self.build + "/mine", scratch("log")))
        self.assertEqual({"replog", "net", "runtime", "wire_core", "schema", "base_core", "base_compression", "base_sha256"},
                         self.libraries())
        self.assertNotRegex(self.own_command(), rf" -[WDf]|{re.escape(SOURCE)}/src|generated")
        self.assertNotRegex(run("ninja", "-C", self.build, "-t", "deps"), "/(nlohmann|curl|cctz|fmt|re2)/")

    def test_the_core_of_a_node_compiles_no_optional_feature(self):
        self.configure(ADD, "../../features/core_test", "node_core")
        targets = set(re.findall(r" -o \S*?(\w+)\.dir/", run("ninja", "-C", self.build, "-t", "commands", "all")))
        helper = runpy.run_path(f"{SOURCE}/tests/features/optional_sources.py")
        self.assertLessEqual({"mine", "cluster_node_core", "cluster_supervisor"}, targets)
        # The supervisor is one program for all agents.
        self.assertEqual([], helper["optional_among"](helper["sources_of"](self.build, targets - {"cluster_supervisor"})))

    def test_a_missing_library_is_named_when_it_is_needed(self):
        self.configure(ADD, "append", "replog", ["-DCMAKE_DISABLE_FIND_PACKAGE_CapnProto=ON"])
        done = subprocess.run(["ninja", "-C", self.build, "cluster_schema"], capture_output=True, text=True, check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertRegex(done.stdout, "(apt-get|dnf) install .*capnproto zlib")


class Demo(unittest.TestCase):
    def commands(self, *options):
        run("cmake", "-S", SOURCE, "--preset", "dev", "-B", scratch("dev"), f"-DCMAKE_CXX_COMPILER={CXX}", *options)
        return {line for line in run("ninja", "-C", scratch("dev"), "-t", "commands", "cluster_program").splitlines()
                if " -c " in line}

    def test_the_complete_build_reuses_the_objects_of_the_demo(self):
        minimal = self.commands("-DCLUSTER_UNITY=ON", "-DCLUSTER_MINIMAL=ON")
        self.assertNotRegex("\n".join(minimal), "src/adapters/(?!apis)|src/sim")
        again = {re.search(r"cluster_(\w+)\.dir\S* -c ", line)[1] for line in minimal - self.commands()}
        self.assertLessEqual(again, {"gateway", "app", "program"})  # One small file each.

    @unittest.skipUnless(shutil.which("ccache"), "ccache is not installed")
    def test_a_precompiled_header_comes_from_the_cache_again_so_that_other_clones_share_its_objects(self):
        run("cmake", "-S", SOURCE, "--preset", "dev", "-B", scratch("pch"), f"-DCMAKE_CXX_COMPILER={CXX}",
            "-DCLUSTER_MINIMAL=ON")
        headers = []
        for _ in range(2):
            run("ninja", "-C", scratch("pch"), "cluster_precompiled_library")
            [header] = pathlib.Path(scratch("pch")).glob("CMakeFiles/*/cmake_pch.hxx.?ch")
            headers.append(hashlib.sha256(header.read_bytes()).hexdigest())
            header.with_suffix("").touch()
        self.assertEqual(*headers)


if __name__ == "__main__":
    run_hidden()
