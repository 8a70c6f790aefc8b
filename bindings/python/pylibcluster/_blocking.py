"""Blocking calls for programs without an event loop: the loop runs on a thread of its own."""
from __future__ import annotations

from pylibcluster._loop_thread import LoopThread
from pylibcluster._runtime import Runtime


class Blocking(LoopThread):
    """Runs an event loop on a thread of its own.

        with cluster.Blocking() as run:
            runtime = run(cluster.Runtime)
            node = run(cluster.Node.open, runtime, "data", peers="a:7400,b:7400,c:7400")
            run(node.registry.put, "key", b"value")
            for key in run.each(node.registry.scan("k")):
                print(key)

    `run(f, ...)` calls `f` in the loop and waits for its result. Any thread may call it. Leaving
    the `with` block closes what was opened. Handlers of shared work and of calls may be plain
    functions: `run(work.provide, "kind", f)`, `run(work.serve, "name", f)`. Ctrl-C cancels the call
    that waits. In a forked child, calls raise `Closed`. `SyncClient` gives a `Client` methods that block.
    """

    def _adopt(self, result: object) -> None:
        if isinstance(result, Runtime):
            self._closers.append(result.close)
