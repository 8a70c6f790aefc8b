"""The tests of `cluster import` run with the real kustomize, which Debian 12 does not package."""
from __future__ import annotations

import os
import pathlib
import sys

import installation
import steps
from local_mesos import Failure


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    programs = cache.conda("kustomize", "kustomize") / "bin"
    output = steps.run("importing kustomizations", "env", f"PATH={programs}:{os.environ['PATH']}",
                       f"CLUSTER_PROGRAM={build}/apps/cluster/cluster",
                       sys.executable, "tests/system/test_import.py", "-v", "-k", "kustomize_applies")
    if "... ok" not in output:
        raise Failure(f"the test did not run:\n{output}")
