"""Measures how much a scheduled backup sends to another agent after 1 % of a volume has changed.

    backup_bench.py BUILD [MEGABYTES [PAGE_KILOBYTES]]      default: 1024 and 8

The volume is one file of random bytes, which do not compress, and random pages of it change. The temporary directory
needs room for five copies. It prints one line of JSON.
"""
import contextlib
import filecmp
import json
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tools/acceptance.d"))

import local_mesos  # noqa: E402

VOLUME = "bench~db.0.data"
JOB = """name = "db"
project = "bench"
kind = "service"
ordered = true
network.mode = "host"
deployment.healthy_for = "100ms"
volumes = ["data:data"]
shell = "exec sleep infinity"
"""


def change_pages(table: pathlib.Path, page_size: int) -> int:
    """Returns the number of changed bytes."""
    pages = table.stat().st_size // page_size
    chosen = random.sample(range(pages), max(1, round(pages / 100)))
    with table.open("r+b") as file:
        for page in chosen:
            file.seek(page * page_size)
            file.write(random.randbytes(page_size))
    return len(chosen) * page_size


def back_up(operator: local_mesos.Operator, every: str, earlier_backups: int) -> int:
    """Sets the policy, and returns the bytes that the next backup sends."""
    def sent() -> list[int]:
        rows = operator.rows("volumes", "protection", VOLUME)
        return [point["sent_bytes"] for row in rows for point in reversed(row["points"])][earlier_backups:]

    operator.run("projects", "set", "bench", "--backup-every", every, "--backup-keep", "100")
    return local_mesos.until(sent, 600, "the backup has ended")[0]


def measure(cluster: local_mesos.Cluster, megabytes: int, page_kib: int) -> dict[str, object]:
    operator, home = local_mesos.Operator(cluster), pathlib.Path(cluster.home)
    operator.run("projects", "create", "bench")
    operator.run("deploy", "--wait", "-", given=JOB)
    operator.run("exec", "bench~db", "--", "sh", "-c", f"head -c {megabytes}M /dev/urandom >data/table")
    [table] = home.glob(f"*/volumes/{VOLUME}/table")
    full = back_up(operator, "24h", 0)
    changed = change_pages(table, page_kib << 10)
    sent = back_up(operator, "1s", 1)
    operator.run("projects", "set", "bench", "--no-backups")
    second = sorted(home.glob(f"*/volumes/backups,/{VOLUME}/*/[0-9]*/table"))[1]
    if not filecmp.cmp(table, second, shallow=False):
        raise local_mesos.Failure("the backup differs from the volume")
    return {"bench": "backup", "megabytes": megabytes, "page_kib": page_kib, "full_bytes": full,
            "changed_bytes": changed, "sent_bytes": sent}


def main() -> None:
    if not 2 <= len(sys.argv) <= 4 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    megabytes, page_kib = map(int, sys.argv[2:] + ["1024", "8"][len(sys.argv) - 2:])
    with (contextlib.redirect_stdout(sys.stderr),
          local_mesos.Cluster(pathlib.Path(sys.argv[1]).resolve(), "--masters", "1", "--agents", "2") as cluster):
        result = measure(cluster, megabytes, page_kib)
    print(json.dumps(result))


if __name__ == "__main__":
    main()
