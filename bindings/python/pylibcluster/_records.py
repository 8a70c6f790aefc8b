"""Converts the records of `pylibcluster.api` to and from the JSON of cluster/client/json.hpp."""
from __future__ import annotations

import base64
import dataclasses
import enum
import functools
import json
import os
import sys
import types
import typing
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, TypeVar

from pylibcluster._errors import error_named

Seconds = float
#: Amounts, ranges and sets: {"cpus": 0.5, "mem": 64, "ports": "[80-89]", "racks": "{a,b}"}.
Resources = dict[str, float | str]

_Value = TypeVar("_Value")
_EPOCH = datetime.fromtimestamp(0, UTC)
_MILLISECOND = timedelta(milliseconds=1)
_LATEST = (datetime.max.replace(tzinfo=UTC) - _EPOCH) // _MILLISECOND


class OpenEnum(enum.StrEnum):
    """Also takes the values that a newer library has added."""

    @classmethod
    def _missing_(cls, value: object) -> Any:
        member = str.__new__(cls, value)
        member._name_, member._value_ = str(value).upper(), str(value)
        return member


def as_bytes(value: bytes | str) -> bytes:
    return value.encode() if isinstance(value, str) else value


def _plain(value: Any) -> Any:
    """Converts what the module `json` does not know."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime):
        return (value.astimezone(UTC) - _EPOCH) // _MILLISECOND
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, os.PathLike):
        return os.fsdecode(value)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Sequence):
        return list(value)
    if not dataclasses.is_dataclass(value):
        raise TypeError(f"an argument cannot be of the type {type(value).__name__}")
    # The library would take a text in the place of bytes for base64.
    return {field.name.removesuffix("_"): as_bytes(content) if str(field.type) == "bytes" else content
            for field in dataclasses.fields(value) if (content := getattr(value, field.name)) is not None}


def encode(value: object) -> bytes:
    """Takes a record or a dictionary of arguments. None selects the default."""
    if isinstance(value, dict):
        value = {name: content for name, content in value.items() if content is not None}
    return json.dumps(value, default=_plain, allow_nan=False).encode()


def _record_decoder(kind: Any) -> Callable[[Any], Any]:
    hints = typing.get_type_hints(kind, vars(sys.modules[kind.__module__]), {})
    members = [(name, name.removesuffix("_"), _decoder(hint)) for name, hint in hints.items()]
    return lambda given: kind(**{name: convert(given[key]) for name, key, convert in members if key in given})


@functools.cache
def _decoder(kind: Any) -> Callable[[Any], Any]:
    origin, arguments = typing.get_origin(kind), typing.get_args(kind)
    if origin is list:
        item = _decoder(arguments[0])
        return lambda given: [item(each) for each in given]
    if origin is dict:
        item = _decoder(arguments[1])
        return lambda given: {key: item(each) for key, each in given.items()}
    if origin is types.UnionType:
        item = _decoder(arguments[0])
        return lambda given: None if given is None else item(given)
    if kind is bytes:
        return base64.b64decode
    if kind is datetime:
        return lambda given: _EPOCH + min(given, _LATEST) * _MILLISECOND if given > 0 else None
    if dataclasses.is_dataclass(kind):
        return _record_decoder(kind)
    if issubclass(kind, OpenEnum):
        return lambda given: kind(given)
    return lambda given: given


def decode(kind: type[_Value], text: bytes) -> _Value:
    """Ignores the keys that a newer library has added."""
    key: Any = kind
    try:
        value: _Value = _decoder(key)(json.loads(text))
    except (ValueError, TypeError, AttributeError) as error:
        raise error_named("protocol", f"cannot read the result: {error}", True) from error
    return value
