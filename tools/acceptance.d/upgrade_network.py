"""The part of the upgrade that needs root: tasks of the release on its bridge."""
from __future__ import annotations

import ctypes
import json
import os
import shutil
import socket
import subprocess

from local_mesos import Operator, until
from upgrade_workload import CLIENT, SECRET, WEB, Workload, expect

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
SERVICE = "web-bridge"


def enter_own_network() -> bool:
    """Moves this process to a network whose firewall it may flush. Returns False if it cannot."""
    has_programs = shutil.which("nft") and shutil.which("iptables") and os.path.exists("/usr/lib/cni/bridge")
    if not has_programs or ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        print("private networks are not tested: they need root, nftables, iptables and containernetworking-plugins")
        return False
    for command in ("mount --make-rprivate /", "mount --mkdir -t tmpfs tmpfs /var/lib/cni", "ip link set lo up"):
        subprocess.run(command.split(), check=True)
    return True


def add_server(cli: Operator, workload: Workload, name: str, mode: str) -> None:
    text = WEB.replace('"host"', f'"{mode}"').replace("os.environ['PORT_HTTP']", "8642")
    cli.run("deploy", "--wait", workload.job_file(name, text))


def add_client(cli: Operator, workload: Workload, mode: str, service: str) -> None:
    name = f"client-{len(workload.clients)}"
    cli.run("deploy", "--wait", workload.job_file(name, f"""
        kind = "service"
        command = {json.dumps(["python3", "-c", CLIENT.replace("'web'", repr(service))])}
        network = {{ mode = "{mode}", names = true }}
        {SECRET}"""))
    until(lambda: "ok\n" in cli.run("logs", name), 60, f"{name} reaches {service}")
    workload.clients.append(name)


def start(cli: Operator, workload: Workload) -> None:
    add_server(cli, workload, SERVICE, "bridge")
    for mode, service in (("bridge", SERVICE), ("bridge", "web"), ("host", SERVICE)):
        add_client(cli, workload, mode, service)


def add_task_network(cli: Operator, workload: Workload) -> None:
    """Old tasks and tasks with an address reach each other."""
    old_client = workload.clients[-2]
    add_server(cli, workload, "addressed", "cluster")
    add_client(cli, workload, "cluster", SERVICE)
    script = "import socket; print(socket.create_connection(('addressed', 8642), 20).recv(100).decode())"
    expect(cli.run("exec", old_client, "--", "python3", "-c", script).strip(), workload.token, "the new service's response")


def reload_firewall(cli: Operator, workload: Workload) -> None:
    """New agents restore the port mappings of old tasks."""
    def answers(port: int) -> bool:
        try:
            with socket.create_connection(("127.0.0.1", port), 2) as server:
                return server.recv(100).decode() == workload.token
        except OSError:
            return False

    ports = [instance["ports"][0]["port"] for instance in cli.rows("instances", SERVICE)]
    expect([answers(port) for port in ports], [True, True], "the mapped ports")
    subprocess.run(["nft", "flush", "ruleset"], check=True)
    until(lambda: all(map(answers, ports)), 10, "the mapped ports are restored")
    cli.run("kill", SERVICE)
    print("old tasks on the bridge are reachable after a firewall reload")
