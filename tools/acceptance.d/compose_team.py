"""The scenario of compose_shop on a cluster from `create`, run from the laptop by a developer under a quota."""
from __future__ import annotations

import json
import pathlib
import signal
import sys
import tarfile

import compose_shop
import docker_setup
import local_mesos
import machines
import shop_images
import team_machines


def push(registry: docker_setup.Registry, images: str, name: str) -> None:
    """A developer may not use images from the agents' own files."""
    with tarfile.open(f"{images.partition(':')[2]}/{name}") as archive:
        def read(path: str) -> bytes:
            file = archive.extractfile(path)
            assert file is not None
            return file.read()

        parts = json.loads(read("manifest.json"))[0]
        manifest = registry.put("manifest.v1+json", {
            "schemaVersion": 2, "config": registry.put("config.v1+json", read(parts["Config"])),
            "layers": [registry.put("layer.v1.tar", read(path)) for path in parts["Layers"]]})
    registry.contents[f"{name}:latest"] = registry.contents[str(manifest["digest"])]


def expect_route(address: str, project: str) -> None:
    customer = compose_shop.Customer(project, f"http://{address}")
    local_mesos.until(lambda: customer.request("GET", "/orders").startswith(project), 30,
                      f"the ingress at {address} serves {project}")


def main() -> None:
    signal.signal(signal.SIGTERM, compose_shop.end)
    build, images = sys.argv[1:]
    machines.go_apart()
    with team_machines.team_cluster(pathlib.Path(build)) as cluster:
        registry = docker_setup.Registry(team_machines.LAPTOP)
        for name in ("web", "postgres", "redis"):
            push(registry, images, name)
        cluster.create(f"--insecure-registry {registry.address}", has_ingress=True)
        cluster.invite(*compose_shop.PORTS)
        agents = [cluster.network[f"agent-{number}"] for number in machines.MACHINES]
        shop = local_mesos.Operator(cluster)
        compose_shop.use(shop, registry.address, cluster.restart,
                         [f"nsenter --target={agent.power.pid} --net" for agent in agents])
        for project in compose_shop.PORTS:
            shop.run("deploy", *compose_shop.deploy_arguments(project, registry.address),
                     str(shop_images.SHOP / "routes.yaml"))
            for agent in agents:
                expect_route(agent.address, project)
        print("the ingress of each agent serves both shops", flush=True)
        print(shop.run("quota", "show"), shop.run("volumes"), sep="", flush=True)
        for project in compose_shop.PORTS:
            shop.run("projects", "remove", project)


if __name__ == "__main__":
    main()
