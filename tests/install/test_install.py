"""Runs `cmake --install` into a separate folder. Independent projects in C++ and Go must find the
package, build and run.

Usage: test_install.py BUILD SOURCE CXX
"""
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import unittest

from deploy_story import check_deploy_example
from hidden import GO, hide, run, run_hidden, scratch, use_compiler_cache
from namespaces import why_not
from providers import check_providers
from tutorial_pages import follow

BUILD, SOURCE, CXX = sys.argv[1:4]
THIRD_PARTY = re.compile(r"\b(asio|kj|capnp|fmt|nlohmann|CLI|toml|protozero)::|\bMDB_|\bSSL_|\bEVP_")
# Names that a program may use: a type of include/cluster, or a function directly in the namespace.
OURS = re.compile(r"^cluster::([A-Z]\w*(::|$)|[a-z_]\w*[(<])")


def name_of(symbol):
    """Returns the symbol without prefixes such as "vtable for " and without the result type of a
    template."""
    depth, start = 0, 0
    for at, c in enumerate(symbol):
        if c in "<":
            depth += 1
        elif c == ">":
            depth -= 1
        elif c == "(" and depth == 0:
            break
        elif c == " " and depth == 0:
            start = at + 1
    return symbol[start:]


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        use_compiler_cache()
        cls.prefix = scratch("prefix")
        run("cmake", "--install", BUILD, "--prefix", cls.prefix)
        run(os.path.join(SOURCE, "tools", "go-proxy"), scratch("proxy"))
        for folder in ("outside", "outside_go"):
            shutil.copytree(os.path.join(SOURCE, "tests", "install", folder), scratch(folder))
        shutil.copy(os.path.join(SOURCE, "examples", "deploy.cpp"), scratch("outside"))
        shutil.copytree(os.path.join(SOURCE, "bindings", "go", "examples", "deploy"), scratch("outside_go", "deploy"))
        docs = os.environ.get("CLUSTER_DOCS", os.path.join(SOURCE, "docs"))  # See tests/last_release.
        shutil.copy(os.path.join(docs, "start/tutorial-embedding.md"), scratch())
        hide(BUILD, SOURCE)

    def check_deploys(self, program, *variables):
        if not self.installed("/cluster-supervisor"):
            self.skipTest("built without the supervisor")
        check_deploy_example(self, *variables, program)

    def installed(self, ending):
        return sorted(os.path.join(folder, name) for folder, _, names in os.walk(self.prefix)
                      for name in names if os.path.join(folder, name).endswith(ending))

    def test_an_outside_project_builds_and_runs_on_the_installed_package(self):
        build = scratch("built")
        run("cmake", "-S", scratch("outside"), "-B", build, "-G", "Ninja",
            "-DCMAKE_CXX_COMPILER=" + CXX, "-DCMAKE_PREFIX_PATH=" + self.prefix)
        run("cmake", "--build", build)
        self.assertEqual("one two three \n", run(os.path.join(build, "append"), scratch("log")))
        self.assertIn("cpus:4", run(os.path.join(build, "place")))
        self.assertEqual("hello on 3 nodes\n", run(os.path.join(build, "simulate")))
        if self.installed("/cluster-supervisor"):  # Only if the supervisor was built.
            self.assertEqual("finished\n", run(os.path.join(build, "task"), scratch("agent")))
        self.check_deploys(os.path.join(build, "deploy"))

    def test_the_tutorial_about_embedding_works_as_printed(self):
        if not self.installed("/cluster-supervisor") or why_not("--mount", "--net"):
            self.skipTest("needs the supervisor and namespaces")
        # Its ports are fixed, and its processes end with the namespace.
        alone = ["timeout", "--signal=KILL", "200", "unshare", "--net", "--pid", "--mount-proc", "--kill-child",
                 "sh", "-ec", 'ip link set lo up; mount -t tmpfs -o ro none /sys/fs/cgroup; "$@"', "sh"]
        with open(scratch("tutorial-embedding.md"), encoding="utf-8") as page:
            follow(self, page.read(), alone, cwd=scratch(),
                   env=os.environ | {"CMAKE_PREFIX_PATH": self.prefix, "CMAKE_GENERATOR": "Ninja", "CXX": CXX})

    def test_pkg_config_finds_the_shared_library_wherever_it_was_installed(self):
        found = self.installed("cluster.pc")
        if not found:
            self.skipTest("built without the C face")
        environment = {**os.environ, "PKG_CONFIG_PATH": os.path.dirname(found[0])}
        said = subprocess.run(["pkg-config", "--variable=includedir", "cluster"], env=environment, text=True,
                              capture_output=True, timeout=100, check=True).stdout.strip()
        [folder] = shlex.split(said)  # pkg-config escapes spaces.
        self.assertTrue(os.path.samefile(os.path.join(self.prefix, "include"), folder), folder)

    def test_a_go_program_fetches_the_module_builds_and_runs(self):
        found = self.installed("cluster.pc")
        if not found or not GO:
            self.skipTest("there is no Go" if found else "built without the C face")
        environment = {**os.environ, "PKG_CONFIG_PATH": os.path.dirname(found[0]),
                       "LD_LIBRARY_PATH": os.path.dirname(self.installed("libcluster.so.1")[0]),
                       "GONOSUMDB": "libcluster.internal", "GOPROXY": "file://" + scratch("proxy").replace(" ", "%20"),
                       "GOTOOLCHAIN": "local", "GOPATH": scratch("go"), "GOFLAGS": "-modcacherw"}
        for arguments in (["mod", "init", "example"], ["get", "libcluster.internal/cluster"], ["build"]):
            run(GO, *arguments, cwd=scratch("outside_go"), env=environment)
        address = f"127.0.0.1:{free_port()}"
        self.assertEqual("hello from Go\n", run(scratch("outside_go", "example"), scratch("member"), address,
                                                env=environment))
        run(GO, "build", cwd=scratch("outside_go", "deploy"), env=environment)
        self.check_deploys(scratch("outside_go", "deploy", "deploy"), "LD_LIBRARY_PATH=" + environment["LD_LIBRARY_PATH"])

    def test_the_installed_program_runs_a_task_with_the_installed_supervisor(self):
        program = os.path.join(self.prefix, "bin", "cluster")
        if not os.path.exists(program):
            self.skipTest("built without the program")
        self.assertTrue(self.installed("libexec/cluster/cluster-supervisor"))
        directory = scratch("state")
        run(program, "up", "--dir", directory, "--masters", "1", "--agents", "1")
        try:
            self.assertIn("hello from inside", run(program, "run", "--dir", directory, "--",
                                                   "echo", "hello from inside"))
            check_providers(self, lambda line: run("sh", "-c", line), program, directory)
        finally:
            run(program, "down", "--dir", directory)

    def test_without_the_language_c_the_package_says_what_is_missing(self):
        project = scratch("cxx_only")
        os.makedirs(project)
        with open(os.path.join(project, "CMakeLists.txt"), "w", encoding="utf-8") as file:
            file.write("cmake_minimum_required(VERSION 4.4)\nproject(p LANGUAGES CXX)\n"
                       "find_package(cluster REQUIRED)\n")
        done = subprocess.run(["cmake", "-S", project, "-B", scratch("cxx_build"), "-G", "Ninja",
                               "-DCMAKE_PREFIX_PATH=" + self.prefix],
                              capture_output=True, text=True, timeout=100, check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertIn("project(NAME LANGUAGES C CXX)", done.stderr)

    def test_installed_headers_include_the_standard_library_and_each_other_only(self):
        headers = self.installed(".hpp")
        self.assertGreater(len(headers), 8)
        for header in headers:
            with open(header, encoding="utf-8") as file:
                for found in re.findall(r'#\s*include\s*[<"]([^>"]+)', file.read()):
                    if "adapters" in header and found.startswith("asio"):
                        continue  # Compiled only by users who have Asio and include it.
                    self.assertTrue(found.startswith("cluster/") or re.fullmatch(r"[a-z_0-9]+", found),
                                    f"{header} includes {found}")

    def test_no_public_symbol_names_a_third_party_type(self):
        libraries = self.installed(".a")
        self.assertGreater(len(libraries), 8)
        seen = 0
        for library in libraries:
            for line in run("nm", "-C", "--defined-only", "--extern-only", library).splitlines():
                symbol = line[19:]
                if OURS.match(name_of(symbol)):
                    seen += 1
                    self.assertIsNone(THIRD_PARTY.search(symbol), f"{library}: {symbol}")
        self.assertGreater(seen, 100)

    def test_the_package_names_nothing_of_the_tree_that_it_was_built_from(self):
        for file_name in self.installed(".cmake"):
            with open(file_name, encoding="utf-8") as file:
                text = file.read()
            self.assertNotIn(SOURCE + "/", text, file_name)
            self.assertNotIn(BUILD + "/", text, file_name)


if __name__ == "__main__":
    run_hidden()
