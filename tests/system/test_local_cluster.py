"""`up` and `down`: two clusters at the same time, repeated `up`, kept directories, and complete
removal."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from harness import PROGRAM, Cluster, alive, claim_contested_ports, free_ports, kill_all, processes_of, program, until


class LocalClusterTest(unittest.TestCase):
    def start(self, *arguments):
        cluster = Cluster(*arguments)
        self.addCleanup(cluster.remove)
        return cluster

    def test_two_clusters_live_beside_each_other(self):
        one = self.start("--masters", "1", "--agents", "1", "--agent-cpus", "2")
        two = self.start("--masters", "1", "--agents", "1", "--agent-cpus", "2")
        self.assertEqual(one("run", "--name", "only-one", "--", "echo", "1").stdout, "1\n")
        self.assertEqual(two("run", "--name", "only-two", "--", "echo", "2").stdout, "2\n")
        self.assertEqual([j["name"] for j in one.json("jobs")], ["only-one"])
        self.assertEqual([j["name"] for j in two.json("jobs")], ["only-two"])
        one("down", check=True)
        self.assertEqual(two("run", "--", "true").returncode, 0)

    def test_a_cluster_has_tls_unless_plain_text_was_requested(self):
        cluster = self.start("--masters", "1", "--agents", "1", "--agent-cpus", "2", "--insecure")
        self.assertEqual(cluster("run", "--", "echo", "plain").stdout, "plain\n")
        self.assertFalse(os.path.exists(cluster.directory + "/certs"))

    def test_down_leaves_no_process_and_no_file(self):
        cluster = self.start("--masters", "3", "--agents", "2", "--agent-cpus", "2")
        job = cluster.submit('kind = "service"\ninstances = 3\n'
                             'shell = "trap \'\' TERM; sleep 1000 & sleep 1000"\nkill_grace = "1s"\n')
        until(lambda: len(cluster.running(job)) == 3, 30, "the service runs")
        # One agent dies first, so only `down` can end its tasks.
        cluster.kill("agent-2")
        pids = processes_of(cluster.directory)
        self.assertGreaterEqual(len(pids), 3 + 1 + 3)
        done = cluster("down", check=True)
        self.assertEqual([pid for pid in pids if alive(pid)], [], done.stdout)
        self.assertEqual(processes_of(cluster.directory), [])
        self.assertFalse(os.path.exists(cluster.directory))
        self.assertIn("nothing to stop", cluster("down", check=True).stdout)

    def test_a_kept_cluster_starts_without_an_agent_that_is_gone(self) -> None:
        cluster = self.start("--masters", "1", "--agents", "2", "--keep")
        cluster("agents", "drain", "--wait", "30s", "agent-1", check=True)
        cluster("agents", "gone", "agent-1", check=True)
        cluster("down", check=True)

        self.assertIn("agent-1 was declared gone", cluster.up().stdout)
        cluster("run", "--", "true", check=True)

    def test_up_names_the_agents_that_have_not_registered(self) -> None:
        cluster = self.start("--masters", "1", "--agents", "2")
        pid = cluster.daemons()["agent-2"]["pid"]
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        cluster.kill("master-1")

        # The first call may end before a master leads, or before agent-1 is back.
        def only_the_paused_one_is_named() -> bool:
            if "cluster: agent-2 has not registered after" in cluster("up", "--timeout", "8s").stderr:
                return True
            cluster.kill("agent-1")
            return False

        until(only_the_paused_one_is_named, 60, "up names agent-2")

    def test_up_restarts_the_daemons_of_an_earlier_release_and_their_tasks_continue(self) -> None:
        cluster = self.start("--masters", "1", "--agents", "1", "--keep")
        job = cluster.submit('kind = "service"\ncommand = ["sleep", "1000"]\n')
        before = [task["id"] for task in until(lambda: cluster.running(job), 30, "the service runs")]
        cluster.kill("master-1")
        cluster.kill("agent-1")
        # It differs from the program only in its version.
        earlier = shutil.copy(PROGRAM, cluster.base + "/cluster")
        os.symlink(os.path.dirname(PROGRAM) + "/cluster-supervisor", cluster.base + "/cluster-supervisor")
        version = program("--version", check=True).stdout.split()[1]
        with open(earlier, "r+b") as file:
            patched = file.read().replace(version.encode() + b"\0", b"0" + version[1:].encode() + b"\0")
            file.seek(0)
            file.write(patched)
        cluster.port_claims.close()
        subprocess.run([earlier, "up", "--dir", cluster.directory], check=True, capture_output=True)

        def versions() -> set[str]:
            return {row["version"] for kind in ("masters", "agents") for row in cluster.json(kind)}

        self.assertEqual(versions(), {"0" + version[1:]})
        cluster.up()
        self.assertEqual(versions(), {version})
        until(lambda: [task["id"] for task in cluster.running(job)] == before, 30, "the same task runs")

    def test_a_new_cluster_plans_a_service_without_instances(self) -> None:
        cluster = self.start("--masters", "1", "--agents", "1")
        idle = 'name = "idle"\nkind = "service"\ninstances = 0\nshell = "true"\n'
        self.assertNotIn("start", cluster("plan", "-", input=idle, check=True).stdout)

    def test_keep_takes_effect_while_the_cluster_runs(self) -> None:
        cluster = self.start("--masters", "1", "--agents", "0")
        cluster("up", "--keep", check=True)
        self.assertIn("is kept", cluster("down", check=True).stdout)

    def test_up_can_be_repeated_also_after_a_process_died(self):
        cluster = self.start("--masters", "1", "--agents", "1", "--agent-cpus", "2")
        before = {name: d["pid"] for name, d in cluster.daemons().items()}
        done = cluster.up()
        self.assertIn("running already", done.stdout)
        self.assertEqual(done.stderr, "")
        done = cluster("up", "--masters", "3", "--agents", "1", "--agent-cpus", "1")
        self.assertEqual(done.returncode, 1)
        self.assertIn("--masters, --agent-cpus cannot change it", done.stderr)
        self.assertIn("1 master and 1 agent", done.stderr)
        self.assertEqual({name: d["pid"] for name, d in cluster.daemons().items()}, before)
        cluster.kill("agent-1")
        self.assertIn("agent-1 is not running", cluster.up().stdout)
        self.assertEqual(cluster.daemons()["master-1"]["pid"], before["master-1"])
        self.assertEqual(cluster("run", "--", "true").returncode, 0)

    def test_a_stopped_cluster_continues_with_its_state(self):
        cluster = self.start("--masters", "3", "--agents", "1", "--agent-cpus", "2", "--keep")
        self.assertEqual(cluster("run", "--name", "before", "--", "true").returncode, 0)
        agents = [a["id"] for a in cluster.json("agents")]
        uid = cluster.json("status")["cluster"]
        self.assertIn("is kept", cluster("down", check=True).stdout)
        self.assertEqual(processes_of(cluster.directory), [])
        cluster.up()
        self.assertEqual(cluster.json("status")["cluster"], uid)
        self.assertEqual([a["id"] for a in cluster.json("agents")], agents)
        self.assertEqual([j["name"] for j in cluster.json("jobs")], ["before"])
        # Everything dies at once, as in a power failure.
        kill_all(processes_of(cluster.directory))
        cluster.up()
        self.assertEqual([j["name"] for j in cluster.json("jobs")], ["before"])
        self.assertEqual(cluster("run", "--", "true").returncode, 0)

    def test_a_directory_with_other_things_is_left_alone(self):
        cluster = self.start("--masters", "1", "--agents", "0")
        other = cluster.base + "/mine"
        os.mkdir(other)
        with open(other + "/letter", "w", encoding="utf-8") as file:
            file.write("dear")
        done = program("up", "--dir", other)
        self.assertEqual(done.returncode, 1)
        self.assertIn("not empty", done.stderr)
        program("down", "--dir", other)
        self.assertTrue(os.path.exists(other + "/letter"))



class KeptDirectoryTest(unittest.TestCase):
    """Changes of a cluster's directory, and on its machine, while the cluster is down."""

    def setUp(self):
        # The path contains spaces, so all code that uses it must quote it correctly.
        self.base = tempfile.mkdtemp(prefix="cluster system ")
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.seen = None
        self.clusters = []
        self.addCleanup(self.stop)

    def stop(self):
        for directory in self.clusters:
            program("down", "--dir", directory, timeout=60)
        kill_all(processes_of(self.base))

    def up(self, name, *arguments, check=True):
        directory = f"{self.base}/{name}"
        if directory not in self.clusters:
            self.clusters.append(directory)
        done = program("up", "--dir", directory, *arguments, timeout=100, check=check)
        return directory, done

    def make(self, name="c", masters="1", agents="0", **keys):
        directory, _ = self.up(name, "--masters", masters, "--agents", agents, "--keep")
        for key, value in keys.items():
            program("kv", "put", "--dir", directory, key, value, check=True)
        return directory

    def value(self, directory, key):
        return program("kv", "get", "--dir", directory, "--raw", key, check=True).stdout.strip()

    def start_sleeper(self, directory):
        """Starts a task that runs until it is killed."""
        job, begun = self.base + "/sleeper.toml", self.base + "/begun"
        with open(job, "w", encoding="utf-8") as file:
            file.write(f'name = "sleeper"\nkind = "service"\n'
                       f'shell = "touch \'{begun}\'; exec sleep 1000"\n')
        program("submit", "--dir", directory, job, check=True)
        until(lambda: os.path.exists(begun), 30, "the task runs")

    def down(self, directory):
        program("down", "--dir", directory, check=True)
        self.assertEqual(processes_of(directory), [])

    def endpoints(self, directory):
        return [row["endpoint"] for row in Cluster.daemons(At(directory)).values()]

    def test_a_moved_cluster_goes_on_where_it_is(self):
        old = self.make(masters="3", agents="1", k="v")
        self.down(old)
        os.rename(old, self.base + "/new")
        new, _ = self.up("new")
        self.assertEqual(self.value(new, "k"), "v")
        self.assertEqual(program("run", "--dir", new, "--", "echo", "1").stdout, "1\n")
        self.assertFalse(os.path.exists(old))
        # A cluster is found even if its directory was moved while it runs.
        os.rename(new, self.base + "/newer")
        program("down", "--dir", self.base + "/newer", check=True)
        self.assertEqual(processes_of(self.base), [])

    def test_a_copy_is_a_cluster_of_its_own_and_leaves_the_original_alone(self):
        for masters in ("1", "3"):
            with self.subTest(masters=masters):
                one = self.make(f"one{masters}", masters, "1", k="original")
                task = program("run", "--dir", one, "--", "echo", "before").stdout
                self.assertEqual(task, "before\n")
                before = {name: d["pid"] for name, d in Cluster.daemons(At(one)).items()}
                # Copies the directory of a running cluster. Neither command may affect the
                # original's processes.
                copy = f"{self.base}/copy{masters}"
                subprocess.run(["cp", "-a", one, copy], check=True)
                refused = program("kv", "put", "--dir", copy, "k", "copy")
                self.assertEqual(refused.returncode, 1)
                self.assertIn("is a copy", refused.stderr)
                program("down", "--dir", copy, check=True)
                self.up(f"copy{masters}")
                self.assertEqual(self.value(copy, "k"), "original")
                program("kv", "put", "--dir", copy, "k", "copy", check=True)
                self.assertEqual(program("run", "--dir", copy, "--", "echo", "1").stdout, "1\n")
                self.assertEqual(self.value(one, "k"), "original")
                self.assertEqual(set(self.endpoints(one)) & set(self.endpoints(copy)), set())
                self.down(copy)
                after = {name: d["pid"] for name, d in Cluster.daemons(At(one)).items()}
                self.assertEqual(after, before)
                self.assertTrue(all(alive(pid) for pid in before.values()))
                self.down(one)
                # The copy stays a separate cluster.
                self.up(f"copy{masters}")
                self.assertEqual(self.value(copy, "k"), "copy")
                self.down(copy)

    def test_an_incomplete_copy_is_refused_with_the_missing_masters(self):
        one = self.make("one", "3", "1")
        self.down(one)
        copy = self.base + "/copy"
        subprocess.run(["cp", "-a", one, copy], check=True)
        for name in ("master-2", "master-3"):
            shutil.rmtree(f"{copy}/{name}")
        _, done = self.up("copy", check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertRegex(done.stderr, "only 1 of 3 .*master-2 is no member.*master-3 is no member")

    def test_a_hard_linked_copy_leaves_the_original_alone(self):
        one = self.make("one", agents="1", k="original")
        self.start_sleeper(one)
        # A new agent also runs short programs, to find out what its machine supports.
        before = until(lambda: self.lasting_processes(one), 30, "no process begins or ends")
        self.assertGreaterEqual(len(before), 4)  # A master, an agent, a supervisor and a task.
        copy = self.base + "/copy"
        subprocess.run(["cp", "-al", one, copy], check=True)
        done = program("down", "--dir", copy, check=True)
        self.assertIn("stopped 0 agents and 0 masters; ", done.stdout)
        self.assertLessEqual(before, set(processes_of(one)))
        self.up("copy")
        program("kv", "put", "--dir", copy, "k", "copy", check=True)
        self.assertEqual(program("run", "--dir", copy, "--", "echo", "1").stdout, "1\n")
        self.assertEqual(self.value(one, "k"), "original")
        with open(one + "/log/master-1.log", encoding="utf-8") as log:
            self.assertNotIn(self.endpoints(copy)[0], log.read())
        self.down(copy)
        self.assertLessEqual(before, set(processes_of(one)))
        self.down(one)
        self.up("one")
        self.assertEqual(self.value(one, "k"), "original")

    def lasting_processes(self, directory):
        """Returns the processes of a cluster, or nothing while some come and go."""
        last, self.seen = self.seen, set(processes_of(directory))
        return last if last == self.seen else None

    def test_down_ends_no_task_of_another_cluster(self):
        # Only the tasks' own records name their supervisors once the agent is dead.
        one, two = self.make("one", agents="1"), self.make("two", agents="1")
        self.start_sleeper(one)
        for directory in (one, two):
            kill_all([Cluster.daemons(At(directory))["agent-1"]["pid"]])
        before = processes_of(one)
        self.assertGreaterEqual(len(before), 3)  # A master, a supervisor and a task.
        shutil.rmtree(two + "/agent-1")
        for option, copy in (("-a", "copy"), ("-al", "linked")):
            subprocess.run(["cp", option, one, f"{self.base}/{copy}"], check=True)
            program("down", "--dir", f"{self.base}/{copy}", check=True)
            self.assertEqual(processes_of(one), before)
        # Copies only the agent's directory, so the cluster itself is no copy.
        subprocess.run(["cp", "-al", one + "/agent-1", two + "/agent-1"], check=True)
        self.down(two)
        self.assertEqual(processes_of(one), before)
        # The tasks are still found after a move.
        os.rename(one, self.base + "/moved")
        program("down", "--dir", self.base + "/moved", check=True)
        self.assertEqual([pid for pid in before if alive(pid)], [])

    def test_a_running_cluster_with_one_copied_master_stays_as_it_is(self):
        cluster = self.make(masters="3", agents="1", k="v")
        daemons = Cluster.daemons(At(cluster))
        replaced = daemons.pop("master-2")
        kill_all([replaced["pid"]])
        os.rename(cluster + "/master-2", self.base + "/old")
        subprocess.run(["cp", "-a", self.base + "/old", cluster + "/master-2"], check=True)

        _, done = self.up("c", check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("needs the directories as they are", done.stderr)
        self.assertIn("down --keep", done.stderr)
        self.assertTrue(all(alive(daemon["pid"]) for daemon in daemons.values()))
        # Commands still use the cluster and do not advise another `up`.
        status = program("status", "--dir", cluster, "--wait", "30s", check=True)
        self.assertIn("2 of 3 answer", status.stdout)
        self.assertNotIn("copy", status.stdout + status.stderr)
        self.assertEqual(self.value(cluster, "k"), "v")

        program("down", "--dir", cluster, "--keep", check=True)
        self.assertEqual(processes_of(cluster), [])
        status = program("status", "--dir", cluster)
        self.assertEqual(status.returncode, 1, status.stdout)
        self.assertIn("up --dir", status.stderr)
        self.up("c")
        self.assertEqual(self.value(cluster, "k"), "v")

    def test_ports_that_others_use_are_replaced(self):
        for masters in ("1", "3"):
            with self.subTest(masters=masters):
                cluster = self.make(f"c{masters}", masters, "1", k="v")
                self.down(cluster)
                before = self.endpoints(cluster)
                others = []
                for endpoint in before:
                    host, port = endpoint.rsplit(":", 1)
                    others.append(socket.create_server((host, int(port))))
                self.up(f"c{masters}")
                self.assertEqual(set(self.endpoints(cluster)) & set(before), set())
                self.assertEqual(self.value(cluster, "k"), "v")
                for other in others:
                    other.close()
                self.down(cluster)
                self.up(f"c{masters}")
                self.assertEqual(self.value(cluster, "k"), "v")
                self.down(cluster)

    def http_port(self, cluster, name):
        arguments = Cluster.daemons(At(cluster))[name]["arguments"]
        return int(arguments[arguments.index("--http") + 1].rpartition(":")[2])

    def assert_serves_http(self, port):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
            connection.request("GET", "/health")
            self.assertEqual(connection.getresponse().status, 200)

    def test_ports_for_http_that_others_use_are_replaced(self):
        cluster = self.make(agents="1")
        self.down(cluster)
        # Other tests want the usual ports too, so the cluster is told that it had these.
        with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as two:
            with open(cluster + "/cluster.json", encoding="utf-8") as file:
                root = json.load(file)
            for daemon, other in zip(root["masters"] + root["agents"], (one, two)):
                daemon["arguments"][daemon["arguments"].index("--http") + 1] = f"127.0.0.1:{other.getsockname()[1]}"
            with open(cluster + "/cluster.json", "w", encoding="utf-8") as file:
                json.dump(root, file)
            _, done = self.up("c")
            for name, other in (("master-1", one), ("agent-1", two)):
                port = self.http_port(cluster, name)
                self.assertIn(f"port {other.getsockname()[1]} is in use: {name} serves HTTP at port {port}", done.stdout)
                self.assert_serves_http(port)
        self.assertIn(f"web UI: http://127.0.0.1:{self.http_port(cluster, 'master-1')}/ui/", done.stdout)
        self.assertEqual(program("run", "--dir", cluster, "--", "echo", "hello").stdout, "hello\n")

    def test_the_master_gets_the_wanted_port_for_http_when_it_starts_and_the_port_is_free(self):
        wanted = free_ports(1)[0]
        option = ("--http-port", str(wanted))
        with socket.create_server(("127.0.0.1", wanted)):
            cluster, done = self.up("c", "--masters", "1", "--agents", "0", "--keep", *option)
        self.assertIn(f"port {wanted} is in use", done.stdout)
        self.assert_serves_http(self.http_port(cluster, "master-1"))
        refused = self.up("c", *option, check=False)[1]
        self.assertEqual(refused.returncode, 1)
        self.assertIn("--http-port cannot take effect", refused.stderr)
        self.down(cluster)
        self.up("c", *option)
        self.assert_serves_http(wanted)

    def test_clusters_that_start_at_the_same_time_get_different_ports(self):
        claim_contested_ports()
        arguments = ("--masters", "1", "--agents", "1", "--http-port", str(free_ports(1)[0]))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            clusters = list(pool.map(lambda name: self.up(name, *arguments)[0], "abcd"))
        ports = {self.http_port(cluster, name) for cluster in clusters for name in ("master-1", "agent-1")}
        self.assertEqual(len(ports), 8)
        for port in ports:
            self.assert_serves_http(port)

    def test_up_does_not_take_the_port_of_a_daemon_that_a_test_has_killed(self):
        wanted = free_ports(1)[0]
        arguments = ("--masters", "1", "--agents", "0", "--http-port", str(wanted))
        first = Cluster(*arguments)
        self.addCleanup(first.remove)
        first.kill("master-1")
        self.assertNotEqual(self.http_port(self.up("c", *arguments)[0], "master-1"), wanted)
        first.up()
        self.assertEqual(self.http_port(first.directory, "master-1"), wanted)

    def test_a_description_by_an_earlier_version_with_a_port_that_no_master_uses(self):
        cluster = self.make(agents="1", k="v")
        self.down(cluster)
        before = self.endpoints(cluster)
        with open(cluster + "/cluster.json", encoding="utf-8") as file:
            root = json.load(file)
        for daemon in root["masters"] + root["agents"]:
            kind = daemon["name"].split("-")[0]
            daemon["arguments"] = [
                kind, "--certs", f"/nowhere/certs/{kind}-1", "--dir", f"/nowhere/{daemon['name']}",
                *daemon["arguments"], "--members" if kind == "master" else "--masters",
                "1=127.0.0.1:1"]
        root["masters"][0]["endpoint"] = "127.0.0.1:1"
        with open(cluster + "/cluster.json", "w", encoding="utf-8") as file:
            json.dump(root, file)
        self.up("c")
        self.assertEqual(self.endpoints(cluster), before)
        self.assertEqual(self.value(cluster, "k"), "v")

    def test_a_description_without_masters_is_refused(self):
        cluster = self.make()
        self.down(cluster)
        with open(cluster + "/cluster.json", encoding="utf-8") as file:
            root = json.load(file)
        with open(cluster + "/cluster.json", "w", encoding="utf-8") as file:
            json.dump({**root, "masters": []}, file)
        self.assertIn("cluster.json is not what `cluster up` writes", self.up("c", check=False)[1].stderr)

    def test_a_dead_masters_port_is_taken_while_the_others_run(self):
        cluster = self.make(masters="3", k="v")
        daemons = Cluster.daemons(At(cluster))
        dead = daemons["master-2"]
        kill_all([dead["pid"]])
        host, port = dead["endpoint"].rsplit(":", 1)

        def take():
            """The port, once the killed process has really given it up."""
            try:
                return socket.create_server((host, int(port)))
            except OSError:
                return None

        with until(take, 30, "the dead master's port is free"):
            self.up("c")
            until(lambda: "3 of 3 answer" in program("status", "--dir", cluster).stdout, 30,
                  "all masters answer")
        self.assertNotEqual(Cluster.daemons(At(cluster))["master-2"]["endpoint"], dead["endpoint"])

    def test_up_right_after_everything_was_killed(self):
        cluster = self.make(masters="3", agents="1", k="v")
        before = self.endpoints(cluster)
        for daemon in Cluster.daemons(At(cluster)).values():
            os.kill(daemon["pid"], signal.SIGKILL)
        self.up("c")
        self.assertEqual(self.endpoints(cluster), before)
        self.assertEqual(self.value(cluster, "k"), "v")

    def test_up_and_down_continue_after_an_interrupted_up(self):
        moments = {
            "the directory is made": lambda d: os.path.exists(d + "/.lock"),
            "the cluster is described": lambda d: os.path.exists(d + "/cluster.json"),
            "the authority is half made": lambda d: os.path.exists(d + "/certs/ca.key"),
            "a certificate is half made": lambda d: os.path.exists(d + "/certs/member-2"),
            "a master's log is there": lambda d: os.path.exists(d + "/log/master-1.log"),
            "a master has a directory": lambda d: os.path.exists(d + "/master-2"),
        }
        for number, (moment, has_come) in enumerate(moments.items()):
            for then in ("up", "down"):
                with self.subTest(moment, then=then):
                    directory = f"{self.base}/{then}{number}"
                    self.clusters.append(directory)
                    up = subprocess.Popen([PROGRAM, "up", "--dir", directory, "--masters", "3",
                                           "--agents", "1"], stdout=subprocess.DEVNULL)
                    while not has_come(directory) and up.poll() is None:
                        # Polls without a pause, so that the signal comes at exactly this moment.
                        pass
                    up.kill()
                    up.wait()
                    if then == "up":
                        self.up(f"{then}{number}")
                        done = program("run", "--dir", directory, "--", "echo", "1")
                        self.assertEqual(done.stdout, "1\n", done.stderr)
                    program("down", "--dir", directory, check=True)
                    self.assertEqual(processes_of(directory), [])

    def test_down_ends_a_master_that_does_not_run_its_program_yet(self):
        cluster = self.make()
        program("down", "--dir", cluster, check=True)
        # Like the child of an `up` that was killed: it has the master's log and its parent's arguments.
        os.mkfifo(self.base + "/up")
        with open(cluster + "/log/master-1.log", "ab") as log:
            starting = subprocess.Popen(["cat", "up"], cwd=self.base, stdout=log)
        other = subprocess.Popen(["cat", "up"], cwd=self.base, stdout=subprocess.DEVNULL)
        for process in (starting, other):
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)

        program("down", "--dir", cluster, check=True)

        self.assertEqual(starting.poll(), -signal.SIGTERM)
        self.assertIsNone(other.poll())

    def test_an_interrupted_down_is_finished_by_up_or_down(self):
        for then in ("up", "down"):
            with self.subTest(then=then):
                directory, _ = self.up(then, "--masters", "3", "--agents", "0")
                down = subprocess.Popen([PROGRAM, "down", "--dir", directory],
                                        stdout=subprocess.DEVNULL)
                while os.path.exists(directory + "/log") and down.poll() is None:
                    pass  # Polls without a pause, so that the signal comes at exactly this moment.
                down.kill()
                down.wait()
                if then == "up":
                    self.up(then, "--masters", "1", "--agents", "1")
                    done = program("run", "--dir", directory, "--", "echo", "1")
                    self.assertEqual(done.stdout, "1\n", done.stderr)
                program("down", "--dir", directory, check=True)
                self.assertEqual(processes_of(directory), [])

    def test_names_with_quotes_and_of_bytes_that_are_no_text(self):
        for name in ("it's \"new\"", os.fsdecode(b"bytes \xff\xfe")):
            with self.subTest(name=os.fsencode(name)):
                cluster = self.make(name, agents="1", k="v")
                self.assertEqual(program("run", "--dir", cluster, "--", "echo", "1").stdout, "1\n")
                self.down(cluster)
                self.up(name)
                self.assertEqual(self.value(cluster, "k"), "v")
                self.down(cluster)

    def test_up_prints_commands_that_a_shell_takes(self):
        _, done = self.up("it's new", "--masters", "1", "--agents", "1")
        lines = {line.split(": ", 1)[0]: line.split(": ", 1)[1]
                 for line in done.stdout.splitlines() if ": " in line}
        path = {**os.environ, "PATH": os.path.dirname(PROGRAM) + ":" + os.environ["PATH"]}
        for command in (lines["try"], "cluster status " + lines["to name them"]):
            shell = subprocess.run(["sh", "-c", command], capture_output=True, env=path, text=True,
                                   timeout=60, check=False)
            self.assertEqual(shell.returncode, 0, command + "\n" + shell.stderr)

    @unittest.skipUnless(shutil.which("faketime"), "faketime is not installed")
    def test_a_cluster_that_was_made_while_the_clock_was_ahead(self):
        directory = self.base + "/c"
        self.clusters.append(directory)
        # The program's timers do not work under faketime, so this call only creates the
        # certificates. Faked times of files would make the directory look like a copy later.
        subprocess.run(["faketime", "-f", "+2d", PROGRAM, "up", "--dir", directory, "--masters", "1",
                        "--agents", "1", "--keep", "--timeout", "2s"], capture_output=True,
                       env={**os.environ, "NO_FAKE_STAT": "1"}, timeout=100, check=False)
        self.up("c")
        self.assertEqual(program("run", "--dir", directory, "--", "echo", "1").stdout, "1\n")

    def test_the_cause_of_a_failure_is_printed(self):
        cluster = self.make()
        self.down(cluster)
        with open(cluster + "/master-1/identity", "r+b") as file:
            file.write(b"damaged")
        _, done = self.up("c", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("master-1 ended", done.stderr)
        self.assertIn("identity is damaged", done.stderr)


class At:
    """Stands for a `Cluster` where only a directory is known."""

    def __init__(self, directory):
        self.directory = directory


if __name__ == "__main__":
    unittest.main(verbosity=2)
