"""A pool's provider whose instances are bare machines. Its program exchanges files with this process."""
from __future__ import annotations

import json
import shlex
import threading
import typing

from bare_machines import Machine, Network

PROGRAM = r"""#!/bin/sh -e
cd /var/lib/cloud-provider
[ "$1" = list ] && exec cat machines
cat >"new.$$"
id=$(sed -n 's/.*"machine": *"\([^"]*\)".*/\1/p' "new.$$")
mv "new.$$" "$id.$1"
while [ -e "$id.$1" ]; do sleep 0.1; done
[ "$1" = delete ] || echo "{\"provider_id\": \"$id\"}"
"""


class BareCloud:
    """Serves the provider `bare` of one master. Enter it before that starts."""

    def __init__(self, network: Network, master: Machine, join_options: str) -> None:
        self.network = network
        self.join_options = join_options
        self.interrupted: set[str] = set()
        self.created: list[str] = []
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self._serve)
        self.folder = master.disk / "cloud-provider"
        self.folder.mkdir()
        (self.folder / "bare").write_text(PROGRAM)
        (self.folder / "bare").chmod(0o755)
        master.environment["CLUSTER_PROVIDER_DIR"] = "/var/lib/cloud-provider"

    def __enter__(self) -> BareCloud:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ends.set()
        self.thread.join()

    def running(self) -> list[str]:
        return [name for name in self.created if self.network[name].power.poll() is None]

    def _serve(self) -> None:
        while not self.ends.wait(0.1):
            calls = [*self.folder.glob("*.create"), *self.folder.glob("*.delete")]
            for call in calls:
                if call.suffix == ".create":
                    self._boot(json.loads(call.read_text()))
                else:
                    self.network[call.stem].power_off()
            rows = [{"machine": name, "provider_id": name, "interrupted": name in self.interrupted}
                    for name in self.running()]
            (self.folder / "listed").write_text(json.dumps({"machines": rows}))
            (self.folder / "listed").rename(self.folder / "machines")
            for call in calls:
                call.unlink()

    def _boot(self, request: dict[str, typing.Any]) -> None:
        print(f"the cloud boots {request['machine']} of type {request['type']}", flush=True)
        join = ["cluster", "join", request["join_token"], f"--resources={request['resources']}",
                *(f"--attribute={name}={value}" for name, value in request["attributes"].items())]
        self.network[request["machine"]].start(f"{shlex.join(join)} {self.join_options}", last_words="")
        self.created.append(request["machine"])
