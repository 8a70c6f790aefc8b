"""The settings of docs/concepts/containers.md, as far as podman has nothing to compare them with."""
import json
import os
import shutil
import socket
import stat
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from harness import HAS_ADAPTERS, Cluster, ClusterTest, alive, kill_all, program, until
from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster, prepare_machine
from probe_image import write_probe_image

DOCKER = {"init": False, "own_system_files": True, "new_privileges": True}
DEVICE = "/dev/net/disk"  # /dev/net belongs to this test.


def setUpModule():
    if os.getuid() != 0 or not all(map(shutil.which, ("busybox", "skopeo", "newuidmap"))):
        raise unittest.SkipTest("needs root, busybox, skopeo and uidmap")
    AnyAgent.files = Path(prepare_machine())
    AnyAgent.image = write_probe_image(AnyAgent.files / "image")
    os.mknod(DEVICE, stat.S_IFCHR | 0o600, os.makedev(1, 5))


def processes_with(line):
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            if file.read_bytes() == line.replace(" ", "\0").encode() + b"\0":
                found.append(int(file.parent.name))
        except OSError:
            pass  # It has ended.
    return found


def deploy_with_host_network(*options):
    """Returns what the deployment printed."""
    file = AnyAgent.files / "compose.yaml"
    file.write_text(json.dumps({"services": {"web": {"image": AnyAgent.image, "network_mode": "host", "init": True,
                                                     "restart": "always", "command": "sleep 999"}}}))
    deployed = program("deploy", *options, "--project", "shop", str(file), check=True)
    return deployed.stdout + deployed.stderr


class AnyAgent:
    def submit(self, shell, **keys):
        file = self.files / "job.json"
        file.write_text(json.dumps({"name": "probe", "image": self.image, "cpus": 0.1, "cpu_burst": True, "mem": 64,
                                    "kill_grace": "100ms", "shell": shell, **keys}))
        return self.cluster("submit", str(file), check=True).stdout.strip()

    def words(self, shell, **keys):
        """Runs a batch, and returns the output of all its tasks."""
        job = self.submit(shell, **keys)
        until(lambda: self.cluster.job(job)["state"] in ("succeeded", "failed"), 30, "the job ends")
        tasks = sorted(self.cluster.tasks(job), key=lambda task: task["id"])
        logs = [self.cluster("logs", task["id"]) for task in tasks]
        self.assertEqual(self.cluster.job(job)["state"], "succeeded", (tasks, logs))
        return [word for log in logs for word in log.stdout.split()]

    def start(self, shell, **keys):
        """Returns the id of a task that has printed "ready"."""
        job = self.submit(shell, **keys)
        self.addCleanup(self.cluster, "kill", job)
        task = until(lambda: self.cluster.running(job), 30, "the task runs")[0]["id"]
        until(lambda: "ready" in self.cluster("logs", task).stdout, 10, "the task is ready")
        return task

    def execute(self, task, shell):
        return self.cluster("exec", task, "--", "sh", "-c", shell, check=True).stdout.split()

    def test_a_job_without_the_keys_has_an_init_process_and_the_name_of_its_machine(self):
        self.assertEqual(self.words("echo $$ $(hostname) $(ls /.dockerenv); echo logged >/proc/1/fd/1"),
                         ["2", socket.gethostname(), "logged"])

    def test_each_task_has_its_own_name(self):
        self.assertEqual(self.words("echo $HOSTNAME $(hostname -f) $(cat /proc/sys/kernel/domainname)", instances=2,
                                    hostname="db", hostname_suffix="index", domainname="shop.test"),
                         ["db-0", "db-0.shop.test", "shop.test", "db-1", "db-1.shop.test", "shop.test"])
        one, same, other, _ = self.words("hostname; echo $CLUSTER_HOSTNAME", instances=2, hostname="w" * 64,
                                         hostname_suffix="task")
        self.assertRegex(one, "^w{54}-[0-9a-f]{8}$")
        self.assertEqual(one, same)
        self.assertNotEqual(one, other)

    def test_all_containers_of_a_task_get_the_settings(self):
        show = "echo $$ $(hostname) $(sysctl -n net.core.somaxconn kernel.msgmax) $(id -G | grep -ow 44)"
        for host_users in (False, True):
            seen = self.words(
                "cat /shared/seen; stat -c %u /shared/seen; " + show, **DOCKER, host_users=host_users, hostname="pod",
                groups=["video"], network={"mode": "none"},
                sysctls={"net.core.somaxconn": "777", "kernel.msgmax": "9999",
                         "net.ipv4.ping_group_range": "0 2147483647"},
                volumes=[{"kind": "tmpfs", "target": "/shared"}],
                containers=[{"name": "first", "kind": "init", "user": "app",
                             "command": ["sh", "-c", show + " >/shared/seen"]}])
            self.assertEqual(" ".join(seen), "1 pod 777 9999 44 999 1 pod 777 9999 44")

    def test_exec_and_checks_enter_a_pid_1_that_has_dropped_its_privileges(self):
        self.cluster("secrets", "set", "key", input="sesame", check=True)
        # A process that has changed its user without exec is not dumpable.
        task = self.start("echo ready; exec env -i /bin/httpd -f -u 999:998 -p 127.0.0.1:8080", **DOCKER,
                          network={"mode": "none"}, secrets=[{"name": "key", "variable": "KEY"}],
                          checks=[{"purpose": "readiness", "interval": "200ms", "command": [
                              "sh", "-c", "[ $KEY = sesame ] && grep -q Uid:.999 /proc/1/status"]}])
        until(lambda: any(one["id"] == task and one.get("ready") for one in self.cluster.json("tasks")), 20, "ready")
        self.assertEqual(self.execute(task, "echo $KEY $(id -u)"), ["sesame", "0"])
        self.assertIn("y", self.execute(task, "while echo y; do usleep 10000; done &"))
        child, = self.execute(task, "sleep 777 & echo $!")
        self.assertRegex(self.execute(task, f"cat /proc/{child}/stat")[2], "[RS]")

    def test_exec_ignores_a_chroot_of_pid_1(self):
        task = self.start("cp -a /bin /lib* /tmp; exec chroot /tmp sh -c 'echo ready; exec /bin/sleep 999'", **DOCKER)
        self.assertEqual(self.execute(task, "ls /probe"), ["/probe"])

    def test_containers_that_have_changed_their_user_end_with_their_supervisor(self):
        sleep = f"/bin/sleep 9{os.getpid()}"
        shell = f"echo ready; exec su app -c 'exec {sleep}'"
        self.start(shell, **DOCKER, containers=[{"name": "side", "command": ["sh", "-c", shell]}])
        until(lambda: len(processes_with(sleep)) == 2, 10, "both have changed their user")
        both = processes_with(sleep)
        supervisor = int(Path(f"/proc/{both[0]}/stat").read_text().split()[3])
        self.assertIn("cluster-supervisor", os.readlink(f"/proc/{supervisor}/exe"))
        kill_all([supervisor])
        until(lambda: not any(map(alive, both)), 10, "the containers end")

    def test_files_keep_their_owners_with_and_without_host_users(self):
        volumes = [{"kind": "persistent", "source": "root", "target": "/"},
                   {"kind": "persistent", "source": "data", "target": "/data"},
                   {"kind": "persistent", "source": "parts", "target": "/part", "sub_path": "one"}]
        for run, host_users in enumerate((False, True, False), 1):
            shell = (f"for at in /tmp /data /part; do touch $at/{run}; chown {run}:7 $at/{run}; "
                     "stat -c %u:%g $at/*; done; touch /sandbox/mine")
            self.assertEqual(self.words(shell, volumes=volumes, host_users=host_users),
                             ["1:7", "2:7", "3:7"][:run] * 3)

    def test_a_tmpfs_has_its_owner_and_mode_and_can_forbid_programs(self):
        volumes = [{"kind": "tmpfs", "target": "/locked", "owner": "70:71", "mode": "2750", "no_exec": True},
                   {"kind": "tmpfs", "target": "/open"}]
        shell = "for at in /locked /open; do stat -c %u:%g:%a $at; cp /bin/true $at; $at/true; echo $?; done"
        for containers in ([], [{"name": "first", "kind": "init", "command": ["true"]}]):
            self.assertEqual(self.words(shell, volumes=volumes, containers=containers),
                             ["70:71:2750", "126", "0:0:1777", "0"])

    def test_a_sub_path_cannot_leave_its_volume(self):
        volume = {"kind": "persistent", "source": "links", "target": "/m"}
        self.words("cd /m; mkdir real; touch real/file; ln -s real inner; ln -s .. outer", volumes=[volume])
        self.assertEqual(self.words("ls /m", volumes=[volume | {"sub_path": "inner"}]), ["file"])
        job = self.submit("true", volumes=[volume | {"sub_path": "outer"}])
        self.addCleanup(self.cluster, "kill", job)
        until(lambda: "leads out of its volume" in str(self.cluster.tasks(job)), 30, "the task is refused")

    def test_a_template_and_its_signal_reach_only_the_chosen_container(self):
        shell = ("trap 'echo $0 $(cat /peers) >>/sandbox/seen' HUP; echo ready; "
                 "while :; do sleep 999 & wait; done")
        task = self.start(shell, containers=[{"name": "side", "command": ["sh", "-c", shell, "side"]}],
                          templates=[{"path": "/peers", "text": "{{#services.peer}}found{{/services.peer}}",
                                      "on_change": "signal HUP", "containers": ["side"]}])
        file = self.files / "peer.toml"
        file.write_text('name = "peer"\nkind = "service"\nshell = "sleep 999"\ncpus = 0.1\n'
                        'network.ports = [{ name = "any", service_port = 80 }]')
        self.addCleanup(self.cluster, "kill", "peer")
        self.cluster("deploy", str(file), check=True)
        seen = until(lambda: self.execute(task, "ls /peers; cat /sandbox/seen; true"), 30, "the signal arrives")
        self.assertEqual(seen, ["side", "found"])

    def test_the_init_process_lacks_the_secrets_of_other_containers(self):
        self.cluster("secrets", "set", "private", input="withheld" * 20, check=True)
        shell = ("awk -F '[- ]' '$3 == \"rw\" && /heap/ { print $1, $2 }' /proc/1/maps | while read from to; do "
                 "dd if=/proc/1/mem bs=4096 skip=$((0x$from / 4096)) count=$(((0x$to - 0x$from) / 4096)); "
                 "done | strings | grep -c 'withhel[d]'; echo ${KEY:-none}")
        self.assertEqual(self.words(shell, add_capabilities=["SYS_PTRACE"],
                                    secrets=[{"name": "private", "variable": "KEY", "containers": ["first"]}],
                                    containers=[{"name": "first", "kind": "init",
                                                 "command": ["sh", "-c", "[ $KEY ]"]}]), ["0", "none"])


class RootlessAgentTest(AnyAgent, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = UserCluster(OrdinaryUser(), *cls.up)


class RootAgentTest(AnyAgent, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(*cls.up, "--host-path", str(cls.files))

    def test_a_task_sees_its_own_limits(self):
        seen = self.words("cd /sys/fs/cgroup; cat memory.max cpu.max || "
                          "cat memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us", cpus_max=0.7)
        self.assertEqual(seen, [str(64 << 20), "70000", "100000"])

    def test_access_to_a_device_is_limited(self):
        shell = "(: </dev/x) && echo read; (: >/dev/x) && echo write; chmod 666 /dev/x; true"
        self.assertEqual(self.words(shell, devices=[DEVICE + ":/dev/x"]), [])
        self.assertEqual(self.words(shell, devices=[DEVICE + ":/dev/x:r"], host_users=True), ["read"])
        self.assertEqual(self.words(shell, devices=[DEVICE + ":/dev/x:w"], host_users=True), ["write"])
        self.assertEqual(stat.S_IMODE(os.stat(DEVICE).st_mode), 0o600)

    def test_the_limit_of_a_device_applies_if_only_a_container_has_an_image(self):
        first = {"name": "first", "kind": "init", "image": self.image,
                 "command": ["sh", "-c", "(: </dev/full) && ! (: >/dev/full)"]}
        self.assertEqual(self.words("echo limited", image="", devices=["/dev/full:r"], containers=[first]), ["limited"])

    def test_host_users_does_not_expose_the_supervisor_or_the_machines_null_device(self):
        own_null = "[ $(stat -L -c %d /dev/stdin) = $(stat -c %d /dev/null) ]"
        task = self.start(own_null + " && echo ready; sleep 999", host_users=True)
        self.assertIn("Read-only", self.execute(task, "chmod u+r /proc/1/exe 2>&1; true"))

    def test_host_users_is_not_root_on_a_host_volume_without_map_ids(self):
        private = self.files / "private"
        private.mkdir()
        (private / "file").touch(0o600)
        self.assertEqual(self.words("ls /m; cat /m/file || touch /m/new || echo denied", host_users=True,
                                    volumes=[{"kind": "host", "source": str(private), "target": "/m"}]),
                         ["file", "denied"])

    @unittest.skipUnless(HAS_ADAPTERS, "needs the adapters")
    def test_host_users_needs_the_permission_to_run_as_root(self):
        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", "alice", "developer", check=True)
        certs = self.cluster.directory + "/certs"
        program("certs", "client", certs, "--name", "alice", check=True)
        alice = ("--master", self.cluster.json("masters")[0]["endpoint"], "--certs", certs + "/client-alice")
        refused = program("run", *alice, "--image", self.image, "--set", "host_users=true", "--", "true")
        self.assertIn('lacks the right "run-as"', refused.stderr)

        self.cluster("rights", "grant", "alice", "host", check=True)
        self.assertIn("runs in a user namespace", deploy_with_host_network(*alice))
        self.assertNotEqual(self.execute("shop~web", "cat /proc/self/uid_map")[1], "0")


@unittest.skipUnless(HAS_ADAPTERS, "needs the adapters")
class UnmappableDirectoryTest(unittest.TestCase):
    def test_an_application_runs_on_an_agent_without_host_users(self):
        place = tempfile.mkdtemp(dir=AnyAgent.files, prefix="")
        command("mount", "-t", "ramfs", "ramfs", place)  # It has no id-mapped mounts.
        self.addCleanup(command, "umount", "--lazy", place)
        with mock.patch("tempfile.tempdir", place):
            cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        self.assertIn("no agent supports host_users", deploy_with_host_network("--dir", cluster.directory))
        self.assertTrue(cluster.running("shop~web"))


if __name__ == "__main__":
    run_in_namespaces("--net")
