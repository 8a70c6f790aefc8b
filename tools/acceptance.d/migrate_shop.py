"""The web shop moves between two clusters with different CAs while orders arrive."""
from __future__ import annotations

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

import compose_shop
import installation
import local_mesos
import machines
import shop_images

STEPS = ("plan", "copy", "drain", "stop", "sync", "release", "start", "finish")
# Each run notes its time in the database, with a built image and a secret.
SCHEDULE = '''name = "report"
schedule = "every 5s"
image = "{image}"
mem = 64
secrets = [{{ name = "url", variable = "URL" }}]
shell = """psql $URL -c "CREATE TABLE IF NOT EXISTS runs (at text); INSERT INTO runs VALUES ('$CLUSTER_SCHEDULED_AT')\\""""
'''
DATABASE = "postgres://shop:secret@db:5432/shop"


def add_schedule(shop: local_mesos.Operator, images: str) -> None:
    folder = pathlib.Path(shop.cluster.directory, "report")
    folder.mkdir()
    # Buildah takes the path for an image's name, which the underscores of a temporary directory can make invalid.
    link = pathlib.Path(tempfile.gettempdir(), f"cluster-images-{os.urandom(8).hex()}")
    link.symlink_to(images.removeprefix("docker-archive:"))
    (folder / "Dockerfile").write_text(f"FROM docker-archive:{link}/web\nENV ROLE=report\n")
    try:
        image = shop.run("build", "report", str(folder)).strip()
    finally:
        link.unlink()
    shop.run("secrets", "set", "books~url", given=DATABASE)
    shop.run("deploy", "--project", "books", "-", given=SCHEDULE.format(image=image))


def expect_further_runs(shop: local_mesos.Operator) -> None:
    def runs() -> list[str]:
        try:
            return shop.run("exec", "books~worker", "--", "psql", DATABASE, "-Atc", "SELECT at FROM runs").split()
        except local_mesos.Failure as failure:
            raise OSError(str(failure)) from failure  # So that `until` asks again.

    before = local_mesos.until(runs, 120, "the schedule has run")
    local_mesos.until(lambda: len(runs()) > len(before), 120, "the schedule runs again")
    times = runs()
    if len(set(times)) != len(times):
        raise local_mesos.Failure(f"a scheduled run has happened twice: {sorted(times)}")
    print(f"each of {len(times)} scheduled runs has happened once", flush=True)


def kill_migration_at(step: str, source: local_mesos.Cluster) -> None:
    command = [source.program, "migrate", "books", "--to", "us", "--until", step, "--json"]
    with subprocess.Popen(command, env=source.environment, stdout=subprocess.PIPE, text=True) as process:
        reached = any(json.loads(line)["step"] == step for line in process.stdout or ())
        process.kill()
    if not reached:
        raise local_mesos.Failure(f"the migration has not reached the step {step}")
    print(f"killed `cluster migrate` in the step {step}", flush=True)


def expect_one_site(*sites: local_mesos.Operator) -> None:
    if all(any(task["state"] == "running" for task in site.rows("tasks", "--project", "books")) for site in sites):
        raise local_mesos.Failure("both clusters run the shop")


def move_shop(first: local_mesos.Cluster, second: local_mesos.Cluster, images: str) -> None:
    eu, us = local_mesos.Operator(first, 600), local_mesos.Operator(second, 600)
    for name, cluster in (("eu", first), ("us", second)):
        masters = ",".join(master["endpoint"] for master in cluster.daemons("masters"))
        eu.run("context", "add", name, "--master", masters, "--certs", f"{cluster.home}/certs/client-local")
    customer = compose_shop.Customer("books", compose_shop.deploy(eu, "books", images, "deployed"))
    add_schedule(eu, images)
    customer.start()
    expect_further_runs(eu)

    print(eu.run("migrate", "books", "--to", "us", "--until", "release"), end="")
    print(eu.run("migrate", "books", "--to", "us", "--abort"), end="")
    customer.expect_more("after an abort")
    for step in STEPS:
        kill_migration_at(step, first)
        expect_one_site(eu, us)
        if step in ("plan", "copy", "drain"):
            customer.expect_more(f"during the step {step}")
        if victim := {"stop": first, "release": second}.get(step):
            victim.kill(victim.leader())
    print(eu.run("migrate", "books", "--to", "us"), end="")
    customer.expect_more("in the target")
    expect_further_runs(us)
    print(us.run("migrate", "books", "--to", "eu"), end="")
    customer.expect_more("after the way back")
    expect_further_runs(eu)
    expect_one_site(eu, us)
    customer.is_done = True
    customer.join()
    customer.expect_own_orders()


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    shop_images.check_packages()
    if os.geteuid() != 0:
        raise installation.Missing("only an agent of root gives tasks a network of their own")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        os.chmod(directory, 0o711)
        machines.run_apart(__file__, str(build), shop_images.make(pathlib.Path(directory), cache), directory)


def main() -> int:
    signal.signal(signal.SIGTERM, compose_shop.end)
    build, images, home = sys.argv[1:]
    machines.go_apart()
    storage = pathlib.Path(home, "storage.conf")
    storage.write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{home}/storage"\nrunroot = "{home}/run"\n')
    os.environ.update(HOME=home, XDG_CONFIG_HOME=home, CONTAINERS_STORAGE_CONF=str(storage))
    try:
        with local_mesos.Cluster(pathlib.Path(build)) as first, local_mesos.Cluster(pathlib.Path(build)) as second:
            move_shop(first, second, images)
    except local_mesos.Failure as failure:
        print(failure, flush=True)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
