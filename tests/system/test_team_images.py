"""A team pulls from its own registry, and no other team gets its images."""
import json
import shutil
import unittest

import team_cluster
from test_image_pins import SCRIPT, Registry


@unittest.skipUnless(shutil.which("skopeo"), "skopeo is not installed")
class TeamImages(team_cluster.TeamTest):
    @classmethod
    def prepare(cls):
        cls.registry = Registry()
        cls.addClassCleanup(cls.registry.server_close)
        cls.addClassCleanup(cls.registry.shutdown)
        cls.host = cls.registry.image.partition("/")[0]
        cls.create_options = ("--registry", cls.host)

    def test_the_secret_of_a_project_serves_only_its_own_pulls(self):
        image, digest = self.registry.image, self.registry.push("private")
        self.registry.login = "YWxpY2U6c2VjcmV0"
        store = ("secrets", "set", "cluster/registry-auth")

        def log_in(user, auth):
            user(*store, input=json.dumps({"auths": {self.host: {"auth": auth}}}))

        def run(name):
            return ("run", "--cpus", "0.05", "--mem", "32", "--image", name, "--", "/bin/sleep", "0")

        self.assertIn("skopeo login", self.bob.refused(*store, input="{}"))
        log_in(self.bob, self.registry.login)
        self.bob("deploy", "--wait", "-", input=f"""name = "web"\nkind = "service"\nimage = "{image}"
            shell = "{SCRIPT}"\nkill_grace = "0s"\ndeployment.healthy_for = "0s"\n""")
        self.assertIn(digest, self.bob.json("versions", "web")[0]["images"])

        self.assertIn("cluster/registry-auth", self.alice.refused(*run(f"{image}@{digest}")))
        log_in(self.alice, "YWxpY2U6b2xk")
        self.assertIn("shop~cluster/registry-auth", self.alice.refused(*run(image)))
        self.bob(*run(image))


if __name__ == "__main__":
    team_cluster.main()
