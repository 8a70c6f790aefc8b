"""Docker's API in a project whose role has limits."""
import io
import tarfile

from docker_api import DockerApiTest
from harness import until
from namespaces import run_in_namespaces


class DockerQuotaTest(DockerApiTest):
    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster("projects", "create", "shop", "--role", "team", check=True)
        cls.cluster("quota", "set", "team", "--limit", "cpus:1;mem:64;disk:100", check=True)

    def setUp(self):
        super().setUp()
        self.transfer("POST", "/images/create?fromImage=" + self.registry.image)

    def call(self, method, path, *rest, **more):
        return super().call(method, "/projects/shop" + path, *rest, **more)

    def transfer(self, method, path, *rest):
        return super().transfer(method, "/projects/shop" + path, *rest)

    def quota(self):
        return self.cluster.json("quota", "show", "team")[0]

    def test_a_pull_fits_a_limit_that_the_container_fills(self):
        container = self.create("grep new /www/index.html", {"Memory": 64 << 20}, Image=self.pull("new"))
        self.assertEqual(self.wait(self.start(container)), 0)

    def test_a_service_needs_no_memory_limit(self):
        task = {"ContainerSpec": {"Image": self.registry.image, "Command": ["sleep", "600"], "StopSignal": "SIGKILL"}}
        self.call("POST", "/services/create", {"Name": "web", "TaskTemplate": task}, 201)
        self.addCleanup(self.call, "DELETE", "/services/web")
        until(lambda: "mem:32" in self.quota()["used"], 30, "it has half of the limit")

    def test_an_import_stops_at_the_limit(self):
        def send(mebibytes, status):
            entry, data = tarfile.TarInfo("zeros"), io.BytesIO()
            entry.size = mebibytes << 20
            with tarfile.open(fileobj=data, mode="w:gz") as archive:
                archive.addfile(entry, io.BytesIO(bytes(entry.size)))
            return self.transfer("POST", "/images/create?fromSrc=-&repo=zeros", data.getvalue(), status)

        self.cluster("quota", "set", "team", "--limit", "cpus:1;mem:64;disk:20", check=True)
        self.addCleanup(self.cluster, "quota", "set", "team", "--limit", "cpus:1;mem:64;disk:100", check=True)
        self.assertIn(b"over its disk limit of 20 MiB", send(30, 403))
        send(12, 200)
        self.addCleanup(self.call, "DELETE", "/images/zeros")
        until(lambda: self.quota()["stored_bytes"] >= 12 << 20, 30, "it counts")
        self.assertIn(b"over its disk limit of 20 MiB", send(11, 403))

    def test_an_imported_image_counts_until_it_is_removed(self):
        def await_images(count):
            until(lambda: (self.quota()["stored_bytes"] > 1 << 19) == count, 30, "the use has changed")

        files = self.transfer("GET", self.create("true") + "/export")
        await_images(False)
        self.transfer("POST", "/images/create?fromSrc=-&repo=flat", files)
        await_images(True)
        self.call("DELETE", "/images/flat")
        await_images(False)


if __name__ == "__main__":
    run_in_namespaces("--net")
