"""Replaces the parts of an output that differ between runs or machines."""
import re
from typing import Any

PATTERNS = {r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z": "<time>", r"127\.0\.0\.1:\d+": "<endpoint>",
            r"\[\d+-\d+\]": "<ports>", r"disk:\d+": "disk:<size>", r"[0-9a-f]{8,}": "<hex>",
            r"^\d+\.\d+\.\d+([-+ ].*)?$": "<version>", r"^\d+\.\d+$": "<event>"}
# Only the types of these members are compared.
VARYING = {"applied", "behind", "chosen_end", "cluster", "cursor", "digest", "disk", "features", "isolation", "log_end",
           "pid", "port", "position", "problem", "problems_total", "revision", "spans", "subnet", "term"}
# Whether these exist or are empty depends on the kernel, on privileges, or on timing.
IGNORED = {"cpu_pressure", "cpu_seconds", "io_pressure", "memory_peak_bytes", "memory_pressure", "problems",
           "received_bytes", "sent_bytes", "totals", "values"}
EARLIEST_TIME = 10**12  # In milliseconds since 1970.


def types_of(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: types_of(item) for key, item in value.items() if key not in IGNORED}
    if isinstance(value, list):
        return [types_of(item) for item in value[:1]]
    return {str: "<string>", int: "<number>", float: "<number>", bool: "<boolean>"}.get(type(value))


def varies(key: str, record: dict[str, Any]) -> bool:
    return (key in VARYING
            or (key == "bytes" and "generation" in record)  # A volume.
            or (key == "total" and record.get("name") == "disk")
            or (key == "hostname" and "http" in record))  # An agent's attributes.


def normalized(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: types_of(item) if varies(key, value) else normalized(item)
                for key, item in value.items() if key not in IGNORED}
    if isinstance(value, list):
        if all(isinstance(item, dict) and "expires" in item for item in value):  # Tokens are sorted by random ids.
            value = sorted(value, key=lambda token: token["principal"])
        return [normalized(item) for item in value]
    if isinstance(value, str):
        for pattern, replacement in PATTERNS.items():
            value = re.sub(pattern, replacement, value)
    return "<milliseconds>" if isinstance(value, int) and value >= EARLIEST_TIME else value
