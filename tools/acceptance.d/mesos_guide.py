"""Types the commands of docs/start/from-mesos.md on bare machines, and compares their output with the page."""
from __future__ import annotations

import contextlib
import importlib
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

import bare_machines
import guide_machines
import installation
import local_mesos
import manual_setup
import spark
import steps

SERVERS = ("first", "second", "third")


def follow(network: bare_machines.Network) -> None:
    """The first line of each block names the machines on which it runs."""
    sys.path.append(str(steps.ROOT / "tests/system"))
    pages, checks = importlib.import_module("tutorial_pages"), unittest.TestCase()
    reader = manual_setup.Reader()
    for block, shown in pages.steps_of(checks, guide_machines.GUIDE.read_text(encoding="utf-8")):
        where, commands = block.split("\n", 1)
        names = re.findall("|".join(network), where)
        checks.assertTrue(names, f"this block names no machine:\n{block}")
        for name in names:
            print(f"{name}$ {commands}", end="", flush=True)
            pages.compare(checks, commands, shown, reader.type(network[name], commands))


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(curl="curl", java="default-jre-headless")
    home = spark.install(cache)
    guide_machines.go_apart()
    guide_machines.install(home, "spark")
    guide_machines.install_libmesos(build)
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="cluster-acceptance-"))
        network = stack.enter_context(bare_machines.Network(pathlib.Path(directory), build / "apps/cluster/cluster"))
        servers = [network[name] for name in SERVERS]
        guide_machines.prepare(servers)
        shutil.copy("/etc/hosts", network["laptop"].disk / "hosts")
        for server in servers:
            server.uncover_cgroups()
        try:
            follow(network)
        except AssertionError as error:
            raise local_mesos.Failure(str(error)) from error
