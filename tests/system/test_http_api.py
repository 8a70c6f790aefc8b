#!/usr/bin/env python3
"""The routes of the HTTP API. Each response is compared with the OpenAPI document that the master serves."""
import base64
import functools
import http.client
import json
import re
import unittest
from pathlib import Path

from harness import STRANGER, ClusterTest, alive, program, until
from test_web import address_of

TYPES = {"string": (str,), "integer": (int,), "number": (int, float), "boolean": (bool,), "null": (type(None),),
         "array": (list,), "object": (dict,)}
SMALL = {"cpus": 0.01, "mem": 32}
SERVICE = {**SMALL, "kind": "service", "shell": "echo up; exec sleep 1000", "deployment": {"healthy_for": "100ms"}}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class ApiTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.document = json.loads(program("openapi", check=True).stdout)
        cls.address = address_of(cls.cluster, cls.cluster.leader())
        cls.token = ""

    def resolved(self, value):
        if "$ref" not in value:
            return value
        _, _, kind, name = value["$ref"].split("/")
        return self.document["components"][kind][name]

    def violations(self, value, schema, place):
        """Unlike JSON Schema, it also reports fields that are not described."""
        schema = self.resolved(schema)
        if "anyOf" in schema:
            return min((self.violations(value, one, place) for one in schema["anyOf"]), key=len)
        names = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
        if not any(type(value) in TYPES[name] for name in names) or value not in schema.get("enum", [value]):
            return [f"{place}: {value!r} is not {schema}"]
        found = [f"{place}.{name} is missing" for name in schema.get("required", []) if name not in value]
        for item in value if isinstance(value, list) else []:
            found += self.violations(item, schema["items"], place + "[]")
        for name in value if {"properties", "additionalProperties"} & set(schema) else []:
            field = schema.get("properties", {}).get(name, schema.get("additionalProperties"))
            found += self.violations(value[name], field, f"{place}.{name}") if field else [f"{place}.{name} is unknown"]
        return found

    def send(self, method, target, body=b"", token=None, **headers):
        connection = http.client.HTTPConnection(self.address, timeout=120)
        self.addCleanup(connection.close)
        headers = {name.replace("_", "-"): str(value) for name, value in headers.items()}
        if token := self.token if token is None else token:
            headers["Authorization"] = "Bearer " + token
        elif self.token:
            headers |= STRANGER
        connection.request(method, "/cluster/v1/" + target, body if isinstance(body, bytes) else json.dumps(body),
                           {"X-Cluster-Request": "1", **headers})
        return connection

    def call(self, method, target, body=b"", status=200, **more):
        response = self.send(method, target, body, **more).getresponse()
        data = response.read()
        self.assertEqual(response.status, status, f"{method} {target}: {data[:1000]}")
        [methods] = [methods for path, methods in self.document["paths"].items()
                     if re.fullmatch(re.sub("{.*?}", "[^/]+", path), "/" + target.partition("?")[0])]
        media_type = response.getheader("Content-Type")
        schema = self.resolved(methods[method.lower()]["responses"][str(status)])["content"][media_type]["schema"]
        if media_type == "application/octet-stream":
            return data
        if media_type == "application/x-ndjson":
            data, schema = b"[%s]" % b",".join(data.splitlines()), {"type": "array", "items": schema["x-item-schema"]}
        self.assertEqual(self.violations(json.loads(data), schema, target), [])
        return json.loads(data)

    def get(self, target, **more):
        return self.call("GET", target, **more)

    def post(self, target, body=b"", **more):
        return self.call("POST", target, body, **more)

    def deploy(self, name, **more):
        version = self.post("services", {**SERVICE, "name": name, **more})["version"]
        self.get(f"services/{name}/wait?goal=version&version={version}")
        return self.get(f"tasks?job={name}.{version}")["rows"][0]

    def start_exec(self, task: str, script: str, **more: object) -> str:
        return f"exec-sessions/{self.post(f'exec/{task}/start', {'command': ['sh', '-c', script]}, **more)['id']}/"

    def audited(self, who, what):
        return until(lambda: [row for row in self.get("audit?limit=10000")["rows"]
                              if row["who"].split()[0] == who and what in row["what"]], 10, f"{who}: {what}")


class RoutesTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster("rights", "grant", "local", "admin", check=True)
        cls.token = cls.cluster("tokens", "make", "local", check=True).stdout.strip()
        cls.agent = cls.cluster.json("agents")[0]["id"]

    def token_of(self, principal, rights, **scope):
        self.post("grants", {"principal": principal, "rights": rights, **scope})
        return self.post("tokens", {"principal": principal})["token"]

    def test_queries_match_their_schemas(self):
        self.assertEqual(self.get("openapi.json"), self.document)
        task = self.deploy("web")
        of_task = f"tasks/{task['framework']}/{task['id']}"
        self.post("jobs", {"name": "huge", "shell": "true", "cpus": 5000})
        self.post("jobs", {**SMALL, "name": "yearly", "shell": "true", "schedule": "@yearly"})
        self.post("plan", {**SERVICE, "name": "web", "instances": 2})
        plain = {path[1:] for path, methods in self.document["paths"].items() if "get" in methods and "{" not in path}
        plain -= {"access", "events", "events/watch", "key-changes", "login", "login/callback", "login/link"}
        plain -= {"ca", "identities", "join-tokens"}  # This cluster has none of these.
        for target in (*sorted(plain),
                       *(of_task + part for part in ("", "/output", "/usage", "/files", "/download?path=stdout")),
                       *("services/web" + part for part in ("", "/diff", "/instances", "/scaling", "/watch?goal=instances")),
                       "access?right=run", "why/huge", "jobs/web.1", "schedules/yearly", "logs/web",
                       f"frameworks/{task['framework']}", f"agents/{self.agent}", f"agents/{self.agent}/drain-status"):
            with self.subTest(target):
                self.get(target)

    def test_each_route_needs_the_permission_that_the_document_names(self):
        rights = self.get("session")["rights"]

        @functools.cache
        def without(*missing):
            return self.token_of("no-" + "-".join(missing), [one for one in rights if one not in missing])

        job = {**SERVICE, "name": "x"}
        bodies = {"deploy": job, "submit": job, "plan": job, "scale": {"instances": 1}, "scale_job": {"instances": 1},
                  "set_weight": {"weight": 1}, "set_quota": {"limit": "cpus:1"}}
        queries = {"upload": "?job=x", "watch_keys": "?after=0"}
        for path, methods in self.document["paths"].items():
            for method, operation in methods.items():
                name = operation["operationId"]
                if "x-permission" not in operation or name == "events":  # That one reports errors as events.
                    continue
                request = method.upper(), re.sub("{.*?}", "x", path[1:]) + queries.get(name, ""), bodies.get(name, b"")
                right = operation["x-permission"]["right"]
                token = without(right, operation["x-permission"].get("or_cluster_wide", right))
                with self.subTest(name):
                    self.assertEqual(self.call(*request, status=403, token=token)["right"], right)
                    self.call(*request, status=401, token="")

    def test_agents_apply_and_audit_the_permissions_of_the_caller(self):
        own, other = self.deploy("front"), self.deploy("back")
        token = self.token_of("fred", ["view"])
        self.post("exec/front", {"command": ["true"]}, status=403, token=token)
        self.assertTrue(self.audited("fred", "exec/front")[0]["refused"])
        self.post("grants", {"principal": "fred", "rights": ["exec", "host"], "job": "front"})
        result = self.post("exec/front", {"command": ["sh", "-c", "cat; exit 3"], "input": encoded("hi")}, token=token)
        self.assertEqual((result["output"], result["exit"]["code"]), (encoded("hi"), 3))
        self.assertIsNone(self.audited("fred", "exec on task " + own["id"])[0]["refused"])
        self.post("exec/back", {"command": ["true"]}, status=403, token=token)
        self.assertTrue(self.audited("fred", "exec on task " + other["id"])[0]["refused"])

    def test_a_command_ends_when_its_client_leaves(self):
        self.deploy("left")
        file = Path(self.cluster.base, "pid")
        connection = self.send("POST", "exec/left", {"command": ["sh", "-c", f"echo $$ >{file}; exec sleep 1000"]})
        pid = int(until(lambda: file.exists() and file.read_text(), 20, "the command runs"))
        connection.close()
        until(lambda: not alive(pid), 10, "the command ends")

    def test_an_interactive_command_belongs_to_its_caller(self) -> None:
        task = self.deploy("shell")
        token = self.token_of("ida", ["view", "exec", "host"], job="shell")
        for name, rights in (("ivo", ["view"]), ("ines", ["exec"])):
            self.token_of(name, ["view"])
            self.post("exec/shell/start", {"command": ["true"]}, status=403, token=self.token_of(name, rights, job="other"))
        session = self.start_exec("shell", "cat; exit 3", token=token)
        self.audited("ida", "exec on task " + task["id"])
        for action in ("output", "input", "close-input", "resize", "signal"):
            self.post(session + action, status=404)  # Even for an administrator.
        self.post(session + "signal", {"signal": 99}, status=400, token=token)
        self.post(session + "input", {"data": encoded("hi")}, token=token)
        self.post(session + "close-input", token=token)
        events = self.post(session + "output", token=token)
        self.assertEqual((events[0]["output"], events[-1]["exit"]["code"]), (encoded("hi"), 3))
        self.post(session + "output", status=404, token=token)

    def test_an_interactive_command_ends_with_its_reader_its_input_or_its_permission(self) -> None:
        self.deploy("ending")
        token = self.token_of("jo", ["view", "exec", "host"])
        for end in ("reader", "input", "permission"):
            session = self.start_exec("ending", "echo $$; exec sleep 1000", token=token)
            connection = self.send("POST", session + "output", token=token)
            output = connection.getresponse()
            pid = int(base64.b64decode(json.loads(output.readline())["output"]))
            self.post(session + "output", status=400, token=token)
            self.assertTrue(alive(pid))
            if end == "reader":
                connection.close()
            elif end == "input":
                self.post(session + "input?timeout=200ms", {"data": encoded("x" * 2_500_000)}, status=504, token=token)
            else:
                self.cluster("rights", "revoke", "jo", "exec", check=True)
            until(lambda: not alive(pid), 30, f"the command ends with its {end}")

    def test_only_an_interactive_command_without_a_reader_expires(self) -> None:
        self.deploy("expiry")
        silent = self.start_exec("expiry", "head -c 2")
        reader = self.send("POST", silent + "output")
        file = Path(self.cluster.base, "unread")
        unread = self.start_exec("expiry", f"echo $$ >{file}; exec sleep 1000")
        pid = until(lambda: file.exists() and file.read_text().strip(), 10, "the command starts")
        until(lambda: not alive(pid), 45, "the unread command ends")
        self.post(unread + "output", status=404)
        self.post(silent + "input", {"data": encoded("hi")})
        self.assertEqual(json.loads(reader.getresponse().readline())["output"], encoded("hi"))

    def test_changes_are_conditional_and_safe_to_repeat(self):
        job = {**SMALL, "name": "once", "shell": "true"}
        self.assertEqual(self.post("jobs", job, Idempotency_Key="a"), self.post("jobs", job, Idempotency_Key="a"))
        self.assertEqual(self.get("jobs?name=once")["matched"], 1)
        self.post("jobs", {**job, "shell": "false"}, status=400, Idempotency_Key="a")
        self.deploy("guarded")
        revision = self.get("services/guarded")["revision"]
        for _ in range(2):
            self.assertEqual(self.post("services/guarded/restart", Idempotency_Key="b", If_Match=revision),
                             {"name": "guarded", "version": 2})
        self.assertEqual(self.post("services/guarded/remove", status=412, If_Match=revision)["code"], "conflict")

    def test_secrets(self):
        secret = self.post("secrets/db%2Fpassword", {"value": encoded("swordfish")}, If_Match=0, Idempotency_Key="s")
        self.post("secrets/db%2Fpassword", {"value": encoded("other")}, status=412, If_Match=0)
        self.assertEqual(self.get("secrets"), [secret])
        self.audited("local", "db/password")
        [secret] = self.post("reseal-secrets")
        self.post("secrets/db%2Fpassword/remove", If_Match=secret["revision"])
        repeated = self.post("secrets/db%2Fpassword", {"value": encoded("swordfish")}, Idempotency_Key="s")
        self.assertEqual(repeated, secret)
        self.get("secrets/db%2Fpassword", status=404)

    def test_a_schedule_runs_an_uploaded_file(self):
        script = b"#!/bin/sh\n" + b"#\n" * 200_000 + b"printf 42 | tee $CLUSTER_RESULT\n"
        digest = self.post("uploads?job=script&executable", script)["digest"]
        job = {**SMALL, "name": "script", "command": ["./run"], "schedule": "@yearly"}
        local = Path(self.cluster.base, "run")
        local.write_bytes(script)
        self.post("jobs", {**job, "uploads": [str(local)]}, status=400)
        self.post("jobs", {**job, "uploads": [{"source": "run", "digest": digest}]})
        run = self.post("schedules/script/run")["id"]
        self.assertEqual([event["data"] for event in self.get(f"logs/{run}?follow") if event["data"]], [encoded("42")])
        self.assertEqual(self.get(f"jobs/{run}/wait")["exit_code"], 0)
        self.assertEqual(self.get(f"jobs/{run}/results")["results"][0]["result"], encoded("42"))
        self.assertEqual(self.get(f"jobs/{run}")["state"], "succeeded")

    def test_volumes(self):
        self.deploy("db", volumes=["data:data"])
        [volume] = [one["name"] for one in self.get("volumes")["volumes"]]
        [snapshot] = [one["name"] for one in self.post(f"volumes/{volume}/snapshot", {"name": "old"})["volumes"]]
        self.post(f"volumes/{snapshot}/assign", {"role": "ops"})
        self.assertEqual({one["name"]: one["role"] for one in self.get("volumes")["volumes"]}[snapshot], "ops")
        self.post(f"volumes/{snapshot}/remove")
        self.assertEqual([one["name"] for one in self.get("volumes")["volumes"]], [volume])

    def test_labels_are_set_and_removed_separately(self):
        path = f"agents/{self.agent}/labels"
        self.assertEqual(self.post(path, {"labels": {"disk": "ssd"}})["labels"], {"disk": "ssd"})
        self.assertEqual(self.post(path, {"remove": ["disk"]})["labels"], {})

    def test_a_drain_with_a_deadline(self):
        agent = f"agents/{self.agent}"
        self.assertIn(self.post(agent + "/drain-within", {"deadline": "1h"})["mode"], ("draining", "drained"))
        self.post(agent + "/activate")

    def test_maintenance_and_reservations(self):
        agent = f"agents/{self.agent}"
        window = {"begins": "2090-01-01T00:00:00Z", "ends": "2090-01-02T00:00:00Z"}
        part = {"holders": [{"role": "ops"}], "resources": {"cpus": 0.1}}
        self.post(agent + "/maintenance", window, If_Match=self.get(agent)["revision"])
        self.post(agent + "/reserve", part)
        self.assertLessEqual({"maintenance", "reservations"}, set(self.get(agent)))
        self.assertIsNone(self.post(agent + "/cancel-maintenance")["maintenance"])
        self.assertEqual(self.post(agent + "/unreserve", part)["reservations"], [])
        name = self.post("reservations", {"role": "ops", "count": 1, **window})["name"]
        self.assertEqual([row["name"] for row in self.get("reservations")["rows"]], [name])
        self.post(f"reservations/{name}/remove")
        self.post(f"agents/{self.get(agent)['endpoint']}/stop", status=400)

    def test_keys(self):
        start = self.get("keys")["revision"]
        revision = self.post("keys/a%2Fb", b"one", If_Match=0)["revision"]
        self.post("keys/a%2Fb", b"two", status=412, If_Match=0)
        self.assertEqual(self.get("keys?prefix=a/")["keys"], [self.get("keys/a%2Fb")])
        self.post("keys/a%2Fb/remove", If_Match=revision)
        changes = self.get(f"key-changes?after={start}&wait=10")["changes"]
        self.assertEqual([(one["value"], one["is_deleted"]) for one in changes], [(encoded("one"), False), ("", True)])

    def test_backups_cannot_be_sent_to_a_directory_of_the_master(self):
        self.assertIn("s3://", self.post("backup-schedule", {"place": self.cluster.base}, status=400)["error"])
        self.assertNotEqual(self.get("backup-schedule")["place"], self.cluster.base)

    def test_a_backup_can_be_restored(self):
        file = Path(self.cluster.base, "backup")
        file.write_bytes(self.post("backup"))
        program("restore", str(file), "--dir", self.cluster.base + "/restored", "--listen", "127.0.0.1:7400", check=True)


class MembersTest(ApiTest):
    up = ("--masters", "3", "--agents", "1")

    def test_a_stream_fails_when_its_master_stops_leading(self):
        self.cluster("roles", "web", "--weight", "1", check=True)  # Waits for the newest format of the state.
        self.deploy("web")
        self.post("exec/web", {"command": ["true"]})
        self.audited("local", "exec on task")
        masters = self.get("masters")
        self.assertEqual([master["is_up"] for master in masters], [True] * 3)
        stream = self.send("GET", "logs/web?follow").getresponse()
        shell = self.send("POST", self.start_exec("web", "echo up; exec cat") + "output").getresponse()
        follower = next(master["id"] for master in masters if not master["is_leader"])
        self.post(f"members/{follower}/lead")
        self.assertEqual(json.loads(stream.read().splitlines()[-1])["code"], "no_leader")
        self.assertIn("connection to the command was lost", json.loads(shell.read().splitlines()[-1])["error"])
        self.assertEqual(self.get("members")["leader"], follower)


if __name__ == "__main__":
    unittest.main()
