"""Snakemake and Parsl run on a pool that then shrinks to zero, beside a service that keeps crashing.

The service needs all of the only fixed agent. Snakemake's waiting jobs would fit there whenever it is down.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time

import dask_cluster
import installation
import local_mesos
import machines
from local_mesos import Failure, Operator, run_client, until

HERE = pathlib.Path(__file__).resolve().parent
PATIENCE = 300
DOWNTIME_MAX = 10  # Seconds
WORD = "it's [a], \"$b\""
POOL = """name = "workers"
provider = "local"
idle_max = "3s"
machines_max = 2
types = [{ name = "small", resources = "cpus:2;mem:2GiB" }]
"""
# Two of three runs are short enough for a backoff. The third resets it.
SERVICE = """name = "shop"
kind = "service"
cpus = 3
shell = '''note() { cut -d ' ' -f 1 /proc/uptime >> "$TIMES"; }
note; sleep $((CLUSTER_ATTEMPT % 3 == 1 ? 11 : 2)); note; exit 1'''
"""


def install(cache: installation.Cache) -> pathlib.Path:
    return cache.python("workflows", "snakemake==9.27.2", "parsl==2026.11.30", "cffi") / "bin/python"


def expect(is_true: object, what: str, details: object = "") -> None:
    if not is_true:
        raise Failure(f"not true: {what}\n{details}")
    print(f"ok: {what}", flush=True)


class Night:
    def __init__(self, cluster: local_mesos.Cluster, build: pathlib.Path, python: pathlib.Path, jobs: int) -> None:
        self.user, self.python, self.jobs = Operator(cluster, PATIENCE), str(python), jobs
        self.folder = pathlib.Path(cluster.directory, "work")
        self.folder.mkdir()
        self.environment = cluster.environment | dask_cluster.stage_package(build, python, cluster.directory) | {
            "PATH": f"{python.parent}:/usr/bin:/bin", "XDG_CACHE_HOME": f"{self.folder}/cache", "WORKFLOW_WORD": WORD}
        shutil.copy(HERE / "workflow.smk", self.folder / "Snakefile")
        (self.folder / "settings.toml").write_text('outputs = ["copy"]\n')
        self.snakemake = [self.python, "-m", "snakemake", "--executor", "libcluster", "--libcluster-direct",
                          "--libcluster-settings", "settings.toml", "--config", f"jobs={jobs}", "--jobs", "100",
                          "--scheduler", "greedy", "--keep-going"]

    def client(self, command: list[str], expected: str, code: int = 0) -> str:
        return run_client(command, expected, PATIENCE + self.jobs, self.environment, str(self.folder), code_expected=code)

    def start(self) -> None:
        self.user.run("pools", "set", "--wait", "-", given=POOL)
        self.user.run("deploy", "--wait", "-", given=f'{SERVICE}env.TIMES = "{self.folder}/times"\n')

    def compute(self) -> None:
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            parsl = threads.submit(self.client, [self.python, str(HERE / "workflow_parsl.py"), str(self.jobs // 10 + 2)],
                                   "all apps are right")
            output = self.client(self.snakemake, "sample 42 is damaged", code=1)
            parsl.result()
        total = self.folder / "results/total"
        expect(total.exists() and total.read_text() == f"{sum(number * number for number in range(self.jobs))} {WORD}",
               f"Parsl and {self.jobs} jobs of Snakemake are right after {time.monotonic() - began:.0f} s", output[-6000:])
        expect(not (self.folder / "results/broken").exists(), "the failed job's file was removed")

    def check_direct_rules(self) -> None:
        """Each Snakefile has a rule that only Snakemake itself can run correctly. It writes "right"."""
        rule = 'rule one:\n    output: "out"\n    resources: mem_mb=500\n'
        for name, text in {
            "module": 'config["word"] = "wrong"\nmodule other:\n    snakefile: "other.smk"\n'
                      '    config: {"word": "right"}\nuse rule * from other\n',
            "variable": f'os.environ["WORD"] = "right"\n{rule}    shell: "echo $WORD > out"\n',
            "tmpdir": f"{rule}    params: place=lambda wildcards, resources: resources.tmpdir\n"
                      """    shell: "[ -d '{params.place}' ] && echo right > out"\n""",
        }.items():
            folder = self.folder / name
            folder.mkdir()
            (folder / "Snakefile").write_text(text)
            (folder / "other.smk").write_text(rule + '    shell: "echo {config[word]} > out"\n')
            self.client([self.python, "-m", "snakemake", "--executor", "libcluster", "--libcluster-direct", "--jobs", "1",
                         "--snakefile", f"{name}/Snakefile", "--directory", name], "(100%) done")
            expect((folder / "out").read_text() == "right\n", f"a rule with a {name} has Snakemake's result")

    def interrupt(self) -> None:
        def states() -> list[str]:
            return [job["state"] for job in self.user.rows("jobs") if job["name"] == "snakemake-endless"]

        # A shell starts background processes with SIGINT ignored, which children would inherit.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with subprocess.Popen([*self.snakemake, "endless"], env=self.environment, cwd=self.folder,
                              stderr=subprocess.DEVNULL) as process:
            try:
                until(states, PATIENCE, "the job is submitted")
                process.send_signal(signal.SIGINT)
                process.wait(PATIENCE)
            finally:
                process.kill()
        until(lambda: states() == ["stopped"], PATIENCE, "Ctrl-C stops Snakemake's job")
        expect(not self.user.rows("secrets"), "no secret is left")

    def check_service(self) -> None:
        def times() -> list[float]:
            return [float(word) for word in (self.folder / "times").read_text().split()]

        seen = len(times())
        until(lambda: len(times()) >= max(seen | 1, 7), PATIENCE, "the service is back")
        gaps = [start - crash for crash, start in zip(times()[1::2], times()[2::2])]
        expect(max(gaps) < DOWNTIME_MAX, f"the service was back soon after {len(gaps)} crashes: within {max(gaps):.1f} s")

    def check_morning(self) -> None:
        until(lambda: not self.user.rows("pools")[0]["machines"], PATIENCE + self.jobs, "the pool shrinks to zero")
        log = self.user.run("logs", "snakemake-broken", errors=subprocess.STDOUT)
        expect("sample 42 is damaged" in log, "the failed job's log has outlived the pool's machines", log)
        print(self.client([self.python, str(HERE / "workflow_outputs.py"), str(self.jobs)], "all outputs are right"), end="")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    jobs = os.environ.get("CLUSTER_ACCEPTANCE_JOBS", "2000")
    if not jobs.isdecimal() or int(jobs) < 1:
        raise Failure(f'CLUSTER_ACCEPTANCE_JOBS is "{jobs}"; write a number of jobs, such as 50')
    python = install(cache)
    with contextlib.suppress(installation.Missing):  # It also works without root.
        machines.go_apart()
    with local_mesos.Cluster(build, "--masters", "1", "--agents", "1", "--agent-cpus", "3", "--agent-mem", "1024",
                             "--http-port", str(local_mesos.free_ports(1)[0])) as cluster:
        night = Night(cluster, build, python, int(jobs))
        night.start()
        night.compute()
        night.interrupt()
        night.check_service()
        night.check_morning()
        night.check_direct_rules()
