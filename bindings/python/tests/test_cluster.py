"""Functions that run on a cluster. The cluster is one that `cluster up` starts."""
import asyncio
import concurrent.futures
import functools
import os
import pathlib
import random
import subprocess
import sys
import threading
import time

import pytest

import pylibcluster as cluster
from cluster_functions import (Block, Odd, bytes_read, cut_connection, die_once, double, fail, increment, refill, scale,
                               touch_and_compute, touch_and_wait, wait_for)
from conftest import PATIENCE, free_port, supervisor

EXAMPLES = pathlib.Path(__file__).parent.parent / "examples"
program = supervisor.resolve().parent / "cluster"


@pytest.fixture(scope="module")
def up(tmp_path_factory):
    """A cluster with room for four workers, which `Cluster()` finds."""
    if not program.exists():
        pytest.skip("the program `cluster` is not beside the supervisor")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CLUSTER_DIR", str(tmp_path_factory.mktemp("cluster")))
        subprocess.run([program, "up", "--masters", "1", "--agents", "2", "--agent-cpus", "2", "--agent-mem", "256",
                        "--http-port", str(free_port())], check=True, timeout=PATIENCE)
        yield
        subprocess.run([program, "down"], check=True, timeout=PATIENCE)


@pytest.fixture(scope="module")
def two(up):
    with cluster.Cluster(workers=2) as made:
        yield made


def test_results_come_in_order_and_futures_are_those_of_the_standard_library(two):
    assert list(two.map(double, range(2000))) == [2 * x for x in range(2000)]
    assert list(two.map(pow, [2, 3], [5, 2], chunksize=2)) == [32, 9]
    futures = [two.submit(double, x) for x in range(5)]
    assert {future.result() for future in concurrent.futures.as_completed(futures, PATIENCE)} == {0, 2, 4, 6, 8}
    end = time.monotonic() + PATIENCE
    while two.progress().workers < 2 and time.monotonic() < end:  # The first may have done all of it.
        time.sleep(0.05)  # poll
    progress = two.progress()
    assert (progress.done, progress.workers) == (progress.total, 2)


def test_a_call_does_not_see_what_others_changed_in_its_function(two):
    assert list(two.map(functools.partial(scale, [1, 1, 1, 1]), [2] * 200)) == [8] * 200
    draw = random.Random(1).random
    assert {two.submit(draw).result(PATIENCE) for _ in range(9)} == {random.Random(1).random()}


def test_exceptions_keep_their_class_and_tell_where_they_were_raised(two):
    with pytest.raises(Odd, match="3 is odd") as caught:
        two.submit(fail, 3).result(PATIENCE)
    assert caught.value.second == 7
    assert "in fail\n    raise Odd(x, 7)" in str(caught.value.__cause__)
    assert isinstance(two.submit(open, "/nothing").exception(PATIENCE), FileNotFoundError)
    assert "generator" in str(two.submit(eval, "(i for i in [])").exception(PATIENCE))
    with pytest.raises(TypeError, match="cannot pickle '_thread.lock'"):
        two.submit(double, threading.Lock()).result(PATIENCE)


def test_large_buffers_keep_the_contents_that_they_had_at_the_call(two):
    data = os.urandom(3 << 20)
    assert two.submit(double, data).result(PATIENCE) == data * 2
    block = Block(bytearray(data))
    sent = two.submit(list, [block, Block(data)])
    block.data[-4:] = b"late"
    found = [memoryview(one.data) for one in sent.result(PATIENCE)]
    assert [(one == data, one.readonly) for one in found] == [(True, False), (True, True)]
    assert [one.data[-1] for one in two.map(refill, range(4), chunksize=4)] == [0, 1, 2, 3]


def test_an_embedded_node_runs_functions_without_the_program(with_agent, monkeypatch):
    def use(masters):
        with cluster.Cluster(masters, insecure=True, workers=1, settings={"limits.nofile": 99}) as made:
            return made.submit(os.sysconf, "SC_OPEN_MAX").result(PATIENCE)

    async def body(_, node):
        monkeypatch.setenv("PATH", "")
        monkeypatch.delenv("CLUSTER_PROGRAM", raising=False)
        assert await asyncio.to_thread(use, node.masters()) == 99
        with pytest.raises(TypeError, match=r"write Cluster\(node.masters\(\)\)"):
            cluster.Cluster(node)

    with_agent(body)


def test_short_calls_do_not_wait_behind_a_long_one(two, tmp_path):
    list(two.map(wait_for, ["/"] * 100))  # They take no time, so that the next ones come in large batches.
    end = tmp_path / "end"
    futures = [two.submit(wait_for, str(end) if i == 5 else "/") for i in range(500)]
    done, waiting = concurrent.futures.wait(futures[:5] + futures[6:], PATIENCE)
    assert not waiting and not futures[5].done()
    end.touch()
    assert futures[5].result(PATIENCE) > 0


def test_what_has_not_begun_can_be_cancelled(two, tmp_path):
    end = tmp_path / "end"
    running = [two.submit(wait_for, str(end)) for _ in range(2)]
    last = two.submit(double, 1)
    with pytest.raises(TimeoutError):
        next(two.map(double, range(3), timeout=0.1))
    assert last.cancel() and not last.running()
    end.touch()
    assert len({future.result(PATIENCE) for future in running}) == 2
    assert concurrent.futures.wait([last], PATIENCE).done == {last}


def test_a_function_whose_worker_died_runs_again_a_few_times(two, tmp_path):
    others = two.map(double, range(200))
    assert two.submit(die_once, str(tmp_path / "died")).result(PATIENCE) == "survived"
    assert list(others) == [2 * x for x in range(200)]
    with pytest.raises(cluster.WorkerFailed, match="_exit.*all its attempts.*exited with code 5"):
        two.submit(os._exit, 5).result(PATIENCE)


def test_a_value_is_sent_once_and_an_initializer_runs_first(up):
    def read_by_worker():
        return made.submit(bytes_read).result(PATIENCE)

    with cluster.Cluster(workers=1, resources="mem:128", initializer=os.chdir, initargs=["/usr"]) as made:
        shared = made.put(Block(bytearray(8 << 20)))
        before = read_by_worker()
        assert list(made.map(increment, [shared] * 20)) == [1] * 20
        assert 8 << 20 < read_by_worker() - before < 9 << 20
        assert made.submit(os.path.join, made.submit(os.getcwd), "bin").result(PATIENCE) == "/usr/bin"
    with (cluster.Cluster(workers=1, initializer=fail, initargs=[3], output=False) as broken,
          pytest.raises(cluster.WorkerFailed, match="3 is odd")):
        broken.submit(abs, 1).result(PATIENCE)


def test_a_running_call_is_stopped_and_its_worker_replaced(up, tmp_path):
    with cluster.Cluster(workers=1, resources="mem:64") as made:
        for function in (touch_and_wait, touch_and_compute):
            running = made.submit(function, str(tmp_path / function.__name__))
            wait_for(tmp_path / function.__name__)
            assert (running.cancel(), running.stop()) == (False, True)
            assert made.submit(abs, -1).result(PATIENCE) == 1


def test_a_lost_connection_uses_no_attempt(up, tmp_path):
    with cluster.Cluster(workers=1, resources="mem:64", attempts=2) as made:
        assert made.submit(cut_connection, tmp_path / "cuts", 3).result(PATIENCE) == "xxx"


KILLED_SCRIPT = """
import os, signal
from cluster_functions import touch_and_compute, wait_for
from pylibcluster import Cluster
cluster = Cluster(workers=1, resources="mem:64", name="orphan")
cluster.submit(touch_and_compute, os.path.abspath("begun"))
wait_for("begun")
os.kill(os.getpid(), signal.SIGKILL)
"""


def test_workers_end_with_the_connection_of_a_killed_program(up, tmp_path):
    path = f"{os.path.dirname(__file__)}:{os.environ['PYTHONPATH']}"
    assert run_script(tmp_path, KILLED_SCRIPT, env={**os.environ, "PYTHONPATH": path}).returncode == -9
    subprocess.run([program, "wait", "orphan"], check=True, timeout=PATIENCE / 2)


SCRIPT = """
import os, sys
from pylibcluster import Cluster
from helper.words import greet
from installed_one import NAME

class Greeting:
    def __init__(self, text):
        self.text = text

def run(name):
    print("greets", name, flush=True)
    return Greeting(greet(name, NAME, os.environ["MARK"], open("data/mark").read()))

if __name__ == "__main__":
    with Cluster(workers=1, environment={"MARK": "!"}, files=["data"], modules=["installed_one"],
                 resources="mem:64", name="greeter") as cluster:
        found = cluster.submit(run, "you").result()
        print(type(found) is Greeting, found.text)
"""


def run_script(folder, text, **more):
    script = folder / "program.py"
    script.write_text(text)
    return subprocess.run([sys.executable, script], cwd=folder, capture_output=True, text=True, timeout=PATIENCE, **more)


DATA_SCRIPT = """
import importlib.resources, os, pathlib, pkgutil
from pylibcluster import Cluster

def run():
    import shop.sub.prices
    beside = pathlib.Path(shop.sub.prices.__file__).with_name("list.txt")
    return [open("data/x.csv").read(), open("x.csv").read(), beside.read_text(), beside.is_relative_to(os.getcwd()),
            importlib.resources.files("shop").joinpath("sub/list.txt").read_text(),
            pkgutil.get_data("shop", "sub/list.txt").decode()]

if __name__ == "__main__":
    with Cluster(workers=1, files=["data/x.csv"], resources="mem:64") as cluster:
        print(*cluster.submit(run).result())
"""


def test_workers_get_relative_paths_and_the_data_of_packages(up, tmp_path):
    for name, text in {"data/x.csv": "x", "shop/__init__.py": "", "shop/sub/prices.py": "", "shop/sub/list.txt": "7"}.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).parent.chmod(0o777)  # Workers do not trust it, so they act as on another machine.
        (tmp_path / name).write_text(text)
    done = run_script(tmp_path, DATA_SCRIPT)
    assert (done.stdout, done.stderr) == ("x x 7 True 7 7\n", "")


def test_workers_get_the_modules_files_and_variables_of_a_script(up, tmp_path):
    for name, text in {"helper/words.py": "def greet(*words): return ' '.join(words)", "data/mark": "?",
                       "site-packages/installed_one.py": "NAME = 'and me'"}.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    path = f"{tmp_path / 'site-packages'}:{os.environ['PYTHONPATH']}"
    done = run_script(tmp_path, SCRIPT, env={**os.environ, "PYTHONPATH": path})
    assert (sorted(done.stdout.splitlines()), done.stderr) == (["True you and me ! ?", "greets you"], "")
    logs = subprocess.run([program, "logs", "greeter"], capture_output=True, text=True, timeout=PATIENCE)
    assert logs.stdout.endswith("greets you\n")


EDITING_SCRIPT = """
import os, pathlib, sys
import model
from pylibcluster import Cluster

def later(mark):
    import imported_later
    if not os.path.exists(mark):  # The next worker asks for both modules again.
        pathlib.Path(mark).touch()
        pathlib.Path(mark).with_name("imported_later.py").write_text("TEXT = 'edited'")
        os._exit(3)
    return imported_later.TEXT

if __name__ == "__main__":
    with Cluster(workers=1) as cluster:
        pathlib.Path("model.py").write_text("def text(): return 'edited'")
        print(cluster.submit(model.text).result(), cluster.submit(later, os.path.abspath("mark")).result())
"""


def test_workers_run_one_version_of_a_module_that_is_saved_meanwhile(up, tmp_path):
    (tmp_path / "model.py").write_text("def text(): return 'imported'")
    (tmp_path / "imported_later.py").write_text("TEXT = 'first'")
    assert run_script(tmp_path, EDITING_SCRIPT).stdout == "imported first\n"


FORKING_SCRIPT = """
import functools, os, sys
from pylibcluster import Closed, Cluster

@functools.cache
def fibonacci(n):
    return n if n < 2 else fibonacci(n - 1) + fibonacci(n - 2)

def forks(ends):
    if child := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    return ends(7)

if __name__ == "__main__":
    with Cluster(workers=1) as cluster:
        print(cluster.submit(fibonacci, 80).result(), *cluster.map(forks, [sys.exit, abs]), flush=True)
        if os.fork() == 0:
            try:
                cluster.submit(abs, 1)
            except Closed:
                sys.exit(5)
        print(os.waitstatus_to_exitcode(os.wait()[1]), cluster.submit(abs, -1).result())
"""


def test_a_cached_function_runs_and_forked_children_take_no_part(up, tmp_path):
    done = run_script(tmp_path, FORKING_SCRIPT)
    assert done.stdout == "23416728348467685 7 0\n5 1\n", done.stderr


def test_a_script_that_workers_cannot_import_is_told_so(up, tmp_path):
    text = "from pylibcluster import Cluster\ndef f(x): return x\nprint(Cluster(workers=1).submit(f, 1).result())"
    done = run_script(tmp_path, text)
    has_cloudpickle = subprocess.run([sys.executable, "-c", "import cloudpickle"], capture_output=True).returncode == 0
    assert done.stdout == "1\n" if has_cloudpickle else "if __name__ ==" in done.stderr


def test_the_example_estimates_pi(up):
    done = subprocess.run([sys.executable, EXAMPLES / "pi.py", "10"], capture_output=True, text=True, timeout=PATIENCE)
    assert (done.stdout, done.stderr) == ("pi is about 3.1424\n", "")


def test_a_cluster_that_cannot_run_functions_says_why(up, tmp_path, monkeypatch):
    with pytest.raises(TypeError, match='did you mean "workers"'):
        cluster.Cluster(worker=2)
    with pytest.raises(TypeError, match="workers=2"):
        cluster.Cluster(2)
    with pytest.raises(cluster.InvalidArgument, match="is not like"):
        cluster.Cluster(resources="mem:2GB").submit(double, 1)
    with cluster.Cluster(python="/no/python") as lost, pytest.raises(cluster.WorkerFailed, match="no /no/python"):
        lost.submit(double, 1).result(PATIENCE)
    with (cluster.Cluster(settings={"imgae": "x"}) as lost,
          pytest.raises(cluster.WorkerFailed, match="did you mean 'image'")):
        lost.submit(double, 1).result(PATIENCE)
    monkeypatch.setenv("CLUSTER_DIR", str(tmp_path))
    with pytest.raises(cluster.ClusterError, match="no cluster found"):
        cluster.Cluster().submit(double, 1)


def test_an_interrupt_ends_functions_and_workers(up, tmp_path):
    begun = tmp_path / "begun"

    def interrupted():
        with cluster.Cluster(workers=1, resources="mem:64", name="interrupted") as made:
            running = made.submit(touch_and_wait, str(begun))
            waiting = made.submit(double, 1)
            wait_for(begun)
            raised.extend([running, waiting])
            raise KeyboardInterrupt

    raised = []
    with pytest.raises(KeyboardInterrupt):
        interrupted()
    assert isinstance(raised[0].exception(), cluster.Cancelled)
    assert raised[1].cancelled()
    jobs = subprocess.run([program, "jobs"], capture_output=True, text=True, timeout=PATIENCE).stdout
    assert [line for line in jobs.splitlines() if "interrupted" in line and "stopped" in line]
