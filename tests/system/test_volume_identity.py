"""An instance starts on its newest data, or waits and says why. Volumes belong to roles, and the
resources of a stopped instance stay reserved."""
import glob
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest

from harness import PROGRAM, ClusterTest, program, until

DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: imported}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      hostNetwork: true
      containers: [{name: db, image: "postgres:16", volumeMounts: [{name: d, mountPath: /data}]}]
      volumes: [{name: d, persistentVolumeClaim: {claimName: pgdata}}]
---
kind: PersistentVolumeClaim
metadata: {name: pgdata}
"""


class VolumeTest(ClusterTest):
    def run_ok(self, *arguments):
        return self.cluster(*arguments, timeout=90, check=True).stdout

    def write(self, name, text):
        path = pathlib.Path(self.cluster.base, name)
        path.write_text(text)
        return str(path)

    def deploy(self, name, more="ordered = true\ncpus = 0.1", volume="data:data", options=("--wait",)):
        """Each start adds a line to the file `starts` in the volume."""
        self.run_ok("deploy", *options, self.write(name + ".toml", f"""
            name = "{name}"
            kind = "service"
            shell = "echo >> data/starts; exec sleep 100000"
            volumes = ["{volume}"]
            mem = 16
            deployment = {{ healthy_for = "100ms" }}
            {more}"""))

    def remove(self, name):
        self.run_ok("kill", name)
        until(lambda: name not in [row["name"] for row in self.cluster.json("services")], 30, "it is removed")

    def used(self, volume):
        return until(lambda: [row for row in self.cluster.json("volumes")
                              if (row["name"], row["state"]) == (volume, "in use")], 30, "a task uses it")[0]

    def path(self, host, volume):
        return pathlib.Path(self.cluster.directory, host, "volumes", volume)

    def await_starts(self, service, count):
        until(lambda: self.cluster("exec", service, "--", "cat", "data/starts").stdout == "\n" * count, 30,
              f"{service} runs on a volume that has seen {count} starts")

    def await_text(self, text, *command):
        until(lambda: text in self.cluster(*command).stdout, 30, f"{command} says {text!r}")

    def stop(self, service):
        self.run_ok("scale", "--wait", service, "0")
        until(lambda: not any(row["tasks"] for row in self.cluster.json("volumes") if row["service"] == service),
              30, "its task has ended")


class OneAgentTest(VolumeTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "1")

    def mount(self, role, volume, shell="cat data/f"):
        return self.cluster("run", "--role", role, "--volume", volume + ":data", "--", "sh", "-c", shell)

    def test_a_volume_and_its_snapshots_belong_to_a_role(self):
        self.assertEqual(self.mount("a", "pay", "echo salaries > data/f").returncode, 0)
        self.run_ok("volumes", "snapshot", "pay", "monday")
        self.assertIn("belongs to role a", self.mount("b", "pay").stderr)
        self.run_ok("volumes", "remove", "pay")
        self.assertEqual(self.mount("b", "pay", "true").returncode, 0)
        self.assertIn("belongs to role a", self.mount("b", "pay.monday").stderr)
        self.run_ok("volumes", "assign", "pay.monday", "--all-roles")
        self.assertEqual(self.mount("b", "pay.monday").stdout, "salaries\n")

    def test_a_volume_without_a_role_stays_usable_until_it_is_assigned(self):
        self.path("agent-1", "old").mkdir()
        self.path("agent-1", "old/f").write_text("kept\n")
        self.assertEqual([self.mount(role, "old").stdout for role in "ab"], ["kept\n"] * 2)
        [advice] = re.findall(r"cluster (volumes assign old .*) ROLE", self.cluster("doctor").stdout)
        self.run_ok(*advice.split(), "a")
        self.assertIn("belongs to role a", self.mount("b", "old").stderr)
        self.assertNotIn("volumes assign old", self.cluster("doctor").stdout)

    def test_a_service_takes_its_volume_to_a_new_role_but_not_from_another_team(self):
        self.deploy("team", 'ordered = true\ncpus = 0.1\nrole = "a"')
        refused = self.mount("a", "team.0.data")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("belongs to instance 0 of service team", refused.stderr)
        self.deploy("team", 'ordered = true\ncpus = 0.1\nrole = "c"')
        self.await_starts("team", 2)
        self.remove("team")

        self.deploy("team", 'ordered = true\ncpus = 0.1\nrole = "b"', options=())
        self.addCleanup(self.remove, "team")
        self.await_text("belongs to role c", "why", "team")
        self.assertIn("belongs to role c", self.cluster("volumes", "use", "team.0.data", "--empty").stderr)

    def test_a_link_works_and_an_unmounted_disk_is_not_taken_for_the_volume(self):
        self.deploy("link")
        self.addCleanup(self.remove, "link")
        self.stop("link")
        path, disk = self.path("agent-1", "link.0.data"), pathlib.Path(self.cluster.base, "disk")
        path.rename(disk)
        path.symlink_to(disk)
        self.run_ok("scale", "link", "1")
        self.await_starts("link", 2)
        self.assertGreater(self.used("link.0.data")["bytes"], 0)

        self.stop("link")
        disk.rename(f"{disk}.away")
        self.run_ok("scale", "link", "1")
        self.await_text(f"is a link to {disk}", "why", "link")
        disk.mkdir()
        self.await_text("is not the directory that had its files", "doctor")
        self.assertEqual((self.cluster("doctor").returncode, os.listdir(disk)), (1, []))
        self.run_ok("volumes", "use", "link.0.data", "--empty")
        self.await_starts("link", 1)

    def test_waiting_batch_tasks_do_not_take_the_place_of_an_instance(self):
        self.deploy("db", "ordered = true\ncpus = 0.5")
        self.addCleanup(self.remove, "db")
        job = self.cluster.submit('name = "work"\ninstances = 3\nshell = "exec sleep 3600"\ncpus = 0.5\nmem = 16')
        self.addCleanup(self.run_ok, "kill", job)
        self.run_ok("restart", "--wait", "db")
        path = self.path("agent-1", "db.0.data")
        away = path.rename(pathlib.Path(self.cluster.base, "away"))  # This keeps the instance from starting.
        self.run_ok("kill", self.cluster.json("instances", "db")[0]["task"])
        self.await_text("is reserved for the volumes of service db", "why", job)
        away.rename(path)
        self.await_starts("db", 3)

    def test_why_names_a_volume_that_has_outgrown_its_size(self):
        self.deploy("full", volume="data:data:1MiB")
        self.addCleanup(self.remove, "full")
        self.path("agent-1", "full.0.data/big").write_bytes(os.urandom(3 << 20))
        self.await_text("cluster volumes grow full.0.data", "why", "full")


class DrainTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2")

    @unittest.skipUnless(os.environ.get("CLUSTER_HAS_ADAPTERS") == "1", "the build has no importers")
    def test_an_imported_database_waits_for_its_data(self):
        text = program("import", self.write("db.yaml", DEPLOYMENT)).stdout
        text = re.sub(r"(?m)^image = .*", 'shell = "echo >> data/starts; exec sleep 100000"', text)
        text = text.replace('"/data"', '"data"')
        text = re.sub(r"(?m)^(host_users|own_system_files|init) = .*", "", text)  # These need an image.
        self.run_ok("deploy", self.write("imported.toml", text))
        self.addCleanup(self.remove, "imported")
        self.await_starts("imported", 1)
        host = self.used("pgdata")["hostname"]
        self.assertIn("cannot run elsewhere", self.run_ok("plan", "--drain", host))
        self.run_ok("agents", "drain", "--wait", "60s", host)
        self.await_text("which has its volume pgdata", "why", "imported")
        self.run_ok("agents", "reactivate", host)
        self.await_starts("imported", 2)

    def states(self, volume):
        return sorted(row["state"] for row in self.cluster.json("volumes") if row["name"] == volume)

    def test_a_plain_service_waits_for_its_data_until_an_operator_gives_that_up(self):
        self.deploy("plain", "cpus = 0.1")
        self.addCleanup(self.remove, "plain")
        first = self.used("data")
        self.assertIn("cannot run elsewhere", self.run_ok("plan", "--drain", first["agent"]))
        self.run_ok("agents", "drain", "--wait", "60s", first["agent"])
        self.await_text("which has its volume data", "why", "plain")
        self.assertEqual(self.states("data"), ["needed"])
        self.assertEqual(self.cluster("doctor").returncode, 1)
        self.assertIn("has the volume data of plain", self.cluster("agents", "gone", first["agent"]).stderr)
        self.run_ok("agents", "reactivate", first["agent"])
        self.await_starts("plain", 2)

        self.deploy("rival", "cpus = 0.1", options=())
        self.await_text("another service writes to its volume data", "why", "rival")
        self.remove("rival")

    def test_batches_and_later_services_find_the_data_of_earlier_work(self):
        def job(script, more=""):
            return self.write("tally.toml", f'name = "tally"\nshell = "{script}"\nvolumes = ["tally:data"]\n{more}')

        self.run_ok("submit", "--wait", job("echo >> data/starts"))
        [first] = [row for row in self.cluster.json("volumes") if row["name"] == "tally"]
        self.run_ok("agents", "drain", "--wait", "60s", "--keep-volumes", first["agent"])
        self.assertIn("is still needed: it has the volume", self.cluster("agents", "gone", first["agent"]).stderr)
        waiting = self.run_ok("submit", job("echo >> data/starts")).strip()
        elsewhere = self.run_ok("submit", job("true", f'placement = ["hostname unlike {first["hostname"]}"]')).strip()

        self.await_text("which has its volume tally", "why", waiting)
        self.await_text("its volume tally is on agent " + first["agent"], "why", elsewhere)
        self.assertEqual(self.states("tally"), ["needed"])
        self.run_ok("kill", elsewhere)
        self.run_ok("agents", "reactivate", first["agent"])
        until(lambda: self.cluster.job(waiting)["state"] == "succeeded", 30, "the batch has run")
        self.run_ok("agents", "deactivate", first["agent"])
        self.deploy("heir", "cpus = 0.1", "tally:data", options=())
        self.addCleanup(self.remove, "heir")
        self.await_text("which has its volume tally", "why", "heir")
        self.run_ok("agents", "reactivate", first["agent"])
        self.await_starts("heir", 3)

        rival = self.run_ok("submit", job("echo >> data/starts")).strip()
        self.addCleanup(self.run_ok, "kill", rival)
        self.await_text("service heir writes to its volume tally", "why", rival)

    def test_a_batch_waits_for_the_first_instance_instead_of_taking_the_volume_of_another(self):
        self.deploy("pair", "cpus = 0.1", "paired:data")
        self.addCleanup(self.remove, "pair")
        self.run_ok("exec", "pair", "--", "touch", "data/first")
        self.run_ok("scale", "--wait", "pair", "2")
        self.run_ok("scale", "--wait", "pair", "1")
        until(lambda: self.states("paired") == ["in use", "kept"], 30, "the second instance has ended")

        batch = self.run_ok("submit", self.write("dump.toml", 'name = "dump"\nshell = "test -e data/first"\n'
                                                              'volumes = ["paired:data"]')).strip()

        self.await_text("service pair writes to its volume paired", "why", batch)
        self.run_ok("scale", "--wait", "pair", "0")
        until(lambda: self.cluster.job(batch)["state"] == "succeeded", 30, "the batch has found the first volume")

    def test_a_reader_waits_for_its_volume_instead_of_creating_it(self):
        reader = self.run_ok("submit", self.write("read.toml", 'name = "read"\nvolumes = ["late:data:ro"]\n'
                                                               'shell = "until test -e data/f; do sleep 0.1; done"')).strip()

        self.await_text("no agent has the volume late", "why", reader)
        self.assertEqual(self.states("late"), [])
        self.run_ok("run", "--volume", "late:data", "--", "touch", "data/f")
        until(lambda: self.cluster.job(reader)["state"] == "succeeded", 30, "the reader has run")

    def test_a_removed_service_does_not_return_empty_with_another_value_of_ordered(self):
        file = self.cluster.base + "/moved.tar.zst"
        self.deploy("turn", volume="turned:data")
        self.addCleanup(self.remove, "turn")
        for starts, old, new, more in ((1, "turn.0.turned", "turned", ""), (2, "turned", "turn.0.turned", "ordered = true")):
            self.await_starts("turn", starts)
            self.remove("turn")
            with self.assertRaisesRegex(AssertionError, f"has left its data in the volume {old}, and would start on an empty {new};"):
                self.deploy("turn", more, "turned:data")

            self.run_ok("volumes", "backup", old, file + str(starts))
            self.run_ok("volumes", "remove", old)
            self.deploy("turn", more, "turned:data")
            self.run_ok("volumes", "restore", "--force", new, file + str(starts))
        self.await_starts("turn", 3)


class CopiedVolumeTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2", "--agent-timeout", "3s")

    def stored_state(self):
        file = pathlib.Path(self.cluster.base, "backup")
        file.unlink(missing_ok=True)
        self.run_ok("backup", str(file))
        return file.read_bytes()

    def test_the_next_leader_waits_for_the_absent_agent_of_a_copy_that_no_task_has_used(self):
        self.run_ok("agents", "deactivate", "agent-2")
        self.run_ok("run", "--volume", "original:data", "--", "touch", "data/f")
        self.run_ok("agents", "reactivate", "agent-2")
        self.run_ok("volumes", "copy", "original", "twin", "--to", "agent-2")
        until(lambda: b'"twin"' in self.stored_state(), 30, "the masters have stored the copy's agent")

        self.cluster.kill("agent-2")
        self.cluster.kill("master-1")
        master = self.cluster.start("master-1")
        self.addCleanup(master.wait)
        self.addCleanup(master.kill)
        self.cluster.leader()
        job = self.run_ok("submit", self.write("use.toml", 'name = "use"\nshell = "test -e data/f"\nvolumes = ["twin:data"]')).strip()

        self.await_text("which has its volume twin", "why", job)
        self.assertIn("twin", self.cluster("agents", "gone", "agent-2").stderr)
        self.assertIn("no backup of twin", self.run_ok("replace-machine", "agent-2", "--dry-run"))
        agent = self.cluster.start("agent-2")
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 60, "the job has found the copy")


class RemovedAgentTest(VolumeTest):
    up = ("--masters", "1", "--agents", "1")

    def test_a_stopped_service_has_no_task_and_its_volume_goes_with_its_agent(self):
        self.run_ok("deploy", "--wait", self.write("slow.toml", """
            name = "slow"
            kind = "service"
            shell = "trap '' TERM; exec sleep 100000"
            kill_grace = "2s"
            volumes = ["data:data"]"""))

        self.run_ok("scale", "--wait", "slow", "0")
        self.assertEqual(self.cluster.json("tasks", "--open"), [])

        self.run_ok("agents", "drain", "--wait", "agent-1")
        self.run_ok("agents", "gone", "--allow-empty", "agent-1")
        self.assertEqual(self.cluster.json("volumes"), [])


class RestoredMastersTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2", "--insecure")

    def test_a_batch_waits_for_an_agent_that_may_have_a_volume_which_is_newer_than_the_backup(self):
        backup, directory = self.cluster.base + "/backup", self.cluster.directory + "/master-1"
        self.run_ok("backup", backup)
        self.run_ok("run", "--set", 'placement=["hostname like agent-2"]', "--volume", "later:data", "--", "touch", "data/f")
        self.cluster.kill("agent-2")
        self.cluster.kill("master-1")
        shutil.rmtree(directory)
        program("restore", backup, "--dir", directory, "--listen", self.cluster.daemons()["master-1"]["endpoint"], check=True)
        master = subprocess.Popen([PROGRAM, "master", "--insecure", "--dir", directory, "--agent-timeout", "2s"], stderr=subprocess.DEVNULL)
        self.addCleanup(master.wait)
        self.addCleanup(master.kill)
        self.cluster.leader()
        job = self.run_ok("submit", self.write("use.toml", 'name = "use"\nshell = "test -e data/f"\nvolumes = ["later:data"]')).strip()

        self.await_text("may have its volume later; if it is lost", "why", job)
        agent = self.cluster.start("agent-2")
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 60, "the job has found the volume")


class AbsentAgentTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2", "--agent-timeout", "3s")

    def pause(self, host):
        """Returns when the masters have given up on the agent, whose tasks run on."""
        pid = self.cluster.daemons()[host]["pid"]
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(self.await_agents, ["registered"] * 2)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        self.await_agents(["registered", "unreachable"])

    def await_agents(self, states):
        until(lambda: sorted(row["state"] for row in self.cluster.json("agents")) == states, 40, f"the agents are {states}")

    def test_only_a_service_with_volume_lost_starts_empty_while_its_agent_is_silent(self):
        self.run_ok("agents", "deactivate", "agent-2")
        self.deploy("db", "cpus = 0.1")
        self.deploy("cache", 'cpus = 0.1\nvolume_lost = "1s"', "cached:data")
        self.run_ok("deploy", self.write("nightly.toml", 'name = "nightly"\nshell = "true"\nvolumes = ["report:data"]\n'
                                                         'schedule = "0 0 1 1 *"'))
        self.run_ok("run", "--set", 'volumes=["report:data"]', "--", "true")
        self.run_ok("agents", "reactivate", "agent-2")

        self.pause("agent-1")

        self.await_text("replaced by an empty volume", "why", "cache")
        self.await_starts("cache", 1)
        self.assertEqual({(row["name"], row["state"]) for row in self.cluster.json("volumes")},
                         {("cached", "in use"), ("data", "no answer"), ("report", "no answer")})
        self.assertIn("cluster replace-machine", self.cluster("agents", "gone", "agent-1").stderr)
        self.assertIn("no backup of report", self.run_ok("replace-machine", "agent-1", "--dry-run"))
        self.assertIn("its kernel answers", self.cluster("replace-machine", "agent-1", "--allow-empty").stderr)
        self.doCleanups()
        self.await_starts("db", 1)
        until(lambda: sorted(row["state"] for row in self.cluster.json("volumes") if row["name"] == "cached")
              == ["in use", "left over"], 30, "the former copy is listed as such")
        for name in "db", "cache":
            self.remove(name)


class StaleCopyTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2")

    def restore_masters(self, backup):
        directory = self.cluster.directory
        [master] = json.loads(pathlib.Path(directory, "cluster.json").read_text())["masters"]
        os.kill(master["pid"], signal.SIGKILL)
        restored = self.cluster.base + "/restored"
        program("restore", backup, "--dir", restored, "--listen", master["endpoint"], "--id", "1", check=True)
        with open(directory + "/log/restored.log", "wb") as log:
            process = subprocess.Popen([PROGRAM, "master", "--dir", restored, "--certs", directory + "/certs/member-1"],
                                       stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def test_the_copy_that_a_move_leaves_behind_is_used_only_on_request(self):
        self.deploy("db")
        first = self.used("db.0.data")
        backup = self.cluster.base + "/masters.backup"
        self.run_ok("backup", backup)
        self.run_ok("volumes", "move", "db.0.data")
        self.await_starts("db", 2)
        second = self.used("db.0.data")
        self.assertEqual((first["generation"], second["generation"]), (1, 2))
        until(lambda: any(row["stale"] for row in self.cluster.json("volumes")), 30, "the old copy is marked")

        self.restore_masters(backup)
        for command in (["doctor"], ["why", "db"]):
            self.await_text("newest copy was found on agent " + second["agent"], *command)
        self.await_starts("db", 3)
        self.assertEqual(self.path(first["hostname"], "db.0.data/starts").read_text(), "\n")

        self.run_ok("volumes", "use", "db.0.data", "--on", first["hostname"])
        self.await_starts("db", 2)

        self.run_ok("agents", "drain", "--wait", "60s", first["agent"])
        self.run_ok("agents", "gone", "--allow-empty", first["agent"])
        self.await_starts("db", 1)
        for command in (["doctor"], ["why", "db"]):
            self.await_text("replaced by an empty volume", *command)
        [kept] = glob.glob(str(self.path(second["hostname"], "db.0.data.replaced-*/starts")))
        self.assertEqual(pathlib.Path(kept).read_text(), "\n" * 3)


if __name__ == "__main__":
    unittest.main()
