"""An ordinary user runs the README's commands on a Compose application with nginx, PostgreSQL and Redis."""
from __future__ import annotations

import importlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

import compose_shop
import installation
import local_mesos
import machines
import shop_images
import steps

URL = "http://127.0.0.1:8080"


class Laptop:
    """A new account with the program, and a Compose project in its home."""

    def __init__(self, build: pathlib.Path, images: str) -> None:
        sys.path.append(str(steps.ROOT / "tests/system"))
        self.user = importlib.import_module("ordinary_user").OrdinaryUser()
        self.home = pathlib.Path(self.user.home)
        self.project = self.home / "shop"
        for directory in (self.project, self.home / "bin"):
            directory.mkdir()
        for program in ("cluster", "cluster-supervisor"):
            shutil.copy(build / "apps/cluster" / program, self.home / "bin")
        shutil.copy(shop_images.SHOP / "laptop.yaml", self.project / "compose.yaml")
        (self.project / ".env").write_text(f"IMAGES={images}\n")
        self.user.give(self.home)
        self.environment = {name: self.user.environment[name] for name in ("HOME", "USER", "XDG_RUNTIME_DIR")}
        self.environment["PATH"] = f"{self.home}/bin:/usr/bin:/bin"  # Debian gives users no sbin.

    def type(self, command: str) -> str:
        done = self.user.run(*command.split(), timeout=300, cwd=self.project, env=self.environment,
                             stdin=subprocess.DEVNULL)
        print(f"$ {command}\n{done.stdout}{done.stderr}", end="", flush=True)
        if done.returncode != 0:
            raise local_mesos.Failure(f"{command}: exit code {done.returncode}")
        return str(done.stdout)

    def database_processes(self) -> list[int]:
        server = self.user.first_subuid + int(shop_images.UID) - 1
        found = subprocess.run(["pgrep", "-u", str(server), "-x", "postgres"], capture_output=True, check=False)
        own = set(local_mesos.processes_below(str(self.home)))
        return [pid for pid in map(int, found.stdout.split()) if parent_of(pid) in own]


def parent_of(pid: int) -> int:
    """Returns 0 for a process that has ended."""
    return int(subprocess.run(["ps", "-o", "ppid=", str(pid)], capture_output=True, check=False).stdout or 0)


def use(laptop: Laptop) -> None:
    laptop.type("cluster up")
    if "hello" not in laptop.type("cluster run -- echo hello"):
        raise local_mesos.Failure("the task has printed nothing")
    laptop.type("cluster deploy compose.yaml")
    customer = compose_shop.Customer("shop", URL)
    local_mesos.until(lambda: customer.request("GET", "/health"), 60, "the shop answers")
    customer.start()
    customer.expect_more("after the deployment")

    server, = local_mesos.until(laptop.database_processes, 10, "PostgreSQL runs with a subordinate id")
    os.kill(server, signal.SIGKILL)
    customer.expect_more("after a crash of the database")
    laptop.type("cluster down --keep")
    laptop.type("cluster up")
    customer.expect_more("after `down --keep` and `up`")
    customer.is_done = True
    customer.join()
    customer.expect_own_orders()

    laptop.type("cluster down")
    if left := [path for path in laptop.home.rglob("*") if path.lstat().st_uid != laptop.user.uid]:
        raise local_mesos.Failure(f"`cluster down` has left files that the user cannot delete: {left[:5]}")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    shop_images.check_packages()
    if os.geteuid() != 0:
        raise installation.Missing("only root can create the user")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        os.chmod(directory, 0o711)
        machines.run_apart(__file__, str(build), shop_images.make(pathlib.Path(directory), cache))


def main() -> int:
    signal.signal(signal.SIGTERM, compose_shop.end)
    machines.go_apart()
    laptop = Laptop(pathlib.Path(sys.argv[1]), sys.argv[2])
    try:
        use(laptop)
    except local_mesos.Failure as failure:
        local_mesos.show_logs(str(laptop.home))
        print(failure, flush=True)
        return 1
    finally:
        local_mesos.kill_all_below(str(laptop.home))
    return 0


if __name__ == "__main__":
    sys.exit(main())
