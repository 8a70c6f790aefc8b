"""The tasks of Swarm services: restart policies, options, and the addresses that discovery reads."""
import shutil
import unittest

from docker_api import DockerApiTest
from harness import until
from ingress_probes import Ingress
from namespaces import run_in_namespaces


class SwarmTasksTest(DockerApiTest):
    def deploy(self, name, script, container=None, task=None, **fields):
        program = {"Image": self.registry.image, "Args": ["sh", "-c", script], "Init": True, **(container or {})}
        spec = {"Name": name, "TaskTemplate": {"ContainerSpec": program, **(task or {})}, **fields}
        self.call("POST", "/services/create", spec, 201)
        return spec

    def tasks(self, name):
        return self.call("GET", '/tasks?filters={"service":["%s"]}' % name)

    def states(self, name):
        return [one["Status"]["State"] for one in self.tasks(name)]

    def test_on_failure_repeats_only_failures_and_up_to_its_limit(self):
        policy = {"RestartPolicy": {"Condition": "on-failure", "MaxAttempts": 2}}
        self.deploy("migrate", "id -G; cat /proc/sys/net/core/somaxconn",
                    {"Groups": ["77"], "Sysctls": {"net.core.somaxconn": "555"}}, policy)
        self.deploy("broken", "exit 1", task=policy)
        until(lambda: self.states("broken") == ["failed"] * 3, 40, "no further task waits")
        self.assertEqual(self.states("migrate"), ["complete"])
        self.assertRegex(self.call("GET", "/services/migrate/logs?stdout=1"), b"(?s) 77\n.*555\n")

    def test_an_update_to_an_unhealthy_image_is_rolled_back(self):
        spec = self.deploy("api", "sleep 600", UpdateConfig={"FailureAction": "rollback", "Monitor": 10**8})
        until(lambda: self.states("api") == ["running"], 30, "it runs")
        check = {"Test": ["CMD", "false"], "Interval": 2 * 10**8, "Retries": 1}
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = self.registry.push("sick", "one", Healthcheck=check)
        self.call("POST", "/services/api/update?version=1", spec)
        until(lambda: self.call("GET", "/services/api")["UpdateStatus"]["State"] == "rollback_completed", 40, "undone")

    @unittest.skipUnless(shutil.which("haproxy"), "needs haproxy")
    def test_labels_of_a_service_declare_routes(self):
        ingress = Ingress(self.cluster)
        self.addCleanup(ingress.stop)
        labels = {"cluster.expose.host": "site.test", "cluster.expose.port": "80",
                  "cluster.expose.etc.host": "etc.test", "cluster.expose.etc.port": "81"}
        spec = self.deploy("site", "httpd -p 81 -h /etc; httpd -f -h /www", Labels=labels)
        until(lambda: ingress.status("site.test/") == ingress.status("etc.test/group") == 200, 30, "both ports serve")

        spec["TaskTemplate"]["ContainerSpec"]["Labels"] = spec.pop("Labels")
        warnings = "\n".join(self.call("POST", "/services/site/update?version=1", spec)["Warnings"])

        self.assertIn("removes the route site.test/", warnings)
        self.assertIn("declare no route for a container", warnings)

    def test_services_tasks_and_containers_have_addresses(self):
        back = self.call("POST", "/networks/create", {"Name": "back", "Driver": "overlay"}, 201)["Id"]
        ports = [{"TargetPort": 80, "PublishedPort": 8080},
                 {"TargetPort": 81, "PublishedPort": 8081, "Protocol": "tcp", "PublishMode": "host"}]
        self.deploy("web", "sleep 600", {"Env": ["A=b"]}, {"Networks": [{"Target": back}]}, EndpointSpec={"Ports": ports})
        until(lambda: self.states("web") == ["running"], 30, "it runs")
        task = self.tasks("web")[0]
        container = self.call("GET", f"/containers/{task['Status']['ContainerStatus']['ContainerID']}/json")
        address = container["NetworkSettings"]["Networks"]["back"]["IPAddress"] + "/32"
        expected = {self.call("GET", "/networks/ingress")["Id"]: address, back: address}
        self.assertEqual({one["Network"]["ID"]: one["Addresses"][0] for one in task["NetworksAttachments"]}, expected)
        endpoint = self.call("GET", '/services?filters={"name":["web"]}')[0]["Endpoint"]
        self.assertEqual({one["NetworkID"]: one["Addr"] for one in endpoint["VirtualIPs"]}, expected)
        self.assertEqual(task["Status"]["PortStatus"]["Ports"], ports[1:])
        self.assertEqual(container["Config"]["Env"], ["A=b"])
        self.assertEqual(container["NetworkSettings"]["Ports"]["81/tcp"][0]["HostPort"], "8081")


if __name__ == "__main__":
    run_in_namespaces("--net")
