#!/usr/bin/env python3
"""Compares this version with what tools/golden has recorded from the last release."""
import os
import unittest
from pathlib import Path
from typing import Any

import interfaces
import samples
import scenario
from comparison import RECORDED, differences, load
from interfaces import ROOT

PROGRAM = Path(os.environ["CLUSTER_PROGRAM"])
HAS_ADAPTERS = os.environ.get("CLUSTER_HAS_ADAPTERS") != "0"
ACCEPTED = (RECORDED.parent / "accepted.txt").read_text().splitlines()


class GoldenTest(unittest.TestCase):
    def compare(self, released: Any, current: Any) -> None:
        if found := [line for line in differences(released, current) if line not in ACCEPTED]:
            self.fail("\n".join(["differences from the last release (see docs/internals/extending.md):", *found]))


class Samples(GoldenTest):
    @staticmethod
    def supported(name: str) -> dict[str, Any]:
        return {key: value for key, value in load(name).items()
                if (HAS_ADAPTERS or "marathon/" not in key) and f"{key}: is missing" not in ACCEPTED}

    def test_the_same_values_are_encoded_as_before(self) -> None:
        self.compare(self.supported("samples"), samples.values_of(samples.run(os.environ["GOLDEN_WRITE"]), ROOT))

    def test_released_bytes_are_decoded_without_loss(self) -> None:
        encodings, values = self.supported("encodings"), load("samples")
        rewritten = samples.run(os.environ["GOLDEN_REWRITE"], samples.unpacked(encodings))
        self.compare({key: values[key] for key in encodings}, samples.values_of(rewritten, ROOT))

    def test_a_receipt_of_the_release_recognizes_its_request(self) -> None:
        normalized = {"changeAgent/2", "changeBooking", "changeProject", "changeService", "deploy", "putUploadChunk",
                      "rerunJob", "setQuota", "setSecret", "submitJob"}  # These samples have fields that no receipt covers.
        requests = [("receipt", name, data) for kind, name, data in samples.unpacked(self.supported("encodings"))
                    if kind == "admin" and name not in normalized]
        hashed = samples.run(os.environ["GOLDEN_REWRITE"], requests)
        self.assertEqual([name for _, name, _ in set(requests) - set(hashed)], [], "see encode_for_receipt")

    def test_each_released_message_has_a_sample(self) -> None:
        layouts = load("capnp_layouts")
        kinds = {f"{kind} {name}" for kind, root in samples.ROOTS.items() if kind != "task"
                 for name in layouts[".".join([*root, "union"])] if name != "none"}
        self.assertEqual(kinds - load("encodings").keys(), set())

    def test_only_added_members_are_no_difference(self) -> None:
        self.assertFalse(list(differences({"a": [{"b": 1}]}, {"a": [{"b": 1, "c": 2}], "d": 3})))
        for changed in ([], [{}], [{"b": 2}], [{"b": 1.0}], [{"b": True}], [{"b": 1}, {"b": 1}], None):
            self.assertEqual(len(list(differences({"a": [{"b": 1}]}, {"a": changed}))), 1, changed)


class Interfaces(GoldenTest):
    def test_c_abi(self) -> None:
        self.compare(load("c_abi"), interfaces.c_abi(ROOT))

    def test_capnp_layouts(self) -> None:
        self.compare(load("capnp_layouts"), interfaces.capnp_layouts(ROOT))

    @unittest.skipUnless(HAS_ADAPTERS, "the release was built with the adapters")
    def test_command_line(self) -> None:
        self.compare(load("command_line"), interfaces.command_line(PROGRAM))

    def test_openapi(self) -> None:
        self.compare(load("openapi"), interfaces.openapi(PROGRAM))


class Outputs(GoldenTest):
    def test_commands_and_routes_respond_as_before(self) -> None:
        self.compare(load("outputs"), scenario.outputs())


if __name__ == "__main__":
    unittest.main()
