"""Access to the source tree for the checks: its files, and C++ code without comments and
literals."""
import fnmatch
import os
import re
import shutil
import subprocess

CPP = (".cpp", ".hpp", ".h")
# clang-tidy and mypy check only the files that this commit does not have.
BASELINE = "73b64981085e9e51657a06b9b995402e3eaa5fd7"


def git_names(root: str, command: str, *arguments: str) -> list[str] | None:
    """Returns the paths that a command of git lists, or None if it fails or git is not installed."""
    if shutil.which("git") is None:
        return None
    listed = subprocess.run(["git", "-C", root, command, "-z", *arguments], capture_output=True, text=True, check=False)
    return [name for name in listed.stdout.split("\0") if name] if listed.returncode == 0 else None


def files(root):
    """Returns the paths, relative to `root`, of tracked and new files in git, or of all files
    outside of a repository."""
    names = git_names(root, "ls-files", "--cached", "--others", "--exclude-standard")
    if names is None:
        names = []
        for folder, folders, inside in os.walk(root):
            folders[:] = [f for f in folders if f not in (".git", "build", "__pycache__")]
            names += [os.path.relpath(os.path.join(folder, name), root) for name in inside]
    return sorted({name for name in names if os.path.isfile(os.path.join(root, name))})


def changed_files(root: str, revision: str) -> set[str] | None:
    """Returns the paths that are new, edited or deleted since a revision, or None if git does not know it."""
    changed = git_names(root, "diff", "--name-only", "--no-renames", "--relative", revision, "--")
    if changed is None:
        return None
    return {*changed, *(git_names(root, "ls-files", "--others", "--exclude-standard") or [])}


def files_to_check(root: str) -> list[str]:
    """Returns all files, or with `tools/check --changed` only the changed ones."""
    revision = os.environ.get("CLUSTER_CHECK_SINCE")
    changed = changed_files(root, revision) if revision else None
    return files(root) if changed is None else sorted(n for n in changed if os.path.isfile(os.path.join(root, n)))


def cpp_files_to_check(root: str) -> list[str]:
    return [name for name in files_to_check(root) if name.endswith(CPP)]


def moved_files(root: str) -> set[str]:
    """Follows the files of BASELINE through each commit, because after many edits git sees no rename in the sum."""
    old = set(git_names(root, "ls-tree", "-r", "--name-only", BASELINE) or [])
    words = git_names(root, "log", "--reverse", "--format=", "--name-status", "--relative", "--find-renames", "-l0",
                      "--diff-filter=R", f"{BASELINE}..") or []
    for before, after in zip(words[1::3], words[2::3]):
        if before in old:
            old.add(after)
    return old


def added_files(root: str, linter: str) -> list[str]:
    """Returns the files that were added after BASELINE, but not those that were only moved. Without that
    commit it reports the linter as skipped."""
    added = git_names(root, "diff", "--name-only", "--relative", "--find-renames", "-l0", "--diff-filter=A",
                      BASELINE, "--")
    if added is None:
        skip(f"{linter} needs git and commit {BASELINE[:8]} to find new files (shallow clone: git fetch --unshallow)")
        return []
    added = list(set(added) - moved_files(root))
    return sorted(added + (git_names(root, "ls-files", "--others", "--exclude-standard") or []))


def cpp_files(root):
    return [name for name in files(root) if name.endswith(CPP)]


def read(root, name):
    with open(os.path.join(root, name), encoding="utf-8", errors="replace") as file:
        return file.read()


def matches(path, patterns):
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


# Raw strings come first, because they may contain anything. The separator in 1'000 does not begin a
# character literal.
_NOISE = re.compile(
    r'R"([^()\\\s]{0,16})\(.*?\)\1"|//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"'
    r"|(?<![0-9A-Za-z_])'(?:\\.|[^'\\\n])+'", re.DOTALL)


def code_only(text):
    """Returns `text` with comments and literals replaced by spaces. Lines and columns stay the
    same."""
    def blank(match):
        found = match.group(0)
        kept = re.sub(r"[^\n]", " ", found)
        if found[0] in "\"'R":  # A literal stays a word, so that expressions keep their shape.
            kept = '0' + kept[1:]
        return kept
    return _NOISE.sub(blank, text)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def skip(reason: str) -> None:
    """Reports that a check, or a part of it, did not run. tools/check then does not call it "ok"."""
    print(f"skipped: {reason}\n", end="")  # One write, because threads call this.


def report(problems):
    """Prints the problems and returns the exit code of a check."""
    for problem in problems:
        print(problem)
    return 1 if problems else 0
