"""The tests of test_arguments.py that need containers: the APIs of Docker and ECS."""
import json

from docker_api import DockerApiTest, read_streams
from namespaces import run_in_namespaces
from optional_apis import enable_api
from test_arguments import OddText
from test_ecs import headers_for


class ContainerArgumentTest(OddText, DockerApiTest):
    up = ("--masters", "1", "--agents", "1")

    def setUp(self):
        super().setUp()
        self.environment = [f"{name}={value}" for name, value in self.variables.items()]

    def test_docker_run(self):
        path = self.create("", Cmd=self.command(""), Env=self.environment, Labels=self.labels)
        self.check(self.output_of(path))
        self.assertEqual(self.call("GET", path + "/json")["Config"]["Labels"], self.labels)

    def test_docker_exec(self):
        path = self.start(self.create("exec sleep 600"))
        run = self.call("POST", path + "/exec", {"Cmd": self.command(""), "Env": self.environment, "AttachStdout": True}, 201)
        with self.connect(f"/exec/{run['Id']}/start") as (_, file):
            self.check(read_streams(file)[1])

    def test_ecs_definitions_and_overrides(self):
        ecs = enable_api(self.cluster, "ecs")

        def call(operation, **request):
            body = json.dumps(request).encode()
            status, response = ecs.request("POST", "/", body, headers=headers_for(ecs, operation, body))
            self.assertEqual(status, 200, response)
            return response

        plain = {"name": "app", "image": self.registry.image, "memory": 32}
        odd = {"name": "app", "command": self.command(""),
               "environment": [{"name": name, "value": value} for name, value in self.variables.items()]}
        for family, container, overrides in (("defined", plain | odd, []), ("overridden", plain, [odd])):
            with self.subTest(family):
                call("RegisterTaskDefinition", family=family, networkMode="none", containerDefinitions=[container])
                known = {job["id"] for job in self.cluster.json("jobs")}
                call("RunTask", taskDefinition=family, overrides={"containerOverrides": overrides})
                [job] = {job["id"] for job in self.cluster.json("jobs")} - known
                self.check(self.first_line(job))


if __name__ == "__main__":
    run_in_namespaces("--net")
