#!/usr/bin/env python3
"""Services of Compose files behave as they do under Docker."""
import os

from compose_projects import ComposeCase, busybox_image, get
from harness import program, until
from namespaces import run_in_namespaces

UNTIL_CRASH = "until rm /crash 2>/dev/null; do sleep 0.2; done; exit 1"


class ComposeTest(ComposeCase):
    def test_image_volumes_outlast_an_edit_and_other_files_a_crash(self):
        image = busybox_image(f"{self.cluster.base}/database", Volumes={"/data": {}})
        db = self.server(f"echo row >> /data/rows; echo start >> /starts; {UNTIL_CRASH}", "test -e /starts",
                         image=image)
        self.deploy(self.write("rows", {"db": db}))

        self.inside("rows~db", ": > /crash")
        until(lambda: self.inside("rows~db", "cat /data/rows /starts") == "row\nrow\nstart\nstart\n", 20, "it restarts")
        self.deploy(self.write("rows", {"db": db | {"environment": ["A=1"]}}))

        self.assertEqual("row\nrow\nrow\nstart\n", self.inside("rows~db", "cat /data/rows /starts"))

    def test_an_external_volume_outlasts_the_removal_of_all_volumes(self):
        db = self.server("echo a >> /a/f; echo b >> /b/f; : > /up; sleep 999", "test -e /up", volumes=["a:/a", "b:/b"])
        folder = self.write("kept", {"db": db}, volumes={"a": {"external": True}, "b": {}})
        done = self.cluster("deploy", str(folder))
        self.assertEqual(1, done.returncode)
        self.assertIn("db needs the external volume a", done.stderr)
        self.cluster("run", "--project", "kept", "--volume", "a:v", "true", check=True)
        self.deploy(folder)

        program("projects", "remove", "--dir", self.cluster.directory, "--volumes", "kept", check=True)
        self.deploy(folder)

        self.assertEqual("a\na\nb\n", self.inside("kept~db", "cat /a/f /b/f"))

    def test_the_restart_policy_decides_how_often_a_service_runs(self):
        def counter(name, code, **fields):
            return self.script(f"echo {name} >> /v/{name}; until test -e /v/go; do sleep 0.2; done; exit {code}",
                               volumes=["v:/v"], healthcheck={"test": "true"}, **fields)

        self.deploy(self.write("runs", {
            "seed": counter("seed", 0), "never": counter("never", 1, restart="no"),
            "twice": counter("twice", 1, restart="on-failure:1"), "always": counter("always", 0, restart="always"),
            "files": self.server("httpd -f -h /v", volumes=["v:/v"]) | {"restart": "no"},
            "web": self.server("sleep 999", depends_on=["seed"])}, volumes={"v": {}}))
        self.addCleanup(program, "projects", "remove", "--dir", self.cluster.directory, "runs")

        def runs(name):
            return self.inside("runs~web", f"wget -qO- files/{name}").count(name)

        self.inside("runs~files", ": > /v/go")
        until(lambda: runs("always") >= 4 and runs("twice") >= 2, 30, "services have restarted")
        self.assertEqual([1, 1, 2], [runs(name) for name in ("seed", "never", "twice")])

    def test_dependents_follow_the_health_check_of_an_image(self):
        image = busybox_image(f"{self.cluster.base}/checked", Healthcheck={
            "Test": ["CMD-SHELL", "echo >> /v/checks; test $(grep -c '' /v/checks) -ge 3"],
            "Interval": 200_000_000, "Retries": 100})
        healthy = {"condition": "service_healthy"}
        folder = self.write("health", {
            "db": self.script("sleep 999", image=image, volumes=["v:/v"]),
            "web": self.server("grep -c '' /v/checks > /seen; sleep 999", "test -s /seen", volumes=["v:/v"],
                               depends_on={"db": healthy}),
            "sick": self.script("sleep 999", image=image, healthcheck={"retries": 2}),
            "client": self.server("sleep 999", depends_on={"sick": healthy})}, volumes={"v": {}})

        done = self.cluster("deploy", str(folder))

        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, "sick: failed.*unhealthy")
        self.assertIn("client: not deployed", done.stderr)
        self.assertGreaterEqual(int(self.inside("health~web", "cat /seen")), 3)

    def test_the_options_of_a_container_take_effect(self):
        probes = {
            "plain": ({}, "echo $$; grep NoNewPrivs /proc/self/status; echo >> /etc/hosts && echo ok",
                      "1 NoNewPrivs: 0 ok"),
            "guarded": ({"init": True, "security_opt": ["no-new-privileges"]},
                        "test $$ != 1 && grep NoNewPrivs /proc/self/status", "NoNewPrivs: 1"),
            "shell": ({"tty": True, "group_add": [44], "sysctls": ["net.core.somaxconn=77"], "domainname": "shop.test"},
                      "test -t 0 && id -G; cat /proc/sys/net/core/somaxconn; hostname -f", "0 44 77 shell.shop.test"),
            "memory": ({"tmpfs": "/t:uid=7,mode=750,noexec"},
                       "stat -c '%u %a' /t; grep -c ' /t .*noexec' /proc/mounts", "7 750 1"),
            "machine": ({"devices": ["/dev/zero:/dev/other:r"], "cap_add": ["sys_nice"]},
                        "stat -c %t:%T /dev/other; busybox renice -n -1 $$ && echo ok", "1:5 ok"),
            "licensed": ({"mac_address": "02:42:ac:11:00:07"}, "cat /sys/class/net/eth0/address", "02:42:ac:11:00:07"),
            "host": ({"network_mode": "host"}, "httpd -p 127.0.0.1:81 && echo ok", "ok")}

        self.deploy(self.write("options", {
            name: self.server(f"({line.replace('$', '$$')}) > /seen 2>&1; : > /up; sleep 999", "test -e /up", **fields)
            for name, (fields, line, _) in probes.items()}))

        self.assertEqual({name: probe[2] for name, probe in probes.items()},
                         {name: " ".join(self.inside(f"options~{name}", "cat /seen").split()) for name in probes})

    def test_names_and_port_ranges(self):
        site = self.server("hostname > /name; httpd -f -h /", "wget -qO- 127.0.0.1/name")
        self.deploy(self.write("names", {"web": site | {"scale": 2, "ports": ["127.0.0.1:18001-18002:80"]},
                                         "db": site, "client": site}))

        for port, name in ((18001, "web-0\n"), (18002, "web-1\n")):
            until(lambda port=port, name=name: get(port, "/name") == name, 20, f"{name} responds at {port}")
        line = "for n in names-db-1 names-web-1 names-web-2 web-0 web-1; do wget -qO- $n/name; done"
        until(lambda: self.inside("names~client", line).split() == ["db"] + ["web-0", "web-1"] * 2, 10,
              "each name leads to its instance")

    def test_links_and_aliases_hold_where_they_are_declared(self):
        def site(name, network):
            listeners = " && ".join(f"httpd -h / -p $(busybox nslookup -type=a {host}. | busybox sed -n 's/^Address: //p'):{port}"
                                    for port, host in enumerate(("db", name, name + "-box"), 80)).replace("$", "$$")
            return self.script(f"echo {name} > /name; {listeners} && sleep 999", hostname="other", restart="no",
                               container_name=name + "-box", networks={network: {"aliases": ["db"]}})

        self.deploy(self.write("links", {
            "live": site("live", "one") | {"ports": ["18003:80"]}, "trial": site("trial", "two"),
            "shop": self.server("sleep 999", networks=["one", "two"], links=["live:store"]),
            "suite": self.server("sleep 999", networks=["two"], links=["trial:store"])}, networks={"one": {}, "two": {}}))

        for client, name in (("links~shop", "live"), ("links~suite", "trial")):
            until(lambda client=client, name=name: self.inside(client, f"wget -qO- {name}:82/name"), 20, f"{name} listens")
            self.assertEqual(self.inside(client, f"for n in {'store db ' * 8}; do wget -qO- $n/name; done").split(), [name] * 16)
        if os.path.exists("/proc/net/if_inet6"):
            until(lambda: get(18003, "/name", "::1") == "live\n", 10, "the port is open at ::1")
        self.deploy(self.write("later", {"more": site("more", "default") | {"ports": ["18004:80"]}}))
        until(lambda: get(18004, "/name") == "more\n", 10, "another port opens beside it")

    def test_57_idle_services_with_a_common_volume_start(self):
        services = {f"s{i}": self.server("sleep 999", volumes=["v:/v"], cpus=i % 2) for i in range(57)}
        self.addCleanup(program, "projects", "remove", "--dir", self.cluster.directory, "many")

        deployed = self.deploy(self.write("many", services, volumes={"v": {}}))

        self.assertEqual(dict.fromkeys(services, "deployed"), deployed)


if __name__ == "__main__":
    run_in_namespaces("--net")
