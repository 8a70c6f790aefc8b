#!/usr/bin/env python3
"""Checks that every header of include/ and src/ includes what declares the types that it uses,
directly or through other headers of ours.

So each header compiles alone, which the compiler would need minutes to prove. Types are recognized
by their names: ours begin with a capital letter, and a header of the standard library is usually
called like its type.
"""
import collections
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import layers
import tree

KIND = r"(?:class|struct|enum class|enum|union|using|concept)"
DECLARED = re.compile(r"\b(?:typename|" + KIND + r")(?:\.\.\.)?\s+(?:\[\[\w+\]\]\s+)?([A-Z]\w*)|(?:#\s*(?:define|ifdef|ifndef)\s+|defined\()(\w+)")
# Defines a type outside of other types. Code inside namespaces is not indented.
OWNED = re.compile(r"^" + KIND + r"\s+(?:\[\[\w+\]\]\s+)?([A-Z]\w*)[^;=]*(?:=|\{)|^#\s*define\s+(\w+)", re.M)
USED = re.compile(r"(?<!\w)(?<!>::)[A-Z]\w*")
# Nested types come with their outer one, and types of schemas and of Cap'n Proto from other headers.
NESTED = re.compile(r"\b([A-Z]\w*)(?:::\w+)+|\b(?:schema|mesos|capnp)(?:::\w+)+")
STANDARD = re.compile(r"\bstd::(ranges::(?:max|min)\b|\w+)")
HEADERS = {name: header for header, names in {
    "algorithm": "ranges::max ranges::min",
    "condition_variable": "condition_variable_any",
    "cstdint": "int8_t int16_t int32_t int64_t uint8_t uint16_t uint32_t uint64_t",
    "functional": "function hash reference_wrapper",
    "map": "multimap",
    "memory": "unique_ptr shared_ptr weak_ptr make_unique make_shared enable_shared_from_this",
    "mutex": "lock_guard unique_lock scoped_lock",
    "queue": "priority_queue",
    "stop_token": "stop_source stop_callback",
    "thread": "jthread this_thread",
    "unordered_map": "unordered_multimap",
}.items() for name in names.split()}


def names(pattern, code):
    return {first or second for first, second in pattern.findall(code)}


def check(root):
    if all(name.endswith(".cpp") for name in tree.cpp_files_to_check(root)):
        return []
    headers = [name for name in tree.cpp_files(root)
               if name.startswith(("include/", "src/")) and not name.endswith(".cpp")]
    code, included, standard = {}, {}, {}
    for header in headers:
        text = tree.read(root, header)
        code[header] = tree.code_only(text)
        found = {match.group(2) for match in layers.INCLUDE.finditer(text)}
        standard[header] = found & layers.STANDARD
        included[header] = {layers.resolve(root, header, name) for name in found - layers.STANDARD} & set(headers)
    owners = collections.defaultdict(set)
    for header in headers:
        for name in names(OWNED, code[header]):
            owners[name].add(header)

    problems = []
    for header in headers:
        seen, left = set(), {header}
        while left:
            seen |= left
            left = set().union(*(included[one] for one in left)) - seen
        declared = set().union(*(names(DECLARED, code[one]) for one in seen))
        for name in sorted(set(USED.findall(NESTED.sub(r"\1", code[header]))) & set(owners) - declared):
            problems.append(f"{header}: uses {name}: include {' or '.join(sorted(owners[name]))}")
        has = set().union(*(standard[one] for one in seen))
        needs = {HEADERS.get(name, name) for name in STANDARD.findall(code[header])} & layers.STANDARD
        problems += [f"{header}: uses a type of <{name}>: include it" for name in sorted(needs - has)]
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
