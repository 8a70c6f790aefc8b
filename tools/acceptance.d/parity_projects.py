"""The projects of `tools/acceptance compose-parity`. Their commands use parity_service.sh."""
from __future__ import annotations

import dataclasses
from typing import Any


@dataclasses.dataclass(frozen=True)
class Step:
    """A command of `docker compose` and its counterpart of `cluster`, or orders for services."""
    name: str
    docker: str = ""
    cluster: str = ""
    orders: dict[str, str] = dataclasses.field(default_factory=dict)
    version: int = 0  # Sets ${V} in the file, and moves the tag of the project's image.


@dataclasses.dataclass(frozen=True)
class Project:
    name: str
    services: dict[str, dict[str, Any]]
    steps: list[Step]
    rest: dict[str, Any] = dataclasses.field(default_factory=dict)  # Other top-level elements.
    is_ordered: bool = False  # Dependencies determine the order of all events, across services.


def deploy(name: str, docker: str = "", cluster: str = "", version: int = 0) -> Step:
    return Step(name, f"up -d {docker}", f"deploy compose.yaml {cluster}", version=version)


def life(*crashing: str) -> list[Step]:
    """Returns the steps that follow the first deployment."""
    return [deploy("unchanged"), deploy("edit", version=2),
            Step("crash", orders=dict.fromkeys(crashing, "say crashed; exit 1")), deploy("repair"),
            Step("stop", "stop", "projects stop {project}"),
            Step("start", "start", "projects start {project}"),
            Step("remove", "down", "projects remove {project}")]


def after(service: str, condition: str = "healthy", **more: bool) -> dict[str, Any]:
    return {"depends_on": {service: {"condition": f"service_{condition}", **more}}}


DEPLOY = deploy("deploy", version=1)
PURGE = Step("purge", "down --volumes", "projects remove {project} --volumes")
EDITED: dict[str, Any] = {"environment": {"VERSION": "-v${V}"}}
ALWAYS: dict[str, Any] = {"restart": "always"}
CHECKED: dict[str, Any] = {"healthcheck": {
    "test": "wget -qO- http://127.0.0.1:8000/name", "interval": "2s", "retries": 20}}
SHOW_IMAGE = "say image=`cat /www/index.html`; serve"

PROJECTS = [
    Project("chain", {
        "db": CHECKED | ALWAYS,
        "app": CHECKED | EDITED | after("db") | {"command": "ask db; serve 'ask db'"},
        "web": after("app") | {"command": "serve 'ask app'"},
    }, [DEPLOY, *life("db")], is_ordered=True),
    Project("volumes", {
        "db": EDITED | ALWAYS | {"command": "count /named; count /anonymous; count /tmp; serve",
                                 "volumes": ["data:/named", "/anonymous"]},
    }, [DEPLOY, *life("db"), deploy("return"),
        deploy("renew", "--renew-anon-volumes", "--renew-anon-volumes", version=3), PURGE,
        deploy("fresh"), PURGE], {"volumes": {"data": {}}}),
    Project("migration", {
        "migrate": {"command": "say began; sleep 1; say completed"},
        "app": EDITED | after("migrate", "completed_successfully"),
    }, [DEPLOY, *life("app")], is_ordered=True),
    Project("follower", {
        "db": CHECKED | EDITED | ALWAYS,
        "app": after("db", restart=True),
    }, [DEPLOY, *life("db")], is_ordered=True),
    Project("scheduler", {"cron": EDITED | {"mem_limit": "900g"}}, [DEPLOY, *life("cron")]),
    Project("seed", {
        "db": EDITED,
        "seed": {"command": "say failed; exit 1"},
    }, [DEPLOY, *life("db")]),
    Project("policies", {
        "never": {"restart": "no"},
        "always": ALWAYS | EDITED,
        "unless": {"restart": "unless-stopped"},
        "failure": {"restart": "on-failure"},
    }, [DEPLOY,
        Step("exit", orders=dict.fromkeys(["never", "always", "unless", "failure"],
                                          "say exited; exit 0")),
        *life("never", "always", "unless", "failure")]),
    Project("retries", {
        "worker": EDITED | {"restart": "on-failure:2"},
    }, [DEPLOY, *(Step(f"failure-{n}", orders={"worker": "say failed; exit 1"}) for n in (1, 2, 3)),
        *life("worker")]),
    Project("tags", {
        "app": EDITED | {"command": SHOW_IMAGE},
        "db": {"command": SHOW_IMAGE, "pull_policy": "missing"},
    }, [DEPLOY, *life("db")[:-1], deploy("pull", "--pull always", "--pull"), PURGE]),
    Project("unhealthy", {
        "web": EDITED | ALWAYS | {"healthcheck": {"test": "false", "interval": "2s", "retries": 2}},
        "client": after("web", "started"),
    }, [DEPLOY, Step("ask", orders={"client": "ask web"}), PURGE]),
    Project("names", {
        "live": EDITED | {"networks": {"front": {"aliases": ["db"]}}, "container_name": "broker"},
        "trial": {"networks": {"back": {"aliases": ["db"]}}},
        "shop": {"networks": ["front"], "links": ["live:store"]},
        "test": {"networks": ["back"], "links": ["trial:store"]},
    }, [DEPLOY, Step("ask", orders={"shop": "ask db; ask store; ask broker",
                                    "test": "ask db; ask store; ask live",
                                    "live": "listen broker; listen db"}),
        *life("live")], {"networks": {"front": {}, "back": {}}}),
    Project("selection", {
        "db": CHECKED,
        "app": EDITED | after("db"),
        "other": {},
        "debug": {"profiles": ["debug"]},
    }, [Step("run", "run --rm app 'ask db; exit 3'",
             "run --file compose.yaml --service app -- 'ask db; exit 3'", version=1),
        deploy("single", "app", "--service app"),
        Step("stop-one", "stop db", "projects stop {project} db"), *life("app")]),
    Project("broken", {
        "migrate": {"command": "say ran-v${V}; [ ${V} != 3 ]"},
        "app": EDITED | after("migrate", "completed_successfully"),
        "worker": EDITED | {"command": "if [ ${V} = 4 ]; then say failed; exit 1; fi; serve"},
    }, [DEPLOY, deploy("bad-migration", version=3), deploy("bad-worker", version=4),
        *life("app")[1:]]),
]
