"""Measures `cluster logs` directly and through the relay, and what a stalled reader costs the master.

    relay_bench.py PROGRAM [MEGABYTES [ROUNDS]]      PROGRAM is the path of `cluster`

It starts a master and two agents with TLS on this machine. One agent advertises a closed port, so
that only the relay reaches it. It prints one JSON line for each measurement.
"""
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

STALLED_STREAMS = 32


class Bench:
    def __init__(self, program: str, folder: str) -> None:
        self.program = program
        self.folder = folder
        self.environment = {"PATH": os.environ["PATH"], "CLUSTER_DIR": folder + "/c"}

    def run(self, *arguments: str) -> None:
        subprocess.run([self.program, *arguments], env=self.environment, stdout=subprocess.DEVNULL, check=True)

    @contextlib.contextmanager
    def running(self, *arguments: str) -> Iterator["subprocess.Popen[bytes]"]:
        with subprocess.Popen([self.program, *arguments], env=self.environment, stdout=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.terminate()
                process.send_signal(signal.SIGCONT)

    def submit(self, name: str, route: str, shell: str, instances: int = 1) -> None:
        file = Path(self.folder, "job.json")
        file.write_text(json.dumps({"name": name, "shell": shell, "instances": instances, "resources": f"{route}:1"}))
        self.run("submit", str(file))

    def stall(self, master: int) -> None:
        """Stops a reader that waits on many streams, each of which then gets a mebibyte."""
        go = Path(self.folder, "go")
        self.submit("stalled", "relayed", f"echo; until [ -e {go} ]; do sleep 1; done; head -c 1M /dev/zero", STALLED_STREAMS)
        with self.running("logs", "--follow", "stalled") as reader:
            assert reader.stdout is not None
            for _ in range(STALLED_STREAMS):
                reader.stdout.readline()
            reader.send_signal(signal.SIGSTOP)
            before = heap_megabytes(master)
            go.touch()
            time.sleep(5)  # The tasks write, and the agent sends what it may.
            report(stalled_streams=STALLED_STREAMS, master_growth_mb=heap_megabytes(master) - before)
            reader.kill()

    def compare(self, megabytes: int, rounds: int) -> None:
        def rate(route: str) -> float:
            begun = time.perf_counter()
            self.run("logs", route)
            return megabytes / (time.perf_counter() - begun)

        for route in ("direct", "relayed"):
            self.submit(route, route, f"yes {'x' * 99} | head -c {megabytes}M")
            self.run("logs", "--follow", route)
        for _ in range(rounds):
            direct, relayed = rate("direct"), rate("relayed")
            report(direct_mb_per_s=direct, relayed_mb_per_s=relayed, ratio=relayed / direct)


def heap_megabytes(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]) / 1024


def report(**figures: float) -> None:
    print(json.dumps({"bench": "relay", **{name: round(value, 2) for name, value in figures.items()}}), flush=True)


def main(program: str, megabytes: str = "256", rounds: str = "5") -> None:
    with tempfile.TemporaryDirectory() as folder, socket.socket() as closed, contextlib.ExitStack() as stack:
        closed.bind(("127.0.0.1", 0))
        bench = Bench(program, folder)
        bench.run("up", "--masters", "1", "--agents", "1")
        stack.callback(bench.run, "down")
        master = json.loads(Path(folder, "c/cluster.json").read_text())["masters"][0]
        for route, port in (("direct", 0), ("relayed", closed.getsockname()[1])):
            stack.enter_context(bench.running(
                "agent", "--masters", master["endpoint"], "--dir", f"{folder}/{route}", "--certs", f"{folder}/c/certs/agent-1",
                "--advertise", f"127.0.0.1:{port}", "--resources", f"cpus:8;mem:4096;{route}:100", "--output-max", "0",
                "--http", "off", "--no-cgroups", "--service-addresses", "none", "--log-level", "error"))
        bench.stall(master["pid"])
        bench.compare(int(megabytes), int(rounds))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])
