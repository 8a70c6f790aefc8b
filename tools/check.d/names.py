#!/usr/bin/env python3
"""Finds names that two sources of one folder define in their unnamed namespaces.

A clean build compiles several sources of a folder as one (CLUSTER_UNITY in CMakeLists.txt), so
these names must be unique within the folder. Functions may share a name if their parameters have
different types.
"""
import collections
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

UNNAMED = re.compile(r"^namespace \{", re.M)
BRACE = re.compile(r"[{}]")
TYPE = re.compile(r"^(?:template <.*> )?(?:struct|class|enum class|enum) (\w+)[^;]*$", re.M)
VALUE = re.compile(r"^(?:inline |static |const |constexpr |std::atomic)[^(=\n]*?\b(\w+)(?:\[\w*\])?(?: = |\{|;|\([^()]*(?:\([^()]*\))?[^()]*\);)",
                   re.M)
FUNCTION = re.compile(r"^(?:template <.*>\n)?(?!return|using|template|else|case|namespace)[A-Za-z_][\w:<>,&*\s]*?"
                      r"[\s&*](\w+)\(([^;{}]*)\) (?:noexcept )?\{", re.M)
# Folders in which each source is a program of its own.
ALONE = ("bench", "examples", "tests/determinism", "tests/fuzz", "tests/install/outside", "tests/system")


def parameter_types(parameters):
    """Returns the types without names and defaults. A comma between < and > does not separate
    parameters."""
    types, depth = [""], 0
    for c in parameters:
        depth += {"<": 1, ">": -1}.get(c, 0)
        if c == "," and depth == 0:
            types.append("")
        else:
            types[-1] += c
    types = [" ".join(one.split(" = ")[0].split()) for one in types]
    return ", ".join(re.sub(r"(?<=[ &*])\w+$", "", one).strip() for one in types)


def unnamed_namespaces(code):
    for begin in UNNAMED.finditer(code):
        depth = 1
        for brace in BRACE.finditer(code, begin.end()):
            depth += 1 if brace.group() == "{" else -1
            if depth == 0:
                yield code[begin.end():brace.start()]
                break


def own_names(code):
    for body in unnamed_namespaces(code):
        yield from (found.group(1) for kind in (TYPE, VALUE) for found in kind.finditer(body))
        for found in FUNCTION.finditer(body):
            yield f"{found.group(1)}({parameter_types(found.group(2))})"


def library_of(root: str, path: str) -> str:
    """Returns the folder whose sources are compiled together with this one."""
    folder = os.path.dirname(path)
    if tree.matches(folder, ["src/master/controllers/*/requests"]):
        return "src/master/operator"
    if path.startswith(("src/", "apps/cluster/")):
        while folder.count("/") > 1 and not os.path.exists(os.path.join(root, folder, "CMakeLists.txt")):
            folder = os.path.dirname(folder)
    return folder


def check(root):
    owners = collections.defaultdict(list)
    folders = {library_of(root, path) for path in tree.files_to_check(root) if path.endswith(".cpp")}
    for path in tree.files(root):
        if path.endswith(".cpp") and os.path.dirname(path) not in ALONE:
            if (folder := library_of(root, path)) not in folders:
                continue
            for name in set(own_names(tree.code_only(tree.read(root, path)))):
                owners[folder, name].append(os.path.basename(path))
    return [f"{folder}: {name} is in {' and '.join(files)}: give one of them another name, or share it"
            for (folder, name), files in sorted(owners.items()) if len(files) > 1]


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
