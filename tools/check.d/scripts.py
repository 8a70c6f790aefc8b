#!/usr/bin/env python3
"""Runs linters on scripts, Python files and web pages: shellcheck, pyflakes, mypy for the Python
package and for new tools, and the type checker of TypeScript for JavaScript.

Linters that are not installed are skipped. Syntax errors are found nevertheless.
"""
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

SHELL = re.compile(r"#!.*\b(ba)?sh\b")
PYTHON = re.compile(r"#!.*\bpython3?\b")
TYPED = "bindings/python"  # pyproject.toml in this folder lists the files.
PYFLAKES = "pyflakes3" if shutil.which("pyflakes3") else "pyflakes"
PAGES = "web/jsconfig.json"


def scripts(root):
    """Returns the shell scripts and the Python files, recognized by their names or first lines."""
    shell, python = [], []
    for name in tree.files_to_check(root):
        ending = os.path.splitext(name)[1]
        first = tree.read(root, name)[:80] if ending in ("", ".sh") else ""
        if ending == ".py" or PYTHON.match(first):
            python.append(name)
        elif ending == ".sh" or SHELL.match(first):
            shell.append(name)
    return shell, python


def said(folder, *command):
    """Returns the lines that a linter prints if it finds something."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return [] if done.returncode == 0 else (done.stdout + done.stderr).splitlines()


def syntax_errors(root, python):
    for name in python:
        try:
            compile(tree.read(root, name), name, "exec")
        except SyntaxError as error:
            yield f"{name}:{error.lineno}: {error.msg}"


def is_installed(linter: str) -> bool:
    if shutil.which(linter):
        return True
    tree.skip(f"{linter} is not installed")
    return False


def type_errors_of_package(root: str) -> list[str]:
    """Checks a copy that has the generated modules. It is as deep in the tree, so relative paths hold."""
    copy = os.path.abspath(os.path.join(root, "build", "python"))
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(os.path.join(root, TYPED), copy)
    return (said(root, sys.executable, "tools/bindings", "--python", copy)
            or said(copy, "mypy", "--no-error-summary", "--cache-dir=../check/mypy"))


def type_errors_of_new_tools(root: str, python: list[str]) -> list[str]:
    tools = [name for name in python if not name.startswith(("tests/", TYPED))]
    new = [name for name in tree.added_files(root, "mypy") if name in tools] if tools else []
    if not new or not is_installed("mypy"):
        return []
    problems = []
    for folder in sorted({os.path.dirname(name) for name in new}):  # Module names repeat between folders.
        problems += said(root, "env", f"MYPYPATH={folder}", "mypy", "--cache-dir=build/check/mypy-tools",
                         "--no-error-summary", "--disallow-untyped-defs", "--scripts-are-modules",
                         "--follow-imports=silent", "--ignore-missing-imports",
                         *(name for name in new if os.path.dirname(name) == folder))
    return problems


def check(root):
    shell, python = scripts(root)
    problems = []
    if shell and is_installed("shellcheck"):
        problems += said(root, "shellcheck", "--severity=warning", "--format=gcc", *shell)
    else:
        for name in shell:
            problems += said(root, "bash", "-n", name)
    if python and is_installed(PYFLAKES):
        problems += said(root, PYFLAKES, *python)
    else:
        problems += syntax_errors(root, python)
    if any(name.startswith(TYPED + "/") for name in python) and is_installed("mypy"):
        problems += type_errors_of_package(root)
    problems += type_errors_of_new_tools(root, python)
    has_pages = any(name.startswith("web/") for name in tree.files_to_check(root))
    if has_pages and os.path.isfile(os.path.join(root, PAGES)) and is_installed("tsc"):
        problems += said(root, "tsc", "--pretty", "false", "-p", PAGES)
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
