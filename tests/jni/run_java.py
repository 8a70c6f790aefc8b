#!/usr/bin/env python3
"""Runs frameworks in Java with libmesos.so: `run_java.py LIBRARY SCRATCH`.

The master is mesos_master.py. The classes of org.apache.mesos come from Maven's local repository, where
`mvn dependency:get -Dartifact=org.apache.mesos:mesos:1.11.0:jar:shaded-protobuf` puts them. Exits with 77
(skipped) if they or a JDK are missing.
"""
from __future__ import annotations

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import check_functions

HERE = pathlib.Path(__file__).resolve().parent
JAR = "org/apache/mesos/mesos/1.11.0/mesos-1.11.0-shaded-protobuf.jar"
# Java warns of each native library, and of the protobuf in Mesos' jar, unless it is told to allow them.
JAVA = ("java", "-Xcheck:jni", "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow")


def skip(reason: str) -> None:
    print(f"skipped: {reason}")
    sys.exit(77)


def run(master: int, library: str, path: str, *program: str) -> str:
    """Returns what is wrong with a run of the program, or an empty string."""
    environment = dict(os.environ, MESOS_NATIVE_JAVA_LIBRARY=library)
    command = [*JAVA, "-Xshare:auto", "-XX:TieredStopAtLevel=1", "-cp", path, program[0],
               f"127.0.0.1:{master}", *program[1:]]
    done = subprocess.run(command, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=300, check=False)
    is_good = done.returncode == 0 and "\npassed\n" in "\n" + done.stdout
    if is_good and "WARNING" not in done.stdout and "FATAL" not in done.stdout:
        print(f"{' '.join(program)}: passed", flush=True)
        return ""
    return f"{' '.join(program)}: exit code {done.returncode}\n{done.stdout}"


def class_path(classes: pathlib.Path) -> str:
    """Compiles the programs into a folder. Returns where Java finds them and the API's classes."""
    jar = pathlib.Path.home() / ".m2/repository" / JAR
    if shutil.which("javac") is None:
        skip("there is no JDK (default-jdk-headless)")
    if not jar.exists():
        skip(f"there is no {jar}, which tools/setup downloads")
    classes.mkdir(parents=True, exist_ok=True)
    sources = [str(source) for source in sorted((HERE / "java").glob("*.java"))]
    subprocess.run(["javac", "-cp", str(jar), "-d", str(classes), *sources], check=True)
    return f"{jar}:{classes}"


def main() -> None:
    library, scratch = str(pathlib.Path(sys.argv[1]).resolve()), pathlib.Path(sys.argv[2])
    path = class_path(scratch / "classes")
    check_functions.check(library, [path.split(":")[0]])
    with subprocess.Popen([sys.executable, str(HERE / "mesos_master.py"), "0"], stdout=subprocess.PIPE,
                          text=True) as master:
        assert master.stdout is not None
        port = int(master.stdout.readline().split()[1].rstrip(","))
        try:
            for program in (["SchedulerTest", "tasks"], ["SchedulerTest", "acknowledge"],
                            ["SchedulerTest", "exception"], ["V1Test", "v1"], ["V1Test", "v0"],
                            ["StateTest", tempfile.mkdtemp(dir=scratch)]):
                problem = run(port, library, path, *program)
                if problem:
                    sys.exit(problem)
        finally:
            master.terminate()


if __name__ == "__main__":
    main()
