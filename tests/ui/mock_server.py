#!/usr/bin/env python3
"""Serves the pages of web/ with an invented cluster, to work on them without building anything.

tests/ui/mock_server.py --port 8080          10,000 agents and 100,000 tasks
tests/ui/mock_server.py --login              asks for a token: "operator" or "viewer"
"""

import argparse
import datetime
import http.server
import json
import math
import mimetypes
import pathlib
import re
import threading
import time
import urllib.parse
from typing import Any

from mock_data import HOSTILE, Data, Row, ago, job_details, task_details

PAGES = pathlib.Path(__file__).resolve().parents[2] / "web"
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
)
RIGHTS = [
    "view",
    "output",
    "run",
    "run_as",
    "kill",
    "exec",
    "framework",
    "keys",
    "secrets",
    "agents",
    "members",
    "permissions",
]
ACCOUNTS = {"operator": RIGHTS, "viewer": ["view", "output"]}
LISTS = (
    "agents",
    "jobs",
    "schedules",
    "tasks",
    "services",
    "frameworks",
    "roles",
    "reservations",
    "audit",
    "grants",
    "tokens",
)
CONTROLS = {"search", "sort", "order", "offset", "limit", "fields"}


class Problem(Exception):
    def __init__(self, status: int, error: str, **more: str) -> None:
        super().__init__(error)
        self.status = status
        self.body = {"error": error, **more}


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, port: int, data: Data, needs_login: bool = False) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.data = data
        self.needs_login = needs_login
        self.began = time.time()
        self.ended = threading.Event()

    def shutdown(self) -> None:
        self.ended.set()
        super().shutdown()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}"


def select(rows: list[Row], query: dict[str, str]) -> Row:
    """Applies search, filters, order and paging."""
    found = rows
    for name, value in query.items():
        if name not in CONTROLS:
            values = set(value.split(","))
            found = [row for row in found if str(row.get(name)) in values]
    if text := query.get("search", "").lower():
        found = [row for row in found if any(text in str(value).lower() for value in row.values())]
    if sort := query.get("sort"):
        field = sort
        found = sorted(
            found,
            key=lambda row: (row.get(field) is None, row.get(field)),
            reverse=query.get("order") == "desc",
        )
    offset, limit = int(query.get("offset", 0)), int(query.get("limit", 100))
    page = found[offset : offset + limit]
    if fields := query.get("fields"):
        names = fields.split(",")
        page = [{name: row.get(name) for name in names} for row in page]
    return {"total": len(rows), "matched": len(found), "position": 1, "rows": page}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Server

    def log_message(self, format: str, *arguments: Any) -> None:
        pass

    def send(self, status: int, body: bytes, kind: str, **headers: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Security-Policy", POLICY)
        self.send_header("X-Content-Type-Options", "nosniff")
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        try:
            self.end_headers()
            self.wfile.write(body)
        except ConnectionError:
            self.close_connection = True  # The page has lost interest.

    def send_json(self, value: Any, status: int = 200, **headers: str) -> None:
        self.send(status, json.dumps(value).encode() + b"\n", "application/json", **headers)

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        if not url.path.startswith("/cluster/v1/"):
            return self.send_page(url.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        parts = [
            urllib.parse.unquote(part) for part in url.path.removeprefix("/cluster/v1/").split("/")
        ]
        try:
            begin = time.process_time()
            etag = f'"{self.server.data.version}-{hash(self.path)}"'
            is_steady = parts[0] in ("overview", *LISTS) and len(parts) < 4
            if is_steady and self.headers.get("If-None-Match") == etag:
                return self.send(304, b"", "application/json", ETag=etag)
            self.check("output" if "output" in parts else "view", parts[0])
            answer = self.answer(parts, query)
            if isinstance(answer, bytes):
                return self.send(200, answer, "application/octet-stream")
            cost = (time.process_time() - begin) * 10  # The masters are faster than this.
            tag = {"ETag": etag} if is_steady else {}
            self.send_json(answer, 200, Server_Timing=f"query;dur={cost:.2f}", **tag)
        except Problem as problem:
            self.send_json(problem.body, problem.status)
        return None

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        parts = [
            urllib.parse.unquote(part) for part in self.path.removeprefix("/cluster/v1/").split("/")
        ]
        try:
            if not self.headers.get("X-Cluster-Request"):
                raise Problem(400, "the header X-Cluster-Request is missing")
            if parts == ["session"]:
                token = json.loads(body)["token"]
                if token not in ACCOUNTS:
                    raise Problem(401, "this token is unknown or has expired")
                return self.send_json(
                    {}, Set_Cookie=f"account={token}; HttpOnly; SameSite=Strict; Path=/"
                )
            self.send_json(self.change(parts, body))
        except Problem as problem:
            self.send_json(problem.body, problem.status)
        return None

    def do_DELETE(self) -> None:
        self.send_json({}, Set_Cookie="account=; Path=/; Max-Age=0")

    def send_page(self, path: str) -> None:
        if not path.startswith("/ui/"):
            return self.send(302, b"", "text/plain", Location="/ui/")
        file = (PAGES / path.removeprefix("/ui/")).resolve()
        if not file.is_relative_to(PAGES) or not file.is_file():
            file = PAGES / "index.html"
        return self.send(
            200,
            file.read_bytes(),
            mimetypes.guess_type(file.name)[0] or "text/plain",
            Cache_Control="no-cache",
        )

    @property
    def account(self) -> str:
        found = re.search(r"account=(\w+)", self.headers.get("Cookie", ""))
        return found[1] if found else ""

    def check(self, right: str, what: str) -> None:
        if self.server.needs_login and what != "session":
            if not self.account:
                raise Problem(401, "log in first")
            if right not in ACCOUNTS[self.account]:
                raise Problem(403, f"{self.account} lacks the right {right}", right=right)

    def find(self, rows: list[Row], key: str) -> Row:
        for row in rows:
            if row["id"] == key:
                return row
        raise Problem(404, f"there is no {key}")

    def service(self, key: str) -> Row:
        for row in self.server.data.service_details:
            if row["name"] == key:
                return row
        raise Problem(404, f"no service {key}")

    def answer(self, parts: list[str], query: dict[str, str]) -> Any:
        data = self.server.data
        match parts:
            case ["session"]:
                rights = ACCOUNTS.get(self.account, []) if self.server.needs_login else RIGHTS
                return {
                    "principal": self.account,
                    "groups": [],
                    "is_enforced": self.server.needs_login,
                    "logins": ["token", "oidc"],
                    "rights": rights,
                    "cluster": "example",
                    "version": "0.1.0",
                    "master": "2",
                }
            case ["overview"]:
                return data.overview()
            case [name] if name in LISTS:
                return select(getattr(data, name), query)
            case ["services", key]:
                return self.service(key)
            case ["services", key, "instances"]:
                return {"cursor": "1", "instances": data.instances_of(self.service(key))}
            case ["events", "history"]:
                texts = "id reason message actor service job framework task last_task agent hostname"
                event: Row = dict.fromkeys(texts.split(), HOSTILE)
                event.update(at=10**12, last_at=10**12 + 9000, kind="task_failed", severity="error", count=3)
                decisions = self.service(query["service"])["decisions"] if "service" in query else []
                scaled = [
                    {**event, "id": "1", "kind": "service_scaled", "message": f"scaled from {one['from']} to {one['to']}"}
                    for one in decisions[-1:]
                ]
                return {"events": [event, *scaled], "omitted": 2}
            case ["services", _, "diff"]:
                return {"from": 1, "to": 2, "changes": [dict.fromkeys(("field", "before", "after"), HOSTILE)]}
            case ["traffic"]:
                return data.traffic()
            case ["why", key]:
                return {
                    "summary": f"{key} waits for a place",
                    "reasons": ["4 agents have too little memory free: 200 MB are missing", HOSTILE],
                    "changes": ["reactivate agent a-17", "ask for 200 MB less memory"],
                }
            case ["access"]:
                is_allowed = query.get("principal", "") != "bob"
                why = "" if is_allowed else f'bob lacks the right "{query["right"]}"'
                return {
                    "principal": query.get("principal", ""),
                    "is_allowed": is_allowed,
                    "is_enforced": self.server.needs_login,
                    "why": why,
                }
            case ["agents", key]:
                agent = self.find(data.agents, key)
                problems = (
                    [{"kind": "disk", "message": agent["problem"], "blocks_launches": True}]
                    if agent["problem"]
                    else []
                )
                return {
                    **agent,
                    "problems": problems,
                    "features": [{"feature": "gpus", "supported": False, "why": "it has no GPU"}],
                }
            case ["jobs", key]:
                details = data.batches.details.get(key, {})
                return {**job_details(self.find(data.jobs, key)), **details}
            case ["frameworks", key]:
                return {**self.find(data.frameworks, key), "failover_timeout": "1w"}
            case ["changes"]:
                return self.changes(query)
            case ["usage-history"]:
                return {"step": 10, "points": [], "skipped": []}
            case ["log-search"]:
                line = {"at": 0, "task": "web.1.main.0.1", "framework": "jobs", "text": "<b>timeout</b>"}
                return {"lines": [line], "skipped": [], "warnings": []}
            case ["metrics", "history"]:
                return history(query["names"].split(","))
            case ["tasks", _, key, *what]:
                return self.task_part(task_details(self.find(data.tasks, key)), what, query)
        raise Problem(404, "there is no such path")

    def task_part(self, task: Row, what: list[str], query: dict[str, str]) -> Any:
        if not what:
            return task
        if what == ["output"]:
            return self.output(task, query)
        if what == ["files"]:
            entries = [
                ("logs", "directory", 0),
                ("stdout", "file", 48211),
                ("stderr", "file", 900),
                (HOSTILE, "file", 7),
            ]
            return {
                "path": query.get("path", ""),
                "entries": (
                    []
                    if query.get("path")
                    else [
                        {"name": name, "type": kind, "size": size, "modified": ago(60)}
                        for name, kind, size in entries
                    ]
                ),
            }
        if what == ["usage"]:
            now = time.time() - self.server.began
            return {
                "cpus": 1,
                "at": datetime.datetime.now(datetime.timezone.utc).isoformat(),
                "cpu_seconds": 100 + now * 0.6 + math.sin(now / 3),
                "throttled_seconds": 0.4,
                "memory_bytes": int(300e6 + 40e6 * math.sin(now / 9)),
                "memory_limit_bytes": 1 << 30,
                "processes": 3,
                "threads": 17,
                "read_bytes": int(now * 1e6),
                "written_bytes": int(now * 4e5),
            }
        return b"contents\n"

    def output(self, task: Row, query: dict[str, str]) -> Row:
        has_ended = task["state"] != "running"
        if query.get("file") == "stderr":
            what = HOSTILE if task["name"] == HOSTILE else "'word'"
            text = (
                f"Traceback (most recent call last):\n\x1b[31mKeyError\x1b[0m: {what}\n"
                if task["state"] == "failed"
                else ""
            )
        else:
            lines = 2000 if has_ended else 2000 + int(time.time() - self.server.began)
            text = "".join(
                f"line {i}: counted {i * 37} words in /srv/texts/{i}.txt\n" for i in range(lines)
            )
        offset = int(query.get("offset", 0))
        offset = max(0, len(text) + offset) if offset < 0 else offset
        if offset >= len(text) and not has_ended and query.get("file") == "stderr":
            self.server.ended.wait(
                min(5.0, float(query.get("wait", 0)))
            )  # Stands for output that comes later.
        data = text[offset : offset + 65536]
        return {
            "data": data,
            "offset": offset,
            "end": offset + len(data),
            "ended": has_ended and offset + len(data) == len(text),
        }

    def changes(self, query: dict[str, str]) -> Row:
        if query.get("cursor") == "now":
            return {"cursor": "1", "position": 1, "is_reset": True, "is_partial": False, "rows": []}
        self.server.ended.wait(1)  # Stands for the time until something changes.
        number = int(query["cursor"])
        tasks = self.server.data.tasks
        task = {
            **tasks[number * 31 % len(tasks)],
            "state": ["starting", "running", "finished"][number % 3],
        }
        row = {
            "table": "tasks",
            "key": f"{task['framework']}/{task['id']}",
            "row": json.dumps(task),
        }
        return {
            "cursor": str(number + 1),
            "position": number,
            "is_reset": False,
            "is_partial": False,
            "rows": [row],
        }

    def change_service(self, parts: list[str], body: str) -> Row:
        if len(parts) == 1:
            name = re.search(r'name"? *[=:] *"([^"]+)"', body)
            if not name:
                raise Problem(400, "job:1:1: the name is missing")
            return {"name": name[1]}
        service, verb = self.service(parts[1]), parts[2]
        deployment = service["deployment"]
        if verb == "scale":
            number = json.loads(body)["instances"]
            event = {"at": ago(0), "from": service["instances"], "to": number, "why": "by you"}
            service["decisions"].append(event)
            service["instances"] = number
        elif verb == "remove":
            service["is_stopping"] = True
        elif verb in ("pause", "resume", "promote"):
            deployment["state"] = "paused" if verb == "pause" else "running"
            deployment["message"] = ""
        else:
            number = json.loads(body)["version"] if verb == "rollback" else deployment["from"]
            deployment.update(to=number, state="running", has_ended=False, started=ago(0))
        self.server.data.version += 1
        return {}

    def change(self, parts: list[str], body: str) -> Row:
        data = self.server.data
        if "?" in parts[-1]:
            parts = [*parts[:-1], parts[-1].split("?")[0]]
        verb = parts[-1]
        rights = {"services": "run", "jobs": "run", "schedules": "run", "tasks": "kill"}
        rights.update(plan="view")
        rights.update(grants="permissions", tokens="permissions")
        self.check(rights.get(parts[0], "agents"), parts[0])
        if parts[0] == "services":
            return self.change_service(parts, body)
        if parts[0] == "plan":
            step = {"action": "start", "job": "web.2", "task": "web.2.main.0", "from": ""}
            step.update(to=data.agents[0]["id"], why="")
            steps = [step, {**step, "action": "stop", "task": "web.1.main.0", "why": HOSTILE}]
            return {"summary": "1 instance starts, 1 ends", "steps": steps}
        if parts[0] in ("grants", "tokens"):
            if len(parts) == 1:
                return {"id": "7", "token": "cluster_7_secret"}
            rows = getattr(data, parts[0])
            rows.remove(self.find(rows, parts[1]))
            data.version += 1
            return {}
        if parts[0] == "schedules":
            schedule = next(row for row in data.schedules if row["name"] == parts[1])
            if verb == "remove":
                data.schedules.remove(schedule)
            elif verb != "run":
                schedule.update(paused=verb == "pause", next=None, coming=[])
            data.version += 1
            return {}
        if parts[0] == "roles":
            role = next(row for row in data.roles if row["name"] == parts[1])
            role.update(json.loads(body))
            data.version += 1
            return {}
        if verb == "jobs":
            if "name" not in body:
                raise Problem(400, "line 1, column 1: a job needs a name")
            return {"id": data.jobs[0]["id"]}
        if parts[0] == "agents":
            service = {"drain": "draining", "deactivate": "deactivated", "activate": "active"}
            agent = self.find(data.agents, parts[1])
            agent.update({"state": "gone"} if verb == "gone" else {"service": service[verb]})
        elif parts[0] == "tasks":
            self.find(data.tasks, parts[2])["state"] = "killing"
        else:
            job = self.find(data.jobs, parts[1])
            job.update(state="active" if verb == "retry" else "stopping", message="")
            if verb == "retry":
                job.update(launched=job["launched"] + max(job["failed"], 1), failed=0)
        data.version += 1
        return {}


def history(names: list[str]) -> Row:
    begin = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=1)

    def value(name: str, i: int) -> float | None:
        seed = sum(map(ord, name))
        if i < 30:
            return None
        wave = 1 + 0.2 * math.sin(i / 30 + seed) + 0.05 * math.sin(i * 1.7 + seed)
        if name.startswith("cluster_master_role_share"):
            return 0.2 * wave
        return (
            i * 900 + 2000 * wave
            if name.endswith("_total")
            else (0.004 if "seconds" in name else 9000) * wave
        )

    if names == ["cluster_master_role_share"]:
        names = [f'{names[0]}{{role="{role}"}}' for role in ("batch", "web")]
    return {
        "begins": begin.isoformat(),
        "interval": 10,
        "series": [
            {
                "name": name,
                "help": "An invented metric.",
                "kind": "counter" if name.endswith("_total") else "gauge",
                "values": [value(name, i) for i in range(360)],
            }
            for name in names
        ],
    }


def start(agents: int, tasks: int, port: int = 0, needs_login: bool = False) -> Server:
    """Serves in a thread of its own until `shutdown`."""
    server = Server(port, Data(agents, tasks), needs_login)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--port", type=int, default=8080)
    parser.add_argument("--agents", type=int, default=10_000)
    parser.add_argument("--tasks", type=int, default=100_000)
    parser.add_argument("--login", action="store_true")
    options = parser.parse_args()
    running = start(options.agents, options.tasks, options.port, options.login)
    print(f"{running.url}/ui/", flush=True)
    threading.Event().wait()
