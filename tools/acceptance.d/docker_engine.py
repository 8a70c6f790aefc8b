"""Docker's CLI, Compose, docker-py and testcontainers use a cluster as one host, while its leader is killed."""
from __future__ import annotations

import os
import pathlib
import pty
import select
import signal
import subprocess
import sys
import termios
import time
import urllib.request
from collections.abc import Callable

import compose_shop
import docker_setup
import installation
import local_mesos
import machines
import team_machines
from docker_setup import Docker
from local_mesos import Failure, until

AGENT_VARIABLE = "TC_HOST"  # It names a machine with the published ports, also for testcontainers.
COMPOSE = """
services:
  db:
    image: IMAGE
    command: sh -c 'test -f /data/index.html || echo $$WORD >/data/index.html; exec httpd -f -h /data'
    environment: {WORD: "${COMPOSE_PROJECT_NAME}"}
    volumes: ["data:/data"]
    restart: unless-stopped
    healthcheck: {test: "wget -qO- 127.0.0.1", interval: 1s}
  web:
    image: IMAGE
    command: sh -c 'wget -qO- db | cat - /note >/www/index.html; exec httpd -f -h /www'
    ports: ["80"]
    configs: [note]
    labels: {release: first}
    depends_on: {db: {condition: service_healthy}}
  report:
    image: IMAGE
    command: sh -c 'wget -qO- db; exit 4'
    profiles: [manual]
volumes: {data: {}}
configs: {note: {content: open}}
"""


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"expected {wanted!r}, but found {found!r}")


def expect_in(part: str, text: str) -> None:
    if part not in text:
        raise Failure(f"expected {part!r} in {text!r}")


def page_at(published: str) -> str:
    url = f"http://{os.environ[AGENT_VARIABLE]}:{published.rpartition(':')[2]}"
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return str(until(lambda: str(opener.open(url, timeout=5).read(), "utf-8").strip(), 30, f"{url} responds"))


def converse(docker: Docker, arguments: list[str], last_keys: bytes) -> int:
    """Types into a shell on a terminal, and returns the exit code of the CLI."""
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(ours, (31, 91))
    with subprocess.Popen([docker.program, *arguments], env=docker.environment, stdin=theirs, stdout=theirs,
                          stderr=theirs, start_new_session=True) as process:
        try:
            os.write(ours, b"until stty size | grep -q '31 91'; do sleep 0.1; done; echo si''zed\n")
            output = b""
            while b"sized" not in output:
                if not select.select([ours], [], [], 60)[0]:
                    raise Failure(f"docker {arguments} has only shown {output!r}")
                output += os.read(ours, 4096)
            os.write(ours, last_keys)
            return process.wait(60)
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def run_commands(docker: Docker, image: str) -> None:
    expect_in("libcluster", docker.run("version"))
    expect_in("libcluster", docker.run("info"))
    expect(docker.run("run", "--rm", image, "sh", "-c", "echo out; echo err >&2; exit 3", code=3).split()[0], "out")
    expect(docker.run("images", "--format", "{{.Repository}}:{{.Tag}}"), image)
    expect(docker.run("run", "--rm", "-i", image, "wc", "-c", given="x" * 3_000_000), "3000000")
    expect(docker.run("run", "--rm", "-u", "web", "-w", "/www", "-e", "A=b", "-m", "64m", "--cpus", "0.5",
                      "--shm-size", "1m", image, "sh", "-c", "echo $A $PWD $(id -u)"), "b /www 33")
    docker.run("run", "--rm", image, "no-such-program", code=127)
    docker.run("run", "--rm", image + "-missing", code=125)
    expect_in("HostConfig.PidMode", docker.run("run", "--pid", "host", image, code=125))
    expect(docker.run("ps", "-aq"), "")
    (docker.home / "context").mkdir()
    (docker.home / "context/Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /\n")


def use_terminals(docker: Docker, image: str) -> None:
    expect(converse(docker, ["run", "--rm", "-it", image], b"exit 5\n"), 5)
    detach = b"\x10\x11"
    has_tls = "DOCKER_TLS_VERIFY" in docker.environment  # Only then does the CLI notice that it has detached.
    expect(converse(docker, ["run", "-it", "--name", "left", image], detach), 0 if has_tls else 1)
    expect(converse(docker, ["attach", "left"], detach), 1)
    expect(converse(docker, ["exec", "-it", "left", "ash"], detach), 1 if has_tls else 0)
    docker.run("exec", "left", "pidof", "ash")
    docker.run("rm", "-f", "left")
    docker.run("run", "-dit", "--name", "shell", image)
    expect(converse(docker, ["exec", "-it", "shell", "sh"], b"exit 6\n"), 6)
    expect(converse(docker, ["attach", "shell"], b"exit 7\n"), 7)
    expect_in("sized", docker.run("logs", "shell"))
    docker.run("rm", "shell")


def copy_files(docker: Docker, image: str) -> None:
    name = "long" * 40
    (docker.home / "tree").mkdir()
    (docker.home / "tree" / name).write_text("data" * 500_000)
    (docker.home / "tree/link").symlink_to(name)
    docker.run("create", "--name", "files", "-v", "kept:/kept", image, "sh", "-c", "wc -c </in/link | tee /kept/size")
    docker.run("cp", "tree", "files:/in")
    expect(docker.run("start", "-a", "files"), "2000000")
    docker.run("cp", "files:/in", "back")
    expect((docker.home / "back/link").read_text() == "data" * 500_000, True)
    expect_in("Could not find", docker.run("cp", "files:/missing", ".", code=1))
    docker.run("rm", "files")
    expect(docker.run("run", "--rm", "-v", "kept:/kept:ro", image, "cat", "/kept/size"), "2000000")
    docker.run("volume", "rm", "kept")


def keep_an_image(docker: Docker, image: str) -> None:
    docker.run("run", "-d", "--name", "draft", image, "sleep", "600")
    docker.run("exec", "draft", "touch", "/new")
    expect_in("sleep 600", docker.run("top", "draft"))
    expect(docker.run("diff", "draft"), "A /new")
    docker.run("commit", "-c", "CMD ls /new", "draft", "kept")
    docker.run("pause", "draft")
    docker.run("rm", "-f", "draft")
    docker.run("save", "-o", "kept.tar", "kept")
    docker.run("rmi", "kept")
    expect(docker.run("load", "-i", "kept.tar"), "Loaded image: kept:latest")
    expect(docker.run("run", "--rm", "kept"), "/new")
    expect_in("Images", docker.run("system", "df"))


def start_servers(docker: Docker, image: str) -> None:
    docker.run("network", "create", "front")
    for number in 1, 2:
        docker.run("run", "-d", "--init", "--name", f"web{number}", "--network", "front", "-p", f"808{number}:80",
                   "-e", f"constraint:node==agent-{number}", image, "httpd", "-f", "-h", "/www")
        expect(page_at(docker.run("port", f"web{number}", "80")), "one")
    expect(docker.run("inspect", "-f", "{{.Node.Name}}", "web1", "web2").split(), ["agent-1", "agent-2"])
    expect_in("already allocated", docker.run("run", "--rm", "-p", "8081:80", image, code=125))
    docker.run("exec", "-i", "web2", "tee", "/www/index.html", given="changed")
    expect(docker.run("exec", "web1", "wget", "-qO-", "web2"), "changed")
    expect_in("web1", docker.run("stats", "--no-stream"))


def compose_up(docker: Docker, image: str) -> None:
    (docker.home / "compose.yaml").write_text(COMPOSE.replace("IMAGE", image))
    for project in "books", "games":
        docker.run("compose", "-p", project, "up", "-d", "--wait")
        expect(page_at(docker.run("compose", "-p", project, "port", "web", "80")), f"{project}\nopen")


def remove_servers(docker: Docker, _: str) -> None:
    docker.run("restart", "web2")
    expect(page_at(":8082"), "changed")
    docker.run("stop", "web1")
    docker.run("kill", "web2")
    expect(docker.run("wait", "web1", "web2").split(), ["143", "137"])
    docker.run("rm", "web1", "web2")
    docker.run("network", "rm", "front")
    actions = docker.run("events", "--since", "1h", "--until", f"{time.time():.3f}", "-f", "container=web1",
                         "--format", "{{.Action}}")
    expect([one for one in actions.splitlines() if not one.startswith("exec")],
           ["create", "start", "kill", "die", "stop", "destroy"])


def compose_down(docker: Docker, image: str) -> None:
    books = ("compose", "-p", "books")
    before = [docker.run(*books, "ps", "-q", name) for name in ("db", "web")]
    (docker.home / "compose.yaml").write_text(COMPOSE.replace("IMAGE", image).replace("first", "second"))
    docker.run(*books, "up", "-d")
    expect([docker.run(*books, "ps", "-q", name) in before for name in ("db", "web")], [True, False])
    expect_in("books", docker.run(*books, "run", "--rm", "report", code=4))
    expect_in("| books", docker.run(*books, "up", "--exit-code-from", "report", "report", code=4))
    for project in "books", "games":
        docker.run("compose", "-p", project, "--profile", "manual", "down", "-v")
    expect(docker.run("ps", "-aq") + docker.run("volume", "ls", "-q"), "")


def enter_a_service(docker: Docker, image: str) -> None:
    docker.run("service", "create", "-d", "--name", "api", image, "sh", "-c", "echo up; exec sleep 600")
    container = until(lambda: docker.run("ps", "-qf", "name=api"), 60, "the service has a container")
    expect(docker.run("exec", container, "cat", "/www/index.html"), "one")
    expect(docker.run("logs", container), "up")
    expect_in("belongs to a service", docker.run("stop", container, code=1))
    docker.run("service", "rm", "api")


def use(cluster: local_mesos.Servers, docker: Docker, image: str, python: str) -> None:
    def kill_leader(docker: Docker, _: str) -> None:
        before = docker.run("ps", "-q")
        cluster.kill(cluster.leader())
        if isinstance(cluster, team_machines.TeamCluster):
            docker.read_variables()  # Only masters on one machine share an address.
        until(lambda: docker.attempt(["ps"]).returncode == 0, 60, "another master serves the address")
        expect(docker.run("ps", "-q"), before)

    def use_python(_: Docker, name: str) -> None:
        environment = dict(docker.environment, TESTCONTAINERS_RYUK_DISABLED="true",
                           TESTCONTAINERS_CONNECTION_MODE="docker_host")
        environment[AGENT_VARIABLE] = os.environ[AGENT_VARIABLE]
        program = pathlib.Path(__file__).with_name("docker_python.py")
        expect(subprocess.run([python, program, name], env=environment, timeout=300, check=False).returncode, 0)

    story: list[Callable[[Docker, str], None]] = [
        run_commands, use_terminals, copy_files, keep_an_image, start_servers, compose_up, kill_leader,
        remove_servers, compose_down, use_python, enter_a_service]
    for step in story:
        print(step.__name__.replace("_", " "), flush=True)
        step(docker, image)
    until(lambda: "layer-" not in local_mesos.Operator(cluster).run("volumes"), 60, "the layers are deleted")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(buildah="buildah")
    programs = docker_setup.install(cache)
    python = cache.python("docker-py-7.2.0", "docker==7.2.0", "testcontainers==4.15.0") / "bin/python"
    for who in ("the owner of one machine", "a developer under a quota"):
        print(f"\nas {who}", flush=True)
        machines.run_apart(__file__, str(build), str(programs), str(python), who)


def use_as_owner(build: pathlib.Path, programs: pathlib.Path, python: str) -> None:
    os.environ[AGENT_VARIABLE] = "127.0.0.1"
    with local_mesos.Cluster(build) as cluster:
        docker = Docker(cluster, programs)
        use(cluster, docker, docker_setup.Registry().image, python)
        expect_in("Successfully tagged own:latest", docker.run("build", "-t", "own", "context"))


def use_as_developer(build: pathlib.Path, programs: pathlib.Path, python: str) -> None:
    with team_machines.team_cluster(build) as cluster:
        registry = docker_setup.Registry(team_machines.LAPTOP)
        cluster.create(f"--insecure-registry {registry.address}")
        cluster.invite("shop")
        os.environ[AGENT_VARIABLE] = cluster.network["agent-3"].address
        docker = Docker(cluster, programs, cluster.admin)
        use(cluster, docker, registry.image, python)
        expect_in("cluster deploy", docker.run("build", "context", code=1))
        for option in ("--network=host", "--privileged", "--volume=/etc:/host", "--device=/dev/fuse"):
            expect_in('the right "host"', docker.run("run", "--rm", option, registry.image, "true", code=125))


def main() -> None:
    signal.signal(signal.SIGTERM, compose_shop.end)
    build, programs, python, who = sys.argv[1:]
    machines.go_apart()
    (use_as_developer if "developer" in who else use_as_owner)(pathlib.Path(build), pathlib.Path(programs), python)


if __name__ == "__main__":
    main()
