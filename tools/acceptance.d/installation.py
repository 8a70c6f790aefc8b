"""Installs clients with their own package managers into a cache outside of the source tree."""
from __future__ import annotations

import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

PYTHON = "python3.15"  # The one that our Python packages require. Other systems' clients use Debian's.


class Missing(Exception):
    """A client or tool is not there, so nothing can be said about it."""


def require(**programs: str) -> None:
    """`programs` has the Debian package of each."""
    if missing := [package for program, package in programs.items() if shutil.which(program) is None]:
        raise Missing(f"install the Debian packages {' '.join(missing)}")


class Cache:
    def __init__(self, offline: bool, seconds_max: float | None = None) -> None:
        self.seconds_max = seconds_max
        self.offline = offline
        default = pathlib.Path.home() / ".cache/cluster-acceptance"
        self.path = pathlib.Path(os.environ.get("CLUSTER_ACCEPTANCE_CACHE", default))

    def _run(self, *command: str, cwd: pathlib.Path | None = None, env: dict[str, str] | None = None) -> None:
        if self.offline:
            raise Missing(f"--offline, and this was not run before: {' '.join(command)}")
        if shutil.which(command[0]) is None and not pathlib.Path(command[0]).exists():
            raise Missing(f"there is no {command[0]}")
        print(f"installing: {' '.join(command)}", flush=True)
        try:
            done = subprocess.run(command, cwd=cwd, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, timeout=self.seconds_max, check=False)
        except subprocess.TimeoutExpired as error:
            raise Missing(str(error)) from error
        if done.returncode != 0:
            raise Missing(f"{' '.join(command)}: exit code {done.returncode}\n{done.stdout[-2000:]}")

    def debian(self, package: str) -> pathlib.Path:
        """Returns a folder with the files of a package. It is not installed, so it starts no server."""
        path = self.path / f"debian-{package}"
        if not path.exists():
            self.path.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=self.path) as name:
                folder = pathlib.Path(name)
                self._run("apt-get", "-q", "download", package, cwd=folder)
                self._run("dpkg", "-x", next(folder.glob("*.deb")).name, "files", cwd=folder)
                (folder / "files").rename(path)
        return path

    def python(self, name: str, *packages: str, debian: tuple[str, ...] = (),
               interpreter: str = "/usr/bin/python3") -> pathlib.Path:
        """Returns a virtual environment with the packages. `debian` names Debian's packages of modules
        that PyPI has only as sources which do not compile."""
        environment = self.path / name
        done = environment / "complete"
        if done.exists():
            return environment
        shutil.rmtree(environment, ignore_errors=True)
        self.path.mkdir(parents=True, exist_ok=True)
        self._run(interpreter, "-m", "venv", str(environment))
        modules = next((environment / "lib").glob("python3*")) / "site-packages"
        for package in debian:
            shutil.copytree(self.debian(package) / "usr/lib/python3/dist-packages", modules, dirs_exist_ok=True)
        self._run(str(environment / "bin/pip"), "install", "-q", "--disable-pip-version-check", *packages)
        done.touch()
        return environment

    def own_python(self, name: str, *packages: str) -> pathlib.Path:
        """Returns the interpreter of an environment that can import pylibcluster, and has these packages too."""
        return self.python(f"{name}-{PYTHON}", "cffi", *packages, interpreter=PYTHON) / "bin/python"

    def test_python(self) -> pathlib.Path:
        """Returns the interpreter that runs the tests of pylibcluster."""
        return self.own_python("tests", "pytest")

    def function_packages(self) -> pathlib.Path:
        """Returns a folder with the optional packages that some of those tests add to the path."""
        return next((self.python(f"functions-{PYTHON}", "numpy", "cloudpickle", interpreter=PYTHON) / "lib").glob("*/site-packages"))

    def python_source(self, environment: pathlib.Path, package: str, version: str) -> pathlib.Path:
        """Returns the unpacked source distribution of a package of PyPI."""
        path = environment / f"{package}-{version}"
        if not (path / "complete").exists():
            self._run(str(environment / "bin/pip"), "download", "-q", "--no-deps", "--no-binary", package,
                      f"{package}=={version}", cwd=environment)
            self._run("tar", "xf", f"{path}.tar.gz", "--no-same-owner", cwd=environment)
            (path / "complete").touch()
        return path

    def conda(self, name: str, *packages: str) -> pathlib.Path:
        """Returns an environment with packages of conda-forge."""
        environment = self.path / name
        done = environment / "complete"
        if not done.exists():
            shutil.rmtree(environment, ignore_errors=True)
            self._run("micromamba", "create", "-q", "-y", "-p", str(environment), "-c", "conda-forge", *packages)
            done.touch()
        return environment

    def old_python(self, name: str, version: str, *packages: str) -> pathlib.Path:
        """Returns an environment with that version of Python from conda-forge, and packages of PyPI."""
        environment = self.conda(name, f"python={version}", "pip")
        done = environment / "packages-complete"
        if not done.exists():
            self._run(str(environment / "bin/python"), "-m", "pip", "install", "-q", "--disable-pip-version-check",
                      "--prefer-binary", *packages)
            done.touch()
        return environment

    def kernel(self) -> pathlib.Path:
        """Returns a Linux kernel for virtual machines. Its package is unpacked, not installed."""
        path = self.path / "vmlinuz"
        if path.exists():
            return path
        if self.offline or shutil.which("apt-cache") is None:
            raise Missing(f"there is no {path}, which tools/setup downloads with apt-get")
        architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
        # The metapackages of Debian and of Ubuntu depend on the current kernel.
        depends = subprocess.run(["apt-cache", "depends", f"linux-image-cloud-{architecture}", "linux-image-virtual"],
                                 capture_output=True, text=True, check=False).stdout
        package = re.search(r"linux-image-\d[\w.+-]+", depends)
        if package is None:
            raise Missing("apt knows no kernel package: run apt-get update")
        self.path.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.path) as name:
            folder = pathlib.Path(name)
            self._run("apt-get", "-q", "download", package[0], cwd=folder)
            self._run("dpkg", "-x", next(folder.glob("*.deb")).name, "files", cwd=folder)
            for image in folder.glob("files/boot/vmlinuz-*"):
                return image.replace(path)
        raise Missing(f"{package[0]} contains no kernel")

    def jar(self, artifact: str) -> pathlib.Path:
        """Returns a file of Maven's local repository: "GROUP:NAME:VERSION:jar[:CLASSIFIER]", or with "zip"."""
        group, name, version, ending, *classifier = artifact.split(":")
        file = "-".join([name, version, *classifier]) + f".{ending}"
        path = pathlib.Path.home() / ".m2/repository" / group.replace(".", "/") / name / version / file
        if not path.exists():
            self._run("mvn", "-q", "-B", "dependency:get", "-Dtransitive=false", f"-Dartifact={artifact}")
        return path

    def jars(self, folder: str, *artifacts: str) -> pathlib.Path:
        """Returns a folder of the cache with the jars "GROUP:NAME:VERSION" and all that they need."""
        path = self.path / folder
        done = path / "complete"
        if done.exists():
            return path
        shutil.rmtree(path, ignore_errors=True)
        path.mkdir(parents=True)
        names = "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
        needed = "".join(f"<dependency>{names.format(*one.split(':'))}</dependency>" for one in artifacts)
        (path / "pom.xml").write_text(f"<project><modelVersion>4.0.0</modelVersion>{names.format('a', 'a', '1')}"
                                      f"<dependencies>{needed}</dependencies></project>")
        self._run("mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory=.",
                  cwd=path)
        done.touch()
        return path

    def unzipped(self, artifact: str) -> pathlib.Path:
        """Returns the folder NAME-VERSION of Maven's archive "GROUP:NAME:VERSION:zip"."""
        path = self.path / "-".join(artifact.split(":")[1:3])
        if not (path / "complete").exists():
            self.path.mkdir(parents=True, exist_ok=True)
            self._run("unzip", "-q", "-o", str(self.jar(artifact)), "-d", str(self.path))
            self._run("chmod", "-R", "a+rX", str(path))  # For servers that are not root.
            (path / "complete").touch()
        return path

    def go(self, name: str, modules: list[str], programs: list[str]) -> pathlib.Path:
        """Returns a folder with the programs of Go modules."""
        folder = self.path / name
        if all((folder / "bin" / pathlib.Path(program).name).exists() for program in programs):
            return folder / "bin"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        go = shutil.which("go") or "/usr/local/go/bin/go"
        environment = dict(os.environ, GOFLAGS="-mod=mod")
        self._run(go, "mod", "init", "acceptance", cwd=folder, env=environment)
        self._run(go, "get", *modules, cwd=folder, env=environment)
        for program in programs:
            self._run(go, "build", "-o", f"bin/{pathlib.Path(program).name}", program, cwd=folder, env=environment)
        return folder / "bin"

    def go_program(self, source: pathlib.Path) -> pathlib.Path:
        """Returns the program of a folder of this tree, built with the modules that its go.sum pins."""
        digest = hashlib.sha256(b"".join(file.read_bytes() for file in sorted(source.iterdir()))).hexdigest()
        program = self.path.resolve() / f"{source.name}-{digest[:12]}"
        if not program.exists():
            self._run(shutil.which("go") or "/usr/local/go/bin/go", "build", "-buildvcs=false", "-o", str(program), cwd=source)
        return program
