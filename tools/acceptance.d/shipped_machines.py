"""Bare machines as the manual leaves them: with only its ports open, and only the programs of the shipped packages.

Use them only in private network and mount namespaces.
"""
from __future__ import annotations

import os
import pathlib
import re
import stat
import subprocess
import typing

import bare_machines
import steps

PROGRAM_FOLDERS = ("/usr/bin", "/usr/sbin")


def manual_ports(protocol: str) -> list[int]:
    """Returns the "TCP" or "UDP" ports that the tutorial asks for."""
    text = (steps.ROOT / "docs/start/tutorial-machines.md").read_text()
    lists = re.findall(rf"{protocol}\s+ports?((?:[\s,]|and|\d)+)", text)
    return [int(port) for port in re.findall(r"\d+", " ".join(lists))]


def installed_packages(wanted: typing.Iterable[str]) -> set[str]:
    """Returns Debian's base system and these packages, with their dependencies, as far as this machine has them."""
    rows = subprocess.check_output(
        ["dpkg-query", "-Wf", r"${Package}\t${Priority}\t${Pre-Depends},${Depends}\n"], text=True)
    table = {name: rest for name, *rest in (row.split("\t") for row in rows.splitlines())}
    waiting = [*wanted, *(name for name, (priority, _) in table.items() if priority in ("required", "important"))]
    found: set[str] = set()
    while waiting:
        name = waiting.pop()
        if name in found or name not in table:
            continue
        found.add(name)
        for choices in table[name][1].split(","):
            waiting += [one for one in re.findall(r"(?:^|\|)\s*([^\s:]+)", choices) if one in table][:1]
    return found


def make_mask(mask: pathlib.Path, packages: set[str]) -> None:
    """Makes layers for an overlay that hide the programs of all other packages."""
    listed = subprocess.check_output(["dpkg-query", "-L", *packages], text=True).splitlines()
    kept = {os.path.realpath(path) for path in listed if "bin/" in path}
    for folder in PROGRAM_FOLDERS:
        os.makedirs(f"{mask}{folder}")
        for program in pathlib.Path(folder).iterdir():
            if os.path.realpath(program) not in kept:
                os.mknod(f"{mask}{program}", stat.S_IFCHR)


class ShippedNetwork(bare_machines.Network):
    """`ports` are the application's TCP ports, and `packages` those that the manual names for optional features."""

    def __init__(self, directory: pathlib.Path, program: pathlib.Path, ports: typing.Iterable[int] = (),
                 packages: typing.Iterable[str] = ()) -> None:
        super().__init__(directory, program)
        self.ports = {"tcp": [*manual_ports("TCP"), *ports], "udp": manual_ports("UDP")}
        self.mask = directory / "mask"
        shipped = subprocess.check_output([steps.ROOT / "tools/runtime-packages", "--list"], text=True).split()
        make_mask(self.mask, installed_packages([*shipped, *packages, "procps"]))

    def __missing__(self, name: str) -> bare_machines.Machine:
        machine = super().__missing__(name)
        for folder in PROGRAM_FOLDERS:
            machine.run(f"mount -t overlay -o lowerdir={self.mask}{folder}:{folder} overlay {folder}")
        accepted = "".join(f"{kind} dport {port} accept; " for kind, ports in self.ports.items() for port in ports)
        # Like a cloud's security group, it filters before any address is translated.
        machine.run(f"""mount -t tmpfs tmpfs /usr/local
            nft 'table inet site {{ chain inbound {{ type filter hook prerouting priority -150;
                 iifname != "eth0" accept; ct state established,related accept; {accepted}drop; }}; }}'""")
        return machine
