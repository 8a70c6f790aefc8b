"""Measures launches and idle cost of `cluster` or Nomad, with one server and one agent.

Usage: launches.py cluster|nomad PROGRAM SINGLE_LAUNCHES INSTANCES IDLE_SECONDS

measuring.py runs this in an empty directory and in new network and PID namespaces. So all other
processes belong to the measured system, and end with this script.
"""
import contextlib
import json
import os
import select
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

SECONDS_MAX = 120


class Cluster:
    def __init__(self, program: str) -> None:
        self.program = program
        subprocess.run([program, "up", "--dir", "state", "--masters", "1", "--agents", "1", "--insecure",
                        "--agent-cpus", "100", "--agent-mem", "100000"], stdout=subprocess.DEVNULL, check=True)

    def submit(self, name: str, kind: str, count: int, script: str) -> None:
        job = {"name": name, "kind": kind, "instances": count, "shell": script, "cpus": 0.1, "mem": 32}
        text = "".join(f"{key} = {json.dumps(value)}\n" for key, value in job.items())
        command = "deploy" if kind == "service" else "submit"
        subprocess.run([self.program, command, "--dir", "state", "-"], input=text, text=True,
                       stdout=subprocess.DEVNULL, check=True)


class Nomad:
    COMMON = """bind_addr = "127.0.0.1"
        advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
        disable_update_check = true
        log_level = "error"
        consul { auto_advertise = false, server_auto_join = false, client_auto_join = false }
        """
    SERVER = "server { enabled = true, bootstrap_expect = 1 }"
    CLIENT = """ports { http = 5646 }
        plugin "raw_exec" { config { enabled = true } }
        client {
          enabled = true
          servers = ["127.0.0.1:4647"]
          network_interface = "lo"
          cpu_total_compute = 100000
          memory_total_mb = 100000
          gc_max_allocs = 1000
          options = {
            "driver.allowlist" = "raw_exec"
            "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
          }
        }"""

    def __init__(self, program: str) -> None:
        self.start(program, "server", self.SERVER, "status/leader", b"4647")
        self.start(program, "client", self.CLIENT, "nodes", b'"ready"')

    def start(self, program: str, name: str, settings: str, route: str, expected: bytes) -> None:
        Path(f"{name}.hcl").write_text(self.COMMON + settings, encoding="utf-8")
        log = Path(f"{name}.log")
        with log.open("wb") as output:
            process = subprocess.Popen([program, "agent", f"-config={name}.hcl", f"-data-dir={Path.cwd() / name}"],
                                       stdout=output, stderr=output)
        deadline = time.monotonic() + SECONDS_MAX
        while process.poll() is None and time.monotonic() < deadline:
            try:
                if expected in self.request(route):
                    return
            except OSError:
                pass  # It is not listening yet, or has no leader.
            time.sleep(0.2)
        sys.exit(f"Nomad's {name} did not start:\n{log.read_text(encoding='utf-8')}")

    def request(self, route: str, body: bytes | None = None) -> bytes:
        with urllib.request.urlopen(f"http://127.0.0.1:4646/v1/{route}", body, SECONDS_MAX) as response:
            return response.read()

    def submit(self, name: str, kind: str, count: int, script: str) -> None:
        task = {"Name": "main", "Driver": "raw_exec", "Config": {"command": "/bin/sh", "args": ["-c", script]},
                "Resources": {"CPU": 100, "MemoryMB": 32}, "LogConfig": {"MaxFiles": 1, "MaxFileSizeMB": 1}}
        group = {"Name": "main", "Count": count, "Tasks": [task], "EphemeralDisk": {"SizeMB": 10}}
        self.request("jobs", json.dumps({"Job": {"ID": name, "Type": kind, "TaskGroups": [group]}}).encode())


def launch(system: Cluster | Nomad, name: str, kind: str, count: int) -> float:
    """Returns the seconds from the submission until every task has written a byte to a pipe."""
    os.mkfifo(name)
    script = f'echo > "{Path(name).resolve()}"' + ("; exec sleep 3600" if kind == "service" else "")
    with open(name, "r+b", buffering=0) as pipe:
        begin = time.monotonic()
        system.submit(name, kind, count, script)
        while count > 0:
            if not select.select([pipe], [], [], SECONDS_MAX)[0]:
                sys.exit(f"{count} tasks of the job {name} did not start within {SECONDS_MAX} s")
            count -= len(pipe.read(count))
        return time.monotonic() - begin


def process_files(pattern: str) -> Iterator[tuple[Path, str]]:
    """Reads files in /proc of all processes except this script and the tasks."""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if int(process.name) > os.getpid() and (process / "comm").read_bytes() != b"sleep\n":
                yield from ((path, path.read_text(encoding="utf-8")) for path in process.glob(pattern))
        except (FileNotFoundError, ProcessLookupError):
            pass  # It has just ended.


def cpu_seconds() -> dict[Path, float]:
    return {thread: int(text.split()[0]) / 1e9 for thread, text in process_files("task/*/schedstat")}


def idle_cost(seconds: float) -> dict[str, float]:
    time.sleep(seconds / 2)  # Work that follows a start is not idle cost.
    before, begin = cpu_seconds(), time.monotonic()
    time.sleep(seconds)
    elapsed = time.monotonic() - begin
    used = sum(now - before.get(thread, 0) for thread, now in cpu_seconds().items())
    kib = sum(int(line.split()[1]) for _, text in process_files("smaps_rollup")
              for line in text.splitlines() if line.startswith("Pss:"))
    return {"cpu_percent": round(100 * used / elapsed, 3), "memory_mib": round(kib / 1024, 1)}


def require_task_cgroups(instances: int) -> None:
    """Either system would also run without cgroups, and the figures would not show it."""
    groups = set()
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (process / "comm").read_bytes() == b"sleep\n":
                groups.add((process / "cgroup").read_bytes())
    if len(groups) != instances:
        sys.exit(f"{instances} tasks run in {len(groups)} cgroups")


def main() -> None:
    if os.getppid() != 1 or len(sys.argv) != 6:
        sys.exit("run tools/bench --only launches")
    name, program = sys.argv[1:3]
    singles, instances, idle_seconds = map(int, sys.argv[3:])
    system: Cluster | Nomad = Nomad(program) if name == "nomad" else Cluster(program)
    empty = idle_cost(idle_seconds)
    times = []
    for number in range(singles):
        times.append(launch(system, f"single{number}", "batch", 1))
        time.sleep(0.5)  # The next launch must not wait for the end of this task.
    many = launch(system, "many", "service", instances)
    print(json.dumps({"bench": name, "one_ms": round(1000 * statistics.median(times), 1), "instances": instances,
                      "many_ms": round(1000 * many), "empty": empty, "loaded": idle_cost(idle_seconds)}))
    if os.geteuid() == 0:
        require_task_cgroups(instances)


if __name__ == "__main__":
    main()
