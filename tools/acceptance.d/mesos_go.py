"""mesos-go 0.0.11: its command line tools, and its example of a scheduler with an executor."""
from __future__ import annotations

import os
import pathlib
import subprocess

import installation
import local_mesos

COMMANDS = "github.com/mesos/mesos-go/api/v1/cmd"
MODULES = ["github.com/mesos/mesos-go@v0.0.11", "github.com/gogo/protobuf@v1.3.2",
           "github.com/prometheus/client_golang@v0.9.4"]


def install(cache: installation.Cache) -> pathlib.Path:
    return cache.go("mesos-go", MODULES, [f"{COMMANDS}/{name}" for name in
                                          ("msh", "mwatch", "example-scheduler", "example-executor")])


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    programs = install(cache)
    with local_mesos.Cluster(build) as cluster:
        leader = cluster.http[int(cluster.leader().split("-")[1]) - 1]
        host, port = leader.split(":")
        events = pathlib.Path(cluster.directory) / "events"
        with open(events, "wb") as output, subprocess.Popen(
                [str(programs / "mwatch"), "-master", host, "-port", port], stdout=output, stderr=output) as watch:
            try:
                def run_and_watch() -> bool:
                    code = subprocess.run([str(programs / "msh"), "-master", leader, "-silent", "--", "/bin/sh", "-c",
                                           "exit 3"], timeout=60, check=False).returncode
                    if code != 3:
                        raise local_mesos.Failure(f"msh returns {code}, but its command returned 3")
                    shown = events.read_text()
                    return all(event in shown for event in ("FRAMEWORK_ADDED", "TASK_ADDED", "TASK_UPDATED"))

                # mwatch does not say when it is subscribed, so it may miss the first run.
                local_mesos.until(run_and_watch, 60, "mwatch shows the events of msh")
                print("msh: returns the exit code; mwatch: shows its task", flush=True)
            finally:
                watch.kill()

        metrics = f"{local_mesos.free_ports(1)[0]}"
        local_mesos.run_client(
            [str(programs / "example-scheduler"), "-url", f"http://{leader}/api/v1/scheduler", "-server.address",
             "127.0.0.1", "-server.port", metrics, "-exec.image", "", "-tasks", "5", "-cpu", "0.1",
             "-failoverTimeout", "0s"],
            "mission accomplished", 120, dict(os.environ, EXEC_BINARY=str(programs / "example-executor")),
            code_expected=1)  # It ends all its runs so.
        print("example-scheduler and example-executor: mission accomplished", flush=True)
        cluster.expect_no_framework()
