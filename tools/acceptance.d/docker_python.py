"""Uses docker-py and testcontainers with the host in DOCKER_HOST. The argument is an image of busybox."""
from __future__ import annotations

import importlib
import io
import sys
import tarfile

from docker_engine import expect, page_at


def use_docker_py(image: str) -> None:
    client = importlib.import_module("docker").from_env()
    client.images.remove(image)  # `run` must notice that it has to pull.
    expect(client.containers.run(image, "echo hello", remove=True), b"hello\n")
    events = client.events(decode=True, filters={"event": "die", "label": "team=a"})
    network = client.networks.create("py")
    container = client.containers.run(image, ["sh", "-c", "echo a; echo b; exec sleep 600"], detach=True,
                                      labels={"team": "a"}, network="py", volumes=["py:/data"], init=True)
    expect(next(container.logs(stream=True)), b"a\n")
    expect(client.containers.list(filters={"label": "team"}), [container])
    for _ in range(10):
        expect(tuple(container.exec_run("sh -c 'echo o; echo e >&2; exit 2'", demux=True)), (2, (b"o\n", b"e\n")))
    parts, status = container.get_archive("/www/index.html")
    archive = b"".join(parts)
    expect((status["size"], tarfile.open(fileobj=io.BytesIO(archive)).getnames()), (4, ["index.html"]))
    container.put_archive("/data", archive)
    expect(container.exec_run("cat index.html", workdir="/data").output, b"one\n")
    container.kill("USR1")
    expect(next(events)["Actor"]["Attributes"]["exitCode"], "138")
    expect(container.wait()["StatusCode"], 138)
    container.remove()
    network.remove()
    client.volumes.get("py").remove()


def use_testcontainers(image: str) -> None:
    container = importlib.import_module("testcontainers.core.container").DockerContainer(image)
    with container.with_command("httpd -f -h /www").with_exposed_ports(80):
        expect(page_at(f":{container.get_exposed_port(80)}"), "one")
        expect(container.exec("true").exit_code, 0)


if __name__ == "__main__":
    use_docker_py(sys.argv[1])
    use_testcontainers(sys.argv[1])
