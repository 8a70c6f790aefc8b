"""Measures what the usage history costs an agent, and compares the log search with grep.

    history_bench.py PROGRAM agent [TASKS]         CPU time and memory of an agent, default 200 tasks
    history_bench.py PROGRAM search [MEGABYTES]    `cluster logs --grep` and `grep -E`, default 1024

PROGRAM is the path of `cluster`. It starts a master and an agent with TLS on this machine, and
prints one JSON line for each measurement.
"""
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SECONDS = 60
ROUNDS = 5
SEARCHES = (["timeout"], ["-i", "timeout"], ["timeout|refused"], ["status=5[0-9]+"], ["[0-9]{5}ms"])


class Bench:
    def __init__(self, program: str, folder: Path) -> None:
        self.program = program
        self.folder = folder
        self.environment = {"PATH": os.environ["PATH"], "CLUSTER_DIR": str(folder / "c"), "LC_ALL": "C"}

    def run(self, *command: str) -> bytes:
        return subprocess.run(command, env=self.environment, stdout=subprocess.PIPE, check=True).stdout

    def submit(self, name: str, shell: str) -> None:
        file = self.folder / "job.json"
        file.write_text(json.dumps({"name": name, "shell": shell, "cpus": 1, "mem": 32, "resources": "bench:1"}))
        self.run(self.program, "submit", str(file))

    def agent(self, pid: int, tasks: int) -> None:
        """Each task is a job of its own, which is the worst case. The figures are those of the whole agent."""
        for number in range(tasks):
            self.submit(f"job-{number}", "exec sleep 3600")
        while self.run(self.program, "tasks").count(b" running ") < tasks:
            time.sleep(1)
        before = cpu_seconds(pid)
        time.sleep(SECONDS)
        heap = int(Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]) * 1024
        report(tasks=tasks, core_percent=round((cpu_seconds(pid) - before) / SECONDS * 100, 2), heap_mb=round(heap / 1e6, 1),
               file_mb=round(sum(file.stat().st_size for file in self.folder.glob("agent/usage")) / 1e6, 1))

    def search(self, megabytes: int) -> None:
        sample = self.folder / "sample"
        sample.write_text(sample_mebibyte())
        self.submit("writer", f"for i in $(seq {megabytes}); do cat {sample}; done")
        self.run(self.program, "logs", "--follow", "--grep", "no such line", "writer")
        output = str(next(self.folder.glob("agent/tasks/jobs/*/sandbox/stdout")))

        def seconds(*command: str) -> float:
            begun = time.perf_counter()
            assert self.run(*command).count(b"\n") == megabytes
            return time.perf_counter() - begun

        for *flags, pattern in SEARCHES:
            rounds = [(seconds(self.program, "logs", "writer", *flags, "--grep", pattern),
                       seconds("grep", "-E", *flags, pattern, output)) for _ in range(ROUNDS)]
            ours, grep = min(one[0] for one in rounds), min(one[1] for one in rounds)
            report(search=" ".join([*flags, pattern]), seconds=round(ours, 2), grep_seconds=round(grep, 2),
                   ratio=round(ours / grep, 2))


def sample_mebibyte() -> str:
    """Returns an access log in which one line matches the searches."""
    choose = random.Random(1)
    text = "level=error upstream timeout status=504 took=30000ms\n"
    while len(text) < 1 << 20:
        path = choose.choice(("items", "users/settings", "cart/checkout", "search", "static/theme"))
        text += (f"time=12:{choose.randrange(60):02}:{choose.randrange(60):02} level=info request={choose.getrandbits(64):x} "
                 f"GET /api/{path}/{choose.randrange(9999)} status=200 took={choose.randrange(900)}ms\n")
    return text


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def report(**figures: float | str) -> None:
    print(json.dumps({"bench": "history", **figures}), flush=True)


def main(program: str, part: str, size: str = "") -> None:
    with tempfile.TemporaryDirectory() as folder:
        bench = Bench(program, Path(folder))
        bench.run(program, "up", "--masters", "1", "--agents", "1")
        master = json.loads(Path(folder, "c/cluster.json").read_text())["masters"][0]["endpoint"]
        with subprocess.Popen([program, "agent", "--masters", master, "--dir", f"{folder}/agent", "--listen", "127.0.0.1:0",
                               "--certs", f"{folder}/c/certs/agent-1", "--resources", "cpus:1000;mem:32000;bench:1000",
                               "--output-max", "0", "--http", "off", "--service-addresses", "none", "--log-level", "error"],
                              env=bench.environment) as agent:
            try:
                if part == "agent":
                    bench.agent(agent.pid, int(size or 200))
                else:
                    bench.search(int(size or 1024))
            finally:
                for row in json.loads(bench.run(program, "agents", "--json")):
                    bench.run(program, "agents", "drain", row["id"], "--wait", "2m")
                agent.terminate()
                bench.run(program, "down")


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[2] not in ("agent", "search"):
        sys.exit(__doc__)
    main(*sys.argv[1:])
