"""One volume name means one set of data, with an owner and an agent, whichever API asks."""
import json
import os
import pathlib
import time

from docker_api import DockerApiTest
from harness import until
from namespaces import run_in_namespaces


class VolumeNamesTest(DockerApiTest):
    up = ("--masters", "1", "--agents", "2", "--agent-cpus", "1")

    def container(self, script, *binds, node="", **host):
        return self.create(script, {"Binds": binds, **host}, Env=[f"constraint:node=={node}"] if node else [])

    def job_file(self, name, script, volume, node="", more=""):
        rule = f'placement = [{{ attribute = "hostname", value = "{node}" }}]' if node else ""
        path = pathlib.Path(self.cluster.base, name + ".toml")
        path.write_text(f'name = "{name}"\nshell = "{script}"\ncpus = 0.1\n'
                        f'volumes = ["{volume}:d"]\n{rule}\n{more}', encoding="utf-8")
        return str(path)

    def native(self, script, volume, node=""):
        self.cluster("submit", "--wait", self.job_file("native", script, volume, node), check=True)

    def holders(self, volume):
        return sorted(one["hostname"] for one in self.cluster.json("volumes") if one["name"] == volume)

    def node_of(self, path):
        return self.call("GET", path + "/json")["Node"]["Name"]

    def test_containers_and_native_jobs_find_each_others_data(self):
        for node in "agent-1", "agent-2":
            self.native("echo rows >d/file", "native-" + node, node)
            self.assertEqual(self.output_of(self.container("cat /d/file", f"native-{node}:/d")), "rows\n")
            self.output_of(self.container("chmod 777 /d; touch /d/file", f"docker-{node}:/d", node=node))
            self.native("test -e d/file", "docker-" + node)

    def test_an_inherited_volume_decides_where_a_new_one_begins(self):
        for node in "agent-1", "agent-2":
            old = self.container("echo rows >/d/file", "/d", node=node)
            self.output_of(old)
            volume = self.call("GET", old + "/json")["Mounts"][0]["Name"]
            new = self.container("cat /d/file", volume + ":/d", f"logs-{node}:/logs")
            self.assertEqual((self.output_of(new), self.holders(volume)), ("rows\n", [node]))
            reader = self.container("cat /d/file; touch /d/file", VolumesFrom=[os.path.basename(old) + ":ro"])
            self.assertRegex(self.output_of(reader), "^rows\n.*Read-only")

    def test_an_anonymous_volume_outlasts_a_container_that_has_named_it(self):
        old = self.container("echo rows >/d/file", "/d")
        self.output_of(old)
        volume = self.call("GET", old + "/json")["Mounts"][0]["Name"]
        self.call("DELETE", old, status=204)
        rescuer = self.container("true", volume + ":/d", "/own")
        own, = {one["Name"] for one in self.call("GET", rescuer + "/json")["Mounts"]} - {volume}
        self.call("DELETE", rescuer + "?v=1", status=204)
        self.call("GET", "/volumes/" + own, status=404)
        self.assertEqual(self.output_of(self.container("cat /d/file", volume + ":/d")), "rows\n")

    def test_unrelated_volumes_share_an_agent_only_while_it_has_room(self):
        large = [self.start(self.container("sleep 600", f"large{i}:/d", NanoCpus=600_000_000)) for i in range(2)]
        self.assertEqual(sorted(map(self.node_of, large)), ["agent-1", "agent-2"])
        for name in "left", "right":
            self.start(self.container("sleep 600", name + ":/d", NanoCpus=100_000_000))
        self.assertEqual(self.output_of(self.container("echo both", "left:/a", "right:/b")), "both\n")

    def test_a_container_that_no_agent_can_have_fails_at_once(self):
        for node in "agent-1", "agent-2":
            self.output_of(self.container("true", f"on-{node}:/d", node=node))
        began = time.monotonic()
        for path, why in ((self.container("true", "on-agent-1:/a", "on-agent-2:/b"), "but on-agent-2 is on"),
                          (self.container("true", node="agent-3"), "allow no agent")):
            self.assertIn(why, self.call("POST", path + "/start", status=500)["message"])
        self.assertLess(time.monotonic() - began, 40)

    def test_a_group_waits_for_an_absent_agent_and_does_not_guess_among_copies(self):
        for volume, node in ("twice", "agent-1"), ("twice", "agent-2"), ("away", "agent-2"):
            rules = f'placement = ["hostname is {node}", "agent unique"]'  # Each agent has its own volume.
            self.cluster("submit", "--wait", self.job_file("native", "touch d/file", volume, more=rules), check=True)
        self.cluster.kill("agent-2")
        self.addCleanup(self.cluster.up)
        for volume, why in ("twice", "several agents have a volume twice"), ("away", "waits for agent"):
            path = self.job_file(volume, "test -e d/file", volume, more=f'colocate = "{volume}"')
            job = self.cluster("submit", path, check=True).stdout.strip()
            until(lambda job=job, why=why: any(why in task["why"] for task in self.cluster.tasks(job)), 20, why)
        self.cluster("kill", "twice", check=True)
        self.cluster.up()
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 30, "it finds its file")

    def test_docker_deletes_only_its_own_data(self):
        service = 'kind = "service"\ndeployment = { healthy_for = "0s" }'
        self.cluster("deploy", "--wait", self.job_file("db", "exec sleep 600", "served", more=service), check=True)
        self.cluster("scale", "--wait", "db", "0", check=True)
        self.native("touch d/file", "computed")
        for name in "served", "computed", "own":
            self.call("POST", "/volumes/create", {"Name": name, "Labels": {"old": ""}}, 201)
        self.output_of(self.container("true", "computed:/a:ro", "own:/b"))
        self.doCleanups()
        self.assertIn("native service db", self.call("DELETE", "/volumes/served", status=403)["message"])
        self.assertIn("created by native", self.call("DELETE", "/volumes/computed", status=403)["message"])
        pruned = self.call("POST", '/volumes/prune?filters={"all":["true"],"label":["old"]}')
        self.assertEqual(pruned["VolumesDeleted"], ["own"])
        self.call("DELETE", "/volumes/served?force=1", status=204)
        self.call("GET", "/volumes/served", status=404)
        self.assertEqual([len(self.holders(name)) for name in ("served", "computed", "own")], [1, 1, 0])

    def test_only_volumes_that_were_created_without_a_name_are_anonymous(self):
        created, mounted, earlier, native = (letter * 64 for letter in "abcd")
        self.native("touch d/file", native)
        for name in created, native:
            self.assertEqual({}, self.call("POST", "/volumes/create", {"Name": name}, 201)["Labels"])
        # Earlier versions gave this label to every volume with such a name.
        self.call("POST", "/volumes/create", {"Name": earlier, "Labels": {"com.docker.volume.anonymous": ""}}, 201)
        unnamed = self.call("POST", "/volumes/create", {}, 201)["Name"]
        first = self.container("true", mounted + ":/a", "/b")
        inherited = self.call("GET", first + "/json")["Mounts"][1]["Name"]
        heir = self.create("true", {"VolumesFrom": [first.split("/")[2]]})
        left = self.container("true", "/c")
        unused = self.call("GET", left + "/json")["Mounts"][0]["Name"]
        for path in first, left, heir + "?v=1":
            self.call("DELETE", path, status=204)

        self.call("GET", "/volumes/" + inherited, status=404)
        self.assertLessEqual({unnamed, unused}, set(self.call("POST", "/volumes/prune")["VolumesDeleted"]))
        self.call("DELETE", "/volumes/" + native, status=403)
        for name in created, mounted, earlier:
            self.call("DELETE", "/volumes/" + name, status=204)

    def test_volumes_of_earlier_versions_have_an_owner_although_they_name_no_creator(self):
        self.native("touch d/file", "earlier-native")
        self.output_of(self.container("true", "earlier-native:/a", "earlier-docker:/b"))
        self.doCleanups()
        for name, status, copies in ("earlier-native", 403, 1), ("earlier-docker", 204, 0):
            [path] = pathlib.Path(self.cluster.directory).rglob(name + ",identity")
            identity = json.loads(path.read_bytes())
            del identity["creator"]
            path.write_text(json.dumps(identity), encoding="utf-8")
            self.call("DELETE", "/volumes/" + name, status=status)
            self.assertEqual(len(self.holders(name)), copies)

    def test_replicas_with_a_volume_on_each_agent_can_be_scaled_down(self):
        program = {"Image": self.registry.image, "Args": ["sleep", "600"], "Init": True,
                   "Mounts": [{"Source": "each", "Target": "/d"}]}
        spec = {"Name": "apart", "TaskTemplate": {"ContainerSpec": program, "Placement": {"MaxReplicas": 1}}}

        def tasks():
            found = self.call("GET", '/tasks?filters={"service":["apart"],"desired-state":["running"]}')
            return {one["ID"] for one in found if one["Status"]["State"] == "running"}
        self.call("POST", "/services/create", {**spec, "Mode": {"Replicated": {"Replicas": 2}}}, 201)
        self.addCleanup(self.call, "DELETE", "/services/apart")
        before = until(lambda: len(found := tasks()) == 2 and found, 30, "both run")
        self.call("POST", "/services/apart/update?version=1", {**spec, "TaskTemplate": {
            **spec["TaskTemplate"], "ForceUpdate": 1}})
        until(lambda: tasks() - before, 30, "a new task runs")

    def test_a_container_finds_the_volume_of_a_swarm_service(self):
        for node in "agent-1", "agent-2":
            task = {"ContainerSpec": {"Image": self.registry.image, "Args": ["sh", "-c", "echo rows >/d/file"],
                                      "Mounts": [{"Source": "swarm-" + node, "Target": "/d"}]},
                    "Placement": {"MaxReplicas": 1, "Constraints": ["node.hostname==" + node]}}
            self.call("POST", "/services/create", {"Name": node, "TaskTemplate": task, "Mode": {"GlobalJob": {}}}, 201)
            until(lambda: all(one["Status"]["State"] == "complete" for one in self.call("GET", "/tasks")), 30, "it ends")
            self.assertEqual(self.output_of(self.container("cat /d/file", f"swarm-{node}:/d")), "rows\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
