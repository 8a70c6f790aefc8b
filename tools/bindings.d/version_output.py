"""Copies the version in CMakeLists.txt to the languages whose sources are used without CMake."""
import pathlib
import re

from output_text import GENERATED

NOTICE = f"{GENERATED} from CMakeLists.txt. DO NOT EDIT."


def files(root: pathlib.Path) -> dict[str, str]:
    version = re.findall(r"project\(cluster VERSION (\S+)", (root / "CMakeLists.txt").read_text())[0]
    parts = zip(("MAJOR", "MINOR", "PATCH"), version.split("."), strict=True)
    python = f'# {NOTICE}\n"""The version of this package."""\n__version__ = "{version}"\n'
    return {
        "include/cluster/version.hpp":
            f'// {NOTICE}\n\n// The version of these headers.\n#pragma once\n\n#define CLUSTER_VERSION "{version}"\n'
            + "".join(f"#define CLUSTER_VERSION_{name} {number}\n" for name, number in parts),
        "bindings/python/pylibcluster/_version.py": python,
        "bindings/python-client/pylibcluster_client/_version.py": python,
        "bindings/go/version.go":
            f'// {NOTICE}\n\npackage cluster\n\n// Version is the version of this module.\nconst Version = "{version}"\n'}
