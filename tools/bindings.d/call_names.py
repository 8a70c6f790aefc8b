"""Reads call_names.txt, which has the names of the client's calls in C and HTTP."""
import pathlib
import re

from declarations import Unsupported

SOURCE = "tools/bindings.d/call_names.txt"


def read(root: pathlib.Path) -> dict[tuple[str, str], str]:
    """Returns the names by group and method."""
    names: dict[tuple[str, str], str] = {}
    group = ""
    for number, line in enumerate((root / SOURCE).read_text().splitlines(), 1):
        if re.fullmatch(r"\w+:", line):
            group = line[:-1]
        elif group and re.fullmatch(r"( +[a-z]\w*(=\w+)?)+", line):
            for entry in line.split():
                method, name = entry.split("=")[0], entry.split("=")[-1]
                if name in names.values() or (group, method) in names:
                    raise Unsupported(f"{SOURCE}:{number}: `{entry}` repeats a method or a name")
                names[group, method] = name
        elif line and not line.startswith("#"):
            raise Unsupported(f"{SOURCE}:{number}: write `GROUP:`, or indented entries `METHOD=NAME` below it")
    return names
