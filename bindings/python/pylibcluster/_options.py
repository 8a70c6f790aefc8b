"""Checks the options of calls, and adds the fields of classes to their `help` texts."""
from __future__ import annotations

import difflib
import functools
import inspect
import re
import sys
from typing import Any, Iterable, Mapping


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


def show_fields(names: Mapping[str, Any]) -> None:
    """Adds the fields of these classes, with types and comments, to their docstrings for `help`."""
    for kind in names.values():
        if not isinstance(kind, type):
            continue
        fields = {name: getattr(type_of, "__forward_arg__", type_of)
                  for name, type_of in inspect.get_annotations(kind).items()
                  if not name.startswith("_")}
        if not fields:
            continue
        comments = _comments(kind)
        lines = [f"    {name}: {type_of}" + (f"  # {comments[name]}" if comments.get(name) else "")
                 for name, type_of in fields.items()]
        # A dataclass without a docstring has its signature there, which `help` shows anyway.
        has_text = kind.__doc__ is not None and not kind.__doc__.startswith(kind.__name__ + "(")
        own = [inspect.cleandoc(kind.__doc__ or ""), ""] if has_text else []
        kind.__doc__ = "\n".join([*own, "Fields:", *lines])
