"""Runs CPython's tests of `ProcessPoolExecutor` on one of our executors: executor_session.py [TEST]

EXECUTOR is "Functions" or "Cluster". Without an argument it prints the names of the tests.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import importlib
import os
import pathlib
import re
import socket
import sys
import tempfile
import time
import types
import unittest
import unittest.mock
from typing import Any

import pylibcluster

MODULES = ("process_pool", "wait", "as_completed", "shutdown", "init", "deadlock")
PREFIX = "ProcessPoolSpawn"  # CPython has each class once for each start method. This one is nearest to ours.


class Internals:
    """Some tests of public behaviour also wait for the pool's private parts. They find nothing to wait for."""

    _processes: dict[int, object] = {}
    _executor_manager_thread = types.SimpleNamespace(join=lambda: None)
    _call_queue = types.SimpleNamespace(join_thread=lambda: None)
    _broken = True

    def kill_workers(self) -> None:
        """A test module reads this method's name when it is imported."""
        getattr(super(), "kill_workers")()


class Functions(Internals, pylibcluster.Functions):
    def __init__(self, max_workers: int, mp_context: object = None, **options: Any) -> None:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            address = f"127.0.0.1:{probe.getsockname()[1]}"
        super().__init__(tempfile.mkdtemp(), listen=address, peers=address, slots=max_workers, **options)


class Cluster(Internals, pylibcluster.Cluster):
    def __init__(self, max_workers: int, mp_context: object = None, **options: Any) -> None:
        super().__init__(workers=max_workers, **options)


class FileEvent:
    """Replaces the event of a `multiprocessing` manager, which workers of a cluster cannot use."""

    def __init__(self) -> None:
        self.path = pathlib.Path(tempfile.mkdtemp(), "is-set")

    def set(self) -> None:
        self.path.touch()

    def wait(self) -> bool:
        while not self.path.exists():
            time.sleep(0.01)
        return True


def substitute() -> None:
    ours = {"Functions": Functions, "Cluster": Cluster}[os.environ["EXECUTOR"]]
    setattr(concurrent.futures, "ProcessPoolExecutor", type("ProcessPoolExecutor", (ours,), {}))


def run_program(option: str, program: str) -> tuple[int, bytes, bytes]:
    """Gives our executor to a test's program, and drops the worker's number that `Cluster` puts before each line."""
    helper = importlib.import_module("test.support.script_helper")
    # Only with a variable does the helper pass the environment on.
    code, output, errors = helper.assert_python_ok(
        option, f"import executor_session; executor_session.substitute()\n{program}", EXECUTOR=os.environ["EXECUTOR"])
    return code, re.sub(rb"(?m)^\[\d+\] ", b"", output), errors


def adapt(modules: dict[str, Any]) -> None:
    """Changes the fixtures that need a child of `multiprocessing`, but no test."""
    util: Any = importlib.import_module("test.test_concurrent_futures.util")
    set_up = util.ExecutorMixin.setUp

    def set_up_without_manager(case: Any) -> None:
        with unittest.mock.patch.object(case.get_context(), "Manager"):
            set_up(case)

    util.ExecutorMixin.setUp = set_up_without_manager
    util.ProcessPoolSpawnMixin.create_event = lambda _: FileEvent()
    # The failing initializer would log to a queue that only such a child can inherit.
    failing = modules["init"].FailingInitializerMixin
    failing.executor_kwargs = {"initializer": modules["init"].init_fail}
    del failing.setUp
    failing._assert_logged = lambda *_: contextlib.nullcontext()
    modules["shutdown"].assert_python_ok = run_program


def load_tests() -> dict[str, unittest.TestCase]:
    substitute()
    modules = {name: importlib.import_module(f"test.test_concurrent_futures.test_{name}") for name in MODULES}
    adapt(modules)
    return {f"{name.removeprefix(PREFIX).removesuffix('Test')}.{method}": case(method)
            for module in modules.values() for name, case in vars(module).items()
            if name.startswith(PREFIX) and name.endswith("Test")
            for method in unittest.defaultTestLoader.getTestCaseNames(case)}


def main() -> int:
    tests = load_tests()
    if len(sys.argv) == 1:
        print("\n".join(tests))
        return 0
    result = unittest.TextTestRunner(verbosity=2).run(tests[sys.argv[1]])
    return 77 if result.skipped else int(not result.wasSuccessful())


if __name__ == "__main__":
    sys.exit(main())
