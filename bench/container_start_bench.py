#!/usr/bin/env python3
"""Compares `cluster run` with `podman run --rm` (runc) for `true` in a cached image. Run it as root.

The two take turns, as root and as an ordinary user, with the machine's network and with a private one.
With --confined, it compares plain and confined tasks without an image instead.
"""
from __future__ import annotations

import argparse
import contextlib
import functools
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
# A confined task always has a network of its own, so each network is also measured alone.
ISOLATIONS: dict[str, list[str]] = {"plain": []}
for network in ("none", "cluster", "bridge"):
    ISOLATIONS[network] = [f"--network={network}"]
    ISOLATIONS[f"{network}, confined"] = [f"--network={network}", "--set=confined=true"]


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
            print(f"{'rootless' if user else 'root':9}{network:8}{ours:8.0f} ms{theirs:8.0f} ms{ours / theirs:7.2f}",
                  flush=True)


def compare_isolations(runs: int) -> None:
    """Measures the time from the call of `cluster run` until the task's command reads the clock."""
    namespaces.command("ip", "link", "set", "lo", "up")
    times: dict[str, list[float]] = {name: [] for name in ISOLATIONS}
    cluster = harness.Cluster("--masters", "1", "--agents", "1")
    try:
        for _ in range(runs + 1):
            for name, options in ISOLATIONS.items():
                time.sleep(0.2)  # The kernel destroys the previous task's namespaces in the background.
                began = time.time()
                started = float(cluster("run", *options, "--", "date", "+%s.%N", check=True).stdout)
                times[name].append((started - began) * 1000)
    finally:
        cluster.remove()
    print(f"{'task':18}{'launch':>11}{'added':>11}  (medians of {runs})")
    medians = {name: statistics.median(values[1:]) for name, values in times.items()}
    for name, median in medians.items():
        print(f"{name:18}{median:8.1f} ms{median - medians['plain']:8.1f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=pathlib.Path, default=ROOT / "build/release/apps/cluster/cluster")
    parser.add_argument("--runs", type=int, default=15)
    parser.add_argument("--confined", action="store_true")
    options = parser.parse_args()
    if not os.environ.get(namespaces.INSIDE):
        os.environ[namespaces.INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--net", sys.executable, *sys.argv])
    namespaces.command("mount", "-t", "tmpfs", "tmpfs", "/run")
    harness.PROGRAM = str(options.program.resolve())
    if options.confined:
        compare_isolations(options.runs)
        return
    image = probe_image.write_probe_image(ordinary_user.prepare_machine() + "/image")
    print(f"{'user':9}{'network':8}{'cluster':>11}{'podman':>11}{'ratio':>7}  (medians of {options.runs})")
    for user in (None, ordinary_user.OrdinaryUser()):
        compare(user, image, options.runs)


if __name__ == "__main__":
    main()
