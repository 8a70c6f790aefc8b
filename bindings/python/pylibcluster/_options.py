"""Checks the options of calls, and adds the fields of classes to their `help` texts."""
from __future__ import annotations

__lazy_modules__ = ["difflib"]

import difflib
import functools
import inspect
import re
import sys
from typing import Any, Iterable, Mapping

_documented: set[type] = set()


def check_options(call: str, given: Iterable[str], options: type, *others: str) -> None:
    """Raises a `TypeError` for names that neither `options`, a TypedDict, nor `others` contain."""
    known = [*others, *options.__annotations__]
    for name in given:
        if name not in known:
            close = difflib.get_close_matches(name, known, 1)
            hint = f": did you mean \"{close[0]}\"?" if close else "."
            raise TypeError(f"{call} has no option \"{name}\"{hint} It has {', '.join(known)}.")


@functools.cache
def _source(module: str) -> str:
    try:
        return inspect.getsource(sys.modules[module])
    except (OSError, TypeError):  # The package was installed without its source.
        return ""


def _comments(kind: type) -> dict[str, str]:
    """Returns the comment of each field: the `#:` lines above it and the remark beside it."""
    body = re.search(rf"^class {kind.__name__}\b.*?(?=^\S|    def |    @|\Z)", _source(kind.__module__),
                     re.MULTILINE | re.DOTALL)
    found: dict[str, str] = {}
    above: list[str] = []
    for line in body[0].splitlines() if body else []:
        if (before := re.match(r"    #: (.*)", line)) is not None:
            above.append(before[1])
        elif (field := re.match(r"    (\w+): [^#]*(?:# (.*))?$", line)) is not None:
            found[field[1]] = " ".join([*above, *filter(None, [field[2]])])
            above = []
    return found


class _DocWithFields:
    """Makes a docstring only when it is read, because that needs the source."""

    def __init__(self, own: object) -> None:
        self._own = [inspect.cleandoc(own), ""] if isinstance(own, str) else []

    def __get__(self, instance: object, kind: type) -> str:
        comments = _comments(kind)
        lines = [f"    {name}: {getattr(type_of, '__forward_arg__', type_of)}"
                 + (f"  # {comments[name]}" if comments.get(name) else "")
                 for name, type_of in inspect.get_annotations(kind).items() if not name.startswith("_")]
        return "\n".join([*self._own, "Fields:", *lines])


def show_fields(names: Mapping[str, Any]) -> None:
    """Adds the fields of the package's classes among these names to their docstrings, for `help`."""
    for name, kind in names.items():
        if name.startswith("_") or not isinstance(kind, type) or not kind.__module__.startswith("pylibcluster."):
            continue
        if kind in _documented or all(field.startswith("_") for field in inspect.get_annotations(kind)):
            continue
        _documented.add(kind)
        # A class without a docstring may have its signature there, which `help` shows anyway.
        own = vars(kind).get("__doc__")
        doc = _DocWithFields(None if isinstance(own, str) and own.startswith(kind.__name__ + "(") else own)
        # `help` does not call the descriptor of a class with another metaclass.
        setattr(kind, "__doc__", doc if type(kind) is type else doc.__get__(None, kind))
