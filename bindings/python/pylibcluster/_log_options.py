"""The options of a log, and their conversion for the library."""
from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Mapping, TypedDict

from pylibcluster._errors import InvalidArgument
from pylibcluster._library import Arguments
from pylibcluster._machine import StateMachine
from pylibcluster._options import show_fields
from pylibcluster._replica import member_options, unsigned
from pylibcluster._state import ReplicatedState

OFF = (1 << 64) - 1  # CLUSTER_OFF


@dataclass(frozen=True, slots=True)
class SnapshotPolicy:
    """When a log takes a snapshot by itself. None selects the library's default."""

    after_bytes: int | None = None  # 0: no limit.
    after_entries: int | None = None  # 0: no limit.
    keep_bytes: int | None = None  # Entries kept before a snapshot, for members that are behind.

    def _fill(self, options: Any) -> None:
        # The C API takes 0 as the default, so each field has another value in its place.
        for name, zero in ("after_bytes", 1 << 60), ("after_entries", 1 << 60), ("keep_bytes", 1):
            if (value := getattr(self, name)) is not None:
                if value < 0:
                    raise InvalidArgument(f"SnapshotPolicy.{name} is {value}; give 0 or more")
                setattr(options, "snapshot_" + name, value or zero)


class LogOptions(TypedDict, total=False):
    """The keyword arguments of `Log.open` and of the logs of a `LogHost`. Times are seconds."""

    members: Mapping[int, str] | None  # The founders: {1: "host:port", ...}.
    join: str | None  # A new member's token from `add_member`.
    state: ReplicatedState | None  # Answers `propose`. It may be a `DurableState`.
    machine: StateMachine | None  # In place of `state`.
    snapshots: SnapshotPolicy | None
    serve_clients: bool  # Accepts a `LogClient`.
    entry_size_max: int  # 0: the library's default.
    request_timeout: float | None
    election_timeout: float | None
    heartbeat_interval: float | None  # A tenth of `election_timeout` by default.
    state_stall_timeout: float | None  # A state that finishes no work for this long is not ready.
    disk_stall_timeout: float | None  # A leader whose disk completes no sync for this long steps down.
    priority: int | None  # The ready voter with the highest one leads. 0: this member never leads.
    label: str | None  # Appears in `member_details` everywhere, for example the program's version.
    addresses: Mapping[int, str] | None  # Moved members are dialed here, without a quorum.
    entry_times: bool  # Gives proposals an `Entry.time`. All members must enable it.
    lease_reads: bool  # A leader answers reads without messages. All members must enable it.
    clock_drift_permille_max: int | None  # The bound on which `lease_reads` relies.
    free_bytes_min: int | None  # Copies and kept entries leave this much free. None: 5 %, up to 1 GiB.
    queue_bytes_max: int  # Calls beyond it raise `Overloaded`. 0: the library's default.
    store_bytes_max: int  # 0: the library's default.
    reserved_bytes: int  # The journal allocates this much disk space in advance.
    compress_min: int  # Entries of at least this size are compressed. 0: none.
    catch_up_bytes_per_second: int | None  # For all members that are behind. 0: no limit.
    scrub_bytes_per_second: int | None  # The rate at which the store is verified. 0: never.


def set_or_turn_off(options: Any, name: str, value: int | None) -> None:
    """Sets a field for which the C API takes 0 as the default."""
    if value is not None:
        setattr(options, name, unsigned(name, value) or OFF)


def fill_settings(arguments: Arguments, options: Any, given: Mapping[str, Any]) -> None:
    """Adds the plain values of `LogOptions` to the result of `log_options`."""
    for name in "serve_clients", "entry_times", "lease_reads":
        setattr(options, name, bool(given.get(name)))
    for name in ("entry_size_max", "queue_bytes_max", "store_bytes_max", "reserved_bytes", "compress_min",
                 "free_bytes_min"):
        setattr(options, name, unsigned(name, given.get(name) or 0))
    options.has_free_bytes_min = given.get("free_bytes_min") is not None
    for name in "catch_up_bytes_per_second", "scrub_bytes_per_second", "clock_drift_permille_max":
        set_or_turn_off(options, name, given.get(name))
    for name in "heartbeat_interval", "state_stall_timeout", "disk_stall_timeout":
        if (seconds := given.get(name)) is not None:
            if seconds < 0.001:
                raise InvalidArgument(f"{name} is {seconds}; give at least 0.001 seconds, or None for the default")
            setattr(options, name + "_ms", round(seconds * 1000))
    member_options(arguments, options, given.get("priority"), given.get("label"), given.get("addresses"))
    (given.get("snapshots") or SnapshotPolicy())._fill(options)


show_fields(globals())
