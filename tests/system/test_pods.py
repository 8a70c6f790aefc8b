#!/usr/bin/env python3
"""Pods of Kubernetes, charts of Helm and tasks of ECS in real containers."""
import hashlib
import json
import os
import re
import shutil
import unittest

import test_ecs
from harness import Cluster, ClusterTest, until
from namespaces import command, run_in_namespaces
from optional_apis import enable_api
from probe_image import write_probe_image

CLAIM = {"name": "claim", "persistentVolumeClaim": {"claimName": "data"}}


def mount(name, path, **fields):
    return {"name": name, "mountPath": path} | fields


def separate_volume(sub_path):
    """Returns the volume that earlier versions made for this part of the claim "data"."""
    return f"data-{sub_path}-" + hashlib.sha256(f"data/{sub_path}".encode()).hexdigest()[:6]


def workload(kind, name, main, spec=None, annotations=None, **pod):
    pod |= {"containers": [main], "terminationGracePeriodSeconds": 0}
    return {"kind": kind, "metadata": {"name": name, "annotations": annotations},
            "spec": {"template": {"spec": pod}} | (spec or {})}


def job(name, main, **pod):
    return workload("Job", name, main, {"backoffLimit": 0}, restartPolicy="Never", **pod)


@unittest.skipUnless(all(map(shutil.which, ("skopeo", "busybox", "nft"))), "needs skopeo, busybox and nftables")
class PodTest(ClusterTest):
    call = test_ecs.EcsTest.call

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.cluster = Cluster("--masters", "1", "--agents", "2")
        os.chmod(cls.cluster.base, 0o755)
        cls.image = write_probe_image(cls.cluster.base + "/image")
        cls.api = enable_api(cls.cluster, "ecs")

    def script(self, name, line, *mounts, **fields):
        return {"name": name, "image": self.image, "command": ["sh", "-ec", line], "volumeMounts": mounts} | fields

    def deploy(self, project, *objects, check=True, defines_claims=True):
        claims = set(re.findall(r'"claimName": "(.*?)"', json.dumps(objects))) if defines_claims else ()
        objects += tuple({"kind": "PersistentVolumeClaim", "metadata": {"name": name}} for name in claims)
        text = "".join(f"---\n# Source: chart/a.yaml\n{json.dumps(one)}\n" for one in objects)
        return self.cluster("deploy", "--project", project, "-", input=text, check=check)

    def output(self, name):
        return self.cluster("logs", name, check=True).stdout.split()

    def inside(self, name, line):
        return self.cluster("exec", name, "--", "sh", "-c", line, check=True).stdout.split()

    def test_each_container_has_its_own_mounts_user_privileges_and_variables(self):
        first = self.script("first", "chown 5 /owned; cp -r /setuid /new/copy; echo $(id -u) ${A-no} ${B-no} >/m/seen",
                            mount("disk", "/new"), mount("memory", "/m"))
        main = self.script(
            "main", "cat /memory/seen; echo ${$} $(id -u) $A $B; ls /setuid; ls /capable; grep CapBnd /proc/1/status; "
            "for d in /capable /memory /tmp /new; do touch $d/x && echo $d; done; ls /sandbox/volumes/disk",
            mount("disk", "/setuid", subPath="copy"), mount("memory", "/memory", readOnly=True),
            mount("files", "/capable"), env=[{"name": "A", "value": "a"}], envFrom=[{"secretRef": {"name": "s"}}],
            securityContext={"runAsUser": 999, "capabilities": {"drop": ["ALL"]}, "readOnlyRootFilesystem": True})
        volumes = [{"name": "disk", "emptyDir": {}}, {"name": "memory", "emptyDir": {"medium": "Memory"}},
                   {"name": "files", "secret": {"secretName": "s"}}]
        self.deploy("own", {"kind": "Secret", "metadata": {"name": "s"}, "stringData": {"B": "b", "tls.crt": "c"}},
                    job("pod", main, initContainers=[first], volumes=volumes))
        self.assertEqual(f"0 no no 1 999 a b cat B tls.crt CapBnd: {0:016}".split(), self.output("own~pod"))

    def test_arguments_and_variables_refer_to_a_secret_that_no_spec_has(self):
        value = "hunter2'$(secret:s/PW)"
        main = self.script("main", 'echo "$1" "$2" "$URL"; exec sleep 999', args=["sh", "--key=$(PW)", "$$(PW)"],
                           envFrom=[{"secretRef": {"name": "s"}}], env=[{"name": "URL", "value": "db://$(PW)@a"}])
        self.deploy("refer", {"kind": "Secret", "metadata": {"name": "s"}, "stringData": {"PW": value}},
                    workload("Deployment", "pod", main))
        self.assertEqual([f"--key={value}", "$(PW)", f"db://{value}@a"],
                         until(lambda: self.output("refer~pod"), 20, "it has printed them"))
        self.assertEqual([f"db://{value}@a", value], self.inside("refer~pod", "echo $URL $PW"))
        self.assertNotIn("hunter2", self.cluster("job", "refer~pod.1", "--file", check=True).stdout)

    def test_the_users_of_a_pod_share_volumes_through_their_group(self):
        first = self.script("first", "mkdir /all/a; echo row >/all/a/f; chmod 640 /all/a/f; touch /e/f",
                            mount("claim", "/all"), mount("e", "/e"), securityContext={"runAsUser": 7})
        main = self.script("main", "cat /a/f; touch /b/f; stat -c %u:%g:%a /a/f /b/f; stat -c %g:%a /e",
                           mount("claim", "/a", subPath="a"), mount("claim", "/b", subPath="new/b"), mount("e", "/e"))
        self.deploy("group", job("pod", main, initContainers=[first], volumes=[CLAIM, {"name": "e", "emptyDir": {}}],
                                 securityContext={"runAsUser": 8, "fsGroup": 2000}))
        self.assertEqual(["row", "7:2000:640", "8:2000:644", "2000:2777"], self.output("group~pod"))

    def test_a_claim_that_no_file_defines_must_have_its_volume(self) -> None:
        reader = job("pod", self.script("main", "echo new >>/v/f; cat /v/f", mount("claim", "/v")), volumes=[CLAIM])
        ordered = workload("StatefulSet", "db", self.script("main", "exec sleep 999", mount("claim", "/v")),
                           {"serviceName": "db", "volumeClaimTemplates": [{"metadata": {"name": "own"}}]},
                           volumes=[CLAIM])
        for one in (reader, ordered):
            refused = self.deploy("given", one, check=False, defines_claims=False)
            self.assertEqual(1, refused.returncode)
            self.assertIn("`cluster run --project given --volume data:v true`", refused.stderr)

        self.cluster("run", "--project", "given", "--volume", "data:v", "true", check=True)
        self.cluster("projects", "create", "filled", check=True)
        self.cluster("run", "--project", "filled", "--image", self.image, "--volume", "data:/v",
                     "sh", "-c", "echo old >/v/f", check=True)

        for project, rows in (("given", ["new"]), ("filled", ["old", "new"])):
            self.deploy(project, reader, defines_claims=False)
            self.assertEqual(rows, self.output(project + "~pod"))

    def test_a_job_does_not_run_again_when_the_definition_of_its_claim_leaves_the_files(self) -> None:
        counter = job("pod", self.script("main", "echo row >>/v/f; cat /v/f", mount("claim", "/v")), volumes=[CLAIM])
        for defines_claims in (True, False):
            self.deploy("once", counter, defines_claims=defines_claims)
        self.assertEqual(["row"], self.output("once~pod"))

    def test_one_container_mounts_two_parts_of_a_volume_in_memory(self):
        main = self.script("main", "echo shared >/part/f; cat /all/a/f", mount("m", "/all"),
                           mount("m", "/part", subPath="a"))
        self.deploy("memory", job("pod", main, volumes=[{"name": "m", "emptyDir": {"medium": "Memory"}}]))
        self.assertEqual(["shared"], self.output("memory~pod"))

    def test_a_sub_path_does_not_follow_a_link_out_of_its_volume(self):
        for name, target in (("absolute", self.cluster.base), ("relative", "..")):
            first = self.script("first", f"ln -s {target} /all/{name}", mount("claim", "/all"))
            main = self.script("main", "true", mount("claim", "/part", subPath=f"{name}/made"))
            failed = self.deploy(name, job("pod", main, initContainers=[first], volumes=[CLAIM]), check=False)
            self.assertIn("leads out of its volume", failed.stderr)
        self.assertFalse(os.path.exists(self.cluster.base + "/made"))

    def test_the_output_of_a_failed_init_container_is_shown(self):
        pod = job("pod", self.script("main", "true"), initContainers=[self.script("first", "echo sorry; false")])
        self.assertIn("| sorry", self.deploy("failure", pod, check=False).stderr)

    def test_a_stateful_pod_has_its_name_and_keeps_the_separate_volume_of_a_sub_path(self):
        def deploy(claim, **fields):
            main = self.script("main", "exec sleep 999", mount(claim, "/rows", **fields))
            spec = {"serviceName": "peers", "volumeClaimTemplates": [{"metadata": {"name": claim}}]}
            self.deploy("old", workload("StatefulSet", "db", main, spec))

        deploy(separate_volume("db"))
        self.assertEqual(["db-0", "db-0.peers.default.svc.cluster.local"],
                         self.inside("old~db.0", "echo kept >/rows/f; hostname; hostname -f"))
        deploy("data", subPath="db")
        self.cluster("projects", "remove", "old", check=True)
        deploy("data", subPath="db")
        self.assertEqual(["kept"], self.inside("old~db.0", "cat /rows/f"))

    def test_a_claim_template_wins_but_earlier_data_in_the_pods_claim_is_not_left_silently(self):
        def deploy(replicas, templates=({"metadata": {"name": "claim"}},), check=True):
            spec = {"serviceName": "db", "replicas": replicas, "volumeClaimTemplates": templates,
                    "podManagementPolicy": "Parallel"}
            main = self.script("main", "exec sleep 999", mount("claim", "/rows"))
            return self.deploy("both", workload("StatefulSet", "db", main, spec, volumes=[CLAIM]), check=check).stderr

        deploy(1, templates=())  # Earlier versions made this service in spite of the template.
        self.inside("both~db.0", "echo >/rows/old")
        self.assertIn("keeps its data in both~data", deploy(1))
        self.assertEqual(["old"], self.inside("both~db.0", "ls /rows"))
        advice = "`cluster volumes copy both~data both~db.0.claim`"
        self.assertIn(advice, deploy(2, check=False))
        self.cluster("projects", "remove", "both", check=True)
        self.assertIn(advice, deploy(2, check=False))
        self.assertEqual([], self.cluster.json("services", "--project", "both"))

        self.cluster(*advice.strip("`").split()[1:], check=True)
        deploy(2)

        self.assertEqual([["old"], []], [self.inside(f"both~db.{i}", "ls /rows") for i in (0, 1)])
        self.cluster("projects", "remove", "both", check=True)

    def test_a_pod_keeps_the_machines_name_if_it_has_stored_data_under_it(self):
        line = "echo row >>/v/$HOSTNAME; exec sleep 999"
        self.cluster("projects", "create", "named", check=True)
        self.cluster("deploy", "--wait", "-", check=True, input=f"""
            name = "queue"
            project = "named"
            kind = "service"
            image = "{self.image}"
            command = ["sh", "-c", "{line}"]
            colocate = "data"
            network.mode = "cluster"
            deployment.healthy_for = "300ms"
            volumes = [{{ kind = "persistent", source = "data", target = "/v" }}]""")
        main = self.script("main", line, mount("claim", "/v"),
                           env=[{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}])
        for rows in (2, 3):
            self.deploy("named", workload("Deployment", "queue", main, {"minReadySeconds": 1}, volumes=[CLAIM]))
            self.assertEqual(["row"] * rows, self.inside("named~queue", "cat /v/$POD"))
            self.cluster("projects", "remove", "named", check=True)

    def test_the_separate_volumes_of_one_claim_stay_on_their_agents(self):
        def deployment(name, agent, claim, **fields):
            main = self.script("main", f"echo {name} >>/v/f; exec sleep 999", mount("v", "/v", **fields),
                               readinessProbe={"exec": {"command": ["true"]}, "periodSeconds": 1})
            return workload("Deployment", name, main, nodeSelector=agent and {"agent": agent},
                            volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": claim}}])

        self.deploy("apart", *(deployment(name, agent["id"], separate_volume(name))
                               for name, agent in zip("ab", self.cluster.json("agents"), strict=True)))
        self.deploy("apart", *(deployment(name, None, "data", subPath=name) for name in "ab"))
        self.assertEqual(list("aabb"), self.inside("apart~a", "cat /v/f") + self.inside("apart~b", "cat /v/f"))
        self.cluster("projects", "remove", "apart", check=True)

    def test_a_service_may_select_one_pod_which_finds_that_name_before_it_runs(self):
        main = self.script("main", "hostname >/tmp/name; exec httpd -f -h /tmp",
                           readinessProbe={"tcpSocket": {"port": 80}, "periodSeconds": 1})
        first = self.script("first", "nslookup -type=a to-$HOSTNAME.default.svc")
        services = [{"kind": "Service", "metadata": {"name": f"to-db-{i}"}, "spec": {
            "selector": {"statefulset.kubernetes.io/pod-name": f"db-{i}"},
            "ports": [{"port": 80 + i, "targetPort": 80}]}} for i in (0, 1)]
        self.deploy("single", workload("StatefulSet", "db", main, {"serviceName": "db", "replicas": 2},
                                       initContainers=[first]), *services)
        for client, address, name in ((1, "to-db-0", "db-0"), (0, "to-db-1.default.svc.cluster.local:81", "db-1")):
            self.assertEqual([name] * 4, self.inside(f"single~db.{client}", "wget -qO-" + f" {address}/name" * 4))
        self.cluster("projects", "remove", "single", check=True)

    def test_a_volume_may_be_mounted_within_a_config_map(self):
        main = self.script("main", "echo b >/c/e/f; cat /c/a /c/e/f /c/more", mount("e", "/c/e"), mount("c", "/c"),
                           mount("c", "/c/more", subPath="a"))
        self.deploy("nested", {"kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"a": "a\n"}},
                    job("pod", main, volumes=[{"name": "e"}, {"name": "c", "configMap": {"name": "c"}}]))
        self.assertEqual(list("aba"), self.output("nested~pod"))

    def test_hooks_run_at_their_events_in_the_order_of_their_weights(self):
        hooks = (("a", "pre-install", 10), ("b", "pre-install,pre-upgrade", 9), ("c", "pre-upgrade", -1),
                 ("d", "post-delete", 0), ("main", "", 0))
        for version in (1, 2):
            self.deploy("chart", *(
                job(name, self.script(name, f"echo {name}{version} >>/d/log; cat /d/log", mount("claim", "/d")),
                    volumes=[CLAIM], annotations={"helm.sh/hook": events, "helm.sh/hook-weight": str(weight)})
                for name, events, weight in hooks))
        self.assertEqual("b1 a1 main1 c2 b2 main2".split(), self.output("chart~main"))

    def run_ecs_task(self, *containers, **fields):
        """Returns a function that describes the task."""
        common = {"image": self.image, "entryPoint": ["sh", "-ec"], "memoryReservation": 6, "stopTimeout": 1}
        self.call("RegisterTaskDefinition", family="a", networkMode="awsvpc",
                  containerDefinitions=[common | one for one in containers], **fields)
        arn = self.call("RunTask", taskDefinition="a")["tasks"][0]["taskArn"]
        self.addCleanup(self.call, "StopTask", task=arn)
        return lambda: self.call("DescribeTasks", tasks=[arn])["tasks"][0]

    def test_an_ecs_container_only_reads_its_read_only_mount_and_may_exceed_its_reservation(self):
        point = {"sourceVolume": "v", "containerPath": "/v"}
        task = self.run_ecs_task(
            {"name": "writer", "command": ["echo 7 >/v/f"], "essential": False, "mountPoints": [point]},
            {"name": "reader", "mountPoints": [point | {"readOnly": True}],
             "command": ["dd if=/dev/zero of=/dev/null bs=40M count=1; "
                         "echo 8 | tee /v/f /sandbox/volumes/v/f || exit $(cat /v/f)"],
             "dependsOn": [{"containerName": "writer", "condition": "SUCCESS"}]}, volumes=[{"name": "v"}])
        until(lambda: task()["lastStatus"] == "STOPPED", 20, "the task has ended")
        self.assertEqual(7, task()["containers"][1].get("exitCode"), task())

    def test_ecs_tasks_go_to_their_shared_volume_unless_several_agents_have_one(self):
        def runs_seen(family, operation="RunTask", **fields):
            arn = self.call(operation, taskDefinition=family, **fields)["tasks"][0]["taskArn"]
            return until(lambda: self.call("DescribeTasks", tasks=[arn])["tasks"][0]["containers"][0].get("exitCode"),
                         20, "the task has ended")

        agents = [one["id"] for one in self.cluster.json("agents")]
        for family, holders in (("first", agents[:1]), ("second", agents[1:]), ("both", agents)):
            self.call("RegisterTaskDefinition", family=family, networkMode="none", containerDefinitions=[{
                "name": "a", "image": self.image, "entryPoint": ["sh", "-c", "echo >>/v/f; exit $(wc -l </v/f)"],
                "memory": 32, "mountPoints": [{"sourceVolume": family, "containerPath": "/v"}]}],
                volumes=[{"name": family, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}])
            for agent in holders:
                self.assertEqual(1, runs_seen(family, "StartTask", containerInstances=[agent]))
            self.assertEqual(2, runs_seen(family), family)

    def test_an_ecs_container_restarts_only_after_its_period_and_not_after_an_ignored_code(self):
        def counter(line, **policy):
            return {"name": "counter", "command": ["echo >>/v/f; n=$(wc -l </v/f); " + line + "; exit $n"],
                    "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}],
                    "restartPolicy": {"enabled": True} | policy}

        idle = {"name": "idle", "command": ["exec sleep 999"], "stopTimeout": 0}
        cases = [(1, counter("true")), (2, counter("[ $n = 2 ] || sleep 4", restartAttemptPeriod=2)),
                 (1, counter("sleep 2", restartAttemptPeriod=1, ignoredExitCodes=[1]))]
        tasks = [(runs, self.run_ecs_task(*others, one | {"stopTimeout": 0}, volumes=[{"name": "v"}]))
                 for runs, one in cases for others in ([], [idle])]
        for runs, task in tasks:
            until(lambda task=task: task()["lastStatus"] == "STOPPED", 30, "the task has ended")
            self.assertEqual(runs, task()["containers"][-1].get("exitCode"), task())

    def test_an_ecs_task_fails_to_start_if_a_dependency_hangs_or_fails(self):
        def start(condition, line, **fields):
            return self.run_ecs_task(
                {"name": "first", "command": [line], "essential": False, "stopTimeout": 0} | fields,
                {"name": "app", "command": ["true"], "stopTimeout": 0,
                 "dependsOn": [{"containerName": "first", "condition": condition}]})

        start("SUCCESS", "sleep 999")
        for task in (start("COMPLETE", "sleep 999", startTimeout=1), start("SUCCESS", "exit 3"),
                     start("HEALTHY", "sleep 999", startTimeout=1, healthCheck={"command": ["CMD", "sleep", "999"]})):
            until(lambda task=task: task()["lastStatus"] == "STOPPED", 20, "the task has ended")
            self.assertEqual("TaskFailedToStart", task()["stopCode"], task())
            self.assertIn("container first", task()["stoppedReason"])
        until(lambda: "waits for its init containers" in str(self.cluster.json("tasks")), 20, "the wait is shown")

    def test_each_ecs_container_has_its_own_health(self):
        def health(task):
            return [one["healthStatus"] for one in (task, *task["containers"])]

        for check, status in (("false", "UNHEALTHY"), ("true", "HEALTHY")):
            task = self.run_ecs_task({"name": "web", "command": ["exec sleep 999"]}, {
                "name": "app", "command": ["exec sleep 999"],
                "healthCheck": {"command": ["CMD", check], "interval": 1, "retries": 1}})
            until(lambda task=task, status=status: health(task()) == [status, "UNKNOWN", status], 20, status)
        self.call("CreateService", serviceName="pair", taskDefinition=task()["taskDefinitionArn"], desiredCount=1)
        self.addCleanup(self.call, "DeleteService", service="pair", force=True)
        arns = until(lambda: self.call("ListTasks", serviceName="pair")["taskArns"], 20, "the service has a task")
        until(lambda: health(self.call("DescribeTasks", tasks=arns)["tasks"][0]) == ["HEALTHY", "UNKNOWN", "HEALTHY"],
              20, "the service's task is healthy")

    def test_an_ecs_task_has_an_interface_and_no_health_within_its_start_period(self):
        starting, failing = (self.run_ecs_task({"name": "a", "command": ["exec sleep 999"], "healthCheck": {
            "command": ["CMD", "false"], "interval": 1, "retries": 1, "startPeriod": period}}) for period in (300, 0))
        until(lambda: failing()["healthStatus"] == "UNHEALTHY" and starting()["lastStatus"] == "RUNNING", 20,
              "both tasks run, and one is unhealthy")
        task = starting()
        self.assertEqual("UNKNOWN", task["healthStatus"])
        address = task["containers"][0]["networkInterfaces"][0]["privateIpv4Address"]
        self.assertIn({"name": "privateIPv4Address", "value": address}, task["attachments"][0]["details"])


if __name__ == "__main__":
    run_in_namespaces("--net")
