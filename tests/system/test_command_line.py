"""The grammar that all commands share, and its completion in real shells."""
import json
import os
import pty
import shutil
import socket
import subprocess
import unittest

from harness import PROGRAM, ClusterTest, Terminal, program


class Shell(Terminal):
    """An interactive shell whose home is `home`."""

    def __init__(self, home, *command):
        self.file, theirs = pty.openpty()
        self.resize(30, 200)
        self.output = ""
        environment = {"HOME": home, "TERM": "dumb", "PATH": f"{os.path.dirname(PROGRAM)}:{os.environ['PATH']}"}
        self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=theirs, stdout=theirs, stderr=theirs,
                                        cwd=home, env=environment)
        os.close(theirs)

    def enter(self, keys):
        """Waits for the prompt, and types a line."""
        self.read_until("ready>")
        self.output = ""
        self.type(keys + "\r")

    def complete(self, line):
        """Types the line and a tab, and returns the last word that results."""
        self.enter(line + "\t\x01printf '<%s>' \x05; printf 'o%s\\n' ver")
        printed, _, self.output = self.read_until(">over").partition(">over")
        return printed.rpartition("<")[2]

    def close(self):
        self.process.kill()
        self.wait()


class CommandLine(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.deploy("webshop")

    @classmethod
    def deploy(cls, name):
        cls.cluster("deploy", "--wait", "-", check=True,
                    input=f'name = "{name}"\nkind = "service"\ncpus = 0.01\nshell = "exec sleep 600"\n')

    def services(self, *arguments):
        return [row["name"] for row in self.cluster.json("services", *arguments)]

    def check_shell(self, command, setup):
        shell = Shell(self.cluster.base, *command)
        self.addCleanup(shell.close)
        shell.type(setup + "\n")
        for line, word in {"cluster reserva": "reservations",
                           "cluster services --dir c rem": "remove",
                           "cluster deploy --idem": "--idempotency-key",
                           "cluster up --log-level=wa": "--log-level=warning",
                           "cluster scale --dir ~/c webs": "webshop",
                           "cluster restart --dir='c' webs": "webshop",
                           "cluster deploy c/cluster.j": "c/cluster.json"}.items():
            self.assertEqual(shell.complete(line), word, line)
        self.assertEqual(shell.complete("cluster jobs --dir=c/ce").rstrip("/"), "--dir=c/certs")

    def test_bash(self):
        self.check_shell(["bash", "--norc"], 'eval "$(cluster completion bash)"; PS1=ready">"')

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh(self):
        start = 'bindkey -e; autoload compinit; compinit -u -D; PS1=ready">"'
        self.check_shell(["zsh", "-f"], start + '; eval "$(cluster completion zsh)"')
        self.check_shell(["zsh", "-f"], "cluster completion zsh >_cluster; fpath=(~ $fpath); " + start)

    @unittest.skipUnless(shutil.which("fish"), "fish is not installed")
    def test_fish(self):
        # Without this directory, fish starts to index all manual pages in the background.
        for folder in (".local/share", ".cache"):
            os.makedirs(f"{self.cluster.base}/{folder}/fish/generated_completions")
        self.check_shell(["fish"], 'cluster completion fish | source; function fish_prompt; echo ready">"; end')

    def test_completion_gives_up_on_a_silent_master(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            line = f"cluster services --insecure --timeout 1h -m 127.0.0.1:{silent.getsockname()[1]} "
            done = program("__complete", line, timeout=4, check=True)
        self.assertEqual([row.split("\t")[0] for row in done.stdout.splitlines()], ["list", "remove", "show"])

    def test_completion_omits_names_that_a_shell_would_interpret(self):
        job = self.cluster.submit('name = "odd $(name)"\ncpus = 0.01\ncommand = ["true"]\n')
        self.assertEqual(program("__complete", f"cluster job --dir {self.cluster.directory} odd").stdout, job + "\n")

    def test_completion_of_names_in_a_project(self):
        self.cluster("projects", "create", "shop", check=True)
        self.cluster("secrets", "set", "shop~password", input="x", check=True)
        line = f"cluster secrets remove --dir {self.cluster.directory} "
        self.assertEqual(program("__complete", line + "sh").stdout, "shop~password\n")
        self.assertEqual(program("__complete", line + "--project shop pa").stdout, "password\n")

    def test_hints_for_verbs_and_checks(self):
        for words, text, hint in (("jobs stop x", "", "`cluster kill`"), ("jobs logs x", "", "`cluster logs`"),
                                  ("services scale x 2", "", "`cluster scale`"), ("services rm x", "", "the subcommands are list"),
                                  ("deploy --dry-run -", "", "--check"), ("deploy --check -", 'shell = "true"', "cluster submit"),
                                  ("deploy --check -", 'kind = "service"\nshell = "true"', "needs a `name`")):
            done = program(*words.split(), input=text)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(hint, done.stderr)

    def test_completion_of_stages_and_classes(self):
        self.cluster.submit('name = "staged"\n[[stage]]\nname = "train"\ncpus = 0.01\nshell = "true"\n')
        job = f"--dir {self.cluster.directory} staged"
        for line, word in {f"retry {job} --stage ": "train", f"result {job} t": "train", f"outputs {job} ": "train",
                           "run --class be": "best-effort", "quota set a --class-max=n": "none"}.items():
            self.assertEqual(program("__complete", "cluster " + line).stdout, word + "\n", line)

    def test_events_prints_the_history_only_at_a_terminal(self):
        terminal = Terminal("events", "--dir", self.cluster.directory)
        self.addCleanup(terminal.wait)
        self.addCleanup(terminal.process.kill)
        terminal.read_until("SUBJECT")
        self.assertNotIn("SUBJECT", self.cluster("events", check=True).stdout)

    def test_objects_may_be_called_list_and_remove(self):
        self.assertEqual(self.cluster("services", "remove").returncode, 2)
        self.deploy("list")
        self.deploy("remove")
        self.assertEqual(self.services("remove"), ["remove"])
        self.assertEqual(self.services("list", "list"), ["list"])
        self.cluster("roles", "list", "--weight", "2", check=True)
        self.assertIn(2, [row["weight"] for row in self.cluster.json("roles") if "list" in row.values()])
        for name in ("list", "remove"):
            self.cluster.json("services", "remove", name, "--wait=5m")
        self.assertEqual(self.services("list"), ["webshop"])

    def test_every_kind_has_the_same_list_with_and_without_the_verb(self):
        for kind in ("services jobs schedules tasks agents frameworks roles quota reservations secrets tokens rights "
                     "volumes members masters").split():
            with self.subTest(kind):
                self.assertEqual(self.cluster(kind, check=True).stdout.split()[:2],
                                 self.cluster(kind, "list", check=True).stdout.split()[:2])
                self.assertEqual(type(self.cluster.json(kind)), type(self.cluster.json(kind, "list")))

    def test_objects_may_be_called_show(self):
        self.deploy("show")
        self.addCleanup(self.cluster.json, "services", "remove", "show", "--wait=5m")
        self.assertEqual(self.services("show"), ["show"])
        self.assertEqual(self.services("list", "show"), ["show"])
        self.assertEqual(len(self.cluster.json("tasks", "show")), 1)
        self.assertEqual(self.cluster.json("services", "show", "show")["name"], "show")

    def test_a_wrong_command_or_option_names_the_right_one(self):
        job = self.cluster.submit('name = "long"\ncpus = 0.01\nshell = "exec sleep 600"\n')
        self.cluster("run", "--schedule", "@yearly", "--name", "yearly", "--", "true", check=True)
        with open(self.cluster.base + "/job.sh", "w", encoding="utf-8") as script:
            script.write("#!/bin/sh\n#SBATCH --time=1\necho hello\n")
        for line, advice in {
                "run --memory 1G -- ls -l": "did you mean --mem?", "run --gpus 1 -- true": "--resources gpus:1",
                "run --array 1-3 -- true": "--set array=1-3", "scale --replicas=3 webshop": "no option --replicas",
                "jobs -o json": "--json", "jobs ls": "'list'", "agents describe a": "'show'", "jobs rm a": "'remove'",
                "schedules yearly": "'show yearly'", "schedules show yerly": "did you mean yearly?",
                "log webshop": "cluster logs", "node ls": "cluster agents",
                "cancel long": f"cluster kill {job}", "pause yearly": "cluster schedules pause",
                "run -- ./job.sh": "--upload ./job.sh", "submit job.sh": "cluster import"}.items():
            with self.subTest(line):
                done = program(*line.split(), cwd=self.cluster.base, env=os.environ | {"CLUSTER_DIR": self.cluster.directory})
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(advice, done.stderr)

    def test_advice_neither_deletes_unasked_nor_names_a_wrong_command(self):
        self.assertNotIn("remove", program("agents", "stop", "a").stderr)
        self.assertNotIn("show", program("ca", "something").stderr)

    def test_wait_takes_a_limit(self):
        def submit(option):
            return self.cluster("submit", option, "-", input='name = "slow"\ncpus = 0.01\nshell = "exec sleep 600"\n')
        self.assertEqual([submit(option).returncode for option in ("--wait=200ms", "--wait=false", "--wait=5")],
                         [1, 0, 2])
        self.cluster("status", "--wait", check=True)

    def test_keys_namespaces_and_leases_can_be_listed_and_removed(self):
        def kv(*arguments):
            return json.loads(program("kv", *arguments, "--json", "--dir", self.cluster.directory, check=True).stdout)
        lease = kv("put", "a", "1", "--lease", "10m")["lease"]
        kv("put", "b", "2")
        self.assertEqual(kv("leases", "remove", lease), {"removed": lease})
        self.assertEqual([row["key"] for row in kv("list")["keys"]], ["b"])
        self.assertEqual(kv("remove", "b")["deleted"], 1)
        self.assertEqual(kv("namespace", "n", "--keys", "3")["keys_max"], 3)
        self.assertEqual(kv("namespaces", "remove", "n"), {"removed": "n"})
        self.assertEqual([row["name"] for row in kv("namespaces", "list")], [""])


if __name__ == "__main__":
    unittest.main()
