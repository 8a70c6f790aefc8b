"""An emulated machine with Debian 13, systemd and cgroup v2. It has no network, and gets scripts over a serial port."""
from __future__ import annotations

import base64
import pathlib
import platform
import shutil
import socket
import subprocess

import debian_root
import installation
import steps
from local_mesos import Failure, until

PACKAGES = """linux-image-cloud-amd64 tiny-initramfs systemd-sysv udev dbus dbus-user-session libpam-systemd kmod procps
apparmor openssh-server openssh-client busybox-static""".split()
# Agents get no more than on a provisioned machine.
PACKAGES += subprocess.check_output([pathlib.Path(__file__).resolve().parents[1] / "runtime-packages", "--list"],
                                    text=True).split()
# Each request is a line with a script, and each response a line with its exit code and output, in base64.
SERVER = """#!/bin/bash
exec 3<>/dev/virtio-ports/scripts || exit
while read -r script <&3; do
  output=$(mktemp -p /run)
  bash -e -c "$(base64 -d <<<"$script")" >"$output" 2>"$output.errors" </dev/null 3>&-
  code=$?
  [ $code = 0 ] || cat "$output.errors" >>"$output"
  echo "$code $(base64 -w0 "$output")" >&3
done
"""
UNIT = """[Unit]
After=systemd-user-sessions.service ssh.service
StartLimitIntervalSec=0
[Service]
ExecStart=/bin/bash /usr/local/bin/scripts
User=root
WorkingDirectory=/root
Restart=always
RestartSec=1
KillMode=process
[Install]
WantedBy=multi-user.target
"""
CONFIGURE = """
echo guest >/etc/hostname; echo '127.0.0.1 localhost guest' >/etc/hosts; : >/etc/resolv.conf
systemctl enable scripts
systemctl disable haproxy apparmor
systemctl mask apt-daily.timer apt-daily-upgrade.timer serial-getty@ttyS0 getty@tty1 getty-static ldconfig
useradd --create-home --shell /bin/bash --password '*' alice
mkdir -p ~/.ssh
ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
install -D -m 644 ~/.ssh/id_ed25519.pub ~alice/.ssh/authorized_keys
echo "localhost $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >~/.ssh/known_hosts
apt-get clean
"""


class Guest:
    def __init__(self, directory: pathlib.Path) -> None:
        if platform.machine() != "x86_64":
            raise installation.Missing("the guest is an x86-64 machine")
        installation.require(**{"qemu-system-x86_64": "qemu-system-x86", "mke2fs": "e2fsprogs"})
        self.directory = directory
        self.process: subprocess.Popen[bytes] | None = None
        self.port = socket.socket(socket.AF_UNIX)

    def install(self, cache: installation.Cache, files: pathlib.Path, packages: tuple[str, ...] = (),
                configure: str = "") -> None:
        """Makes its disk, with `files` in /srv, further packages, and what the script `configure` changes."""
        root = debian_root.DebianRoot(cache, "trixie", self.directory / "root")
        root.install(*PACKAGES, *packages)
        (root.path / "usr/local/bin/scripts").write_text(SERVER)
        (root.path / "etc/systemd/system/scripts.service").write_text(UNIT)
        root.run("configuring the guest", CONFIGURE + configure)
        shutil.copytree(files, root.path / "srv", dirs_exist_ok=True)
        shutil.copy(next(root.path.glob("boot/vmlinuz-*")), self.directory / "kernel")
        steps.run("making its disk", "mke2fs", "-q", "-t", "ext4", "-d", root.path, self.directory / "disk", "6G")

    def boot(self) -> None:
        # The kernel has NVMe and ext4 built in, so it needs no initrd.
        options = """-accel tcg -cpu Nehalem -m 2048 -display none -nic none -no-reboot -kernel kernel
            -drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device nvme,drive=disk,serial=1
            -device virtio-serial -chardev socket,id=port,path=port,server=on,wait=off
            -device virtserialport,chardev=port,name=scripts -serial file:console"""
        kernel = "root=/dev/nvme0n1 rw console=ttyS0 no_timer_check mitigations=off panic=-1 loglevel=4"
        self.process = subprocess.Popen(["qemu-system-x86_64", *options.split(), "-append", kernel], cwd=self.directory)
        self.port.close()
        self.port = socket.socket(socket.AF_UNIX)
        until(lambda: self.port.connect_ex(str(self.directory / "port")) == 0, 60, "qemu listens")
        self.port.settimeout(900)
        self.run("true")

    def run(self, script: str) -> str:
        """Runs a script as root, outside of any login session. Each of its commands must succeed."""
        self.port.sendall(base64.b64encode(script.encode()) + b"\n")
        with self.port.makefile("rb") as stream:
            code, _, encoded = stream.readline().partition(b" ")
        output = base64.b64decode(encoded).decode(errors="replace").strip()
        if code != b"0":
            raise Failure(f"in the guest: {script}\n{output}")
        return output

    def wait_for(self, condition: str) -> None:
        self.run(f"until {{ {condition}; }} >/run/condition 2>&1; do\n"
                 "  [ $SECONDS -lt 240 ] || { cat /run/condition; exit 1; }; sleep 2\ndone")

    def reboot(self) -> None:
        assert self.process is not None
        self.run("systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
        try:
            self.process.wait(300)
        except subprocess.TimeoutExpired:
            console = (self.directory / "console").read_text(errors="replace")
            raise Failure(f"the shutdown hangs:\n{console[-3000:]}") from None
        self.boot()

    def cut_power(self) -> None:
        """The guest loses its page cache."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
