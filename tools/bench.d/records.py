"""Reads the output of benchmark programs: one JSON object on each line, named by its key `bench`."""
import json
import statistics
from typing import Any

Record = dict[str, Any]


class Failure(Exception):
    """A figure could not be measured, or must not be published."""


def parse(output: str) -> list[Record]:
    records = []
    for line in output.splitlines():
        try:
            record = json.loads(line)
        except ValueError:
            record = None
        if not isinstance(record, dict) or "bench" not in record:
            raise Failure(f'expected a JSON object with the key "bench": {line}')
        if record.get("failed") or record.get("ops_per_s") == 0:
            raise Failure(f"operations failed, or none completed: {line}")
        records.append(record)
    return records


def median_run(runs: list[Record]) -> Record:
    """Returns the run with the median rate, and adds the range of all rates as log_bench does."""
    ordered = sorted(runs, key=lambda run: run["ops_per_s"])
    return ordered[len(runs) // 2] | {"ops_per_s_min": ordered[0]["ops_per_s"],
                                      "ops_per_s_max": ordered[-1]["ops_per_s"]}


def median_figures(runs: list[Record]) -> Record:
    """Returns the median of each figure, also in nested records, and the number of runs."""
    def median(values: list[Any]) -> Any:
        if isinstance(values[0], dict):
            return {key: median([one[key] for one in values]) for key in values[0]}
        return statistics.median_low(values)

    return {**median(runs), "repeats": len(runs)}


def find(records: list[Record], bench: str, **fields: object) -> Record:
    """Returns the only record with this name and these fields. None matches a missing field."""
    found = [one for one in records if one["bench"] == bench and all(one.get(k) == v for k, v in fields.items())]
    if len(found) != 1:
        raise Failure(f"expected one result of {bench} {fields}, found {len(found)}")
    return found[0]
