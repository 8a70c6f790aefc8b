"""Fair sharing of resources, without a cluster."""
from __future__ import annotations

import threading
import time
from dataclasses import dataclass
from typing import Any, Callable, Mapping

from pylibcluster._library import Arguments, c_string, check, ffi, lib, text
from pylibcluster._options import show_fields
from pylibcluster._resources import Resources

_NEVER = 2**63 - 1


@dataclass(frozen=True, slots=True)
class Allocation:
    """One agent's free resources, offered to one framework to use or to `recover`."""
    framework: str
    agent: str
    resources: Resources


@dataclass(frozen=True, slots=True)
class ClaimRefusal:
    why: str
    is_of_agent: bool  # True: another agent may have room. False: the role gets no more.


@dataclass(frozen=True, slots=True)
class RoleUse:
    """What a role uses, together with the roles within it."""
    role: str
    used: Resources
    share: float  # The dominant share, 0 to 1, unweighted.


class Allocator:
    """Decides who gets which resources, by weighted dominant-resource fairness within the guarantees
    and limits of roles. It needs no `Runtime`, and any thread may use it.

        allocator = Allocator()
        allocator.add_agent("a1", "cpus:4;mem:8192")
        allocator.add_framework("trainer", "eng/ml")
        for offer in allocator.allocate(): ...

    Unknown ids are ignored. Times are seconds of `time.monotonic`, or of the clock that you pass to
    `allocate`. An offer reaches `offer_min` in at least one resource.
    """

    def __init__(self, *, offer_min: str = "") -> None:
        arguments = Arguments()
        options = arguments.struct("cluster_allocator_options")
        options.offer_min = arguments.chars(offer_min)
        out = ffi.new("cluster_allocator**")
        check(lib.cluster_allocator_open(options, out))
        self._handle = ffi.gc(out[0], lib.cluster_allocator_close)
        self._lock = threading.RLock()

    def set_weight(self, role: str, weight: float) -> None:
        """A role's weight is 1 until it is set."""
        self._call(lib.cluster_allocator_set_weight, role, weight)

    def set_quota(self, role: str, *, guarantee: Mapping[str, float] | None = None,
                  limit: Mapping[str, float] | None = None) -> None:
        """Replaces the role's quota. A resource that `limit` does not list has no limit."""
        arguments = Arguments()
        least, most = ([(arguments.chars(name), value) for name, value in (amounts or {}).items()]
                       for amounts in (guarantee, limit))
        self._call(lib.cluster_allocator_set_quota, role, least, len(least), most, len(most))

    def add_agent(self, agent: str, total: str) -> None:
        """Adds an agent, or replaces a known one. Then `charge` what its tasks already hold."""
        self._call(lib.cluster_allocator_add_agent, agent, total)

    def remove_agent(self, agent: str) -> None:
        self._call(lib.cluster_allocator_remove_agent, agent)

    def set_agent_active(self, agent: str, active: bool) -> None:
        """Nothing of an inactive agent is offered or claimed."""
        self._call(lib.cluster_allocator_set_agent_active, agent, active)

    def set_kept(self, agent: str, is_kept: bool) -> None:
        """A kept agent can be claimed, but is not offered."""
        self._call(lib.cluster_allocator_set_kept, agent, is_kept)

    def set_offered_to(self, agent: str, role: str | None) -> None:
        """Offers the agent only within this role. "": to nobody. None: to everybody."""
        self._call(lib.cluster_allocator_set_offered_to, agent, ffi.NULL if role is None else role)

    def add_framework(self, framework: str, role: str = "*") -> None:
        """Adds a framework, or moves a known one to the role."""
        self._call(lib.cluster_allocator_add_framework, framework, role)

    def remove_framework(self, framework: str) -> None:
        """Its resources stay in use until they are recovered."""
        self._call(lib.cluster_allocator_remove_framework, framework)

    def set_framework_active(self, framework: str, active: bool) -> None:
        """An inactive framework keeps what it holds, gets no offers and loses its filters."""
        self._call(lib.cluster_allocator_set_framework_active, framework, active)

    def suppress(self, framework: str) -> None:
        """Makes no offers to the framework until `revive`."""
        self._call(lib.cluster_allocator_suppress, framework)

    def revive(self, framework: str) -> None:
        """Makes offers again, and drops the framework's filters."""
        self._call(lib.cluster_allocator_revive, framework)

    def set_offer_size(self, framework: str, *, least: str = "", most: str = "") -> None:
        """Bounds the framework's offers. With `most`, it gets the next part of an agent only after
        `recover` was called for the last one, even if nothing is left of it."""
        self._call(lib.cluster_allocator_set_offer_size, framework, least, most)

    def allocate(self, now: float | None = None) -> list[Allocation]:
        """Returns the offers that are due. They count as used until they are recovered."""
        return self._allocations(lib.cluster_allocator_allocate, _milliseconds(time.monotonic() if now is None else now))

    def deadline(self) -> float | None:
        """Returns when the next filter ends. Call `allocate` then."""
        at: int = self._read("int64_t", lib.cluster_allocator_deadline)
        return None if at == _NEVER else at / 1000

    def claim(self, framework: str, agent: str, resources: str, *, role: str = "", evictable: bool = False,
              dry_run: bool = False) -> ClaimRefusal | None:
        """Takes resources without an offer and returns None, or says why not. `role` defaults to the
        framework's. Evictable tasks may use what other roles are guaranteed."""
        arguments = Arguments()
        claim = _claim(arguments, framework, agent, resources, role, evictable)
        is_of_agent = ffi.new("int32_t*")
        with self._lock:
            code = lib.cluster_allocator_claim(self._handle, claim, dry_run, is_of_agent)
        if code == lib.CLUSTER_E_INSUFFICIENT:
            return ClaimRefusal(text(lib.cluster_error_text()), bool(is_of_agent[0]))
        check(code)
        return None

    def charge(self, framework: str, agent: str, resources: str, *, role: str = "", evictable: bool = False) -> None:
        """Records resources that a framework already holds."""
        arguments = Arguments()
        self._call(lib.cluster_allocator_charge, _claim(arguments, framework, agent, resources, role, evictable))

    def recover(self, framework: str, agent: str, resources: str, *, role: str = "", evictable: bool = False,
                refuse_until: float = 0) -> None:
        """Returns resources, which are not offered to this framework before `refuse_until`."""
        arguments = Arguments()
        self._call(lib.cluster_allocator_recover, _claim(arguments, framework, agent, resources, role, evictable),
                   _milliseconds(refuse_until))

    def take_changed_rooms(self) -> dict[str, Resources]:
        """Returns what is free on the agents where that has changed since the last call."""
        return {row.agent: row.resources for row in self._allocations(lib.cluster_allocator_take_changed_rooms)}

    def is_guaranteed(self, role: str, more: str, against: str) -> bool:
        """Returns whether `more` is within an unused guarantee that does not also cover `against`."""
        return bool(self._read("int32_t", lib.cluster_allocator_is_guaranteed, role, more, against))

    def can_spare(self, role: str, less: str, to: str) -> bool:
        """Returns whether `role` keeps its guarantee if it gives up `less` for the role `to`."""
        return bool(self._read("int32_t", lib.cluster_allocator_can_spare, role, less, to))

    def goes_before(self, role: str, other: str) -> bool:
        """Returns whether `role` gets resources first, by their shares."""
        return bool(self._read("int32_t", lib.cluster_allocator_goes_before, role, other))

    def explain(self, framework: str) -> str:
        """Says why the last `allocate` offered nothing to the framework."""
        return self._text(lib.cluster_allocator_explain, framework)

    def available(self, agent: str) -> Resources:
        """Returns what is neither offered nor in use."""
        return Resources(self._text(lib.cluster_allocator_available, agent))

    def allocated(self, framework: str) -> Resources:
        """Returns what the framework holds on all agents."""
        return Resources(self._text(lib.cluster_allocator_allocated, framework))

    def dominant_share(self, framework: str) -> float:
        return float(self._read("double", lib.cluster_allocator_dominant_share, framework))

    def role_uses(self) -> list[RoleUse]:
        """Returns the roles that use something, or have a weight or a quota."""
        with self._lock:
            return [RoleUse(text(row.role), Resources(text(row.used)), row.share)
                    for row in self._rows("cluster_role_use", lib.cluster_allocator_role_uses)]

    def metrics(self) -> str:
        """Returns the metrics in Prometheus' text format."""
        return self._text(lib.cluster_allocator_metrics)

    def _call(self, function: Callable[..., int], *given: Any) -> None:
        with self._lock:
            check(function(self._handle, *(c_string(one) if isinstance(one, str) else one for one in given)))

    def _read(self, kind: str, function: Callable[..., int], *given: Any) -> Any:
        out = ffi.new(kind + "*")
        self._call(function, *given, out)
        return out[0]

    def _text(self, function: Callable[..., int], *given: Any) -> str:
        with self._lock:
            return text(self._read("char*", function, *given))

    def _rows(self, kind: str, function: Callable[..., int], *given: Any) -> list[Any]:
        rows = self._read("cluster_rows", function, *given)
        return [ffi.cast(kind + "*", ffi.cast("char*", rows.items) + i * rows.item_size) for i in range(rows.item_count)]

    def _allocations(self, function: Callable[..., int], *given: Any) -> list[Allocation]:
        with self._lock:
            return [Allocation(text(row.framework), text(row.agent), Resources(text(row.resources)))
                    for row in self._rows("cluster_allocation", function, *given)]


def _milliseconds(seconds: float) -> int:
    return round(min(seconds * 1000, _NEVER))


def _claim(arguments: Arguments, framework: str, agent: str, resources: str, role: str, evictable: bool) -> Any:
    claim = arguments.struct("cluster_claim")
    claim.framework, claim.agent, claim.resources, claim.role = map(arguments.chars, (framework, agent, resources, role))
    claim.is_evictable = evictable
    return claim


show_fields(globals())
