"""Odd text reaches a task, a key or a name byte for byte. CLUSTER_TEST_SEED repeats a run."""
import base64
import json
import os
import random
import unittest
import urllib.parse

from harness import HAS_ADAPTERS, ClusterTest, program, until
from test_web import Browser, address_of

SEED = int(os.environ.get("CLUSTER_TEST_SEED", "1"))
# Each of these means something to an option parser, a shell, a URL, a template or a file format.
PIECES = ["", " ", "\t", "\n", "\r\n", "-", "--", "-h", "--help", "--json", "--wait", "--a=", "++", "%%", "=", ",", ";",
          "[a,b]", "[[aa]]", "[]", "{}", "{0}", "{{x}}", "$HOME", "${A}", "$(id)", "`id`", "*", "~", "#", "&", "+", "%41",
          "%s", "'", '"', '"a"', "'a'", '"""', "\\", "\\n", "\\u0041", 'B"(a)"', "/", "..", "\x01", "\x1f", "\x7f", "é",
          "\u2028", "\ufeff", "\U0001f600", "true", "null", "007", "1e3", "list", "show", "run"]


class ArgumentTest(ClusterTest):
    def setUp(self):
        print("seed", SEED)
        chance = random.Random(SEED)
        self.words = PIECES + ["".join(chance.choices(PIECES, k=chance.randint(2, 5))) for _ in range(20)]
        chance.shuffle(self.words)
        self.variables = {f"V{i}": word for i, word in enumerate(self.words)}

    def command(self, prefix=None):
        """Returns a command that prints its arguments, after the variables with this prefix."""
        variables = "" if prefix is None else " ".join(f'"${{{prefix}{name}-unset}}"' for name in self.variables)
        return ["/bin/sh", "-c", f'printf "%s\\0" {variables} "$@" | base64 -w0; echo', "sh", *self.words]

    def check(self, output, copies=2):
        self.assertEqual(base64.b64decode(output).decode().split("\0")[:-1], self.words * copies)

    def output_of(self, name):
        def line():
            text = self.cluster("logs", "--stdout", name).stdout
            return "\n" in text and text.partition("\n")[0].split()[-1]
        return until(line, 30, f"{name} prints a line")

    def call(self, path, body=None):
        response = Browser(address_of(self.cluster)).request(
            "POST" if body else "GET", path, body and json.dumps(body),
            headers={"X-Cluster-Request": "1", "Content-Type": "application/json"})
        self.assertLess(response.status, 300, response.text)
        return json.loads(response.text)

    def submit(self, text, *options):
        return self.cluster("submit", *options, "-", input=text, check=True).stdout.strip()

    def test_run(self):
        for spelling in (lambda text: ["-e", text], lambda text: ["--env=" + text]):
            options = [word for name, value in self.variables.items() for word in spelling(f"{name}={value}")]
            self.check(self.cluster("run", *options, "--", *self.command(""), check=True).stdout)

    def test_lock_and_elect(self):
        for verb in ("lock", "elect"):
            with self.subTest(verb):
                self.check(self.cluster(verb, verb + "-name", "--", *self.command(), check=True).stdout, 1)

    def test_exec(self):
        job = self.submit('name = "host"\ncpus = 0.01\nshell = "exec sleep 600"\n')
        [task] = until(lambda: self.cluster.running(job), 30, "the task runs")
        self.check(self.cluster("exec", task["id"], "--", *self.command(), check=True).stdout, 1)
        result = self.call("/cluster/v1/exec/" + task["id"], {"command": self.command(""), "environment": self.variables})
        self.check(base64.b64decode(result["output"]))

    def test_job_files_and_their_export(self):
        job = {"name": "file", "command": self.command(""), "env": self.variables}
        first = self.submit(json.dumps(job))
        self.check(self.output_of(first))
        self.check(self.output_of(self.submit(self.cluster("job", first, "--file", check=True).stdout)))
        self.check(self.output_of(self.call("/cluster/v1/jobs", job)["id"]))

    def test_parameters(self):
        values = {name.lower(): value for name, value in self.variables.items()}
        job = {"name": "given", "parameters": {name: {} for name in values},
               "command": self.command("CLUSTER_PARAM_")[:4] + ["{{" + name + "}}" for name in values]}
        options = [word for name, value in values.items() for word in ("-p", f"{name}={value}")]
        self.check(self.output_of(self.submit(json.dumps(job), *options)))
        query = urllib.parse.urlencode({"param." + name: value for name, value in values.items()})
        self.check(self.output_of(self.call("/cluster/v1/jobs?" + query, job)["id"]))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_marathon_and_its_import(self):
        command = self.command("")
        command[2] += "; exec sleep 600"
        app = {"id": "app", "args": command, "env": self.variables, "cpus": 0.01, "mem": 16, "portDefinitions": []}
        self.call("/v2/apps", app)
        self.check(self.output_of("app"))
        imported = program("import", "-", input=json.dumps(app | {"id": "imported"}), check=True).stdout
        self.check(self.output_of(self.submit(imported)))

    def test_keys_and_values(self):
        for word in set(self.words) - {"", "-"}:  # A key is not empty, and the value "-" reads standard input.
            with self.subTest(word):
                program("kv", "put", "--dir", self.cluster.directory, "--", word, word, check=True)
                row = self.call("/cluster/v1/keys/" + urllib.parse.quote(word, safe=""))
                self.assertEqual([row["key"], base64.b64decode(row["value"]).decode()], [word, word])


if __name__ == "__main__":
    unittest.main()
