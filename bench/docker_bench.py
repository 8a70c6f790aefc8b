#!/usr/bin/env python3
"""Compares `docker run` with `cluster run`, and `docker ps` with `cluster tasks`. Run it as root.

One machine cannot run 10,000 containers. So the listed containers are only created, and the tasks, which both
commands fetch from the leader, are those of a job that waits for an agent.
"""
from __future__ import annotations

import argparse
import concurrent.futures
import http.client
import json
import pathlib
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tools/acceptance.d"))

import docker_setup  # noqa: E402
import installation  # noqa: E402
import local_mesos  # noqa: E402
import machines  # noqa: E402


def compare(commands: list[list[str]], environment: dict[str, str], rounds: int) -> None:
    """Prints the median time of each command, and its ratio to the first."""
    times: list[list[float]] = [[] for _ in commands]
    lines = [0] * len(commands)
    for _ in range(rounds):
        for number, command in enumerate(commands):
            began = time.monotonic()
            done = subprocess.run(command, env=environment, capture_output=True, check=True)
            lines[number] = done.stdout.count(b"\n")
            times[number].append(time.monotonic() - began)
    for command, own, count in zip(commands, times, lines):
        median = statistics.median(own)
        print(f"{median * 1000:6.0f} ms {median / statistics.median(times[0]):5.2f} times {count:6} lines  "
              f"{pathlib.Path(command[0]).name} {' '.join(command[1:])}", flush=True)


def request(address: str, method: str, path: str, body: str | None = None) -> None:
    connection = http.client.HTTPConnection(address, timeout=120)
    connection.request(method, path, body)
    response = connection.getresponse()
    text = response.read()
    connection.close()
    if response.status >= 300:
        raise local_mesos.Failure(text.decode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build/release")
    parser.add_argument("--containers", type=int, default=10_000)
    parser.add_argument("--runs", type=int, default=11)
    options = parser.parse_args()
    programs = docker_setup.install(installation.Cache(offline=False))
    machines.go_apart()
    image = docker_setup.Registry().image
    with local_mesos.Cluster(options.build.resolve()) as cluster:
        docker = docker_setup.Docker(cluster, programs)
        environment = docker.environment | {"CLUSTER_DIR": cluster.home}
        native, run = [cluster.program, "run", "--image", image], [docker.program, "run", "--rm"]
        compare([[*native, "--", "true"], [*run, image, "true"],
                 [*native, "--set", "network.mode=cluster", "--", "true"],
                 [*run, "--network", "host", image, "true"]], environment, options.runs)

        address = environment["DOCKER_HOST"].removeprefix("tcp://")
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(lambda _: request(address, "POST", "/containers/create", json.dumps({"Image": image})),
                          range(options.containers)))
        local_mesos.Operator(cluster).run("submit", "-", given=f'name = "waiting"\ncommand = ["true"]\ncpus = 1000\n'
                                          f"instances = {options.containers}\n")
        compare([[cluster.program, "tasks"], [docker.program, "ps", "-a"]], environment, 5)
        began = time.monotonic()
        request(address, "GET", "/containers/json?all=1")
        print(f"{(time.monotonic() - began) * 1000:6.0f} ms for that list without Docker's CLI")


if __name__ == "__main__":
    main()
