"""Functions of this program that run on its own copies."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import multiprocessing
import os
import re
import socket
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, Iterable, Self, Sequence, TypeVar, Unpack

from pylibcluster._blocking import Blocking
from pylibcluster._errors import ClusterError, InvalidArgument
from pylibcluster._functions.calls import Actors
from pylibcluster._functions.engine import TYPES, Engine
from pylibcluster._functions.executor import Pool, PoolExecutor
from pylibcluster._functions.future import Future
from pylibcluster._functions.sending import Modules, Pickler, main_script
from pylibcluster._functions.workers import LocalWorkers, make_setup, refuse_in_worker
from pylibcluster._library import Arguments, FilePath, check, lib
from pylibcluster._options import check_options, show_fields
from pylibcluster._runtime import Part, Runtime
from pylibcluster._work import Work, WorkOptions

if TYPE_CHECKING:
    from pylibcluster._node import Node

_Actor = TypeVar("_Actor")


class FunctionOptions(WorkOptions, total=False):
    slots: int  # Calls that this copy runs at a time. Default: one for each processor. With 0 it only submits.
    resources: str  # The copy offers these to calls that have `needs`: "gpus:1;mem:4096".
    memory_max: int  # Large values beyond this many bytes go to files in the node's directory. Default: 1 GiB.
    initializer: Callable[..., object]  # Each worker of this copy calls it first.
    initargs: Iterable[Any]
    progress: bool  # Whether to show on a terminal how many calls have ended. Default: False.


class _FunctionWork(Work):
    """The library closes a work and its functions together."""

    engine: Engine | None = None
    workers: LocalWorkers | None = None
    on_closed: Callable[[], None] | None = None

    async def _close_handle(self) -> None:
        await self._runtime._in_thread(self._stop)
        await super()._close_handle()

    def _abandon(self) -> None:
        self._stop()
        super()._abandon()

    def _stop(self) -> None:
        if self.engine is not None:
            self.engine.stop()
            if self.workers is not None:
                self.workers.close()
            self.engine.detach()
        if self.on_closed is not None:
            self.on_closed()


def _known_slots(engine: Engine) -> int:
    found = re.search(r"^cluster_functions_known_slots (\d+)", engine.metrics(), re.MULTILINE)
    return int(found[1]) if found else 0


class Functions(PoolExecutor, Part):
    """Runs this program's functions on all its copies, in worker processes. It is a `concurrent.futures.Executor`.

        with Functions("data", peers="a:7400,b:7400,c:7400") as functions:     # All copies have the same CLUSTER_SECRET.
            samples = functions.put(load_samples())
            losses = [functions.submit(fit, samples, alpha) for alpha in alphas]
            print(functions.submit(min, losses).result())

    This opens a node as `Node.open` does. With asyncio, use `async with node.functions()` instead. `FunctionOptions`
    lists the options. At the end of the block this copy waits for its own calls, finishes those that it runs for
    others, and hands their results over.
    """

    work: Work  # For the copies, their shards and their handlers.

    def __init__(self, directory: FilePath, *, peers: str | Sequence[str], listen: str | None = None,
                 secret: str | None = None, **options: Unpack[FunctionOptions]) -> None:
        from pylibcluster._node import Node
        check_options("Functions()", options, FunctionOptions, "peers", "listen", "secret")
        refuse_in_worker()

        def close(work: Work) -> None:
            with run, contextlib.suppress(ClusterError):
                run(work.__aexit__, None, None, None)

        with contextlib.ExitStack() as opened:
            run = opened.enter_context(Blocking())
            node = run(Node.open, run(Runtime), directory, peers=peers, listen=listen, secret=secret)
            run(self._open_on, node, options, close)
            opened.pop_all()

    async def _open_on(self, node: Node, options: FunctionOptions, close: Callable[[Work], None] | None) -> None:
        refuse_in_worker()
        if not 0 <= options.get("slots", 0) <= 65536 or not 0 < options.get("memory_max", 1) < 2**63:
            raise InvalidArgument("slots must be 0 to 65,536, and memory_max a positive number of bytes")
        pickler = Pickler(main_script() is not None)
        setup = make_setup(pickler, options.get("initializer"), options.get("initargs", ()), is_local=True,
                           authkey=bytes(multiprocessing.current_process().authkey),
                           origin=f"{options.get('member') or (await node.status()).endpoint} on {socket.gethostname()}")
        work = await _FunctionWork._open(node.registry, options, node._node)
        assert isinstance(work, _FunctionWork)
        try:
            work.engine = engine = Engine(functools.partial(lib.cluster_functions_open, work._handle()),
                                          options.get("slots", -1), options.get("resources"), options.get("memory_max", 0))
            work.workers = LocalWorkers(engine, setup, Modules((), with_data=False), options.get("slots") != 0)
        except BaseException:
            await work.close()
            raise
        self.work, self._runtime = work, work._runtime
        self._pool = Pool(engine, pickler, functools.partial(_known_slots, engine), close and functools.partial(close, work),
                          options.get("progress", False))
        work.on_closed = self._pool.begin_to_close

    def actors(self, kind: type[_Actor], *, name: str | None = None, saved: bool = True, count: int = 64,
               time_limit: float | None = None) -> Actors[_Actor]:
        """Offers to host actors of a class, and returns them by name. Every copy must call it. An actor begins as
        `kind()`, and its methods run one at a time.

        Its pickle, of up to 512 KiB, is saved before a call is answered, so a call with a result has had exactly one
        effect on it. An actor that is not `saved` lives in a process of its own, and begins anew if that is lost.
        `name` is the class' name by default, and `count` is the number of shards. A method that runs for more than
        `time_limit` seconds loses its process, and raises `WorkerFailed`.
        """
        if not isinstance(kind, type):
            raise TypeError("actors() takes a class")
        engine, _ = self._open()
        name = kind.__name__ if name is None else name
        actors = Actors(self, kind, name, saved, time_limit)
        kept = Arguments()
        given = kept.struct("cluster_actor_type")
        given.name, given.types = kept.chars(name), kept.chars(TYPES)
        given.count, given.is_unsaved = count if 0 < count < 2**32 else 2**32 - 1, not saved
        with engine.handle() as handle:
            check(lib.cluster_functions_open_actors(handle, given))
        return actors

    def forget(self, prefix: str) -> Future[int]:
        """Deletes the results of the keys that begin with this prefix, and yields their number."""
        kept = Arguments()
        return self._started().engine.ask(lambda event: event.a, lib.cluster_functions_forget, kept.slice(prefix))

    def terminate_workers(self) -> None:
        """Ends this copy's workers at once, and all its futures. Others run their calls again."""
        super().terminate_workers()
        if self._runtime._process == os.getpid():
            with contextlib.suppress(RuntimeError):  # The loop has ended.
                self._runtime._loop.call_soon_threadsafe(self.work._begin_to_close)

    async def close(self) -> None:
        """Leaves without waiting for this copy's own calls. Those with a key go on."""
        await self.work.__aexit__(None, None, None)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        try:
            if kind is None or issubclass(kind, Exception):
                self._started().begin_to_close()
                await asyncio.to_thread(self._started().wait)
        except BaseException as raised:
            kind = type(raised)
            raise
        finally:
            if kind is not None and not issubclass(kind, Exception):  # The task was cancelled, as by Ctrl-C.
                for future in reversed(self._started().engine.pending.copy().values()):
                    future._has_key or future.stop()
            await self.close()


show_fields(globals())
