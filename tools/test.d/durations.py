"""The measured durations of tests. `durations.py REPORT` takes new ones from ctest's JUnit report."""
from __future__ import annotations

import pathlib
import sys
from xml.etree import ElementTree

TABLE = pathlib.Path("tests/durations/seconds.txt")
HEADING = "# The seconds of all tests that take at least two, in a complete run. `tools/test --save-durations` writes them.\n"


def read() -> dict[str, int]:
    lines = TABLE.read_text(encoding="utf-8").splitlines() if TABLE.exists() else []
    return {name: int(seconds) for seconds, _, name in (line.partition(" ") for line in lines) if seconds.isdigit()}


def save(report: str) -> None:
    """Keeps the durations of tests that did not run or pass."""
    seconds = read() | {test.attrib["name"]: round(float(test.attrib["time"]))
                        for test in ElementTree.parse(report).iter("testcase") if test.get("status") == "run"}
    TABLE.write_text(HEADING + "".join(f"{seconds[name]} {name}\n" for name in sorted(seconds) if seconds[name] >= 2),
                     encoding="utf-8")


if __name__ == "__main__":
    save(sys.argv[1])
