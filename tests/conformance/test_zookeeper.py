"""Tests what clients of Mesos find in ZooKeeper."""
from __future__ import annotations

import json
import re
import tempfile
import unittest

from cases import packed_ip
from client import Message
from clusters import Cluster, main
from harness import until
from zookeeper import Reader, server, why_missing


class ZooKeeperTest(unittest.TestCase):
    @unittest.skipIf(why_missing(), why_missing())
    def test_masters(self) -> None:
        """19."""
        scratch = tempfile.TemporaryDirectory()  # pylint: disable=consider-using-with
        self.addCleanup(scratch.cleanup)
        address = self.enterContext(server(scratch.name, Cluster.own_host()))
        reader = Reader(address)
        self.addCleanup(reader.close)
        cluster = Cluster("--zk", f"zk://{address}/some/mesos", masters=3, agents=0)
        self.addCleanup(cluster.remove)

        def lacks_client() -> bool:
            return "this build has no ZooKeeper client" in cluster.log("master-1")

        def infos() -> list[Message]:
            """Returns what the masters' nodes contain, the lowest number first."""
            names = reader.children("/some/mesos")
            for name in names:
                self.assertRegex(name, r"^json\.info_[0-9]{10}$")
            found = [reader.data(f"/some/mesos/{name}") for name in names]
            return [json.loads(data) for data in found if data is not None]

        def http_of(name: str) -> str:
            return ":".join(map(str, cluster.http(name)))

        def is_first(leader: str) -> bool:
            return [f"{one['address']['ip']}:{one['address']['port']}" for one in infos()[:1]] == [http_of(leader)]
        until(lambda: len(infos()) == 3 or lacks_client(), 60, "all masters are registered")
        if lacks_client():
            self.skipTest("this build has no ZooKeeper client")
        leader = cluster.leader()
        until(lambda: is_first(leader), 60, "the leading master has the lowest number")
        info = infos()[0]
        self.assertEqual(info["pid"], f"master@{http_of(leader)}")
        self.assertEqual((info["ip"], info["port"]), (packed_ip(cluster.http(leader)), info["address"]["port"]))
        self.assertTrue(info["id"] and info["hostname"])
        self.assertTrue(re.fullmatch(r"[0-9]+\.[0-9]+\.[0-9]+", info["version"]))

        cluster.kill(leader)
        until(lambda: cluster.leader() != leader and is_first(cluster.leader()), 60, "the next leader is the first")


if __name__ == "__main__":
    main()
