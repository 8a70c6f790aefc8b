"""Runs the same probes here and under podman with runc, as root and as an ordinary user.

Every observation must be equal, unless `podman_differences.py` lists it with both values and a
reason. An entry there that no longer applies fails too.
"""
import json
import os
import re
import shutil
import socket
import stat
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import HAS_ADAPTERS, Cluster, until
from namespaces import run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster, prepare_machine
from podman import Podman
from podman_differences import DIFFERENCES
from probe_image import write_probe_image

PROGRAMS = ("podman", "runc", "tini-static", "busybox", "skopeo", "newuidmap", "slirp4netns", "nft", "cc")
DEVICES = ["/dev/net/cards/a:/dev/renamed", "/dev/net/cards:/dev/cards"]
# A service of a Compose file, and the same as options of `podman run`.
SCENARIOS = {
    "plain": ({"mem_limit": "64m", "cpus": 0.4}, "--memory 64m --cpus 0.4"),
    "user": ({"user": "app", "group_add": ["video", "1234"], "tty": True, "hostname": "given",
              "sysctls": {"net.core.somaxconn": 777}, "dns_opt": ["attempts:3"],
              "extra_hosts": ["twice:192.0.2.1", "twice:2001:db8::1"]},
             "--user app --group-add video --group-add 1234 --tty --hostname given --sysctl net.core.somaxconn=777 "
             "--dns-option attempts:3 --add-host twice:192.0.2.1 --add-host twice:2001:db8::1"),
    "init": ({"init": True, "tty": True}, "--init --tty"),
    "locked": ({"user": "999:998", "read_only": True, "cap_drop": ["ALL"], "security_opt": ["no-new-privileges"]},
               "--user 999:998 --read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges"),
    "host": ({"network_mode": "host", "cap_add": ["SYS_NICE"], "devices": DEVICES},
             "--network host --cap-add SYS_NICE --device " + " --device ".join(DEVICES)),
}
EXITS = {"code": ["sh", "-c", "exit 42"],
         "unhandled_signal": ["sh", "-c", "kill -TERM $$; kill -KILL $$; exit 3"],
         "fatal_signal": ["sh", "-c", "ulimit -c 0; ulimit -s 128; f() { f; }; f"],
         "orphan": ["sh", "-c", "sleep 1000 & exit 4"],
         "no_program": ["/missing"],
         "not_executable": ["/etc/passwd"]}
CALL_SCENARIOS = {"calls": (), "admin_calls": ("SYS_ADMIN",)}  # The capabilities to add.


def setUpModule():
    if os.getuid() != 0 or not HAS_ADAPTERS or not all(map(shutil.which, PROGRAMS)):
        raise unittest.SkipTest(f"needs root, the adapters and {', '.join(PROGRAMS)}")


def observe(logs, execute, stop):
    """Returns the observations in one container by their names."""
    until(lambda: "ready=yes" in logs(), 30, "the probes have run")
    text = execute("/probe", "exec") + execute("/probe", "later")
    until(lambda: "hangup=" in logs(), 10, "PID 1 gets SIGHUP")
    stop()
    return observations_in(text + logs())


def observations_in(text):
    lines = (line.partition("=") for line in text.splitlines())
    return {name: " ".join(value.split()) for name, equals, value in lines if equals}


def system_calls():
    """Returns NAME=NUMBER for the calls in the kernel's headers."""
    macros = subprocess.check_output(["cc", "-E", "-dM", "-"], input="#include <asm/unistd.h>", text=True)
    # Sockets are probed by family, and no filter sees the calls of uprobes. The others are no calls.
    omitted = ("socket", "uprobe", "uretprobe", "syscalls", "arch_specific_syscall")
    return [f"{name}={number}" for name, number in re.findall(r"#define __NR(?:3264)?_(\w+) (\d+)", macros)
            if name not in omitted]


class ParityTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.files = Path(prepare_machine())
        probe = cls.files / "call_probe"
        subprocess.run(["cc", "-pthread", "-o", probe, Path(__file__).with_name("call_probe.c")], check=True)
        cls.probe_calls = ["/bin/call_probe", *system_calls()]
        cls.image = write_probe_image(cls.files / "image", probe)
        os.mkdir("/dev/net/cards")  # /dev/net belongs to this test.
        os.mknod("/dev/net/cards/a", stat.S_IFCHR, os.makedev(1, 5))
        os.chmod("/dev/net/cards/a", 0o660)

    def observe_podman(self, user):
        podman = Podman(user)
        self.addCleanup(podman.remove)
        image = podman.pull(self.image)

        def scenario(name):
            # The user has no delegated cgroup.
            options = [] if user and name == "plain" else SCENARIOS[name][1].split()
            podman("run", "--detach", "--name", name, "--env", f"MACHINE={socket.gethostname()}",
                   "--env", "LOW_PORT=81", *options, image)
            return observe(lambda: podman("logs", name).stdout, lambda *run: podman("exec", name, *run).stdout,
                           lambda: podman("stop", name))

        seen = {name: scenario(name) for name in SCENARIOS}
        seen["exit"] = {name: str(podman("run", "--network", "none", image, *run, check=False).returncode)
                        for name, run in EXITS.items()}
        for name, added in CALL_SCENARIOS.items():
            options = [f"--cap-add={one}" for one in added]
            seen[name] = observations_in(podman("run", "--network", "none", *options, image, *self.probe_calls).stdout)
        return seen

    def observe_cluster(self, user):
        size = ("--masters", "1", "--agents", "1")
        cluster = UserCluster(user, *size) if user else Cluster(*size)
        self.addCleanup(cluster.remove)
        common = {"image": self.image, "restart": "always",
                  "environment": {"MACHINE": socket.gethostname(), "LOW_PORT": "82"}}
        file = self.files / "compose.yaml"
        file.write_text(json.dumps({"services": {name: common | own for name, (own, _) in SCENARIOS.items()}}))
        cluster("deploy", "--project", "probes", str(file), check=True)

        def scenario(name):
            service = "probes~" + name
            task = cluster.running(service)[0]["id"]
            return observe(lambda: cluster("logs", task).stdout,
                           lambda *run: cluster("exec", task, "--", *run, check=True).stdout,
                           lambda: cluster("kill", "--wait", service, check=True))

        seen = {name: scenario(name) for name in SCENARIOS}
        seen["exit"] = {name: str(cluster("run", "--image", self.image, "--set", "init=false", "--", *run).returncode)
                        for name, run in EXITS.items()}
        for name, added in CALL_SCENARIOS.items():
            seen[name] = observations_in(cluster("run", "--image", self.image, "--set", f"add_capabilities={json.dumps(added)}",
                                                 "--", *self.probe_calls, check=True).stdout)
        return seen

    def compare(self, mode, user):
        with ThreadPoolExecutor() as pool:
            reference = pool.submit(self.observe_podman, user)
            ours, theirs = self.observe_cluster(user), reference.result()
        listed = [one for one in DIFFERENCES if mode in one.modes]
        unexplained, used = [], set()
        for scenario, seen in ours.items():
            for name in sorted(seen.keys() | theirs[scenario].keys()):
                here, there = seen.get(name), theirs[scenario].get(name)
                if here == there:
                    continue
                reasons = {one for one in listed if one.explains(scenario, name, here, there)}
                used |= reasons
                if not reasons:
                    unexplained.append(f"{scenario} {name}: {here!r} here, {there!r} under podman")
        stale = [f"stale: {one}" for one in listed if one not in used and not one.varies]
        if unexplained or stale:
            self.fail("\n".join(["", *unexplained, *stale]))
        # A probe that fails under both runtimes would compare nothing.
        self.check_successes(ours["plain"], "pid_1", "one_name", "own_interfaces", "adjtimex", "chmod_output",
                             "write:hosts", "write:resolv.conf", "output_of_pid_1", "exec:child_survives")
        self.check_successes(ours["user"], "given_name", "dns_option", "controlling_terminal", "ping_socket")
        self.assertEqual([ours["plain"][name] for name in ("chown", "su", "stopped")],
                         ["70:71 70:71", "999", "by USR1"])
        self.assertEqual((ours["user"]["setuid"], ours["user"]["groups"]), ("999 0 0 0", "44 50 998 1234"))
        for name, expected in {"call:name_to_handle_at": ["allowed", "allowed"], "call:perf_event_open": ["refused", "allowed"],
                               "family:2": ["allowed", "allowed"], "family:38": ["refused", "refused"],
                               "family:40": ["refused", "refused"]}.items():
            self.assertEqual([ours[scenario][name] for scenario in CALL_SCENARIOS], expected, name)
        return ours

    def check_successes(self, seen, *names):
        self.assertEqual({name: seen.get(name) for name in names}, dict.fromkeys(names, "yes"))

    def test_as_root(self):
        seen = self.compare("root", None)
        self.check_successes(seen["plain"], "memory_limit", "cpu_limit")
        self.check_successes(seen["host"], "low_port", "raw_socket", "open_devices", "priority", "machine_name")

    def test_as_ordinary_user(self):
        self.compare("rootless", OrdinaryUser())


if __name__ == "__main__":
    run_in_namespaces("--net")
