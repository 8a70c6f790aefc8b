"""`Blocking` and `SyncClient` with signals, forks and the end of the process."""
import asyncio
import concurrent.futures
import subprocess
import sys
import textwrap
import threading

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, free_port

START = """
import asyncio, atexit, os, signal, sys, threading, pytest
import pylibcluster as cluster
run = cluster.Blocking()
node = run(cluster.Node.open, run(cluster.Runtime, insecure=True), sys.argv[1], founders=1, listen=sys.argv[2])
client = cluster.SyncClient(run, run(node.client))
job = client.job_api.submit(cluster.JobSpec.parse("shell = 'true'"))
"""


@pytest.fixture
def program(tmp_path):
    def run_program(text):
        done = subprocess.run([sys.executable, "-W", "ignore::DeprecationWarning", "-c", START + textwrap.dedent(text),
                               tmp_path / "node", f"127.0.0.1:{free_port()}"],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        assert (done.returncode, done.stderr) == (0, "")
        return done.stdout

    return run_program


def test_a_forked_child_gets_an_error_and_can_exit(program):
    program("""
        with run, client:
            if os.fork() == 0:
                pytest.raises(cluster.Closed, client.job_api.list).match("fork")
                sys.exit(7)
            assert os.waitstatus_to_exitcode(os.wait()[1]) == 7
            assert client.job_api.list()
    """)


def test_ctrl_c_cancels_a_call_and_leaves_a_stream_readable(program):
    assert program("""
        async def interrupted(call):
            asyncio.get_running_loop().call_soon(signal.pthread_kill, threading.main_thread().ident, signal.SIGINT)
            try:
                while True:
                    await call()
            except asyncio.CancelledError:
                print("cancelled")
                raise

        signal.signal(signal.SIGINT, signal.default_int_handler)
        with run:
            states = run(node.client).job_api.watch(job.id)
            for call in lambda: node.client().job_api.wait(job), states.__anext__:
                pytest.raises(KeyboardInterrupt, run, interrupted, call)
            client.job_api.stop(job.id)
            print(list(run.each(states))[-1].state, list(client.job_api.watch(job.id))[-1].state)
    """).split() == ["cancelled", "cancelled", "stopped", "stopped"]


def test_atexit_can_call_and_close(program):
    assert program("""
        atexit.register(run.close)
        atexit.register(lambda: print(len(client.job_api.list())))
    """) == "1\n"


def test_no_caller_waits_for_a_loop_that_cannot_serve_it():
    started = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, cluster.Blocking() as run:
        pytest.raises(cluster.ClusterError, run, run, int).match("would deadlock")
        pytest.raises(SystemExit, run, sys.exit)
        waiting = pool.submit(run, lambda: started.set() or asyncio.Event().wait())
        assert started.wait(PATIENCE)
    assert isinstance(waiting.exception(), cluster.Closed)
    pytest.raises(cluster.Closed, run, int)
