"""The size limits are options of the masters, and bind users and the autoscaler alike."""
import subprocess
import unittest

from harness import ClusterTest, until

GROWING = """name = "web"
kind = "service"
shell = "exec sleep 600"
scaling = { interval = "1s", rules = [{ metric = "memory", target = 0.0001 }] }
"""
REFUSAL = "limit for service instances is 1"


class SizeLimitsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")
    master: subprocess.Popen[bytes] | None = None

    def restart(self, *options: str) -> None:
        if self.master is None:
            self.cluster.kill("master-1")  # Knows only the process that `cluster up` started.
        else:
            self.master.kill()
            self.master.wait()
        self.master = self.cluster.start("master-1", *options)

    def test_a_limit_outlives_the_master_until_it_is_raised(self) -> None:
        self.restart("--max-instances", "1")
        self.cluster("deploy", "--wait", "-", input=GROWING, check=True)
        until(lambda: REFUSAL in self.cluster("scaling", "web").stdout, 60, "the autoscaler says why it waits")

        self.restart()
        refused = self.cluster("scale", "web", "2")
        self.assertNotEqual(0, refused.returncode)
        self.assertIn(REFUSAL, refused.stderr)

        self.restart("--max-instances", "10")
        until(lambda: self.cluster("scale", "web", "2").returncode == 0, 60, "the service may grow")


if __name__ == "__main__":
    unittest.main()
