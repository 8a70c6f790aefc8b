"""Runs three copies of a `deploy` example without the program `cluster`, and kills the leading one."""
import contextlib
import os
import queue
import shutil
import sys
import tempfile

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [os.path.join(TESTS, "examples"), os.path.join(TESTS, "system")]
from copies import DEADLINE, Copy  # pylint: disable=wrong-import-position
from harness import free_ports  # pylint: disable=wrong-import-position


def steps_of(copy):
    """Returns what the copy prints until it is done, without its role."""
    return [line.removeprefix("leader: ").removeprefix("follower: ") for line in iter(copy.next, "done")]


def check_deploy_example(test, *command):
    """`command` may begin with variables, as for env(1)."""
    path = "/usr/bin:/usr/sbin"
    if shutil.which("cluster", path=path):
        test.skipTest("this system has a program named cluster")
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    secret = "CLUSTER_SECRET=" + os.environ["CLUSTER_SECRET"]
    lines = queue.Queue()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder, contextlib.ExitStack() as cleanup:
        def start(own):
            copy = Copy(own, ["env", "-i", f"PATH={path}", secret, *command, own, ",".join(addresses)], folder, lines)
            cleanup.callback(copy.kill)
            return copy

        copies = {address: start(address) for address in addresses}
        line = ""
        while line != "leader: deploying version 2":
            leader, line = lines.get(timeout=DEADLINE)
        copies.pop(leader).kill()

        first, second = (steps_of(copy) for copy in copies.values())
        test.assertEqual(["deploying version 1", "deploying version 2", "5 instances ready"], first[:-1])
        test.assertRegex(first[-1], r"^report of report\S+$")
        test.assertEqual(first, second)
        # The killed copy repeats all steps, and gets the same versions and the same run.
        copies[leader] = start(leader)
        test.assertEqual(first, steps_of(copies[leader]))
        for copy in copies.values():
            copy.type("")
        test.assertEqual([0, 0, 0], [copy.end() for copy in copies.values()])
