#!/usr/bin/env python3
"""Finds live code that knows a format of the state up to 12. Only src/formats and the replay of
entries may: see src/formats/README.md."""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

RULES = "src/formats/state_rules.hpp"
# `problem_of_applied` in job.cpp is part of the replay, and shares its rules with clients.
PLACES = ("src/formats/", "src/master/state/", "src/api/model/job.cpp")
OLD = r"(?:[489]|1[012])[uU]?\b"
DEFINITION = rf"\b(format_of_\w+) *= *{OLD}"
LITERAL = rf"\bformat(?:\(\))?\s*(?:[<>]=?|[=!]=)\s*{OLD}|\.format *= *{OLD}|\bRaiseFormat\{{{OLD}"


def check(root: str) -> list[str]:
    names = re.findall(DEFINITION, tree.read(root, RULES))
    pattern = re.compile("|".join([DEFINITION, LITERAL, *(rf"\b{name}\b" for name in names)]))
    problems = []
    for path in tree.cpp_files_to_check(root):
        if not path.startswith(("src/", "apps/", "include/", "bindings/")) or path.startswith(PLACES):
            continue
        text = tree.read(root, path)
        if "ormat" not in text or not pattern.search(text):
            continue
        code = tree.code_only(text)
        problems += [f"{path}:{tree.line_of(code, one.start())}: live code may assume format 12; "
                     "see src/formats/README.md" for one in pattern.finditer(code)]
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
