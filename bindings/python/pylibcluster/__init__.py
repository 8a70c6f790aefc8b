"""Turns copies of your program into a cluster: shared keys, locks, elections, work and tasks.

    async with (cluster.Runtime() as runtime,      # All copies have the same CLUSTER_SECRET.
                cluster.Node.open(runtime, "data", peers="a:7400,b:7400,c:7400") as node):
        await node.registry.put("config/limit", b"8")
        async with node.registry.election("nightly") as term:
            ...                # Only one copy in the cluster runs this; it is cancelled on loss.

The package is built for asyncio: every object belongs to the event loop that was running when its
`Runtime` was made. Programs without an event loop use `cluster.Blocking`. The package installs no
signal handlers and prints nothing. Calls that wait release the GIL.
"""
# These modules are imported on first use. `Runtime`, `Log` and `Future` are imported at once, so that a missing library
# is reported early, and hooks for the exit are registered before the program's own, while its main thread runs.
__lazy_modules__ = ["pylibcluster", *(f"pylibcluster.{name}" for name in """
    _allocator _blocking _caller _client _cluster _enrollment _events _executor _functions.calls
    _functions.copies _functions.executor _functions.nested _handlers _host_port _http.client
    _log_client _log_host _log_options _machine _node _recipes _registry _replica _scheduler _sync_caller
    _sync_calls _state _web _work _work_calls api""".split())]

from pylibcluster import api
from pylibcluster._allocator import Allocation, Allocator, ClaimRefusal, RoleUse
from pylibcluster._blocking import Blocking
from pylibcluster._caller import Stream
from pylibcluster._client import Client
from pylibcluster._cluster import Cluster, ClusterOptions
from pylibcluster._enrollment import Enrollment, login, make_secret
from pylibcluster._errors import (AlreadyExists, Cancelled, Closed, ClusterError, Conflict, Fenced,
                                  InvalidArgument, NoLeader, NotFound, Overloaded, PermissionDenied,
                                  ResultLost, StorageFailed, TimedOut, TooLarge, Truncated, Unsupported,
                                  WrongCluster)
from pylibcluster._events import EventBatch, EventStream, RowChange
from pylibcluster._executor import ExecutorEvent, Kill, Launch, Shutdown, TaskExecutor
from pylibcluster._functions.calls import Actor, Actors, CallOptions
from pylibcluster._functions.copies import FunctionOptions, Functions
from pylibcluster._functions.executor import Progress
from pylibcluster._functions.future import Future, RemoteTraceback, WorkerFailed
from pylibcluster._functions.nested import Call, current_call
from pylibcluster._handlers import IncomingCall
from pylibcluster._host_port import DialRequest, HostConnection
from pylibcluster._http.client import HttpClient, SyncHttpClient
from pylibcluster._log import Log, Writer
from pylibcluster._log_client import LogClient
from pylibcluster._log_host import LogHost
from pylibcluster._log_options import LogOptions, SnapshotPolicy
from pylibcluster._machine import Entry, StateMachine
from pylibcluster._node import AgentOptions, Node, NodeStatus, OtherMember
from pylibcluster._recipes import Counter, Fence, LeaseLost, Lock, Turn, ticks, until_answered
from pylibcluster._registry import (Batch, Change, Compare, Delete, KeyValue, Put, RangeResult,
                                    Read, Registry, TransactionResult, Watch)
from pylibcluster._replica import Health, Leadership, Member, MemberDetails, Status
from pylibcluster._runtime import Runtime
from pylibcluster._scheduler import (Disconnected, Message, Offer, Refused, Rescinded, Scheduler,
                                     SchedulerEvent, SchedulerOptions, Subscribed, Task,
                                     TaskOptions, TaskUpdate)
from pylibcluster._sync_caller import SyncStream
from pylibcluster._sync_calls import SyncClient
from pylibcluster._state import (DiscardableState, DurableState, QueryableState, ReplicatedState, SessionStore,
                                 SizedState, SnapshotJob, StateCheckpoint, StateFiles)
from pylibcluster._version import __version__
from pylibcluster._web import OidcProvider, WebOptions
from pylibcluster._work import (Piece, PieceOwner, Work, WorkKind, WorkMember, WorkOptions,
                                WorkSpec, WorkStatus, piece_of)
from pylibcluster._work_calls import OutgoingCall
from pylibcluster.api import JobSpec

__all__ = [
    "Allocation", "Allocator", "ClaimRefusal", "OidcProvider", "RoleUse", "WebOptions",
    "AgentOptions", "Batch", "Blocking", "Cancelled", "Change", "Closed", "Cluster", "ClusterError",
    "AlreadyExists", "Client", "ClusterOptions", "Compare", "Conflict", "JobSpec", "PermissionDenied", "Stream",
    "Counter", "Delete", "Disconnected", "Enrollment", "Entry", "EventBatch", "EventStream", "ExecutorEvent", "Fence", "Fenced",
    "InvalidArgument", "KeyValue", "Kill", "Launch", "Leadership", "LeaseLost", "Lock", "Log",
    "DurableState", "LogClient", "LogHost", "LogOptions", "ReplicatedState", "SnapshotJob",
    "SnapshotPolicy", "StateCheckpoint", "Writer",
    "DiscardableState", "Health", "MemberDetails", "QueryableState", "SessionStore", "SizedState", "StateFiles",
    "Member", "Message", "NoLeader", "Node", "NodeStatus", "NotFound",
    "Offer", "OtherMember", "Overloaded", "Piece", "PieceOwner", "Progress", "Put", "RangeResult", "Read",
    "Refused", "Registry", "RemoteTraceback", "Rescinded", "RowChange", "Runtime", "Scheduler", "SchedulerEvent",
    "SchedulerOptions", "Shutdown", "StateMachine", "Status", "StorageFailed", "Subscribed", "Task",
    "TaskExecutor", "TaskOptions", "TaskUpdate", "TimedOut", "TooLarge", "TransactionResult", "Truncated", "Turn", "Unsupported",
    "DialRequest", "HostConnection", "HttpClient", "ResultLost", "SyncClient", "SyncHttpClient", "SyncStream",
    "Watch", "Work", "WorkKind", "WorkMember", "WorkOptions", "WorkSpec", "WorkStatus",
    "Actor", "Actors", "Call", "CallOptions", "FunctionOptions", "Functions", "Future", "current_call",
    "IncomingCall", "OutgoingCall", "WorkerFailed", "WrongCluster",
    "__version__", "api", "login", "make_secret", "piece_of", "ticks", "until_answered"]
