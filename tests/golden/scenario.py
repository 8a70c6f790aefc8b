"""Runs scenario.txt on a cluster of the program in CLUSTER_PROGRAM."""
import contextlib
import http.client
import json
import re
import shlex
import string
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "system"))

import harness  # noqa: E402
from normalization import normalized, types_of  # noqa: E402
from test_web import address_of  # noqa: E402


class Scenario:
    def __init__(self, cluster: harness.Cluster) -> None:
        self.cluster = cluster
        self.ids = {"AGENT": cluster.json("agents")[0]["id"]}
        self.headers = {"X-Cluster-Request": "1"}
        self.outputs: dict[str, Any] = {}

    def run(self, line: str) -> None:
        word, rest = line.split(" ", 1)
        if word == "file":
            name, text = rest.split(" ", 1)
            Path(self.cluster.base, name).write_text(text)
        elif word == "until":
            text, step = rest.split(" ", 1)
            harness.until(lambda: text in json.dumps(self.output_of(step), separators=(",", ":")), 60, line)
        elif word == "prepare":
            status, *values = self.output_of(rest)
            assert status in (0, 200), (line, values)
            if rest.startswith("cluster tokens make"):
                self.headers["Authorization"] = "Bearer " + values[0]["token"]
        else:
            assert line not in self.outputs, f"scenario.txt has this step twice: {line}"
            status, *values = self.output_of(re.sub(r"^(types|exact|let \w+) ", "", line))
            if word == "let":
                self.ids[rest.split()[0]] = values[0]["id"]
            text = json.dumps(values)
            for name, value in self.ids.items():
                text = text.replace(value, "$" + name)
            if word != "exact":
                values = list(map(types_of if word == "types" else normalized, json.loads(text)))
            self.outputs[line] = [status, *values]

    def output_of(self, step: str) -> list[Any]:
        """Returns the exit code or HTTP status, followed by the JSON values."""
        word, rest = string.Template(step).substitute(self.ids).split(" ", 1)
        if word == "cluster":
            done = harness.program(*shlex.split(rest), "--json", "--dir", self.cluster.directory, cwd=self.cluster.base)
            status, text = done.returncode, done.stdout or json.dumps(done.stderr)
        else:
            target, _, body = rest.partition(" ")
            body = Path(self.cluster.base, body[1:]).read_text() if body.startswith("@") else body
            with contextlib.closing(http.client.HTTPConnection(address_of(self.cluster), timeout=120)) as connection:
                connection.request(word, "/cluster/v1/" + target, body, self.headers)
                response = connection.getresponse()
                status, text = response.status, response.read().decode()
        output = [status]
        while text := text.strip():
            value, end = json.JSONDecoder().raw_decode(text)
            output.append(value)
            text = text[end:]
        return output


def outputs() -> dict[str, Any]:
    cluster = harness.Cluster("--masters", "1", "--agents", "1", "--agent-cpus", "4", "--agent-mem", "1024",
                              "--agent-timeout", "10m")
    try:
        scenario = Scenario(cluster)
        for line in Path(__file__).with_name("scenario.txt").read_text().splitlines():
            if line and not line.startswith("#"):
                scenario.run(line)
        return scenario.outputs
    finally:
        cluster.remove()
