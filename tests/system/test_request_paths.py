"""HTTP and `Client` agree, each change is audited, and each stream ends with its token.

The OpenAPI document comes from the descriptors of the requests, so a new route fails here until it has a step.
"""
import http.client
import json
import re
import shlex
import ssl
import subprocess
import urllib.parse

import team_cluster
from harness import PROGRAM, SLOWNESS, until
from test_stream_credentials import Stream

API = "/cluster/v1"
SLEEP = {"cpus": 0.01, "mem": 16, "shell": "echo up; exec sleep 600"}
VOLUME = {"kind": "persistent", "source": "vol-@", "target": "data", "size_max": "16MiB"}
FILES = {
    "web": SLEEP | {"name": "web-@", "kind": "service", "deployment": {"healthy_for": "1ms"}},
    "canary": SLEEP | {"name": "web-@", "kind": "service", "mem": 17, "deployment": {"healthy_for": "9m"}},
    "db": SLEEP | {"name": "db-@", "kind": "service", "volumes": [VOLUME], "deployment": {"healthy_for": "1ms"}},
    "batch": SLEEP | {"name": "batch-@"},
    "plain": SLEEP | {"name": "plain-@", "kind": "service"},
    "cron": SLEEP | {"name": "cron-@", "schedule": "0 0 30 1 *"},
}
POOL = {"name": "pool-@", "provider": "none", "types": [{"name": "m", "resources": "cpus:1;mem:1"}]}

# A step has a route's id, the values in its path, its body, and the command that does the same through `Client`, if
# there is one. A text alone is a command that prepares the next step. @ differs between the two runs, and <LIST WORD>
# is the id of the last row with that word.
STEPS = [
    ("deploy", "", FILES["web"], "deploy web.json"),
    "deploy --wait web.json",
    ("scale", "web-@", {"instances": 2}, "scale web-@ 2"),
    ("restart", "web-@", {}, "restart web-@"),
    "deploy --wait web.json",
    ("rollback", "web-@", {}, "rollback web-@"),
    "deploy --wait web.json",
    "deploy canary.json",
    ("pause_deployment", "web-@", {}, "pause web-@"),
    ("resume_deployment", "web-@", {}, "resume web-@"),
    ("cancel_deployment", "web-@", {}, "cancel web-@"),
    ("remove_service", "web-@", {}, "services remove web-@"),
    ("submit", "", FILES["batch"], "submit batch.json"),
    ("hold_job", "<jobs batch-@>", {}, "jobs hold <jobs batch-@>"),
    ("throttle_job", "<jobs batch-@>", {"running_max": 2}, "jobs throttle <jobs batch-@> 2"),
    ("resume_job", "<jobs batch-@>", {}, "jobs resume <jobs batch-@>"),
    ("stop_job", "<jobs batch-@>", {}, "kill <jobs batch-@>"),
    "kill --wait <jobs batch-@>",
    ("retry_job", "<jobs batch-@>", {}, "retry <jobs batch-@>"),
    ("abort_job", "<jobs batch-@>", {}, "kill --no-cleanup <jobs batch-@>"),
    "submit plain.json",
    ("scale_job", "<jobs plain-@>", {"instances": 2}, "scale <jobs plain-@> 2"),
    "submit cron.json",
    ("pause_schedule", "cron-@", {}, "schedules pause cron-@"),
    ("resume_schedule", "cron-@", {}, "schedules resume cron-@"),
    ("run_schedule", "cron-@", {}, "schedules run cron-@"),
    ("remove_schedule", "cron-@", {}, "schedules remove cron-@"),
    "deploy --wait db.json",
    ("exec", "db-@", {"command": ["echo", "a b"]}, "exec db-@ -- echo 'a b'"),
    ("kill_task", "jobs <tasks db-@>", {}, "tasks remove <tasks db-@>"),
    ("grow_volume", "vol-@", {"bytes": 32 << 20}, "volumes grow vol-@ 32MiB"),
    "services remove --wait db-@",
    "volumes remove vol-@",
    "run --volume data-@:data -- true",
    ("snapshot_volumes", "data-@", {"name": "monday"}, "volumes snapshot data-@ monday"),
    ("copy_volume", "data-@", {"copy": "copy-@"}, "volumes copy data-@ copy-@"),
    ("assign_volume", "copy-@", {"role": "team-a"}, "volumes assign copy-@ --role team-a"),
    ("share_volume", "copy-@", {}, "volumes assign --all-roles copy-@"),
    ("remove_volume", "copy-@", {}, "volumes remove copy-@"),
    "volumes remove data-@",
    ("create_project", "", {"name": "p-@"}, "projects create p-@"),
    ("change_project", "p-@", {"allow": ["shop"]}, "projects set p-@ --allow shop"),
    ("remove_project", "p-@", {}, "projects remove p-@"),
    "teams create t-@",
    ("remove_team", "t-@", {"volumes": True}, "teams remove t-@ --volumes"),
    ("set_weight", "r-@", {"weight": 2}, "roles r-@ --weight 2"),
    ("set_quota", "r-@", {"limit": "cpus:3"}, "quota set r-@ --limit cpus:3"),
    ("remove_quota", "r-@", {}, "quota remove r-@"),
    ("reserve_agents", "", {"name": "b-@", "role": "r-@", "count": 1, "begins": 4070908800000},
     "reserve --name b-@ r-@ --agents 1 --from 2099-01-01T00:00:00Z"),
    ("remove_reservation", "b-@", {}, "reservations remove b-@"),
    ("set_pool", "", {"pool": POOL}, None),
    ("pause_pool", "pool-@", {}, "pools pause pool-@"),
    ("resume_pool", "pool-@", {}, "pools resume pool-@"),
    ("remove_pool", "pool-@", {}, "pools remove pool-@"),
    ("set_secret", "s-@", {"value": "eA=="}, "secrets set s-@"),
    ("remove_secret", "s-@", {}, "secrets remove s-@"),
    ("set_shares", "", {"shares": {"secrets": 7}}, "limits set secrets=7"),
    "limits set secrets=default",
    ("set_grant", "", {"principal": "u-@", "rights": ["view"]}, "rights grant u-@ view"),
    ("create_token", "", {"principal": "u-@"}, "tokens make u-@"),
    ("remove_token", "<tokens u-@>", {}, "tokens remove <tokens u-@>"),
    ("remove_grant", "u-@", {}, "rights revoke u-@"),
    ("create_join_token", "", {"kind": "user", "user": "u-@"}, "join-tokens create user u-@"),
    ("remove_join_token", "<join-tokens u-@>", {}, "join-tokens remove <join-tokens u-@>"),
    ("revoke_identity", "guest-@", {}, "identities revoke guest-@"),
    ("configure_authority", "", {"renewal_grace": "100h"}, "ca set --grace 100h"),
    "ca set --grace 200h",
    ("enable_api", "ecs", {}, "apis enable ecs"),
    ("disable_api", "ecs", {}, "apis disable ecs"),
    "backup-schedule set HOME/backups",
    ("remove_backup_schedule", "", {}, "backup-schedule remove"),
    ("label_agent", "<agents id>", {"labels": {"run": "@"}}, "agents label <agents id> run=@"),
    ("reserve_resources", "<agents id>", {"holders": [{"role": "r"}], "resources": "mem:1"}, None),
    ("unreserve_resources", "<agents id>", {"holders": [{"role": "r"}], "resources": "mem:1"}, None),
    ("schedule_maintenance", "<agents id>", {"begins": 4070908800000, "ends": 4070912400000}, None),
    ("cancel_maintenance", "<agents id>", {}, "agents maintain --cancel <agents id>"),
    ("deactivate_agent", "<agents id>", {}, "agents deactivate <agents id>"),
    ("drain_agent_within", "<agents id>", {"deadline": "1h"}, "agents drain --deadline 1h <agents id>"),
    "agents reactivate <agents id>",
    ("drain_agent", "<agents id>", {}, "agents drain <agents id>"),
    ("activate_agent", "<agents id>", {}, "agents reactivate <agents id>"),
]
# These need more machines, S3, a framework or another setup, or would end the cluster. Only their denial is checked.
ONLY_DENIED = """promote change_job_network remove_agent stop_agent replace_machine remove_framework use_volume move_volume
    cancel_volume_move forget_volume_backup recover_volumes remove_recovery_points remove_pool_machine reseal_secrets
    cancel_volume_restore
    rotate_authority import_authority add_member change_members transfer_leadership set_backup_schedule""".split()
STREAMS = {"watch_deployment": "/services/slow/watch?goal=version&version=1", "logs": "/logs/slow?follow=1", "events": "/events",
           "search_logs": "/log-search?follow=1", "watch_event_history": "/events/watch",
           "exec_output": "/exec-sessions/SESSION/output"}


def filled(path, values):
    values = iter(values)
    return API + re.sub(r"\{\w+\}", lambda _: urllib.parse.quote(next(values, "x"), safe=""), path)


class RequestPathsTest(team_cluster.TeamTest):
    maxDiff = None

    def setUp(self):
        paths = self.get("/openapi.json")["paths"]
        self.routes = {one["operationId"]: one | {"path": path} for path in paths for one in paths[path].values()}
        self.audited = {name for name, route in self.routes.items() if route.get("x-audited")}

    def get(self, path, body=None, user=None):
        status, text = (user or self.admin).http(API + path, body)
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def entries(self, after, who="admin"):
        return [row for row in self.get("/calls/audit", {"after": after, "limit": 10000}) if who in row["who"]]

    def words(self, text):
        def id_of(match):
            return [row for row in self.admin.json(match[1]) if match[2] in json.dumps(row)][-1]["id"]
        return shlex.split(re.sub(r"<(\S+) (\S+)>", id_of, text).replace("HOME", str(self.admin.home)))

    def run_steps(self, way):
        """Returns the first audit entry of each step, without ids."""
        self.invite(f"guest-{way}")
        steps, files = json.loads(json.dumps([STEPS, FILES]).replace("@", way))
        for name, job in files.items():
            (self.admin.home / f"{name}.json").write_text(json.dumps(job))
        done = {}
        for step in steps:
            if isinstance(step, str):
                self.admin(*self.words(step))
                continue
            name, values, body, command = step
            with self.subTest(name, way=way):
                last = self.get("/calls/audit", {"limit": 1})[0]["position"]
                if way == "native" and command:
                    self.admin(*self.words(command), input="x")
                else:
                    status, text = self.admin.http(filled(self.routes[name]["path"], self.words(values)), body)
                    self.assertEqual(status, 200, text)
                rows = until(lambda last=last: self.entries(last), 5, f"{name} is audited")
                self.assertEqual({row["refused"] for row in rows}, {""})
                done[name] = re.sub(r"\b[0-9a-f]{8,}\b|\d{8}T\d+Z", "ID", rows[0]["what"].replace(way, "@"))
        return done

    def test_each_change_has_the_same_audit_entry_by_both_ways(self):
        self.assertEqual(self.run_steps("routed"), self.run_steps("native"))
        self.assertEqual(self.audited - {step[0] for step in STEPS if isinstance(step, tuple)}, set(ONLY_DENIED))

    def test_denials_of_the_other_changes_are_audited(self):
        # The audit log takes only 20 denials of one user at once.
        viewers = [self.invite(f"vera{number}", "viewer") for number in range(2)]
        for number, name in enumerate(ONLY_DENIED):
            with self.subTest(name):
                status, text = viewers[number % 2].http(filled(self.routes[name]["path"], []), {})
                self.assertEqual((status, json.loads(text)["reason"]["name"]), (403, "missing_right"))
        until(lambda: sum(bool(row["refused"]) for row in self.entries(0, "vera")) == len(ONLY_DENIED), 10, "all are audited")

    def test_changes_by_id_need_no_right_to_view(self):
        user = self.invite("robot", "run", "agents")
        agent = self.admin.json("agents")[0]["id"]
        job = self.get("/jobs", SLEEP | {"name": "blind"}, user)["id"]
        self.get("/services", SLEEP | {"name": "unseen", "kind": "service"}, user)
        for path in f"/jobs/{job}/stop", "/services/unseen/remove", f"/agents/{agent}/deactivate", f"/agents/{agent}/activate":
            self.assertEqual(self.get(path, {}, user), {})
        self.assertEqual({row["refused"] for row in self.entries(0, "robot")}, {""})

    def test_master_does_not_read_the_uploads_of_a_posted_file(self):
        job = SLEEP | {"name": "reader", "uploads": [str(self.base / "node.log")]}
        for path, more in ("/jobs", {}), ("/services", {"kind": "service"}), ("/jobs", {"schedule": "0 0 1 1 *"}):
            self.assertEqual(self.admin.http(API + path, job | more)[0], 400)

    def test_queries_can_yield_the_records_that_changes_yield(self):
        agent = self.admin.json("agents")[0]["id"]
        job = self.get("/jobs", {"name": "short", "shell": "true"})["id"]
        ended = self.get(f"/jobs/{job}/wait")
        changed = self.get(f"/agents/{agent}/labels", {"labels": {"a": "b"}})

        self.assertEqual(self.get(f"/jobs/{job}?form=record"), ended)
        for shown in self.get(f"/agents/{agent}?form=record"), self.get("/agents?form=record")[0]:
            self.assertEqual((shown.keys(), shown["since"]), (changed.keys(), changed["since"]))
        for name in "jobs", "schedules", "roles", "reservations":
            self.assertEqual([list(row) for row in self.get(f"/{name}?form=record")],
                             [list(row) for row in self.get(f"/calls/{name}", {})])
        self.assertEqual(self.get(f"/jobs/{job}/wait?form=record"), ended)
        self.assertNotIn("form", [one["name"] for one in self.routes["job"]["parameters"]])  # It has another schema.
        self.assertEqual(self.admin.http(API + "/jobs?form=record&state=failed")[0], 400)

    def test_a_name_with_its_project_is_deployed_both_ways(self):
        service = SLEEP | {"name": "shop~full", "kind": "service", "instances": 0}
        self.alice("deploy", "-", input=json.dumps(service))
        self.assertEqual(self.get("/services?project=shop", service, self.alice)["name"], "shop~full")

    def test_a_denial_advises_no_grant_that_would_not_help(self):
        denial = self.alice.refused("run", "--role", "team-b", "--", "true")
        self.assertIn("belongs to role team-a; leave out `role`", denial)
        self.assertNotIn("rights grant", denial)

    def test_commands_that_follow_end_with_their_certificate(self):
        user = self.invite("leaver", "admin")
        self.get("/services", SLEEP | {"name": "loud", "kind": "service"})
        self.admin("kv", "put", "followed", "x")
        followers = [self.enterContext(subprocess.Popen([PROGRAM, *words.split()], env=user.environment, text=True,
                                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE))
                     for words in ("events -f", "logs -f loud", "instances --follow loud", "kv watch --from 1 followed")]
        for follower in followers:
            self.addCleanup(follower.kill)
            follower.stdout.readline()

        self.admin("identities", "revoke", "leaver")

        for follower in followers:
            with self.subTest(follower.args[1]):
                self.assertIn("revoked", follower.communicate(timeout=60 * SLOWNESS)[1].splitlines()[-1])
                self.assertEqual(follower.returncode, 1)

    def test_each_stream_ends_with_its_token(self):
        self.assertEqual(set(STREAMS), {name for name, route in self.routes.items()
                                        if re.search("x-ndjson|event-stream", json.dumps(route["responses"]))})
        self.get("/services", SLEEP | {"name": "slow", "kind": "service", "deployment": {"healthy_for": "9m"}})
        until(lambda: "up" in self.admin("logs", "slow", check=False).stdout, 30, "it runs")
        user = self.invite("reader", "admin")
        session = self.get("/exec/slow/start", {"command": ["sh", "-c", SLEEP["shell"]]}, user)["id"]
        streams = {}
        for name, path in STREAMS.items():
            connection = http.client.HTTPSConnection(team_cluster.ADDRESS, 5050, timeout=200 * SLOWNESS,
                                                     context=ssl.create_default_context(cafile=user.authority))
            connection.request("POST" if "SESSION" in path else "GET", API + path.replace("SESSION", session),
                               headers={"Authorization": f"Bearer {user.token}", "X-Cluster-Request": "1"})
            streams[name] = Stream(connection)
        self.assertEqual([name for name in streams if not streams[name].is_alive()], [])

        self.admin("tokens", "remove", user.token.split("_")[1])

        for name, stream in streams.items():
            until(lambda stream=stream: not stream.is_alive(), 30, f"{name} has ended")


if __name__ == "__main__":
    team_cluster.main()
