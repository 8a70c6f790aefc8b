"""Functions that test_cluster.py runs on a cluster."""
import contextlib
import os
import pathlib
import pickle
import time


class Odd(Exception):
    def __init__(self, first, second):
        super().__init__(f"{first} is odd")
        self.second = second


def double(x):
    print("doubles", x)
    return 2 * x


def scale(weights, factor):
    weights[:] = [one * factor for one in weights]
    return sum(weights)


def fail(x):
    raise Odd(x, 7)


def wait_for(path):
    while not pathlib.Path(path).exists():
        time.sleep(0.01)  # Polls.
    return os.getpid()


def die_once(path):
    if not os.path.exists(path):
        pathlib.Path(path).touch()
        os._exit(3)
    return "survived"


def touch_and_wait(path):
    pathlib.Path(path).touch()
    wait_for(path + ".end")


class Block:
    """Is pickled out of band, like an array of NumPy."""

    def __init__(self, data):
        self.data = data

    def __reduce_ex__(self, protocol):
        return Block, (pickle.PickleBuffer(self.data),)


REUSED = Block(bytearray(1 << 17))


def refill(value):
    REUSED.data[-1] = value
    return REUSED


def increment(block):
    block.data[0] += 1
    return block.data[0]


def bytes_read():
    return int(pathlib.Path("/proc/self/io").read_text().split()[1])


def touch_and_compute(path):
    """No other thread runs meanwhile."""
    pathlib.Path(path).touch()
    return sum(range(10**15))


def cut_connection(file, times):
    """Kills the process through which its worker is connected, as a restart of the agent does."""
    with open(file, "a") as cuts:
        if cuts.tell() == times:
            return file.read_text()
        cuts.write("x")
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "cwd").samefile(".") and b"send_fds" in (process / "cmdline").read_bytes():
                os.kill(int(process.name), 9)
    return wait_for("never")
