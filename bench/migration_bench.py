"""Compares how long a restart and a migration of PostgreSQL pause its writes.

    migration_bench.py BUILD [MEGABYTES [WRITES_PER_SECOND]]      default: 1024 and 200
    migration_bench.py --link BUILD [MEGABYTES]

It needs root and Debian's postgresql-15, and starts two clusters in a network of its own. A client updates random
rows of pgbench's largest table, so the file with most of the data keeps changing. It prints one line of JSON.

With --link, the client is 80 ms from both clusters. It compares the copy of random data with a download by curl, and
the pause of ten volumes with that of one. That needs no PostgreSQL.
"""
import contextlib
import json
import pathlib
import random
import socket
import statistics
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tools/acceptance.d"))

import local_mesos  # noqa: E402
import machines  # noqa: E402
import migration_link  # noqa: E402

PROGRAMS = "/usr/lib/postgresql/15/bin"
ADDRESS = ["-h", "127.0.0.1", "-p", "5432", "-U", "bench", "postgres"]
MEGABYTES_PER_SCALE = 15
WRITING_SECONDS = 3
JOB = f'''name = "db"
project = "bench"
kind = "service"
ordered = true
user = "nobody"
cpus = 1
mem = 4096
stop_signal = "SIGINT"
kill_grace = "60s"
network.mode = "host"
deployment.healthy_for = "100ms"
volumes = [{{ kind = "persistent", source = "data", target = "/data" }}]
shell = """[ -d data/pg ] || {PROGRAMS}/initdb -U bench -A trust data/pg
exec {PROGRAMS}/postgres -D data/pg -h 127.0.0.1 -k ''"""
'''


class Writer(threading.Thread):
    """Speaks PostgreSQL's protocol itself, because starting psql takes longer than the pauses differ."""

    def __init__(self, rows: int, rate: int) -> None:
        super().__init__(daemon=True)
        self.rows = rows
        self.rate = rate
        self.times: list[float] = []  # One for each acknowledged write.

    def write_until_closed(self) -> None:
        with socket.create_connection(("127.0.0.1", 5432)) as server, server.makefile("rb") as responses:
            def ask(kind: bytes, body: bytes) -> None:
                server.sendall(kind + struct.pack("!I", len(body) + 4) + body)
                while kind != b"Z":
                    kind, size = struct.unpack("!cI", responses.read(5))
                    text = responses.read(size - 4)
                    if kind == b"E":
                        raise OSError(text)

            ask(b"", b"\0\3\0\0user\0bench\0database\0postgres\0\0")
            while True:
                row = random.randint(1, self.rows)
                ask(b"Q", b"UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = %d\0" % row)
                self.times.append(time.monotonic())
                time.sleep(1 / self.rate)

    def run(self) -> None:
        while True:
            with contextlib.suppress(OSError, struct.error):
                self.write_until_closed()
            time.sleep(0.005)

    def pause_of(self, action: Callable[[], object], after_seconds: float = WRITING_SECONDS) -> tuple[float, float]:
        """Returns when the longest pause has begun and ended."""
        time.sleep(after_seconds)
        first = len(self.times) - 1
        action()
        count = len(self.times)
        local_mesos.until(lambda: len(self.times) > count, 120, "writes continue")
        times = self.times[first:]
        return max(zip(times, times[1:]), key=lambda pause: pause[1] - pause[0])


def migrate(source: local_mesos.Servers, target: str, steps: dict[str, float]) -> None:
    """Notes in `steps` when each one has begun."""
    with subprocess.Popen([source.program, "migrate", "bench", "--to", target], env=source.environment,
                          stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            steps.setdefault(line.partition(":")[0], time.monotonic())
            print(line, end="")
    if process.returncode != 0:
        raise local_mesos.Failure("the migration has failed")


def sql(text: str) -> str:
    return subprocess.run([f"{PROGRAMS}/psql", "-XAtc", text, *ADDRESS], capture_output=True, text=True,
                          check=False).stdout.strip()


def measure(source: local_mesos.Operator, target: str, scale: int, rate: int) -> dict[str, object]:
    source.run("projects", "create", "bench")
    source.run("deploy", "--wait", "-", given=JOB)
    local_mesos.until(lambda: sql("SELECT 1"), 60, "PostgreSQL runs")
    subprocess.run([f"{PROGRAMS}/pgbench", "-iq", "-s", str(scale), *ADDRESS], check=True)
    sql("CHECKPOINT")
    writer = Writer(scale * 100_000, rate)
    writer.start()

    def restart(after_seconds: float, *options: str) -> float:
        began, ended = writer.pause_of(lambda: source.run("restart", "--wait", *options, "bench~db"), after_seconds)
        return round(ended - began, 3)

    restarts = [restart(WRITING_SECONDS) for _ in range(3)]
    steps: dict[str, float] = {}
    began, ended = writer.pause_of(lambda: migrate(source.cluster, target, steps))
    marks = [began, *(steps[step] for step in ("sync", "release", "start", "finish")), ended]
    parts = zip(("stop", "sync", "release", "start", "launch"), marks, marks[1:])
    # A shutdown writes all pages that have changed since the start, and the copy has left more time to change them.
    later_restart = restart(WRITING_SECONDS + began - steps["plan"], "--dir", target)
    acknowledged = len(writer.times)
    if int(sql("SELECT sum(abalance) FROM pgbench_accounts")) < acknowledged:
        raise local_mesos.Failure("acknowledged writes are lost")
    return {"megabytes": int(sql("SELECT pg_database_size('postgres')")) >> 20, "restart_pauses_s": restarts,
            "migration_pause_s": round(ended - began, 3),
            "ratio": round((ended - began) / statistics.median(restarts), 2),
            "steps_s": {step: round(end - start, 3) for step, start, end in parts},
            "restart_after_as_many_writes_s": later_restart}


def main() -> None:
    has_link = "--link" in sys.argv
    if has_link:
        sys.argv.remove("--link")
    if not 2 <= len(sys.argv) <= 4 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).resolve()
    megabytes, rate = map(int, sys.argv[2:] + ["1024", "200"][len(sys.argv) - 2:])
    machines.go_apart()
    if has_link:
        with contextlib.redirect_stdout(sys.stderr):
            result = migration_link.measure(build, megabytes)
        print(json.dumps(result))
        return
    options = ("--masters", "1", "--agents", "1")
    with (contextlib.redirect_stdout(sys.stderr), local_mesos.Cluster(build, *options) as source,
          local_mesos.Cluster(build, *options) as target):
        result = measure(local_mesos.Operator(source), target.home, max(1, megabytes // MEGABYTES_PER_SCALE), rate)
    print(json.dumps(result))


if __name__ == "__main__":
    main()
