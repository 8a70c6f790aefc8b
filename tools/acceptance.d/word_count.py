"""Counts words with Spark: `word_count.py [URL]`.

The text has three sections. With the URL of gates.py, Spark waits at a gate before each, so that faults can happen
in between.
"""
from __future__ import annotations

import os
import sys
import urllib.request

from pyspark.sql import SparkSession  # type: ignore[import]

GATES = sys.argv[1] if len(sys.argv) > 1 else ""
SECTIONS = ("first", "second", "third")
PARTS_OF_SECTION = 8


def words_of(part: int) -> list[tuple[str, int]]:
    if GATES:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f"{GATES}/{SECTIONS[part // PARTS_OF_SECTION]}").close()
    return [(word, 1) for word in "the quick brown fox jumps over the lazy dog".split()]


parts = PARTS_OF_SECTION * len(SECTIONS)
session = SparkSession.builder.appName("word count").getOrCreate()
counts = dict(session.sparkContext.parallelize(range(parts), parts).flatMap(words_of)
              .reduceByKey(lambda a, b: a + b, 4).collect())
expected = {word: parts for word in "quick brown fox jumps over lazy dog".split()} | {"the": 2 * parts}
# The driver fetches a result of more than 1 MiB from the executor's own port.
assert len(session.sparkContext.parallelize([2 << 20], 1).map(os.urandom).collect()[0]) == 2 << 20
print("the counts are correct" if counts == expected else f"wrong counts: {counts}")
session.stop()
