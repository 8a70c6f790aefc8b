"""Runs tests of the last release against this build: `run_released.py BUILD SUITE [ARGUMENT...]`.

  system FILE [CASE...]   one file of tests/system, such as test_kv.py
  python [FILE...]        tests of the Python package, such as test_log.py
  go [PATTERN]            tests of the Go package, selected as by `go test -run`

The tests, with the examples and the manual that they use, come from the git history. The programs, the library and the
packages are today's. A test may fail only if accepted.txt names its upgrade note.
"""
from __future__ import annotations

import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
COMMIT = (HERE / "commit.txt").read_text().strip()
RELEASED = ("tests/system", "tests/conformance", "tools", "docs", "examples", "share", "README.md", "bindings")
# The files of `bindings` that stay the release's, because they are programs of users.
USERS = re.compile(r"/(tests|examples|testdata)/|_test\.go$")
FAILURES = {"system": re.compile(r"^(?:FAIL|ERROR|UNEXPECTED SUCCESS): \w+ \(__main__\.([\w.]+)\)", re.M),
            "python": re.compile(r"^(?:FAILED|ERROR) tests/(\S+)", re.M),
            "go": re.compile(r"^--- FAIL: (\w+)", re.M)}


def assemble(folder: pathlib.Path) -> bool:
    """Makes a source tree with the release's tests and today's packages. Returns False if git lacks the release."""
    if not shutil.which("git") or subprocess.run(["git", "-C", ROOT, "cat-file", "-e", COMMIT], check=False).returncode:
        return False
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", COMMIT, *RELEASED])
    subprocess.run(["tar", "-x", "-m", "--no-same-permissions", "-C", folder], input=archive, check=True)
    for path in list(folder.glob("bindings/**/*")):
        if path.is_file() and not USERS.search(str(path.relative_to(folder))):
            path.unlink()
    for path in ROOT.glob("bindings/**/*"):
        name = path.relative_to(ROOT)
        if path.is_file() and not USERS.search(str(name)):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, folder / name)
    (folder / "include").symlink_to(ROOT / "include")
    add_new_metrics(folder)
    return True


def add_new_metrics(folder: pathlib.Path) -> None:
    """The release's test refuses metrics that its manual lacks. Its own rows stay, so they are still checked."""
    page = "docs/reference/metrics.md"
    released = (folder / page).read_text()
    rows = re.findall(r"^(\| (`cluster_\w+`) .*\n)", (ROOT / page).read_text(), re.M)
    (folder / page).write_text(released + "\n## Conditional metrics\n" + "".join(row for row, name in rows if name not in released))


def run_suite(build: pathlib.Path, source: pathlib.Path, suite: str, arguments: list[str]) -> tuple[int, str]:
    program, library, helpers = build / "apps/cluster/cluster", build / "bindings/c/libcluster.so", build / "tests/system"
    supervisor = f"{program}-supervisor"
    environment = {"CLUSTER_TEST_SLOWNESS": "3", **os.environ, "PYTHONDONTWRITEBYTECODE": "1",
                   "CLUSTER_PROGRAM": str(program)}
    command: list[str | pathlib.Path]
    if suite == "system":
        command = [sys.executable, source / "tests/system" / arguments[0], "-v", *arguments[1:]]
        environment |= {"CLUSTER_FIRST": f"{helpers}/cluster_first", "CLUSTER_PREVIOUS": f"{helpers}/cluster_format_10",
                        "CLUSTER_LOG_NODE": f"{helpers}/log_node", "CLUSTER_SYNC_FAULT": f"{helpers}/libsync_fault.so"}
        if arguments[0] == "test_upgrade.py":  # It expects the release's format to be the newest.
            environment["CLUSTER_PROGRAM"] = f"{helpers}/cluster_previous"
    elif suite == "python":
        command = ["/usr/bin/python3", ROOT / "tests/bindings/run_python.py", source, source, library, supervisor,
                   *(f"tests/{name}" for name in arguments or [""])]
    else:
        command = ["/usr/bin/python3", ROOT / "tests/bindings/run_go.py", source, source, library,
                   *(["-run", *arguments, "."] if arguments else ["./..."])]
        environment["CLUSTER_SUPERVISOR"] = supervisor
    done = subprocess.run(command, cwd=source / "tests/system", env=environment, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    return done.returncode, done.stdout


def problems_of(prefix: str, code: int, failed: set[str], accepted_text: str, notes: str) -> list[str]:
    """Judges a run. An entry of accepted.txt is `prefix`, the case, " : " and words of its upgrade note."""
    entries = [line.partition(" : ") for line in accepted_text.splitlines() if line.strip() and not line.startswith("#")]
    notes = " ".join(notes.partition("## Upgrade notes")[2].split())
    problems = [f"accepted.txt: {case}: no upgrade note in docs/reference/compatibility.md has the words '{words}'"
                for case, _, words in entries if not words.strip() or words.strip() not in notes]
    problems += [f"a test of the last release fails. Repair the product, or add `{prefix} {case} : WORDS OF ITS UPGRADE "
                 "NOTE` to tests/released/accepted.txt"
                 for case in sorted(failed) if f"{prefix} {case}" not in {entry[0] for entry in entries}]
    if code != 0 and not failed:
        problems.append(f"the tests ended with exit code {code}, and name no failed case")
    return problems


def main(build_folder: str, suite: str, *arguments: str) -> int:
    build = pathlib.Path(build_folder).resolve()
    prefix = f"{suite} {arguments[0]}" if suite == "system" else suite
    source = build / "tests/released" / prefix.replace(" ", "-")
    if not assemble(source):
        print(f"skipped: the last release, commit {COMMIT[:8]}, is not in the git history")
        return 77
    code, output = run_suite(build, source, suite, list(arguments))
    shutil.rmtree(source)
    print(output)
    if code == 77:
        return code
    problems = problems_of(prefix, code, set(FAILURES[suite].findall(output)), (HERE / "accepted.txt").read_text(),
                           (ROOT / "docs/reference/compatibility.md").read_text())
    print(*problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[2] not in FAILURES or sys.argv[2:] == ["system"]:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
