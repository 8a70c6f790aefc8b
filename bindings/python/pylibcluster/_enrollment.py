"""Certificates from the cluster's own CA, which renew themselves."""
from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from pylibcluster._connection import milliseconds
from pylibcluster._library import Arguments, c_string, check, ffi, lib, listed, text
from pylibcluster._options import show_fields


@dataclass(frozen=True, slots=True, kw_only=True)
class Enrollment:
    """How a node on a `Runtime()` gets its identity. Set one of `create`, `token`, `adopt` and
    `peers`. The directory keeps the identity, so later starts may pass the same options, or none."""
    create: bool = False  # Creates a CA and a cluster of one master that enforces permissions.
    #: Joins with a token from `authority_api.create_join_token`, which decides whether the node is a member.
    token: str | None = field(default=None, repr=False)
    adopt: str | None = None  # Takes over the identity in this folder (cert.pem, key.pem, ca.pem).
    advertise: str | None = None  # Where the others reach this master. None: the node's `listen`.
    hosts: Sequence[str] = ()  # Further names and addresses for this master's HTTPS certificate.
    secrets_key_file: str | None = None  # For `create` and `adopt`: the secrets key to copy.
    certificate_lifetime: float | None = None  # For `create`, in seconds. None: 90 days.
    timeout: float | None = None  # For joining. None: 8 seconds, or 10 minutes with `peers`.
    #: Founds a cluster with those of these addresses that have the `secret`, or joins theirs: see `Node.open`.
    peers: str | Sequence[str] = ()
    secret: str | None = field(default=None, repr=False)  # None: the variable CLUSTER_SECRET.
    space: str = ""  # The namespace of the copies that only work, which a member must create.


def make_secret() -> str:
    """Returns a random secret for `Node.open` or `Runtime`. Give the same one to all copies."""
    out = ffi.new("char**")
    check(lib.cluster_make_secret(out))
    return text(ffi.gc(out[0], lib.cluster_text_free))


def enrollment_options(arguments: Arguments, enrollment: Enrollment) -> Any:
    options = arguments.struct("cluster_enrollment")
    options.create = int(enrollment.create)
    for name in "token", "adopt", "advertise", "secrets_key_file":
        setattr(options, name, arguments.chars(getattr(enrollment, name)))
    hosts = [enrollment.hosts] if isinstance(enrollment.hosts, str) else enrollment.hosts
    options.hosts, options.host_count = arguments.array("char*", len(hosts)), len(hosts)
    options.hosts[0:len(hosts)] = [arguments.chars(host) for host in hosts]
    options.certificate_lifetime_ms = milliseconds(enrollment.certificate_lifetime)
    options.timeout_ms = milliseconds(enrollment.timeout)
    options.peers = arguments.chars(listed(enrollment.peers))
    is_secret_missing = enrollment.peers and enrollment.secret is None
    options.secret = arguments.chars(os.environ.get("CLUSTER_SECRET") if is_secret_missing else enrollment.secret)
    arguments.fill(options.space, enrollment.space)
    return options


async def login(directory: str | os.PathLike[str], token: str | None = None) -> None:
    """Stores a user's credentials for `Runtime(credentials=directory)`, or brings them up to date.
    Call it at each start; only the first needs a `token` of the kind "user". Raises
    `PermissionDenied` if the token is not valid or the user is revoked."""
    arguments = Arguments()
    await asyncio.to_thread(lambda: check(lib.cluster_login(c_string(directory), arguments.chars(token))))


show_fields(globals())
