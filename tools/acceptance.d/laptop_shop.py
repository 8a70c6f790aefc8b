"""An ordinary user runs the README's commands on a Compose application with nginx, PostgreSQL and Redis."""
from __future__ import annotations

import os
import pathlib
import signal
import subprocess
import sys

import compose_shop
import installation
import local_mesos
import machines
import shop_images
from laptop_account import Laptop, open_laptop, run_with_images

URL = "http://127.0.0.1:8080"


def database_processes(laptop: Laptop) -> list[int]:
    server = laptop.user.first_subuid + int(shop_images.UID) - 1
    found = subprocess.run(["pgrep", "-u", str(server), "-x", "postgres"], capture_output=True, check=False)
    own = set(local_mesos.processes_below(str(laptop.home)))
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

    server, = local_mesos.until(lambda: database_processes(laptop), 10, "PostgreSQL runs with a subordinate id")
    os.kill(server, signal.SIGKILL)
    customer.expect_more("after a crash of the database")
    laptop.type("cluster down --keep")
    laptop.type("cluster up")
    customer.expect_more("after `down --keep` and `up`")
    customer.is_done = True
    customer.join()
    customer.expect_own_orders()

    laptop.type("cluster down --yes")
    if left := [path for path in laptop.home.rglob("*") if path.lstat().st_uid != laptop.user.uid]:
        raise local_mesos.Failure(f"`cluster down` has left files that the user cannot delete: {left[:5]}")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    run_with_images(__file__, cache, build)


def main(images: str, build: str) -> None:
    machines.go_apart()
    with open_laptop("laptop.yaml", images) as laptop:
        laptop.install(build)
        use(laptop)


if __name__ == "__main__":
    main(*sys.argv[1:])
