"""A team pulls from its own registry, and deploys several applications in its project."""
import json
import shutil
import unittest

import team_cluster
from harness import HAS_ADAPTERS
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

    def test_the_secret_of_the_default_project_serves_no_team(self) -> None:
        image, digest = self.registry.image, self.registry.push("payroll")
        self.registry.login = "b3BzOnB3"
        logins = json.dumps({"auths": {self.host: {"auth": self.registry.login}}})
        self.admin("secrets", "set", "cluster/registry-auth", input=logins)
        self.addCleanup(self.admin, "secrets", "remove", "cluster/registry-auth")
        run = ("run", "--cpus", "0.05", "--mem", "32", "--image")
        self.admin(*run, f"{image}@{digest}", "--", "/bin/sleep", "0")
        self.assertIn("cannot pull", self.alice.refused(*run, f"{image}@{digest}", "--", "/bin/sleep", "0"))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the importers")
    def test_members_deploy_several_compose_files_from_their_own_checkouts(self):
        self.registry.push("public")
        self.registry.login = ""
        dora = self.invite("dora", "developer", "--project", "shop")

        def checkout(user, folder, service, **more):
            file = user.home / folder / "compose.yaml"
            file.parent.mkdir()
            settings = {"image": self.registry.image, "command": ["/bin/sleep", "600"], "stop_signal": "SIGKILL"}
            file.write_text(json.dumps({"services": {service: settings}} | more))
            return file

        self.assertNotIn("projects remove", self.alice("deploy", checkout(self.alice, "store", "web")).stderr)
        self.assertIn("application store of", dora("deploy", checkout(dora, "copy", "web")).stderr)
        wiki = checkout(dora, "docs", "pages", name="wiki")
        self.assertIn("deployed in project shop", dora("deploy", "--remove-orphans", wiki).stderr)
        self.assertIn("--name store", dora.refused("deploy", checkout(dora, "other", "web", name="staging")))
        dora("deploy", "--remove", wiki)

        self.assertEqual([row["name"] for row in dora.json("services")], ["shop~web"])


if __name__ == "__main__":
    team_cluster.main()
