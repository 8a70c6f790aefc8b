"""The parts of the generated groups of calls, such as `client.job_api`."""
from __future__ import annotations

from collections.abc import Callable
from types import MethodType
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar, cast

_Parameters = ParamSpec("_Parameters")
_Result = TypeVar("_Result")
_Group = TypeVar("_Group", bound="Group")


class Group:
    __slots__ = ("_client",)

    def __init__(self, client: object) -> None:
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


class Alias(Generic[_Parameters, _Result]):
    """Yields the client's flat method with its signature and docstring, or the override or mock that replaces it."""

    def __init__(self, flat: Callable[Concatenate[Any, _Parameters], _Result]) -> None:
        self._flat = flat

    def __get__(self, group: Group | None, owner: object = None) -> Callable[_Parameters, _Result]:
        # A method of a placeholder shows `help` and `mock.create_autospec` the signature without `self`.
        method = MethodType(self._flat, self) if group is None else getattr(group._client, self._flat.__name__)
        return cast("Callable[_Parameters, _Result]", method)
