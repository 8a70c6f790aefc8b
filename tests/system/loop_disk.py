"""An ext4 file system on a loop device, which can hang or lose its power. It needs a mount namespace."""
import contextlib
import fcntl
import os
import subprocess
import sys
import unittest
from collections.abc import Iterator

from harness import until
from namespaces import command

FS_IOC_SHUTDOWN = 0x8004587D
WITHOUT_FLUSH = 2


class LoopDisk:
    def __init__(self, test: unittest.TestCase, path: str) -> None:
        """Mounts a new file system at `path`, or skips the test. The caller unmounts it."""
        self.path = path
        self.image = path + ".image"
        os.makedirs(path, exist_ok=True)
        with open(self.image, "wb") as image:
            image.truncate(1 << 30)
        test.addCleanup(os.unlink, self.image)
        try:
            command("mkfs.ext4", "-qF", self.image)
            command("mount", "-o", "loop", self.image, path)
        except (AssertionError, FileNotFoundError) as error:
            test.skipTest(f"this machine has no loop disk with ext4: {error}")

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Every write hangs meanwhile. Another process thaws the disk, even if this one is killed."""
        with subprocess.Popen(["sh", "-c", 'read -r _; fsfreeze --unfreeze "$0"', self.path],
                              stdin=subprocess.PIPE, start_new_session=True):
            command("fsfreeze", "--freeze", self.path)
            yield

    def power_off(self) -> None:
        """What was not synced is lost, and every later operation fails with EIO."""
        disk = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(disk, FS_IOC_SHUTDOWN, WITHOUT_FLUSH.to_bytes(4, sys.byteorder))
        os.close(disk)

    def mount_again(self) -> None:
        until(lambda: subprocess.run(["umount", self.path], capture_output=True, check=False).returncode == 0, 20,
              "the disk is unused")
        command("mount", "-o", "loop", self.image, self.path)
