"""Checks the HTTP API with standard tools for OpenAPI.

Generated requests contain URLs and addresses, so the cluster runs in a network namespace with nothing but loopback.
"""
from __future__ import annotations

import pathlib
import subprocess

import installation
import steps

TOOLS = ("openapi-spec-validator==0.9.0", "openapi-python-client==0.29.1", "schemathesis==4.32.5",
         "hypothesis==6.179.0")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(unshare="util-linux", ip="iproute2")
    if subprocess.run(["unshare", "--net", "true"], check=False).returncode != 0:
        raise installation.Missing("this user cannot create a network namespace")
    tools = cache.python("openapi", *TOOLS)
    print(steps.run("validator, generated client and schemathesis", "unshare", "--net", tools / "bin/python",
                    pathlib.Path(__file__).with_name("openapi_cluster.py"), build / "apps/cluster/cluster"))
