"""Confined tasks of a shared cluster use it with their own identity."""
import copy
import shlex

import team_cluster
from harness import until

SMALL = ("--resources", "cpus:0.05;mem:64")


class Identity(team_cluster.TeamTest):
    def deploy(self, user, name, settings=""):
        file = user.home / f"{name}.toml"
        file.write_text(f"""name = "{name}"\nkind = "service"\nproject = "shop"\nidentity = true\n{settings}
            command = ["sleep", "600"]\nresources = "cpus:0.05;mem:128"\ndeployment.healthy_for = "0s"\n""")
        user("deploy", "--wait", file)
        self.addCleanup(self.admin, "kill", f"shop~{name}", check=False)

    def inside(self, name, script, check=True):
        return self.admin("exec", f"shop~{name}", "--", "sh", "-c", script, check=check)

    def denied(self, name, script):
        done = self.inside(name, script, check=False)
        self.assertNotEqual(done.returncode, 0, script)
        return done.stdout + done.stderr

    def file(self, name, file):
        return self.inside(name, f"cat $CLUSTER_IDENTITY/{file}").stdout

    def test_a_task_starts_workers_that_start_workers(self):
        run = ("run", *SMALL, "--identity", "--", "cluster")
        done = self.alice(*run, *run, "run", *SMALL, "--name", "leaf", "--", "printenv", "CLUSTER_PROJECT")
        self.assertEqual(done.stdout, "shop\n")
        who, = (row["who"] for row in self.admin.json("audit") if row["what"].startswith("submit job shop~leaf"))
        self.assertRegex(who, r"^task shop~\S+ of alice$")

    def test_the_task_of_an_admin_has_no_more_than_a_developer(self):
        self.bob("run", *SMALL, "--name", "private", "--", "true")
        self.deploy(self.admin, "wide")
        jobs = self.inside("wide", "env -u CLUSTER_PROJECT cluster jobs").stdout
        self.assertIn("shop~wide", jobs)
        self.assertNotIn("private", jobs)
        for command in ("tokens make", "tokens make admin", "join-tokens create user eve", "rights grant bob admin",
                        "run --project blog -- true", "run --network host -- true", "audit"):
            self.assertIn("lacks the right", self.denied("wide", f"cluster {command}"))
        self.assertEqual(self.alice("exec", "wide", "--", "cluster", "exec", "wide", "--", "echo", "in").stdout, "in\n")

        helper = self.invite("helper", "view", "output", "exec", "--project", "shop")
        self.assertIn("identity with more rights", helper.refused("exec", "wide", "--", "true"))
        self.assertIn("identity with more rights", helper.refused("cp", "wide:.identity/token", "token"))

    def test_a_worker_has_no_more_rights_than_its_parent(self):
        self.deploy(self.alice, "narrow", 'identity_rights = ["view", "run", "output"]')
        store = "echo x | cluster secrets set word"
        for script in (store, shlex.join(("cluster", "run", *SMALL, "--identity", "--", "sh", "-c", store))):
            self.assertIn("identity_rights leaves it out", self.denied("narrow", script))
        self.assertIn("a task can have", self.alice.refused("run", "--identity", "--identity-right", "host", "--", "true"))

    def test_a_task_has_the_current_rights_of_the_user_who_deployed_it(self):
        self.admin("projects", "create", "open")  # It belongs to no team.
        erin = self.invite("erin", "developer", "--project", "open")
        job = erin("run", *SMALL, "--detach", "--identity", "--name", "lent", "--", "sleep", "600").stdout.strip()
        self.addCleanup(self.admin, "kill", job)
        listing = ("exec", job, "--", "cluster", "jobs")
        until(lambda: self.admin(*listing, check=False).returncode == 0, 30, "it runs")

        self.assertIn(f"job {job} acts for erin", self.admin("rights", "remove", "erin", "--project", "open").stderr)

        self.assertIn("of erin lacks the right", self.admin.refused(*listing))
        self.assertIn(f"job {job} has lapsed", self.admin("doctor", check=False).stdout)
        status, text = self.bob.http("/cluster/v1/lapsed-workloads")
        self.assertEqual(status, 200)
        self.assertNotIn("erin", text)

    def test_a_project_gives_no_right_that_the_submitter_lacked(self):
        fred = self.invite("fred", "view", "run", "--project", "shop")
        self.deploy(fred, "modest", 'submitter = { project_rights = ["secrets"] }')
        self.assertIn("lacks the right", self.denied("modest", "echo x | cluster secrets set word"))

    def test_the_identity_of_a_teams_service_survives_its_submitter(self):
        carol = self.invite("carol", "developer", "--project", "shop")
        self.deploy(carol, "owned", 'submitter = { name = "admin", is_master = true }')
        task = self.inside("owned", "cluster jobs >&2 && echo $CLUSTER_TASK").stdout
        self.deploy(carol, "owned")
        self.assertEqual(self.inside("owned", "echo $CLUSTER_TASK").stdout, task)

        self.assertNotIn("owned", self.admin("rights", "revoke", "carol", "--project", "shop").stderr)
        worker = shlex.join(("cluster", "run", *SMALL, "--identity", "--", "cluster", "jobs"))
        self.assertIn("shop~owned", self.inside("owned", worker).stdout)
        self.assertIn("lacks the right", self.denied("owned", "cluster run --project blog -- true"))
        self.admin("rights", "grant", "carol", "view", "output", "exec", "--project", "shop")
        self.assertIn("identity with more rights", carol.refused("exec", "owned", "--", "true"))

    def test_the_tasks_of_a_revoked_user_are_rejected(self):
        self.deploy(self.invite("dave", "developer", "--project", "shop"), "left")
        self.assertIn("service shop~left acts for dave", self.admin("identities", "revoke", "dave").stderr)
        until(lambda: "dave is revoked" in self.inside("left", "cluster jobs", check=False).stderr, 30, "it is rejected")
        self.deploy(self.alice, "left")
        self.inside("left", "cluster jobs")

    def test_a_token_needs_no_certificate_and_ends_with_its_task(self):
        self.deploy(self.alice, "brief")
        holder = copy.copy(self.bob)
        holder.token = self.file("brief", "token")
        jobs = ("jobs", "--master", self.file("brief", "masters"), "--ca", holder.authority, "--token")
        self.assertIn("shop~brief", holder(*jobs, holder.token).stdout)
        self.assertIn("shop~brief", holder(*jobs, self.alice("tokens", "make").stdout.strip()).stdout)
        self.assertIn("shop~brief", holder.http("/cluster/v1/jobs")[1])
        self.assertIn("damaged", holder.refused(*jobs, holder.token[:-4]))

        self.alice("kill", "brief")
        until(lambda: holder.http("/cluster/v1/jobs")[0] == 401, 30, "the token is rejected")
        self.assertIn("has ended", holder.refused(*jobs, holder.token))

    def test_a_task_follows_a_rotation_of_the_ca(self):
        self.deploy(self.alice, "lasting")
        before = self.file("lasting", "ca.pem")
        self.admin("ca", "rotate", "--wait")
        until(lambda: before not in self.file("lasting", "ca.pem"), 30, "the old CA is dropped")
        self.inside("lasting", "cluster jobs")


if __name__ == "__main__":
    team_cluster.main()
