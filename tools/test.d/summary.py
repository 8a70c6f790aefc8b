"""Summarizes ctest's JUnit reports for tools/test: `summary.py FIRST_RUN RERUN`.

The first line has the numbers of passed, failed and skipped tests. The others name what was skipped or flaky.
One test of ctest may have many cases. Those that were skipped are found in its output: in the formats of
`unittest -v` and `pytest -rs`, or as lines "skipped: REASON". With CI=true, a skip that tests/skips.txt does not
allow counts as a failure.
"""
from __future__ import annotations

import fnmatch
import os
import pathlib
import re
import sys
from xml.etree import ElementTree

FLAKY_LIST = pathlib.Path("tests/flaky.txt")
SKIP_LIST = pathlib.Path("tests/skips.txt")
PLAIN = re.compile(r"^(?:[\w-]+: )?skipped: (.*\S)", re.M)
PYTEST = re.compile(r"^SKIPPED \[(\d+)\] (.*)", re.M)
UNITTEST_NAME = re.compile(r"^ *(\w+) \((?:__main__\.)?([\w.]+)\)", re.M)
UNITTEST_SKIP = re.compile(r"(?:^|\.\.\. )skipped ['\"](.*)['\"]$", re.M)
UNITTEST_TOTAL = re.compile(r"^Ran (\d+) tests? in .*\n\n\w+ \(.*skipped=(\d+)", re.M)


def unittest_skips(output: str) -> tuple[list[str], bool]:
    """Returns the skipped cases, and whether the file ran no others."""
    total = UNITTEST_TOTAL.search(output)
    if total is None:
        return [], False
    started, skipped = int(total[1]), int(total[2])
    cases = []
    for skip in UNITTEST_SKIP.finditer(output):
        function, name = (UNITTEST_NAME.findall(output, 0, skip.start()) or [("", "?")])[-1]
        cases.append(f"{name}: {skip[1]}")
        if function in ("setUpClass", "setUpModule"):  # unittest counts these as skipped, but not as run.
            started += 1
    cases += ["run this file with -v for the reason"] * (skipped - len(cases))
    return cases, skipped >= started


def outcome(test: ElementTree.Element) -> tuple[str, list[str]]:
    """Returns "passed", "failed" or "skipped", and a description of each skipped case."""
    output = test.findtext("system-out", "")
    plain = PLAIN.findall(output)
    # ctest also reports a test whose program is missing as skipped, with another message.
    if any(mark.get("message", "").startswith("SKIP_") for mark in test.iter("skipped")):
        return "skipped", ["; ".join(dict.fromkeys(plain)) or "no reason given"]
    cases, is_all = unittest_skips(output)
    cases += plain + [case for count, case in PYTEST.findall(output) for _ in range(int(count))]
    if test.get("status") != "run":
        return "failed", cases
    return "skipped" if is_all else "passed", cases


def read(report: str) -> dict[str, tuple[str, list[str]]]:
    if not os.path.exists(report):
        return {}
    return {test.attrib["name"]: outcome(test) for test in ElementTree.parse(report).iter("testcase")}


def entries_of(path: pathlib.Path) -> set[str]:
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {line.strip() for line in lines if line.strip() and not line.startswith("#")}


def main(first_run: str, rerun: str) -> None:
    tests = read(first_run)
    listed = entries_of(FLAKY_LIST)
    flaky = []
    for name, result in read(rerun).items():
        if result[0] == "passed":  # A skip in the rerun does not undo the failure.
            tests[name] = ("flaky", result[1])
            flaky.append(f"flaky: {name}" + ("" if name in listed else f" (add it to {FLAKY_LIST})"))
    if flaky or listed:
        flaky.append(f"{len(flaky)} flaky, {len(listed)} listed in {FLAKY_LIST}")
    verdicts = [verdict for verdict, _ in tests.values()]
    skipped = [f"{name}: {case}" for name, (_, cases) in sorted(tests.items()) for case in cases]
    allowed = entries_of(SKIP_LIST) if os.environ.get("CI") == "true" else {"*"}
    refused = [skip for skip in skipped if not any(fnmatch.fnmatchcase(skip, pattern) for pattern in allowed)]
    skipped = [skip for skip in skipped if skip not in refused]
    print(verdicts.count("passed"), verdicts.count("failed") + len(refused), len(skipped))
    print(*(f"skipped: {skip}" for skip in skipped),
          *(f"failed, because {SKIP_LIST} does not allow this skip: {skip}" for skip in refused), *flaky, sep="\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
