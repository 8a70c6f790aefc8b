"""Measures the task network: throughput beside hand-made VXLAN links, and the time that it adds to a start.

    task_network_bench.py PROGRAM [ROUNDS]      PROGRAM is the path of `cluster`; needs root and iperf3

Its machines are network namespaces: two with agents, and two without any firewall for the hand-made link.
That link is measured between the machines, and between two containers that are bridged to it. The variants
take turns. It prints one JSON line for each measurement.
"""
import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

INSIDE = "CLUSTER_BENCH_NAMESPACES"
MASTER = "10.77.0.254:7001"


def run(*arguments: str) -> str:
    return subprocess.run(arguments, stdout=subprocess.PIPE, text=True, check=True).stdout


def ip(*commands: str) -> None:
    for command in commands:
        run("ip", *command.split())


def on(namespace: str) -> list[str]:
    return ["nsenter", f"--net=/run/netns/{namespace}"]


@contextlib.contextmanager
def running(*arguments: str) -> Iterator[None]:
    with subprocess.Popen(arguments, stdout=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def make_machines() -> None:
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    ip("link set lo up", "link add lan up type bridge", "address add 10.77.0.254/24 dev lan")
    for n in range(1, 5):
        ip(f"netns add m{n}", f"link add v{n} up master lan type veth peer name eth0 netns m{n}",
           f"-n m{n} address add 10.77.0.{n}/24 dev eth0", f"-n m{n} link set eth0 up", f"-n m{n} link set lo up")
    for n in (3, 4):
        tunnel = f"type vxlan dstport 4789 remote 10.77.0.{7 - n} dev eth0"
        ip(f"-n m{n} link add bare up {tunnel} id 1", f"-n m{n} address add 10.78.0.{n}/24 dev bare",
           f"netns add c{n}", f"-n m{n} link add switch up type bridge",
           f"-n m{n} link add tunnel up master switch {tunnel} id 2",
           f"-n m{n} link add port up master switch type veth peer name eth0 netns c{n}",
           f"-n c{n} address add 10.79.0.{n}/24 dev eth0", f"-n c{n} link set eth0 mtu 1450 up")


class Bench:
    def __init__(self, program: str, rounds: int) -> None:
        self.program = program
        self.rounds = rounds

    def command(self, name: str, *arguments: str) -> list[str]:
        return [self.program, name, "--masters", MASTER, "--insecure", *arguments]

    def task(self, mode: str) -> list[str]:
        return self.command("run", "--cpus", "1", "--set", f'network.mode="{mode}"', "--set",
                            'placement=[{value="m1"}]', "--")

    def throughput(self) -> None:
        server = json.loads(run(*self.command("instances", "sink", "--json")))[0]["address"]
        variants = {"tasks": (self.task("cluster"), server), "containers": (on("c3"), "10.79.0.4"),
                    "machines": (on("m3"), "10.78.0.4")}
        rates: dict[str, list[float]] = {name: [] for name in variants}
        for _ in range(self.rounds):
            for name, (start, address) in variants.items():
                report = json.loads(run(*start, "iperf3", "--client", address, "--time", "1", "--json"))
                rates[name].append(report["end"]["sum_received"]["bits_per_second"] / 1e9)
        for name, own in rates.items():
            print(json.dumps({"throughput": name, "gbit_per_s": round(statistics.median(own), 2),
                              "least": round(min(own), 2), "most": round(max(own), 2),
                              "share_of_tasks": round(statistics.median(rates["tasks"]) / statistics.median(own), 2)}))

    def start_time(self) -> None:
        times: dict[str, list[float]] = {"host": [], "cluster": []}
        for _ in range(3 * self.rounds):
            for mode, own in times.items():
                began = time.time()
                own.append(1000 * (float(run(*self.task(mode), "date", "+%s.%N")) - began))
        host, cluster = (statistics.median(own) for own in times.values())
        print(json.dumps({"start_ms_host": round(host), "start_ms_cluster": round(cluster),
                          "added_ms": round(cluster - host)}))


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if INSIDE not in os.environ:
        # The end of the pid namespace also ends the tasks.
        os.execvpe("unshare", ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", sys.executable, *sys.argv],
                   os.environ | {INSIDE: "1"})
    bench = Bench(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 9)
    make_machines()
    quiet = ("--http", "off", "--log-level", "error")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        stack.enter_context(running(bench.program, "master", "--dir", f"{folder}/master", "--id", "1", "--members",
                                    f"1={MASTER}", "--cluster-id", "1", "--insecure", *quiet))
        for n in (1, 2):
            stack.enter_context(running(*on(f"m{n}"), *bench.command(
                "agent", "--dir", f"{folder}/m{n}", "--listen", f"10.77.0.{n}:7002", "--hostname", f"m{n}",
                "--resources", "cpus:4;mem:4096", "--no-cgroups", *quiet)))
        for namespace in ("m4", "c4"):
            stack.enter_context(running(*on(namespace), "iperf3", "--server"))
        with open(f"{folder}/sink.toml", "w", encoding="utf-8") as file:
            file.write('name = "sink"\nkind = "service"\ncommand = ["iperf3", "--server"]\n'
                       'network = { mode = "cluster" }\nplacement = [{ value = "m2" }]\n')
        run(*bench.command("deploy", "--wait", file.name))
        bench.start_time()
        bench.throughput()


if __name__ == "__main__":
    main()
