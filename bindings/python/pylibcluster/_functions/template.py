"""The process from which local workers are forked. It has imported this package, which takes longer than most calls,
and nothing of the program."""
from __future__ import annotations

import contextlib
import fcntl
import gc
import os
import signal
import socket

from pylibcluster._functions.worker import serve


def fork_workers(descriptor: int) -> int:
    """Each request has a worker's connection and its lifeline. The kernel kills the worker's process group when the
    other end of that shuts, and this process writes the exit code to it. Returns an exit code, also in each worker."""
    requests = socket.socket(fileno=descriptor)
    lifelines: dict[int, int] = {}

    def reap(*_: object) -> None:
        while lifelines and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            lifeline = lifelines.pop(ended[0])
            with contextlib.suppress(OSError):
                os.killpg(ended[0], signal.SIGKILL)
            with contextlib.suppress(OSError):
                os.write(lifeline, b"%d" % os.waitstatus_to_exitcode(ended[1]))
            os.close(lifeline)

    signal.signal(signal.SIGCHLD, reap)
    gc.freeze()  # The collector would copy the shared pages.
    while files := socket.recv_fds(requests, 1, 2)[1]:
        connection, lifeline = files
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        if child := os.fork():
            lifelines[child] = lifeline
            os.close(connection)
        else:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
        if not child:
            requests.close()
            for other in lifelines.values():
                os.close(other)
            return _become_worker(connection, lifeline)
    return 0


def _become_worker(connection: int, lifeline: int) -> int:
    os.setsid()
    for file in (connection, lifeline):
        os.set_inheritable(file, False)
    fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
    return serve(connection, connection)
