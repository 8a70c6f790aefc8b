"""Makes and tests each part of a release."""
import functools
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import bare_install
import installation
import steps
from local_mesos import Failure
from steps import ROOT

# OpenSSL must be the system's, which gets security updates and which libcurl uses.
NOT_IN_WHEEL = ("libssl.so.3", "libcrypto.so.3")


def output_of(*command: str | Path) -> str:
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))}: {done.stderr.strip()}")
    return done.stdout.strip()


def own_release() -> str:
    return platform.freedesktop_os_release().get("VERSION_CODENAME", "")


def copy_library_licenses(library: Path, folder: Path) -> None:
    for name, path in re.findall(r"(\S+) => (/\S+)", output_of("ldd", library)):
        if name not in NOT_IN_WHEEL and not re.match(r"lib(c|m|z|gcc_s|stdc\+\+)\.", name):
            package = output_of("dpkg-query", "-S", f"*/{Path(path).resolve().name}").partition(":")[0]
            shutil.copy(f"/usr/share/doc/{package}/copyright", folder / f"LICENSE.{package}")
    notices = (ROOT / "cmake/debian/copyright.in").read_text()
    (folder / "LICENSE.llhttp").write_text(notices[notices.index("Files: llhttp"):])


class Release:
    def __init__(self, work: Path, build: Path | None, output: Path | None, with_tests: bool) -> None:
        if changed := output_of("git", "status", "--porcelain"):
            raise Failure(f"a release is made from a commit; commit or remove these changes:\n{changed}")
        self.version = re.findall(r"project\(cluster VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[0]
        if f'"{self.version}"' not in (ROOT / "include/cluster/version.hpp").read_text():
            raise Failure(f"the headers and bindings do not have version {self.version}; run tools/bindings")
        self.name = f"libcluster-{self.version}"
        self.work = work
        self.given_build = build
        self.output = (output or ROOT / "out" / self.version).resolve()
        self.with_tests = with_tests
        self.cache = installation.Cache(offline=False)

    def make(self, parts: list[str]) -> None:
        self.output.mkdir(parents=True, exist_ok=True)
        if others := [path.name for path in self.files() if self.version not in path.name]:
            raise Failure(f"{self.output} has {others[0]}, which is not of this version; choose another --output")
        checksums = self.output / "SHA256SUMS"
        checksums.unlink(missing_ok=True)
        for part in parts:
            PARTS[part](self)
        checksums.write_text("".join(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n"
                                     for path in self.files()))

    def files(self) -> list[Path]:
        return sorted(path for path in self.output.iterdir() if path.suffix in (".deb", ".gz", ".whl"))

    @functools.cached_property
    def build(self) -> Path:
        if self.given_build is None:
            steps.run("installing what the build needs", "tools/setup", "--build")
            steps.run("configuring", "cmake", "--preset", "package")
            steps.run("building", "cmake", "--build", "--preset", "package")
        build = (self.given_build or ROOT / "build/package").resolve()
        version, _, commit = output_of(build / "apps/cluster/cluster", "--version").split()[-1].partition("+")
        if version != self.version:
            raise Failure(f"{build} has version {version}, not {self.version}; build it again")
        if commit != output_of("git", "rev-parse", "HEAD")[:8]:
            print(f"warning: {build} was built from {commit or 'an unknown commit'}, not from HEAD")
        return build

    @functools.cached_property
    def archive(self) -> Path:
        path = self.work / f"{self.name}.tar.gz"
        output_of("git", "archive", f"--prefix={self.name}/", "--output", path, "HEAD")
        return path

    def unpack_source(self, purpose: str) -> Path:
        shutil.unpack_archive(self.archive, self.work / purpose)
        return self.work / purpose / self.name

    def test_installation(self, script: str) -> None:
        if not self.with_tests:
            return
        said = steps.run(script, "env", f"CLUSTER_RELEASE_FILES={self.output}", sys.executable,
                         f"tests/install/{script}", self.build, ROOT)
        if skipped := re.search(r"skipped ['\"].*", said):
            raise Failure(f"{script} is incomplete: {skipped[0]}")

    def test_on_bare_systems(self, check: Callable[[installation.Cache, str, Path], None], *releases: str) -> None:
        for release in releases if self.with_tests else ():
            check(self.cache, release, self.output)

    def debian(self) -> None:
        steps.run("making the Debian packages", "cpack", "--config", self.build / "CPackConfig.cmake", "-B", self.work)
        for package in self.work.glob("*.deb"):
            shutil.copy(package, self.output)
        self.test_installation("test_packages.py")
        # Debian's releases have different libraries, so packages fit only the one that has built them.
        self.test_on_bare_systems(bare_install.check_debian_packages, own_release())

    def tarball(self) -> None:
        steps.run("making the tarball", "tools/tarball", "--output", self.output, "--build", self.build)
        self.test_installation("test_tarball.py")
        self.test_on_bare_systems(bare_install.check_tarball, *bare_install.RELEASES)

    def wheels(self) -> None:
        tools = self.cache.python(f"auditwheel-{installation.PYTHON}", "auditwheel==6.4.2", "patchelf==0.17.2.4",
                                  interpreter=installation.PYTHON) / "bin"
        library = self.build / "bindings/c/libcluster.so.1"
        bindings = self.unpack_source("wheels") / "bindings"
        copy_library_licenses(library, bindings / "python")
        for package, folder in (("python", self.work), ("python-client", self.output)):
            shutil.copy(ROOT / "LICENSE", bindings / package)
            steps.run(f"making the wheel of bindings/{package}", "env", f"CLUSTER_LIBRARY={library}", tools / "pip",
                      "wheel", "--no-deps", "--wheel-dir", folder, bindings / package)
        steps.run("adding its libraries to the first", "env", f"PATH={tools}:{os.environ['PATH']}", "auditwheel", "repair",
                  "--wheel-dir", self.output, *(f"--exclude={name}" for name in NOT_IN_WHEEL), *self.work.glob("*.whl"))
        self.test_installation("test_pip.py")
        self.test_on_bare_systems(bare_install.check_wheels, *bare_install.RELEASES)

    def source(self) -> None:
        shutil.copy(self.archive, self.output)
        if self.with_tests:
            said = steps.run("tools/test in the source archive", self.unpack_source("source") / "tools/test")
            print(" ", said.splitlines()[-1])

    def conan(self) -> None:
        if self.with_tests:
            conan = ["env", f"CONAN_HOME={self.work}/home", str(self.cache.python("conan", "conan==2.21.0") / "bin/conan")]
            output_of(*conan, "profile", "detect")
            steps.run("conan create", *conan, "create", "--no-remote", "-s", "compiler.cppstd=23",
                      "-c", "tools.cmake.cmaketoolchain:generator=Ninja", self.unpack_source("conan"))


PARTS = {"debian": Release.debian, "tarball": Release.tarball, "wheels": Release.wheels, "conan": Release.conan,
         "source": Release.source}
