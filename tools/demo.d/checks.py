"""What both stories use to report and to check their word counts."""
from __future__ import annotations

import os
import signal
import subprocess
import time

began = time.monotonic()
failures: list[str] = []


def say(text: str) -> None:
    print(f"{time.monotonic() - began:6.1f} s  {text}", flush=True)


def check(held: object, text: str) -> None:
    say(("  ok: " if held else "  FAILED: ") + text)
    if not held:
        failures.append(text)


def header_files() -> list[tuple[int, bytes]]:
    """Returns the size and path of each file under /usr/include."""
    files = []
    for folder, _, names in os.walk(b"/usr/include"):
        for name in names:
            path = os.path.join(folder, name)
            if os.path.isfile(path) and not os.path.islink(path):
                files.append((os.path.getsize(path), path))
    return files


def count_words(paths: list[bytes], work: str) -> subprocess.Popen[bytes]:
    """Starts to count the words with a plain pipeline that shares no code with the tasks."""
    with open(f"{work}/paths", "wb") as file:
        file.write(b"\0".join(paths) + b"\0")
    # grep ends every file with a newline. Otherwise, a file's last word would be joined to the
    # first word of the next file.
    pipeline = (f"xargs -0 grep -ha '' < {work}/paths | tr -cs 'A-Za-z0-9_' '\\n' | sed '/^$/d' | "
                f"sort | uniq -c | awk '{{print $1, $2}}' | sort > {work}/expected")
    return subprocess.Popen(["bash", "-o", "pipefail", "-c", pipeline], start_new_session=True,
                            env={**os.environ, "LC_ALL": "C"})


def check_words(counting: subprocess.Popen[bytes], work: str, results: str) -> None:
    if counting.wait() != 0:
        raise RuntimeError("the plain pipeline could not count the words")
    merge = f"cat {results}/*/counts | sort > {work}/counted"
    subprocess.run(["bash", "-c", merge], check=True, env={**os.environ, "LC_ALL": "C"})
    with open(f"{work}/expected", "rb") as one, open(f"{work}/counted", "rb") as other:
        expected, counted = one.read(), other.read()
    words = sum(int(line.split()[0]) for line in counted.splitlines())
    check(bool(counted) and expected == counted,
          f"{words} words, {counted.count(10)} different ones: equal to the plain pipeline's count")


def end_by_signal(number: int, _frame: object) -> None:
    signal.signal(number, signal.SIG_IGN)  # Another one must not interrupt the cleanup.
    raise SystemExit(128 + number)
