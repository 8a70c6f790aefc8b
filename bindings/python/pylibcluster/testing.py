"""Tests your program on failing machines: any number of copies in one thread, on simulated time.

    async def scenario(sim: testing.Cluster) -> None:
        sim.start_all(program)                # `async def program(node)`: again after each crash
        await asyncio.sleep(20)               # Takes a second or so.
        sim.end_faults()
        await sim.until(lambda: all_agree(), "the copies do not come to agree")

    def test_program() -> None:
        testing.explore(scenario, seeds=range(50), faults=testing.Faults.all())

Each copy has its own event loop, in which `cluster.Runtime`, everything opened on it, asyncio,
`time` and `random` work as usual. A crash ends a copy without any further effect: not even a
`finally` runs. The same seed gives the same run, event for event.

`Node.open(runtime, "data", peers=node.addresses)` and calls between copies work too. All peers
vote, however many they are; one without `listen` takes the peer at its node's index. A plain
function as a handler runs at once, and cannot block. Not simulated: TLS and the check of the
secret, the CA, copies that only work, agents, and threads.
"""
from __future__ import annotations

import asyncio
import itertools
import math
import os
from dataclasses import dataclass, fields
from typing import Any, Callable, Coroutine, Iterable, TypedDict, Unpack

from pylibcluster._errors import ClusterError, InvalidArgument, Unsupported
from pylibcluster._library import c_message, check, ffi, lib
from pylibcluster._options import check_options, show_fields
from pylibcluster._runtime import EVENTS_AT_ONCE, Runtime, event_fields
from pylibcluster._simulated_loop import TURNS_MAX, Loop, simulated_modules, unsupported
from pylibcluster._simulated_machine import Agreement, CheckedMachine, CheckedState

__all__ = ["Cluster", "Failure", "Faults", "Fencing", "Node", "explore", "run"]

_WORLD = 0xffffffff


class Failure(AssertionError):
    """A run failed. The text says what was wrong, the seed, and what had happened before. If an
    exception was the reason, it is the `__cause__`."""


@dataclass(frozen=True)
class Faults:
    """Random faults. Values named `..._every` are mean seconds between two faults; 0: never."""
    crash_every: float = 0  # A copy dies and restarts within two seconds.
    #: Some nodes cannot reach others, in one or both directions, or all can again.
    partition_every: float = 0
    pause_every: float = 0  # A copy is paused for up to three seconds.
    disk_stall_every: float = 0  # A disk completes nothing for up to four seconds.
    disk_failure_every: float = 0  # A sync fails, and the copy restarts within a second.
    delay_max: float = 0.0005  # Maximum delay of messages, in seconds.
    loss_permille: int = 0  # Lost messages between members of a log.
    duplicate_permille: int = 0  # Duplicated messages between members of a log.
    slow_permille: int = 0  # Log messages that take up to 0.4 seconds.
    clock_drift_permille: int = 0  # Maximum speed difference of the clocks.
    is_mixed: bool = False  # Each seed uses only some of these faults, at rates up to these.

    @classmethod
    def all(cls) -> Faults:
        """Returns all kinds of faults, with a different mix for each seed."""
        options = ffi.new("cluster_sim_options*")
        lib.cluster_sim_set_all_faults(options)
        return cls(**{name: getattr(options, its_name) / unit
                      for name, its_name, unit in cls._places()})

    @classmethod
    def _places(cls) -> list[tuple[str, str, int]]:
        """Returns each field's name here, its name in cluster/c.h, and the factor between their
        units."""
        units = {"delay_max": ("_us", 1_000_000)}
        found = []
        for field in fields(cls):
            every = ("_ms", 1000) if field.name.endswith("_every") else ("", 1)
            suffix, unit = units.get(field.name, every)
            found.append((field.name, field.name + suffix, unit))
        return found


class LogOptions(TypedDict):
    cluster: int
    self_id: int
    members: dict[int, str]


Program = Callable[["Node"], Coroutine[Any, Any, Any]]


class Node:
    """A simulated machine. It and its disk survive every crash of the copy on it."""

    def __init__(self, sim: Cluster, index: int) -> None:
        self.sim = sim
        self.index = index
        self.address = f"node-{index}:7000"
        self._began = 0.0  # In the node's own time.
        self._program: Program | None = None
        self._copy: _Copy | None = None

    @property
    def addresses(self) -> list[str]:
        """The addresses of all nodes, for `peers` or `discovery`."""
        return [node.address for node in self.sim.nodes]

    def log_options(self, port: int = 7000) -> LogOptions:
        """Returns options for `Log.open(runtime, "data", **node.log_options())` or
        `Registry.open`: all nodes are founders. Each log needs a port of its own."""
        members = {node.index + 1: f"node-{node.index}:{port}" for node in self.sim.nodes}
        return {"cluster": port, "self_id": self.index + 1, "members": members}

    @property
    def is_up(self) -> bool:
        return self._copy is not None

    def note(self, line: str) -> None:
        """Adds a line to the trace."""
        lib.cluster_sim_note(self.sim._sim, self.index, c_message(line))

    def exit(self) -> None:
        """Ends the copy as a crash does. It restarts after half a second."""
        self._act(lib.CLUSTER_SIM_EXIT)

    def crash(self) -> None:
        """Crashes the copy. It stays down until `restart`, or until the faults end."""
        self._act(lib.CLUSTER_SIM_CRASH)

    def restart(self) -> None:
        self._act(lib.CLUSTER_SIM_RESTART)

    def pause(self, seconds: float) -> None:
        """Pauses the copy. Its clock continues."""
        self._act(lib.CLUSTER_SIM_PAUSE, round(seconds * 1e6))

    def isolate(self) -> None:
        """Blocks all messages to and from the other nodes until `sim.heal()`."""
        self._act(lib.CLUSTER_SIM_ISOLATE)

    def cut(self, other: Node) -> None:
        """Blocks all messages from this node to `other` until `sim.heal()`."""
        self._act(lib.CLUSTER_SIM_CUT, other.index)

    def fail_syncs(self, fail: bool = True) -> None:
        """Makes syncs of the node's disk fail. A log whose sync has failed stops for good:
        restart its copy."""
        self._act(lib.CLUSTER_SIM_FAIL_SYNCS, int(fail))

    def stall_disk(self, seconds: float) -> None:
        self._act(lib.CLUSTER_SIM_STALL_DISK, round(seconds * 1e6))

    def wipe_disk(self) -> None:
        """Erases the disk. The node must be down."""
        self._act(lib.CLUSTER_SIM_WIPE_DISK)

    def _act(self, what: int, value: int = 0) -> None:
        self.sim._act(what, self.index, value)


class _Copy:
    """A simulated process, from the start of the program to its crash."""

    def __init__(self, node: Node, program: Program) -> None:
        self._node = node
        self._wake_at: float | None = None
        self._wake_tag = 0
        self.is_due = True
        self.runtimes: list[Runtime] = []
        self.loop = Loop(lambda: node.sim._time(node.index), node._began, self._report)
        self.loop.simulated_copy = self
        self.loop.call_soon(lambda: self.loop.create_task(self._run(program)))

    async def _run(self, program: Program) -> None:
        try:
            await program(self._node)
            self._node.note("its program has ended")
        except (Exception, SystemExit, asyncio.CancelledError) as failure:
            if _may_come_of_faults(failure):
                self._exit(failure)
            elif not self.loop.is_over:
                self._node.sim._fail_by(failure, f"node {self._node.index}")

    def _exit(self, why: BaseException) -> None:
        if not self.loop.is_over:
            self._node.note(f"its program was ended by {why!r}")
            self._node.exit()

    def _report(self, context: dict[str, Any]) -> None:
        failure = context.get("exception")
        if failure is None or _may_come_of_faults(failure):
            self._node.note(f"{context['message']} {failure or ''}")
        else:
            self._node.sim._fail_by(failure, f"node {self._node.index}: {context['message']}")

    def open_runtime(self, options: Any, out: Any) -> int:
        return int(lib.cluster_sim_runtime(self._node.sim._sim, self._node.index, options.queue, out))

    def add_checks(self, options: dict[str, Any], directory: str, cluster: int) -> None:
        """Wraps the machine or state in the options of a log."""
        for name, checked in ("machine", CheckedMachine), ("state", CheckedState):
            if options.get(name) is not None:
                agreement = self._node.sim._agreement(self._node.index, directory, cluster, options.get("members"))
                options[name] = checked(self._node.index, options[name], agreement)

    def turn(self) -> None:
        is_due, self.is_due = self.is_due, False
        try:
            self.loop.turn(is_due)
        except SystemExit as failure:  # Raised by a task other than the program's main one.
            self._exit(failure)
        at = self.loop.next_at()
        if at is None or self.loop.is_over or (self._wake_at is not None and self._wake_at <= at):
            return
        self._wake_at = at
        self._wake_tag = next(self._node.sim._tags)
        wait = max(1, math.ceil((at - self.loop.time()) * 1e6))
        lib.cluster_sim_after(self._node.sim._sim, self._node.index, wait, self._wake_tag)

    def wake(self, tag: int) -> None:
        self.is_due = True
        if tag == self._wake_tag:  # Otherwise an earlier wake-up was set meanwhile.
            self._wake_at = None

    def close(self) -> None:
        for runtime in reversed(self.runtimes):
            runtime._abandon()
        self.runtimes.clear()


def _may_come_of_faults(failure: BaseException) -> bool:
    """Whether a simulated fault can cause this exception. A process that ends with it is
    restarted."""
    if isinstance(failure, BaseExceptionGroup):
        return all(_may_come_of_faults(one) for one in failure.exceptions)
    if isinstance(failure, (InvalidArgument, Unsupported)):
        return False  # The program's own mistake; it would fail again.
    return isinstance(failure, (ClusterError, TimeoutError, SystemExit, asyncio.CancelledError))


class Cluster:
    """The simulated cluster that a scenario controls. The scenario itself runs outside and never
    fails; its `asyncio.sleep` follows simulated time. It may share plain objects with the
    copies."""

    def __init__(self, seed: int, nodes: int, faults: Faults) -> None:
        self.seed = seed
        #: Compare the states of the copies by their snapshots. Set it to False before the start if
        #: equal states may be written differently.
        self.compares_states = True
        self.nodes = [Node(self, index) for index in range(nodes)]
        self._tags = itertools.count(1)
        self._agreements: dict[Any, Agreement] = {}
        self._logs: dict[tuple[int, str], Any] = {}
        self._failure: BaseException | None = None
        self._has_failed = False
        self._crashed: list[_Copy] = []
        self._past: list[_Copy] = []  # Copies that have crashed; their tasks stay suspended.
        self._events = ffi.new("cluster_event[]", EVENTS_AT_ONCE)
        options = ffi.new("cluster_sim_options*")
        options.size, options.seed, options.nodes = ffi.sizeof("cluster_sim_options"), seed, nodes
        for name, its_name, unit in Faults._places():
            setattr(options, its_name, round(getattr(faults, name) * unit))
        out = ffi.new("cluster_queue**")
        check(lib.cluster_queue_open(ffi.NULL, out))
        self._queue = out[0]
        sim = ffi.new("cluster_sim**")
        check(lib.cluster_sim_open(options, self._queue, sim))
        self._sim = sim[0]
        self._loop = Loop(lambda: self._time(_WORLD), self._time(_WORLD), self._report)
        self._loop.simulated_copy = self
        for node in self.nodes:
            node._began = self._time(node.index)

    def start(self, node: int, program: Program) -> None:
        """Runs `program(node)` now and again after each crash. If the program ends with a
        timeout, or with a `ClusterError` that a fault can cause, it is restarted. Any other
        exception fails the run."""
        self.nodes[node]._program = program
        check(lib.cluster_sim_start(self._sim, node, 0))

    def start_all(self, program: Program) -> None:
        for node in self.nodes:
            self.start(node.index, program)

    def heal(self) -> None:
        """Reconnects all nodes."""
        self._act(lib.CLUSTER_SIM_HEAL)

    def end_faults(self) -> None:
        """Ends all faults and repairs what has failed. Whatever should be right in the end must
        become right from now on."""
        self._act(lib.CLUSTER_SIM_END_FAULTS)

    async def until(self, holds: Callable[[], object], what: str, *, limit: float = 60) -> None:
        """Waits until `holds()` is true. After `limit` seconds the run fails with the message
        `what`."""
        end = self._loop.time() + limit
        while not holds():
            if self._loop.time() > end:
                raise AssertionError(f"{what} (for {limit:g} s)")
            await asyncio.sleep(0.01)

    def note(self, line: str) -> None:
        """Adds a line to the trace."""
        lib.cluster_sim_note(self._sim, _WORLD, c_message(line))

    def fail(self, what: str) -> None:
        """Fails the run. Only the first failure counts."""
        self._has_failed = True
        lib.cluster_sim_fail(self._sim, c_message(what))

    def open_runtime(self, options: Any, out: Any) -> int:
        raise unsupported("a scenario is outside of the simulated network: open it in a program")

    def _fail_by(self, failure: BaseException, where: str) -> None:
        if not self._has_failed:
            self._failure = failure
        self.fail(f"{where}: {type(failure).__name__}: {failure}")

    def _report(self, context: dict[str, Any]) -> None:
        failure = context.get("exception")
        if failure is not None:
            self._fail_by(failure, context["message"])

    def _time(self, node: int) -> float:
        return float(lib.cluster_sim_now(self._sim, node) / 1_000_000)

    def _act(self, what: int, node: int = 0, value: int = 0) -> None:
        check(lib.cluster_sim_act(self._sim, what, node, value))
        self._take_events()

    def _agreement(self, node: int, directory: str, cluster: int, members: Any) -> Agreement:
        """Finds the log to which a replica belongs. A directory that already belongs to a member
        is opened without naming the log."""
        log = (cluster, *sorted(members.values())) if members else self._logs.get((node, directory))
        if log is None:  # It joins with a token.
            if len(self._agreements) != 1:
                return Agreement(self.fail, self.compares_states)  # The log is unknown.
            log = next(iter(self._agreements))
        self._logs[node, directory] = log
        return self._agreements.setdefault(log, Agreement(self.fail, self.compares_states))

    def _take_events(self) -> None:
        while True:
            count = lib.cluster_queue_next(self._queue, self._events, ffi.sizeof("cluster_event"),
                                           EVENTS_AT_ONCE, 0)
            for event in event_fields(ffi.buffer(self._events), count):
                tag, kind, node = event[0], event[1], self.nodes[event[5]]
                if kind == lib.CLUSTER_EVENT_COPY_START and node._program is not None:
                    node._copy = _Copy(node, node._program)
                elif kind == lib.CLUSTER_EVENT_COPY_END and node._copy is not None:
                    node._copy.loop.is_over = True
                    # Closed later, as the copy may be in the middle of a call.
                    self._crashed.append(node._copy)
                    node._copy = None
                elif node._copy is not None:
                    node._copy.wake(tag)
            if count < EVENTS_AT_ONCE:
                return

    def _turn(self) -> None:
        """Runs everything that is due at this moment."""
        for _ in range(TURNS_MAX):
            self._take_events()
            for crashed in self._crashed:
                crashed.close()
            self._past += self._crashed
            self._crashed.clear()
            self._loop.turn()
            for node in self.nodes:
                if node._copy is not None:
                    node._copy.turn()
            # Copies may wake or start each other.
            is_any_due = any(node._copy is not None and node._copy.is_due for node in self.nodes)
            if self._has_failed or not (self._loop.has_ready or is_any_due):
                return

    def _run(self, scenario: Callable[[Cluster], Coroutine[Any, Any, Any]], limit: float) -> int:
        async def body() -> None:
            await scenario(self)

        task = self._loop.create_task(body())
        end = self._loop.time() + limit
        self._turn()
        while not task.done() and not self._has_failed:
            at = self._loop.next_at()
            now = self._loop.time()
            if now >= end:
                self.fail(f"the scenario had not ended after {limit:g} s of simulated time")
                break
            wait = min(end, end if at is None else at) - now
            if lib.cluster_sim_run(self._sim, max(1, math.ceil(wait * 1e6))) != 0:
                self._has_failed = True
            self._turn()
        if task.done() and not task.cancelled() and task.exception() is not None:
            failure = task.exception()
            assert failure is not None
            self._fail_by(failure, "the scenario")
        if self._has_failed:
            size = lib.cluster_sim_report(self._sim, ffi.NULL, 0) + 1
            report = ffi.new("char[]", size)
            lib.cluster_sim_report(self._sim, report, size)
            raise Failure(ffi.string(report).decode(errors="replace")) from self._failure
        return int(lib.cluster_sim_digest(self._sim))

    def _close(self) -> None:
        for node in self.nodes:
            if node._copy is not None:
                node.crash()
        for crashed in self._crashed:
            crashed.close()
        self._loop.is_over = True
        for past in self._past + self._crashed:
            past.loop.close_frames()
        self._loop.close_frames()
        lib.cluster_sim_close(self._sim)
        lib.cluster_queue_close(self._queue)


class Fencing:
    """Checks that a resource has one holder after another, identified by their fencing tokens
    (`Lock.token`, `Piece.token`). A holder that was paused may not know that it was replaced, so
    the resource must refuse it."""

    def __init__(self, sim: Cluster, name: str) -> None:
        self._sim = sim
        self._name = name
        self._holders: dict[int, int] = {}
        self.newest = 0

    def accepted(self, node: Node, token: int) -> None:
        """Call it whenever the resource has accepted an action with this token. The run fails if
        the token is older than one that the resource has seen."""
        holder = self._holders.setdefault(token, node.index)
        if holder != node.index:
            self._sim.fail(f"node {node.index} and node {holder} hold {self._name} by token {token}")
        if token < self.newest:
            self._sim.fail(f"{self._name} took an action of node {node.index} by token {token} after "
                           f"one by token {self.newest}: it must refuse tokens that are older than it "
                           "has seen")
        self.newest = max(self.newest, token)


class RunOptions(TypedDict, total=False):
    nodes: int  # Default: 3.
    faults: Faults  # Default: none.
    limit: float  # Simulated seconds that the scenario may take. Default: 600.


def run(scenario: Callable[[Cluster], Coroutine[Any, Any, Any]], *, seed: int = 1,
        **how: Unpack[RunOptions]) -> int:
    """Runs the scenario once. Returns a digest that is equal for equal runs; raises `Failure` if
    the run fails."""
    check_options("run()", how, RunOptions, "seed")
    with simulated_modules(seed):
        sim = Cluster(seed, how.get("nodes", 3), how.get("faults", Faults()))
        try:
            return sim._run(scenario, how.get("limit", 600))
        finally:
            sim._close()


def explore(scenario: Callable[[Cluster], Coroutine[Any, Any, Any]], *,
            seeds: Iterable[int] = range(100), **how: Unpack[RunOptions]) -> None:
    """Runs the scenario for each seed until one fails. The `Failure` then says how to repeat
    that run. If CLUSTER_SEED is set in the environment, only that seed runs."""
    check_options("explore()", how, RunOptions, "seeds")
    given = os.environ.get("CLUSTER_SEED")
    for seed in seeds if given is None else [int(given)]:
        try:
            run(scenario, seed=seed, **how)
        except Failure as failure:
            order = os.environ.get("PYTHONHASHSEED")
            again = f"again: CLUSTER_SEED={seed} PYTHONHASHSEED={order}" if order else (
                f"again: CLUSTER_SEED={seed}. Where it depends on the order of a set of strings, find a "
                "seed with PYTHONHASHSEED=0 first")
            raise Failure(f"{failure}{again}") from failure.__cause__


show_fields({name: globals()[name] for name in __all__})
