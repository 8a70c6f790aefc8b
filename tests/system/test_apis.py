"""The optional APIs: their ports, their callers' permissions, and the API of DC/OS."""
import json
import pathlib
import socket
import ssl
import unittest

from harness import HAS_ADAPTERS, STRANGER, Cluster, program, until
from optional_apis import enable_api

APP = '{"id": "{{service.name}}", "cmd": "echo {{resource.word}}; exec sleep 1000", "cpus": 0.01, "mem": 16}'


class ApisCase(unittest.TestCase):
    def start(self, masters):
        cluster = Cluster("--masters", masters, "--agents", "1")
        self.addCleanup(cluster.remove)
        return cluster

    def expect(self, status, response):
        self.assertEqual(response[0], status, response[1])
        return response[1]


@unittest.skipIf(HAS_ADAPTERS, "this build has the APIs")
class WithoutAdaptersTest(ApisCase):
    def test_enabling_names_the_build_option(self):
        self.assertIn("CLUSTER_ADAPTERS", self.start("1")("apis", "enable", "docker").stderr)


@unittest.skipUnless(HAS_ADAPTERS, "this build has no optional APIs")
class ApisTest(ApisCase):
    def test_packages_and_records_survive_the_loss_of_each_master(self):
        cluster = self.start("3")
        self.assertEqual([api["is_enabled"] for api in cluster.json("apis")], [False] * 3)
        for release in (2, 10):
            folder = pathlib.Path(cluster.base, f"repo/packages/H/hello/{release}")
            folder.mkdir(parents=True)
            (folder / "package.json").write_text(json.dumps({"name": "hello", "version": f"v{release}"}))
            (folder / "resource.json").write_text('{"word": "greetings"}')
            (folder / "marathon.json.mustache").write_text(APP)
        dcos = enable_api(cluster, "dcos", "--packages", cluster.base + "/repo")
        docker = enable_api(cluster, "docker")
        self.assertEqual(cluster("apis", "enable", "docker").stdout,
                         f"export DOCKER_HOST=tcp://127.0.0.1:{docker.port}\n")
        hello = {"packageName": "hello", "options": {"service": {"name": "hi"}}}
        self.assertEqual(self.expect(200, dcos.request("POST", "/package/install", hello))["packageVersion"], "v10")
        self.expect(409, dcos.request("POST", "/package/install", hello))
        until(lambda: "greetings" in cluster("logs", "hi").stdout, 20, "the package runs")
        self.expect(201, docker.request("POST", "/volumes/create", {"Name": "kept"}))

        for master in ("master-1", "master-2", "master-3"):
            cluster.kill(master)
            dcos.wait()
            docker.wait()
            self.expect(200, dcos.request("GET", "/service/marathon/v2/apps/hi"))
            self.expect(200, docker.request("GET", "/volumes/kept"))
            cluster.up()

        [package] = self.expect(200, dcos.request("POST", "/package/list", {}))["packages"]
        self.assertEqual(package["appId"], "/hi")
        self.expect(200, dcos.request("POST", "/package/uninstall", {"packageName": "hello"}))
        self.assertEqual(cluster.json("services"), [])
        cluster("apis", "disable", "dcos", check=True)
        self.assertFalse(dcos.is_open())

    def test_a_taken_port_is_reported_and_avoided(self):
        cluster = self.start("1")
        docker, dcos = enable_api(cluster, "docker"), enable_api(cluster, "dcos")
        self.assertIn("cannot listen", cluster("apis", "enable", "--port", str(dcos.port), "docker").stderr)
        self.expect(200, docker.request("GET", "/_ping"))
        self.assertIn("did not exist", cluster("apis", "enable", "--packages", cluster.base + "/none", "dcos").stderr)
        cluster("down", "--keep", check=True)
        with socket.create_server(("127.0.0.1", docker.port)):
            cluster.up()
            self.assertIn("cannot listen", cluster("apis").stderr)
            self.assertGreater(cluster.json("apis", "enable", "docker")["port"], docker.port)

    def test_a_new_project_inherits_no_records(self):
        cluster = self.start("1")
        cluster("projects", "create", "shop", check=True)
        path = "/projects/shop/volumes/"
        self.expect(201, enable_api(cluster, "docker").request("POST", path + "create", {"Name": "data"}))
        cluster("apis", "disable", "docker", check=True)  # This prevents the cleanup.
        cluster("projects", "remove", "--volumes", "shop", check=True)
        cluster("projects", "create", "shop", check=True)
        self.expect(404, enable_api(cluster, "docker").request("GET", path + "data"))

    def test_callers_have_only_their_own_permissions_and_records(self):
        cluster = self.start("1")
        docker, dcos = enable_api(cluster, "docker"), enable_api(cluster, "dcos")
        for headers in ({"Origin": "http://other.example"}, {"Host": "other.example"}):
            self.expect(403, docker.request("GET", "/volumes", headers=headers))
        cluster("rights", "grant", "local", "admin", check=True)
        for team in ("shop", "blog"):
            cluster("projects", "create", "--role", team, team, check=True)
            cluster("rights", "grant", team, "developer", "--role", team, check=True)
        cluster("rights", "grant", "reader", "view", "keys", check=True)
        shop, blog, reader = (cluster("tokens", "make", name, check=True).stdout.strip()
                              for name in ("shop", "blog", "reader"))

        self.expect(201, docker.request("POST", "/volumes/create", {"Name": "data"}, shop))
        self.expect(404, docker.request("GET", "/volumes/data", token=blog))
        for token, status in (("", 401), ("for:local@here", 401), (blog, 403), (reader, 200)):
            self.expect(status, docker.request("GET", "/projects/shop/volumes/data", token=token, headers=STRANGER))
        self.expect(403, docker.request("POST", "/volumes/create", {"Name": "x2"}, reader, {"Cluster-Project": "shop"}))
        forged = program("kv", "put", "--dir", cluster.directory, "--token", reader,
                         "--namespace", "cluster.apis/docker/shop/shop", "a", "b")
        self.assertIn('lacks the right "permissions"', forged.stderr)

        for path in ("/pkgpanda/active.buildinfo.full.json", "/mesos/state", "/package/search"):
            self.expect(401, dcos.request("GET", path, headers=STRANGER))
        self.expect(401, dcos.request("POST", "/acs/api/v1/auth/login", {"uid": "shop", "password": "wrong"}, headers=STRANGER))
        login = self.expect(200, dcos.request("POST", "/acs/api/v1/auth/login", {"uid": "reader", "password": reader}))
        session = {"Authorization": "token=" + login["token"]}
        self.expect(200, dcos.request("GET", "/mesos/state", headers=session))
        self.expect(403, dcos.request("POST", "/package/install", {"packageName": "kafka"}, headers=session))

        cluster("projects", "remove", "--volumes", "shop", check=True)
        self.check_certificates(cluster, dcos)
        until(lambda: "/shop/" not in program("kv", "namespaces", "--dir", cluster.directory, check=True).stdout,
              20, "its records are deleted")

    def check_certificates(self, cluster, dcos):
        """A master acts for the certificate of `local`, whose permissions shrink."""
        for daemon in ("agent-1", "master-1"):
            cluster.kill(daemon)
            process = cluster.start(daemon, "--http-tls", *(["--http-login"] if daemon == "master-1" else []))
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
        dcos.wait()
        agent = f"/agent/{cluster.json('agents')[0]['id']}/state"
        paths = ("/pkgpanda/active.buildinfo.full.json", "/mesos/state", agent)
        folder = cluster.directory + "/certs/client-local"
        anonymous, dcos.tls = (ssl.create_default_context(cafile=folder + "/ca.pem") for _ in range(2))
        dcos.tls.load_cert_chain(folder + "/cert.pem", folder + "/key.pem")
        until(lambda: all(dcos.request("GET", path)[0] == 200 for path in paths), 20, "the certificate counts")
        cluster("rights", "grant", "local", "permissions", "keys", check=True)
        cluster("rights", "revoke", "local", "admin", check=True)
        self.expect(403, dcos.request("GET", "/mesos/state"))
        self.assertIn("local lacks", dcos.request("GET", paths[0])[1]["message"])
        self.expect(401, dcos.request("GET", "/mesos/state", token="for:reader@here"))
        dcos.tls = anonymous
        for path in paths:
            self.assertIn(dcos.request("GET", path, headers=STRANGER)[0], (401, 403), path)


if __name__ == "__main__":
    unittest.main()
