"""Small frameworks in Java with the three generations of org.apache.mesos."""
from __future__ import annotations

import json
import pathlib
import subprocess
import sys

import installation
import java_secure
import local_mesos
import spark
import testbeds
from gates import Gates

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests/jni"
sys.path.insert(0, str(TESTS))

import check_functions  # noqa: E402


class Programs:
    """The programs of tests/jni/java, compiled for one version of Mesos' jar."""

    def __init__(self, bed: testbeds.Testbed, library: pathlib.Path, version: str, jars: list[pathlib.Path]) -> None:
        self.bed = bed
        self.version = version
        self.has_v1 = version != "0.28.2"
        self.environment = bed.environment() | {"MESOS_NATIVE_JAVA_LIBRARY": str(library)}
        self.folder = pathlib.Path(bed.cluster.directory) / f"classes-{version}"
        self.folder.mkdir()
        names = ["SchedulerTest", "TestExecutor", "StateTest", "LogTest", *(["V1Test"] if self.has_v1 else [])]
        subprocess.run(["javac", "-cp", ":".join(map(str, jars)), "-d", self.folder,
                        *(TESTS / f"java/{name}.java" for name in names)], check=True)
        class_path = ":".join(str(bed.install(path, path.name)) for path in [*jars, self.folder])
        self.java = ["java", "-Xcheck:jni", "--enable-native-access=ALL-UNNAMED",
                     "--sun-misc-unsafe-memory-access=allow", "-cp", class_path]
        self.executor = f"exec java -cp '{class_path}' TestExecutor"
        if isinstance(bed, testbeds.Local):  # Its agents do not find a library that is not installed.
            self.executor = f"MESOS_NATIVE_JAVA_LIBRARY='{library}' {self.executor}"

    def run_all(self) -> None:
        master = ",".join(self.bed.masters())
        programs = [["SchedulerTest", master, mode] for mode in ("tasks", "acknowledge", "exception")]
        programs += [["SchedulerTest", master, "tasks", self.executor], ["StateTest", "", f"{self.folder}/state"]]
        if self.has_v1:
            programs += [["V1Test", master, "v1"], ["V1Test", master, "v0"]]
        for program in programs:
            text = local_mesos.run_client([*self.java, *program], "passed", 120, self.environment)
            if "WARNING" in text:
                raise local_mesos.Failure(f"{self.version}: {' '.join(program)}: JNI warns:\n{text}")
            print(f"{self.version}: {program[0]} {program[2]}{' with an executor' if len(program) > 3 else ''}: passed",
                  flush=True)
        use_log([*self.java, "LogTest", "1", f"{self.folder}/log", "addresses", "127.0.0.1:1"], self.environment)
        print(f"{self.version}: LogTest: passed", flush=True)
        self.bed.cluster.expect_no_framework()

    def use_tls(self, bed: testbeds.Secure) -> None:
        """Connects without the proxy: with the user's certificate, and from then on with only the CA and a token."""
        direct = json.loads(bed.user.run("apis", "env", "mesos", "--direct", "--json"))
        program = ["SchedulerTest", direct["MESOS_MASTER"], "tasks"]
        local_mesos.run_client([*self.java, *program], "passed", 120, self.environment | direct)
        self.environment |= {name: direct[name] for name in ("LIBPROCESS_SSL_ENABLED", "LIBPROCESS_SSL_CA_FILE")}
        self.java.append(f"-Dtoken={bed.user.run('tokens', 'make').strip()}")
        local_mesos.run_client([*self.java, *program], "passed", 120, self.environment)
        print("SchedulerTest with a certificate, and with a token: passed", flush=True)

    def survive_failover(self, zookeeper: str) -> None:
        def lose_leader() -> None:
            with gates.holding("executor"):
                self.bed.expect_in_quota(0.4)  # These are three tasks and their executor.
                self.bed.kill_leader()

        with Gates(self.bed.laptop) as gates:
            local_mesos.run_client(
                [*self.java, "SchedulerTest", zookeeper, "tasks", f"{gates.command('executor')} && {self.executor}"],
                "passed", 120, self.environment, meanwhile=lose_leader)
        print("SchedulerTest finds the leader and its successor in ZooKeeper: passed", flush=True)
        self.bed.cluster.expect_no_framework()


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    installation.require(curl="curl", javac="default-jdk-headless")
    mesos = "org.apache.mesos:mesos"
    protobuf = "com.google.protobuf:protobuf-java"
    jars = {
        "0.28.2": [cache.jar(f"{mesos}:0.28.2:jar"), cache.jar(f"{protobuf}:2.6.1:jar")],
        "1.4.3": list(spark.install(cache).glob("jars/mesos-1.4.3*.jar")),
        "1.11.0": [cache.jar(f"{mesos}:1.11.0:jar:shaded-protobuf")],
    }
    with testbeds.testbed(kind, build) as bed:
        library = bed.install_libmesos()
        zookeeper = bed.start_zookeeper()
        bed.start("--zk", zookeeper)
        versions = [Programs(bed, library, version, files) for version, files in jars.items()]
        check_functions.check(str(library), [str(files[0]) for files in jars.values()])
        for programs in versions:
            programs.run_all()
        newest = versions[-1]
        if isinstance(bed, testbeds.Secure):
            newest.use_tls(bed)
        else:
            java_secure.run(build, newest.java, newest.environment)
        newest.survive_failover(zookeeper)


def use_log(command: list[str], environment: dict[str, str]) -> None:
    """Writes to a log that one process has alone, and reads it."""
    text = subprocess.run(command, env=environment, input="start\nappend one\nread\nend\n", text=True,
                          stdout=subprocess.PIPE, timeout=120, check=False).stdout
    lines = text.splitlines()
    position = lines[1].split()[-1] if len(lines) == 3 else ""
    if lines != ["started", f"Position {position}", f"entries {position}=one"]:
        raise local_mesos.Failure(f"{' '.join(command)}:\n{text}")
