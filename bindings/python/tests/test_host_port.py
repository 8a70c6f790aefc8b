"""Runtimes whose host accepts and dials the connections."""
import asyncio
import socket
import ssl
import threading

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, reported_failures


def never(request):
    raise ConnectionRefusedError()


def is_hung_up(ours):
    with ours:
        ours.settimeout(PATIENCE)
        return ours.recv(1) == b""


@pytest.mark.parametrize("is_async", [False, True])
def test_a_client_reaches_a_log_on_the_port_of_its_host(alone, is_async):
    failures = [ConnectionRefusedError(), KeyError("a bug")]

    def dial(request):
        if failures:
            raise failures.pop()
        return cluster.HostConnection(socket.create_connection((request.host, request.port)), peer=1)

    async def dial_async(request):
        return dial(request)

    async def body(listener):
        loop, reported = asyncio.get_running_loop(), reported_failures()
        address = alone["members"][1] = "127.0.0.1:%d" % listener.getsockname()[1]
        async with (cluster.Runtime(insecure=True, dial=never) as server,
                    cluster.Runtime(insecure=True, dial=dial_async if is_async else dial) as runtime):
            await cluster.Log.open(server, **alone, serve_clients=True)
            client = await cluster.LogClient.open(runtime, address, cluster=7)
            accepted, _ = await loop.sock_accept(listener)
            server.accept(cluster.HostConnection(accepted, await loop.sock_recv(accepted, 3), "client"), address)
            assert accepted.fileno() == -1
            assert await client.append(b"x", timeout=PATIENCE) > 0
        assert [type(one) for one in reported] == [KeyError]

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        asyncio.run(asyncio.wait_for(body(listener), PATIENCE))


def test_a_refused_socket_is_closed():
    def refused(runtime, error, wrap=lambda plain: plain, **named):
        ours, theirs = socket.socketpair()
        connection = cluster.HostConnection(wrap(theirs), **named)
        with pytest.raises(error):
            runtime.accept(connection)
        assert is_hung_up(ours)

    async def body():
        async with cluster.Runtime(insecure=True, dial=never) as runtime:
            refused(runtime, cluster.NotFound)
            refused(runtime, cluster.InvalidArgument, peer=0)
            refused(runtime, TypeError, peer=True)
            refused(runtime, TypeError, lambda plain: ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).wrap_socket(
                plain, server_side=True, do_handshake_on_connect=False))
        refused(runtime, cluster.Closed)

    asyncio.run(body())


def test_a_dial_that_hangs_does_not_delay_the_end_and_its_socket_is_closed(alone):
    ours, theirs = socket.socketpair()
    begun, released = threading.Event(), threading.Event()

    def dial(request):
        begun.set()
        released.wait()
        return cluster.HostConnection(theirs)

    async def body():
        async with cluster.Runtime(insecure=True, dial=dial, dial_timeout=600) as runtime:
            await cluster.LogClient.open(runtime, alone["members"][1], cluster=7)
            assert await asyncio.to_thread(begun.wait, PATIENCE)

    asyncio.run(body())
    released.set()
    assert is_hung_up(ours)
