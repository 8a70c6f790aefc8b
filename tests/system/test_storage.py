"""External volumes on a real cluster, with the plug-in of csi_plugin.py, which checks the order of
its calls. And volumes of the machine whose disk is full, missing or read-only."""
import glob
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from typing import Any

from harness import PROGRAM, Cluster, kill_all, processes_of, program, until
from namespaces import command, run_in_namespaces
from probe_image import write_probe_image

HERE = os.path.dirname(os.path.abspath(__file__))
PLUGIN_PYTHON = "/usr/bin/python3"  # Debian's, which has Debian's packages.
HAS_GRPC = os.path.exists(PLUGIN_PYTHON) and subprocess.run(
    [PLUGIN_PYTHON, "-c", "import grpc"], capture_output=True, check=False).returncode == 0
ATTACH = ["ControllerPublishVolume", "NodeStageVolume", "NodePublishVolume"]
RELEASE = ["NodeUnpublishVolume", "NodeUnstageVolume", "ControllerUnpublishVolume"]
Row = dict[str, Any]


def volume_text(csi: str = "", more: str = 'size_max = "8GiB"') -> str:
    return (f'[[volumes]]\nkind = "persistent"\nsource = "data"\ntarget = "data"\n{more}\n'
            f'csi = {{ driver = "disks.example.org"{csi and ", " + csi} }}\n')


def service_text(volume: str, name: str = "db", more: str = "") -> str:
    return (f'name = "{name}"\nkind = "service"\nordered = true\ncpus = 0.1\nmem = 32\n{more}\n'
            'shell = "echo $CLUSTER_VERSION >> data/starts; exec sleep 100000"\n'
            f'deployment = {{ healthy_for = "300ms" }}\n{volume}')


class AgentsTest(unittest.TestCase):
    """Each test has a master, and starts its agents."""

    def setUp(self) -> None:
        self.cluster = Cluster("--masters", "1", "--agents", "0", "--insecure")
        self.addCleanup(self.cluster.remove)
        # All mounts of the test end with this one.
        self.base = self.cluster.base + "/m"
        os.mkdir(self.base)
        command("mount", "-t", "tmpfs", "tmpfs", self.base)
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.addCleanup(self.stop_all)

    def stop_all(self) -> None:
        for name in list(self.processes):
            self.kill(name)
        kill_all(processes_of(self.base))
        command("umount", "--lazy", self.base)

    def start(self, name: str, *arguments: str) -> None:
        with open(f"{self.cluster.directory}/log/{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(arguments, stdout=log, stderr=log)

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def run_agent(self, name: str, *arguments: str) -> None:
        masters = ",".join(master["endpoint"] for master in self.cluster.json("masters"))
        self.start(name, PROGRAM, "agent", "--masters", masters, "--dir", f"{self.base}/{name}", "--insecure",
                   "--hostname", name, "--resources", "cpus:2;mem:1024;disk:100", "--no-cgroups", *arguments)

    def start_agent(self, name: str, *arguments: str) -> str:
        """Returns the agent's id once it is registered."""
        self.run_agent(name, *arguments)
        return str(until(lambda: [row["id"] for row in self.cluster.json("agents")
                                  if row["hostname"] == name and row["state"] == "registered"], 30, "the agent is there")[0])

    def write(self, text: str) -> str:
        with tempfile.NamedTemporaryFile("w", dir=self.base, suffix=".toml", delete=False) as file:
            file.write(text)
        return file.name

    def deploy(self, text: str, *arguments: str) -> None:
        self.cluster("deploy", *arguments, self.write(text), timeout=90, check=True)

    def remove_service(self, name: str = "db") -> None:
        self.cluster("kill", name, check=True)
        until(lambda: name not in [row["name"] for row in self.cluster.json("services")], 60, "it is removed")

    def run_job(self, shell: str, volume: str) -> Row:
        """Returns the job's task when it has ended."""
        job = self.cluster.submit(f'name = "once"\nattempts = 1\ncpus = 0.1\nmem = 32\nshell = "{shell}"\n{volume}')
        until(lambda: self.cluster.job(job)["state"] in ("succeeded", "failed"), 60, "the job ends")
        return dict(self.cluster.json("tasks", "--job", job)[0])

    def await_message(self, text: str) -> Row:
        return dict(until(lambda: [task for task in self.cluster.json("tasks")
                                   if text in (task["why"] or "")], 60, f"a task says {text!r}")[0])

    def await_problem(self, text: str) -> None:
        until(lambda: any(text in (row["problem"] or "") for row in self.cluster.json("volumes")), 30,
              f"a volume has the problem {text!r}")


@unittest.skipUnless(HAS_GRPC, "python3-grpcio is not installed")
class ExternalVolumesTest(AgentsTest):
    def setUp(self) -> None:
        super().setUp()
        self.storage = self.base + "/storage"
        os.mkdir(self.storage)

    def tearDown(self) -> None:
        self.assertEqual(self.lines("violations"), [])

    def start_plugin(self, node: str, *options: str) -> None:
        self.start("plugin-" + node, PLUGIN_PYTHON, HERE + "/csi_plugin.py", self.storage, node,
                   f"{self.base}/{node}.sock", *options)

    def start_csi_agent(self, node: str) -> str:
        return self.start_agent(node, "--csi-plugin", f"{self.base}/{node}.sock")

    def start_machine(self, node: str, *options: str) -> str:
        self.start_plugin(node, *options)
        return self.start_ready_agent(node)

    def start_ready_agent(self, node: str) -> str:
        agent = self.start_csi_agent(node)
        until(lambda: any((row["agent"], row["feature"]) == (agent, "volumes.csi.disks.example.org")
                          for row in self.cluster.json("agents", "--features")), 30, "the plug-in is known")
        return agent

    def lines(self, name: str) -> list[str]:
        try:
            with open(f"{self.storage}/{name}", encoding="utf-8") as file:
                return file.read().splitlines()
        except FileNotFoundError:
            return []

    def calls(self, node: str) -> list[str]:
        """Returns the methods, with the status of those that have failed."""
        return [line.removeprefix(node + " ").removesuffix(" OK") for line in self.lines("calls")
                if line.startswith(node + " ")]

    def stored(self) -> dict[str, Row]:
        return dict(json.loads(self.lines("state.json")[0])["volumes"])

    def await_starts(self, versions: list[str], volume: str = "vol-1") -> None:
        until(lambda: self.lines(f"files/{volume}/starts") == versions, 60, f"the volume has {versions}")

    def break_call(self, method: str, status: str) -> None:
        os.replace(self.write(status), f"{self.storage}/fail-{method}")

    def repair_call(self, method: str) -> None:
        os.remove(f"{self.storage}/fail-{method}")

    @unittest.skipUnless(all(map(shutil.which, ("skopeo", "busybox"))), "needs skopeo and busybox")
    def test_a_claims_sub_path_applies_unless_the_volume_was_created_without_it(self) -> None:
        os.chmod(self.cluster.base, 0o755)
        self.start_machine("a")
        image = write_probe_image(self.cluster.base + "/image")

        def stateful_set(name: str, sub_path: str) -> Row:
            main = {"image": image, "command": ["sh", "-c", f"echo {name} >>/v/starts; exec sleep 999"],
                    "volumeMounts": [{"name": "data", "mountPath": "/v", "subPath": sub_path}]}
            pod = {"containers": [main], "terminationGracePeriodSeconds": 0, "hostNetwork": True, "hostUsers": False}
            return {"kind": "StatefulSet", "metadata": {"name": name}, "spec": {
                "template": {"spec": pod}, "minReadySeconds": 1,
                "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {"storageClassName": "disks"}}]}}

        storage = {"kind": "StorageClass", "metadata": {"name": "disks"}, "provisioner": "disks.example.org"}
        both = [stateful_set("old", "db"), stateful_set("new", "db")]
        for sets in ([stateful_set("old", "")], both, both):
            text = "".join(f"---\n{json.dumps(one)}\n" for one in [storage, *sets])
            self.cluster("deploy", "--project", "shop", "-", input=text, check=True)
            self.cluster("projects", "remove", "shop", check=True)
        self.await_starts(["old"] * 3)
        self.await_starts(["new"] * 2, "vol-2/db")

    def test_no_task_starts_if_the_agent_does_not_see_the_plugins_mount(self) -> None:
        self.start("plugin-a", "unshare", "--mount", "--propagation", "private", PLUGIN_PYTHON, HERE + "/csi_plugin.py",
                   self.storage, "a", f"{self.base}/a.sock")
        self.start_ready_agent("a")
        self.deploy(service_text(volume_text()))
        self.await_problem("share its mounts")
        self.assertEqual(glob.glob(f"{self.base}/a/csi/*/mount/*"), [])

    def test_each_project_has_its_own_volume(self) -> None:
        self.start_machine("a")
        for project in "shop", "blog":
            self.cluster("projects", "create", project, check=True)
            self.deploy(service_text(volume_text(), more='network.mode = "host"'), "--wait", "--project", project)
        self.assertRegex(self.stored()["vol-2"]["name"], r"^lc-blog-db-0-data-[0-9a-f]{24}$")
        self.cluster("projects", "remove", "--volumes", "shop", check=True)
        self.assertEqual(list(self.stored()), ["vol-2"])

    def test_the_life_of_the_manuals_volume(self) -> None:
        self.start_agent("without")
        agent = self.start_machine("a")
        with open(HERE + "/../../docs/applications/csi-volumes.md", encoding="utf-8") as file:
            [example] = re.findall(r"```toml\n(.*?)```", file.read(), re.DOTALL)
        example = 'deployment = { healthy_for = "300ms" }\n' + example

        self.deploy(example, "--wait")
        self.assertEqual(self.calls("a"), ["CreateVolume"] + ATTACH)
        volume = self.stored()["vol-1"]
        self.assertRegex(volume["name"], r"^lc-db-0-data-[0-9a-f]{24}$")
        self.assertEqual((volume["size"], volume["parameters"]), (10 << 30, {"type": "ssd"}))
        self.assertEqual(volume["mount"], {"file_system": "ext4", "options": [], "mode": 1, "read_only": False})
        [row] = self.cluster.json("volumes")
        self.assertEqual((row["name"], row["agent"], row["state"], row["bytes_max"], row["bytes"]),
                         ("db.0.data", agent, "in use", 10 << 30, os.path.getsize(self.storage + "/files/vol-1/starts")))
        self.assertNotEqual(self.cluster("volumes", "remove", "db.0.data").returncode, 0)
        self.assertIn("volumes snapshot", self.cluster("volumes", "backup", "--force", "db.0.data", self.base).stderr)

        self.deploy(example.replace("10GiB", "20GiB"), "--wait")
        self.assertEqual(self.calls("a")[4:], RELEASE + ["ControllerExpandVolume"] + ATTACH + ["NodeExpandVolume"])
        self.assertEqual((self.stored()["vol-1"]["node_size"], len(self.lines("files/vol-1/starts"))), (20 << 30, 2))

        self.remove_service()
        self.assertEqual(self.calls("a")[-3:], RELEASE)
        self.assertEqual(list(self.stored()), ["vol-1"])
        self.cluster("volumes", "remove", "db.0.data", check=True)
        self.assertEqual((self.stored(), self.cluster.json("volumes"), os.listdir(self.base + "/a/csi")), ({}, [], []))

    def test_a_plugin_may_start_late_and_restart(self) -> None:
        self.start_csi_agent("a")
        self.deploy(service_text(volume_text()))
        until(lambda: "a.sock is not ready" in self.cluster("why", "db").stdout, 30, "the reason is known")
        self.break_call("NodeStageVolume", "ABORTED")
        self.start_plugin("a")
        self.await_message("waits for its volume db.0.data: NodeStageVolume: ABORTED: the test says so: 100 % größer")
        self.kill("plugin-a")
        self.repair_call("NodeStageVolume")
        self.start_plugin("a")
        self.await_starts(["1"])
        self.assertEqual(len(self.cluster.json("tasks")), 1)

    def test_a_task_ends_only_when_its_volume_is_released_also_after_a_crash_of_the_agent(self) -> None:
        self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.kill("a")
        self.start_ready_agent("a")
        self.break_call("NodeUnstageVolume", "INTERNAL")
        self.cluster("restart", "db", check=True)
        until(lambda: self.calls("a").count("NodeUnstageVolume INTERNAL") > 2, 60, "the agent tries again")
        self.assertEqual(self.calls("a")[:5], ["CreateVolume"] + ATTACH + RELEASE[:1])
        self.assertEqual([task["state"] for task in self.cluster.json("tasks")], ["killing"])
        self.await_problem("cannot end before it is released: NodeUnstageVolume: INTERNAL")

        self.kill("a")
        self.repair_call("NodeUnstageVolume")
        self.start_csi_agent("a")
        self.await_starts(["1", "2"])
        self.assertEqual(self.calls("a")[-5:], RELEASE[1:] + ATTACH)

    def test_a_task_that_is_killed_while_it_waits_leaves_nothing_attached(self) -> None:
        self.start_machine("a")
        self.break_call("NodePublishVolume", "UNAVAILABLE")
        self.deploy(service_text(volume_text()))
        self.await_message("NodePublishVolume: UNAVAILABLE")
        self.remove_service()
        self.assertEqual(self.calls("a")[-3:], RELEASE)
        self.assertEqual(self.stored()["vol-1"]["nodes"], [])

    def test_the_successor_of_a_lost_machine_takes_the_volume_from_it(self) -> None:
        lost = self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.start_machine("far", "--zone-b")
        self.kill("a")
        kill_all(processes_of(self.base + "/a"))
        self.assertIn("may still write to the external volume", self.cluster("agents", "gone", lost).stderr)
        self.cluster("agents", "gone", "--allow-empty", lost, check=True)
        until(lambda: "accessible only from zone=a" in self.cluster("why", "db").stdout, 30, "the instance waits")
        self.start_machine("b", "--strict")
        self.await_starts(["1", "1"])
        self.assertEqual((self.calls("far"), self.calls("b")), ([], ["ControllerUnpublishVolume"] + ATTACH))

        # The lost agent returns. It cleans up, and leaves the volume where it is.
        self.run_agent("a", "--csi-plugin", self.base + "/a.sock")
        until(lambda: self.calls("a")[-3:] == RELEASE, 30, "the lost agent has released the volume")
        self.assertEqual(self.stored()["vol-1"]["nodes"], ["b"])

    def test_a_successor_waits_while_the_plugin_does_not_find_the_lost_machine(self) -> None:
        lost = self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.kill("a")
        kill_all(processes_of(self.base + "/a"))
        self.break_call("ControllerUnpublishVolume", "NOT_FOUND")
        self.cluster("replace-machine", lost, "--ready-timeout", "0s", check=True)
        self.start_machine("b", "--strict")
        self.await_problem("ControllerUnpublishVolume: NOT_FOUND")
        self.assertEqual(set(self.calls("b")), {"ControllerUnpublishVolume NOT_FOUND"})
        self.repair_call("ControllerUnpublishVolume")
        self.await_starts(["1", "1"])

    def test_an_instance_moves_without_a_copy_and_leaves_nothing_to_remove(self) -> None:
        first = self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        second = self.start_machine("b")
        self.cluster("volumes", "move", "db.0.data", "--to", "b", timeout=90, check=True)
        self.await_starts(["1", "1"])
        self.assertEqual((self.calls("a")[4:], self.calls("b")), (RELEASE, ATTACH))
        self.assertEqual([row["agent"] for row in self.cluster.json("volumes")], [second])
        self.assertIn("a task on b uses", self.cluster("volumes", "remove", "db.0.data", "--agent", first).stderr)

        # Nothing is attached while the instance cannot start, and its data is needed all the same.
        self.break_call("ControllerPublishVolume", "PERMISSION_DENIED")
        self.cluster("restart", "db", check=True)
        self.await_message("PERMISSION_DENIED")
        until(lambda: "PERMISSION_DENIED" in self.cluster("why", "db").stdout, 30, "`why` has the reason")
        self.assertNotEqual(self.cluster("volumes", "remove", "db.0.data", "--agent", first).returncode, 0)
        self.assertEqual(list(self.stored()), ["vol-1"])

        self.remove_service()
        self.cluster("volumes", "remove", "db.0.data", check=True)
        self.assertEqual((self.stored(), self.cluster.json("volumes")), ({}, []))

    def test_a_drain_and_its_plan_choose_an_agent_that_can_attach_the_volume(self) -> None:
        self.start_machine("a")
        self.deploy(service_text(volume_text(), more="volume_moves = true"), "--wait")
        others = [self.start_agent("without"), self.start_machine("far", "--zone-b")]
        self.assertIn("accessible only from zone=a", self.cluster("volumes", "move", "db.0", "--to", "far").stderr)
        plan = self.cluster("plan", "--drain", "a").stdout
        self.assertEqual([agent for agent in others if agent in plan], [])
        near = self.start_machine("b")
        self.assertIn(near, self.cluster("plan", "--drain", "a").stdout)
        self.cluster("agents", "drain", "a", check=True)
        self.await_starts(["1", "1"])
        self.assertEqual((self.calls("far"), self.calls("b")), ([], ATTACH))

    def test_a_node_without_a_controller_mounts_a_volume_for_its_role_only(self) -> None:
        self.start_machine("a", "--plain")
        shared = volume_text(more="shared = true")
        self.run_job("echo kept > data/file", shared)
        self.start_machine("b", "--plain", "--node-only")
        by_id = volume_text('id = "vol-1", parameters = { of = "vol-1" }', "shared = true").replace('"data"', '"mine"', 1)
        for volume in (shared, by_id):
            on_b = 'placement = [{ value = "b" }]\n' + volume
            self.assertIn("belongs to role *", self.run_job("true", 'role = "other"\n' + on_b)["why"])
            self.assertEqual(self.run_job("grep kept data/file", on_b)["state"], "finished")

    def test_a_task_that_restarts_in_place_takes_its_volume_from_nobody(self) -> None:
        self.start_machine("a")
        text = service_text(volume_text(), more='restart = { restarts_max = 5, delay = "100ms" }')
        self.deploy(text.replace("exec sleep 100000", "until rm data/end 2>&-; do sleep 0.1; done; exit 1"), "--wait")
        self.break_call("ControllerPublishVolume", "FAILED_PRECONDITION")
        os.replace(self.write(""), self.storage + "/files/vol-1/end")
        until(lambda: len(self.calls("a")) > 9, 30, "the agent tries again")
        self.assertEqual(self.calls("a")[4:10], RELEASE + ["ControllerPublishVolume FAILED_PRECONDITION"] * 3)
        self.repair_call("ControllerPublishVolume")
        self.await_starts(["1", "1"])

    def test_an_agent_without_its_plugin_says_why_a_task_does_not_end(self) -> None:
        self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.kill("a")
        self.start_agent("a")
        self.cluster("kill", "db", check=True)
        self.await_problem("start the agent with --csi-plugin")
        self.processes["a"].terminate()
        self.assertEqual(self.processes.pop("a").wait(30), 0)
        self.start_csi_agent("a")
        until(lambda: not self.cluster.json("services"), 60, "the service is removed")
        self.assertEqual(self.calls("a")[4:], RELEASE)

    def test_an_agent_that_does_not_know_a_volume_finds_it_although_it_is_to_grow(self) -> None:
        first = self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.remove_service()
        self.kill("a")
        self.cluster("agents", "gone", first, check=True)
        self.start_machine("b")
        self.deploy(service_text(volume_text(more='size_max = "9GiB"')), "--wait")
        self.assertEqual(self.calls("b"), ["ControllerUnpublishVolume", "ControllerExpandVolume"]
                         + ATTACH + ["NodeExpandVolume"])
        self.assertEqual(len(self.lines("files/vol-1/starts")), 2)

    def test_a_volume_with_an_id_is_neither_taken_from_another_machine_nor_deleted(self) -> None:
        self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        self.start_machine("b")
        guest = service_text(volume_text('id = "vol-1", parameters = { of = "vol-1" }'), "guest",
                             'placement = [{ value = "b" }]')
        self.deploy(guest)
        self.await_message("another machine has it")
        self.assertNotIn("ControllerUnpublishVolume", self.calls("b"))
        self.remove_service()
        self.await_starts(["1", "1"])
        self.cluster("scale", "guest", "2", check=True)
        self.await_message("belongs to instance 0")
        self.remove_service("guest")
        self.cluster("volumes", "remove", "guest.0.data", check=True)
        self.assertEqual(list(self.stored()), ["vol-1"])

    def test_a_new_volume_begins_with_a_snapshot(self) -> None:
        self.start_machine("a")
        self.deploy(service_text(volume_text()), "--wait")
        snapshot = self.cluster("volumes", "snapshot", "db.0.data", "monday", check=True).stdout
        [name] = re.findall(r"snap-lc-db-0-data-monday-[0-9a-f]{24}", snapshot)
        self.assertEqual(self.calls("a")[4:], ["CreateSnapshot"] * 2)
        self.deploy(service_text(volume_text(f'snapshot = "{name}"'), "copy"), "--wait")
        self.await_starts(["1", "1"], "vol-2")

    def test_tasks_of_a_machine_share_one_mount_until_the_last_has_ended(self) -> None:
        self.start_machine("a", "--plain")
        shared = volume_text('mount_options = ["noatime", "sync"]', "shared = true")
        self.deploy(service_text(shared), "--wait")
        self.assertEqual(self.run_job("echo batch >> data/starts", shared)["state"], "finished")
        self.assertEqual(self.calls("a"), ["CreateVolume"] + ["NodePublishVolume"] * 2)
        self.assertEqual(self.stored()["vol-1"]["mount"],
                         {"file_system": "", "options": ["noatime", "sync"], "mode": 5, "read_only": False})
        reader = volume_text(more="read_only = true")
        self.assertIn("in another way", self.run_job("true", reader)["why"])
        self.remove_service()
        self.assertEqual(self.calls("a")[-1], "NodeUnpublishVolume")

        self.assertEqual(self.run_job("grep batch data/starts && ! touch data/new", reader)["state"], "finished")
        self.assertEqual(self.stored()["vol-1"]["mount"], {"file_system": "", "options": [], "mode": 3, "read_only": True})
        larger = volume_text(more='shared = true\nsize_max = "1GiB"')
        self.assertIn("cannot expand volumes", self.run_job("true", larger)["why"])

    def test_refusals_end_the_task_with_their_reason(self) -> None:
        self.start_machine("a")
        shared = volume_text(more="shared = true")
        self.assertIn("volume data: CreateVolume: NOT_FOUND: there is no snapshot none",
                      self.run_job("true", volume_text('snapshot = "none"', "shared = true"))["why"])
        for method in ("ControllerPublishVolume", "ControllerUnpublishVolume"):
            self.break_call(method, "PERMISSION_DENIED")
        self.assertIn("ControllerPublishVolume: PERMISSION_DENIED", self.run_job("true", shared)["why"])
        self.break_call("ControllerPublishVolume", "NOT_FOUND")
        self.assertIn("ControllerPublishVolume: NOT_FOUND", self.run_job("true", shared)["why"])
        self.assertEqual(self.calls("a").count("CreateVolume"), 1)
        self.assertIn("data is an external volume", self.run_job("true", 'volumes = ["data:data"]')["why"])
        self.run_job("true", 'volumes = ["own:data"]')
        self.assertIn("on its own disk", self.run_job("true", shared.replace('"data"', '"own"'))["why"])

    def test_a_task_of_another_user_can_write_to_a_new_volume(self) -> None:
        os.chmod(self.cluster.base, 0o755)
        self.start_machine("a")
        task = self.run_job("touch data/mine", 'user = "nobody"\n' + volume_text(more="shared = true"))
        self.assertEqual(task["state"], "finished", task)


class SettingsTest(unittest.TestCase):
    def test_wrong_settings_are_refused_with_the_reason(self) -> None:
        volume = volume_text()
        for text, reason in [
                (service_text(volume).replace("ordered = true", ""), "only a service with ordered = true"),
                ('name = "b"\nshell = "true"\n' + volume, "only a service with ordered = true"),
                (service_text(volume, more='volume_lost = "5m"'), "may still write to it"),
                (service_text(volume_text('id = "v"'), more="instances = 2"), "all instances would write"),
                (service_text(volume_text('id = "v", snapshot = "s"')), "has id and snapshot"),
                (service_text(volume.replace("disks.example.org", "a/b")), "write the name of a plug-in"),
                (service_text(volume.replace('"persistent"', '"tmpfs"').replace('source = "data"', "")),
                 'only used with the kind "persistent"'),
                (service_text(volume + volume_text('id = "v"').replace('target = "data', 'target = "other')), "give both the same")]:
            with self.subTest(reason), tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
                file.write(text)
                file.flush()
                done = program("submit", "--check", file.name)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr)

    def test_a_socket_needs_an_absolute_path(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            done = program("agent", "--masters", "127.0.0.1:1", "--dir", directory, "--insecure",
                           "--csi-plugin", "csi.sock")
        self.assertIn("begins with /", done.stderr)


class BrokenDiskTest(AgentsTest):
    VOLUME = 'volumes = ["data:data"]'

    def setUp(self) -> None:
        super().setUp()
        self.disk = self.base + "/a/volumes"
        os.makedirs(self.disk)
        command("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", self.disk)
        self.start_agent("a")
        self.assertEqual(self.run_job("echo kept > data/file", self.VOLUME)["state"], "finished")

    def test_a_full_disk_is_named_and_a_task_can_make_room(self) -> None:
        task = self.run_job("head -c 5000000 /dev/zero > data/big", self.VOLUME)
        self.assertIn("exited with code 1; volume data: its disk is full: 0 KiB", task["why"])
        self.await_problem("its disk is full")
        self.assertEqual(self.run_job("rm data/big", self.VOLUME)["state"], "finished")
        self.assertFalse(self.cluster.json("volumes")[0]["problem"])

    def test_a_read_only_disk_keeps_only_writers_away(self) -> None:
        command("mount", "-o", "remount,ro", self.disk)
        self.assertIn("its disk is read-only", self.run_job("true", self.VOLUME)["why"])
        self.await_problem("its disk is read-only")
        self.assertEqual(self.run_job("grep kept data/file", 'volumes = ["data:data:ro"]')["state"], "finished")

    def test_a_missing_volume_is_not_replaced_by_an_empty_one(self) -> None:
        away = self.base + "/away"
        os.mkdir(away)
        command("mount", "--move", self.disk, away)
        self.assertIn("it is missing", self.run_job("true", self.VOLUME)["why"])
        self.await_problem("it is missing")
        self.assertEqual(os.listdir(self.disk), [])
        command("mount", "--move", away, self.disk)
        self.assertEqual(self.run_job("grep kept data/file", self.VOLUME)["state"], "finished")

        shutil.rmtree(self.disk + "/data")
        self.cluster("volumes", "remove", "data", check=True)
        self.assertEqual(self.run_job("test ! -e data/file", self.VOLUME)["state"], "finished")


if __name__ == "__main__":
    run_in_namespaces()
