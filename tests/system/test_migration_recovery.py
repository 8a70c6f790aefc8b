"""Migrations beside restores, old copies, pools and certificates, and without their source."""
import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import unittest

from harness import HAS_ADAPTERS, PROGRAM, program, until
from ingress_probes import self_signed
from namespaces import run_in_namespaces
from optional_apis import enable_api
from test_migration import DB, WEB, TwoClusters, ok, rows

POOL = """name = "w"
provider = "local"
idle_max = "1s"
types = [{ name = "spot", resources = "cpus:1;mem:1GiB", price = 1, attributes.pool_spot = "true" },
         { name = "firm", resources = "cpus:1;mem:1GiB", price = 2 }]
"""


def copies(context: str, project: str) -> list[tuple[str, str]]:
    return sorted((one["name"], one["state"]) for one in rows(context, "volumes", "--project", project))


def run_with(context: str, project: str, volume: str, shell: str) -> str:
    return str(ok(context, "run", "--project", project, "--set", "network.mode=host", "--volume", f"{volume}:v",
                  "--", "sh", "-c", shell))


def doctor(context: str) -> str:
    return " ".join(program("doctor", "--context", context).stdout.split())


class RecoveryTest(TwoClusters):
    def deactivate(self, context: str, agent: str) -> None:
        ok(context, "agents", "deactivate", agent)
        self.addCleanup(ok, context, "agents", "reactivate", agent)

    def await_plan(self, context: str, project: str, volume: str) -> None:
        other = "us" if context == "eu" else "eu"
        until(lambda: re.search(f"{volume}: .* goes to", ok(context, "migrate", project, "--to", other, "--plan")), 20,
              "the agent has reported the volume")

    def test_a_resting_migration_refuses_restores_and_is_taken_over(self) -> None:
        self.create("shop", DB)
        self.expect_starts("eu", "shop", 1)
        backup = str(self.folder / "shop.tar.zst")
        ok("eu", "volumes", "backup", "--snapshot", "shop~db", backup)
        ok("eu", "volumes", "snapshot", "shop~db", "old")
        ok("eu", "exec", "shop~db", "--", "sh", "-c", "head -c 30M /dev/urandom >data/big; chmod u+s data/big")
        checksum = ok("eu", "exec", "shop~db", "--", "cksum", "data/big")
        migrate = ("eu", "migrate", "shop", "--to", "us")
        ok(*migrate, "--until", "copy")
        self.refused("no complete copy", "us", "migrate", "shop", "--take-over")
        ok(*migrate, "--until", "sync")
        self.refused("is migrating", "eu", "volumes", "restore", "--force", "shop~db", backup)
        self.refused("project_migrating", "eu", "volumes", "restore", "--json", "--force", "shop~db", backup)
        self.refused("is migrating", "eu", "volumes", "copy", "--force", "shop~db.0.data.old", "shop~db.0.data")
        self.refused("run this in the target", "eu", "migrate", "shop", "--take-over")
        self.assertRegex(doctor("eu"), "migration of project shop to .* it is down")
        ok(*migrate, "--until", "release")
        self.assertEqual(copies("us", "shop"), [("shop~db.0.data.incoming", "incoming")])

        master = self.clusters["eu"].daemons()["master-1"]["pid"]
        os.kill(master, signal.SIGSTOP)
        try:
            ok("us", *re.findall("`cluster (migrate shop .*?)`", doctor("us"))[0].split())
        finally:
            os.kill(master, signal.SIGCONT)

        self.expect_starts("us", "shop", 2)
        self.assertEqual(ok("us", "exec", "shop~db", "--", "cksum", "data/big"), checksum)
        ok("us", "exec", "shop~db", "--", "test", "-u", "data/big")
        ok(*migrate)
        self.assertNotIn("migration of project shop", doctor("eu") + doctor("us"))
        self.assertEqual([one["name"] for one in rows("eu", "volumes", "--project", "shop") if one["stale"]],
                         ["shop~db.0.data"])

    def test_no_task_reads_an_old_copy_after_the_return(self) -> None:
        self.create("lab")
        first, second = (agent["id"] for agent in rows("eu", "agents"))
        self.deactivate("eu", second)
        for volume in ("notes", "scrap"):
            run_with("eu", "lab", volume, "echo old >v/f")
        self.await_plan("eu", "lab", "scrap")
        migrate = ("eu", "migrate", "lab", "--to", "us")
        ok(*migrate)
        self.assertEqual(copies("eu", "lab"), [("lab~notes", "left over"), ("lab~scrap", "left over")])
        ok(*migrate, "--abort", "--force")
        self.assertEqual(run_with("eu", "lab", "notes", "cat v/f"), "old\n")

        ok(*migrate, "--until", "start")  # So only the return can mark the old copies.
        (arrived,) = pathlib.Path(self.clusters["us"].directory).glob("*/volumes/lab~notes/f")
        arrived.write_text("new\n")
        ok("us", "volumes", "remove", "lab~scrap")
        ok("eu", "agents", "reactivate", second)
        self.deactivate("eu", first)
        ok("us", "migrate", "lab", "--to", "eu")
        ok("eu", "agents", "reactivate", first)

        self.assertEqual(copies("eu", "lab"),
                         [("lab~notes", "left over"), ("lab~notes", "unused"), ("lab~scrap", "left over")])
        self.assertEqual([run_with("eu", "lab", "notes", "cat v/f") for _ in range(3)], ["new\n"] * 3)
        self.deactivate("eu", second)
        ok("eu", "deploy", "--project", "lab", "-", input=WEB + 'volumes = ["scrap:v"]')
        until(lambda: "volumes remove lab~scrap" in ok("eu", "why", "lab~web"), 20, "it says why it waits")
        ok("eu", "volumes", "remove", "lab~scrap", "--agent", first)
        until(lambda: rows("eu", "instances", "lab~web"), 30, "it starts")

    def test_a_late_abort_returns_to_a_volume_that_is_a_link(self) -> None:
        self.deactivate("eu", "agent-2")
        self.create("wiki", DB)
        self.expect_starts("eu", "wiki", 1)
        volume = pathlib.Path(self.clusters["eu"].directory, "agent-1/volumes/wiki~db.0.data")
        volume.symlink_to(volume.rename(self.folder / "other-disk"))
        ok("eu", "migrate", "wiki", "--to", "us", "--until", "start")
        self.expect_starts("us", "wiki", 2)

        ok("eu", "migrate", "wiki", "--to", "us", "--abort")

        self.expect_starts("eu", "wiki", 3)
        [kept] = volume.parent.glob(f"{volume.name}.replaced-*/starts")
        self.assertTrue(kept.samefile(self.folder / "other-disk/starts"))
        self.assertEqual(kept.read_text(), "sesame hello!\n")

    def test_a_pool_grows_from_zero_before_the_source_stops(self) -> None:
        self.create("farm", DB)
        self.create("barn")
        run_with("eu", "barn", "hay", "echo dry >v/f")
        self.await_plan("eu", "barn", "hay")
        for agent in rows("us", "agents"):
            self.deactivate("us", agent["id"])
        ok("us", "pools", "set", "--wait", "-", input=POOL)
        for project in ("farm", "barn"):
            before = len(rows("us", "pools", "show", "w")["machines"])
            self.assertIn("pools add machines", ok("eu", "migrate", project, "--to", "us", "--plan"))
            ok("eu", "migrate", project, "--to", "us", "--until", "copy")
            machines = rows("us", "pools", "show", "w")["machines"]
            self.assertEqual([one["type"] for one in machines], ["firm"] * (before + 1))
            ok("eu", "migrate", project, "--to", "us")
            for machine in machines:
                ok("us", "agents", "deactivate", machine["agent"])
        self.expect_starts("us", "farm", 2)
        self.assertEqual(copies("us", "barn"), [("barn~hay", "unused")])

    def test_only_the_certificates_of_the_project_move(self) -> None:
        self.create("site", WEB + 'network.ports = [{ name = "http" }]\nexpose.host = ["Site.test"]')
        pem = pathlib.Path(self_signed(str(self.folder / "site"), "site.test")).read_text(encoding="ascii")
        for name in ("account", "certificates/site.test", "certificates/other.test"):
            ok("eu", "secrets", "set", f"cluster-acme/ca/{name}", input=pem)
        ok("us", "secrets", "set", "cluster-acme/ca/orders/site.test", input="8")

        self.assertIn("needs an ingress in the target", ok("eu", "migrate", "site", "--to", "us", "--until", "copy"))

        self.assertEqual([one["name"] for one in rows("us", "secrets") if "acme" in one["name"]],
                         ["cluster-acme/ca/certificates/site.test"])

    def test_an_interruption_says_that_the_project_is_down(self) -> None:
        stubborn = "trap '' TERM; touch ready; while [ -e ready ]; do sleep 0.1; done"
        self.create("slow", WEB.replace("exec sleep 600", stubborn) + 'kill_grace = "100s"')
        until(lambda: "ready" in ok("eu", "exec", "slow~web", "--", "ls"), 20, "it ignores SIGTERM")
        with subprocess.Popen([PROGRAM, "migrate", "slow", "--context", "eu", "--to", "us"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            self.assertTrue(any(line.startswith("stop:") for line in process.stdout or ()))
            process.send_signal(signal.SIGINT)
            self.assertIn("the project is down", process.communicate()[1])
        for path in pathlib.Path(self.clusters["eu"].directory).glob("**/ready"):
            path.unlink()

    @unittest.skipUnless(HAS_ADAPTERS, "it needs the adapters")
    def test_every_acknowledged_write_of_an_api_arrives(self) -> None:
        self.create("busy")
        source, target = (enable_api(self.clusters[site], "docker") for site in ("eu", "us"))
        written: list[str] = []

        def write(writer: int) -> None:
            for name in (f"v{writer}-{number}" for number in range(300)):
                if source.request("POST", "/projects/busy/volumes/create", {"Name": name})[0] != 201:
                    return
                written.append(name)

        ok("eu", "migrate", "busy", "--to", "us", "--until", "drain")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = pool.map(write, range(4))
            until(lambda: written, 20, "a write is acknowledged")
            ok("eu", "migrate", "busy", "--to", "us")
            list(writers)
        arrived = {one["Name"] for one in target.request("GET", "/projects/busy/volumes")[1]["Volumes"]}
        self.assertEqual(set(written) - arrived, set())


if __name__ == "__main__":
    run_in_namespaces("--net")
