"""Elasticsearch: three nodes, and an index with three copies of each shard."""
from __future__ import annotations

import json
import pathlib
import typing

import installation
import story
import writer

VERSION = "8.13.4"
DOCUMENTS_MAX = 1_000_000


def ask(method: str, path: str, body: object = None) -> typing.Any:
    return json.loads(writer.request("elasticsearch:9200", method, path, None if body is None else json.dumps(body))[0])


class Client:
    def create(self) -> None:
        if not ask("GET", "/numbers?ignore_unavailable=true"):
            ask("PUT", "/numbers", {"settings": {"number_of_shards": 3, "number_of_replicas": 2,
                                                 "max_result_window": DOCUMENTS_MAX}})

    def write(self, number: int) -> None:
        ask("PUT", f"/numbers/_doc/{number}?wait_for_active_shards=2&timeout=10s", {"number": number})

    def read(self) -> list[int]:
        ask("GET", "/_cluster/health?wait_for_status=green&timeout=20s")
        ask("POST", "/numbers/_refresh")
        found = ask("GET", f"/numbers/_search?size={DOCUMENTS_MAX}&allow_partial_search_results=false")
        return [hit["_source"]["number"] for hit in found["hits"]["hits"]]

    def close(self) -> None:
        pass


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(java="default-jdk-headless")
    home = cache.unzipped(f"org.elasticsearch.distribution.integ-test-zip:elasticsearch:{VERSION}:zip")
    parameters = {"home": story.visible(cache, home), "java_options": f"-Xms384m -Xmx384m {story.SMALL_JAVA}"}
    story.run(story.System(f"Elasticsearch {VERSION}", {"elasticsearch.toml": parameters},
                           ["/usr/bin/python3", __file__]), build, cache)


if __name__ == "__main__":
    writer.main(Client)
