"""The networks of Docker's API obey their options, and change while containers run."""
import socket

from docker_api import DockerApiTest
from harness import until
from namespaces import run_in_namespaces

BRIDGE = "com.docker.network.bridge."


def accepts(address, port):
    with socket.socket() as link:
        link.settimeout(2)
        return link.connect_ex((address, port)) == 0


class NetworkTest(DockerApiTest):
    up = ("--masters", "1", "--agents", "1")

    def network(self, name, status=201, **fields):
        return self.call("POST", "/networks/create", {"Name": name, **fields}, status)

    def server(self, network, host=None, **fields):
        path = self.start(self.create("exec httpd -f -h /www", {"NetworkMode": network, **(host or {})}, **fields))
        until(lambda: self.reaches(path, "127.0.0.1"), 20, "it listens")
        return path, self.call("GET", path + "/json")["NetworkSettings"]["Networks"][network]["IPAddress"]

    def reaches(self, path, host):
        return self.execute(path, f"timeout 3 wget -qO- {host}") == "one"

    def change(self, action, path, **endpoint):
        self.call("POST", f"/networks/back/{action}", {"Container": path.split("/")[2], "EndpointConfig": endpoint})

    def test_options_that_protect_are_obeyed_or_refused(self):
        self.network("closed", Options={BRIDGE + "host_binding_ipv4": "127.0.0.1", BRIDGE + "enable_icc": "false"})
        ports = [{"HostPort": "8080"}, {"HostIp": "0.0.0.0", "HostPort": "8081"}]
        _, address = self.server("closed", {"PortBindings": {"80/tcp": ports}})
        until(lambda: accepts("127.0.0.1", 8080) and accepts("127.0.0.2", 8081), 20, "its ports are published")
        self.assertFalse(accepts("127.0.0.2", 8080))
        self.assertFalse(self.reaches(self.server("closed")[0], address))
        self.network("other", 400, Options={BRIDGE + "enable_ip_masquerade": "false"})
        self.network("other", 400, Options={BRIDGE + "host_binding_ipv4": "localhost"})
        self.network("other", 400, EnableIPv6=True)
        body = {"Image": self.registry.image, "HostConfig": {"NetworkMode": "host", "DnsSearch": ["test"]}}
        self.assertIn("search domains", self.call("POST", "/containers/create", body, 400)["message"])

    def test_running_containers_join_and_leave(self):
        self.network("front")
        self.network("back")
        client, _ = self.server("front", {"Links": ["renamed:linked"]})
        server, address = self.server("bridge")
        self.assertFalse(self.reaches(client, address))
        self.change("connect", server, Aliases=["db"])
        self.change("connect", client, Links=["db:database"])
        self.call("POST", server + "/rename?name=renamed", status=204)
        for host in address, "db", "database", "renamed", "linked":
            until(lambda one=host: self.reaches(client, one), 20, "it reaches " + host)
        self.assertIn("Name:", self.execute(client, "nslookup db.svc.cluster.local"))
        self.assertIn(address, self.execute(server, "nslookup renamed").split())
        self.change("disconnect", client)
        until(lambda: not self.reaches(client, address), 20, "it is cut off")

    def test_a_container_listens_on_its_alias(self):
        self.network("own")
        address = "$(nslookup -type=a broker. | sed -n 's/^Address: //p')"  # httpd takes only numbers.
        path = self.create(f"httpd -p {address}:80 -h /www && wget -qO- broker", {"NetworkMode": "own"},
                           NetworkingConfig={"EndpointsConfig": {"own": {"Aliases": ["broker"]}}})
        self.assertEqual(self.output_of(path), "one\n")

    def test_mac_addresses_and_links_on_the_default_network(self):
        mac = "02:42:ac:11:00:0a"
        server, _ = self.server("bridge", MacAddress=mac, Env=["A=b"])
        self.assertIn(mac, self.execute(server, "ip link show eth0"))
        self.assertEqual(self.call("GET", server + "/json")["NetworkSettings"]["MacAddress"], mac)
        client = self.create("echo $WEB_ENV_A; wget -qO- web",
                             {"NetworkMode": "bridge", "Links": [server.split("/")[2] + ":web"]})
        self.assertEqual(self.output_of(client), "b\none\n")

    def test_subnets_are_shown_and_containers_are_told_that_they_do_not_apply(self):
        pools = [{"Subnet": "192.0.2.0/24"}]
        self.network("fixed", IPAM={"Config": pools})
        self.assertEqual(self.call("GET", "/networks/fixed")["IPAM"]["Config"], pools)
        body = {"Image": self.registry.image, "HostConfig": {"NetworkMode": "fixed"}}
        self.assertIn("subnet of its agent", self.call("POST", "/containers/create", body, 201)["Warnings"][0])


if __name__ == "__main__":
    run_in_namespaces("--net")
