"""An invented cluster of any size, with the rows that the web API returns."""

import datetime
import random
from typing import Any

from mock_batches import Batches

Row = dict[str, Any]

UTILIZATION = {"measured": 0.75, "reclaimable": 0.5, "reclaimed": 0.25}  # Parts of what is reserved.
HOSTILE = '<img src=x onerror="window.hacked=1"><script>window.hacked=2</script>\u202e"\'&amp;'
JOBS = "cluster-jobs"  # The framework of the cluster's own jobs.
START = datetime.datetime.now(datetime.timezone.utc)


def ago(seconds: float) -> str:
    return (
        (START - datetime.timedelta(seconds=seconds))
        .isoformat(timespec="milliseconds")
        .replace("+00:00", "Z")
    )


def waiting_reason(number: int) -> str:
    return [
        "no agent has 64 cpus free; the largest part that is free is 12",
        "agent a17: needs the setting network, which needs root",
        "starts again in 4.2 s after 3 failures",
    ][number % 3]


class Data:
    """All rows, by list."""

    def __init__(self, agents: int, tasks: int) -> None:
        self.random = random.Random(7)
        self.version = 1
        self.agents = [self.agent(i) for i in range(agents)]
        self.jobs = [self.job(i) for i in range(min(400, max(6, tasks // 300)))]
        self.frameworks = [self.framework(i) for i in range(6)]
        self.batches = Batches(ago, HOSTILE, self.agents[0])
        self.schedules = self.batches.schedules
        self.tasks = [self.task(i) for i in range(tasks - len(self.batches.tasks))]
        self.tasks += self.batches.tasks
        self.jobs += self.batches.jobs
        self.tasks.sort(key=lambda row: bool(row["state"] != "waiting"))
        self.service_details = [self.service(i) for i in range(40)]
        self.grants = [self.grant(i) for i in range(5)]
        self.tokens = [self.token(i) for i in range(4)]
        self.audit = [self.change(i) for i in range(800)]
        self.count()
        self.roles = self.make_roles()
        self.reservations = [
            {"name": "training", "role": "training", "state": "planned", "from": "2026-01-30T20:00:00.000Z",
             "until": None, "agents": [self.agents[0]["id"]], "message": ""}
        ]

    def agent(self, i: int) -> Row:
        state, service, problem = "registered", "active", ""
        if i % 701 == 5:
            state, service = "unreachable", "active"
        elif i % 403 == 17:
            service = "draining"
        elif i % 997 == 3:
            problem = "2 MB are free in /var/lib/cluster (no new tasks)"
        cpus = (16, 32, 64)[i % 3]
        return {
            "id": f"agent-{i * 2654435761 % 2**32:08x}",
            "hostname": f"r{i // 40:03}-n{i % 40:02}.example.org",
            "endpoint": f"10.{i // 65536}.{i // 256 % 256}.{i % 256}:5051",
            "state": state,
            "service": service,
            "maintenance_begins": "",
            "maintenance_ends": "",
            "tasks": 0,
            "cpus_used": 0.0,
            "cpus": cpus,
            "mem_used": 0.0,
            "mem": cpus * 4096,
            "resources": f"cpus:{cpus};mem:{cpus * 4096};disk:2000000",
            "since": ago(3600 * (i % 900) + 60),
            "isolation": "cgroups",
            "attributes": {"rack": f"r{i // 40:03}", "zone": "ab"[i % 2]},
            "problem": problem,
        }

    def job(self, i: int) -> Row:
        names = [
            "web",
            "wordcount",
            "nightly-report",
            "thumbnails",
            "search-index",
            "billing",
            "video-encode",
            "mail",
        ]
        name = HOSTILE if i == 3 else names[i % 8] + ("" if i < 8 else f"-{i}")
        state = "failed" if i % 50 == 1 else "succeeded" if i % 9 == 2 else "active"
        return {
            "id": f"{names[i % 8]}-{i:04x}",
            "name": name,
            "kind": "service" if i % 8 in (0, 5) else "batch",
            "state": state,
            "tasks": 0,
            "waiting": 0,
            "launched": 0,
            "succeeded": 0,
            "failed": 0,
            "launches": 0,
            "failures": 0,
            "losses": 0,
            "submitted": ago(600 * i + 90),
            "ended": None if state == "active" else ago(600 * i + 30),
            "message": "task map.3 failed 1 time: exit 2" if state == "failed" else "",
        }

    def framework(self, i: int) -> Row:
        names = [
            ("cluster's own jobs", JOBS, "*"),
            ("Spark", "spark-1", "analytics"),
            ("Marathon", "marathon-1", "web"),
            ("Chronos", "chronos-1", "batch"),
            ("Jenkins", "jenkins-1", "ci"),
            ("Flink", "flink-1", "analytics"),
        ]
        name, key, role = names[i]
        return {
            "id": key,
            "name": name,
            "role": role,
            "state": "disconnected" if i == 5 else "connected",
            "tasks": 0,
            "resources": "",
            "since": ago(86400 * (i + 1)),
        }

    def task(self, i: int) -> Row:
        agent = self.agents[int(self.random.triangular(0, len(self.agents), len(self.agents) / 3))]
        chance = self.random.random()
        job: Row | None = None
        framework = JOBS
        if i % 4:
            job = self.jobs[int(chance * chance * len(self.jobs))]
        else:
            framework = self.frameworks[1 + i // 4 % 4]["id"]
        states = [
            ("running", 0.86),
            ("finished", 0.93),
            ("waiting", 0.985),
            ("killed", 0.99),
            ("failed", 0.996),
            ("lost", 1.0),
        ]
        pick = self.random.random()
        state = next(name for name, end in states if pick <= end)
        if job and job["state"] != "active":
            state = "failed" if job["state"] == "failed" and i % 6 == 1 else "finished"
        if i == 12:
            state = "failed"
        has_place = state != "waiting"
        why = {
            "failed": "it exited with code 2",
            "lost": "agent_lost: the agent is unreachable",
            "waiting": waiting_reason(i),
        }.get(state, "")
        cpus = (0.5, 1, 2)[i % 3]
        return {
            "id": f"{job['id']}.map.{i}" if job else f"task-{i}",
            "framework": framework,
            "name": HOSTILE if i == 12 else (f"map.{i}" if job else f"executor {i}"),
            "state": state,
            "exit": 2 if state == "failed" else 0 if state == "finished" else None,
            "job": job["id"] if job else None,
            "stage": 0 if job else None,
            "index": i if job else None,
            "attempt": 1 if job else None,
            "agent": agent["id"] if has_place else "",
            "hostname": agent["hostname"] if has_place else "",
            "agent_endpoint": agent["endpoint"] if has_place else "",
            "resources": f"cpus:{cpus};mem:{int(cpus * 1024)}",
            "launched": ago(i % 90000 + 40) if has_place else None,
            "updated": ago(i % 90000 + 20) if has_place else None,
            "reason": "",
            "why": why,
            "healthy": None,
            "ready": False if state == "running" and i % 500 == 3 else None,
            "role": next(row["role"] for row in self.frameworks if row["id"] == framework),
        }

    def service(self, i: int) -> Row:
        """A service with its details. The second one is being deployed, and the third went back."""
        names = ["shop", "checkout", "search", "images", "mail", "accounts", "reports", "maps"]
        wanted = (3, 6, 4, 12)[i % 4]
        counts = [{"version": 4, "wanted": wanted, "running": wanted, "ready": wanted}]
        deployment = {
            "from": 3,
            "to": 4,
            "state": "succeeded",
            "has_ended": True,
            "waits_for": "nothing",
            "batch": 1,
            "batches": 1,
            "started": ago(7000 + i),
            "since": ago(6900 + i),
            "ended": ago(6900 + i),
            "message": "",
        }
        if i == 1:
            counts = [
                {"version": 4, "wanted": 5, "running": 5, "ready": 5},
                {"version": 5, "wanted": 2, "running": 2, "ready": 1},
            ]
            deployment.update(
                {"from": 4, "to": 5, "state": "waiting", "has_ended": False, "batches": 3}
            )
            deployment.update(
                started=ago(95),
                ended=None,
                waits_for="promotion",
                message="waits for `cluster promote checkout`",
            )
        if i == 2:
            deployment.update(
                {"from": 4, "to": 5, "state": "rolled_back", "message": "3 instances of it failed"}
            )
        if i == 5:
            counts[0].update(running=wanted - 1, ready=wanted - 2)
        return {
            "name": names[i % 8] + ("" if i < 8 else f"-{i}"),
            "version": 4,
            "instances": wanted,
            "is_stopping": False,
            "is_newer": False,
            "exposed": ["shop.example.org/"] if i == 0 else [],
            "depends_on": [names[i % 8 - 1]] if 0 < i < 8 else [],
            "counts": counts,
            "deployment": deployment,
            "versions": [
                {
                    "version": number,
                    "job": self.jobs[number]["id"],
                    "deployed": ago(90000 - number * 16000),
                    "by": HOSTILE if number == 3 else "cluster:client:alice",
                    "outcome": "rolled_back" if number == 5 and i == 2 else "succeeded",
                    "settings": {"scaling": {"min": 2, "max": 20, "rules": [{"name": "load"}]}},
                }
                for number in (3, 4, *((5,) if i in (1, 2) else ()))
            ],
            "decisions": [
                {
                    "at": ago(5000 - at * 600),
                    "from": wanted - 1 + at % 2,
                    "to": wanted - at % 2,
                    "why": "load: cpu is 0.91, the target is 0.7" if at % 2 else HOSTILE,
                }
                for at in range(4)
            ],
        }

    @property
    def services(self) -> list[Row]:
        """The rows of the list."""
        rows = []
        for one in self.service_details:
            deployment = one["deployment"]
            rows.append(
                {
                    "name": one["name"],
                    "version": one["version"],
                    "instances": one["instances"],
                    "running": sum(count["running"] for count in one["counts"]),
                    "ready": sum(count["ready"] for count in one["counts"]),
                    "deployment": "removing" if one["is_stopping"] else deployment["state"],
                    "since": deployment["ended"] or deployment["started"],
                    "message": deployment["message"],
                    "next": None if deployment["has_ended"] else deployment["to"],
                    "counts": one["counts"],
                    "exposed": one["exposed"],
                    "depends_on": one["depends_on"],
                }
            )
        return rows

    def instances_of(self, service: Row) -> list[Row]:
        """Where clients find the instances of a service."""
        return [
            {
                "service": service["name"],
                "version": 1,
                "job": f"{service['name']}.1",
                "task": f"{service['name']}.1.main.{number}.1",
                "agent": "agent-1",
                "hostname": HOSTILE,
                "address": "10.0.0.7",
                "ports": [{"name": "http", "port": 31000 + number, "protocol": "tcp", "service_port": 8080}],
                "ready": number > 0,
            }
            for number in range(2)
        ]

    def traffic(self) -> Row:
        """The second service allows the third, which depends on it, and the fourth allows the first."""
        names = [one["name"] for one in self.service_details[:4]]
        counts = [(120_345, 0, []), (8_211, 17, names[2:3]), (1, 0, names[1:2]), (0, 0, [*names[:1], HOSTILE])]
        return {
            "agents": 10_000,
            "answered": 200,
            "services": [
                {"name": name, "connections": connections, "errors": errors, "allow_from": allowed}
                for name, (connections, errors, allowed) in zip(names, counts)
            ],
        }

    def services_summary(self) -> Row:
        """The numbers and the worst services of the overview."""

        def rank(row: Row) -> int:
            if row["ready"] < row["instances"] and row["next"] is None:
                return 0 if row["ready"] == 0 else 1
            return 1 if row["deployment"] == "rolled_back" else 2 if row["next"] else 3

        rows = sorted(self.services, key=rank)
        counts = [sum(rank(row) == number for row in rows) for number in range(3)]
        names = ("broken", "troubled", "deploying")
        return {
            "services": {"total": len(rows), **dict(zip(names, counts))},
            "worst_services": rows[:8],
        }

    def grant(self, i: int) -> Row:
        principal, rights, job = [
            ("alice", "admin", ""),
            ("group:web-team", "developer", ""),
            ("ci", "run,kill", "build-*"),
            ("*", "viewer", ""),
            (HOSTILE, "view", ""),
        ][i]
        return {
            "principal": principal,
            "rights": rights,
            "role": "web" if i == 1 else "",
            "job": job,
            "users": "",
            "set": ago(80000 * (i + 1)),
            "set_by": "cluster:client:alice",
            "id": principal + (" role=web" if i == 1 else "") + (f" job={job}" if job else ""),
        }

    def token(self, i: int) -> Row:
        return {
            "id": f"41d0c7e2a96b385{i}",
            "principal": ["ci", "alice", HOSTILE, "grafana"][i],
            "groups": "builders" if i == 0 else "",
            "expires": ago(-86400 * (20 * i - 10)),
            "made": ago(86400 * 12),
            "made_by": "cluster:client:alice",
            "description": ["builds of web", "web UI", "", "dashboards"][i],
        }

    def change(self, i: int) -> Row:
        what = [
            f"submit job {self.jobs[i % len(self.jobs)]['id']}",
            f"drain agent {self.agents[i % len(self.agents)]['id']}",
            f"kill task {JOBS}/web.{i}",
            "weight 2.5 for role batch",
        ][i % 4]
        return {
            "at": ago((800 - i) * 700),
            "position": 1000 + i,
            "who": ["cluster:client:alice", "bob", HOSTILE][i % 3],
            "what": what,
        }

    def count(self) -> None:
        """Adds up what the tasks mean for agents, jobs and frameworks."""
        agents = {row["id"]: row for row in self.agents}
        jobs = {row["id"]: row for row in self.jobs}
        frameworks = {row["id"]: row for row in self.frameworks}
        fields = {"waiting": "waiting", "running": "launched", "finished": "succeeded"}
        for row in [*self.agents, *self.frameworks]:
            row.update(tasks=0)
        for row in self.agents:
            row.update(cpus_used=0.0, mem_used=0)
            row.update({f"{name}_{key}": 0 for name in ("cpus", "mem") for key in UTILIZATION})
        for row in self.jobs:
            row.update(
                tasks=0, waiting=0, launched=0, succeeded=0, failed=0, launches=0, failures=0
            )
        used: dict[str, list[float]] = {}
        for task in self.tasks:
            if task["job"]:
                job = jobs[task["job"]]
                job["tasks"] += 1
                job[fields.get(task["state"], "failed")] += 1
                job["launches"] += task["state"] != "waiting"
                job["failures"] += task["state"] == "failed"
            if task["state"] != "running":
                continue
            cpus, mem = (float(part.split(":")[1]) for part in task["resources"].split(";"))
            agent, framework = agents[task["agent"]], frameworks[task["framework"]]
            agent["tasks"] += 1
            agent["cpus_used"] = min(agent["cpus"], agent["cpus_used"] + cpus)
            agent["mem_used"] = min(agent["mem"], agent["mem_used"] + mem)
            for key, part in UTILIZATION.items():
                agent[f"cpus_{key}"], agent[f"mem_{key}"] = agent["cpus_used"] * part, agent["mem_used"] * part
            framework["tasks"] += 1
            sums = used.setdefault(framework["id"], [0.0, 0.0])
            sums[0] += cpus
            sums[1] += mem
        for framework in self.frameworks:
            cpus, mem = used.get(framework["id"], [0.0, 0.0])
            framework["resources"] = f"cpus:{cpus:g};mem:{mem:g}" if cpus else ""

    def make_roles(self) -> list[Row]:
        roles: dict[str, Row] = {}
        for framework in self.frameworks:
            name = framework["role"]
            role = roles.setdefault(
                name,
                {
                    "name": name,
                    "weight": {"web": 2.5}.get(name, 1),
                    "frameworks": 0,
                    "tasks": 0,
                    "guarantee": {"web": "cpus:40"}.get(name, ""),
                    "limit": {"web": "cpus:100;gpus:8"}.get(name, ""),
                    "used": "",
                    "share": 0.25,
                },
            )
            role["frameworks"] += 1
            role["tasks"] += framework["tasks"]
            role["used"] = role["used"] or framework["resources"]
        return list(roles.values())

    def overview(self) -> Row:
        tasks: dict[str, int] = {}
        for task in self.tasks:
            tasks[task["state"]] = tasks.get(task["state"], 0) + 1
        jobs: dict[str, int] = {}
        for job in self.jobs:
            jobs[job["state"]] = jobs.get(job["state"], 0) + 1
        problems: list[Row] = []
        for agent in self.agents:
            if agent["problem"] or agent["state"] == "unreachable":
                problems.append(
                    {
                        "kind": "agent",
                        "id": agent["id"],
                        "blocks": True,
                        "message": agent["problem"] or f"{agent['hostname']} does not answer",
                    }
                )
        problems += [
            {"kind": "job", "id": job["id"], "message": job["message"]}
            for job in self.jobs
            if job["state"] == "failed"
        ]
        return {
            **self.services_summary(),
            "agents": {
                "total": len(self.agents),
                "connected": sum(row["state"] == "registered" for row in self.agents),
                "draining": 0,
                "lost": 0,
            },
            "frameworks": {"total": 6, "connected": 5},
            "jobs": jobs,
            "tasks": tasks,
            "resources": [
                {
                    "name": name,
                    "total": sum(row[name] for row in self.agents),
                    **{key: sum(row[f"{name}_{key}"] for row in self.agents) for key in ("used", *UTILIZATION)},
                }
                for name in ("cpus", "mem")
            ],
            "masters": [
                {"id": i, "endpoint": f"10.0.0.{i}:5050", "reachable": True, "leads": i == 2}
                for i in (1, 2, 3)
            ],
            "problems": problems[:100],
            "problems_total": len(problems),
        }


def task_details(task: Row) -> Row:
    """What only the view of one task shows."""
    if task["state"] == "waiting":
        return {**task, "steps": [], "spans": [], "spec": None}
    begin = datetime.datetime.fromisoformat(task["launched"].replace("Z", "+00:00"))

    def at(seconds: float) -> str:
        return (
            (begin + datetime.timedelta(seconds=seconds))
            .isoformat(timespec="milliseconds")
            .replace("+00:00", "Z")
        )

    steps = [("staging", 0.0), ("starting", 0.05), ("running", 3.1)]
    if task["state"] != "running":
        steps.append((task["state"], 20.0))
    spans = [
        ("wait", 0.0, 0.02),
        ("commit", 0.02, 0.04),
        ("send", 0.04, 0.045),
        ("checkpoint", 0.045, 0.06),
        ("image", 0.06, 2.6),
        ("sandbox", 2.6, 2.7),
        ("start", 2.7, 3.1),
    ]
    texts = {HOSTILE: HOSTILE} if task["name"] == HOSTILE else {"team": "search"}
    return {
        **task,
        "steps": [{"state": state, "at": at(seconds)} for state, seconds in steps],
        "spans": [
            {"name": name, "begins": at(first), "ends": at(last)} for name, first, last in spans
        ],
        "spec": {
            "argv": ["python3", "/srv/wordcount.py", "map", "it's"],
            "environment": {"INPUT": "/srv/texts", **texts},
            "labels": texts,
            "kill_grace": "5s",
            "settings": {"image": "debian:12"},
        },
    }


def job_details(job: Row) -> Row:
    counts = {name: job[name] for name in ("waiting", "launched", "succeeded", "failed")}
    outcome = "open" if job["state"] == "active" else job["state"]
    return {
        **job,
        "stages": [
            {
                "name": "map",
                "after": [],
                "instances": job["tasks"],
                "resources": "cpus:1;mem:1024",
                "command": "python3 /srv/wordcount.py map",
                "attempts": 1,
                "outcome": outcome,
                **counts,
            }
        ],
    }
