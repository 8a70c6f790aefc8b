"""Measures one system's functions on three nodes: compare.py libcluster|ray|dask full|quick WORKLOAD...

It prints one JSON line for the start and one for each workload. tools/bench runs it in an empty directory, with
namespaces of its own for the network and for processes. So all visible processes count, and they end with it.
"""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import socket
import statistics
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import TYPE_CHECKING

from systems import NODES, SYSTEMS, System, echo

if TYPE_CHECKING:
    from workloads import Workload

SECONDS_MIN = 1  # A shorter workload is repeated for so long.
WARM_UP_DIVISOR = 20
Figures = dict[str, float]


class CpuClock:
    """Adds up the CPU time of all processes. It polls, because Ray's parents do not inherit that of their children."""

    def __init__(self) -> None:
        self._seconds: dict[int, float] = {}
        self._lock = threading.Lock()
        threading.Thread(target=self._poll, daemon=True).start()

    def read(self) -> float:
        with self._lock:
            for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
                with contextlib.suppress(OSError):  # It has ended.
                    self._seconds[process] = time.clock_gettime(~process << 3 | 2)  # See clock_getcpuclockid(3).
            return sum(self._seconds.values())

    def _poll(self) -> None:
        while True:
            time.sleep(0.25)
            self.read()


def peak_mb() -> float:
    return int(pathlib.Path("/proc/self/status").read_text(encoding="utf-8").split("VmHWM:")[1].split()[0]) * 1024 / 1e6


def timed(work: Callable[[], object], cpu: CpuClock) -> Figures:
    pathlib.Path("/proc/self/clear_refs").write_text("5", encoding="utf-8")  # Lowers the peak to the present size.
    memory, used, begin = peak_mb(), cpu.read(), time.perf_counter()
    work()
    return {"wall_s": time.perf_counter() - begin, "cpu_s": cpu.read() - used, "caller_mb": peak_mb() - memory}


def measure(system: System, workload: Workload, is_quick: bool, cpu: CpuClock) -> Figures:
    size = workload.quick_size if is_quick else workload.size
    if not workload.can_repeat:
        return timed(workload.prepare(system, size), cpu) | {"size": size}
    # The first use of a store's memory is slow, so data is warmed up at its full size.
    warm_up = timed(workload.prepare(system, size if workload.is_data else max(size // WARM_UP_DIVISOR, 10)), cpu)
    runs: list[Figures] = []
    end = time.monotonic() + (0 if is_quick else SECONDS_MIN)
    while not runs or time.monotonic() < end:
        runs.append(timed(workload.prepare(system, size), cpu))
    return {"size": size, "caller_mb": max(run["caller_mb"] for run in (warm_up, *runs)),
            **{key: statistics.median(run[key] for run in runs) for key in ("wall_s", "cpu_s")}}


def main(name: str, sizes: str, *workloads: str) -> None:
    from workloads import WORKLOADS, expect  # Our workers import this script, and most need no NumPy.
    output = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # The systems print too.
    cpu = CpuClock()
    used, begin = cpu.read(), time.perf_counter()
    system = SYSTEMS[name]()
    expect(system.gather([system.submit(echo, node, node=node) for node in NODES]), list(NODES))
    start = {"wall_s": time.perf_counter() - begin, "cpu_s": cpu.read() - used, "version": system.version}
    print(json.dumps({"bench": "start", "system": name, **start}), file=output, flush=True)
    for workload in WORKLOADS:
        if workload in workloads:
            figures = measure(system, WORKLOADS[workload], sizes == "quick", cpu)
            print(json.dumps({"bench": workload, "system": name, **figures}), file=output, flush=True)


if __name__ == "__main__":
    # Ray and Dask probe outside addresses, and their ports have no authentication.
    if len(sys.argv) < 3 or [name for _, name in socket.if_nameindex()] != ["lo"] or os.getppid() != 1:
        sys.exit("run this through `tools/bench --only functions --system NAME`, which isolates it")
    try:
        main(*sys.argv[1:])
    except Exception:
        traceback.print_exc()
        os._exit(1)
    os._exit(0)  # An orderly end would wait for the killed node.
