"""Takes Compose projects through the same steps on Docker's engine and on a cluster without root.

Services write what they do to a journal. After each step, the new events and the exit codes must be
equal, unless parity_differences.py has both results and names a row of the manual. An entry there
that no longer applies fails too.
"""
from __future__ import annotations

import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import time
from multiprocessing.pool import ThreadPool  # An interruption does not wait for its threads.
from typing import Any

import docker_daemon
import docker_setup
import installation
import machines
import steps
from laptop_account import Laptop, open_laptop
from local_mesos import Failure
from parity_differences import DIFFERENCES
from parity_projects import PROJECTS, Project, Step

MANUAL = steps.ROOT / "docs/start/from-compose.md"
# Only time shows that nothing else runs. An event that comes later fails the next step.
QUIET_SECONDS = 3
PATIENCE_SECONDS = 45  # The same while the results are not the expected ones.
TIMED_OUT = 124  # The exit code of timeout(1).


class Copy:
    """A project's directory for one of the two systems. `options` are those of `subprocess`."""

    def __init__(self, project: Project, directory: pathlib.Path, program: str,
                 options: dict[str, Any]) -> None:
        self.project, self.directory, self.program = project, directory, program
        self.options: dict[str, Any] = options | {"cwd": directory}
        self.shared = directory / "shared"
        self.shared.mkdir(parents=True)
        (self.shared / "journal").touch()
        shutil.copy(pathlib.Path(__file__).with_name("parity_service.sh"), self.shared)
        services = {name: complete(name, own) for name, own in project.services.items()}
        (directory / "compose.yaml").write_text(json.dumps({"services": services} | project.rest))
        self.events_seen = self.events_before = self.code = 0
        self.output = ""

    def take(self, step: Step, arguments: str) -> None:
        self.events_before, self.code, self.output = self.events_seen, 0, ""
        for service, order in step.orders.items():
            (self.shared / "draft").write_text(order)
            (self.shared / "draft").rename(self.shared / f"{service}.order")
        if not arguments:
            return
        command = [self.program, *shlex.split(arguments.format(project=self.project.name))]
        done = subprocess.run(["timeout", "120", *command], stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, check=False, **self.options)
        self.code = done.returncode
        self.output = f"$ {shlex.join(command)}\n{done.stdout}{done.stderr}"

    def result(self) -> str:
        """Returns what the current step has done so far, such as "db: stopping stopped; exit 1"."""
        lines = (self.shared / "journal").read_text().splitlines()
        self.events_seen = len(lines)
        events = [line.split(" ", 1) for line in lines[self.events_before:]]
        if not self.project.is_ordered:
            events.sort(key=lambda event: event[0])
        parts = [f"{service}: {' '.join(text for _, text in group)}"
                 for service, group in itertools.groupby(events, lambda event: event[0])]
        return "; ".join(parts + ([f"exit {self.code}"] if self.code else []))


def complete(name: str, service: dict[str, Any]) -> dict[str, Any]:
    return service | {"image": "${IMAGE}", "entrypoint": ["sh", "/shared/parity_service.sh"],
                      "command": [service.get("command", "serve")],
                      "environment": {"NAME": name, **service.get("environment", {})},
                      "volumes": ["./shared:/shared", *service.get("volumes", [])]}


def is_expected(name: str, docker: str, here: str) -> bool:
    if listed := DIFFERENCES.get(name):
        return (docker, here) == (listed.docker, listed.here)
    # Two systems that do nothing, or only fail, would be equal too.
    may_be_idle = name.endswith(("/unchanged", "/repair"))
    return docker == here and (":" in docker if docker else may_be_idle)


def settle(name: str, theirs: Copy, ours: Copy) -> tuple[str, str]:
    """Returns both results once they have stopped changing, or after a minute."""
    results = ("", "")
    started = changed = time.monotonic()
    while True:
        now, latest = time.monotonic(), (theirs.result(), ours.result())
        if latest != results:
            results, changed = latest, now
        quiet = QUIET_SECONDS if is_expected(name, *results) else PATIENCE_SECONDS
        if now > min(changed + quiet, started + 60):
            return results
        time.sleep(0.2)


def compare(project: Project, laptop: Laptop, engine: dict[str, str],
            registry: docker_setup.Registry) -> list[str]:
    """Returns the names of the steps with unexpected results."""
    theirs = Copy(project, pathlib.Path(engine["HOME"], project.name), "docker-compose",
                  {"env": engine})
    ours = Copy(project, laptop.home / project.name, "cluster", laptop.options)
    laptop.user.give(ours.directory)
    unexpected, report = [], []
    for step in project.steps:
        if step.version:
            image = registry.push(f"{project.name}:stable", str(step.version))
            for copy in (theirs, ours):
                (copy.directory / ".env").write_text(f"IMAGE={image}\nV={step.version}\n")
        with ThreadPool(2) as pool:
            pool.starmap(Copy.take, [(theirs, step, step.docker), (ours, step, step.cluster)])
        name = f"{project.name}/{step.name}"
        docker, here = settle(name, theirs, ours)
        report.append(f"{name}: {here or 'nothing'}")
        if docker != here:
            report.append(f"  under Docker: {docker or 'nothing'}")
        if not is_expected(name, docker, here):
            unexpected.append(name)
            report.append(f"  UNEXPECTED\n{theirs.output}{ours.output}")
        if TIMED_OUT in (theirs.code, ours.code):
            break
    print("\n".join(report), flush=True)
    return unexpected


def check_differences() -> None:
    section = MANUAL.read_text().partition("## Differences from Docker\n")[2].partition("\n#")[0]
    rows_with_reasons = re.findall(r"^\| (.+?) \| \S.* \|$", section, re.MULTILINE)
    names = {f"{project.name}/{step.name}" for project in PROJECTS for step in project.steps}
    for name, difference in DIFFERENCES.items():
        if name not in names:
            raise Failure(f"parity_differences.py lists {name}, which is no step")
        if not any(difference.row in row for row in rows_with_reasons):
            raise Failure(f'{name}: {MANUAL.name} has no row with "{difference.row}" and a reason')


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    check_differences()
    if os.geteuid() != 0:
        raise installation.Missing("only root can start Docker's engine")
    installation.require(newuidmap="uidmap", slirp4netns="slirp4netns")
    machines.run_apart(__file__, str(build), docker_daemon.install(cache))


def main(build: str, docker_path: str) -> None:
    pattern = os.environ.get("CLUSTER_ACCEPTANCE_TESTS", "")
    projects = [project for project in PROJECTS if re.search(pattern, project.name)]
    if not projects:
        sys.exit(f"no project matches {pattern}")
    machines.go_apart()
    with open_laptop() as laptop, docker_daemon.running(docker_path) as engine:
        resolver = pathlib.Path("/etc/resolv.conf")  # The laptop has an /etc of its own.
        resolver.unlink(missing_ok=True)
        resolver.write_text("nameserver 127.0.0.1\n")
        registry = docker_setup.Registry()
        laptop.install(build)
        laptop.type("cluster up")
        with ThreadPool(7) as pool:
            results = pool.map(lambda one: compare(one, laptop, engine, registry), projects)
            unexpected = list(itertools.chain.from_iterable(results))
        laptop.type("cluster down")
    if unexpected:
        sys.exit(f"unexpected results: {', '.join(unexpected)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
