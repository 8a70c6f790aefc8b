"""PyTorch: a gang trains examples/training, is preempted, and resumes from its checkpoint."""
from __future__ import annotations

import pathlib
import re

import installation
from local_mesos import Cluster, Failure, Operator, until

EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples/training/train.toml"
MEMBERS = 3


def preempt(user: Operator, job: str) -> None:
    urgent = user.run("submit", "-", given='class = "production"\ncpus = 1\nshell = "exec sleep 1000"\n').strip()
    until(lambda: str(user.rows("tasks", "--job", urgent)[0]["state"]) == "running", 60, "the urgent task runs")
    until(lambda: "and 0 run" in user.run("why", job), 60, "all members have stopped")
    why = user.run("why", job)
    print(why, end="", flush=True)
    if "preempted" not in why or "no failed attempt" not in why:
        raise Failure("`cluster why` does not name the preemption")
    user.run("kill", urgent)


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    python = cache.conda("torch", "pytorch-cpu=2.10", "libblas=*=*openblas", "python=3.11") / "bin/python"
    with Cluster(build, "--agents", str(MEMBERS), "--agent-cpus", "1", "--agent-mem", "1024") as cluster:
        user = Operator(cluster, 120)
        checkpoint = pathlib.Path(cluster.directory) / "model.pt"
        job = user.run("submit", str(EXAMPLE), "-p", f"python={python}", "-p", f"checkpoint={checkpoint}").strip()

        def state() -> str:
            return next(str(row["state"]) for row in user.rows("jobs") if row["id"] == job)

        until(lambda: checkpoint.exists() or state() != "active", 300, "the first checkpoint")
        if state() == "active":
            preempt(user, job)
        until(lambda: state() != "active", 600, "the training ends")
        if state() != "succeeded":
            raise Failure(user.run("why", job))
        for rank in range(MEMBERS):
            output = user.run("logs", f"{job}.main.{rank}.2")
            print(output, end="", flush=True)
            if not re.search(rf"rank {rank} of {MEMBERS} starts at step [1-9]\d*\nweights 1.00 2.00 3.00", output):
                raise Failure(f"rank {rank} did not resume, or has learned other weights")
