"""Dask's workers hand over their results before their time limit. This takes real time, so `ctest` leaves it out."""
from __future__ import annotations

import pathlib

import dask_cluster
import installation


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    dask_cluster.run(build, cache, "time-limits")
