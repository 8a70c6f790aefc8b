"""Builds libcluster.so and cluster-supervisor from this source tree and adds them to the package,
with the modules that tools/bindings generates, so that an installed package needs nothing else.
CMAKE_ARGS passes further arguments to CMake.

If CLUSTER_LIBRARY=PATH is set, the package gets that library instead, together with the supervisor
that was built or installed with it, or the one that CLUSTER_SUPERVISOR=PATH names.
"""
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

from setuptools import Distribution, setup
from setuptools.command.build_py import build_py

here = pathlib.Path(__file__).resolve().parent
root = here.parent.parent
given = os.environ.get("CLUSTER_LIBRARY")


def files_of(library: pathlib.Path) -> dict[str, pathlib.Path]:
    """Returns the files that the package needs for an existing library, by their names in the
    package."""
    places = [folder / part / "cluster-supervisor" for folder in library.parents[:4]
              for part in ("libexec/cluster", "apps/cluster")]
    if named := os.environ.get("CLUSTER_SUPERVISOR"):
        places = [pathlib.Path(named)]
    supervisor = next((place for place in places if named or place.exists()), None)
    return {"libcluster.so.1": library} | ({"cluster-supervisor": supervisor} if supervisor else {})


def built() -> dict[str, pathlib.Path]:
    """Builds the preset `wheel` and returns its files in the same way."""
    run("cmake", "--preset", "wheel", *shlex.split(os.environ.get("CMAKE_ARGS", "")))
    run("cmake", "--build", "--preset", "wheel")
    folder = root / "build" / "wheel"
    library = folder / "bindings" / "c" / "libcluster.so.1"
    # The package includes these libraries, and libcluster.so looks for them beside itself: Debian's
    # static ones cannot be linked into a shared library. OpenSSL comes from the system, which keeps
    # it up to date.
    linked = subprocess.run(["ldd", library], capture_output=True, text=True, check=True).stdout
    bundled = r"(lib(?:capnp|kj|lmdb|zstd|cctz|llhttp|re2|seccomp|yaml|absl_)\S*) => (\S+)"
    return {"libcluster.so.1": library, "cluster-supervisor": folder / "apps/cluster/cluster-supervisor"} | {
        name: pathlib.Path(path) for name, path in re.findall(bundled, linked)}


def run(*command: str) -> None:
    """Runs a build step, shows its progress, and exits with one sentence if it fails."""
    environment = {**os.environ, "NINJA_STATUS": "[%f/%t] "}
    output = ""
    try:
        with subprocess.Popen(command, cwd=root, env=environment, text=True, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            assert process.stdout is not None
            shown = 0
            for line in process.stdout:
                output += line
                if step := re.match(r"\[(\d+)/(\d+)\]", line):
                    done = int(step[1]) * 10 // int(step[2]) * 10
                    if done > shown:
                        show(f"libcluster: {done} % compiled")
                        shown = done
    except FileNotFoundError:
        raise SystemExit(f"error: libcluster is compiled with {command[0]}, which is not installed; run: "
                         "apt-get install g++ cmake ninja-build pkg-config") from None
    if process.returncode != 0:
        if packages := re.search(r"apt-get install .*", output):
            raise SystemExit(f"error: libcluster needs libraries that are not installed; run: {packages[0]}")
        if re.search(r"No CMAKE_\w+_COMPILER|not able to compile a simple", output):
            raise SystemExit("error: there is no C++ compiler that works; run: apt-get install g++")
        first = re.search(r".*\b[Ee]rror\b.*", output)
        with tempfile.NamedTemporaryFile("w", prefix="pylibcluster-", suffix=".log", delete=False) as log:
            log.write(output)
        raise SystemExit(f"error: libcluster did not build ({first[0].strip() if first else 'no reason given'}); "
                         f"the compiler's output is in {log.name}")


def show(text: str) -> None:
    """Prints to the terminal as well, because pip shows a build's output only with -v or after a
    failure."""
    print(text, flush=True)
    try:
        with open("/dev/tty", "w") as terminal:
            if not os.isatty(1):
                print(f"\n  {text}", end="", file=terminal)
    except OSError:
        pass  # There is no terminal.


class WithLibrary(build_py):
    def run(self) -> None:
        if not (root / "tools" / "bindings").exists():
            raise SystemExit("error: the C++ sources are not beside this package: install from a whole checkout "
                             "or source archive of libcluster")
        files = files_of(pathlib.Path(given).absolute()) if given else built()
        super().run()
        subprocess.run([sys.executable, root / "tools" / "bindings", "--python", self.build_lib], check=True)
        folder = pathlib.Path(self.build_lib) / "pylibcluster"
        for name, file in files.items():
            shutil.copy(file, folder / name)
            if shutil.which("strip"):  # Debugging information is four fifths of the file.
                subprocess.run(["strip", "--strip-unneeded", folder / name], check=True)


class OfOnePlatform(Distribution):
    """Marks the package as specific to a platform. Setuptools does not know that its files are
    compiled."""

    def has_ext_modules(self) -> bool:
        return True


def missing_tools() -> list[str]:
    """Returns the tools that this machine lacks. pip gets them from PyPI for the build."""
    found = subprocess.run(["cmake", "--version"], capture_output=True, text=True).stdout if shutil.which("cmake") else ""
    version = re.search(r"(\d+)\.(\d+)", found)
    return ([] if version and (int(version[1]), int(version[2])) >= (3, 25) else ["cmake>=3.25"]) + (
        [] if shutil.which("ninja") else ["ninja"])


setup(license="Apache-2.0", distclass=OfOnePlatform, cmdclass={"build_py": WithLibrary}, cffi_modules=["native_build.py:ffi"],
      setup_requires=[] if given else missing_tools(), options={"bdist_wheel": {"py_limited_api": "cp311"}})
