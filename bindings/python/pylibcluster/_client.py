"""Manages a cluster: services, jobs, logs, and whatever else the command line does."""
from __future__ import annotations

from collections.abc import Sequence

from pylibcluster._calls import Calls
from pylibcluster._connection import Connection, milliseconds
from pylibcluster._errors import Closed
from pylibcluster._library import Arguments, check, ffi, lib, listed
from pylibcluster._runtime import Part, Runtime, opening


class Client(Calls, Part):
    """Comes from `node.client()`, or from `Client.connect` in a program that is no member.

        deployment = await client.service_api.deploy(cluster.JobSpec.parse(text))
        await client.service_api.wait(deployment)
        await client.service_api.scale("web", 5)

    Calls find the leader and continue after a failover. A change takes effect at most once.
    `timeout` limits a whole call, or each read of a stream, in seconds. Cancelling a task cancels
    its call, but a change may have been applied by then. `pylibcluster.api` has the records.
    """

    _connection: Connection

    @classmethod
    @opening
    async def connect(cls, runtime: Runtime, masters: str | Sequence[str] = (), *, socket: str | None = None,
                      token: str | None = None, timeout: float | None = None) -> Client:
        """Returns without waiting for the network. One address in `masters` is enough. `socket`
        replaces them: the directory of a node on this machine that runs as the same user. Without
        an access `token`, the runtime's certificate names the caller. `timeout` says how long each
        request waits for a leader; the default is 15 seconds. A runtime with `credentials` knows
        the masters itself. In a task with `identity = true`, `Client.connect(Runtime())` finds the
        masters, the token and the project."""
        if runtime._closing is not None:
            raise Closed("the runtime was closed", name="closed")
        arguments = Arguments()
        options = arguments.struct("cluster_client_options")
        options.masters, options.socket = arguments.chars(listed(masters)), arguments.chars(socket)
        options.token, options.timeout_ms = arguments.chars(token), milliseconds(timeout)
        out = ffi.new("cluster_client**")
        check(lib.cluster_client_connect(runtime._runtime, options, out))
        client = cls(Connection(runtime, out[0]))
        client._owns_connection = True
        return client
