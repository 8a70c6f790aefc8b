"""Apache Cassandra: three nodes, and a table with three copies that is written and read by majorities."""
from __future__ import annotations

import pathlib

import installation
import story
import writer

VERSION = "5.0.5"
# Three nodes on one machine hear of each other at once.
SHORT_WAITS = "-Dcassandra.ring_delay_ms=5000 -Dcassandra.skip_wait_for_gossip_to_settle=2"


class Client:
    def __init__(self) -> None:
        import cassandra.cluster  # type: ignore[import]
        majority = cassandra.cluster.ExecutionProfile(consistency_level=cassandra.ConsistencyLevel.QUORUM)
        self.cluster = cassandra.cluster.Cluster(
            ["cassandra"], protocol_version=5, schema_metadata_enabled=False,
            execution_profiles={cassandra.cluster.EXEC_PROFILE_DEFAULT: majority})
        self.session = self.cluster.connect()

    def create(self) -> None:
        self.session.execute("create keyspace if not exists acceptance with replication = "
                             "{'class': 'SimpleStrategy', 'replication_factor': 3}")
        self.session.execute("create table if not exists acceptance.numbers (number int primary key)")

    def write(self, number: int) -> None:
        self.session.execute("insert into acceptance.numbers (number) values (%s)", [number])

    def read(self) -> list[int]:
        return [row.number for row in self.session.execute("select number from acceptance.numbers")]

    def close(self) -> None:
        self.cluster.shutdown()


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(java="default-jdk-headless")
    jars = cache.jars(f"cassandra-{VERSION}/lib", f"org.apache.cassandra:cassandra-all:{VERSION}")
    python = cache.python("cassandra-client", "cassandra-driver==3.29.2")
    parameters = {"home": story.visible(cache, jars.parent),
                  "java_options": f"-Xmx512m {story.SMALL_JAVA} {SHORT_WAITS}"}
    story.run(story.System(f"Cassandra {VERSION}", {"cassandra.toml": parameters}, [f"{python}/bin/python", __file__]),
              build, cache)


if __name__ == "__main__":
    writer.main(Client)
