"""A cluster's state is backed up while it changes, restored elsewhere, and shown as it was."""
import base64
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from harness import (PROGRAM, SLOWNESS, Cluster, Submitter, free_ports, kill_all, processes_of,
                     program, until)


class Master:
    """A single master that was started by hand."""

    def __init__(self, base, name, *arguments):
        self.log = f"{base}/{name}.log"
        self.arguments = ["master", "--insecure", *arguments]
        self.process = None

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([PROGRAM, *self.arguments], stdout=log, stderr=log,
                                            start_new_session=True)

    def kill(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait(timeout=30 * SLOWNESS)

    def show(self):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            print(f"--- {self.log}", *file.read().splitlines()[-25:], sep="\n")


def ask(endpoint, command, *arguments):
    return json.loads(program(*command.split(), "--json", "--master", endpoint, "--insecure", "--timeout",
                              f"{30 * SLOWNESS:.0f}s", *arguments, check=True,
                              timeout=60).stdout)


def replayed(directory, *arguments):
    return json.loads(program("log", "replay", directory, "--json", *arguments, check=True).stdout)


def put_large(cluster):
    """Sets `key` to a value of almost 1 MB. Returns the value and its revision."""
    value = base64.b64encode(os.urandom(700_000)).decode()
    done = program("kv", "put", "--dir", cluster.directory, "--json", "key", "-", input=value, check=True)
    return value, json.loads(done.stdout)["revision"]


class BackupTest(unittest.TestCase):
    def folder(self):
        base = tempfile.mkdtemp(prefix="cluster-backup-")
        self.addCleanup(shutil.rmtree, base, ignore_errors=True)
        self.addCleanup(lambda: kill_all(processes_of(base)))
        return base

    def start(self, base, name, *arguments):
        master = Master(base, name, *arguments)
        master.start()
        self.addCleanup(master.show)
        self.addCleanup(master.kill)
        return master

    def restored(self, base, backup):
        """Restores a backup as a new cluster with one master, and returns its endpoint."""
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        made = json.loads(program("restore", backup, "--dir", f"{base}/made", "--listen", endpoint,
                                  "--json", check=True).stdout)
        self.start(base, "made", "--dir", f"{base}/made")
        status = ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        self.assertEqual(status["leader"], made["member"])
        return endpoint, made

    def test_a_backup_of_a_busy_cluster_is_of_one_moment_and_becomes_a_new_cluster(self):
        base = self.folder()
        cluster = Cluster("--masters", "3", "--agents", "1", "--insecure", "--agent-cpus", "4",
                          "--agent-mem", "1024")
        self.addCleanup(cluster.remove)
        submitter = Submitter(cluster.submit)
        submitter.start()
        until(lambda: len(submitter.acknowledged) >= 5, 60, "jobs are submitted")
        known = list(submitter.acknowledged)
        backup = f"{base}/backup"
        made = cluster.json("backup", backup)
        until(lambda: len(submitter.acknowledged) > len(known) + 2, 60, "jobs go on")
        submitter.over.set()
        submitter.join()

        scripted = program("restore", backup, "--json", "--dir", f"{backup}.new", "--listen", "127.0.0.1:1", check=True)
        self.assertIn("Start the agents before", json.loads(scripted.stdout)["warning"])
        for command in ("restore", "recover"):
            self.assertIn("Start the agents before", program(command, "--help", check=True).stdout)
        checked = json.loads(program("restore", backup, "--json", check=True).stdout)
        self.assertEqual(checked["end"], made["end"])
        self.assertEqual(checked["decided_end"], made["end"])
        self.assertGreater(checked["entries"], 5)
        again = cluster("backup", backup)
        self.assertEqual(again.returncode, 1, again.stderr)
        self.assertIn("is there already", again.stderr)

        # The new cluster starts with the same state that every master's log has for the time of the
        # backup.
        cluster("down", "--keep", check=True, timeout=120)
        last = str(made["end"] - 1)
        directories = sorted(f"{cluster.directory}/{name}" for name in os.listdir(cluster.directory)
                             if name.startswith("master"))
        self.assertEqual(len(directories), 3)
        told = [replayed(directory, "--to", last)["state"] for directory in directories]
        self.assertEqual([state["digest"] for state in told], [told[0]["digest"]] * 3)
        for job in known:
            self.assertIn(job, [row["id"] for row in told[0]["jobs"]])

        endpoint, restored = self.restored(base, backup)
        self.assertNotEqual(restored["cluster"], checked["cluster"])
        status = ask(endpoint, "status")
        self.assertGreater(status["term"], checked["term"])
        # Running tasks will be lost together with their agents. Submitted jobs and ended tasks are
        # there.
        jobs = {row["id"] for row in ask(endpoint, "jobs")}
        self.assertEqual(jobs, {row["id"] for row in told[0]["jobs"]})

    def test_fencing_tokens_grow_across_restores_and_recoveries(self) -> None:
        base = self.folder()
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        master = self.start(base, "0", "--id", "1", "--members", f"1={endpoint}", "--cluster-id",
                            "c0ffee", "--dir", f"{base}/0")

        def token() -> int:
            return int(program("lock", "--master", endpoint, "--insecure", "--timeout", f"{60 * SLOWNESS:.0f}s",
                               "db", "--", "printenv", "CLUSTER_FENCE", check=True).stdout)

        tokens = [token()]
        ask(endpoint, "backup", f"{base}/backup")
        steps = (["restore", f"{base}/backup"], ["restore", f"{base}/backup"],
                 ["recover", f"{base}/1", "--force-new-cluster"])
        for number, step in enumerate(steps, 1):
            tokens += [token(), token()]
            master.kill()
            program(*step, "--dir", f"{base}/{number}", "--listen", endpoint, check=True)
            master = self.start(base, str(number), "--dir", f"{base}/{number}")
        tokens.append(token())

        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertLess(tokens[-1], 2**53)

    def test_a_restore_revives_no_removed_master(self) -> None:
        base = self.folder()
        cluster = Cluster("--masters", "3", "--agents", "0")
        self.addCleanup(cluster.remove)
        cluster("members", "remove", "1", check=True)
        cluster.kill("master-1")
        cluster("backup", f"{base}/backup", check=True)
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        restore = ("restore", f"{base}/backup", "--json", "--dir", f"{base}/new", "--listen", endpoint)
        self.assertIn("member 1 was removed", program(*restore, "--id", "1").stderr)

        member = json.loads(program(*restore, check=True).stdout)["member"]

        self.assertEqual(member, 101)
        certificates = f"{cluster.directory}/certs"
        program("certs", "member", certificates, "--id", "101", "--host", "127.0.0.1", check=True)
        master = subprocess.Popen([PROGRAM, "master", "--dir", f"{base}/new", "--http", "off",
                                   "--certs", f"{certificates}/member-101"], stderr=subprocess.DEVNULL)
        self.addCleanup(master.wait)
        self.addCleanup(master.kill)
        program("jobs", "--master", endpoint, "--certs", f"{certificates}/member-101", check=True)
        refused = program("jobs", "--master", endpoint, "--certs", f"{certificates}/member-1")
        self.assertIn("member 1 was removed", refused.stderr)

    def test_an_agent_follows_repeated_restores_and_refuses_the_replaced_master(self):
        base = self.folder()
        endpoint, listen = (f"127.0.0.1:{port}" for port in free_ports(2))
        master = self.start(base, "0", "--id", "1", "--members", f"1={endpoint}", "--cluster-id",
                            "c0ffee", "--dir", f"{base}/0")
        agent_log = Path(base, "agent.log")
        with agent_log.open("wb") as log:
            agent = subprocess.Popen([PROGRAM, "agent", "--insecure", "--masters", endpoint, "--dir",
                                      f"{base}/a", "--listen", listen], stderr=log)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)

        def served_term():
            term = ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")["term"]
            until(lambda: f"term={term} agent=" in agent_log.read_text(), 30, "the agent registers")
            return term

        term = served_term()
        steps = (["restore", f"{base}/0.backup"], ["restore", f"{base}/1.backup"],
                 ["restore", f"{base}/0.backup"], ["recover", f"{base}/1", "--force-new-cluster"])
        for number, step in enumerate(steps, 1):
            ask(endpoint, "backup", f"{base}/{number - 1}.backup")
            master.kill()
            program(*step, "--dir", f"{base}/{number}", "--listen", endpoint, check=True)
            master = self.start(base, str(number), "--dir", f"{base}/{number}")
            former, term = term, served_term()
            self.assertGreater(term, former)

        master.kill()
        self.assertNotIn("outdated master", agent_log.read_text())
        master = self.start(base, "3", "--dir", f"{base}/3", "--agent-timeout", "2s")
        until(lambda: "outdated master" in agent_log.read_text(), 30, "the agent refuses")
        agent.kill()
        until(lambda: 'why="its agent did not answer' in Path(master.log).read_text(), 30,
              "the master logs why it has lost the agent")

    def test_a_directory_without_its_newest_segments_is_refused_until_they_are_back(self):
        base = self.folder()
        cluster = Cluster("--masters", "1", "--agents", "0", "--insecure")
        self.addCleanup(cluster.remove)
        directory = f"{cluster.directory}/master-1"
        for _ in range(22):  # These fill more than one segment.
            value, _revision = put_large(cluster)
        cluster("down", "--keep", check=True)
        first, *later = sorted(glob.glob(f"{directory}/*.segment"))

        for lost in (later, [first]):
            for path in lost:
                shutil.move(path, base)
            for command in (("log", "verify"), ("log", "replay"), ("backup", f"{base}/no", "--stopped"), ("recover",),
                            ("doctor",), ("master", "--insecure", "--dir")):
                done = program(*command, directory)
                self.assertEqual(done.returncode, 1, command)
                self.assertIn(os.path.basename(lost[0]), done.stdout + done.stderr, command)
        self.assertFalse(os.path.exists(f"{base}/no"))

        for path in glob.glob(f"{base}/*.segment"):
            shutil.move(path, directory)
        cluster.up()
        self.assertTrue(program("kv", "get", "--dir", cluster.directory, "--raw", "key", check=True).stdout == value)

    def test_verify_reports_a_damaged_or_missing_snapshot(self):
        cluster = Cluster("--masters", "1", "--agents", "0", "--insecure")
        self.addCleanup(cluster.remove)
        directory = f"{cluster.directory}/master-1"
        for _ in range(200):
            revision = put_large(cluster)[1]
            program("kv", "compact", "--dir", cluster.directory, str(revision), check=True)
            if not os.path.exists(f"{directory}/000000000001.segment"):  # Only a snapshot has its entries now.
                break
        cluster("down", "--keep", check=True)
        program("log", "verify", directory, check=True)
        [snapshot] = glob.glob(f"{directory}/snapshots/*.snapshot")

        def overwrite(path):
            with open(path, "r+b") as file:
                file.write(b"damaged")

        for damage, files in ((overwrite, [snapshot]), (lambda path: os.truncate(path, 1000), [snapshot]), (os.remove, [])):
            damage(snapshot)
            done = program("log", "verify", "--json", directory)
            self.assertEqual(done.returncode, 1, done.stdout)
            found = json.loads(done.stdout)
            self.assertEqual([one["file"] for one in found["damage"]], files)
            self.assertIn("no sound snapshot", found["fatal"])

    def test_a_stopped_master_is_backed_up_and_tells_what_changed_between_two_positions(self):
        base = self.folder()
        cluster = Cluster("--masters", "1", "--agents", "1", "--insecure", "--agent-cpus", "4",
                          "--agent-mem", "1024")
        self.addCleanup(cluster.remove)
        directory = f"{cluster.directory}/master-1"
        self.assertEqual(cluster("run", "--", "echo", "one", check=True).stdout, "one\n")
        in_use = program("log", "replay", directory)
        self.assertEqual(in_use.returncode, 1)
        self.assertIn("is in use", in_use.stderr)
        in_use = program("backup", f"{base}/no", "--stopped", directory)
        self.assertEqual(in_use.returncode, 1)
        self.assertIn("is in use", in_use.stderr)
        self.assertFalse(os.path.exists(f"{base}/no"))
        jobs = [row["id"] for row in cluster.json("jobs")]
        cluster("down", "--keep", check=True, timeout=120)

        now = replayed(directory)
        self.assertEqual([row["id"] for row in now["state"]["jobs"]], jobs)
        self.assertEqual(replayed(directory, "--to", "1")["state"]["agents"], [])
        last = now["position"]
        changes = replayed(directory, "--diff", "1", str(last))["changes"]
        self.assertIn(("jobs", jobs[0]), [(change["table"], change["row"]) for change in changes])
        self.assertTrue(all("before" not in change for change in changes))
        self.assertEqual(replayed(directory, "--diff", str(last), str(last))["changes"], [])
        text = program("log", "replay", directory, "--diff", "1", str(last), check=True).stdout
        self.assertIn(f"+ jobs {jobs[0]}: succeeded", text)
        self.assertIn("AGENT", program("log", "replay", directory, check=True).stdout)
        beyond = program("log", "replay", directory, "--to", "99999999")
        self.assertEqual(beyond.returncode, 1)
        self.assertIn("can tell the state at positions 1 to", beyond.stderr)

        backup = f"{base}/backup"
        program("backup", backup, "--stopped", directory, check=True)
        endpoint, _ = self.restored(base, backup)
        self.assertEqual([row["id"] for row in ask(endpoint, "jobs")], jobs)
        self.assertEqual(ask(endpoint, "jobs")[0]["state"], "succeeded")

    def test_json_about_paths_that_are_not_utf8_is_printed(self):
        base = self.folder()
        cluster = Cluster("--masters", "1", "--agents", "0", "--insecure")
        self.addCleanup(cluster.remove)
        latin1 = base + os.fsdecode(b"/caf\xe9")

        made = cluster.json("backup", f"{latin1}.backup")
        restored = program("restore", f"{latin1}.backup", "--dir", latin1, "--listen",
                           "127.0.0.1:7001", "--json", check=True)

        self.assertEqual(made["file"], f"{base}/caf\ufffd.backup")
        self.assertEqual(json.loads(restored.stdout)["directory"], f"{base}/caf\ufffd")

    def test_a_damaged_backup_is_refused_before_anything_is_made(self):
        base = self.folder()
        cluster = Cluster("--masters", "1", "--agents", "0", "--insecure")
        self.addCleanup(cluster.remove)
        cluster("backup", f"{base}/backup", check=True)
        with open(f"{base}/backup", "rb") as file:
            sound = file.read()
        for name, bytes_, says in (("flipped", sound[:-20] + bytes([sound[-20] ^ 1]) + sound[-19:],
                                    "damaged at byte"),
                                   ("short", sound[:-9], "cut off"),
                                   ("other", b"not a backup at all", "no backup")):
            with open(f"{base}/{name}", "wb") as file:
                file.write(bytes_)
            done = program("restore", f"{base}/{name}", "--dir", f"{base}/made", "--listen",
                           "127.0.0.1:7001")
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertIn(says, done.stderr)
            self.assertFalse(os.path.exists(f"{base}/made"))

    def test_a_master_that_took_snapshots_restarts_from_one_and_its_backup_has_it(self):
        base = self.folder()
        port, agent_port = free_ports(2)
        endpoint = f"127.0.0.1:{port}"
        master = self.start(base, "master", "--id", "1", "--members", f"1={endpoint}",
                            "--cluster-id", "c0ffee", "--dir", f"{base}/m", "--snapshot-entries",
                            "10")
        agent = subprocess.Popen([PROGRAM, "agent", "--insecure", "--masters", endpoint, "--dir",
                                  f"{base}/a", "--resources", "cpus:4;mem:1024", "--listen",
                                  f"127.0.0.1:{agent_port}"], stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        for i in range(8):
            ran = program("run", "--master", endpoint, "--insecure", "--", "echo", str(i),
                          check=True)
            self.assertEqual(ran.stdout, f"{i}\n")
        jobs = {row["id"]: row["state"] for row in ask(endpoint, "jobs")}
        self.assertEqual(len(jobs), 8)

        def snapshots():
            folder = f"{base}/m/snapshots"
            return [n for n in os.listdir(folder) if n.endswith(".snapshot")]

        until(snapshots, 30, "a snapshot")
        master.kill()
        offline = replayed(f"{base}/m")
        self.assertGreater(offline["snapshot_end"], 1)
        self.assertEqual({row["id"] for row in offline["state"]["jobs"]}, set(jobs))
        self.assertEqual(replayed(f"{base}/m", "--to", "1")["snapshot_end"], 0)
        master.start()
        ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        self.assertEqual({row["id"]: row["state"] for row in ask(endpoint, "jobs")}, jobs)
        metrics = until(lambda: (done := program("metrics", "--master", endpoint, "--insecure")).returncode == 0 and done.stdout,
                        60, "the agent has reconnected")
        self.assertRegex(metrics, r"cluster_registry_restores_total\{[^}]*\} 1\n")

        backup = f"{base}/backup"
        made = ask(endpoint, "backup", backup)
        self.assertGreater(made["snapshot_bytes"], 0)
        master.kill()
        # The agents know the old address, and join the new cluster when it listens there.
        made_endpoint, _ = self.restored(base, backup)
        self.assertEqual({row["id"]: row["state"] for row in ask(made_endpoint, "jobs")}, jobs)

    def test_older_backups_of_a_master_stay_until_a_new_one_is_on_the_disk(self):
        base = self.folder()
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        master = self.start(base, "master", "--id", "1", "--members", f"1={endpoint}", "--cluster-id", "c0ffee", "--dir", f"{base}/m")
        ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        ask(endpoint, "kv put", "key", "value")
        master.kill()
        folder, fault = Path(base, "m/backups"), Path(base, "fault")
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        old = [folder / f"auto-{0xc0ffee:016x}-{day}.backup" for day in range(9)]
        for day, file in enumerate(old):
            file.write_text("old")
            os.utime(file, (day * 86400, day * 86400))
        fault.write_text("b")
        library = Path(os.environ["CLUSTER_SYNC_FAULT"])
        with mock.patch.dict(os.environ, LD_PRELOAD=library.name, LD_LIBRARY_PATH=str(library.parent), SYNC_FAULT=str(fault),
                             ASAN_OPTIONS="verify_asan_link_order=0"):
            master.start()
        ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        until(lambda: "Input/output error" in ask(endpoint, "backup-schedule")["problem"], 60, "the backup fails")
        master.kill()
        self.assertEqual(sorted(folder.glob("*.backup")), old)

        master.start()
        ask(endpoint, "status", "--wait", f"{60 * SLOWNESS:.0f}s")
        until(lambda: not old[1].exists() and not old[0].exists(), 60, "the oldest backups are removed")
        [new] = set(folder.iterdir()) - set(old)
        self.assertEqual(set(folder.iterdir()), {new, *old[2:]})
        master.kill()
        made_endpoint, _ = self.restored(base, str(new))
        self.assertEqual(ask(made_endpoint, "kv get", "key")["value"], "value")


if __name__ == "__main__":
    unittest.main()
