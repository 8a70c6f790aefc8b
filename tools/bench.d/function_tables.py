"""Formats the results of the part `functions`, and says which targets they meet."""
from figures import number, table
from records import Record

PEERS = {"libcluster": "libcluster", "ray": "Ray", "dask": "Dask"}
# The label, the unit in seconds, whether the time is divided by the size, and the target for the ratio to Ray.
WORKLOADS: dict[str, tuple[str, float, bool, float | None]] = {
    "empty": ("{size:,} empty calls, each (µs)", 1e-6, True, 1 / 20),
    "round_trip": ("a round trip (µs)", 1e-6, True, 1 / 3),
    "remote_round_trip": ("a round trip to another node (µs)", 1e-6, True, None),
    "nested": ("{size:,} nested calls, 100 for each parent (s)", 1, False, 1 / 3),
    "actor": ("{size:,} queued calls of an unsaved actor, each (µs)", 1e-6, True, 1 / 3),
    "shared": ("{size:,} MB shared by 100 calls (s)", 1, False, 1 / 2),
    "result": ("a result of {size:,} MB (s)", 1, False, 1 / 2),
    "shuffle": ("a shuffle of {size:,} MB (s)", 1, False, 1 / 2),
    "killed": ("until the calls of a killed node have run again (s)", 1, False, None),
    "start": ("the start, until each node has run a call (s)", 1, False, None)}
KILLED_SECONDS_MAX = 2
MEMORY_RATIO_MAX = 1.5
# The label of each record of functions_bench, and its unit in microseconds.
NATIVE = {"empty": ("{count:,} empty calls, each (µs)", 1), "round_trip": ("a round trip on the same copy (µs)", 1),
          "remote_round_trip": ("a round trip to another copy (µs)", 1),
          "nested": ("{count:,} nested calls that block, each (µs)", 1),
          "saved_actor": ("{count:,} queued calls of a saved actor, each (µs)", 1),
          "unsaved_actor": ("the same of an unsaved actor (µs)", 1),
          "shared_100_mb": ("100 MB shared by 100 calls (s)", 1e6),
          "result_100_mb": ("a result of 100 MB from another copy (s)", 1e6),
          "spin": ("calls of 200 µs, each (µs)", 1), "local_spin": ("the same on a local thread pool (µs)", 1),
          "killed": ("until the calls of a killed copy have run again (ms)", 1e3)}
NATIVE_EMPTY_US_MAX = 5
NATIVE_POOL_SHARE_MIN = 0.9
Results = dict[str, dict[str, Record]]  # By system and workload.


def verdict(target: str, is_met: bool) -> str:
    return f"{target}: {'met' if is_met else 'missed'}"


def times(results: Results, names: list[str]) -> str:
    rows = []
    for workload, (label, unit, is_each, ratio_max) in WORKLOADS.items():
        runs = {system: found[workload] for system, found in results.items() if workload in found}
        if not runs:
            continue
        size = next(iter(runs.values())).get("size", 1)
        divisor = unit * (size if is_each else 1)
        cells = [f"{number(run['wall_s'] / divisor)} / {number(run['cpu_s'] / divisor)}"
                 + (" (once)" if run["repeats"] < results[system]["start"]["repeats"] else "")
                 for system, run in runs.items()]
        ratio = target = ""
        if {"libcluster", "ray"} <= runs.keys():
            share = runs["libcluster"]["wall_s"] / runs["ray"]["wall_s"]
            ratio = number(float(f"{share:.2g}"))
            target = verdict(f"{ratio_max:.2g}", share <= ratio_max) if ratio_max else ""
        if workload == "killed" and "libcluster" in runs:
            target = verdict(f"{KILLED_SECONDS_MAX} s", runs["libcluster"]["wall_s"] <= KILLED_SECONDS_MAX)
        rows.append([label.format(size=size), *cells, ratio, target])
    return table(["Python: wall / CPU time", *names, "wall time relative to Ray", "target"], rows)


def memory(results: Results, names: list[str]) -> str:
    rows = []
    for workload in ("shared", "result", "shuffle"):
        if runs := {system: found[workload] for system, found in results.items() if workload in found}:
            size = next(iter(runs.values()))["size"]
            ratios = {system: round(run["caller_mb"] / size, 2) for system, run in runs.items()}
            target = verdict(str(MEMORY_RATIO_MAX), ratios["libcluster"] <= MEMORY_RATIO_MAX) if "libcluster" in runs else ""
            rows.append([WORKLOADS[workload][0].format(size=size).removesuffix(" (s)"), *ratios.values(), target])
    return table(["the caller's extra memory, relative to the data", *names, "target"], rows) if rows else ""


def native(runs: dict[str, Record]) -> str:
    share = runs["local_spin"]["wall_us_each"] / runs["spin"]["wall_us_each"]
    targets = {"empty": verdict(str(NATIVE_EMPTY_US_MAX), runs["empty"]["wall_us_each"] <= NATIVE_EMPTY_US_MAX),
               "spin": verdict(f"{100 * NATIVE_POOL_SHARE_MIN:.0f} % of the pool's rate", share >= NATIVE_POOL_SHARE_MIN)}
    return table(["C++", "wall time", "CPU time", "target"], [
        [label.format_map(runs[name]), *(runs[name][key] / unit if key in runs[name] else ""
                                         for key in ("wall_us_each", "cpu_us_each")), targets.get(name, "")]
        for name, (label, unit) in NATIVE.items()])


def tables(records: list[Record]) -> str:
    """Leaves out the systems and the workloads that have no records."""
    results: Results = {}
    for record in records:
        if "system" in record:
            results.setdefault(record["system"], {})[record["bench"]] = record
    python = {system: results[system] for system in PEERS if system in results}
    names = [f"{PEERS[system]} {found['start']['version']}".strip() for system, found in python.items()]
    blocks = [times(python, names), memory(python, names)] if python else []
    return "\n\n".join(filter(None, [*blocks, native(results["c++"]) if "c++" in results else ""]))
