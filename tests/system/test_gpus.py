"""Containers get what a CDI specification names. Two device files stand in for GPUs."""
import json
import os
import shutil
import stat
import unittest
from pathlib import Path
from typing import Any

from harness import ClusterTest, until
from namespaces import run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster, prepare_machine
from probe_image import write_probe_image

# Like a vendor's hook, it finds the container's root through the state and the bundle.
FIND_ROOT = r"""bundle=$(sed 's/.*"bundle":"\([^"]*\)".*/\1/')
root=$(sed 's/.*"path":"\([^"]*\)".*/\1/' "$bundle/config.json")
"""


def setUpModule() -> None:
    if os.getuid() != 0 or not all(map(shutil.which, ("busybox", "skopeo", "newuidmap"))):
        raise unittest.SkipTest("needs root, busybox, skopeo and uidmap")
    if not os.path.isdir("/dev/net") or os.path.exists("/proc/driver/nvidia"):
        raise unittest.SkipTest("needs /dev/net, and a machine without NVIDIA's driver")
    files = GpuTest.files = Path(prepare_machine())  # /etc and /dev/net now belong to this test.
    GpuTest.image = write_probe_image(files / "image")
    # Tasks get the first, a copy of /dev/zero. The second is denied to them, so it has an unassigned number.
    for number, device in enumerate((os.makedev(1, 5), os.makedev(60, 0))):
        os.mknod(f"/dev/net/gpu{number}", stat.S_IFCHR, device)
        os.chmod(f"/dev/net/gpu{number}", 0o660)
    (files / "libgpu.so.1.2").write_text("driver\n")
    (files / "libgpu.so").symlink_to("libgpu.so.1.2")
    os.makedirs("/etc/cdi", exist_ok=True)
    write_specification()


def hook(stage: str, script: str, **more: Any) -> dict[str, Any]:
    return {"hookName": stage, "path": "/bin/sh", "args": ["sh", "-ec", script], **more}


def write_specification(**edits: Any) -> None:
    devices = [{"name": name, "containerEdits": {"deviceNodes": [{"path": f"/dev/net/gpu{n}"} for n in numbers]}}
               for name, numbers in (("all", "01"), ("0", "0"), ("1", "1"))]
    link = FIND_ROOT + 'test -z "$OF_TASK"; ln -s libgpu.so.1.2 $root/opt/$LINK; busybox mount -t tmpfs none $root/root'
    common = {"env": ["VENDOR=example"],
              "mounts": [{"hostPath": str(GpuTest.files / "libgpu.so"), "containerPath": "/opt/libgpu.so.1.2",
                          "options": ["ro", "bind"]}],
              "hooks": [hook("createContainer", link, env=["LINK=libgpu.so.1"])]}
    Path("/etc/cdi/example.json").write_text(json.dumps(
        {"cdiVersion": "0.7.0", "kind": "example.com/gpu", "devices": devices, "containerEdits": common | edits}))


class GpuTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")
    files: Path
    image: str

    def setUp(self) -> None:
        self.addCleanup(write_specification)

    def first_task(self, shell: str, **keys: Any) -> dict[str, Any]:
        file = self.files / "job.json"
        file.write_text(json.dumps({"name": "gpu", "image": self.image, "cpus": 0.5, "mem": 64, "resources": "gpus:1",
                                    "env": {"OF_TASK": "1"}, "shell": shell, **keys}))
        job = self.cluster("submit", str(file), check=True).stdout.strip()
        ended = until(lambda: [task for task in self.cluster.tasks(job)
                               if task["state"] not in ("waiting", "staging", "starting", "running")], 30, "it ends")
        self.cluster("kill", job)
        return ended[0]

    def words(self, shell: str, **keys: Any) -> list[str]:
        task = self.first_task(shell, **keys)
        logs = self.cluster("logs", task["id"])
        self.assertEqual(task["state"], "finished", (task, logs))
        return logs.stdout.split()

    def check_edits(self, **keys: Any) -> None:
        shell = ("cat /opt/libgpu.so.1; echo $VENDOR; ls /dev/net | wc -l; grep -c ' /root ' /proc/mounts; "
                 "test ! -e /etc/cdi && test ! -e /dev/shm/rootfs && grep -q 'libgpu.* ro,' /proc/mounts")
        self.assertEqual(self.words(shell, **keys), ["driver", "example", "1", "1"])


class RootAgentTest(GpuTest):
    def test_a_container_gets_its_device_and_the_driver(self) -> None:
        self.check_edits()
        self.check_edits(user="app", read_only=True, init=False)
        self.check_edits(host_users=True)
        self.check_edits(containers=[{"name": "first", "kind": "init", "image": self.image,
                                      "command": ["cat", "/opt/libgpu.so.1"]}])

    def test_a_container_without_a_gpu_gets_nothing(self) -> None:
        self.assertEqual(self.words("echo $VENDOR; ls /opt /dev/net; true", resources=""), [])

    def test_any_user_opens_a_device_that_needs_a_group(self) -> None:
        if os.statvfs(self.cluster.base).f_flag & os.ST_NODEV:
            self.skipTest("the agent's directory cannot hold devices")
        self.assertEqual(self.words("head -c 3 /dev/net/gpu? | wc -c", user="app"), ["3"])

    def test_hooks_run_at_their_stages(self) -> None:
        log = self.files / "stages"
        write_specification(hooks=[
            hook("poststop", f"cat >>{log}"), hook("poststart", f"cat >>{log}; false"),
            hook("startContainer", "echo start >>/owned"),
            hook("createContainer", FIND_ROOT + "echo container >>$root/owned"),
            hook("createRuntime", FIND_ROOT + "cat $root/opt/libgpu.so.1.2 >>$root/owned")])
        self.assertEqual(self.words("cat /owned"), ["driver", "container", "start"])
        until(lambda: "stopped" in log.read_text(), 10, "the last hook runs")
        self.assertEqual([json.loads(line)["status"] for line in log.read_text().splitlines()], ["running", "stopped"])

    def test_hooks_see_the_memory_limit_and_no_other_variable(self) -> None:
        write_specification(hooks=[hook("createRuntime", FIND_ROOT + "cat $bundle/config.json >>$root/owned")])
        config, = self.words("cat /owned", env={"NVIDIA_GPU_MEMORY_LIMIT": "512", "NVIDIA_VISIBLE_DEVICES": "all"})
        self.assertEqual(json.loads(config)["process"]["env"], ["NVIDIA_GPU_MEMORY_LIMIT=512"])

    def test_a_launch_says_what_is_wrong_with_the_specification(self) -> None:
        cases: dict[str, dict[str, Any]] = {
            "hook /bin/sh (exit code 3: no cache)": {"hooks": [hook("createContainer", "echo no cache; exit 3")]},
            "hook /bin/sh: Timer expired": {"hooks": [hook("createRuntime", "sleep 600", timeout=1)]},
            "names /opt/gone.so": {"mounts": [{"hostPath": "/opt/gone.so", "containerPath": "/gone.so"}]},
            "example.json:1: expected a list": {"env": "A=1"}}
        for message, edits in cases.items():
            write_specification(**edits)
            self.assertIn(message, self.first_task("true")["why"])


class RootlessAgentTest(GpuTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = UserCluster(OrdinaryUser(subordinate_ids=False), *cls.up)

    def test_hooks_can_mount_even_if_the_container_has_no_root(self) -> None:
        self.check_edits()
        self.check_edits(user="app")


if __name__ == "__main__":
    run_in_namespaces("--net")
