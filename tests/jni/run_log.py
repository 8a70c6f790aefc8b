#!/usr/bin/env python3
"""Shares a log between processes in Java: `run_log.py LIBRARY SCRATCH`.

Three processes replicate a log and take over from each other; one of them is killed and returns. If Debian's
libzookeeper-java is installed, others find each other in ZooKeeper. Exits with 77 (skipped) like run_java.py.
"""
from __future__ import annotations

import os
import pathlib
import random
import re
import socket
import subprocess
import sys
import tempfile

import run_java

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import zookeeper  # noqa: E402


class Replica:
    """A process that runs LogTest.java."""

    def __init__(self, java: list[str], environment: dict[str, str], name: str, *arguments: str) -> None:
        self.name = name
        self.command = [*java, "LogTest", *arguments]
        self.environment = environment
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(self.command, env=self.environment, text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)

    def send(self, command: str) -> None:
        assert self.process.stdin is not None
        print(command, file=self.process.stdin, flush=True)

    def answer(self) -> str:
        assert self.process.stdout is not None
        return self.process.stdout.readline().rstrip("\n")

    def ask(self, command: str) -> str:
        self.send(command)
        return self.answer()

    def expect(self, command: str, pattern: str) -> str:
        """Runs a command whose whole answer must match. Returns the answer."""
        answer = self.ask(command)
        if not re.fullmatch(pattern, answer):
            sys.exit(f"{self.name}: {command}: '{answer}' instead of '{pattern}'")
        return answer

    def append(self, text: str) -> str:
        """Returns the entry as "read" prints it."""
        return self.expect(f"append {text}", r"Position \d+").split()[1] + "=" + text

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def share_log(java: list[str], environment: dict[str, str], scratch: str) -> None:
    host = f"127.{random.randint(1, 254)}.{random.randint(0, 254)}.{random.randint(1, 254)}"
    ports = []
    for _ in range(3):
        with socket.create_server((host, 0)) as free:
            ports.append(free.getsockname()[1])
    addresses = ",".join(f"log-replica(1)@{host}:{port}" for port in ports)
    replicas = [Replica(java, dict(environment, LIBPROCESS_IP=host, LIBPROCESS_PORT=str(port)), f"replica {port}",
                        "2", f"{scratch}/{port}", "addresses", addresses) for port in ports]
    first, second, third = replicas
    try:
        first.expect("start", "started")
        entries = [first.append("one"), first.append("two")]
        first.expect("read", " ".join(["entries", *entries]))
        first.expect("misuse", "NullPointerException: .*")
        second.expect("catchup", " ".join(["entries", *entries]))

        second.expect("start", "started")
        entries.append(second.append("three"))
        first.expect("append lost", "WriterFailedException: fenced: .*")

        third.kill()
        entries.append(second.append("four"))
        third.start()
        third.expect("catchup", " ".join(["entries", *entries]))

        second.expect(f"truncate {entries[1].split('=')[0]}", "truncated")
        second.expect("read", " ".join(["entries", *entries[1:]]))
        print("three processes share a log: passed", flush=True)
    finally:
        for replica in replicas:
            replica.kill()


def meet_in_zookeeper(java: list[str], environment: dict[str, str], scratch: str) -> None:
    if zookeeper.why_missing():
        return print(f"skipped: the log in ZooKeeper: {zookeeper.why_missing()}")
    environment = dict(environment, LIBPROCESS_IP="127.0.0.1")
    with zookeeper.server(scratch) as servers:
        replicas = [Replica(java, environment, f"replica {name}", "2", f"{scratch}/zk-{name}", "zookeeper", servers)
                    for name in "abc"]
        try:
            replicas[0].expect("start", "started")
            entry = replicas[0].append("one")
            replicas[2].expect("catchup", f"entries {entry}")
        finally:
            for replica in replicas:
                replica.kill()
        for place in ("zookeeper", f"log:{scratch}/state"):
            done = subprocess.run([*java, "StateTest", servers, place], env=environment, text=True,
                                  stdout=subprocess.PIPE, timeout=300, check=False)
            if done.returncode != 0 or done.stdout != "passed\n":
                sys.exit(f"StateTest {place}: exit code {done.returncode}\n{done.stdout}")
    return print("processes meet in ZooKeeper, and share variables there and on a log: passed")


def main() -> None:
    library, scratch = str(pathlib.Path(sys.argv[1]).resolve()), pathlib.Path(sys.argv[2])
    java = [*run_java.JAVA, "-XX:TieredStopAtLevel=1", "-cp", run_java.class_path(scratch / "log-classes")]
    environment = dict(os.environ, MESOS_NATIVE_JAVA_LIBRARY=library)
    with tempfile.TemporaryDirectory(dir=scratch) as folder:
        share_log(java, environment, folder)
        meet_in_zookeeper(java, environment, folder)


if __name__ == "__main__":
    main()
