"""A node: one program's place in a cluster that the program's copies form by themselves."""
from __future__ import annotations

__lazy_modules__ = ["pylibcluster._client", "pylibcluster._functions.copies"]

import asyncio
import pathlib
from dataclasses import dataclass, replace
from types import TracebackType
from typing import Any, Self, Sequence, Unpack

from pylibcluster._client import Client
from pylibcluster._connection import Connection
from pylibcluster._enrollment import Enrollment, enrollment_options
from pylibcluster._errors import Closed, ClusterError, InvalidArgument, Unsupported
from pylibcluster._functions.copies import FunctionOptions, Functions
from pylibcluster._functions.workers import refuse_in_worker
from pylibcluster._library import Arguments, FilePath, c_string, check, ffi, lib, listed, text
from pylibcluster._replica import log_times, roles
from pylibcluster._options import check_options, show_fields
from pylibcluster._registry import Registry
from pylibcluster._runtime import Event, Guard, Opening, Part, Runtime, opening
from pylibcluster._scheduler import (Scheduler, SchedulerOptions, Task, TaskOptions, TaskUpdate,
                                     fill_task, new_id, update_of)
from pylibcluster._web import WebOptions, web_options
from pylibcluster._work import Work, WorkOptions


@dataclass(frozen=True, slots=True)
class AgentOptions:
    """Settings for running tasks on this machine. All of them are optional."""
    resources: str | None = None  # "cpus:4;mem:8192"; None: this machine's.
    directory: FilePath | None = None  # None: inside the node's directory.
    masters: str | Sequence[str] = ()  # Required if the node is not a member.
    listen: str | None = None  # Serves the tasks' output. None: 127.0.0.1 with a free port.
    hostname: str | None = None
    #: Path of cluster-supervisor. None: the package's, else the system's.
    supervisor: str | None = None
    cgroups: bool = True  # Enforce the tasks' resource limits where cgroups are writable.


@dataclass(frozen=True, slots=True)
class OtherMember:
    """Another member, or a process that is expected to become one."""
    id: int | None
    endpoint: str
    role: str  # "voter", "witness" or "learner"
    is_up: bool
    problem: str  # Why the member is not up, if known.


@dataclass(frozen=True, slots=True)
class NodeStatus:
    #: "forming", "joining", "serving", "electing", "no_quorum", "failed" or "closed"
    state: str
    reason: str  # Why the node does not serve.
    advice: str  # Tells an operator how to solve the problem. Empty: there is none.
    cluster: int | None
    self: int | None
    leader: int | None
    is_leader: bool
    endpoint: str
    voters: int  # Members that count for a majority.
    voters_up: int  # Voters that are up.
    others: list[OtherMember]
    agent: str | None
    agent_problem: str  # Why the agent is not registered with a master.


_states = ["forming", "joining", "serving", "electing", "no_quorum", "failed", "closed"]


def _status(event: Event) -> NodeStatus:
    row = event.rows("cluster_node_status")[0]
    others = [row.others[i] for i in range(row.other_count)]
    return NodeStatus(
        _states[row.state], text(row.reason), text(row.advice), row.cluster or None,
        row.self or None, row.leader or None, row.flags & lib.CLUSTER_FLAG_SELF != 0,
        text(row.endpoint), row.voters, row.voters_up,
        [OtherMember(other.id or None, text(other.endpoint), roles[other.role], bool(other.is_up),
                     text(other.problem)) for other in others],
        text(row.agent) or None, text(row.agent_problem))


def _agent_options(arguments: Arguments, agent: AgentOptions) -> Any:
    options = arguments.struct("cluster_agent_options")
    options.directory = arguments.chars(agent.directory)
    options.masters = arguments.chars(listed(agent.masters))
    options.listen = arguments.chars(agent.listen)
    options.hostname = arguments.chars(agent.hostname)
    options.resources = arguments.chars(agent.resources)
    own = pathlib.Path(__file__).parent / "cluster-supervisor"
    options.supervisor = arguments.chars(agent.supervisor or (str(own) if own.exists() else None))
    options.no_cgroups = int(not agent.cgroups)
    return options


class Node(Part):
    """This process' place in a cluster of the program's copies.

        async with (cluster.Runtime() as runtime,
                    cluster.Node.open(runtime, "data", peers="a:7400,b:7400,c:7400") as node):
            await node.registry.put("config/limit", b"8")

    The directory takes precedence over the options: once it belongs to a member, the node continues
    as that member, whatever `peers`, `founders` and `join` say. If the node fails for good (its
    disk failed, or it was removed from the cluster), the body of `async with` is cancelled and the
    block raises the reason.
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._node: Any = None
        self._registry: Registry | None = None
        self._connection: Connection | None = None
        self._guard: Guard | None = None
        self._failure: asyncio.Future[ClusterError] = runtime._loop.create_future()
        self._stop: asyncio.Future[bool] = runtime._loop.create_future()
        self._watch_tag = 0
        self._runs: set[asyncio.Future[TaskUpdate]] = set()

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, directory: FilePath, *, listen: str | None = None,
                   founders: int = 0, discovery: str | Sequence[str] = (),
                   secret: str | None = None, join: str | None = None, voters: int = 0,
                   agent: AgentOptions | None = None, is_member: bool = True,
                   leads_tasks: bool = True, opens_socket: bool = True, version: str | None = None,
                   request_timeout: float | None = None, election_timeout: float | None = None,
                   secrets_key_file: FilePath | None = None, token: str | None = None,
                   web: WebOptions | str | None = None, enrollment: Enrollment | None = None,
                   peers: str | Sequence[str] = ()) -> Node:
        """Opens a node. Calls to the registry wait until there is a leader.

        Copies with the same `peers` (addresses, "file:PATH", "dns:NAME:PORT" or "exec:COMMAND") and
        `secret` form a cluster with mutual TLS. The secret defaults to the variable CLUSTER_SECRET,
        and `listen` to the port of the peers. The first `voters` (3) copies become members, and
        further ones only work. The first open of a directory waits until the cluster has admitted
        it, for at most 10 minutes, and may be cancelled. Each such node needs a `Runtime()` of its
        own. `enrollment` has further settings, and joins by a token instead.

        On a runtime that has its own security, the call does not wait, and an empty directory
        becomes a member's in one of three ways. With `founders=1`, this node is a cluster of its
        own. With `founders=3`, a `discovery` and a `secret` of at least 16 bytes, it founds a cluster
        together with others that have the same settings. With `join`, it joins by a token that a
        member issued for this address.

        `secrets_key_file` is the path of the key that encrypts secrets for tasks, the same for all
        members. `token` is for requests that tools make through the socket of a node that is no
        member. `web` serves the web UI at an address, "127.0.0.1:5050".
        """
        refuse_in_worker()
        if peers:
            enrollment = enrollment or Enrollment()
            enrollment = replace(enrollment, peers=peers, secret=enrollment.secret if secret is None else secret)
        node = cls(runtime)
        arguments = Arguments()
        options = arguments.struct("cluster_node_options")
        options.directory, options.listen = arguments.chars(directory), arguments.chars(listen)
        options.founders, options.voters = founders, voters
        options.discovery = arguments.chars(listed(discovery))
        options.secret, options.join = arguments.chars(secret), arguments.chars(join)
        options.is_no_member, options.leads_no_tasks = int(not is_member), int(not leads_tasks)
        options.opens_no_socket = int(not opens_socket)
        options.version = arguments.chars(version)
        options.secrets_key_file = arguments.chars(secrets_key_file)
        options.token = arguments.chars(token)
        options.agent = ffi.NULL if agent is None else _agent_options(arguments, agent)
        options.web = ffi.NULL if web is None else web_options(arguments, web)
        options.enrollment = ffi.NULL if enrollment is None else enrollment_options(arguments, enrollment)
        options.log = arguments.struct("cluster_log_options")
        log_times(options.log, request_timeout, election_timeout)
        cancel_tag = next(runtime._tags)
        if enrollment is not None:
            options.enrollment.cancel_tag = cancel_tag

        # It holds `arguments`, which must outlive a caller that is cancelled.
        async def open_it(kept: Arguments = arguments) -> None:
            out = ffi.new("cluster_node**")
            await runtime._checked_in_thread(lib.cluster_node_open, runtime._runtime, options, out,
                                             is_long=enrollment is not None)
            node._node = out[0]
            handle = lib.cluster_node_registry(out[0])
            if handle != ffi.NULL:
                node._registry = Registry._of_node(runtime, handle)
            node._watch_tag = runtime._stream(node._on_event)
            check(lib.cluster_node_watch(out[0], node._watch_tag))

        runtime._enrolling.add(cancel_tag)
        try:
            await runtime._open(node, open_it)
        except asyncio.CancelledError:
            if runtime._runtime is not None:
                lib.cluster_enrollment_cancel(runtime._runtime, cancel_tag)
            raise
        except InvalidArgument as failure:
            if not founders and not join and not enrollment:
                failure.add_note("An empty directory becomes a member's by `peers`, `founders` or `join`.")
            raise
        finally:
            runtime._enrolling.remove(cancel_tag)
        return node

    def _on_event(self, event: Event) -> None:
        if event.kind == lib.CLUSTER_EVENT_STOP_ASKED and not self._stop.done():
            self._stop.set_result(event.flags & lib.CLUSTER_FLAG_KILL != 0)
        elif event.kind == lib.CLUSTER_EVENT_NODE_FAILED and not self._failure.done():
            self._failure.set_result(event.failure())

    def _handle(self) -> Any:
        if self._node is None:
            raise Closed("it was closed", code=7, name="closed")
        return self._node

    @property
    def registry(self) -> Registry:
        """The cluster's keys, with watches, locks, elections and shared work. At a copy that only
        works, it has the keys of that copy's namespace, and no log."""
        if self._registry is None:
            raise Unsupported("an agent that is no member has no registry; take one by "
                              "Registry.connect", code=16, name="unsupported")
        return self._registry

    def client(self) -> Client:
        """Returns a client of this node's cluster, with the node's permissions. Its calls wait for
        the cluster to form, for at most a minute. The node closes it."""
        if self._connection is None:
            if self._closing is not None or self._runtime._closing is not None:
                raise Closed("the node was closed", name="closed")
            out = ffi.new("cluster_client**")
            check(lib.cluster_node_client(self._handle(), out))
            self._connection = Connection(self._runtime, out[0])
        return Client(self._connection)

    async def status(self) -> NodeStatus:
        status: NodeStatus = await self._runtime._ask_for(_status, lib.cluster_node_read_status,
                                                          self._handle())
        return status

    async def serving(self, timeout: float = 60) -> NodeStatus:
        """Waits until this node serves. After `timeout` seconds it raises `TimedOut` with the
        reason. A member's own agent may register a moment later; see `agent_problem`."""
        status: NodeStatus = await self._runtime._ask_for(
            _status, lib.cluster_node_wait, self._handle(), max(1, round(timeout * 1000)))
        return status

    async def failure(self) -> ClusterError:
        """Waits until the node has failed for good and returns the reason. Not needed with
        `async with`."""
        return await asyncio.shield(self._failure)

    async def stop_asked(self) -> bool:
        """Waits until an operator asks the agent to stop. Returns whether its tasks should end as
        well.

        The program decides what to do. Usually it calls `stop_agent` and then exits.
        """
        return await asyncio.shield(self._stop)

    async def stop_agent(self, *, kill_tasks: bool) -> None:
        """Stops the agent and waits until it has stopped. Its tasks keep running unless
        `kill_tasks` is set."""
        await self._runtime._ask(lib.cluster_node_stop_agent, self._handle(), int(kill_tasks))

    def work(self, **options: Unpack[WorkOptions]) -> Opening[Work]:
        """Opens shared work as `Registry.work` does, and calls between the copies. The member's name
        defaults to this node's address, and the space to that of its enrollment."""
        check_options("work()", options, WorkOptions)

        async def open_it() -> Work:
            return await Work._open(self.registry, options, self._node)

        return Opening(open_it())

    def functions(self, **options: Unpack[FunctionOptions]) -> Opening[Functions]:
        """Lets the copies run each other's functions. It opens a `Work` of its own."""
        check_options("functions()", options, FunctionOptions)

        async def open_it() -> Functions:
            functions = Functions.__new__(Functions)
            await functions._open_on(self, options, None)
            return functions

        return Opening(open_it())

    def scheduler(self, **options: Unpack[SchedulerOptions]) -> Opening[Scheduler]:
        """Opens a scheduler that runs tasks on the cluster's agents. It waits until the cluster
        has formed. `SchedulerOptions` lists the options."""
        check_options("scheduler()", options, SchedulerOptions)

        async def open_it() -> Scheduler:
            while not self.masters():
                await self.serving(timeout=3600)
            return await Scheduler.open(self._runtime, self.masters(), **options)

        return Opening(open_it())

    async def run(self, *arguments: str, **how: Unpack[TaskOptions]) -> TaskUpdate:
        """Runs a program, or a line for the `shell`, on this machine and returns how it ended.

        The task belongs to this program alone. It runs in its own directory and within its resource
        limits. Cancelling this call kills the task and waits for its end. Closing the node kills it
        too.
        """
        check_options("run()", how, TaskOptions)
        arguments_kept = Arguments()
        row = arguments_kept.struct("cluster_task")
        task = Task(new_id(), arguments, **how)
        fill_task(arguments_kept, row, task)
        ended: asyncio.Future[TaskUpdate] = self._runtime._loop.create_future()

        def on_event(event: Event) -> None:
            if event.error != 0:
                ended.set_exception(event.failure())
                return
            update = update_of(event.rows("cluster_task_update")[0])
            if update.has_ended and not ended.done():
                ended.set_result(update)

        tag = self._runtime._stream(on_event)
        self._runs.add(ended)
        try:
            check(lib.cluster_node_launch(self._handle(), row, 1, tag))
            return await self._end_of(task, ended)
        finally:
            self._runs.discard(ended)
            self._runtime._forget(tag)

    async def _end_of(self, task: Task, ended: asyncio.Future[TaskUpdate]) -> TaskUpdate:
        cancelled: asyncio.CancelledError | None = None
        while not ended.done():
            try:
                await asyncio.wait([ended])
            except asyncio.CancelledError as told:
                # A second cancellation means that a piece of work was lost, so there is no time
                # left for a graceful end.
                grace = -1 if cancelled is None else 0
                cancelled = told
                check(lib.cluster_node_kill(self._handle(), c_string(task.id), grace))
        if cancelled is not None:
            raise cancelled
        return ended.result()

    def masters(self) -> str:
        """Returns addresses for `Scheduler.open` and `Registry.connect`, this node's first. The
        text is empty until the cluster has formed."""
        return self._text(lib.cluster_node_masters)

    def web_url(self) -> str:
        """Returns where the web UI listens, "http://127.0.0.1:5050", or "" without `web`."""
        return self._text(lib.cluster_node_web_url)

    def metrics(self) -> str:
        """Returns the metrics in Prometheus' text format."""
        return self._text(lib.cluster_node_metrics)

    def _text(self, read: Any) -> str:
        size = read(self._handle(), ffi.NULL, 0) + 4096
        room = ffi.new("char[]", size)
        read(self._handle(), room, size)
        return text(room)

    async def leave(self, *, timeout: float | None = None) -> None:
        """Leaves the cluster for good: ends the agent's tasks, hands leadership over and removes
        this member. The directory cannot be used again. To come back later, use `close` instead."""
        arguments = Arguments()
        await self._runtime._ask(lib.cluster_node_leave, self._handle(), arguments.call(timeout))

    async def _close_handle(self) -> None:
        if self._connection is not None:
            await self._connection.close()
        if self._registry is not None:
            await self._registry.close()
        node, self._node = self._node, None
        if node is not None:
            await self._runtime._in_thread(lib.cluster_node_close, node)
            self._runtime._forget(self._watch_tag)
        for ended in self._runs:
            if not ended.done():
                ended.set_exception(Closed("the node was closed", code=7, name="closed"))

    def _abandon(self) -> None:
        if self._registry is not None:
            self._registry._abandon()
        node, self._node = self._node, None
        if node is not None:
            lib.cluster_node_close(node)

    async def __aenter__(self) -> Self:
        self._guard = Guard(self.failure)
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        try:
            if self._guard is not None:
                self._guard.end(kind)
        finally:
            await self.close()


show_fields(globals())
