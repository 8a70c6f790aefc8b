"""One team reaches each limit, fails to launch in each way, and runs tight loops. Another team keeps working."""
from __future__ import annotations

import collections.abc
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import re
import resource
import statistics
import tempfile
import threading
import time

import bare_machines
import installation
import machines
from local_mesos import Failure, until
from neighbour_limits import NEED_ADAPTERS, WAITING, Filler, change_secret, expect, submit_and_stop
from neighbour_teams import PATIENCE, SMALL, Teams, call, send

Step = collections.abc.Callable[[http.client.HTTPConnection, int], object]
SLOWDOWN_MAX = 2
SAMPLES = 5
LOOP_STEPS_MAX = 100_000


def is_chosen(name: str) -> bool:
    return re.search(os.environ.get("CLUSTER_ACCEPTANCE_TESTS", ""), name) is not None


def reach_limits(teams: Teams) -> list[str]:
    """Returns the limits that this build cannot reach."""
    with contextlib.closing(teams.admin.connect()) as connection:
        send(connection, "/v2/info")
        skipped = [] if connection.getresponse().status == 200 else [one for one in NEED_ADAPTERS if is_chosen(f"limit {one}")]
    for row in teams.admin.query("limits")["limits"]:
        name, began = row["name"], time.monotonic()
        expect(hasattr(Filler, f"fill_{name}"), f"neighbour_limits.py has a loop for the limit {name}")
        if name in skipped or not is_chosen(f"limit {name}"):
            continue
        print(f"limit {name}: ", end="", flush=True)
        with Filler(teams, row) as filler:
            outcome = getattr(filler, f"fill_{name}")()
            teams.check()
        await_quiet(teams)
        print(f"{outcome} ({time.monotonic() - began:.1f} s)", flush=True)
    return skipped


def await_quiet(teams: Teams) -> None:
    until(lambda: all(job["state"] not in ("active", "stopping") for job in teams.admin.query("jobs", "--project", "blog")),
          PATIENCE, "bob's jobs end")


def failing_launches(teams: Teams) -> dict[str, dict[str, object]]:
    image, registry = teams.registry.image, teams.registry.address
    return {"mount": {"image": image, "volumes": ["code:/code", "code:/app:ro", "modules:/app/node_modules"]},
            "few-processes": {"processes_max": 1},
            "many-processes": {"processes_max": 10_000_000},
            "program": {"command": ["/missing"]},
            "user": {"image": image, "user": "missing"},
            "image": {"image": f"{registry}/blog:missing"},
            "download": {"downloads": [{"url": f"http://{registry}/blog/files/missing"}]},
            "memory": {"command": ["tail", "/dev/zero"]}}


def fail_launches(teams: Teams) -> None:
    for name, settings in failing_launches(teams).items():
        if not is_chosen(f"launch {name}"):
            continue
        print(f"launch {name}: ", end="", flush=True)
        job = SMALL | {"name": name, "kind": "service", "command": ["sh", "-c", "sleep 600 & wait"]} | settings
        # The failures of several jobs could pass for a fault of the agent.
        ids = [teams.bob.call("jobs?project=blog", job)["id"] for _ in range(3)]
        for one in ids:
            ended = until(lambda: [task for task in teams.bob.query("tasks", "--job", one)
                                   if task["state"] in ("failed", "dropped", "error")], PATIENCE, f"{one} fails")
        seen = teams.alice.run("agents") + teams.alice.run("doctor", check=False)
        expect("blog" not in seen, f"alice sees nothing of it:\n{seen}")
        expect("tried in" not in teams.admin.run("agents"), "the agent is not paused")
        teams.check()
        for one in ids:
            teams.bob.call(f"jobs/{one}/stop", {})
        print(ended[0]["reason"], flush=True)
    await_quiet(teams)


def redeploy_large(connection: http.client.HTTPConnection, number: int) -> None:
    call(connection, "services?project=blog", WAITING | {"name": f"large-{number}", "kind": "service", "instances": 10_000})
    call(connection, f"services/blog~large-{number}/remove", {})


def launch_and_fail(connection: http.client.HTTPConnection, _: int) -> None:
    job = call(connection, "jobs?project=blog",
               SMALL | {"name": "failing", "command": ["false"], "cpus": 0.01, "array": "1-100", "keep_going": True})
    call(connection, f"jobs/{job['id']}/wait")


LOOPS: dict[str, Step] = {"secrets": change_secret, "jobs": submit_and_stop, "services": redeploy_large,
                          "launches": launch_and_fail, "lists": lambda connection, _: call(connection, "tasks")}


def deployment_seconds(teams: Teams) -> float:
    return statistics.median(teams.deploy(f"timed-{next(teams.numbers)}") for _ in range(SAMPLES))


def repeat(teams: Teams, step: Step, stop: threading.Event) -> int:
    """Returns the number of steps. Like a careless script, it ignores that its share is full."""
    with contextlib.closing(teams.bob.connect()) as connection:
        for number in range(LOOP_STEPS_MAX):
            if stop.is_set():
                return number
            try:
                step(connection, number)
            except Failure as refusal:
                if "share_exceeded" not in str(refusal):
                    raise
    raise Failure("the loop has ended before the measurement")


def time_loops(teams: Teams) -> None:
    loops = {name: step for name, step in LOOPS.items() if is_chosen(f"loop {name}")}
    if not loops:
        return
    worst = alone = deployment_seconds(teams)
    print(f"alone, a deployment takes {alone:.2f} s", flush=True)
    for name, step in loops.items():
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            steps = pool.submit(repeat, teams, step, stop)
            try:
                seconds = deployment_seconds(teams)
            finally:
                stop.set()
        print(f"loop {name}: {seconds:.2f} s, {seconds / alone:.1f} times as long, beside {steps.result()} steps", flush=True)
        worst = max(worst, seconds)
        await_quiet(teams)
    print(f"worst: {worst / alone:.1f} times as long; the target is {SLOWDOWN_MAX}", flush=True)


def run(build: pathlib.Path, _: installation.Cache) -> None:
    installation.require(busybox="busybox-static", skopeo="skopeo", haproxy="haproxy", nft="nftables")
    machines.go_apart()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-") as directory:
        with bare_machines.Network(pathlib.Path(directory), (build / "apps/cluster/cluster").resolve()) as network:
            teams = Teams(network)
            teams.check()
            skipped = reach_limits(teams)
            fail_launches(teams)
            time_loops(teams)
    if skipped:
        raise installation.Missing(f"the rest has passed, but a build without adapters cannot reach {', '.join(skipped)}")
