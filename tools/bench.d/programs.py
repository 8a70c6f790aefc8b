"""Builds the programs to measure, and fetches their peers without installing them on the system."""
import os
import re
import subprocess
import tempfile
import zlib
from pathlib import Path

from dask_cluster import stage_package
from installation import Cache
from records import Failure

ROOT = Path(__file__).resolve().parents[2]
KUBERNETES_VERSION = "1.34.3"
NOMAD_VERSION = "1.11.3"
RAY_VERSION = "2.61"
DASK_VERSION = "2026.11"


def path_of(build: Path, target: str) -> Path:
    places = {"cluster_program": "apps/cluster/cluster", "cluster_c": "bindings/c/libcluster.so"}
    return build / places.get(target, f"bench/{target}")


def provide(given: Path | None, targets: list[str], any_build: bool) -> Path:
    """Returns a build directory that has the targets: the given one, or else build/bench."""
    if given is None:
        return build_tree(targets)
    if missing := [target for target in targets if not path_of(given, target).exists()]:
        raise Failure(f"programs are missing; run: ninja -C {given} {' '.join(missing)}")
    if not any_build and "CMAKE_BUILD_TYPE:STRING=Release\n" not in (given / "CMakeCache.txt").read_text(encoding="utf-8"):
        raise Failure(f"{given} is not a release build, so it can only be used with --quick")
    return given.resolve()


def describe_build(build: Path) -> str:
    cache = dict(re.findall(r"^(\w+):STRING=(.*)$", (build / "CMakeCache.txt").read_text(encoding="utf-8"), re.MULTILINE))
    kind = cache["CMAKE_BUILD_TYPE"].upper()
    if kind == "RELEASE":
        return "a release build"
    flags = f"{cache['CMAKE_CXX_FLAGS']} {cache.get(f'CMAKE_CXX_FLAGS_{kind}', '')}".strip() or "-O0"
    cold = f", and `{cache['CLUSTER_COLD_FLAGS']}` for its less used parts and the benchmark" if cache.get("CLUSTER_COLD_FLAGS") else ""
    return f"the build `{build.name}`, which is no release build: it has `{flags}`{cold}"


def build_tree(targets: list[str]) -> Path:
    build = ROOT / "build/bench"
    omitted = [f"-DCLUSTER_{name}=OFF" for name in ("ADAPTERS", "EXAMPLES", "TESTS", "WERROR")]
    subprocess.run(["cmake", "--preset", "release", "-B", str(build), "-DCLUSTER_UNITY=ON", "-DCLUSTER_PRECOMPILE=ON",
                    "-DCLUSTER_BINDINGS=ON", *omitted], cwd=ROOT, check=True)
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
    subprocess.run(["ninja", "-C", str(build), "-j", jobs, *targets], check=True)
    return build


def peers(build: Path) -> Path:
    """Builds bench/peers with the library of this build. Go fetches the modules of the peers."""
    program, folder = path_of(build, "peers"), path_of(build, "cluster_c").parent
    # Go's cache notices a change of the header only through the flags.
    header = zlib.crc32((ROOT / "include/cluster/c.h").read_bytes())
    flags = {"CGO_ENABLED": "1", "PKG_CONFIG": "true",
             "CGO_CFLAGS": f"-O2 '-I{ROOT}/include' -DCLUSTER_HEADER={header}",
             "CGO_LDFLAGS": f"'-L{folder}' '-Wl,-rpath,{folder}' -lcluster"}
    try:
        subprocess.run(["go", "build", "-buildvcs=false", "-o", str(program), "."], cwd=ROOT / "bench/peers",
                       env=os.environ | flags, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        raise Failure(f"cannot build bench/peers ({error}); it needs Go 1.21 and a module proxy") from error
    return program


def native_peer(build: Path, name: str, packages: list[str], written_for: str) -> Path | None:
    """Builds bench/NAME.cpp. Returns None if its libraries are not installed."""
    flags = subprocess.run(["pkg-config", "--cflags", "--libs", *packages], capture_output=True, text=True, check=False)
    if flags.returncode != 0:
        return None
    program = path_of(build, name)
    sources = [f"bench/{source}.cpp" for source in (name, "log/measure", "log/processes")]
    command = ["c++", "-std=c++23", "-O2", "-DNDEBUG", "-Wno-cpp", "-I.", "-o", str(program), *sources,
               *flags.stdout.split()]
    if subprocess.run(command, cwd=ROOT, check=False).returncode != 0:
        raise Failure(f"cannot build {sources[0]}, which is written for {written_for}")
    return program


def libraft(build: Path) -> Path | None:
    return native_peer(build, "libraft_bench", ["raft", "libuv"], "libraft 0.15")


def grpc(build: Path) -> Path | None:
    return native_peer(build, "grpc_bench", ["grpc++"], "gRPC 1.51")


def etcd() -> Path:
    """Unpacks Debian's package, because installing it would start a server."""
    program = Cache(offline=False).path.resolve() / "etcd/etcd"
    if not program.exists():
        program.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=program.parent) as name:
            folder = Path(name)
            try:
                subprocess.run(["apt-get", "-qq", "download", "etcd-server"], cwd=folder, check=True)
                subprocess.run(["dpkg", "-x", next(folder.glob("*.deb")), folder], check=True)
            except (OSError, subprocess.CalledProcessError) as error:
                raise Failure(f"cannot fetch etcd ({error}); run apt-get update, or copy it to {program}") from error
            (folder / "usr/bin/etcd").replace(program)
    return program


def python_with(system: str, build: Path, folder: str) -> list[object]:
    """Returns the command of a Python that imports "libcluster", "ray" or "dask". It stages ours in the folder."""
    cache, common = Cache(offline=False), ("numpy", "psutil")
    if system == "ray":  # It has no build for Python 3.15.
        python = cache.python(f"ray-{RAY_VERSION}", f"ray=={RAY_VERSION}.*", *common, interpreter="python3.14") / "bin/python"
    else:
        python = cache.own_python("bench-functions", f"distributed=={DASK_VERSION}.*", *common)
    variables = stage_package(build, python, folder) if system == "libcluster" else {}
    if variables:  # pip has done the same for the others.
        subprocess.run([python, "-m", "compileall", "-q", f"{variables['PYTHONPATH']}/pylibcluster"], check=True)
    path = ":".join(filter(None, [variables.get("PYTHONPATH"), str(ROOT / "bench/functions")]))
    variables |= {"PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1"}
    return ["env", *(f"{name}={value}" for name, value in variables.items()), python.absolute()]


def kubernetes() -> Path:
    """Returns the folder of its programs."""
    package = f"kubernetes-server={KUBERNETES_VERSION}"
    return Cache(offline=False).conda(f"kubernetes-{KUBERNETES_VERSION}", package).resolve() / "bin"


def nginx() -> Path:
    return Cache(offline=False).debian("nginx").resolve() / "usr/sbin/nginx"


def nomad() -> Path:
    return Cache(offline=False).conda(f"nomad-{NOMAD_VERSION}", f"nomad={NOMAD_VERSION}").resolve() / "bin/nomad"
