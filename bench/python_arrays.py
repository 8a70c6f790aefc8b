"""Measures how fast NumPy arrays travel to a function and back: with `pylibcluster.Cluster`, and with
`concurrent.futures.ProcessPoolExecutor` on the same machine, both with two workers.

    python_arrays.py [MEGABYTES [CALLS [ROUNDS]]]      with the package `pylibcluster` on PYTHONPATH

It needs a cluster that `cluster up` has started. It prints one JSON line for each round.
"""
import json
import sys
import time
from concurrent.futures import Executor, ProcessPoolExecutor

import numpy

import pylibcluster as cluster


def calls_per_second(executor: Executor, megabytes: int, calls: int) -> float:
    array = numpy.ones(megabytes << 17)
    begun = time.perf_counter()
    for result in executor.map(numpy.negative, [array] * calls):
        assert result[-1] == -1
    return calls / (time.perf_counter() - begun)


def main(megabytes: int = 8, calls: int = 40, rounds: int = 5) -> None:
    with ProcessPoolExecutor(2) as pool:
        calls_per_second(pool, megabytes, calls)
        with cluster.Cluster(workers=2) as ours:
            calls_per_second(ours, megabytes, calls)
            for _ in range(rounds):
                own, theirs = (calls_per_second(executor, megabytes, calls) for executor in (ours, pool))
                print(json.dumps({"bench": "python_arrays", "megabytes": megabytes, "cluster_per_s": round(own, 1),
                                  "process_pool_per_s": round(theirs, 1), "ratio": round(own / theirs, 2)}), flush=True)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
