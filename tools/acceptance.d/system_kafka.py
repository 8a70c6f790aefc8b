"""Apache Kafka: three brokers, and a topic with three copies of each partition."""
from __future__ import annotations

import collections.abc
import pathlib
import typing

import installation
import story
import writer

VERSION = "3.9.1"
SETTINGS = {"bootstrap.servers": ",".join(f"kafka-{index}.kafka:9092" for index in range(story.INSTANCES))}
TOPIC = "numbers"
PARTITIONS = 3


class Client:
    def __init__(self) -> None:
        import confluent_kafka.admin  # type: ignore[import]
        self.driver = confluent_kafka
        self.producer = self.driver.Producer(SETTINGS | {"acks": "all", "message.timeout.ms": 10000})

    def create(self) -> None:
        admin = self.driver.admin.AdminClient(SETTINGS)
        if TOPIC not in admin.list_topics(timeout=10).topics:
            admin.create_topics([self.driver.admin.NewTopic(TOPIC, PARTITIONS, story.INSTANCES)])[TOPIC].result()

    def write(self, number: int) -> None:
        errors: list[typing.Any] = []
        self.producer.produce(TOPIC, str(number), partition=number % PARTITIONS,
                              on_delivery=lambda error, _: errors.append(error))
        self.producer.flush()
        if errors != [None]:
            raise OSError(errors)

    def read(self) -> collections.abc.Iterator[int]:
        consumer = self.driver.Consumer(SETTINGS | {"group.id": "reader", "enable.partition.eof": True,
                                                    "enable.auto.commit": False})
        for partition in range(PARTITIONS):
            consumer.assign([self.driver.TopicPartition(TOPIC, partition, self.driver.OFFSET_BEGINNING)])
            while not (message := consumer.poll()).error():
                yield int(message.value())
            if message.error().code() != self.driver.KafkaError._PARTITION_EOF:
                raise OSError(message.error())

    def close(self) -> None:
        self.producer.purge()


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(java="default-jdk-headless")
    jars = cache.jars(f"kafka-{VERSION}/libs", f"org.apache.kafka:kafka_2.13:{VERSION}",
                      "org.slf4j:slf4j-reload4j:1.7.36")
    python = cache.python("kafka-client", "confluent-kafka==2.6.1")
    parameters = {"home": story.visible(cache, jars.parent), "java_options": f"-Xmx256m {story.SMALL_JAVA}"}
    story.run(story.System(f"Kafka {VERSION}", {"kafka.toml": parameters}, [f"{python}/bin/python", __file__]),
              build, cache)


if __name__ == "__main__":
    writer.main(Client)
