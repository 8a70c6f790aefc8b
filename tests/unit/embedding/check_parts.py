#!/usr/bin/env python3
"""check_parts.py PROGRAM PART...: fails unless the program contains exactly these parts of the library."""
import re
import subprocess
import sys

# Names in `cluster` that only this part defines. Clients share some namespaces with masters and agents.
PARTS = {
    "log": r"replog::",
    "keys": r"registry::|Registry::",
    "state": r"ClusterState::|registry::RegistryDriver::|decode_registry_command",
    "master": r"master::|operators::Service::|Allocator::",
    "agent": r"Agent::|agentlib::(Core|Tasks|ProcessLauncher)::",
    "client": r"calls::",
    "node": r"node::|Node::",
}


def main(program: str, *expected: str) -> int:
    symbols = subprocess.run(["nm", "--demangle", "--defined-only", program], check=True, text=True,
                             stdout=subprocess.PIPE).stdout
    problems = []
    for part, names in PARTS.items():
        found = re.search(rf"^\w+ [TtW] (cluster::(?:{names}).*)", symbols, re.MULTILINE)
        if found and part not in expected:
            problems.append(f"{program} contains the {part}: {found.group(1)}")
        elif not found and part in expected:
            problems.append(f"{program} lacks the {part}")
    print(*problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
