"""Functions that run on the copies of a program."""
import asyncio
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import pty
import re
import signal
import subprocess
import sys
import time

import pytest

import copy_functions as f
import pylibcluster as cluster
from cluster_functions import Odd, double, fail, scale, wait_for
from conftest import PATIENCE, free_port

SECRET = cluster.make_secret()
WITH_PACKAGES = os.pathsep.join([os.environ["PYTHONPATH"], os.environ["CLUSTER_TEST_PACKAGES"], os.path.dirname(__file__)])


def alone():
    address = f"127.0.0.1:{free_port()}"
    return {"listen": address, "peers": address, "secret": SECRET}


def open_alone(folder, **options):
    return cluster.Functions(folder / "node", **alone(), **options)


def metric(functions, name):
    return float(re.search(rf"^cluster_functions_{name} (.*)", functions.metrics(), re.MULTILINE)[1])


def until(holds):
    end = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < end
        time.sleep(0.01)  # poll


def is_running(process):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{process}/stat").read_text().rpartition(") ")[2][0] != "Z"
    return False


def run_script(folder, text, **more):
    (folder / "program.py").write_text(text.replace("OPEN", f'Functions("node", **{alone()}, slots=2'))
    return subprocess.run([sys.executable, "program.py"], cwd=folder, text=True, timeout=PATIENCE,
                          env={**os.environ, "PYTHONPATH": WITH_PACKAGES},
                          **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **more})


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One copy with one slot."""
    with open_alone(tmp_path_factory.mktemp("one"), slots=1, resources="gpus:1", initializer=f.load_model, initargs=[7]) as made:
        yield made


@pytest.fixture(scope="module")
def accounts(one):
    return one.actors(f.Account)


@pytest.fixture
def three(tmp_path):
    """This process, which only submits, and two other copies."""
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    with contextlib.ExitStack() as stack:
        others = [stack.enter_context(subprocess.Popen(
            [sys.executable, f.__file__, tmp_path / address, address, ",".join(addresses)], stdin=subprocess.PIPE,
            env={**os.environ, "CLUSTER_SECRET": SECRET})) for address in addresses[1:]]
        for other in others:
            stack.callback(other.kill)
        functions = cluster.Functions(tmp_path / "own", listen=addresses[0], peers=addresses, secret=SECRET, slots=0)
        stack.callback(functions.terminate_workers)
        functions.submit(abs, 1).result(PATIENCE)
        until(lambda: functions.progress().workers == 2)
        yield functions, {other.pid: other for other in others}


def test_it_is_an_executor_whose_calls_do_not_see_each_other(one):
    assert list(one.map(double, range(3000))) == [2 * x for x in range(3000)]
    assert list(one.map(functools.partial(scale, [1, 1, 1, 1]), [2] * 200, buffersize=7)) == [8] * 200
    futures = [one.submit(pow, 2, exp=x) for x in range(300)]
    assert concurrent.futures.wait(futures, PATIENCE).done == set(futures)
    assert one.submit(f.use_model).result(PATIENCE) == 7
    assert one.options(needs="gpus:1").submit(abs, -1).result(PATIENCE) == 1


def test_futures_are_arguments_and_pass_their_exceptions_on(one):
    parts = [one.submit(double, x) for x in range(4)]
    assert one.submit(dict, all=parts, first=parts[0]).result(PATIENCE) == {"all": [0, 2, 4, 6], "first": 0}
    assert one.submit(functools.partial(max, parts[3]), one.put(5)).result(PATIENCE) == 6
    with pytest.raises(Odd, match="3 is odd") as caught:
        one.submit(double, one.submit(fail, 3)).result(PATIENCE)
    assert re.search(r"In process \d+ of 127.0.0.1:\d+ on \S+:\n.*in fail\n", str(caught.value.__cause__), re.DOTALL)
    with pytest.raises(TypeError, match="a future can be a part of a call's arguments"):
        one.put(parts)


def test_calls_nest_in_one_slot_however_they_wait(one):
    assert one.submit(f.fibonacci, 6).result(PATIENCE) == 8
    assert one.submit(f.wait_in_every_way, one).result(PATIENCE) == 15
    assert one.submit(f.awaits).result(PATIENCE) == 6
    for size in (100_000, 3_000_000):
        assert one.submit(f.nest_large, size).result(PATIENCE) == (size,) * 3
    with pytest.raises(RuntimeError, match="not running a call"):
        cluster.current_call()


def test_a_parent_outlives_the_crash_and_the_time_limit_of_its_child(one, tmp_path):
    assert one.submit(f.catch_child, os._exit, 1, attempts=1).result(PATIENCE) == "WorkerFailed"
    assert one.submit(f.catch_child, wait_for, tmp_path / "never", time_limit=0.1).result(PATIENCE) == "TimedOut"


def test_a_crash_uses_only_the_attempts_of_its_own_call(one, tmp_path):
    with pytest.raises(cluster.WorkerFailed, match="count_and_die.*exited with code 3"):
        one.options(attempts=2).submit(f.count_and_die, tmp_path / "count").result(PATIENCE)
    assert (tmp_path / "count").read_text() == "xx"
    list(one.map(eval, ["1"] * 100))  # Now they travel together.
    futures = [one.options(attempts=2).submit(eval, "__import__('os')._exit(1)" if i == 50 else str(i)) for i in range(100)]
    assert isinstance(futures.pop(50).exception(PATIENCE), cluster.WorkerFailed)
    assert [future.result(PATIENCE) for future in futures] == [*range(50), *range(51, 100)]


def test_cancel_spares_a_running_call_and_stop_ends_it_with_its_children(one, tmp_path):
    begun = tmp_path / "begun"
    parent = one.submit(f.start_child, str(begun), tmp_path / "never")
    wait_for(begun)
    waiting = one.submit(pathlib.Path.touch, tmp_path / "touched")
    dependent = one.submit(double, parent)
    assert (waiting.cancel(), parent.cancel(), parent.running()) == (True, False, True)
    assert parent.stop()
    wait_for(tmp_path / "begun.left")
    with pytest.raises(concurrent.futures.CancelledError):
        dependent.result(PATIENCE)
    assert one.submit(os.path.exists, tmp_path / "touched").result(PATIENCE) is False


def test_a_function_that_cannot_be_interrupted_is_killed(one, tmp_path):
    with pytest.raises(cluster.TimedOut, match="time limit"):
        one.options(time_limit=1).submit(f.hog, tmp_path / "begun").result(PATIENCE)
    until(lambda: not is_running((tmp_path / "begun").read_text()))
    assert one.submit(abs, -1).result(PATIENCE) == 1


def test_a_time_limit_does_not_count_the_loading_of_a_call(one):
    assert one.options(time_limit=1, timeout=None).submit(type, f.SlowToLoad()).result(PATIENCE) is type(None)


def test_a_group_arrives_with_exceptions_that_cannot_be_made_again(one):
    with pytest.raises(ExceptionGroup, match="both") as caught:
        one.submit(f.fail_twice).result(PATIENCE)
    assert [(type(member), str(member)) for member in caught.value.exceptions] == [(Odd, "3 is odd"), (KeyError, "1")]


def test_terminating_a_copy_with_actors_takes_no_timeout(tmp_path, caplog):
    functions = open_alone(tmp_path)
    functions.actors(f.Account)["ada"].deposit(functions.options(key="k").submit(abs, 1)).result(PATIENCE)
    functions.terminate_workers()
    assert caplog.text == ""


def test_progress_metrics_and_the_trace_show_a_call(one, tmp_path):
    seen, before = [], metric(one, "ran_total")
    one.submit(wait_for, tmp_path / "start")
    future = one.submit(f.report, tmp_path / "end")
    future.add_progress_callback(seen.append)
    (tmp_path / "start").touch()
    until(lambda: seen == [0.25])
    (tmp_path / "end").touch()
    future.result(PATIENCE)
    assert metric(one, "ran_total") == before + 2
    one.trace(tmp_path / "trace.json").result(PATIENCE)
    span, = (event for event in json.loads((tmp_path / "trace.json").read_text())["traceEvents"] if event["name"] == "report")
    assert (span["ph"], span["dur"] > 0, abs(span["ts"] / 1e6 - time.time()) < PATIENCE) == ("X", True, True)


def test_a_key_has_one_result_until_it_is_forgotten(one):
    first = one.options(key="draw/1").submit(os.urandom, 8).result(PATIENCE)
    assert one.options(key="draw/1").submit(os.urandom, 8).result(PATIENCE) == first
    assert one.submit(f.catch_child, os.urandom, 8, key="draw/1").result(PATIENCE) == "NoneType"
    with pytest.raises(cluster.AlreadyExists):
        one.options(key="draw/1").submit(os.urandom, 9).result(PATIENCE)
    assert list(one.options(key="draw").map(os.urandom, [7, 8]))[1] == first
    assert one.forget("draw/").result(PATIENCE) == 2
    assert list(one.options(key="order").submit(dict, b=1, a=2).result(PATIENCE)) == ["b", "a"]
    word = "".join(["a", "b"])
    assert [one.options(key="same").submit(max, word, other).result(PATIENCE) for other in (word, "ab")] == ["ab"] * 2


def test_a_saved_actor_has_each_effect_once(one, accounts):
    assert [future.result(PATIENCE) for future in [accounts["ada"].deposit(1) for _ in range(50)]] == [*range(1, 51)]
    assert isinstance(accounts["ada"].deposit(-10).exception(PATIENCE), ValueError)
    assert isinstance(accounts["ada"].die().exception(PATIENCE), cluster.WorkerFailed)
    assert one.submit(f.deposit_twice, accounts, "ada").result(PATIENCE) == 42
    assert accounts["bob"].ask(accounts["ada"]).result(PATIENCE) == 42
    assert "its own" in str(accounts["bob"].ask(accounts["bob"]).exception(PATIENCE))
    accounts.delete("ada")
    assert accounts["ada"].deposit(1).result(PATIENCE) == 1


def test_a_method_is_cancelled_only_before_it_is_sent(accounts, tmp_path):
    running = accounts["eve"].wait(str(tmp_path / "begun"), tmp_path / "end")
    wait_for(tmp_path / "begun")
    assert (running.stop(), accounts["eve"].deposit(5).stop()) == (False, True)
    (tmp_path / "end").touch()
    assert (accounts["eve"].deposit(1).result(PATIENCE), running.exception(PATIENCE)) == (1, None)


def test_the_queue_of_an_actor_does_not_keep_its_slot(one, accounts, tmp_path):
    accounts["max"].wait(str(tmp_path / "begun"), tmp_path / "go")
    wait_for(tmp_path / "begun")
    slow = accounts["max"].deposit(f.SlowToLoad())
    last = accounts["max"].wait(str(tmp_path / "last"), tmp_path / "end")
    (tmp_path / "go").touch()
    assert isinstance(slow.exception(PATIENCE), TypeError)  # It is answered while the last one waits.
    (tmp_path / "end").touch()
    last.result(PATIENCE)


def test_a_method_beyond_its_time_limit_has_no_effect(one, tmp_path):
    account = one.actors(f.Account, name="limited", time_limit=1)["ada"]
    account.deposit(1)
    assert "time limit" in str(account.wait(str(tmp_path / "begun"), tmp_path / "never").exception(PATIENCE))
    assert account.deposit(1).result(PATIENCE) == 2


def test_an_unsaved_actor_says_that_it_has_lost_its_state(one):
    account = one.actors(f.Account, name="unsaved", saved=False)["ada"]
    assert [account.deposit(2) for _ in range(3)][2].result(PATIENCE) == 6
    assert isinstance(account.die().exception(PATIENCE), cluster.WorkerFailed)
    assert account.deposit(2).result(PATIENCE) == 2


def test_large_values_spill_are_freed_and_outlive_the_executor_as_results(tmp_path):
    with open_alone(tmp_path, slots=2, memory_max=5 << 20) as functions:
        data = [os.urandom(size) for size in (100_000, 3 << 20, 3 << 20)]
        results = [functions.submit(double, functions.put(one)) for one in data]
        assert [future.result(PATIENCE) for future in results] == [one * 2 for one in data]
        assert metric(functions, "spilled_bytes") > 0
        del results
        until(lambda: metric(functions, "spilled_bytes") + metric(functions, "memory_bytes") == 0)
        late = functions.submit(bytes, 2 << 20)
    assert late.result() == bytes(2 << 20)
    with pytest.raises(RuntimeError, match="after shutdown"):
        functions.submit(abs, 1)


def test_a_worker_that_cannot_start_says_why(tmp_path):
    with open_alone(tmp_path, initializer=fail, initargs=[3]) as functions:
        problems = [future.exception(PATIENCE) for future in [functions.submit(abs, n) for n in range(100)]]
    assert all(isinstance(one, concurrent.futures.BrokenExecutor) and "3 is odd" in str(one) for one in problems)


def test_it_works_with_asyncio(tmp_path):
    async def main():
        async with (cluster.Runtime() as runtime,
                    cluster.Node.open(runtime, tmp_path / "node", **alone()) as node,
                    node.functions(slots=1) as functions):
            assert functions.submit(double, 1).result(PATIENCE) == 2  # It does not need the loop.
            assert await functions.submit(bytes, 2 << 20) == bytes(2 << 20)
            assert await asyncio.get_running_loop().run_in_executor(functions, bytes, 1 << 17) == bytes(1 << 17)
            assert await functions.options(key="k").submit(double, 2) == 4
            never = functions.submit(wait_for, tmp_path / "never")
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(never, 0.1)
            assert (never.cancelled(), len(await functions.work.members())) == (True, 1)
            last = functions.submit(double, 2)
        return last.result(0)

    assert asyncio.run(main()) == 4


def test_calls_and_values_of_a_killed_copy_come_from_another(three, tmp_path):
    functions, others = three
    large = functions.submit(f.note_copy, tmp_path / "holder", 2 << 20)
    concurrent.futures.wait([large], PATIENCE)
    holder = int((tmp_path / "holder").read_text())
    assert functions.actors(f.Account)["ada"].deposit(5).result(PATIENCE) == 5
    running = [functions.submit(f.tell_and_wait, str(tmp_path / name), tmp_path / "end") for name in "ab"]
    wait_for(tmp_path / "a")
    wait_for(tmp_path / "b")
    others[holder].kill()
    until(lambda: sum(is_running((tmp_path / name).read_text()) for name in "ab") == 1)
    (tmp_path / "end").touch()
    assert len({future.result(PATIENCE) for future in running}) == 1
    assert large.result(PATIENCE) == bytes(2 << 20)
    assert (metric(functions, "mapped_bytes_total") > 2 << 20, metric(functions, "fetched_bytes_total")) == (True, 0)


def test_a_future_never_has_two_values(three, tmp_path):
    functions, others = three
    drawn = functions.submit(f.note_copy, tmp_path / "holder", 2 << 20, os.urandom)
    functions.submit(f.note_copy, tmp_path / "reader", drawn, len).result(PATIENCE)
    assert (tmp_path / "reader").read_text() == (tmp_path / "holder").read_text()  # It runs near its data.
    holder = others[int((tmp_path / "holder").read_text())]
    holder.kill()
    holder.wait()
    assert isinstance(functions.submit(len, drawn).exception(PATIENCE), cluster.ResultLost)
    assert isinstance(drawn.exception(PATIENCE), cluster.ResultLost)


def test_a_random_step_that_nobody_has_seen_is_computed_again(three, tmp_path):
    functions, others = three
    copied = functions.submit(f.note_copy, tmp_path / "holder", functions.submit(os.urandom, 2 << 20))
    concurrent.futures.wait([copied], PATIENCE)
    holder = others[int((tmp_path / "holder").read_text())]
    holder.kill()
    holder.wait()
    assert (len(copied.result(PATIENCE)), metric(functions, "recomputed_total")) == (2 << 20, 2)


def test_a_copy_that_exits_finishes_its_calls(three, tmp_path):
    functions, others = three
    running = [functions.submit(f.tell_and_wait, str(tmp_path / name), tmp_path / "end") for name in "ab"]
    wait_for(tmp_path / "a")
    wait_for(tmp_path / "b")
    leaving = next(iter(others.values()))
    leaving.stdin.close()
    (tmp_path / "end").touch()
    assert (leaving.wait(PATIENCE), len({future.result(PATIENCE) for future in running})) == (0, 2)
    assert metric(functions, "retried_total") == 0


SCRIPT = """
import pathlib
import numpy
import model
from copy_functions import scale
from pylibcluster import Functions

factor = None

def prepare():
    global factor
    factor = 7

def own_factor():
    return factor

class Point:
    pass

def make():
    return Point()

if __name__ == "__main__":
    with OPEN, initializer=prepare) as functions:
        print(functions.submit(lambda: own_factor()).result(), end=" ")
        pathlib.Path("model.py").write_text("def text(): return 'edited'")
        factor = 3
        shared = functions.put(numpy.ones(1_000_000))
        made = functions.submit(numpy.ones, 1_000_000).result()
        made += 1
        print(set(functions.map(scale, [shared] * 9)), made.sum(), *functions.map(lambda x: x * factor, [1, 2]),
              functions.submit(lambda one: type(one) is Point, functions.submit(make)).result(),
              type(functions.submit(make).result()) is Point, functions.submit(model.text).result())
"""


def test_a_script_has_arrays_closures_classes_and_one_version_of_its_modules(tmp_path):
    (tmp_path / "model.py").write_text("def text(): return 'imported'")
    done = run_script(tmp_path, SCRIPT)
    assert (done.stdout, done.stderr) == ("7 {2000000.0} 2000000.0 3 6 True True imported\n", "")


def test_a_script_without_a_guard_is_told_so(tmp_path):
    done = run_script(tmp_path, "from pylibcluster import Functions\ndef f(): pass\nOPEN).submit(f).result()")
    assert (done.returncode, "if __name__ ==" in done.stderr) == (1, True)


def test_a_script_that_just_ends_finishes_its_calls(tmp_path):
    done = run_script(tmp_path, "import multiprocessing, os\nfrom pylibcluster import Functions\nif __name__ == '__main__':\n"
                                "    functions = OPEN)\n    items = multiprocessing.Manager().list()\n"
                                "    print(functions.submit(len, items).result())\n    functions.submit(os.mkdir, 'late')")
    assert (done.stdout, done.stderr, (tmp_path / "late").exists()) == ("0\n", "", True)


@pytest.mark.parametrize("ending", [signal.SIGKILL, signal.SIGINT])
def test_workers_end_with_their_program(tmp_path, ending):
    done = run_script(tmp_path, "import os, copy_functions as f\nfrom pylibcluster import Functions\nwith OPEN) as functions:\n"
                                "    future = functions.submit(f.hog, 'begun')\n    f.wait_for('begun')\n"
                                f"    os.kill(os.getpid(), {int(ending)})\n    future.result()")
    assert done.returncode == -ending
    until(lambda: not is_running((tmp_path / "begun").read_text() or "none"))


def test_a_terminal_shows_a_bar(tmp_path):
    own, theirs = pty.openpty()
    run_script(tmp_path, "from pylibcluster import Functions\nwith OPEN, progress=True) as f:\n    f.map(abs, range(9))", stderr=theirs)
    os.close(theirs)
    with open(own, "rb", 0) as shown:
        assert b"[" + b"#" * 30 + b"] 9/9 done" in shown.read(1 << 16)
