"""The ECS API: keys, permissions and repeated requests. `tools/acceptance ecs` runs real clients and containers."""
import hashlib
import hmac
import json
import os
import pathlib
import shutil
import time
import unittest
import urllib.error
import urllib.request

from harness import Cluster, ClusterTest, program, until
from optional_apis import enable_api

ANONYMOUS = {"aws_access_key_id": "invented", "token": "invented"}


def signed(headers, body, keys):
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = dict(sorted({**headers, "x-amz-date": now}.items()))
    lines = ["POST", "/", "", *map(":".join, headers.items()), "", ";".join(headers), hashlib.sha256(body).hexdigest()]
    scope = f"{now[:8]}/eu-west-1/ecs/aws4_request"
    digest = hashlib.sha256("\n".join(lines).encode()).hexdigest()
    key = f"AWS4{keys['token']}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"]:
        key = hmac.digest(key, part.encode(), "sha256")
    return headers | {"authorization": f"AWS4-HMAC-SHA256 Credential={keys['aws_access_key_id']}/{scope}, "
                                       f"SignedHeaders={';'.join(headers)}, Signature={key.hex()}"}


def headers_for(api, operation, body, keys=ANONYMOUS, retry=""):
    return signed({"host": api.url.split("/")[2], "content-type": "application/x-amz-json-1.1", "amz-sdk-invocation-id": retry,
                   "x-amz-target": f"AmazonEC2ContainerServiceV20141113.{operation}"}, body, keys)


class EcsTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.api = enable_api(cls.cluster, "ecs")

    def call(self, operation, keys=ANONYMOUS, fails=None, retry="", **request):
        body = json.dumps(request).encode()
        headers = headers_for(self.api, operation, body, keys, retry)
        try:
            response = urllib.request.urlopen(urllib.request.Request(self.api.url, body, headers))
        except urllib.error.HTTPError as error:
            response = error
        with response:
            found = json.load(response)
        self.assertEqual(found.get("__type"), fails and f"{fails}Exception", found)
        return found

    def register(self, family, keys=ANONYMOUS, **more):
        container = {"name": "app", "image": f"oci:{self.cluster.base}/missing:1", "memory": 32}
        return self.call("RegisterTaskDefinition", keys, family=family, networkMode="host",
                         containerDefinitions=[container], **more).get("taskDefinition")

    def test_revisions_are_paged_and_never_reused(self):
        self.assertEqual([self.register("a", retry=one)["revision"] for one in "xxyz"], [1, 1, 2, 3])
        self.call("DeregisterTaskDefinition", taskDefinition="a:3")
        self.assertEqual(self.call("DescribeTaskDefinition", taskDefinition="a")["taskDefinition"]["revision"], 2)
        self.call("RunTask", fails="InvalidParameter", taskDefinition="a:3")
        self.call("DeleteTaskDefinitions", taskDefinitions=["a:3"])
        self.register("a")
        first = self.call("ListTaskDefinitions", familyPrefix="a", sort="DESC", maxResults=2)
        rest = self.call("ListTaskDefinitions", familyPrefix="a", sort="DESC", nextToken=first["nextToken"])
        self.assertEqual([arn[-1] for one in (first, rest) for arn in one["taskDefinitionArns"]], list("421"))

    def test_what_cannot_be_done_is_an_error(self):
        self.register("b", fails="Client", pidMode="host")
        self.register("b", memory="9999 GB")
        self.assertEqual(self.call("RunTask", taskDefinition="b")["failures"][0]["reason"], "RESOURCE:MEMORY")
        self.call("CreateService", fails="InvalidParameter", serviceName="b", taskDefinition="b", desiredCount=0, loadBalancers=[{}])
        self.call("ListTasks", fails="ClusterNotFound", cluster="none")
        self.call("CreateTaskSet", fails="UnknownOperation")
        missing = self.call("DescribeTasks", tasks=["x", "x.1.main.0.1"])["failures"]
        self.assertEqual([one["reason"] for one in missing], ["MISSING"] * 2)

    def test_a_long_queue_is_counted_in_full_and_fails_no_list(self) -> None:
        self.call("CreateCluster", clusterName="long")
        self.register("long")
        queue = self.cluster.submit('name = "queue"\nproject = "long"\narray = "1-30000"\ncpus = 64\nshell = "true"')
        self.addCleanup(self.cluster, "kill", "--wait", queue)
        self.assertEqual(self.call("DescribeClusters", clusters=["long"])["clusters"][0]["pendingTasksCount"], 30000)
        self.assertEqual(self.call("ListTasks", cluster="long")["taskArns"], [])

    def test_attributes_are_listed(self):
        target = self.call("ListContainerInstances")["containerInstanceArns"][0]
        disk = {"name": "disk", "value": "ssd", "targetType": "container-instance", "targetId": target}
        self.call("PutAttributes", attributes=[disk])
        for value, expected in (("ssd", [disk]), ("hdd", [])):
            found = self.call("ListAttributes", targetType="container-instance", attributeName="disk", attributeValue=value)
            self.assertEqual(expected, found["attributes"])
        self.call("ListAttributes", fails="InvalidParameter", targetType="container-instance", attributeValue="ssd")

    def test_a_wrong_choice_is_an_error_and_so_is_a_missing_count(self):
        self.register("g", tags=[{"key": "ä" * 128, "value": "1"}])
        self.call("ListTaskDefinitions", fails="InvalidParameter", sort="desc")
        self.call("ListTasks", fails="InvalidParameter", desiredStatus="stopped")
        self.call("RunTask", fails="InvalidParameter", taskDefinition="g", propagateTags="SERVICE")
        self.call("CreateService", fails="InvalidParameter", serviceName="g", taskDefinition="g")
        self.call("ListTasks", fails="ServiceNotFound", serviceName="g")

    def test_a_missing_service_volume_or_architecture_is_an_error(self):
        self.call("ListTasks", fails="ServiceNotFound", serviceName="none")
        storage = {"scope": "shared"}
        self.register("d", volumes=[{"name": "v", "dockerVolumeConfiguration": storage}])
        self.assertIn("volume v", self.call("RunTask", fails="InvalidParameter", taskDefinition="d")["message"])
        other = "X86_64" if os.uname().machine == "aarch64" else "ARM64"
        self.register("d", runtimePlatform={"cpuArchitecture": other})
        self.assertEqual(self.call("RunTask", taskDefinition="d")["failures"][0]["reason"], "ATTRIBUTE")

    def test_replicas_with_host_ports_are_not_tied_to_the_agent_of_their_volume(self):
        self.call("RegisterTaskDefinition", family="f", networkMode="host", containerDefinitions=[{
            "name": "app", "image": f"oci:{self.cluster.base}/missing:1", "memory": 32,
            "portMappings": [{"containerPort": 80}], "mountPoints": [{"sourceVolume": "f", "containerPath": "/v"}]}],
            volumes=[{"name": "f", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}])
        self.call("CreateService", serviceName="f", taskDefinition="f", desiredCount=1)
        self.addCleanup(self.call, "DeleteService", service="f", force=True)
        self.call("UpdateService", service="f", desiredCount=2)
        self.assertEqual([True, False], ["colocate" in self.cluster("job", f"f.{version}", "--file", check=True).stdout
                                         for version in (1, 2)])

    def test_a_service_that_fits_nowhere_has_an_event(self):
        self.register("e", memory="9999 GB")
        self.call("CreateService", serviceName="e", taskDefinition="e", desiredCount=1)
        self.addCleanup(self.call, "DeleteService", service="e", force=True)
        until(lambda: "unable to place a task" in str(self.call("DescribeServices", services=["e"])), 10,
              "the service reports it")

    @unittest.skipUnless(os.getuid() == 0 and shutil.which("skopeo"), "needs root and skopeo")
    def test_client_tokens_survive_the_leader(self):
        self.register("c")
        service = {"serviceName": "c", "taskDefinition": "c", "desiredCount": 0}

        def start():
            tasks = self.call("RunTask", taskDefinition="c", clientToken="1")["tasks"]
            return tasks[0]["taskArn"], self.call("CreateService", clientToken="1", **service)["service"]["createdAt"]

        first = start()
        self.register("c")
        self.cluster.kill(self.cluster.leader())
        self.api.wait()
        self.assertEqual(start(), first)
        self.call("RunTask", fails="Conflict", taskDefinition="c", count=2, clientToken="1")
        self.call("CreateService", fails="InvalidParameter", clientToken="2", **service)
        self.call("DeleteService", service="c")
        until(lambda: self.call("DescribeServices", services=["c"])["services"][0]["status"] == "INACTIVE", 20,
              "the service is inactive")
        until(lambda: self.call("DescribeTasks", tasks=first[:1])["tasks"][0].get("stopCode") == "TaskFailedToStart",
              20, "the missing image has stopped the task")

    def test_the_state_alone_cannot_decrypt_an_access_key(self):
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        self.api = enable_api(cluster, "ecs")
        old = cluster.json("tokens", "make", "local")
        self.call("ListClusters", old)
        self.call("ListClusters", old | {"aws_access_key_id": old["aws_access_key_id"][:-4]}, "UnrecognizedClient")
        for file in pathlib.Path(cluster.directory).rglob("secrets.key"):
            file.write_text("ab" * 32 + "\n")
        self.call("ListClusters", cluster.json("tokens", "make", "local"))
        self.call("ListClusters", old, "UnrecognizedClient")

    def test_values_and_arguments_need_the_right_exec(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        self.api = enable_api(cluster, "ecs")
        cluster("rights", "grant", "guest", "viewer", check=True)
        owner, guest = (cluster.json("tokens", "make", name) for name in ("local", "guest"))
        values = {"name": "app", "command": ["-phunter2"], "environment": [{"name": "A", "value": "hunter2"}]}
        self.call("RegisterTaskDefinition", owner, family="db", networkMode="host", containerDefinitions=[
            values | {"image": f"oci:{cluster.base}/missing:1", "memory": 32,
                      "healthCheck": {"command": ["CMD", "ping", "-phunter2"]}}])
        requests: dict[str, dict[str, object]] = {"DescribeTaskDefinition": {"taskDefinition": "db"}}
        if os.getuid() == 0 and shutil.which("skopeo"):
            [task] = self.call("RunTask", owner, taskDefinition="db", overrides={"containerOverrides": [values]})["tasks"]
            requests["DescribeTasks"] = {"tasks": [task["taskArn"]]}
        for operation, request in requests.items():
            seen = [str(self.call(operation, keys, **request)) for keys in (owner, guest)]
            self.assertEqual([("hunter2" in text, "(hidden)" in text) for text in seen], [(True, False), (False, True)], seen)

    def test_keys_have_the_permissions_of_their_user(self):
        keys = {name: json.loads(program("tokens", "make", name, "--json", "--dir", self.cluster.directory,
                                         check=True).stdout) for name in ("admin", "red", "blue", "guest", "nobody")}
        token = pathlib.Path(self.cluster.base, "token")
        token.write_text(keys["admin"]["token"])

        def as_root(words):
            program(*words.split(), "--dir", self.cluster.directory, check=True,
                    env=dict(os.environ, CLUSTER_TOKEN=str(token)))

        for grant in ("admin admin", "red developer host --role red", "blue developer host --role blue"):
            as_root(f"rights grant {grant}")
            self.addCleanup(as_root, f"rights revoke {grant}")
        arns = {}
        for team in ("red", "blue"):
            self.assertEqual(self.call("ListTaskDefinitions", keys[team])["taskDefinitionArns"], [])
            arns[team] = self.register("web", keys[team])["taskDefinitionArn"]
            self.assertTrue(arns[team].endswith("/web:1"))
            self.call("CreateCluster", keys[team], clusterName=team)
            self.call("CreateService", keys[team], cluster=team, serviceName="web", taskDefinition="web", desiredCount=0)
        self.call("DescribeTaskDefinition", keys["admin"], taskDefinition=arns["red"])
        self.call("DescribeTaskDefinition", keys["blue"], "Client", taskDefinition=arns["red"])
        self.call("DeleteService", keys["blue"], "ClusterNotFound", cluster="red", service="web")
        self.call("CreateCluster", keys["admin"], clusterName="own")
        as_root("rights grant guest developer --project own")
        self.addCleanup(as_root, "rights revoke guest developer --project own")
        self.register("web", keys["guest"])
        self.assertIn("task definitions",
                      self.call("DeleteCluster", keys["admin"], "InvalidParameter", cluster="own")["message"])
        self.register("web", keys["nobody"], fails="AccessDenied")
        self.call("ListClusters", keys["red"] | {"token": "mistyped"}, "InvalidSignature")
        as_root(f"tokens remove {keys['red']['id']}")
        self.call("ListClusters", keys["red"], "UnrecognizedClient")


if __name__ == "__main__":
    unittest.main()
