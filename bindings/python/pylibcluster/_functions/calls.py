"""Submits calls, in the same way from a program and from a call in a worker."""
from __future__ import annotations

import copy
import dataclasses
import functools
import importlib
import io
import itertools
import math
import pickle
from concurrent.futures import CancelledError, Executor
from typing import Any, Callable, Generic, Iterable, Iterator, TypedDict, TypeVar, Unpack

from pylibcluster._errors import InvalidArgument
from pylibcluster._functions.future import Future, Port, Request
from pylibcluster._functions.sending import Pickler
from pylibcluster._functions.values import METHOD, Dumps, Parts, context, joined
from pylibcluster._options import check_options, show_fields

_Result = TypeVar("_Result")
_Actor = TypeVar("_Actor")
REQUESTS_MAX = 1024


class CallOptions(TypedDict, total=False):
    """Times are in seconds."""
    #: The call is stored under this key. It outlives its caller and has one result, which every call with this key
    #: gets until `Functions.forget`. In `map`, each call gets "/" and its index added.
    key: str
    timeout: float | None  # The future raises `TimedOut` after this time, and the call is stopped unless it has a key.
    time_limit: float | None  # The same from the moment when the function starts, also with a key.
    attempts: int  # How often the function is begun if its workers or copies are lost.
    slots: int  # For a function that uses several processors.
    needs: str  # A part of a copy's `resources`: "gpus:1". It is only counted.


def _milliseconds(name: str, seconds: float | None) -> int:
    if seconds is None:
        return 0
    if not isinstance(seconds, (int, float)) or not seconds > 0:
        raise InvalidArgument(f"{name} must be a number of seconds above 0, or None")
    return math.ceil(min(seconds, 1e9) * 1000)


def _label(function: Any) -> str:
    while isinstance(function, functools.partial):
        function = function.func
    return str(getattr(function, "__qualname__", None) or type(function).__qualname__)


def _stable_dumps(value: Any, protocol: int, **_: Any) -> bytes:
    """The bytes do not depend on which equal parts are one object, unless the value contains itself."""
    file = io.BytesIO()
    pickler = pickle.Pickler(file, protocol)
    pickler.fast = True
    try:
        pickler.dump(value)
    except (ValueError, RecursionError):
        return pickle.dumps(value, protocol)
    return file.getvalue()


class Caller(Executor):
    _request = Request("")

    def _open(self) -> tuple[Port, Pickler]:
        raise NotImplementedError

    def submit(self, fn: Callable[..., _Result], /, *args: Any, **kwargs: Any) -> Future[_Result]:
        """Calls `fn` on a worker. Futures anywhere among the arguments are replaced by their values, and if one of them
        fails, so does the call. What cannot be sent is an exception of the future."""
        return self._submit(_with_label(self._request, _label(fn)), fn, args, kwargs)

    def map(self, fn: Callable[..., _Result], *iterables: Iterable[Any], timeout: float | None = None,
            chunksize: int | None = None, buffersize: int | None = None) -> Iterator[_Result]:
        """Calls `fn` with each input and yields the results in their order. Short calls travel together by themselves,
        so `chunksize` has no effect."""
        if chunksize is not None and chunksize < 1:
            raise ValueError("chunksize must be at least 1")
        mapping: Any = _Mapping(self, fn)
        return _keeping(mapping.map(fn, *iterables, timeout=timeout, buffersize=buffersize), mapping)

    def put(self, value: _Result) -> Future[_Result]:
        """Keeps a copy of the value. As an argument it is sent only once to each machine that needs it, whose workers
        share its arrays until they change them."""
        port, pickler = self._open()
        return _put(port, pickler.value(value))

    def options(self, **options: Unpack[CallOptions]) -> Caller:
        """Returns an object with `submit` and `map`, whose calls have these options."""
        check_options("options()", options, CallOptions)
        changes: dict[str, Any] = dict(options)
        if "key" in options:
            if not isinstance(options["key"], str) or not options["key"]:
                raise InvalidArgument("a key must be a text that is not empty")
            changes["key"] = options["key"].encode(errors="surrogateescape")
        if not isinstance(options.get("needs", ""), str):
            raise InvalidArgument('needs is a text such as "gpus:1;mem:512"')
        for name in {"timeout", "time_limit"} & changes.keys():
            changes[name] = _milliseconds(name, changes[name])
        for name in {"attempts", "slots"} & changes.keys():
            if not isinstance(changes[name], int) or not 1 <= changes[name] < 2**32:
                raise InvalidArgument(f"{name} must be a whole number of at least 1")
        return _WithOptions(self, self._request._replace(**changes))

    def _submit(self, request: Request, function: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Future[Any]:
        port, pickler = self._open()
        future: Future[Any] = Future(port)
        given: dict[Future[Any], int] = {}
        outer, context.futures = context.futures, given
        try:
            dumps: Dumps = pickle.dumps
            if request.actor_type:
                future._is_method = True
            if request.key:
                future._has_key, dumps = True, _stable_dumps
            inputs: list[Parts | Future[Any]] = [
                function.data if type(function) is _Prepared else pickler.function(function),
                pickler.value((args, kwargs), dumps)]
        except Exception as problem:  # Pickling a value may raise anything.
            future._fail(problem)
            return future
        finally:
            context.futures = outer
        for one in given:
            if one.cancelled() or (one._exception is not None and one._data is None and one._large is None):
                future._fail(copy.copy(one._exception) or CancelledError())
                return future
            if one._port is not port and one._data is None:
                future._fail(InvalidArgument("an argument is a future of another executor or call; pass its result"))
                return future
        port.submit(future, request, [*inputs, *given] if given else inputs)
        return future


@functools.lru_cache(REQUESTS_MAX)
def _with_label(request: Request, label: str) -> Request:
    return request._replace(label=label)


def _put(port: Port, parts: Parts) -> Future[Any]:
    future: Future[Any] = Future(port)
    if isinstance(parts, bytes):
        future._end_with(parts)
    else:
        future._number = port.put(parts)
        future._end_large()
    return future


def _keeping(items: Iterator[_Result], kept: object) -> Iterator[_Result]:
    """`Executor.map` refers only weakly to its executor."""
    yield from items


class _WithOptions(Caller):
    def __init__(self, caller: Caller, request: Request) -> None:
        self._caller, self._request = caller, request

    def _open(self) -> tuple[Port, Pickler]:
        return self._caller._open()


@dataclasses.dataclass
class _Prepared:
    data: Parts | Future[Any]


class _Mapping(Executor):
    """Pickles the function of a `map` only once."""

    def __init__(self, caller: Caller, function: Callable[..., Any]) -> None:
        self._caller = caller
        self._request = _with_label(caller._request, _label(function))
        self._indexes = itertools.count()
        self._function: Any = function
        port, pickler = caller._open()
        try:
            data = pickler.function(function)
        except Exception:  # It may have futures. Otherwise each call has that exception.
            return
        self._function = _Prepared(data if isinstance(data, bytes) else _put(port, data))

    def submit(self, fn: Callable[..., _Result], /, *args: Any, **kwargs: Any) -> Future[_Result]:
        request = self._request
        if request.key:
            request = request._replace(key=b"%s/%d" % (request.key, next(self._indexes)))
        return self._caller._submit(request, self._function, args, kwargs)


class Actors(Generic[_Actor]):
    """The actors of one class: `actors["ada"].deposit(100)` returns a `Future`. It can be an argument of calls."""

    def __init__(self, caller: Caller | None, kind: type[_Actor], name: str, is_saved: bool, time_limit: float | None) -> None:
        self._time_limit = _milliseconds("time_limit", time_limit) / 1000
        self._caller, self._kind, self._name, self._is_saved = caller, kind, name, is_saved
        self._methods: dict[str | None, _Prepared] = {}

    def __reduce__(self) -> tuple[Any, ...]:
        return Actors, (None, self._kind, self._name, self._is_saved, self._time_limit or None)

    def __getitem__(self, name: str) -> Actor:
        if not isinstance(name, str):
            raise TypeError(f"an actor's name is a text, not {type(name).__name__}")
        return Actor(self, name)

    def delete(self, name: str) -> Future[None]:
        """After its earlier calls, drops an actor's state and ends the process of an unsaved one."""
        return self._call(name, None, (), {})

    def _call(self, actor: str, method: str | None, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Future[Any]:
        caller = self._caller or importlib.import_module("pylibcluster._functions.nested").current_call()
        if method not in self._methods:
            named = caller._open()[1].value((self._kind, method, self._is_saved, self._time_limit))
            self._methods[method] = _Prepared(METHOD + joined(named))
        request = Request("", actor_type=self._name, actor=actor.encode(errors="surrogateescape"))
        return caller._submit(request, self._methods[method], args, kwargs)


class Actor:
    """Has the public methods of its class. Each returns a `Future`."""

    def __init__(self, actors: Actors[Any], name: str) -> None:
        self._actors, self._name = actors, name

    def __getattr__(self, method: str) -> Callable[..., Future[Any]]:
        if method.startswith("_") or not callable(getattr(self._actors._kind, method, None)):
            raise AttributeError(f"this actor has no public method {method}")
        return lambda *args, **kwargs: self._actors._call(self._name, method, args, kwargs)


show_fields(globals())
