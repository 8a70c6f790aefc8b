"""A Compose application of the last release keeps its rows when this build starts and deploys it again."""
from __future__ import annotations

import pathlib
import sys

import installation
import local_mesos
import machines
import upgrade_release
from laptop_account import Laptop, open_laptop, run_with_images
from upgrade_workload import expect

DATABASES = ("unnamed", "named")


def query(laptop: Laptop, database: str, statement: str) -> str:
    return laptop.type(f"cluster exec shop~{database} -- psql -h 127.0.0.1 -U shop -Atqc '{statement}'").strip()


def is_ready(laptop: Laptop) -> bool:
    try:
        return all(query(laptop, database, "select 1") == "1" for database in DATABASES)
    except local_mesos.Failure:
        return False


def add_row(laptop: Laptop, expected: int, deployments: int) -> None:
    local_mesos.until(lambda: is_ready(laptop), 90, "the databases answer")
    for database in DATABASES:
        query(laptop, database, "create table if not exists steps (n int); insert into steps values (1)")
        expect(query(laptop, database, "select count(*) from steps"), str(expected), f"the rows of {database}")
    expect(query(laptop, "named", "select count(*) from seeds"), str(deployments), "the runs of the seed script")


def upgrade(laptop: Laptop, release: str, build: str) -> None:
    laptop.install(release)
    laptop.type("cluster up")
    laptop.type("cluster deploy compose.yaml")
    add_row(laptop, 1, 1)
    laptop.type("cluster down --keep")
    laptop.install(build)
    for rows, command in enumerate(("up", "deploy compose.yaml", "deploy compose.yaml"), start=2):
        laptop.type(f"cluster {command}")
        add_row(laptop, rows, rows - 1)
    laptop.type("cluster down")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    run_with_images(__file__, cache, upgrade_release.build(cache), build)


def main(images: str, release: str, build: str) -> None:
    machines.go_apart()
    for is_root in (False, True):
        with open_laptop("upgrade.yaml", images, is_root) as laptop:
            upgrade(laptop, release, build)


if __name__ == "__main__":
    main(*sys.argv[1:])
