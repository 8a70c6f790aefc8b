"""A Compose application of the last release keeps its rows and files when this build starts and deploys it again."""
from __future__ import annotations

import json
import pathlib
import sys

import installation
import local_mesos
import machines
import upgrade_release
from laptop_account import Laptop, open_laptop, run_with_images
from upgrade_workload import expect

DATABASES = ("unnamed", "named")
FILE_KEEPERS = {"writer": "0", "reader": "999", "covered": "0"}  # Services and their users.


def query(laptop: Laptop, database: str, statement: str) -> str:
    return laptop.type(f"cluster exec shop~{database} -- psql -h 127.0.0.1 -U shop -Atqc '{statement}'").strip()


def is_ready(laptop: Laptop) -> bool:
    try:
        for service in FILE_KEEPERS:
            laptop.type(f"cluster exec shop~{service} -- id")
        return all(query(laptop, database, "select 1") == "1" for database in DATABASES)
    except local_mesos.Failure:
        return False


def add_row(laptop: Laptop, expected: int, deployments: int) -> None:
    local_mesos.until(lambda: is_ready(laptop), 90, "the services answer")
    for database in DATABASES:
        query(laptop, database, "create table if not exists steps (n int); insert into steps values (1)")
        expect(query(laptop, database, "select count(*) from steps"), str(expected), f"the rows of {database}")
    expect(query(laptop, "named", "select count(*) from seeds"), str(deployments), "the runs of the seed script")


def add_file(laptop: Laptop, count: int) -> None:
    """Each container gets another file outside its volumes, and still owns the earlier ones."""
    for service, user in FILE_KEEPERS.items():
        owners = laptop.type(f"cluster exec shop~{service} -- sh -c ': >/tmp/step{count}; busybox stat -c %u /tmp/step*'")
        expect(owners.split(), [user] * count, f"the owners of the files of {service}")


def versions(laptop: Laptop) -> list[int]:
    return [len(json.loads(laptop.type(f"cluster versions --json shop~{service}"))) for service in FILE_KEEPERS]


def upgrade(laptop: Laptop, release: str, build: str) -> None:
    laptop.install(release)
    laptop.type("cluster up")
    laptop.type("cluster deploy compose.yaml")
    add_row(laptop, 1, 1)
    add_file(laptop, 1)
    released = versions(laptop)
    laptop.type("cluster down --keep")
    laptop.install(build)
    for rows, command in enumerate(("up", "deploy compose.yaml", "deploy compose.yaml"), start=2):
        laptop.type(f"cluster {command}")
        add_row(laptop, rows, rows - 1)
        add_file(laptop, rows)
    added = [after - before for before, after in zip(released, versions(laptop), strict=True)]
    expect(added, [0, 0, 1], "the versions that the upgrade has added")
    laptop.type("cluster down --yes")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    run_with_images(__file__, cache, upgrade_release.build(cache), build)


def main(images: str, release: str, build: str) -> None:
    machines.go_apart()
    for is_root in (False, True):
        with open_laptop("upgrade.yaml", images, is_root) as laptop:
            upgrade(laptop, release, build)


if __name__ == "__main__":
    main(*sys.argv[1:])
