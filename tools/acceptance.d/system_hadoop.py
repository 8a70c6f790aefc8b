"""Apache Hadoop with three workers. The client writes sentences to HDFS, each to a file, and Hadoop's own WordCount
counts them, one batch after the other."""
from __future__ import annotations

import collections
import json
import os
import pathlib
import subprocess
import sys
import typing
import urllib.parse
import uuid

import installation
import story
import writer

VERSION = "3.3.6"
PARTS = ("common", "hdfs", "hdfs-client", "yarn-server-resourcemanager", "yarn-server-nodemanager",
         "yarn-server-timelineservice", "mapreduce-client-jobclient", "mapreduce-client-app", "mapreduce-examples")
HOME = story.CACHE / f"hadoop-{VERSION}"
JARS = f"{HOME}/lib/*:{HOME}"
JAVA_OPTIONS = f"-Xmx256m {story.SMALL_JAVA}"
USER = "nobody"  # The NameNode's.
WORDS = "the fox saw the dog".split()
PAUSE = 0.5  # Seconds between two sentences.
JOB = {
    "fs.defaultFS": "hdfs://namenode:8020",
    "dfs.client.use.datanode.hostname": "true",
    "yarn.resourcemanager.hostname": "resourcemanager",
    "yarn.app.mapreduce.am.command-opts": f"{JAVA_OPTIONS} --add-opens java.base/java.lang=ALL-UNNAMED",
    "yarn.app.mapreduce.am.resource.mb": "512",
    "mapreduce.framework.name": "yarn",
    "mapreduce.application.classpath": JARS,
    "mapreduce.am.max-attempts": "10",
    "mapreduce.client.submit.file.replication": "3",
    "mapreduce.job.inputformat.class": "org.apache.hadoop.mapreduce.lib.input.CombineTextInputFormat",
    "mapreduce.map.java.opts": JAVA_OPTIONS,
    "mapreduce.map.memory.mb": "512",
    "mapreduce.reduce.java.opts": JAVA_OPTIONS,
    "mapreduce.reduce.memory.mb": "512",
    "mapreduce.task.io.sort.mb": "16",
}


def ask(method: str, path: str, operation: str, body: str | None = None) -> str:
    """A request of WebHDFS. The NameNode leaves the content of files to a DataNode."""
    text, location = writer.request("namenode:9870", method, f"/webhdfs/v1{path}?user.name={USER}&op={operation}")
    if location:
        node = urllib.parse.urlsplit(location)
        text, _ = writer.request(node.netloc, method, f"{node.path}?{node.query}", body)
    return text


def names_in(path: str) -> list[str]:
    files: list[dict[str, typing.Any]] = json.loads(ask("GET", path, "LISTSTATUS"))["FileStatuses"]["FileStatus"]
    return [file["pathSuffix"] for file in files]


def start_count(batch: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(
        ["java", *JAVA_OPTIONS.split(), "-cp", JARS, "org.apache.hadoop.examples.WordCount",
         *(f"-D{key}={value}" for key, value in JOB.items()), f"/texts/{batch}", f"/counts/{batch}.{uuid.uuid4()}"],
        env=dict(os.environ, HADOOP_USER_NAME=USER), stdout=sys.stderr)


def results() -> dict[str, str]:
    """Returns the file with the counts of each batch that has one."""
    return {name.split(".")[0]: f"/counts/{name}/part-r-00000" for name in names_in("/counts")
            if "_SUCCESS" in names_in(f"/counts/{name}")}


class Batches:
    """Outlives the connections."""

    def __init__(self) -> None:
        self.open = 0
        self.job: subprocess.Popen[bytes] | None = None

    def go_on(self) -> None:
        """Closes a batch and has it counted, when the job for the last one has ended."""
        if self.job is None or self.job.poll() is not None:
            self.job = start_count(str(self.open))
            self.open += 1


class Client:
    batches = Batches()

    def create(self) -> None:
        ask("PUT", "/counts", "MKDIRS")

    def write(self, number: int) -> None:
        ask("PUT", f"/texts/{self.batches.open}/{number}", "CREATE&overwrite=true", f"{' '.join(WORDS)} {number}\n")
        self.batches.go_on()

    def read(self) -> list[int]:
        batches, counted = names_in("/texts"), results()
        for batch in set(batches) - set(counted):
            start_count(batch).wait()
        counts: collections.Counter[str] = collections.Counter()
        files = results()
        for batch in batches:
            counts.update({word: int(count) for word, count in
                           map(str.split, ask("GET", files[batch], "OPEN").splitlines())})
        numbers = [word for word in counts if word.isdigit()]
        if counts != collections.Counter(WORDS * len(numbers) + numbers):
            sys.exit(f"wrong counts: {counts.most_common(10)}")
        print(f"{len(batches)} jobs of MapReduce, {len(counted)} of them while the client wrote, have counted",
              ", ".join(f"{counts[word]} times '{word}'" for word in dict.fromkeys(WORDS)))
        return [int(word) for word in numbers]

    def close(self) -> None:
        pass


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(java="default-jdk-headless")
    jars = cache.jars(f"{HOME.name}/lib", *(f"org.apache.hadoop:hadoop-{part}:{VERSION}" for part in PARTS))
    for pages in ("hdfs", "datanode", "static"):  # The servers need the folders of their pages, which no jar has.
        (jars.parent / "webapps" / pages).mkdir(parents=True, exist_ok=True)
    files = {f"hadoop_{part}.toml": {"jars": JARS, "java_options": JAVA_OPTIONS}
             for part in ("namenode", "resourcemanager", "worker")}
    story.run(story.System(f"Hadoop {VERSION}", files, ["/usr/bin/python3", __file__], vital="namenode",
                           found="counted"), build, cache)


if __name__ == "__main__":
    writer.main(Client, PAUSE)
