"""PostgreSQL of Debian: a primary with two standbys."""
from __future__ import annotations

import contextlib
import pathlib
import typing

import installation
import local_mesos
import shop_images
import story
import writer

PASSWORD = "acceptance"


def connect(index: int) -> typing.Any:
    import psycopg2  # type: ignore[import]
    connection = psycopg2.connect(host=f"postgres-{index}.postgres", user="postgres", password=PASSWORD,
                                  connect_timeout=5)
    connection.autocommit = True
    return connection


class Client:
    def __init__(self) -> None:
        self.primary = connect(0)

    def create(self) -> None:
        self.primary.cursor().execute("create table if not exists numbers (number integer)")

    def write(self, number: int) -> None:
        self.primary.cursor().execute("insert into numbers values (%s)", [number])

    def read(self) -> set[int]:
        primary = self.primary.cursor()
        primary.execute("select pg_current_wal_flush_lsn()")
        position = primary.fetchone()
        copies = []
        for index in range(story.INSTANCES):
            with contextlib.closing(connect(index)) as connection:
                cursor = connection.cursor()
                cursor.execute("select pg_is_in_recovery() and pg_last_wal_replay_lsn() < %s", position)
                if cursor.fetchone()[0]:
                    raise OSError(f"standby {index} is behind")
                cursor.execute("select number from numbers")
                copies.append({row[0] for row in cursor})
        return set.intersection(*copies)

    def close(self) -> None:
        self.primary.close()


def tool(name: str) -> str:
    return str(shop_images.POSTGRES / "bin" / name)


def query(test: story.Story, index: int, sql: str) -> list[str]:
    return test.operator.run("exec", f"postgres.{index}", "--", tool("psql"), "-XAtc", sql).split()


def common_rows(test: story.Story) -> list[int]:
    """Waits until all instances have the same rows, and returns them."""
    def if_equal() -> list[str]:
        copies = [query(test, index, "select number from numbers order by 1") for index in range(story.INSTANCES)]
        if any(copy != copies[0] for copy in copies):
            raise OSError(f"the instances have {[len(copy) for copy in copies]} rows")
        return copies[0]
    return [int(row) for row in local_mesos.until(if_equal, 60, "all instances have the same rows")]


def check_restore(test: story.Story, title: str, backup: list[str], restore: list[str]) -> None:
    """Backs up and restores while the client stays connected and writes."""
    query(test, 0, "truncate numbers")
    with test.writing():
        acknowledged = test.writes.acknowledged
        saved = set(acknowledged)
        test.operator.run("volumes", "backup", *backup)
        test.writes.expect_more("the backup")
        pause = test.writes.longest_pause
        undone = acknowledged[-1]
        old = [test.instance(index) for index in range(story.INSTANCES)]
        test.operator.run("volumes", "restore", *restore)
        for one in old if "--force" in restore else []:
            test.expect_successor(one, one["hostname"])
        restored_at = len(acknowledged)
        test.writes.expect_more("the restore")
    rows = common_rows(test)
    if lost := sorted((saved | set(acknowledged[restored_at + 1:])) - set(rows)):
        raise local_mesos.Failure(f"{title}: acknowledged writes are lost: {lost[:10]}")
    if undone in rows or any(rows.count(number) > 1 for number in saved):
        raise local_mesos.Failure(f"{title}: the restore has not replaced the table: {rows}")
    test.expect_one_writer()
    print(f"{title} under writes, longest pause {pause:.1f} s: after the restore, all {story.INSTANCES} instances "
          f"have the same {len(rows)} rows", flush=True)


def check_backups(test: story.Story) -> None:
    folder = f"{test.cluster.directory}/backups"
    pathlib.Path(folder).mkdir()
    check_restore(test, "a backup of all volumes", ["--snapshot", "postgres", folder], ["--force", "postgres", folder])
    check_restore(test, "a dump of the primary",
                  ["postgres.0", folder, "--", tool("pg_dump"), "--format=custom", "postgres"],
                  ["postgres.0", folder, "--", tool("pg_restore"), "--clean", "--if-exists", "--single-transaction",
                   "--dbname=postgres"])


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(**{str(shop_images.POSTGRES / "bin/postgres"): "postgresql-15"})
    python = cache.python("postgres-client", "psycopg2-binary==2.9.10")
    story.run(story.System("PostgreSQL 15", {"postgres.toml": {}}, [f"{python}/bin/python", __file__],
                           vital="postgres", secrets={"postgres/password": PASSWORD},
                           found="read back from the primary and from both standbys", epilogue=check_backups),
              build, cache)


if __name__ == "__main__":
    writer.main(Client)
