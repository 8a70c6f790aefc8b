"""Reads the outputs of all jobs of workflow.smk from the cluster: `workflow_outputs.py JOBS`."""
from __future__ import annotations

import asyncio
import json
import os
import pathlib
import sys
import unittest

from pylibcluster import Client, Runtime


async def main(jobs: int) -> None:
    home = pathlib.Path(os.environ["CLUSTER_DIR"])
    masters = [master["endpoint"] for master in json.loads((home / "cluster.json").read_text())["masters"]]
    certificate, key, authorities = (f"{home}/certs/client-local/{name}.pem" for name in ("cert", "key", "ca"))
    squares = []
    async with Runtime(certificate=certificate, key=key, authorities=authorities) as runtime:
        client = await Client.connect(runtime, masters)
        for job in await client.job_api.find("snakemake-square"):
            [stage] = await client.job_api.download_outputs(job.id, job.id)
            squares.append(int(pathlib.Path(stage.directory, "copy").read_text()))
    unittest.TestCase().assertEqual(sorted(squares), [number * number for number in range(jobs)])
    print("all outputs are right")


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1])))
