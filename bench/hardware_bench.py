"""Measures a secure cluster with default settings on a narrow link and on a hung disk.

    hardware_bench.py BUILD VALUES

Three masters can each send 100 Mbit/s, and get VALUES concurrent puts of 1 MB. Then an agent's disk is frozen, and a
task is placed on it. It needs root.
"""
import concurrent.futures
import contextlib
import fcntl
import json
import pathlib
import socket
import statistics
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tools/acceptance.d"))

import bare_machines  # noqa: E402
import machines  # noqa: E402
import manual_setup  # noqa: E402
from local_mesos import until  # noqa: E402

SIZE = 1_000_000
RUNS = 3


class Site:
    def __init__(self, network: bare_machines.Network) -> None:
        self.network, self.reader = network, manual_setup.Reader()
        self.masters, self.laptop = [network[name] for name in ("m1", "m2", "m3")], network["laptop"]
        self.reader.type(self.masters[0], "cluster create --no-agent")
        for master in self.masters[1:]:
            self.reader.type(master, "cluster join --as master --no-agent TOKEN")
        self.reader.type(self.laptop, "cluster login TOKEN")
        until(lambda: self.laptop.run("cluster members").count(" voter ") == 3, 60, "three masters vote")
        self.laptop.run(f"cluster context refresh default; head -c {SIZE} /dev/urandom >value")
        for master in self.masters:
            master.run("tc qdisc add dev eth0 root tbf rate 100mbit burst 32k latency 50ms")

    def sent_bytes(self) -> int:
        return sum(json.loads(master.run("tc -s -j qdisc show dev eth0"))[0]["bytes"] for master in self.masters)

    def seconds_of(self, script: str) -> float:
        began = time.monotonic()
        self.laptop.run(script)
        return time.monotonic() - began

    def plain_stream(self, values: int) -> tuple[float, int]:
        """Returns the seconds and bytes with which TCP sends each value twice, as a leader must."""
        host = machines.address(254)
        with socket.create_server((host, 0)) as server, concurrent.futures.ThreadPoolExecutor() as pool:
            server.settimeout(60)
            before = self.sent_bytes()
            sender = pool.submit(self.masters[0].run,
                                 f"head -c {2 * values * SIZE} /dev/zero >/dev/tcp/{host}/{server.getsockname()[1]}")
            with server.accept()[0] as stream:
                began = time.monotonic()
                while stream.recv(SIZE):
                    pass
                seconds = time.monotonic() - began
            sender.result()
        return seconds, self.sent_bytes() - before

    def burst(self, values: int) -> tuple[float, int, float]:
        """Returns the seconds and bytes of the puts, and the seconds of the slowest small put meanwhile."""
        def are_waiting() -> bool:
            states = self.laptop.attempt("ps -C cluster -o state=").stdout.split()
            return states == ["S"] * values

        before, slowest = self.sent_bytes(), 0.0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            # The clients start first, because they share the processors with the masters.
            with (self.laptop.disk / "home/gate").open("w") as gate:
                fcntl.flock(gate, fcntl.LOCK_EX)
                puts = pool.submit(self.laptop.run, f"seq {values} | xargs -P0 -I% "
                                                    "sh -c 'flock -s gate cat value | cluster kv put large/% -'")
                until(are_waiting, 60, "all clients wait for their values")
            began = time.monotonic()
            ends: list[float] = []
            puts.add_done_callback(lambda _: ends.append(time.monotonic()))
            while not ends:
                slowest = max(slowest, self.seconds_of("cluster kv put small 1"))
        puts.result()
        return ends[0] - began, self.sent_bytes() - before, slowest

    def seconds_to_leave_hung_disk(self) -> float:
        sick, well = self.network["sick"], self.network["well"]
        sick.run("truncate -s 1G image; mkfs.ext4 -q image; mkdir disk; mount -o loop image disk")
        self.reader.type(sick, f"cluster join --dir {bare_machines.HOME}/disk/node TOKEN")
        sick.run("fsfreeze --freeze disk")
        try:
            began = time.monotonic()
            self.laptop.run("printf 'name = \"job\"\\nshell = \"true\"\\n' >job.toml; cluster submit job.toml")
            until(lambda: "staging" in self.laptop.run("cluster tasks job"), 20, "the task waits for the disk")
            self.reader.type(well, "cluster join TOKEN")
            self.laptop.run("cluster wait job")
            return time.monotonic() - began
        finally:
            sick.run("fsfreeze --unfreeze disk")


def measure(build: pathlib.Path, values: int) -> dict[str, object]:
    """Call it only in private network and mount namespaces."""
    with (tempfile.TemporaryDirectory(prefix="cluster-bench-") as directory,
          bare_machines.Network(pathlib.Path(directory), build / "apps/cluster/cluster") as network):
        site = Site(network)
        plain_seconds, plain_bytes = site.plain_stream(values)
        seconds, sent, small = zip(*(site.burst(values) for _ in range(RUNS)))
        hung_seconds = site.seconds_to_leave_hung_disk()
    return {"bench": "hardware", "values": values, "plain_s": round(plain_seconds, 2), "plain_bytes": plain_bytes,
            "puts_s": round(statistics.median(seconds), 2), "puts_bytes": statistics.median(sent),
            "slowest_small_put_s": round(max(small), 2), "hung_disk_s": round(hung_seconds, 1)}


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    machines.go_apart()
    with contextlib.redirect_stdout(sys.stderr):
        result = measure(pathlib.Path(sys.argv[1]).resolve(), int(sys.argv[2]))
    print(json.dumps(result))


if __name__ == "__main__":
    main()
