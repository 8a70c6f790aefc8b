"""A new account with a Compose project in its home, for runs that type what a laptop's user types."""
from __future__ import annotations

import contextlib
import importlib
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from typing import Any, Iterator

import compose_shop
import installation
import local_mesos
import machines
import shop_images
import steps


class Laptop:
    def __init__(self, compose_file: str, images: str, is_root: bool) -> None:
        sys.path.append(str(steps.ROOT / "tests/system"))
        self.user = importlib.import_module("ordinary_user").OrdinaryUser()
        self.home = pathlib.Path(self.user.home)
        project = self.home / "shop"
        for directory in (project, self.home / "bin"):
            directory.mkdir()
        if compose_file:
            shutil.copy(shop_images.SHOP / compose_file, project / "compose.yaml")
            (project / ".env").write_text(f"IMAGES={images}\n")
        environment = {"HOME": str(self.home), "PATH": f"{self.home}/bin:/usr/bin:/bin"}  # Debian gives users no sbin.
        if is_root:
            os.chown(self.home, 0, 0)
            environment["PATH"] += ":/usr/sbin"
            environment["CLUSTER_DIR"] = f"{self.home}/cluster"
        else:
            self.user.give(self.home)
            environment |= {name: self.user.environment[name] for name in ("USER", "XDG_RUNTIME_DIR")}
        self.options: dict[str, Any] = {**({} if is_root else self.user.options), "cwd": project, "env": environment}

    def install(self, build: str) -> None:
        for program in ("cluster", "cluster-supervisor"):
            copy = shutil.copy(f"{build}/apps/cluster/{program}", self.home / "bin")
            shutil.chown(copy, self.home.stat().st_uid)

    def type(self, command: str) -> str:
        done = subprocess.run(shlex.split(command), timeout=300, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, check=False, **self.options)
        print(f"$ {command}\n{done.stdout}{done.stderr}", end="", flush=True)
        if done.returncode != 0:
            raise local_mesos.Failure(f"{command}: exit code {done.returncode}")
        return str(done.stdout)


@contextlib.contextmanager
def open_laptop(compose_file: str = "", images: str = "", is_root: bool = False) -> Iterator[Laptop]:
    """Ends the account's processes afterwards. After a failure, it prints their logs and exits."""
    signal.signal(signal.SIGTERM, compose_shop.end)
    laptop = Laptop(compose_file, images, is_root)
    try:
        yield laptop
    except local_mesos.Failure as failure:
        local_mesos.show_logs(str(laptop.home))
        sys.exit(str(failure))
    finally:
        local_mesos.kill_all_below(str(laptop.home))


def run_with_images(program: str, cache: installation.Cache, *builds: pathlib.Path) -> None:
    """Runs a Python program in namespaces of its own. It gets the prefix of the shop's images, and the builds."""
    shop_images.check_packages()
    if os.geteuid() != 0:
        raise installation.Missing("only root can create the user")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        os.chmod(directory, 0o711)
        machines.run_apart(program, shop_images.make(pathlib.Path(directory), cache), *map(str, builds))
