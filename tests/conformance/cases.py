"""What the files of conformance tests share: each file has one cluster, and each test runs in both formats."""
from __future__ import annotations

import json
import socket
import unittest
from typing import Any

from client import Address, Framework, Message, request
from clusters import Cluster
from harness import until
from messages import JSON, PROTOBUF, Codec


def wait_for_attributes(cluster: Cluster) -> None:
    """Waits until a new cluster's masters can store the attributes of agents. Then each agent registers again, which
    makes earlier offers void."""
    def has_attributes() -> bool:
        agents = cluster.json("agents")
        return bool(agents) and all(agent["attributes"] for agent in agents)
    until(has_attributes, 60, "the agents have attributes")


def packed_ip(address: Address) -> int:
    """Returns the host as `MasterInfo.ip` has it."""
    return int.from_bytes(socket.inet_aton(address[0]), "little")


class Shared:
    """The cluster of a file. Its `setUpModule` and `tearDownModule` start and remove it."""

    cluster: Cluster
    address: Address

    def start(self, **sizes: int) -> None:
        self.cluster = Cluster(**sizes)
        self.address = self.cluster.http("master-1")
        wait_for_attributes(self.cluster)

    def remove(self) -> None:
        self.cluster.remove()


class FormatCase(unittest.TestCase):
    """Derive the tests from this, and then one class for each format (`in_both_formats`)."""

    shared: Shared
    codec: Codec

    def framework(self, info: Message | None = None, **more: Any) -> Framework:
        made = Framework(self.shared.address, self.codec, info, **more)
        self.addCleanup(made.close)
        if made.id:
            self.addCleanup(made.call, "TEARDOWN")
        return made

    def operate(self, kind: str, content: Message) -> None:
        """Makes a call of the operator API. A new cluster answers 503 until it has a leader."""
        body = json.dumps({"type": kind, kind.lower(): content}).encode()
        until(lambda: request(self.shared.address, "POST", "/api/v1", body, "Content-Type: application/json").status
              == 200, 30, f"{kind} succeeds")

    def state(self) -> Any:
        return json.loads(request(self.shared.address, "GET", "/state").body)


def in_both_formats(tests: type[FormatCase]) -> tuple[type[FormatCase], type[FormatCase]]:
    name = tests.__name__.removesuffix("Tests")
    json_case = type(f"{name}JsonTest", (tests,), {"codec": JSON, "__module__": tests.__module__})
    protobuf_case = type(f"{name}ProtobufTest", (tests,), {"codec": PROTOBUF, "__module__": tests.__module__})
    return json_case, protobuf_case


def load(*cases: type[FormatCase]) -> unittest.TestSuite:
    """For `load_tests`: the classes without a format are not run."""
    loader = unittest.TestLoader()
    return unittest.TestSuite(loader.loadTestsFromTestCase(case) for case in cases)


def cpus_of(offer: Message) -> float:
    amounts: dict[str, float] = {one["name"]: one["scalar"]["value"] for one in offer["resources"] if "scalar" in one}
    return amounts.get("cpus", 0.0)
