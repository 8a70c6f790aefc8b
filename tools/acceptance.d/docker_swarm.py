"""Docker's CLI deploys, scales, updates and rolls back two stacks; docker-py and Traefik use the same API."""
from __future__ import annotations

import json
import pathlib
import subprocess

import docker_setup
import installation
import local_mesos
import machines
import marathon_api
import traefik_client
from docker_engine import expect, expect_in
from local_mesos import until

STACK = """
services:
  web:
    image: ${IMAGE}
    command: sh -c 'echo serving $$(cat /www/index.html); exec httpd -f -h /www'
    stop_signal: SIGKILL
    ports: ["${PORT}:80"]
    networks: [front]
    healthcheck: {test: "wget -qO- 127.0.0.1", interval: 2s}
    deploy:
      replicas: 2
      labels: ["traefik.enable=true", "traefik.http.services.web${PORT}.loadbalancer.server.port=80"]
      update_config: {order: start-first, monitor: 1s, failure_action: rollback}
      rollback_config: {parallelism: 0, monitor: 1s}
  db:
    image: ${IMAGE}
    command: sh -c 'cat /run/secrets/password /greeting >> /data/index.html; exec httpd -f -h /data'
    stop_signal: SIGKILL
    networks: [back]
    volumes: ["data:/data"]
    secrets: [password]
    configs: [greeting]
  monitor:
    image: ${IMAGE}
    command: sleep 100000
    stop_signal: SIGKILL
    networks: [front, back]
    deploy: {mode: global}
networks: {front: {}, back: {attachable: true}}
volumes: {data: {}}
secrets: {password: {file: ./password}}
configs: {greeting: {file: ./greeting}}
"""
PORTS = {"books": 8080, "games": 8081}


class Swarm:
    def __init__(self, cluster: local_mesos.Cluster, programs: pathlib.Path) -> None:
        self.cluster = cluster
        self.docker = docker_setup.Docker(cluster, programs)
        self.run = self.docker.run
        self.registry = docker_setup.Registry()

    def deploy(self, stack: str) -> None:
        for name, text in ("stack.yaml", STACK), ("password", stack), ("greeting", "!"):
            (self.docker.home / name).write_text(text)
        self.docker.environment |= {"IMAGE": self.registry.image, "PORT": str(PORTS[stack])}
        self.run("stack", "deploy", "-c", "stack.yaml", stack)
        for service, replicas in ("web", "2/2"), ("db", "1/1"), ("monitor", "3/3"):
            self.await_replicas(f"{stack}_{service}", replicas)

    def await_replicas(self, service: str, replicas: str) -> None:
        until(lambda: self.run("service", "ls", "-f", f"name={service}", "--format", "{{.Replicas}}") == replicas,
              90, f"{service} has {replicas} replicas")

    def await_page(self, text: str) -> None:
        until(lambda: all(self.cluster.get("127.0.0.1:8080", "/")[2].strip() == text for _ in range(10)),
              60, f"the published port says {text}")

    def nodes_of(self, service: str) -> list[str]:
        nodes = self.run("service", "ps", "-f", "desired-state=running", "--format", "{{.Node}}", service)
        return sorted(nodes.split())

    def job(self, network: str, script: str) -> str:
        self.run("service", "create", "--name", "job", "--mode", "replicated-job", "--network", network,
                 self.registry.image, "sh", "-c", script)
        self.await_replicas("job", "0/0 (1/1 completed)")
        output = self.run("service", "logs", "--raw", "job")
        self.run("service", "rm", "job")
        return output

    def deploy_stacks(self) -> None:
        for stack in PORTS:
            self.deploy(stack)
        self.await_page("one")
        tasks = self.run("stack", "ps", "-q", "books")
        self.deploy("books")
        expect(self.run("stack", "ps", "-q", "books"), tasks)
        expect(self.run("stack", "ls", "--format", "{{.Name}}:{{.Services}}").split(), ["books:3", "games:3"])
        expect_in("PublishedPort = 8080", self.run("service", "inspect", "--pretty", "books_web"))
        expect_in("books_web.2.", self.run("service", "logs", "--timestamps", "books_web"))
        expect(self.run("service", "logs", "--raw", "books_web").splitlines(), ["serving one"] * 2)
        expect(json.loads(self.run("config", "inspect", "books_greeting"))[0]["Spec"]["Data"], "IQ==")
        for kind, name in ("secret", "password"), ("config", "greeting"), ("network", "back"), ("volume", "data"):
            expect_in("in use", self.run(kind, "rm", f"books_{name}", code=1))

    def resolve_names(self) -> None:
        for stack in PORTS:
            expect(self.job(f"{stack}_back", "wget -qO- db"), f"{stack}!")
        task = self.run("ps", "-q", "-f", "name=books_db")
        expect(self.run("exec", task, "cat", "/run/secrets/password"), "books")
        script = "nslookup -type=a tasks.web | grep -c '^Name'; wget -qO- books_db 2>/dev/null || echo refused"
        expect(self.job("books_front", script).split(), ["2", "refused"])
        expect(self.run("run", "--rm", "--network", "games_back", self.registry.image, "wget", "-qO-", "db"), "games!")

    def update_and_roll_back(self) -> None:
        self.run("service", "scale", "books_web=3")
        expect(len(self.nodes_of("books_web")), 3)
        self.run("service", "update", "--detach", "--image", self.registry.push("2", "two"), "books_web")
        self.cluster.kill(self.cluster.leader())
        state = ["service", "inspect", "--format", "{{.UpdateStatus.State}}", "books_web"]
        until(lambda: self.docker.attempt(state).stdout.strip() == "completed", 120, "the next leader completes it")
        self.await_page("two")
        self.run("service", "rollback", "books_web")
        self.await_page("one")
        until(lambda: self.run(*state) == "rollback_completed", 60, "the rollback is complete")
        self.docker.attempt(["service", "update", "--args", "false", "books_web"])
        until(lambda: self.run(*state) == "rollback_completed", 60, "the failed update is rolled back")
        expect_in("Failed", self.run("service", "ps", "books_web"))
        expect_in("update paused", self.run("service", "update", "--args", "false", "books_db", code=1))
        self.run("service", "rollback", "books_db")
        expect(self.job("books_back", "wget -qO- db"), "books!books!")

    def label_and_drain(self) -> None:
        nodes = self.run("node", "ls", "--format", "{{.Hostname}}").split()
        node = next(one for one in nodes if one not in self.nodes_of("books_db") + self.nodes_of("games_db"))
        self.run("node", "update", "--label-add", "disk=ssd", node)
        expect_in("disk=ssd", self.run("node", "inspect", "--pretty", node))
        self.run("service", "update", "--constraint-add", "node.labels.disk==ssd", "games_monitor")
        expect(self.nodes_of("games_monitor"), [node])
        self.run("node", "update", "--availability", "drain", node)
        until(lambda: not self.run("node", "ps", "-q", "-f", "desired-state=running", node), 90, "it is drained")
        self.await_replicas("books_monitor", "2/2")
        self.await_replicas("books_web", "3/3")
        self.run("node", "update", "--availability", "active", node)
        self.await_replicas("books_monitor", "3/3")
        self.run("service", "create", "--name", "once", "--mode", "global-job", self.registry.image, "true")
        expect(sorted(self.run("service", "ps", "--format", "{{.Node}}", "once").split()), sorted(nodes))
        self.run("service", "rm", "once")

    def route_with_traefik(self, program: pathlib.Path) -> None:
        options = [f"endpoint={self.docker.environment['DOCKER_HOST']}", "swarmMode=true", "exposedByDefault=false",
                   "defaultRule=PathPrefix(`/`)"]
        with marathon_api.server(self.cluster.directory, str(program), "--global.checknewversion=false",
                                   "--global.sendanonymoususage=false", "--entrypoints.web.address=127.0.0.1:8000",
                                   *(f"--providers.docker.{one}" for one in options)):
            until(lambda: self.cluster.get("127.0.0.1:8000", "/")[2].strip() == "one", 60, "Traefik routes to a task")

    def remove_stacks(self) -> None:
        [home] = self.nodes_of("books_db")
        self.run("stack", "rm", *PORTS)
        self.run("volume", "rm", *(f"{stack}_data" for stack in PORTS))
        expect([self.run(kind, "ls", "-q") for kind in ("service", "secret", "config", "volume")], [""] * 4)
        operator = local_mesos.Operator(self.cluster)
        until(lambda: not any(operator.rows(kind) for kind in ("services", "secrets", "volumes")), 60, "all is gone")
        self.run("service", "create", "--mode", "replicated-job", "--mount", "src=books_data,dst=/data",
                 "--constraint", f"node.hostname!={home}", self.registry.image, "test", "!", "-e", "/data/index.html")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    programs = docker_setup.install(cache)
    python = cache.python("docker-py-7.2.0", "docker==7.2.0", "testcontainers==4.15.0") / "bin/python"
    traefik = cache.conda(f"traefik-{traefik_client.VERSION}", f"traefik={traefik_client.VERSION}") / "bin/traefik"
    machines.go_apart()
    with local_mesos.Cluster(build) as cluster:
        swarm = Swarm(cluster, programs)
        for step in swarm.deploy_stacks, swarm.resolve_names, swarm.update_and_roll_back, swarm.label_and_drain:
            print(step.__name__.replace("_", " "), flush=True)
            step()
        print("Traefik and docker-py", flush=True)
        swarm.route_with_traefik(traefik)
        command = [str(python), str(pathlib.Path(__file__).with_name("docker_swarm_python.py")), swarm.registry.image]
        expect(subprocess.run(command, env=swarm.docker.environment, timeout=300, check=False).returncode, 0)
        swarm.remove_stacks()
