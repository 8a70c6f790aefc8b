"""Moves a bare machine far away from the others, also on kernels without netem.

Two TAP devices replace its cable, and threads pass their frames on after a delay. So TCP sees the real round trip.
"""
from __future__ import annotations

import contextlib
import fcntl
import os
import queue
import struct
import threading
import time

from bare_machines import Machine
from machines import address, ip

TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
TAP_WITH_OFFLOAD_HEADER = 0x5002  # IFF_TAP, IFF_NO_PI and IFF_VNET_HDR.
CHECKSUMS_AND_SEGMENTATION = 0x3  # A frame then has up to 64 KiB, which Python keeps up with.


def open_tap(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITH_OFFLOAD_HEADER))
    fcntl.ioctl(device, TUNSETOFFLOAD, CHECKSUMS_AND_SEGMENTATION)
    ip("link", "set", name, "txqueuelen", "10000")
    return device


def carry(source: int, target: int, seconds: float) -> None:
    frames: queue.SimpleQueue[tuple[bytes, float]] = queue.SimpleQueue()

    def receive() -> None:
        with contextlib.suppress(OSError):  # The machine is off.
            while True:
                frames.put((os.read(source, 1 << 17), time.monotonic() + seconds))

    def deliver() -> None:
        while True:
            frame, due = frames.get()
            if (early := due - time.monotonic()) > 0:
                time.sleep(early)
            with contextlib.suppress(OSError):
                os.write(target, frame)

    for work in (receive, deliver):
        threading.Thread(target=work, daemon=True).start()


def move_away(machine: Machine, round_trip_seconds: float) -> None:
    """Call it before the machine has used its network."""
    name = f"far-{machine.power.pid}"
    near, far = open_tap(name), open_tap("far")
    machine.run("ip link delete eth0")
    ip("link", "set", "far", "netns", str(machine.power.pid), "name", "eth0")
    ip("link", "set", name, "master", "bridge0", "up")
    machine.run(f"ip link set eth0 up; ip address add {machine.address}/24 dev eth0\n"
                f"ip route add default via {address(254)}")
    carry(near, far, round_trip_seconds / 2)
    carry(far, near, round_trip_seconds / 2)
