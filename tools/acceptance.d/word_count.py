"""Counts words with Spark: `word_count.py FOLDER`.

The text has three sections. Spark counts the second only when FOLDER/second exists, and the third when FOLDER/third
exists, so that faults can happen in between. Each part of the text that was counted creates FOLDER/SECTION-PART.
"""
from __future__ import annotations

import pathlib
import sys
import time

from pyspark.sql import SparkSession  # type: ignore[import]

FOLDER = sys.argv[1]
SECTIONS = ("first", "second", "third")
PARTS_OF_SECTION = 8


def words_of(part: int) -> list[tuple[str, int]]:
    folder = pathlib.Path(FOLDER)
    section = SECTIONS[part // PARTS_OF_SECTION]
    while not (folder / section).exists():
        time.sleep(0.1)  # Polls.
    (folder / f"{section}-{part}").touch()
    return [(word, 1) for word in "the quick brown fox jumps over the lazy dog".split()]


parts = PARTS_OF_SECTION * len(SECTIONS)
session = SparkSession.builder.appName("word count").getOrCreate()
counts = dict(session.sparkContext.parallelize(range(parts), parts).flatMap(words_of)
              .reduceByKey(lambda a, b: a + b, 4).collect())
expected = {word: parts for word in "quick brown fox jumps over lazy dog".split()} | {"the": 2 * parts}
print("the counts are correct" if counts == expected else f"wrong counts: {counts}")
session.stop()
