"""An admin sets up teams and invites users, who then work without naming their project."""
import json
import shlex
import shutil
import subprocess
import unittest

import team_cluster
from harness import HAS_ADAPTERS, SLOWNESS
from team_cluster import TeamTest, User

PRINT_PROJECT = ("run", "--cpus", "0.01", "--mem", "32", "--", "printenv", "CLUSTER_PROJECT")


class Teams(TeamTest):
    def log_in(self, name, invitation):
        user = User(self.base, name)
        user("login", invitation)
        return user

    def invitation(self, name, *scope, **options):
        return self.admin("join-tokens", "create", "user", name, "--rights", "developer", *scope, **options).stdout.strip()

    def writable(self, user):
        return [project for project in ("blog", "default", "shop")
                if user("secrets", "set", f"{project}~{user.name}", input="x", check=False).returncode == 0]

    def test_an_invitation_grants_only_its_scope(self):
        for name, scope, variables, expected in (("ann", ("--project", "shop"), {}, ["shop"]),
                                                 ("ben", ("--role", "team-b"), {}, ["blog"]),
                                                 ("cat", (), {"CLUSTER_PROJECT": "blog"}, ["blog"]),
                                                 ("dan", (), {}, ["blog", "default", "shop"])):
            with self.subTest(name):
                user = self.log_in(name, self.invitation(name, *scope, variables=variables))
                self.assertEqual(self.writable(user), expected)
        self.assertIn("no project nowhere", self.admin.refused(
            "join-tokens", "create", "user", "eve", "--rights", "view", "--project", "nowhere"))
        self.assertIn("a user's token", self.admin.refused("join-tokens", "create", "agent", "--role", "team-a"))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the importers")
    def test_a_member_stops_and_starts_a_project_and_runs_a_command_of_its_service(self):
        self.admin("projects", "create", "bindery", "--role", "bindery")
        self.addCleanup(self.admin, "projects", "remove", "bindery")
        user = self.log_in("pia", self.invitation("pia", "--project", "bindery"))
        folder = user.home / "app"
        folder.mkdir()
        (folder / "web.toml").write_text('name = "web"\nkind = "service"\ncpus = 0.01\nmem = 32\nenv.A = "set"\n'
                                         'shell = "exec sleep 600"\ndeployment.healthy_for = "1ms"\n')
        user("deploy", folder, "--renew-anon-volumes")

        self.assertEqual("stopped web\n", user("projects", "stop", "bindery").stdout)
        self.assertEqual("set\n", user("run", "--file", folder, "--service", "web", "--", "printenv", "A").stdout)
        self.assertEqual("started web\n", user("projects", "start", "bindery").stdout)
        user.refused("projects", "stop", "blog")

    def test_an_open_invitation_keeps_the_name_of_its_project_from_other_roles(self):
        self.admin("projects", "create", "brief")
        self.invitation("fay", "--project", "brief")

        self.assertIn("an invitation names it", self.admin.refused("projects", "remove", "--volumes", "brief"))

    def test_an_invitation_that_ends_a_single_sign_on_says_so(self):
        for name in ("sam", "sue@example.com"):
            self.admin("tokens", "make", name, "--description", "web UI")  # A login makes such a token.

        done = self.admin("teams", "create", "signed", "--member", "sam", "--member", "sue@example.com", "--member", "sid")

        self.assertRegex(done.stderr, "makes sam a local user.*join-tokens remove")
        self.assertEqual(done.stderr.count("local user"), 1)

    def test_the_removal_of_a_team_says_what_its_role_keeps(self):
        self.admin("projects", "create", "past", "--role", "past")
        self.assertIn("role past keeps its grants, and the ended jobs", self.admin("projects", "remove", "--volumes", "past").stderr)

    def test_one_command_creates_a_team_and_another_call_adds_members(self):
        first = self.admin.json("teams", "create", "wiki", "--limit", "cpus:1;mem:256",
                                "--default-resources", "mem:48", "--member", "gil")
        gil = self.log_in("gil", first["members"][0]["invitation"])
        self.assertIn("wiki", gil(*PRINT_PROJECT).stdout)
        self.assertEqual(self.writable(gil), [])

        status, text = self.admin.http("/cluster/v1/teams", {"name": "wiki", "members": ["gil", "hal", "group:docs"]})

        self.assertEqual(status, 200, text)
        invitations = [member["invitation"] for member in json.loads(text)["members"]]
        self.assertEqual([bool(one) for one in invitations], [False, True, False])
        self.log_in("hal", invitations[1])("can-i", "run")
        self.assertIn("256", gil("quota", "--project", "wiki").stdout)
        self.assertIn("48", gil("projects", "show", "wiki", "--json").stdout)
        self.admin("rights", "remove", "gil", "--project", "wiki")
        gil.refused("can-i", "run", "--project", "wiki")

    def found(self, team, member):
        return self.log_in(member, self.admin("teams", "create", team, "--member", member, "--limit", "cpus:2").stdout.split()[-1])

    def test_a_team_is_shown_to_its_members_and_to_no_others(self):
        team = self.alice.json("teams", "show", "shop")
        self.assertEqual((team["role"], team["projects"], team["members"][0]["principal"]), ("team-a", ["shop"], "alice"))
        self.assertIn("alice", self.admin("teams", "show", "shop").stdout)
        self.assertEqual([row["name"] for row in self.bob.json("teams")], ["blog"])
        self.assertIn("no team", self.bob.refused("teams", "show", "shop"))
        self.assertIn("lacks the right", self.alice.refused("teams", "remove", "shop"))

    def test_a_new_team_inherits_nothing_from_a_removed_one(self):
        old = self.found("lab", "olga")
        unused = [self.admin("teams", "create", "lab", "--member", "otto").stdout.split()[-1],
                  self.invitation("owen", "--project", "lab")]
        old("secrets", "set", "private", input="x")
        old("run", "--name", "private", "--output", "o", "--volume", "data:data", "--", "sh", "-c", "echo private | tee o data/private")
        self.assertEqual(old.http("/cluster/v1/jobs")[0], 200)
        first = self.admin.json("teams", "show", "lab")

        self.admin("teams", "remove", "lab", "--volumes")
        new = self.found("lab", "nina")
        guest = self.log_in("nils", self.invitation("nils", "--project", "lab"))  # This grant has no role.

        second = self.admin.json("teams", "show", "lab")
        self.assertNotEqual(second["id"], first["id"])
        self.assertEqual({grant["principal"] for grant in second["members"]}, {"nina", "nils"})
        self.assertEqual(old.http("/cluster/v1/jobs")[0], 401)
        old.refused("can-i", "view", "--project", "lab")
        for invitation in unused:
            User(self.base, invitation[-8:]).refused("login", invitation)
        self.assertIn("private", self.admin("logs", "--grep", "priv").stdout, "the agent still has the log")
        for user in new, guest:
            for line in "jobs", "tasks", "events", "secrets", "logs --grep priv", "logs private", "outputs private":
                self.assertNotIn("private", user(*line.split(), check=False).stdout, line)
        self.assertNotIn("private", new("run", "--volume", "data:data", "--", "ls", "data").stdout)
        self.assertIn("has the role lab.2", self.admin.refused("quota", "set", "lab", "--limit", "cpus:1"))

    def test_the_removal_of_its_project_does_not_hand_a_team_to_others(self):
        self.found("mill", "mia")
        self.assertIn("teams remove mill", self.admin("projects", "remove", "mill", "--volumes").stderr)

        self.assertIn("teams remove mill --volumes", self.admin.refused("teams", "create", "mill", "--member", "max"))

        self.admin("secrets", "set", "mill/key", input="x")
        self.assertIn("the secret mill/key stays", self.admin("teams", "remove", "mill", "--volumes").stderr)
        self.assertEqual(self.admin.json("teams", "create", "mill")["role"], "mill.2")

    def test_a_shared_host_keeps_the_name_of_a_removed_team_reserved(self):
        site = 'name = "site"\nkind = "service"\ninstances = 0\nshell = "true"\nnetwork.ports = ["http=80"]\nexpose.host = ["blog.test"]\n'
        self.admin("teams", "create", "press")
        self.bob("deploy", "--wait", "-", input=site + 'expose.share_with = ["project:press"]')

        self.assertIn("blog~site has project:press in share_with", self.admin.refused("teams", "remove", "press", "--volumes"))

        self.admin.refused("teams", "create", "press")
        self.bob("deploy", "--wait", "-", input=site)
        self.admin("teams", "remove", "press", "--volumes")

    def test_a_team_of_which_only_grants_are_left_can_be_removed(self):
        uma = self.invite("uma", "developer", "--role", "gone", "--job", "gone~*")  # Release 1.0 leaves this.
        self.assertIn("teams remove gone", self.admin("doctor", check=False).stdout)

        self.admin("teams", "remove", "gone", "--volumes")

        uma.refused("projects", "create", "gone")

    def test_removals_say_what_stays_and_what_they_wait_for(self):
        tom = self.found("tiny", "tom")
        self.assertIn("its name stays reserved", tom("projects", "remove", "tiny", "--volumes").stderr)
        tom("projects", "create", "tiny")
        tom("run", "-d", "--name", "long", "--", "sleep", "600")
        self.assertIn("waits for task tiny~long", self.admin("teams", "remove", "tiny").stderr)

    def test_an_invitation_ends_with_the_last_grant_of_its_member(self):
        members = self.admin.json("teams", "create", "band", "--member", "moe", "--member", "ned")["members"]

        self.admin("rights", "remove", "moe", "--project", "band")

        User(self.base, "moe").refused("login", members[0]["invitation"])
        self.log_in("ned", members[1]["invitation"])

    def test_a_removal_spares_other_people_who_share_the_role(self):
        self.admin("teams", "create", "east", "--role", "sales", "--member", "eli")
        self.admin("teams", "create", "west", "--role", "sales", "--member", "wes")

        self.assertIn("belongs to team east", self.admin.refused("teams", "create", "west", "--limit", "cpus:1"))
        self.assertIn("other member wes", self.admin.refused("teams", "remove", "east", "--volumes"))

    def test_a_misspelled_resource_creates_no_team_and_one_amount_keeps_the_others(self):
        create = ("teams", "create", "typo", "--limit")
        self.assertIn("did you mean cpus?", self.admin.refused(*create, "CPU:1"))
        self.admin.refused("projects", "show", "typo")

        self.admin(*create, "cpus:1;mem:256")
        self.assertIn("cpus:2;mem:256", self.admin(*create, "cpus:2").stdout)

        self.admin("quota", "set", "typo", "--limit", "memory:256", "--force")
        self.assertIn("quota set typo --unlimited memory", self.admin("doctor", check=False).stdout)
        self.assertNotIn("memory", self.admin("quota", "set", "typo", "--unlimited", "memory").stdout)

    def test_a_team_that_failed_halfway_has_no_members_until_it_is_completed(self):
        create = ("teams", "create", "mail", "--member", "ida")

        self.assertIn("incomplete", self.admin.refused(*create, "--guarantee", "cpus:9999"))

        self.assertEqual(self.admin.json("rights", "--project", "mail"), [])
        self.log_in("ida", self.admin(*create, "--limit", "cpus:1").stdout.split()[-1])("can-i", "run")

    def test_a_team_hands_out_no_login_of_a_revoked_or_privileged_user(self):
        self.invite("lee")
        self.admin("identities", "revoke", "lee")
        self.admin("rights", "grant", "ci", "operator")

        team = self.admin.json("teams", "create", "news", "--member", "lee", "--member", "ci")

        self.assertEqual([member["invitation"] for member in team["members"]], ["", ""])

    def test_a_wrong_team_changes_nothing(self):
        self.assertIn("lacks the right", self.alice.refused("teams", "create", "none"))
        self.assertIn("cannot be a member", self.admin.refused("teams", "create", "none", "--member", "*"))
        self.assertIn("no right", self.admin.refused("teams", "create", "none", "--member", "jo", "--rights", "boss"))
        self.assertIn("team-a", self.admin.refused("teams", "create", "shop", "--role", "other", "--member", "jo"))
        self.assertEqual(self.admin.json("projects", "--project", "none"), [])
        self.assertNotIn("jo", [grant["principal"] for grant in self.admin.json("rights")])

    def test_only_a_single_project_becomes_the_default(self):
        kim = self.invite("kim", "developer", "--project", "shop")
        kim("secrets", "set", "first", input="x")
        kim.refused("can-i", "keys")
        self.admin("rights", "grant", "kim", "developer", "--project", "blog")
        kim.refused("secrets", "set", "second", input="x")
        self.admin("rights", "grant", "kim", "secrets")
        kim("secrets", "set", "third", input="x")

        self.assertLessEqual({"shop~first", "third"}, {row["name"] for row in self.admin.json("secrets")})

    def test_an_application_goes_to_the_only_project(self):
        (self.bob.home / "compose.yaml").write_text(
            "services: {web: {image: web, secrets: [key]}}\nsecrets: {key: {external: true}}\n")

        self.assertIn("secrets set --project blog", self.bob.refused("deploy", "compose.yaml"))
        self.assertIn("staging", self.bob.refused("deploy", "compose.yaml", variables={"COMPOSE_PROJECT_NAME": "staging"}))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the importers")
    def test_nothing_of_an_application_starts_if_a_service_needs_host(self):
        for number, privilege in enumerate(({"volumes": ["/srv/media:/media"]}, {"network_mode": "host"})):
            services = {"plain": {"image": "oci:/none"}, "media": {"image": "oci:/none", "depends_on": ["plain"]} | privilege}
            file = self.bob.home / f"privileged-{number}/compose.yaml"
            file.parent.mkdir()
            file.write_text(json.dumps({"services": services}))

            self.assertRegex(self.bob.refused("deploy", "--force", file), 'media: .*lacks the right "host"')
            self.assertNotIn("plain", self.bob("services").stdout)

    def test_a_member_gets_keys_for_ecs_only_on_request(self):
        self.assertIn("cluster apis enable ecs", self.alice.refused("apis", "env", "ecs"))
        self.admin("apis", "enable", "ecs")

        self.assertNotIn("AWS_ACCESS_KEY_ID", self.alice.json("apis", "env"))
        variables = self.alice.json("apis", "env", "ecs")
        self.assertEqual(variables["AWS_CA_BUNDLE"], f"{self.alice.home}/.config/cluster/contexts/default/pki/ca.pem")
        self.bob("can-i", "run", "--project", "shop", "--token", variables["AWS_SECRET_ACCESS_KEY"])

    @unittest.skipUnless(shutil.which("docker"), "needs Docker's CLI")
    def test_docker_works_for_a_member_across_a_ca_rotation(self):
        def docker(setup, *arguments):
            self.assertIn(f"tcp://{team_cluster.ADDRESS}:", setup)
            done = subprocess.run(["sh", "-c", setup + shlex.join(["docker", *arguments])], env=self.alice.environment,
                                  capture_output=True, text=True, timeout=30 * SLOWNESS, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        self.admin("apis", "enable", "docker")
        wrapped = self.alice("apis", "env", "--wrap-docker").stdout
        docker(self.alice("apis", "env").stdout, "network", "create", "of-alice")
        self.assertIn("of-alice", docker(self.admin("apis", "env", "--project", "shop").stdout, "network", "ls"))
        as_bob = self.alice("apis", "env", "--token", self.bob("tokens", "make").stdout.strip()).stdout
        self.assertNotIn("of-alice", docker(as_bob, "network", "ls"))

        self.admin("ca", "rotate", "--wait")

        self.assertIn("of-alice", docker(wrapped, "network", "ls"))


if __name__ == "__main__":
    team_cluster.main()
