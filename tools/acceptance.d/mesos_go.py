"""mesos-go 0.0.11: its command line tools, and its example of a scheduler with an executor."""
from __future__ import annotations

import pathlib
import subprocess

import installation
import local_mesos
import testbeds
from gates import Gates

COMMANDS = "github.com/mesos/mesos-go/api/v1/cmd"
MODULES = ["github.com/mesos/mesos-go@v0.0.11", "github.com/gogo/protobuf@v1.3.2",
           "github.com/prometheus/client_golang@v0.9.4"]


def install(cache: installation.Cache) -> pathlib.Path:
    return cache.go("mesos-go", MODULES, [f"{COMMANDS}/{name}" for name in
                                          ("msh", "mwatch", "example-scheduler", "example-executor")])


def scheduler_address(bed: testbeds.Testbed) -> str:
    """mesos-go follows a redirect only for SUBSCRIBE, so its other calls need the leader or the proxy."""
    return bed.masters()[-1]


def use_tools(bed: testbeds.Testbed, programs: pathlib.Path) -> None:
    master = scheduler_address(bed)
    host, port = bed.masters()[0].split(":")
    events = pathlib.Path(bed.cluster.directory) / "events"

    def run_and_watch() -> bool:
        def check_quota() -> None:
            with gates.holding("msh"):
                bed.expect_in_quota(0.25)

        with Gates(bed.laptop) as gates:
            local_mesos.run_client([str(programs / "msh"), "-master", master, "-cpus", "0.25", "--", "/bin/sh", "-c",
                                    f"{gates.command('msh')} && exit 3"], "", 60, bed.environment(),
                                   meanwhile=check_quota, code_expected=3)
        return all(event in events.read_text() for event in ("FRAMEWORK_ADDED", "TASK_ADDED", "TASK_UPDATED"))

    with open(events, "wb") as output, subprocess.Popen([programs / "mwatch", "-master", host, "-port", port],
                                                        stdout=output, stderr=output, env=bed.environment()) as watch:
        try:
            # mwatch does not say when it is subscribed, so it may miss the first run.
            local_mesos.until(run_and_watch, 60, "mwatch shows the events of msh")
        finally:
            watch.kill()
    print("msh: returns the exit code; mwatch: shows its task", flush=True)


def use_example(bed: testbeds.Testbed, programs: pathlib.Path) -> None:
    """The agents download the executor from the scheduler, which listens at LIBPROCESS_IP."""
    master = scheduler_address(bed)
    local_mesos.run_client(
        [str(programs / "example-scheduler"), "-url", f"http://{master}/api/v1/scheduler", "-server.port",
         str(local_mesos.free_ports(1)[0]), "-exec.image", "", "-tasks", "5", "-cpu", "0.1", "-failoverTimeout", "0s"],
        "mission accomplished", 120, dict(bed.environment(), EXEC_BINARY=str(programs / "example-executor")),
        code_expected=1)  # It ends all its runs so.
    print("example-scheduler and example-executor: mission accomplished", flush=True)


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    installation.require(curl="curl")
    programs = install(cache)
    with testbeds.testbed(kind, build) as bed:
        bed.start()
        use_tools(bed, programs)
        bed.cluster.expect_no_framework()
        bed.kill_leader()
        use_example(bed, programs)
        use_tools(bed, programs)
        bed.cluster.expect_no_framework()
