"""The tasks of `tools/acceptance mixed`: `mixed_programs.py service | spark FOLDER | dask FOLDER`.

Both computations sum the squares of a range of numbers by their last digits, in parts. The later parts last until
the file `finish` is in the folder, so that they run while the service grows.
"""
from __future__ import annotations

import ctypes
import functools
import hashlib
import http.server
import json
import mmap
import operator
import os
import pathlib
import sys
import time

PARTS, PART_SIZE = 8, 100_000
SERVICE_MEM = 1024  # MiB, before it triples.
PART_MEM = 350  # MiB that a running part occupies.


def allocate(mebibytes: int) -> mmap.mmap:
    """Unlike `bytes`, this lets other threads answer requests during its page faults."""
    block = mmap.mmap(-1, mebibytes << 20, flags=mmap.MAP_PRIVATE)
    ctypes.memset(ctypes.addressof(ctypes.c_char.from_buffer(block)), 1, len(block))
    return block


class Service(http.server.BaseHTTPRequestHandler):
    memory: list[mmap.mmap] = []

    def do_GET(self) -> None:
        if self.path == "/grow":
            self.memory.append(allocate(32))
        hashlib.pbkdf2_hmac("sha256", b"password", b"salt", 10_000)
        self.send_response_only(200)
        self.end_headers()
        resident = int(pathlib.Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE")
        self.wfile.write(b"%d %d" % (os.getpid(), resident >> 20))


def compute_part(folder: pathlib.Path, name: str, part: int) -> list[tuple[int, int]]:
    def sums() -> list[tuple[int, int]]:
        return [(digit, sum(n * n for n in range(part * PART_SIZE + digit, (part + 1) * PART_SIZE, 10)))
                for digit in range(10)]

    if part >= 2 and not (folder / "finish").exists():
        data = bytearray(b"x") * (PART_MEM << 20)
        (folder / f"{name}-{os.getpid()}").touch()
        while not (folder / "finish").exists():
            if (folder / "compute").exists():
                sums()
            else:
                time.sleep(0.2)
        data.clear()
    return sums()


def with_spark(folder: pathlib.Path) -> dict[int, int]:
    import pyspark
    settings = pyspark.SparkConf().set("spark.authenticate", "true")
    settings.set("spark.authenticate.secret", os.environ["SPARK_SECRET"].strip())
    with pyspark.SparkContext(conf=settings) as spark:
        print("Spark", spark.version, flush=True)
        parts = spark.parallelize(range(PARTS), PARTS).flatMap(functools.partial(compute_part, folder, "spark"))
        return dict(parts.reduceByKey(operator.add, 2).collect())


def with_dask(folder: pathlib.Path) -> dict[int, int]:
    from pylibcluster.dask import DaskCluster
    with DaskCluster(cpus=0.5, mem=640, settings={"class": "best-effort"}) as cluster, cluster.get_client() as client:
        cluster.adapt(maximum=2, target_duration="100ms")
        parts = client.map(functools.partial(compute_part, folder, "dask"), range(PARTS))
        total = client.submit(lambda rows: {digit: sum(row[digit][1] for row in rows) for digit in range(10)}, parts)
        return dict(total.result())


if __name__ == "__main__":
    if sys.argv[1] == "service":
        Service.memory.append(allocate(SERVICE_MEM))
        http.server.ThreadingHTTPServer.request_queue_size = 128
        http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT_HTTP"])), Service).serve_forever()
    result = {"spark": with_spark, "dask": with_dask}[sys.argv[1]](pathlib.Path(sys.argv[2]))
    pathlib.Path(os.environ["CLUSTER_RESULT"]).write_text(json.dumps([result[digit] for digit in range(10)]))
