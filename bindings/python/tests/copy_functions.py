"""Functions and actors for test_functions.py. As a program, it is a copy that works until its input ends."""
import asyncio
import concurrent.futures
import os
import pathlib
import re
import sys
import time

import pylibcluster as cluster
from cluster_functions import Odd, wait_for

model = None


def load_model(value):
    global model
    model = value


def use_model():
    return model


def fibonacci(n):
    if n < 2:
        return n
    call = cluster.current_call()
    return sum(one.result() for one in [call.submit(fibonacci, n - 1), call.submit(fibonacci, n - 2)])


def wait_in_every_way(executor):
    waited = concurrent.futures.wait([executor.submit(abs, -1)]).done.pop().result()
    completed = next(concurrent.futures.as_completed([executor.submit(abs, -2)])).result()
    polled = executor.submit(abs, -3)
    while not polled.done():
        time.sleep(0.01)  # poll
    return executor.submit(sum, [waited, completed, polled, *executor.map(abs, [-4]), executor.submit(abs, -5)])


async def awaits():
    return sum(await asyncio.gather(*(cluster.current_call().submit(abs, -n) for n in range(4))))


def nest_large(size):
    call = cluster.current_call()
    made = call.submit(bytes, size)
    return call.submit(len, made).result(), len(made.result()), call.submit(len, call.put(bytes(size))).result()


def catch_child(function, *arguments, **options):
    return type(cluster.current_call().options(**options).submit(function, *arguments).exception()).__name__


def tell_and_wait(begun, end):
    pathlib.Path(begun + ".new").write_text(str(os.getpid()))
    os.rename(begun + ".new", begun)
    try:
        return wait_for(end)
    finally:
        pathlib.Path(begun + ".left").touch()


def start_child(*arguments):
    return cluster.current_call().submit(tell_and_wait, *arguments).result()


def hog(begun):
    pathlib.Path(begun).write_text(str(os.getpid()))
    return re.match("(a*)*b", "a" * 99)


def count_and_die(file):
    with open(file, "a") as counted:
        counted.write("x")
    os._exit(3)


class SlowToLoad:
    def __reduce__(self):
        return time.sleep, (1.2,)


def fail_twice():
    raise ExceptionGroup("both", [Odd(3, 7), KeyError(1)])


def report(end):
    cluster.current_call().progress(0.25)
    return wait_for(end)


def scale(array):
    array *= 2
    return float(array.sum())


def note_copy(file, argument, function=bytes):
    """Writes the id of this copy's process, which is the worker's grandparent."""
    file.write_text(pathlib.Path(f"/proc/{os.getppid()}/stat").read_text().rpartition(") ")[2].split()[1])
    return function(argument)


class Account:
    def __init__(self):
        self.balance = 0

    def deposit(self, amount):
        self.balance += amount
        if amount < 0:
            raise ValueError("negative")
        return self.balance

    def die(self):
        self.balance += 1000
        os._exit(1)

    def wait(self, begun, end):
        return tell_and_wait(begun, end)

    def ask(self, account):
        return account.deposit(0).result()


def deposit_twice(accounts, name):
    return [accounts[name].deposit(1) for _ in range(2)][1].result()


if __name__ == "__main__":
    import copy_functions
    with cluster.Functions(sys.argv[1], listen=sys.argv[2], peers=sys.argv[3], slots=1) as functions:
        functions.actors(copy_functions.Account)
        sys.stdin.read()
