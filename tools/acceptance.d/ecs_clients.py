"""aws-cli and boto3 run tasks and services through the ECS API, also while the leading master dies."""
from __future__ import annotations

import concurrent.futures
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import urllib.request
from typing import Any

import installation
import local_mesos
import machines
from ecs_session import Session, expect, expect_error
from local_mesos import until

SERVE = "echo $WORD > /www/index.html; exec httpd -f -p 80 -h /www"


def make_image(directory: pathlib.Path) -> None:
    programs = directory / "root/bin"
    programs.mkdir(parents=True)
    shutil.copy("/usr/bin/busybox", programs)
    for name in ("sh", "sleep", "httpd", "wget", "cat"):
        (programs / name).symlink_to("busybox")
    buildah = ["buildah", "--root", f"{directory}/storage", "--runroot", f"{directory}/run", "--storage-driver", "vfs"]
    for step in (["from", "--name", "new", "scratch"], ["copy", "new", f"{directory}/root", "/"],
                 ["commit", "-q", "new", f"oci:{directory}/image:1"]):
        subprocess.run([*buildah, *step], check=True, stdout=subprocess.DEVNULL)


def container(session: Session, name: str, line: str, **more: object) -> dict[str, Any]:
    return {"name": name, "image": f"oci:{session.cluster.directory}/image:1", "memory": 32, "stopTimeout": 2,
            "entryPoint": ["sh", "-c"], "command": [line], **more}


def web_definition(session: Session, port: int, line: str = SERVE) -> dict[str, Any]:
    web = container(session, "web", line, environment=[{"name": "WORD", "value": "one"}],
                    portMappings=[{"containerPort": 80, "hostPort": port}],
                    mountPoints=[{"sourceVolume": "pages", "containerPath": "/www"}],
                    healthCheck={"command": ["CMD-SHELL", "wget -qO- 127.0.0.1"], "interval": 5})
    return {"family": "web", "volumes": [{"name": "pages"}], "containerDefinitions": [web]}


def expect_page(port: int, word: str) -> None:
    until(lambda: str(urllib.request.urlopen(f"http://127.0.0.1:{port}", timeout=2).read(), "utf-8").strip() == word, 30,
          f"port {port} serves {word}")


def use_command_line(session: Session) -> None:
    aws = session.aws
    aws("create-cluster --cluster-name My_Shop")
    aws("register-task-definition --cli-input-json", json.dumps(web_definition(session, 8080)))
    run = aws("run-task --cluster My_Shop --task-definition web --count 2")
    expect([one["reason"] for one in run["failures"]], ["RESOURCE:PORTS"])
    task = run["tasks"][0]["taskArn"]
    aws("wait tasks-running --cluster My_Shop --tasks", task)
    expect_page(8080, "one")
    aws("stop-task --cluster My_Shop --task", task)
    aws("wait tasks-stopped --cluster My_Shop --tasks", task)
    aws("create-service --cluster My_Shop --service-name web --task-definition web --desired-count 2")
    session.wait("services_stable", cluster="My_Shop", services=["web"])
    # Deploy tools register what they have read, without the fields that the request lacks.
    read = aws("describe-task-definition --task-definition web")["taskDefinition"]
    read["containerDefinitions"][0]["environment"][0]["value"] = "two"
    known = session.ecs.meta.service_model.shape_for("RegisterTaskDefinitionRequest").members
    aws("register-task-definition --cli-input-json", json.dumps({name: read[name] for name in read if name in known}))
    aws("update-service --cluster My_Shop --service web --task-definition web:2")
    session.cluster.kill(session.cluster.leader())
    aws("wait services-stable --cluster My_Shop --services web")
    expect_page(8080, "two")
    tasks = aws("list-tasks --cluster My_Shop --service-name web --page-size 1")["taskArns"]
    expect(len(tasks), 2)
    session.ecs.update_service(cluster="My_Shop", service="web", desiredCount=1)
    session.wait("services_stable", cluster="My_Shop", services=["web"])
    expect(len(session.ecs.list_tasks(cluster="My_Shop", serviceName="web")["taskArns"]), 1)
    described = session.ecs.describe_tasks(cluster="My_Shop", tasks=tasks)["tasks"]
    expect(sorted(one["desiredStatus"] for one in described), ["RUNNING", "STOPPED"])
    aws("delete-service --cluster My_Shop --service web --force")
    aws("wait services-inactive --cluster My_Shop --services web")
    session.wait("tasks_stopped", cluster="My_Shop", tasks=tasks)
    session.ecs.delete_cluster(cluster="My_Shop")
    session.operator.run("up")


def replay_mesos_driver(session: Session) -> None:
    ecs = session.ecs
    ecs.register_task_definition(**web_definition(session, 0))
    for cluster in ("default", ecs.create_cluster(clusterName="mesos")["cluster"]["clusterArn"]):
        arns = ecs.list_container_instances(cluster=cluster)["containerInstanceArns"]
        for one in ecs.describe_container_instances(cluster=cluster, containerInstances=arns)["containerInstances"]:
            expect([part["name"] for part in one["remainingResources"] if part["integerValue"]], ["CPU", "MEMORY"])
        started = ecs.start_task(cluster=cluster, taskDefinition="web", containerInstances=[*arns, "unknown"])
        expect([one["containerInstanceArn"] for one in started["tasks"]], arns)
        expect([one["reason"] for one in started["failures"]], ["MISSING"])
        tasks = [one["taskArn"] for one in started["tasks"]]
        session.wait("tasks_running", cluster=cluster, tasks=tasks)
        for one in ecs.describe_tasks(cluster=cluster, tasks=tasks)["tasks"]:
            expect_page(one["containers"][0]["networkBindings"][0]["hostPort"], "one")
            ecs.stop_task(cluster=cluster, task=one["taskArn"], reason="enough")
        session.wait("tasks_stopped", cluster=cluster, tasks=tasks)
        expect({one["stoppedReason"] for one in ecs.describe_tasks(cluster=cluster, tasks=tasks)["tasks"]}, {"enough"})


def run_dependent_containers(session: Session) -> None:
    definition = web_definition(session, 0, f"sleep 2; {SERVE}")
    definition.update(family="chain", networkMode="awsvpc")
    pages = [{"sourceContainer": "web"}]
    definition["containerDefinitions"] += [
        container(session, "Fetch", "wget -qO /www/copy 127.0.0.1", essential=False, volumesFrom=pages,
                  dependsOn=[{"containerName": "web", "condition": "HEALTHY"}]),
        container(session, "main", "exit 1", volumesFrom=pages,
                  dependsOn=[{"containerName": "Fetch", "condition": "SUCCESS"}])]
    session.ecs.register_task_definition(**definition)
    overrides = {"containerOverrides": [{"name": "web", "environment": [{"name": "WORD", "value": "7"}]},
                                        {"name": "main", "command": ["exit $(cat /www/copy)"]}]}
    tasks = [session.ecs.run_task(taskDefinition="chain", overrides=overrides)["tasks"][0]["taskArn"]]
    session.wait("tasks_stopped", tasks=tasks)
    containers = session.ecs.describe_tasks(tasks=tasks)["tasks"][0]["containers"]
    expect([one.get("exitCode") for one in containers], [None, 0, 7])


def repeat_during_failover(session: Session) -> None:
    ecs = session.ecs
    ecs.register_task_definition(family="nap", containerDefinitions=[container(session, "nap", "sleep 1000")])

    def start(number: int) -> list[str]:
        if number == 6:
            session.cluster.kill(session.cluster.leader())
        run = ecs.run_task(taskDefinition="nap", count=2, clientToken=f"token-{number // 2 % 6}", startedBy="test")
        expect(run["failures"], [])
        return [one["taskArn"] for one in run["tasks"]]

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        tasks = {task for run in pool.map(start, range(24)) for task in run}
    expect(len(tasks), 12)
    expect(len([job for job in session.operator.rows("jobs") if job["name"] == "ecs-nap"]), 12)
    expect(set(ecs.list_tasks(startedBy="test")["taskArns"]), tasks)
    expect_error("ConflictException", ecs.run_task, taskDefinition="nap", clientToken="token-0")
    for task in tasks:
        ecs.stop_task(task=task)
    session.wait("tasks_stopped", tasks=list(tasks))


def place_and_drain(session: Session) -> None:
    ecs = session.ecs
    arns = ecs.list_container_instances()["containerInstanceArns"]
    run = ecs.run_task(taskDefinition="nap", count=len(arns) + 1, placementConstraints=[{"type": "distinctInstance"}])
    expect(sorted(one["containerInstanceArn"] for one in run["tasks"]), arns)
    attributes = [{"name": "disk", "value": "ssd", "targetId": arns[0]}]
    ecs.put_attributes(attributes=attributes)
    expect(ecs.list_container_instances(filter="attribute:disk == ssd")["containerInstanceArns"], arns[:1])
    rule = {"type": "memberOf", "expression": "attribute:disk == ssd"}
    task = ecs.run_task(taskDefinition="nap", group="ssd", placementConstraints=[rule])["tasks"][0]
    expect(task["containerInstanceArn"], arns[0])
    ecs.delete_attributes(attributes=attributes)
    ecs.update_container_instances_state(containerInstances=arns[:1], status="DRAINING")
    session.wait("tasks_stopped", tasks=[task["taskArn"]])
    ecs.update_container_instances_state(containerInstances=arns[:1], status="ACTIVE")
    ecs.create_service(serviceName="daemon", taskDefinition="nap", schedulingStrategy="DAEMON")
    session.wait("services_stable", services=["daemon"])
    expect(ecs.delete_service(service="daemon")["service"]["runningCount"], len(arns))
    session.wait("services_inactive", services=["daemon"])
    expect(len(ecs.list_tasks(family="nap")["taskArns"]), len(arns) - 1)


def roll_back(session: Session) -> None:
    ecs = session.ecs
    good = ecs.describe_task_definition(taskDefinition="web")["taskDefinition"]["taskDefinitionArn"]
    ecs.create_service(serviceName="safe", taskDefinition=good, desiredCount=1,
                       deploymentConfiguration={"deploymentCircuitBreaker": {"enable": True, "rollback": True}})

    def expect_deployments(*states: str) -> None:
        def have_ended() -> bool:
            listed = ecs.list_service_deployments(service="safe")["serviceDeployments"]
            arns = [one["serviceDeploymentArn"] for one in listed]
            found = ecs.describe_service_deployments(serviceDeploymentArns=arns)
            return tuple(one["status"] for one in found["serviceDeployments"]) == states

        until(have_ended, 90, f"the deployments are {states}")

    expect_deployments("SUCCESSFUL")
    ecs.register_task_definition(**web_definition(session, 0, "exit 1"))
    ecs.update_service(service="safe", taskDefinition="web")
    expect_deployments("ROLLBACK_SUCCESSFUL", "SUCCESSFUL")
    expect(ecs.update_service(service="safe", forceNewDeployment=True)["service"]["taskDefinition"], good)
    expect_deployments("SUCCESSFUL", "ROLLBACK_SUCCESSFUL", "SUCCESSFUL")
    events = ecs.describe_services(services=["safe"])["services"][0]["events"]
    expect("(service safe) has reached a steady state." in [one["message"] for one in events], True)


def tag_and_delete(session: Session) -> None:
    ecs = session.ecs
    clusters = ecs.list_clusters()["clusterArns"]
    expect([one["clusterName"] for one in ecs.describe_clusters(clusters=clusters)["clusters"]], ["default", "mesos"])
    definitions = ecs.list_task_definitions(familyPrefix="chain")["taskDefinitionArns"]
    for arn in [*clusters, *definitions, *ecs.list_services()["serviceArns"], *ecs.list_tasks()["taskArns"],
                *ecs.list_container_instances()["containerInstanceArns"]]:
        ecs.tag_resource(resourceArn=arn, tags=[{"key": "a", "value": "1"}, {"key": "b", "value": "2"}])
        ecs.untag_resource(resourceArn=arn, tagKeys=["a"])
        expect(ecs.list_tags_for_resource(resourceArn=arn)["tags"], [{"key": "b", "value": "2"}])
    ecs.deregister_task_definition(taskDefinition=definitions[0])
    expect(ecs.list_task_definition_families(status="ACTIVE")["families"], ["nap", "web"])
    expect(ecs.delete_task_definitions(taskDefinitions=definitions)["failures"], [])
    expect_error("InvalidSignatureException", session.client(
        aws_access_key_id=os.environ["AWS_ACCESS_KEY_ID"], aws_secret_access_key="invented").list_clusters)


def import_definition(session: Session) -> None:
    described = json.dumps(session.aws("describe-task-definition --task-definition web:2"))
    session.operator.run("deploy", "--wait", "-", given=session.operator.run("import", "-", given=described))
    expect_page(8080, "two")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(buildah="buildah", skopeo="skopeo", busybox="busybox-static")
    machines.run_apart(__file__, str(build), str(cache.python("aws", "awscli==1.46.3", "boto3==1.45.8")))


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    machines.go_apart()
    with local_mesos.Cluster(pathlib.Path(sys.argv[1])) as cluster:
        make_image(pathlib.Path(cluster.directory))
        session = Session(cluster, pathlib.Path(sys.argv[2]))
        for step in (use_command_line, replay_mesos_driver, run_dependent_containers, repeat_during_failover,
                     place_and_drain, roll_back, tag_and_delete, import_definition):
            print(step.__name__.replace("_", " "), flush=True)
            step(session)
        print(f"{len(session.validated)} responses of {len(set(session.validated))} operations have botocore's shapes")


if __name__ == "__main__":
    main()
