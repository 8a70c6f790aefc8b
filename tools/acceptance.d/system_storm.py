"""Apache Storm: ZooKeeper, Nimbus and three supervisors, which count the words of the client's sentences."""
from __future__ import annotations

import pathlib
import subprocess

import installation
import story
import writer

VERSION = "2.6.4"
ZOOKEEPER = "3.9.3"
WORDS = "the fox saw the dog".split()
PAUSE = 0.2  # Seconds between two sentences.
BEHIND_MAX = 10  # The client waits while so many sentences are not counted, so its pauses are those of Storm.


class Client:
    def __init__(self) -> None:
        import kazoo.client  # type: ignore[import]
        self.store = kazoo.client.KazooClient("zookeeper:2181")
        self.store.start()

    def create(self) -> None:
        pass  # The topology has done it.

    def write(self, number: int) -> None:
        if len(self.store.get_children("/sentences")) >= BEHIND_MAX:
            raise OSError("Storm is behind")
        if not self.store.exists(f"/sentences/{number}"):
            self.store.create(f"/sentences/{number}", " ".join(WORDS).encode())

    def read(self) -> set[int]:
        """Returns the sentences of which every word was counted."""
        if self.store.get_children("/sentences"):
            raise OSError("Storm is behind")
        places = {word: self.store.get_children(f"/words/{word}") for word in WORDS}
        print("Storm has counted", ", ".join(f"{len(found)} times '{word}'" for word, found in places.items()))
        return set.intersection(*({int(place.split(".")[0]) for place in places[word] if place.endswith(f".{index}")}
                                  for index, word in enumerate(WORDS)))

    def close(self) -> None:
        self.store.stop()
        self.store.close()


def install(cache: installation.Cache) -> pathlib.Path:
    """Returns Storm's directory, with the topology in word-count.jar."""
    home = cache.jars(f"storm-{VERSION}/lib", f"org.apache.storm:storm-server:{VERSION}").parent
    if not (home / "lib-worker").exists():
        (home / "lib-worker").symlink_to("lib")
    classes = str(home / "classes")
    subprocess.run(["javac", "-proc:none", "-cp", f"{home}/lib/*", "-d", classes,
                    str(story.EXAMPLES / "StormWordCount.java")], check=True)
    subprocess.run(["jar", "cf", str(home / "word-count.jar"), "-C", classes, "."], check=True)
    return home


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(javac="default-jdk-headless")
    zookeeper = cache.jars(f"zookeeper-{ZOOKEEPER}/lib", f"org.apache.zookeeper:zookeeper:{ZOOKEEPER}",
                           "io.dropwizard.metrics:metrics-core:4.2.26", "org.xerial.snappy:snappy-java:1.1.10.4",
                           "org.slf4j:slf4j-simple:1.7.30")
    home = story.visible(cache, install(cache))
    python = cache.python("storm-client", "kazoo==2.10.0")
    storm = {"home": home, "java_options": f"-Xmx256m {story.SMALL_JAVA}"}
    files = {"zookeeper.toml": storm | {"home": story.visible(cache, zookeeper.parent)},
             "storm_nimbus.toml": storm, "storm_supervisor.toml": storm}
    submit = ["run", "--mem", "512", "--set", "network.names=true", "--", "java", *story.SMALL_JAVA.split(),
              "-cp", f"{home}/lib/*:{home}/word-count.jar", f"-Dstorm.jar={home}/word-count.jar",
              '-Dstorm.options=nimbus.seeds=["nimbus"]', "StormWordCount"]
    story.run(story.System(f"Storm {VERSION} with ZooKeeper {ZOOKEEPER}", files, [f"{python}/bin/python", __file__],
                           vital="nimbus", commands=[submit], found="counted"), build, cache)


if __name__ == "__main__":
    writer.main(Client, PAUSE)
