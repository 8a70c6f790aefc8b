"""Uses Swarm's objects with docker-py. It runs in the environment that docker_swarm.py installs."""
import importlib
import os
import sys

from local_mesos import until


def main() -> None:
    docker = importlib.import_module("docker")
    client = docker.DockerClient(os.environ["DOCKER_HOST"])
    network = client.networks.create("python", driver="overlay")
    secret = client.secrets.create(name="key", data=b"hello\n")
    service = client.services.create(
        sys.argv[1], ["sh", "-c", "cat /run/secrets/key; exec sleep 600"], networks=["python"], stop_signal="SIGKILL",
        mode=docker.types.ServiceMode("replicated", 1), secrets=[docker.types.SecretReference(secret.id, "key")],
        resources=docker.types.Resources(mem_limit=32 << 20), endpoint_spec=docker.types.EndpointSpec(ports={8090: 80}))
    service.scale(2)
    until(lambda: [one["Status"]["State"] for one in service.tasks()] == ["running"] * 2, 60, "two tasks run")
    until(lambda: list(service.logs(stdout=True)) == [b"hello\n"] * 2, 30, "both have printed the secret")
    service.reload()
    service.force_update()
    until(lambda: len(service.tasks({"desired-state": "shutdown"})) == 2, 60, "both are replaced")

    # Airflow runs its commands in this way.
    once = client.services.create(sys.argv[1], ["false"], restart_policy=docker.types.RestartPolicy("none"))
    until(lambda: [one["Status"]["State"] for one in once.tasks()] == ["failed"], 60, "the command has failed")
    for created in once, service, secret, network:
        created.remove()


if __name__ == "__main__":
    main()
