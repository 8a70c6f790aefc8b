#!/usr/bin/env python3
"""Compares `cluster run` with `podman run --rm` (runc) for `true` in a cached image. Run it as root.

The two take turns, as root and as an ordinary user, with the machine's network and with a private one.
"""
from __future__ import annotations

import argparse
import contextlib
import functools
import json
import os
import pathlib
import statistics
import sys
import time
from typing import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/system"))

import harness  # noqa: E402
import namespaces  # noqa: E402
import ordinary_user  # noqa: E402
import podman  # noqa: E402
import probe_image  # noqa: E402

DOCKER_MODEL = ("init=false", "own_system_files=true", "new_privileges=true", "hostname_suffix=task", "cpu_burst=true")
# Our setting and podman's option, as a Compose file would choose them.
NETWORKS = {"host": ("host_users=true", "--network=host"), "private": ("network.mode=cluster", "--network=private")}


def milliseconds(run: Callable[[], object]) -> float:
    began = time.monotonic()
    run()
    return (time.monotonic() - began) * 1000


def compare(user: ordinary_user.OrdinaryUser | None, image: str, runs: int) -> None:
    with contextlib.ExitStack() as stack:
        reference = podman.Podman(user)
        stack.callback(reference.remove)
        pulled = reference.pull(image)
        size = ("--masters", "1", "--agents", "1")
        cluster = ordinary_user.UserCluster(user, *size) if user else harness.Cluster(*size)
        stack.callback(cluster.remove)
        for network, (setting, option) in NETWORKS.items():
            settings = [f"--set={one}" for one in (*DOCKER_MODEL, setting)]
            both = (functools.partial(cluster, "run", "--image", image, *settings, "--", "true", check=True),
                    functools.partial(reference, "run", "--rm", "--image-volume=ignore", option, pulled, "true"))
            rounds = [[milliseconds(run) for run in both] for _ in range(runs + 1)]
            # The first round fills the caches.
            ours, theirs = (statistics.median(times[side] for times in rounds[1:]) for side in (0, 1))
            print(json.dumps({"bench": "container", "user": "rootless" if user else "root", "network": network,
                              "ms": round(ours), "podman_ms": round(theirs)}), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=pathlib.Path, default=ROOT / "build/release/apps/cluster/cluster")
    parser.add_argument("--runs", type=int, default=15)
    options = parser.parse_args()
    if not os.environ.get(namespaces.INSIDE):
        os.environ[namespaces.INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--net", sys.executable, *sys.argv])
    namespaces.command("mount", "-t", "tmpfs", "tmpfs", "/run")
    harness.PROGRAM = str(options.program.resolve())
    image = probe_image.write_probe_image(ordinary_user.prepare_machine() + "/image")
    for user in (None, ordinary_user.OrdinaryUser()):
        compare(user, image, options.runs)


if __name__ == "__main__":
    main()
