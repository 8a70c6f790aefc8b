"""Apache Spark 3.5 with libmesos.so."""
from __future__ import annotations

import os
import pathlib
import re
import statistics
import time

import installation
import local_mesos
import testbeds
from gates import Gates

VERSION = "3.5.10"
PATIENCE = 900.0  # Seconds. Spark starts several Java processes, which takes long on a busy machine.
WORD_COUNT = str(pathlib.Path(__file__).resolve().parent / "word_count.py")
CORRECT = "the counts are correct"
AGENT_CPUS = 2
QUOTA_CPUS = 4


def install(cache: installation.Cache) -> pathlib.Path:
    """Returns Spark's home."""
    return next(cache.python("spark", f"pyspark=={VERSION}").glob("lib/python3*/site-packages/pyspark"))


class Spark:
    def __init__(self, bed: testbeds.Testbed, home: pathlib.Path, *options: str) -> None:
        """Installs Spark, and starts the cluster with `options`."""
        self.bed = bed
        self.home = bed.install(home, "spark")
        library = bed.install_libmesos()
        bed.start(*options)
        self.environment = bed.environment() | {"SPARK_HOME": str(self.home), "PYSPARK_PYTHON": "/usr/bin/python3"}
        self.submit = [f"{self.home}/bin/spark-submit", "--master", f"mesos://{','.join(bed.masters())}"]
        if isinstance(bed, testbeds.Secure):
            self.submit += ["--conf", f"spark.driver.host={self.environment['LIBPROCESS_IP']}"]
        else:
            self.environment["MESOS_NATIVE_JAVA_LIBRARY"] = str(library)

    def compute_pi(self) -> None:
        text = local_mesos.run_client([*self.submit, f"{self.home}/examples/src/main/python/pi.py"], "Pi is roughly",
                                      PATIENCE, self.environment)
        print(text[text.index("Pi is roughly"):].splitlines()[0], flush=True)
        if not re.search(r"Pi is roughly 3\.1[0-9]", text):
            raise local_mesos.Failure("this is not pi")
        self.bed.cluster.expect_no_framework()

    def busy_agents(self) -> set[str]:
        """Returns the HTTP addresses of the agents that run executors."""
        agents = {one["id"]: one["pid"].split("@")[1] for one in self.bed.cluster.state()["slaves"]}
        return {agents.get(task["slave_id"], "") for framework in self.bed.cluster.frameworks()
                for task in framework["tasks"] if task["state"] == "TASK_RUNNING"} - {""}

    def count_during_failures(self) -> None:
        def damage() -> None:
            with gates.holding("first", PATIENCE):
                local_mesos.until(lambda: len(self.busy_agents()) > 1, 120, "executors run on several agents")
                self.bed.expect_in_quota(QUOTA_CPUS)  # Spark takes all that it is offered.
            with gates.holding("second", PATIENCE):
                victim = min(self.busy_agents())
                self.bed.kill_machine(victim)
                local_mesos.until(lambda: len(self.busy_agents() - {victim}) > 1, 180, "the other agents run executors")
            with gates.holding("third", PATIENCE):
                self.bed.kill_leader()

        with Gates(self.bed.laptop) as gates:
            local_mesos.run_client([*self.submit, WORD_COUNT, gates.url], CORRECT, PATIENCE, self.environment,
                                   meanwhile=damage)
        self.bed.cluster.expect_no_framework()
        print("word count: correct, though an agent and the leading master were killed", flush=True)

    def time_count(self) -> float:
        """Returns the seconds of a word count that shuffles between the executors of two agents."""
        command = [*self.submit, "--conf", f"spark.cores.max={QUOTA_CPUS}", "--conf",
                   "spark.scheduler.minRegisteredResourcesRatio=1", WORD_COUNT]
        started = time.monotonic()
        text = local_mesos.run_client(command, CORRECT, PATIENCE, self.environment)
        seconds = time.monotonic() - started
        if problems := re.findall(r".*(?:FetchFailed|Lost task).*", text):
            raise local_mesos.Failure(f"Spark has repeated work although nothing was killed: {problems[0]}")
        self.bed.cluster.expect_no_framework()
        return seconds


def compare_with_local(secure: Spark) -> None:
    """The clusters take turns, so that other load on the machine affects both."""
    memory = secure.bed.cluster.state()["slaves"][0]["resources"]["mem"]
    with testbeds.testbed("local", secure.bed.build) as bed:
        local = Spark(bed, secure.home, "--agent-cpus", str(AGENT_CPUS), "--agent-mem", f"{memory:.0f}")
        times = list(zip(*[(secure.time_count(), local.time_count()) for _ in range(3)]))
    for name, seconds in zip(("the secure cluster", "`cluster up`"), times):
        print(f"word count on {name}: {', '.join(f'{one:.1f}' for one in seconds)} s")
    print(f"ratio of the medians: {statistics.median(times[0]) / statistics.median(times[1]):.2f}", flush=True)


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    home = install(cache)
    with testbeds.testbed(kind, build) as bed:
        if isinstance(bed, testbeds.Secure) and os.cpu_count() != AGENT_CPUS:
            bed.agent_options += ["--resources", f"cpus:{AGENT_CPUS}"]  # The quota must cover exactly two agents.
        spark = Spark(bed, home)
        spark.compute_pi()
        if isinstance(bed, testbeds.Secure):
            compare_with_local(spark)
        spark.count_during_failures()
