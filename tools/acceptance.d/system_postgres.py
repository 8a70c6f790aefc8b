"""PostgreSQL of Debian: a primary with two standbys."""
from __future__ import annotations

import contextlib
import pathlib
import typing

import installation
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


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(**{str(shop_images.POSTGRES / "bin/postgres"): "postgresql-15"})
    python = cache.python("postgres-client", "psycopg2-binary==2.9.10")
    story.run(story.System("PostgreSQL 15", {"postgres.toml": {}}, [f"{python}/bin/python", __file__],
                           vital="postgres", secrets={"postgres/password": PASSWORD},
                           found="read back from the primary and from both standbys"), build, cache)


if __name__ == "__main__":
    writer.main(Client)
