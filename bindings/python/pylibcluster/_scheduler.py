"""A scheduler: it receives offers of the cluster's resources and runs its own tasks on the
agents."""
from __future__ import annotations

import asyncio
import json
import pathlib
import secrets
import sys
from collections import deque
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Any, AsyncIterator, Mapping, Sequence, TypedDict, Unpack

from pylibcluster._errors import Closed, ClusterError, InvalidArgument
from pylibcluster._library import Arguments, c_string, check, ffi, lib, listed, text
from pylibcluster._options import check_options, show_fields
from pylibcluster._resources import Resources, size_of, why_too_large
from pylibcluster._runtime import Event, Opening, Part, Runtime


class SchedulerOptions(TypedDict, total=False):
    name: str  # Shown in lists. Default: the program's name.
    role: str  # The role whose share of the cluster it uses. Default: "*".
    #: Seconds without this scheduler until its tasks are killed. Default: 0.
    failover_timeout: float
    framework: str  # The id of an earlier scheduler whose tasks it takes over.
    token: str  # Proves who this program is. Default: the runtime's certificate does.


class TaskOptions(TypedDict, total=False):
    """Options of `run`, with the meaning that they have in `Task`."""
    shell: str  # A command for /bin/sh instead of a program.
    resources: str  # Default: "cpus:0.1;mem:32".
    environment: Mapping[str, str]
    labels: Mapping[str, str]
    name: str  # Shown in lists.
    kill_grace: float  # Seconds from SIGTERM to SIGKILL. Default: 5.
    settings: Mapping[str, Any]  # Image, user, volumes, health checks ...


@dataclass(frozen=True, slots=True)
class Task:
    """A task for an agent: either a program with its `arguments`, or a command for the `shell`."""
    id: str  # 1 to 255 of [A-Za-z0-9._-]. Must never have been used before.
    arguments: Sequence[str] = ()
    shell: str | None = None
    resources: str = "cpus:0.1;mem:32"
    environment: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    name: str = ""
    kill_grace: float = 5  # Seconds from SIGTERM to SIGKILL.
    #: Image, user, volumes, health checks and more, with the keys of docs/reference/jobfile.md:
    #: {"image": "alpine:3", "volumes": ["/srv/data:/data:ro"], "time_max": "10m"}. A duration is
    #: a text or a `datetime.timedelta`.
    settings: Mapping[str, Any] = field(default_factory=dict)
    data: bytes = b""  # For the executor that runs the task.


@dataclass(frozen=True, slots=True)
class Subscribed:
    """A master has registered this scheduler. Store `framework` where it survives this process:
    a new scheduler needs it to take the tasks over."""
    framework: str
    is_resumed: bool


@dataclass(frozen=True, slots=True)
class Disconnected:
    """The connection to the master was lost, and the scheduler looks for the next leader. All
    offers are void; tasks keep running."""
    why: ClusterError


@dataclass(frozen=True, slots=True)
class Offer:
    """Free resources of an agent: `accept` the offer with tasks, or `decline` it."""
    id: int
    agent: str
    hostname: str
    #: A text, "cpus:4;mem:8192;ports:[31000-32000]", that is also a mapping: resources["cpus"] is 4.
    resources: Resources
    #: What the agent supports for tasks: "image", "network.bridge" ... A task whose settings need
    #: something else is refused.
    features: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Rescinded:
    """An offer is no longer valid."""
    offer: int


@dataclass(frozen=True, slots=True)
class TaskUpdate:
    task: str
    #: "staging", "starting", "running", "killing", or one of the final states: "finished" (exit
    #: code 0), "failed", "killed", "lost" (with its agent), "error" (refused), "dropped" (never
    #: launched)
    state: str
    has_ended: bool
    exit_code: int | None  # None: the task did not exit by itself. See `state` or `succeeded`.
    exit_signal: int | None
    reason: str  # One word, such as "memory_limit".
    message: str  # A sentence for a person.
    agent: str
    at: float  # Seconds since 1970.
    sequence: int
    data: bytes = b""  # From the executor that runs the task.

    @property
    def succeeded(self) -> bool:
        """Whether the task ran and exited with code 0."""
        return self.state == "finished"


@dataclass(frozen=True, slots=True)
class Refused:
    """The master refused a request."""
    why: ClusterError


@dataclass(frozen=True, slots=True)
class Message:
    """Bytes between a scheduler and one of its executors, `executor`."""
    executor: str
    data: bytes


SchedulerEvent = Subscribed | Disconnected | Offer | Rescinded | TaskUpdate | Refused | Message

task_states = ["starting", "running", "finished", "failed", "killed", "lost", "staging", "error",
                "killing", "dropped"]


def new_id() -> str:
    """Returns a new task id. Each id is used only once in the life of a cluster."""
    return f"run-{secrets.token_hex(8)}"


def update_of(row: Any) -> TaskUpdate:
    exit_code = row.exit_code if row.exit_code >= 0 else None
    return TaskUpdate(text(row.task), task_states[row.state], bool(row.has_ended), exit_code,
                      row.exit_signal or None, text(row.reason), text(row.message), text(row.agent),
                      row.at_ms / 1000, row.sequence, data_of(row))


def data_of(row: Any) -> bytes:
    return bytes(ffi.buffer(row.data.data, row.data.size)) if row.data.size else b""


def message_of(row: Any) -> Message:
    return Message(text(row.executor), data_of(row))


class Scheduler(Part):
    """Runs tasks on a cluster. Open it with `node.scheduler()`, or with `Scheduler.open` in a
    process that is not a member. Events come in order:

        async with node.scheduler(name="render") as scheduler:
            async for event in scheduler:
                match event:
                    case cluster.Offer() if frames:
                        frame = frames.pop()
                        scheduler.accept(event, cluster.Task(f"frame-{frame}", ["render", str(frame)],
                                                             resources="cpus:1;mem:512"))
                    case cluster.Offer():
                        scheduler.decline(event)
                    case cluster.TaskUpdate(has_ended=True):
                        print(event.task, event.state)

    Requesting the next event acknowledges the previous update. An update that was not acknowledged
    is sent again to the scheduler that takes over. Programs that do not care where their tasks run
    can use `run` instead.
    """
    framework: str | None  # The scheduler's id, known once it is subscribed.

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._scheduler: Any = None
        self._tag = 0
        self._events: deque[SchedulerEvent | ClusterError] = deque()
        self._news = asyncio.Event()
        self._heard: TaskUpdate | None = None  # Acknowledged when the next event is requested.
        self._runner: _Runner | None = None
        self.framework = None

    @classmethod
    def open(cls, runtime: Runtime, masters: str | Sequence[str],
             **given: Unpack[SchedulerOptions]) -> Opening[Scheduler]:
        """Opens a scheduler. `masters` are addresses of one or, better, all members; it finds
        the leader itself."""
        check_options("Scheduler.open()", given, SchedulerOptions, "masters")
        return Opening(cls._open(runtime, masters, given))

    @classmethod
    async def _open(cls, runtime: Runtime, masters: str | Sequence[str],
                    given: SchedulerOptions) -> Scheduler:
        scheduler = cls(runtime)
        arguments = Arguments()
        options = arguments.struct("cluster_scheduler_options")
        options.masters = arguments.chars(listed(masters))
        options.name = arguments.chars(given.get("name") or pathlib.Path(sys.argv[0]).name)
        options.role = arguments.chars(given.get("role"))
        options.failover_timeout_ms = round(given.get("failover_timeout", 0) * 1000)
        options.framework = arguments.chars(given.get("framework"))
        options.token = arguments.chars(given.get("token"))
        options.acknowledges_itself = 1
        scheduler._tag = runtime._stream(scheduler._on_event)

        async def open_it() -> None:
            out = ffi.new("cluster_scheduler**")
            await runtime._checked_in_thread(lib.cluster_scheduler_open, runtime._runtime, options,
                                             scheduler._tag, out)
            scheduler._scheduler = out[0]

        await runtime._open(scheduler, open_it)
        return scheduler

    def _on_event(self, event: Event) -> None:
        if event.kind == lib.CLUSTER_EVENT_SUBSCRIBED:
            self.framework = event.text()
            self._events.append(Subscribed(self.framework,
                                           event.flags & lib.CLUSTER_FLAG_RESUMED != 0))
        elif event.kind == lib.CLUSTER_EVENT_OFFERS:
            self._events.extend(Offer(row.id, text(row.agent), text(row.hostname),
                                      Resources(text(row.resources)),
                                      frozenset(text(row.features).split()))
                                for row in event.rows("cluster_offer"))
        elif event.kind == lib.CLUSTER_EVENT_RESCINDED:
            self._events.append(Rescinded(event.a))
        elif event.kind == lib.CLUSTER_EVENT_TASK:
            self._events.extend(map(update_of, event.rows("cluster_task_update")))
        elif event.kind == lib.CLUSTER_EVENT_MESSAGE:
            self._events.extend(map(message_of, event.rows("cluster_message")))
        elif event.kind == lib.CLUSTER_EVENT_DISCONNECTED:
            self._events.append(Disconnected(event.failure()))
        elif event.kind == lib.CLUSTER_EVENT_REFUSED:
            is_fatal = event.flags & lib.CLUSTER_FLAG_FATAL != 0
            self._events.append(event.failure() if is_fatal else Refused(event.failure()))
        self._news.set()

    def _handle(self) -> Any:
        if self._scheduler is None:
            raise Closed("it was closed", code=7, name="closed")
        return self._scheduler

    def __aiter__(self) -> AsyncIterator[SchedulerEvent]:
        return self

    async def __anext__(self) -> SchedulerEvent:
        """Ends when the scheduler is closed. Raises if the framework was removed or taken over."""
        if self._runner is not None:
            raise InvalidArgument("`run` takes the events of this scheduler: open another one",
                                  code=1)
        try:
            return await self._next()
        except Closed:
            raise StopAsyncIteration from None

    async def _next(self) -> SchedulerEvent:
        heard, self._heard = self._heard, None
        if heard is not None:
            check(lib.cluster_scheduler_acknowledge(self._handle(), c_string(heard.task),
                                                    heard.sequence))
        while not self._events:
            self._handle()
            self._news.clear()
            await self._news.wait()
        event = self._events.popleft()
        if isinstance(event, ClusterError):
            self._events.appendleft(event)  # Kept for the next caller.
            raise event
        if isinstance(event, TaskUpdate) and event.sequence:
            self._heard = event
        return event

    def accept(self, offers: Offer | Sequence[Offer], *tasks: Task, refuse: float = 5) -> None:
        """Launches tasks on offers of one agent. The rest of the offers is returned and not
        offered again for `refuse` seconds. A launch that fails is reported as a `TaskUpdate`."""
        given = [offers] if isinstance(offers, Offer) else offers
        arguments = Arguments()
        rows = arguments.array("cluster_task", len(tasks))
        for row, task in zip(rows, tasks):
            fill_task(arguments, row, task)
        check(lib.cluster_scheduler_accept(
            self._handle(), [offer.id for offer in given], len(given), rows, len(tasks),
            round(refuse * 1000)))

    def decline(self, offers: Offer | Sequence[Offer], *, refuse: float = 5) -> None:
        self.accept(offers, refuse=refuse)

    def suppress(self) -> None:
        """Stops offers until `revive` is called."""
        check(lib.cluster_scheduler_want_offers(self._handle(), 0))

    def revive(self) -> None:
        """Asks for offers again, including those of agents that were refused."""
        check(lib.cluster_scheduler_want_offers(self._handle(), 1))

    def kill(self, task: str) -> None:
        check(lib.cluster_scheduler_kill(self._handle(), c_string(task)))

    def send(self, executor: str, message: bytes) -> None:
        """Sends bytes to one of this scheduler's executors, which gets them at most once."""
        check(lib.cluster_scheduler_send(self._handle(), c_string(executor),
                                         Arguments().slice(message)))

    def reconcile(self, *tasks: str) -> None:
        """Asks for the state of these tasks, or of all tasks that have not ended. Answers come
        as `TaskUpdate`s."""
        arguments = Arguments()
        names = [arguments.chars(task) for task in tasks]
        check(lib.cluster_scheduler_reconcile(self._handle(), names, len(names)))

    async def run(self, *arguments: str, **how: Unpack[TaskOptions]) -> TaskUpdate:
        """Runs a program, or a line for the `shell`, on any agent and returns how it ended. A
        failed task raises no exception, so check `succeeded`. `TaskOptions` lists the options.

        The call waits until an agent has room, without a limit: `explain` says what it waits for.
        Cancelling it kills the task. `run` consumes the events of this scheduler; to iterate over
        them, use `accept` instead.
        """
        check_options("run()", how, TaskOptions)
        if self._runner is None:
            self._runner = _Runner(self)
        return await self._runner.run(Task("", arguments, **how))

    async def explain(self) -> str:
        """Says for people what the tasks of `run` wait for, "needs cpus:100; the largest offer had
        cpus:4;mem:8192", or why there were no offers: "no agent has anything free"."""
        if self._runner is not None and (too_large := self._runner.explain()):
            return too_large
        why: str = await self._runtime._ask_for(Event.text, lib.cluster_scheduler_explain,
                                                self._handle())
        return why

    async def stop(self, *, kill_tasks: bool = False) -> None:
        """Ends the scheduler. Its tasks are killed, or keep running for `failover_timeout`."""
        await self._runtime._ask(lib.cluster_scheduler_stop, self._handle(), int(kill_tasks))

    def _abandon(self) -> None:
        scheduler, self._scheduler = self._scheduler, None
        if scheduler is not None:
            lib.cluster_scheduler_close(scheduler)

    async def _close_handle(self) -> None:
        scheduler, self._scheduler = self._scheduler, None
        if scheduler is not None:
            await self._runtime._in_thread(lib.cluster_scheduler_close, scheduler)
        self._runtime._forget(self._tag)
        self._news.set()


def _without(resources: str, part: str) -> str | None:
    """Returns what is left of `resources`, or None if `part` does not fit."""
    # Splitting a range makes two, and 4 may become 3.875.
    capacity = 2 * (len(resources) + len(part)) + 64
    rest = ffi.new("char[]", capacity)
    code = lib.cluster_resources_take(c_string(resources), c_string(part), rest, capacity)
    if code == lib.CLUSTER_E_INSUFFICIENT:
        return None
    check(code)
    return text(rest)


@dataclass(slots=True)
class _Wanted:
    task: Task
    ended: asyncio.Future[TaskUpdate]


class _Runner:
    """Gives each waiting task to the first agent that has room for it."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        self._waiting: list[_Wanted] = []
        self._launched: dict[str, _Wanted] = {}
        self._wants_offers = True
        self._offered: dict[str, Resources] = {}  # The largest offer of each agent.
        self._failure: Exception | None = None
        self._listening = scheduler._runtime._loop.create_task(self._listen())

    async def run(self, task: Task) -> TaskUpdate:
        if self._failure is not None:
            raise self._failure
        _without("", task.resources)  # Raises if the resources are invalid.
        # Errors in the task belong to the caller.
        fill_task(Arguments(), ffi.new("cluster_task*"), task)
        wanted = _Wanted(task, self._scheduler._runtime._loop.create_future())
        self._wait(wanted)
        try:
            return await wanted.ended
        except asyncio.CancelledError:
            if wanted.task.id in self._launched:
                self._scheduler.kill(wanted.task.id)
            raise

    def _wait(self, wanted: _Wanted) -> None:
        wanted.task = replace(wanted.task, id=new_id())
        self._waiting.append(wanted)
        if not self._wants_offers:
            self._wants_offers = True
            self._scheduler.revive()

    async def _listen(self) -> None:
        try:
            await self._take_events()
        except Exception as failure:
            self.end(failure)

    async def _take_events(self) -> None:
        while True:
            event = await self._scheduler._next()
            if isinstance(event, Offer):
                self._place(event)
            if isinstance(event, TaskUpdate) and event.has_ended:
                wanted = self._launched.pop(event.task, None)
                if wanted is None or wanted.ended.done():
                    continue
                if event.state == "dropped":  # The offer was no longer valid.
                    self._wait(wanted)
                else:
                    wanted.ended.set_result(event)

    def explain(self) -> str:
        """Says which task is larger than every offer so far; "" if there is none."""
        offered = list(self._offered.values())
        for wanted in self._waiting if offered else []:
            need = wanted.task.resources
            is_too_large = all(_without(resources, need) is None for resources in offered)
            if is_too_large and not wanted.ended.done():
                return why_too_large(need, offered)
        return ""

    def _place(self, offer: Offer) -> None:
        before = self._offered.get(offer.agent)
        if before is None or size_of(offer.resources) > size_of(before):
            self._offered[offer.agent] = offer.resources
        free: str = offer.resources
        chosen = []
        left = []
        for wanted in self._waiting:
            if wanted.ended.done():  # The caller has gone.
                continue
            rest = _without(free, wanted.task.resources)
            if rest is None:
                left.append(wanted)
                continue
            free = rest
            chosen.append(wanted)
        self._waiting = left
        self._launch(offer, chosen)
        if not self._waiting:
            self._wants_offers = False
            self._scheduler.suppress()

    def _launch(self, offer: Offer, chosen: list[_Wanted], refuse: float = 1) -> None:
        try:
            self._scheduler.accept(offer, *(wanted.task for wanted in chosen), refuse=refuse)
        except InvalidArgument as wrong:
            if len(chosen) > 1:  # One of them is wrong. The others wait for the next offer.
                self._waiting += chosen[1:]
                return self._launch(offer, chosen[:1], refuse=0)
            chosen[0].ended.set_exception(wrong)
            return self._scheduler.decline(offer, refuse=0)
        for wanted in chosen:
            self._launched[wanted.task.id] = wanted

    def end(self, failure: Exception) -> None:
        self._failure = failure
        for wanted in [*self._waiting, *self._launched.values()]:
            if not wanted.ended.done():
                wanted.ended.set_exception(failure)


def setting_text(value: Any) -> Any:
    """Converts values of settings that JSON does not have."""
    if isinstance(value, timedelta):
        return f"{value // timedelta(microseconds=1)}us"
    if isinstance(value, pathlib.PurePath):
        return str(value)
    raise InvalidArgument(f"a setting has the value {value!r}, which is no text, number, list or "
                          "dictionary", code=1)


def fill_task(arguments: Arguments, row: Any, task: Task) -> None:
    row.size = ffi.sizeof("cluster_task")
    row.id, row.name = arguments.chars(task.id), arguments.chars(task.name or task.id)
    words = arguments.array("char*", len(task.arguments))
    for i, word in enumerate(task.arguments):
        words[i] = arguments.chars(word)
    row.arguments, row.argument_count = words, len(task.arguments)
    row.shell = arguments.chars(task.shell)
    row.environment = arguments.pairs(task.environment)
    row.environment_count = len(task.environment)
    row.resources = arguments.chars(task.resources)
    row.labels, row.label_count = arguments.pairs(task.labels), len(task.labels)
    row.kill_grace_ms = max(1, round(task.kill_grace * 1000))
    arguments.fill(row.data, task.data)
    if task.settings:
        row.settings = arguments.chars(json.dumps(dict(task.settings), default=setting_text))


show_fields(globals())
