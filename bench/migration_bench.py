"""Measures migrations whose client is 80 ms from both clusters.

    migration_bench.py BUILD MEGABYTES

It compares the copy of random data with a download by curl, and the pause of ten volumes with that of one. It needs root.
"""
import contextlib
import functools
import http.server
import json
import pathlib
import statistics
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tools/acceptance.d"))

import bare_machines  # noqa: E402
import delayed_link  # noqa: E402
import local_mesos  # noqa: E402
import machines  # noqa: E402
import manual_setup  # noqa: E402

ROUND_TRIP_SECONDS = 0.08
JOB = """name = "db"
kind = "service"
ordered = true
network.mode = "host"
deployment.healthy_for = "100ms"
volumes = {volumes}
shell = '''
note() {{ for volume in v?; do date +%s.%N >>$volume/times; done; }}
trap 'note; exit' TERM
note; sleep infinity & wait'''
"""


class Sites:
    def __init__(self, network: bare_machines.Network) -> None:
        self.source, self.target, self.laptop = network["eu"], network["us"], network["laptop"]
        delayed_link.move_away(self.laptop, ROUND_TRIP_SECONDS)
        for machine in (self.target, self.source):
            reader = manual_setup.Reader()
            reader.type(machine, "cluster create")
            reader.type(self.laptop, f"cluster login --context {machine.name} TOKEN")

    def deploy(self, project: str, volumes: int) -> None:
        job = JOB.format(volumes=json.dumps([f"v{i}:v{i}" for i in range(volumes)]))
        self.source.run(f"cluster projects create {project}; cluster deploy --project {project} --wait - <<'END'\n{job}END")

    def seconds_of(self, command: str) -> float:
        began = time.monotonic()
        print(self.laptop.run(command))
        return time.monotonic() - began

    def pause_of(self, project: str, volumes: int) -> float:
        """Returns the seconds from the signal in the source to the start in the target."""
        self.deploy(project, volumes)
        self.laptop.run(f"cluster migrate {project} --to us")

        def times() -> list[str]:
            return self.target.run(f"cluster exec {project}~db -- cat v0/times").split()

        local_mesos.until(lambda: len(times()) == 3, 30, "it has started")
        _, stopped, started = map(float, times())
        return started - stopped

    def speeds_of(self, megabytes: int) -> tuple[float, float]:
        """Returns the MiB/s of a plain download, and of the whole command `migrate --until copy`."""
        self.deploy("large", 1)
        self.source.run(f"cluster exec large~db -- sh -c 'head -c {megabytes}M /dev/urandom >v0/random; sync v0/random'")
        folder = next(self.source.disk.glob("**/volumes/large~db.0.v0"))
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(folder))
        with http.server.HTTPServer((machines.address(254), 8000), handler) as server:
            threading.Thread(target=server.handle_request, daemon=True).start()
            download = self.seconds_of(f"curl -fsS -o /dev/null http://{machines.address(254)}:8000/random")
        return megabytes / download, megabytes / self.seconds_of("cluster migrate large --to us --until copy")


def measure(build: pathlib.Path, megabytes: int) -> dict[str, object]:
    """Call it only in private network and mount namespaces."""
    with (tempfile.TemporaryDirectory(prefix="cluster-bench-") as directory,
          bare_machines.Network(pathlib.Path(directory), build / "apps/cluster/cluster") as network):
        sites = Sites(network)
        one, ten = ([round(sites.pause_of(f"p{volumes}-{i}", volumes), 2) for i in range(3)] for volumes in (1, 10))
        download, copy = sites.speeds_of(megabytes)
    return {"bench": "migration_link", "megabytes": megabytes, "download_mib_s": round(download, 1),
            "copy_mib_s": round(copy, 1), "copy_ratio": round(copy / download, 2),
            "pauses_of_one_volume_s": one, "pauses_of_ten_volumes_s": ten,
            "pause_ratio": round(statistics.median(ten) / statistics.median(one), 2)}


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    machines.go_apart()
    with contextlib.redirect_stdout(sys.stderr):
        result = measure(pathlib.Path(sys.argv[1]).resolve(), int(sys.argv[2]))
    print(json.dumps(result))


if __name__ == "__main__":
    main()
