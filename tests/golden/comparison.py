"""Stores what a release has produced, and compares it with what this version produces."""
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

RECORDED = Path(__file__).resolve().parent / "recorded"
WIDTH = 160


def differences(released: Any, current: Any, place: str = "") -> Iterator[str]:
    """Objects may have gained members. Everything else must be equal."""
    if isinstance(released, dict) and isinstance(current, dict):
        for key, value in released.items():
            inner = f"{place} > {key}" if place else key
            if key in current:
                yield from differences(value, current[key], inner)
            else:
                yield f"{inner}: is missing"
    elif isinstance(released, list) and isinstance(current, list) and len(released) == len(current):
        for index, (old, new) in enumerate(zip(released, current)):
            yield from differences(old, new, f"{place}[{index}]")
    elif released != current or type(released) is not type(current):
        yield f"{place}: was {json.dumps(released)}, is {json.dumps(current)}"


def formatted(value: Any, indent: str = "") -> str:
    """Returns JSON with filled lines. Each member of the outermost object begins a line."""
    text = json.dumps(value)
    if len(indent + text) <= WIDTH or not isinstance(value, (dict, list)):
        return text
    inner = indent + " "
    items = ([f"{json.dumps(key)}: {formatted(item, inner)}" for key, item in value.items()]
             if isinstance(value, dict) else [formatted(item, inner) for item in value])
    lines: list[str] = []
    for item in items:
        if indent and lines and len(lines[-1] + item) <= WIDTH:
            lines[-1] += ", " + item
        else:
            lines.append(inner + item)
    return text[0] + "\n" + ",\n".join(lines) + text[-1]


def save(name: str, value: Any) -> None:
    (RECORDED / f"{name}.json").write_text(formatted(value) + "\n")


def load(name: str) -> Any:
    return json.loads((RECORDED / f"{name}.json").read_text())
