"""Every command of the program obeys or rejects the common options.

The commands come from the program's help. A new one fails here until a table below says what shows the effect.
"""
import re
import shlex

import team_cluster
from harness import program, until
from team_cluster import TeamTest, User

SMALL = 'cpus = 0.01\nmem = 32\n'
FILES = {
    "job.toml": SMALL + 'name = "once"\nshell = "true"\n',
    "idle.toml": SMALL + 'name = "idle"\nshell = "exec sleep 600"\n',
    "guarded.toml": SMALL + 'name = "guarded"\nshell = "exec sleep 600"\n',
    "nightly.toml": SMALL + 'name = "nightly"\nshell = "true"\nschedule = "@yearly"\n',
    "web.toml": SMALL + """name = "web"
kind = "service"
shell = "exec sleep 600"
deployment.healthy_for = "50ms"
network.ports = [{ name = "http" }]
expose.host = ["shop.example.org"]
volumes = [{ kind = "persistent", source = "data", target = "data" }]
""",
    "pool.toml": 'name = "p"\nprovider = "local"\ntypes = [{ name = "t", resources = "cpus:1;mem:64" }]\n',
    "steps.txt": "then\nput a b\n",
    "compose.yaml": "services: {web: {image: web}}\n",
}


def commands(text):
    return set(re.split(r",\s+", text.strip()))


# These replace the default arguments, which are "ghost" for each required one.
ARGUMENTS = {
    "volumes recover": "ghost", "volumes cancel-restore": "ghost",
    "agents label": "ghost a=b", "apis disable": "ecs", "apis enable": "ecs", "ca set": "--lifetime 1h", "can-i": "run",
    "cp": "ghost:a b", "limits set": "jobs=9", "deploy": "web.toml", "exec": "ghost true", "import": "compose.yaml",
    "join-tokens create": "user ghost --rights view", "kv compact": "1", "kv leases remove": "1", "logs": "ghost",
    "masters remove": "9", "members add": "127.0.0.1:9", "members move": "9 127.0.0.1:9", "members promote": "9",
    "members remove": "9", "members replace": "8 9", "members transfer": "9", "migrate": "ghost --abort",
    "plan": "web.toml", "pools set": "pool.toml", "quota set": "ghost --limit cpus:1", "reserve": "ghost --agents 1",
    "rights grant": "ghost view", "run": "--cpus 0.01 --mem 32 -- printenv CLUSTER_JOB", "scale": "ghost 1",
    "scaling": "ghost", "secrets set": "key --json", "submit": "job.toml", "usage": "ghost", "volumes assign": "ghost --all-roles",
    "volumes grow": "ghost 10", "volumes use": "ghost --empty", "agents maintain": "ghost --for 1h", "kill": "idle",
    "kv txn": "steps.txt", "jobs throttle": "ghost 1",
}
# These concern the whole cluster, or their argument is another project.
REJECTING = commands("""
    agents deactivate, agents drain, agents gone, agents label, agents maintain, agents reactivate, agents remove,
    apis disable, backup, backup-schedule remove, backup-schedule set, ca import, ca rotate, ca set, export,
    frameworks remove, identities remove, identities revoke, join-tokens remove, kv compact, kv leases remove,
    limits set, kv namespace, kv namespaces remove, masters remove, members add, members move, members promote, members remove,
    members replace, members transfer, migrate, pools pause, pools remove, pools remove-machine, pools resume,
    pools set, projects create, projects remove, projects set, projects show, quota remove, quota set,
    reservations remove, reserve, rights host, roles remove, secrets reseal, teams create,
    projects start, projects stop, teams remove, teams show, replace-machine, tokens make, tokens remove""")
# Released scripts pass the option to these, whose result is the same for all projects.
REJECTING |= commands("""
    apis enable, dns, elect, ingress, kv, kv del, kv get, kv put, kv range, kv remove, kv show, kv txn, kv watch, lock""")
REJECTING |= commands("""
    agents, apis, audit, backup-schedule, ca, ca show, demand, doctor, frameworks, identities, limits, kv leases,
    kv namespaces, masters, members, metrics, pools, pools show, tokens, ui, agents show, apis show, frameworks show,
    identities show, join-tokens show, masters show, members show, reservations show, rights show, roles show,
    teams, tokens show, kv leases show, kv namespaces show, migrations show""")
# Their result or their error names an object of the project.
NAMING = commands("""
    attach, cancel, cp, deploy, exec, job, jobs remove, kill, logs, outputs, pause, promote, restart, result, resume,
    retry, rights grant, rights remove, rights revoke, rollback, run, scale, scaling, schedules pause, schedules remove,
    schedules resume, schedules run, secrets remove, secrets set, services remove, submit, task, tasks remove, usage,
    versions, volumes assign, volumes backup, volumes copy, volumes forget-backup, volumes grow, volumes move,
    jobs hold, jobs resume, jobs throttle,
    volumes recover, volumes remove, volumes remove-backups, volumes restore, volumes snapshot, volumes use, wait, why,
    jobs show, routes show, schedules show, secrets show, services show, tasks show, volumes show, volumes cancel-restore""")
# They print this text for the project shop, and not for blog.
SHOWING = dict.fromkeys(commands("""
    events, instances, jobs, rights, routes, schedules, secrets, services, tasks, top, volumes, volumes backups,
    volumes protection"""), "shop~") | {
    "apis env": "/projects/shop", "can-i": "yes", "import": '"shop"', "join-tokens": "project=shop", "projects": "shop",
    "quota": "team-a", "quota show": "team-a", "reservations": "team-a", "roles": "team-a", "status": "running",
    "plan": "nothing would change"}
# test_teams.py logs in with the invitation, test_quotas.py builds an image, and test_migration.py has the second cluster.
# test_mesos_proxy.py runs the proxy, and test_replacement.py has restores.
TESTED_ELSEWHERE = {"build", "join-tokens create", "migrations", "apis proxy", "volumes restores"}
# A change with a guard gets these objects instead of "ghost", by its first word. The default is the service.
EXISTING = {"agents": "AGENT", "jobs": "guarded", "projects": "blog", "quota": "team-a", "retry": "idle", "roles": "team-a",
            "schedules": "nightly", "secrets": "key", "tasks": "guarded", "volumes": "data"}
GUARDED = {"projects set": "ghost --allow shop", "roles": "ghost --weight 3"}  # These replace their ARGUMENTS.


def walk(path=()):
    """Yields the name, the options and the arguments of each command."""
    text = program(*path, "--help", check=True).stdout
    if path:
        name = " ".join(path)
        required = [word for word in re.search(r"Usage:.*\[OPTIONS\](.*)", text)[1].split() if word[0] != "["]
        options = set(re.findall(r"--[a-z-]+", " ".join(re.findall(r"^  (-\S+)", text, re.M))))
        yield name, options, shlex.split(ARGUMENTS.get(name, "ghost " * len(required)))
        listed = re.search(r"^Subcommands:\n((?:  .*\n)+)", text, re.M)
        children = re.findall(r"^  (\S+)", listed[1], re.M) if listed else []
    else:
        children = [line.split()[0] for line in program("__complete", "cluster ", check=True).stdout.splitlines()]
    for child in children:
        yield from walk((*path, child))


class CommonOptions(TeamTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.tree = list(walk())
        assert len(cls.tree) > 190, cls.tree
        for name, text in FILES.items():
            (cls.admin.home / name).write_text(text)
        for line in ("deploy --wait web.toml", "deploy nightly.toml", "submit idle.toml", "secrets set key", "apis enable docker",
                     "volumes backup --snapshot web saved.tar", "join-tokens create user ghost --rights view",
                     "quota set team-a --limit cpus:9", "reserve team-a --agents 1 --from '2099-01-01 00:00'"):
            cls.admin(*shlex.split(line), input="x", variables={"CLUSTER_PROJECT": "shop"})
        until(lambda: "shop~" in cls.admin("top").stdout, 20, "the first measurement")

    def having(self, option):
        return [(name, arguments) for name, options, arguments in self.tree if option in options]

    def output(self, name, *arguments, user=None, **options):
        user = user or (self.alice if name == "can-i" else self.admin)
        done = user(*name.split(), *arguments, check=False, input="{}", cwd=self.admin.home, **options)
        return done.stdout + done.stderr

    def test_project_takes_effect_or_is_rejected(self):
        for name, arguments in self.having("--project"):
            kind = name.removesuffix(" list")
            with self.subTest(name):
                if kind in REJECTING:
                    self.assertIn("leave out --project", self.admin.refused(*name.split(), "--project", "shop", *arguments))
                elif kind in NAMING:
                    self.assertIn("shop~", self.output(name, "--project", "shop", *arguments))
                elif kind in SHOWING:
                    self.assertIn(SHOWING[kind], self.output(name, "--project", "shop", *arguments))
                    other = self.output(name, "--project", "blog", *arguments)
                    self.assertNotIn(SHOWING[kind], other)
                    self.assertNotIn("leave out", other)
                else:
                    self.assertIn(kind, TESTED_ELSEWHERE, "add the command to a table of this test")

    def test_a_project_from_the_environment_does_not_hinder_cluster_wide_lists(self):
        for name, _ in self.having("--project"):
            if name.endswith(" list") and name.removesuffix(" list") in REJECTING:
                self.admin(*name.split(), variables={"CLUSTER_PROJECT": "shop"})

    def test_a_project_is_never_taken_for_a_scope_of_keys(self):
        self.admin("kv", "put", "colour", "blue")
        self.admin.refused("kv", "del", "--project", "shop", "--prefix", "col")
        self.assertEqual(self.admin("kv", "get", "colour").stdout.strip(), "blue")

    def test_role_takes_effect(self):
        # Each line prints the role, or the second one shows where it was stored.
        lines = {"can-i": ["run"], "deploy": ["--project shop compose.yaml"], "projects create": ["first"],
                 "join-tokens create": ["user ghost --rights view", "join-tokens"], "rights grant": ["ghost view"],
                 "rights remove": ["ghost"], "rights revoke": ["ghost"], "run": ["--project shop -- true"],
                 "teams create": ["second"], "volumes assign": ["shop~data", "volumes --json"]}
        for name, _ in self.having("--role"):
            with self.subTest(name):
                printed = self.output(name, "--role", "marked", *lines[name][0].split())
                self.assertIn("marked", self.output(lines[name][1]) if lines[name][1:] else printed)

    def test_the_guards_of_a_change_take_effect(self):
        self.admin("roles", "first-use", "--weight", "2", "--idempotency-key", "used")
        self.admin("submit", "--project", "shop", "guarded.toml")
        agent = self.admin.json("agents")[0]["id"]
        for option, value, says in ("--idempotency-key", "used", "different change"), ("--expect-revision", "99999", "99999"):
            for name, arguments in self.having(option):
                existing = EXISTING.get(name.split()[0], "web").replace("AGENT", agent)
                words = [existing if word == "ghost" else word for word in shlex.split(GUARDED.get(name, "")) or arguments]
                with self.subTest(name, option=option):
                    self.assertIn(says, self.output(name, option, value, *words, variables={"CLUSTER_PROJECT": "shop"}))

    def test_the_options_that_select_a_cluster_and_a_user_take_effect(self):
        # This user has no cluster, so a command that ignores an option cannot change anything.
        nobody = User(self.base, "nobody")
        nobody.environment["CLUSTER_DIR"] = str(nobody.home)
        for name, arguments in self.having("--token"):
            for options in (("--context", "marked"), ("--socket", nobody.home, "--token", "marked")):
                with self.subTest(name, options=options):
                    self.assertIn("marked", self.output(name, *options, *arguments, user=nobody))

    def test_options_that_another_word_would_override_are_rejected(self):
        for line, says in (("volumes --agent a move data", "does not take --agent"),
                           ("tokens --project shop make", "leave out --project"),
                           ("secrets --project shop remove --project blog key", "twice"),
                           ("jobs --socket ../node --certs ../node/pki", "no certificate"),
                           ("roles --expect-revision 1", "need --weight"),
                           ("plan --drain a --project shop", "leave out --project")):
            self.assertIn(says, self.admin.refused(*line.split()))
        self.admin("projects", "show", "shop", "--project", "shop")


if __name__ == "__main__":
    team_cluster.main()
