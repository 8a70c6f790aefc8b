"""Odd text reaches a task, a key or a name byte for byte. CLUSTER_TEST_SEED repeats a run."""
import base64
import http.client
import json
import os
import random
import unittest
import urllib.parse

from executor_probe import events, post
from harness import HAS_ADAPTERS, ClusterTest, program, until
from test_web import Browser, address_of

SEED = int(os.environ.get("CLUSTER_TEST_SEED", "1"))
# Each of these means something to an option parser, a shell, a URL, a template or a file format.
PIECES = ["", " ", "\t", "\n", "\r\n", "-", "--", "-h", "--help", "--json", "--wait", "--a=", "++", "%%", "=", ",", ";",
          "[a,b]", "[[aa]]", "[]", "{}", "{0}", "{{x}}", "$HOME", "${A}", "$(id)", "`id`", "*", "~", "#", "&", "+", "%41",
          "%s", "'", '"', '"a"', "'a'", '"""', "\\", "\\n", "\\u0041", 'B"(a)"', "/", "..", "\x01", "\x1f", "\x7f", "é",
          "\u2028", "\ufeff", "\U0001f600", "true", "null", "007", "1e3", "list", "show", "run"]


class OddText:
    def setUp(self):
        print("seed", SEED)
        chance = random.Random(SEED)
        self.words = PIECES + ["".join(chance.choices(PIECES, k=chance.randint(2, 5))) for _ in range(20)]
        chance.shuffle(self.words)
        self.variables = {f"V{i}": word for i, word in enumerate(self.words)}
        self.labels = {"k" + word: word for word in self.words}

    def command(self, prefix=None):
        """Returns a command that prints its arguments, after the variables with this prefix."""
        variables = "" if prefix is None else " ".join(f'"${{{prefix}{name}-unset}}"' for name in self.variables)
        return ["/bin/sh", "-c", f'printf "%s\\0" {variables} "$@" | base64 -w0; echo', "sh", *self.words]

    def check(self, output, copies=2):
        self.assertEqual(base64.b64decode(output).decode().split("\0")[:-1], self.words * copies)

    def first_line(self, name):
        def line():
            text = self.cluster("logs", "--stdout", name).stdout
            return "\n" in text and text.partition("\n")[0].split()[-1]
        return until(line, 30, f"{name} prints a line")


class ArgumentTest(OddText, ClusterTest):
    def call(self, path, body=None, method=None):
        response = Browser(address_of(self.cluster)).request(
            method or ("POST" if body else "GET"), path, body and json.dumps(body),
            headers={"X-Cluster-Request": "1", "Content-Type": "application/json"})
        self.assertLess(response.status, 300, response.text)
        return response.text and json.loads(response.text)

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
        self.check(self.first_line(first))
        self.check(self.first_line(self.submit(self.cluster("job", first, "--file", check=True).stdout)))
        self.check(self.first_line(self.call("/cluster/v1/jobs", job)["id"]))

    def test_parameters(self):
        values = {name.lower(): value for name, value in self.variables.items()}
        job = {"name": "given", "parameters": {name: {} for name in values},
               "command": self.command("CLUSTER_PARAM_")[:4] + ["{{" + name + "}}" for name in values]}
        options = [word for name, value in values.items() for word in ("-p", f"{name}={value}")]
        self.check(self.first_line(self.submit(json.dumps(job), *options)))
        query = urllib.parse.urlencode({"param." + name: value for name, value in values.items()})
        self.check(self.first_line(self.call("/cluster/v1/jobs?" + query, job)["id"]))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_marathon_and_its_import(self):
        command = self.command("")
        command[2] += "; exec sleep 600"
        app = {"id": "app", "args": command, "env": self.variables, "cpus": 0.01, "mem": 16, "portDefinitions": []}
        self.call("/v2/apps", app | {"labels": self.labels})
        self.assertEqual(self.call("/v2/apps/app")["app"]["labels"], self.labels)
        self.check(self.first_line("app"))
        imported = program("import", "-", input=json.dumps(app | {"id": "imported"}), check=True).stdout
        self.check(self.first_line(self.submit(imported)))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_chronos(self):
        command, *arguments = self.command("")
        self.call("/scheduler/iso8601", {
            "name": "timed", "schedule": "R/2099-01-01T00:00:00Z/P1D", "shell": False, "command": command, "arguments": arguments,
            "environmentVariables": [{"name": name, "value": value} for name, value in self.variables.items()]})
        self.call("/scheduler/job/timed", method="PUT")
        self.check(self.first_line("timed"))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_scheduler_api(self):
        def send(call, headers=None):
            link = http.client.HTTPConnection(address_of(self.cluster), timeout=60)
            response = post(link, "/api/v1/scheduler", call, headers)
            self.addCleanup(response.close)
            self.assertLess(response.status, 300)
            return response

        stream = send({"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "", "name": "odd"}}})
        offer = next(event for event in events(stream) if event["type"] == "OFFERS")["offers"]["offers"][0]
        variables = [{"name": name, "value": value} for name, value in self.variables.items()]
        task = {"name": "odd", "task_id": {"value": "launched"}, "agent_id": offer["agent_id"],
                "resources": [{"name": "mem", "type": "SCALAR", "scalar": {"value": 32}}],
                "command": {"shell": False, "value": "/bin/sh", "arguments": self.command(""), "environment": {"variables": variables}}}
        send({"type": "ACCEPT", "framework_id": offer["framework_id"],
              "accept": {"offer_ids": [offer["id"]], "operations": [{"type": "LAUNCH", "launch": {"task_infos": [task]}}]}},
             {"Mesos-Stream-Id": stream.getheader("Mesos-Stream-Id")})
        self.check(self.first_line("launched"))

    def test_secrets(self):
        value = "".join(self.words) + "\n"
        self.cluster("secrets", "set", "odd", input=value, check=True)
        job = self.submit(json.dumps({"shell": 'printf %s "$ODD" | cat - odd | base64 -w0; echo',
                                      "secrets": [{"name": "odd", "variable": "ODD"}, {"name": "odd", "file": "/odd"}]}))
        self.assertEqual(base64.b64decode(self.first_line(job)).decode(), value * 2)

    def test_names_of_jobs_and_labels_of_agents(self):
        text = "".join(word for word in PIECES if word.isprintable())
        agent = self.cluster.json("agents")[0]["id"]
        for word in [text] + [word for word in self.words if word and word.isprintable()][:12]:
            with self.subTest(word):
                self.cluster("agents", "label", agent, "odd=" + word, check=True)
                self.assertEqual(self.cluster.json("agents", "show", agent)["labels"], {"odd": word})
                job = self.cluster("run", "--name=" + word, "--", "printenv", "CLUSTER_JOB", check=True).stdout.strip()
                self.assertEqual(self.cluster.job(job)["name"], word)

    def test_keys_and_values(self):
        for word in set(self.words) - {"", "-"}:  # A key is not empty, and the value "-" reads standard input.
            with self.subTest(word):
                program("kv", "put", "--dir", self.cluster.directory, "--", word, word, check=True)
                row = self.call("/cluster/v1/keys/" + urllib.parse.quote(word, safe=""))
                self.assertEqual([row["key"], base64.b64decode(row["value"]).decode()], [word, word])


if __name__ == "__main__":
    unittest.main()
