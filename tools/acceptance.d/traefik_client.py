"""Traefik's Marathon provider routes without a failed request, and Prometheus discovers the tasks."""
from __future__ import annotations

import collections
import http.client
import json
import pathlib
import shlex
import threading

import installation
import local_mesos
import machines
import testbeds
from marathon_api import call, fetch, server, settle

VERSION = "2.11.2"
ENTRY = "127.0.0.1:8000"
PROMETHEUS = "127.0.0.1:9090"
# It listens only after 3 s, by when Traefik has seen the task.
SERVER = """
import http.server, os, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"orders 1\\n" if self.path == "/metrics" else os.environb[b"MESOS_TASK_ID"])
    def log_message(self, *_):
        pass
time.sleep(3)
http.server.ThreadingHTTPServer(("", int(os.environ["PORT0"])), Handler).serve_forever()
"""
APP = {"id": "/shop/web", "cmd": f"exec /usr/bin/python3 -c {shlex.quote(SERVER)}", "cpus": 0.1, "mem": 64,
       "instances": 2, "portDefinitions": [{"port": 0, "name": "http"}],
       "labels": {"traefik.http.routers.web.rule": "PathPrefix(`/`)", "team": "shop"},
       "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/", "intervalSeconds": 1, "delaySeconds": 0}]}


class Visitor(threading.Thread):
    """Sends one request after the other, and repeats none."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.tasks: list[str] = []
        self.failures: collections.Counter[str] = collections.Counter()
        self.done = threading.Event()

    def run(self) -> None:
        while not self.done.wait(0.02):
            try:
                self.tasks.append(fetch(f"http://{ENTRY}/"))
            except (OSError, http.client.HTTPException) as error:
                self.failures[str(error)] += 1


def scraped_tasks() -> set[str]:
    targets = json.loads(fetch(f"http://{PROMETHEUS}/api/v1/targets"))["data"]["activeTargets"]
    return {one["discoveredLabels"]["__meta_marathon_task"] for one in targets
            if one["health"] == "up" and one["discoveredLabels"]["__meta_marathon_app_label_team"] == "shop"}


def expect_routes(bed: testbeds.Testbed, visitor: Visitor, instances: int, when: str) -> None:
    def running() -> set[str]:
        tasks = {task["id"] for framework in bed.cluster.frameworks() for task in framework["tasks"]}
        return tasks if len(tasks) == instances else set()

    settle(bed)
    tasks = local_mesos.until(running, 60, f"only the wanted tasks run {when}")
    first = len(visitor.tasks)
    local_mesos.until(lambda: set(visitor.tasks[first:][-20:]) == tasks, 60, f"Traefik routes to {tasks} {when}")
    local_mesos.until(lambda: scraped_tasks() == tasks, 60, f"Prometheus scrapes {tasks} {when}")
    if visitor.failures:
        raise local_mesos.Failure(f"requests have failed {when}: {dict(visitor.failures)}")
    print(f"{len(visitor.tasks)} requests and no failure {when}; Prometheus scrapes {instances} tasks", flush=True)


def use(bed: testbeds.Testbed, visitor: Visitor) -> None:
    path = "/v2/apps/shop/web"
    expect_routes(bed, visitor, 2, "at the start")
    call(bed, path, "PUT", {"env": {"COLOUR": "green"}})
    expect_routes(bed, visitor, 2, "after a deployment")
    for instances in (3, 2):
        call(bed, path, "PUT", {"instances": instances})
        expect_routes(bed, visitor, instances, f"after scaling to {instances}")
    agent = call(bed, f"{path}/tasks")["tasks"][0]["slaveId"]
    bed.admin.run("agents", "drain", agent, "--wait")
    expect_routes(bed, visitor, 2, "after a drain")
    bed.kill_leader()
    local_mesos.until(lambda: bool(call(bed, path, "PUT", {"env": {"COLOUR": "red"}})), 60, "the next leader deploys")
    expect_routes(bed, visitor, 2, "after a failover and a deployment")


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    installation.require(prometheus="prometheus")
    traefik = cache.conda("traefik", f"traefik={VERSION}") / "bin/traefik"
    machines.go_apart()
    with testbeds.testbed(kind, build) as bed:
        bed.start(as_admin=True)
        call(bed, "/v2/apps", "POST", APP)
        settle(bed)
        discovery = {"servers": [f"http://{one}" for one in bed.masters()], "refresh_interval": "1s"}
        pathlib.Path(bed.cluster.directory, "prometheus.yml").write_text(json.dumps(
            {"scrape_configs": [{"job_name": "apps", "scrape_interval": "2s", "marathon_sd_configs": [discovery]}]}))
        with (server(bed.cluster.directory, str(traefik), "--global.checknewversion=false",
                     "--global.sendanonymoususage=false", f"--entrypoints.web.address={ENTRY}",
                     f"--providers.marathon.endpoint=http://{','.join(bed.masters())}"),
              server(bed.cluster.directory, "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=metrics",
                     f"--web.listen-address={PROMETHEUS}")):
            local_mesos.until(lambda: fetch(f"http://{ENTRY}/"), 60, "Traefik has the route")
            visitor = Visitor()
            visitor.start()
            try:
                use(bed, visitor)
            finally:
                visitor.done.set()
                visitor.join()
