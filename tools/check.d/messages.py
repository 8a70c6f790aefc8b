#!/usr/bin/env python3
"""Finds code that decides by the wording of a message. It should use a typed reason (src/base/reasons) instead."""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

MESSAGE = r"\b(?:\w+_)?(?:context|message|why|problem|refusal|error|what)_?(?:\(\))?"
WORDS = r'"[^"\n]*[A-Za-z]{3}'
NAME = r"(?:std::string\()?[a-z][\w:]*\s*[),+]"
SEARCH = re.compile(rf"{MESSAGE}(?:(?:\.|->)(?:r?find|contains|starts_with|ends_with)\(\s*(?:{WORDS}|{NAME})|\s*[=!]=\s*{WORDS})")

# The files that may search messages, with the number of places, by the reason for it.
ALLOWED: dict[str, dict[str, int]] = {
    "The text is another program's, or no message.": {
        "src/adapters/docker/engine/image_build.cpp": 2,
        "apps/supervisor/network/router_link.cpp": 1, "src/adapters/import/json_document.cpp": 2},
    "The result only changes the words or the line number of another message.": {
        "apps/cluster/import/import_input.cpp": 1, "src/adapters/mesos/task_message.cpp": 1,
        "src/api/admin/client.cpp": 1, "src/api/jobfile/job_file.cpp": 1, "src/api/jobfile/json_job.cpp": 1,
        "src/replog/forming/links.cpp": 1},
    "All masters must apply an entry alike, so the words are part of the state's format.": {
        "src/api/model/task_ends.hpp": 3, "src/master/state/apply_outputs.cpp": 3},
    "The same process has marked the text with a constant.": {
        "src/master/state/revisions.cpp": 1},
}
SENTENCES = ("src/base/reasons/sentence", "src/formats/sentences/")


def check(root: str) -> list[str]:
    allowed = {path: count for files in ALLOWED.values() for path, count in files.items()}
    problems = []
    for path in tree.cpp_files_to_check(root):
        if not path.startswith(("src/", "apps/", "bindings/")) or path.startswith("src/sim/") or path.startswith(SENTENCES):
            continue
        text = tree.read(root, path)
        found = list(SEARCH.finditer(text))
        if len(found) > allowed.get(path, 0):
            problems += [f"{path}:{tree.line_of(text, one.start())}: it searches a message; use a typed reason"
                         for one in found]
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
