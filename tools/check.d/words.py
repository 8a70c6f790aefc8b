#!/usr/bin/env python3
"""Finds text that must not be in the tree: unfinished work, sleeps in tests, paths of one
machine, matchers that bypass tests/catch.hpp, and private parsers of numbers."""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME|XX" r"X)\b")
SLEEP = re.compile(r"\b(sleep_for|sleep_until|usleep|nanosleep|sleep)\s*\(")
MACHINE = re.compile(r"(?<![\w.])/(work/(main|shared)|root/|home/(?!you\b|user\b)\w)")
NUMBER_PARSER = "src/base/text/parse.hpp"
# These still call std::from_chars themselves. Add no file.
OWN_PARSERS = {
    "apps/cluster/common/key_text.cpp", "src/adapters/import/nomad/hcl_functions.cpp",
    "src/base/field_json.hpp", "src/base/files/record_fields.hpp"}
TEXT = (".cpp", ".hpp", ".h", ".txt", ".cmake", ".py", ".md", ".json", ".toml", ".capnp", ".sh")


def is_text(name):
    return name.endswith(TEXT) or name.startswith(("tools/", ".ci/"))


def check(root):
    problems = []
    for path in tree.files_to_check(root):
        if not is_text(path):
            continue
        lines = tree.read(root, path).split("\n")
            # tests/tools is excluded, because it tests this check.
        is_test = (path.startswith("tests/") and not path.startswith("tests/tools/")
                   and path.endswith((".cpp", ".hpp", ".py")))
        code = tree.code_only("\n".join(lines)).split("\n") if path.endswith(tree.CPP) else lines
        shares_parser = (path.startswith(("src/", "apps/")) and path.endswith(tree.CPP)
                         and path != NUMBER_PARSER and path not in OWN_PARSERS)
        for number, line in enumerate(lines, 1):
            place = f"{path}:{number}"
            if UNFINISHED.search(line):
                problems.append(f"{place}: unfinished work has no place on main")
            if MACHINE.search(line):
                problems.append(f"{place}: a path of one machine")
            if shares_parser and "from_chars" in code[number - 1]:
                problems.append(f"{place}: use to_number or take_number of {NUMBER_PARSER}, or the "
                                "parsers of cluster/text.hpp")
            if is_test and path != "tests/catch.hpp" and "Matchers::" in code[number - 1]:
                problems.append(f"{place}: Catch::Matchers differs between Catch2 2 and 3; use the "
                                "names of tests/catch.hpp, such as Catch::Contains")
            # Two kinds of sleep are allowed: the pause in a loop that polls until a deadline, and a
            # wait that shows that something does not happen.
            near = " ".join(lines[max(0, number - 8):number])
            if is_test and SLEEP.search(code[number - 1]) and not re.search(r"\b[Pp]oll|would have", near):
                problems.append(f"{place}: a test waits for a condition with a deadline, not for "
                                "time (a comment says `poll` where a loop pauses, `would have` where "
                                "nothing is to happen)")
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
