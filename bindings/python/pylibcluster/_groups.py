"""The parts of the generated groups of calls, such as `client.job_api`."""
from __future__ import annotations

from typing import Any, Generic, TypeVar, cast

_Client = TypeVar("_Client")
_Group = TypeVar("_Group", bound="Group[Any]")


class Group(Generic[_Client]):
    __slots__ = ("_client",)

    def __init__(self, client: _Client) -> None:
        self._client = client


class Accessor(Generic[_Group]):
    """Makes a group at each use, because a stored one would pass to copies that have another token.

    Unlike a property, it lets subclasses and tests assign an attribute of the same name.
    """

    def __init__(self, group: type[_Group]) -> None:
        self._group = group

    def __get__(self, client: object, owner: object = None) -> _Group:
        # `help` and `mock.create_autospec` ask the class.
        return cast(_Group, self._group) if client is None else self._group(client)
