"""Runs the parts of tools/bench. Each measures a figure beside its peer or limit."""
import dataclasses
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

import function_tables
import isolation
import mixed_load
import programs
from records import Failure, Record, median_figures, median_run, parse

SECONDS_MAX = 3600
HEADLINE_RUNS = 3
FUNCTION_SYSTEMS = (*function_tables.PEERS, "c++")
FUNCTION_WORKLOADS = tuple(name for name in function_tables.WORKLOADS if name != "start")
REPEATED_SECONDS_MAX = 6  # A workload of functions that takes longer is measured once.


@dataclasses.dataclass
class Setup:
    build: Path
    directory: Path
    quick: bool
    system: str | None = None  # The part `functions` measures only this one, and only once.
    workloads: tuple[str, ...] = FUNCTION_WORKLOADS

    def run(self, *command: object, tools: Path | None = None,
            isolate: Callable[[], AbstractContextManager[list[str]]] = isolation.unprivileged) -> list[Record]:
        """Runs a program in a new directory, which the argument DIR stands for. Adds `tools` to its PATH."""
        self.directory.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.directory) as folder, isolate() as prefix:
            words = [folder if word == "DIR" else str(word) for word in command]
            path = ":".join(str(one) for one in (tools, os.environ["PATH"], "/usr/sbin") if one)
            try:
                done = subprocess.run([*prefix, *words], cwd=folder, env={"PATH": path, "HOME": folder}, text=True,
                                      stdout=subprocess.PIPE, timeout=SECONDS_MAX, check=False)
            except subprocess.TimeoutExpired as error:
                raise Failure(f"{' '.join(words)}: not done after {SECONDS_MAX} s") from error
        if done.returncode != 0:
            raise Failure(f"{' '.join(words)}: exit code {done.returncode}")
        return parse(done.stdout)


def log_bench(setup: Setup, seconds: float) -> list[object]:
    warm = [] if setup.quick else ["--warm"]
    return [programs.path_of(setup.build, "log_bench"), "--dir", "DIR", "--seconds", seconds, *warm]


def log(setup: Setup) -> list[Record]:
    program = log_bench(setup, 0.3 if setup.quick else 2)
    return [*setup.run(*program, "--mode", "bare,log", "--repeats", 1 if setup.quick else 5),
            *setup.run(*program, "--mode", "log", "--tls", "--repeats", 1 if setup.quick else 3),
            *setup.run(*program, "--mode", "log", "--failover", 2 if setup.quick else 20)]


def propose(setup: Setup) -> list[Record]:
    go_peers = programs.peers(setup.build)
    seconds, repeats = (0.3, 1) if setup.quick else (2, 5)
    commands: list[list[object]] = [[*log_bench(setup, seconds), "--mode", "log,propose,threads", "--repeats", 1]]
    if libraft := programs.libraft(setup.build):
        commands.append([libraft, "DIR", seconds])
    else:
        print("tools/bench: libraft is left out; install libraft-dev and libuv1-dev", file=sys.stderr)
    commands += [[go_peers, "-system", system, "-dir", "DIR", "-duration", f"{seconds}s"]
                 for system in ("go", "hashicorp", "dragonboat")]
    runs: dict[tuple[str, int], list[Record]] = {}
    with tempfile.TemporaryDirectory() as folder:
        python = programs.python_with("libcluster", setup.build, folder)
        commands.append([*python, programs.ROOT / "bench/propose_bench.py", "DIR", seconds])
        for command in commands * repeats:
            for record in setup.run(*command):
                runs.setdefault((record["bench"], record["callers"]), []).append(record)
    return list(map(median_run, runs.values()))


def state(setup: Setup) -> list[Record]:
    return setup.run(programs.path_of(setup.build, "restart_bench"), "DIR", 8 if setup.quick else 1024)


def copy(setup: Setup) -> list[Record]:
    return setup.run(programs.path_of(setup.build, "copy_bench"), "--dir", "DIR", "--mib", 8 if setup.quick else 4096)


def keys(setup: Setup) -> list[Record]:
    etcd = programs.etcd()
    version = subprocess.check_output([etcd, "--version"], text=True).split()[2]
    records = setup.run(programs.path_of(setup.build, "registry_bench"), "DIR", 0.3 if setup.quick else 1.5, tools=etcd.parent)
    return [record | {"version": version} if record["bench"] == "etcd" else record for record in records]


def calls(setup: Setup) -> list[Record]:
    grpc = programs.grpc(setup.build)
    if grpc is None:
        raise Failure("gRPC is missing; install libgrpc++-dev")
    version = subprocess.check_output(["pkg-config", "--modversion", "grpc++"], text=True).strip()
    seconds, mib, repeats = (0.2, 8, 1) if setup.quick else (1, 1024, 5)
    ours = [programs.path_of(setup.build, "calls_bench"), "DIR"]
    runs: dict[tuple[object, ...], list[Record]] = {}
    with tempfile.TemporaryDirectory() as folder:
        certificate, key = Path(folder, "certificate.pem"), Path(folder, "key.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", certificate], capture_output=True, check=True)
        commands: list[list[object]] = [[*ours, "calls", seconds], [grpc, certificate, key, seconds],
                                        [*ours, "inline", seconds], [*ours, "body", mib], [*ours, "plain", mib]]
        for command in commands * repeats:
            for record in setup.run(*command):
                runs.setdefault((record["bench"], record.get("style"), record.get("callers")), []).append(record)
    return [*map(median_figures, runs.values()), {"bench": "grpc", "version": version}]


def functions(setup: Setup) -> list[Record]:
    runs: dict[tuple[str, str], list[Record]] = {}
    slow: set[tuple[str, str]] = set()
    with tempfile.TemporaryDirectory() as folder:
        pythons = {system: programs.python_with(system, setup.build, folder)
                   for system in function_tables.PEERS if setup.system in (None, system)}
        rounds = 1 if setup.quick else HEADLINE_RUNS
        for system in [setup.system] if setup.system else FUNCTION_SYSTEMS * rounds:
            if system == "c++":
                records = setup.run(programs.path_of(setup.build, "functions_bench"), "DIR")
            else:
                records = setup.run(*pythons[system], programs.ROOT / "bench/functions/compare.py", system,
                                    "quick" if setup.quick else "full",
                                    *(name for name in setup.workloads if (system, name) not in slow))
            for record in records:
                runs.setdefault((system, record["bench"]), []).append(record | {"system": system})
                if record.get("wall_s", 0) > REPEATED_SECONDS_MAX:
                    slow.add((system, record["bench"]))
    return [*map(median_figures, runs.values()), {"bench": "build", "text": programs.describe_build(setup.build)}]


def allocator(setup: Setup) -> list[Record]:
    return setup.run(programs.path_of(setup.build, "allocator_bench"))


def launches(setup: Setup) -> list[Record]:
    script = [sys.executable, "-B", Path(__file__).with_name("launches.py")]
    sizes = (2, 3, 1) if setup.quick else (9, 100, 10)
    program, records = programs.path_of(setup.build, "cluster_program"), []
    for isolate, root in ((isolation.root_with_cgroups, True), (isolation.unprivileged, None)):
        mark: Record = {"root": root}
        nomad, ours = [], []
        for _ in range(1 if setup.quick else HEADLINE_RUNS):
            nomad += setup.run(*script, "nomad", programs.nomad(), *sizes, isolate=isolate)
            ours += setup.run(*script, "cluster", program, *sizes, isolate=isolate)
        records += [median_figures(nomad) | mark | {"version": programs.NOMAD_VERSION}, median_figures(ours) | mark]
    return records


def containers(setup: Setup) -> list[Record]:
    return setup.run(sys.executable, "-B", programs.ROOT / "bench/container_start_bench.py",
                     "--program", programs.path_of(setup.build, "cluster_program"), "--runs", 1 if setup.quick else 15,
                     isolate=isolation.by_itself)


def dns(setup: Setup) -> list[Record]:
    return setup.run(programs.path_of(setup.build, "dns_bench"), "--queries", 100 if setup.quick else 20_000)


def mixed(setup: Setup) -> list[Record]:
    setup.directory.mkdir(parents=True, exist_ok=True)  # For `describe_machine`.
    return mixed_load.measure(programs.path_of(setup.build, "cluster_program"), programs.nginx(), setup.quick)


def service_bench(setup: Setup, *options: object) -> list[Record]:
    return setup.run(programs.path_of(setup.build, "service_bench"), "--dir", "DIR", *options)


def arrays(setup: Setup) -> list[Record]:
    agents, tasks = (10, 1000) if setup.quick else (1000, 1_000_000)
    return service_bench(setup, "--tasks", 0, "--agents", agents, "--array", tasks)


def failover(setup: Setup) -> list[Record]:
    return service_bench(setup, "--array", 0, "--tasks", 1000 if setup.quick else 1_000_000)


def shape_bench(setup: Setup, *arguments: object) -> list[Record]:
    # OpenSSL's defaults make machines comparable: one that prefers P-384 needs several times as long for a handshake.
    return setup.run("env", "OPENSSL_CONF=/dev/null", programs.path_of(setup.build, "shape_bench"), "DIR", *arguments)


def growth(setup: Setup) -> list[Record]:
    sizes = (10, 10, 100) if setup.quick else (1000, 100, 10_000)
    return [record for kind in ("services", "waiting", "groups") for record in shape_bench(setup, kind, *sizes)]


def shape(setup: Setup) -> list[Record]:
    sizes = (10, 20) if setup.quick else (50, 500, 5000)
    return [record for agents in sizes for record in shape_bench(setup, "churn", agents)]


def kubernetes(setup: Setup) -> list[Record]:
    agents, projects, seconds = (10, 1, 1) if setup.quick else (500, 50, 300)
    script = [sys.executable, "-B", Path(__file__).with_name("kubernetes_peer.py")]
    peer, ours = [], []
    for _ in range(1 if setup.quick else HEADLINE_RUNS):
        peer += setup.run(*script, programs.kubernetes(), programs.etcd(), agents, projects, seconds)
        projects, seconds = peer[0]["projects"], SECONDS_MAX  # The first run sets the size of all others.
        ours += shape_bench(setup, "fill", agents, projects)
    return [median_figures(peer) | {"version": programs.KUBERNETES_VERSION}, median_figures(ours)]


def backups(setup: Setup) -> list[Record]:
    script = [sys.executable, "-B", programs.ROOT / "bench/backup_bench.py", setup.build, 16 if setup.quick else 1024]
    return [record for page_kib in (8, 4) for record in setup.run(*script, page_kib)]


def migration(setup: Setup) -> list[Record]:
    return setup.run(sys.executable, "-B", programs.ROOT / "bench/migration_bench.py", setup.build,
                     16 if setup.quick else 1024, isolate=isolation.by_itself)


def hardware(setup: Setup) -> list[Record]:
    return setup.run(sys.executable, "-B", programs.ROOT / "bench/hardware_bench.py", setup.build,
                     2 if setup.quick else 40, isolate=isolation.by_itself)


@dataclasses.dataclass
class Part:
    target: str
    run: Callable[[Setup], list[Record]]
    libraries: tuple[str, ...] = ()
    needs_release: bool = True  # False if the speed of our code hardly matters, or the page names the build.


PARTS = {"log": Part("log_bench", log), "propose": Part("log_bench", propose, ("cluster_c",)),
         "state": Part("restart_bench", state), "copy": Part("copy_bench", copy), "keys": Part("registry_bench", keys),
         "calls": Part("calls_bench", calls),
         "functions": Part("functions_bench", functions, ("cluster_c",), needs_release=False),
         "allocator": Part("allocator_bench", allocator), "launches": Part("cluster_program", launches),
         "arrays": Part("service_bench", arrays), "failover": Part("service_bench", failover),
         "growth": Part("shape_bench", growth), "shape": Part("shape_bench", shape),
         "kubernetes": Part("shape_bench", kubernetes), "backups": Part("cluster_program", backups),
         "migration": Part("cluster_program", migration), "containers": Part("cluster_program", containers),
         "dns": Part("dns_bench", dns), "hardware": Part("cluster_program", hardware, needs_release=False),
         "mixed": Part("cluster_program", mixed, needs_release=False)}


def describe_machine(directory: Path) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    file_system = subprocess.check_output(["df", "--output=fstype", directory], text=True).split()[-1]
    return (f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else os.uname().machine}), {memory:.0f} GiB, "
            f"{file_system}, Linux {os.uname().release.partition('-')[0]}")


def measure(part: Part, setup: Setup) -> Record:
    """Returns the records of a part together with the conditions of the run."""
    if not setup.quick:
        os.sync()  # Writing back the files of a build would slow the first syncs.
    begin = time.monotonic()
    records = part.run(setup)
    return {"date": time.strftime("%Y-%m-%d"), "machine": describe_machine(setup.directory),
            "seconds": round(time.monotonic() - begin), "records": records}
