"""Real clusters for system tests. `cluster up` starts them, signals damage them, and they are
always removed.

Nothing here waits for a fixed time: `until` polls a condition and fails at its deadline.
"""
import atexit
import contextlib
import fcntl
import functools
import json
import os
import pty
import random
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import termios
import threading
import time
import unittest

os.environ["CLUSTER_CONTEXT"] = "local"  # Tests must not reach the cluster that their user is logged in to.
PROGRAM = os.environ.get("CLUSTER_PROGRAM", "")
# Sanitizers and a busy machine make everything slower but must not change results.
SLOWNESS = float(os.environ.get("CLUSTER_TEST_SLOWNESS", "1"))
# False: the program was built without the APIs of other systems.
HAS_ADAPTERS = os.environ.get("CLUSTER_HAS_ADAPTERS", "1") != "0"
# Any test's `cluster master` or `cluster agent` takes its default HTTP port whenever that is free, also if it is claimed.
# A `Cluster` therefore avoids these ports, unless the test has its own network.
HAS_OWN_NETWORK = "--net" in os.environ.get("CLUSTER_TEST_NAMESPACES", "")
CONTESTED_PORTS = set() if HAS_OWN_NETWORK else {"5050", "5051"}
LASTING_CLAIMS = contextlib.ExitStack()
atexit.register(LASTING_CLAIMS.close)
OWN_PORTS = set()
# A cluster takes the test's own account for its owner. With this header, a request is one that a proxy passes on.
STRANGER = {"Forwarded": "for=unknown"}


def until(condition, seconds, what):
    """Polls until `condition()` returns something true, and returns that."""
    start = time.monotonic()
    deadline = start + seconds * SLOWNESS
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds * SLOWNESS:.0f} s: {what}")
        # Most conditions start a program, so long waits poll less often and leave the processor to other tests.
        time.sleep(min(max(0.05, (time.monotonic() - start) / 8), 0.4))


def alive(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        # The main thread can be a zombie while other threads still hold the process's sockets.
        state, threads = fields[0], int(fields[17])
        return state not in "ZX" or threads > 1
    except OSError:
        return False


def processes_of(directory):
    """Returns the running processes that work below `directory` or were started with a path in
    it."""
    found = []
    for name in os.listdir("/proc"):
        if not name.isdigit() or int(name) == os.getpid():
            continue
        try:
            cwd = os.readlink(f"/proc/{name}/cwd")
            with open(f"/proc/{name}/cmdline", "rb") as file:
                arguments = os.fsdecode(file.read()).split("\0")
        except OSError:
            continue
        paths = [cwd] + arguments
        if any(p == directory or p.startswith(directory + "/") for p in paths) and alive(name):
            found.append(int(name))
    return found


def kill_all(pids):
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
    until(lambda: not any(alive(pid) for pid in pids), 10, f"{pids} dead")


def program(*arguments, timeout=60, check=False, **options):
    """Runs `cluster` until it exits. Its output is text."""
    if options.get("input") is None:
        options.setdefault("stdin", subprocess.DEVNULL)  # On a terminal, some commands ask.
    # Paths in the output may contain any bytes.
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True,
                          errors="surrogateescape", timeout=timeout * SLOWNESS, **options)
    if check and done.returncode != 0:
        raise AssertionError(f"cluster {' '.join(arguments)}: exit {done.returncode}\n"
                             f"{done.stdout}{done.stderr}")
    return done


@functools.cache
def file_of_ports():
    path = os.path.join(tempfile.gettempdir(), f"cluster-test-ports-{os.getuid()}.lock")
    return os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)


def claim_port(port):
    """Reserves the port until this process ends; false if a test has done so before. See tests/unit/sockets.hpp."""
    if port in OWN_PORTS:  # A process can lock the same byte again.
        return False
    OWN_PORTS.add(port)
    try:
        fcntl.lockf(file_of_ports(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
    except OSError:
        return False
    return True


def free_ports(count):
    """Returns unused ports outside of the ranges from which the kernel and `cluster up` choose."""
    ports = []
    while len(ports) < count:
        port = random.randrange(10_000, 20_000)
        with socket.socket() as one:
            one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                one.bind(("127.0.0.1", port))
            except OSError:
                continue
        if claim_port(port):
            ports.append(port)
    return ports


def claim_against_up(port, claims):
    """Keeps `cluster up` from the port until `claims` is closed, unless another process has claimed it (see
    apps/cluster/local/local_addresses.cpp)."""
    claim = claims.enter_context(socket.socket(socket.AF_UNIX))
    with contextlib.suppress(OSError):
        claim.bind(f"\0cluster up {port}".ljust(108, "\0"))


def claim_contested_ports():
    for port in CONTESTED_PORTS:
        claim_against_up(port, LASTING_CLAIMS)


def ports_of(daemon):
    arguments = daemon["arguments"]
    http = [value for option, value in zip(arguments, arguments[1:]) if option == "--http"]
    return {endpoint.rpartition(":")[2] for endpoint in (daemon["endpoint"], *http)}


class Cluster:
    """A local cluster in its own directory."""

    def __init__(self, *up_arguments):
        self.up_arguments = up_arguments
        self.port_claims = contextlib.ExitStack()
        while True:
            self.base = tempfile.mkdtemp(prefix="cluster-system-")
            self.directory = self.base + "/c"
            claim_contested_ports()
            self.up()
            if not any(CONTESTED_PORTS & ports_of(daemon) for daemon in self.daemons().values()):
                break
            self.remove()  # Another process had the claim, and has just released it.

    def up(self):
        try:
            return self("up", *self.up_arguments, timeout=100, check=True)
        except BaseException:
            self.show_logs()
            self.remove()
            raise

    def __call__(self, command, *arguments, **options):
        if command in ("up", "down"):
            self.port_claims.close()
        return program(command, "--dir", self.directory, *arguments, **options)

    def json(self, command, *arguments):
        done = self(command, "--json", *arguments, check=command != "volumes")
        # While an agent is away, `volumes` prints the other agents' volumes and fails.
        assert done.returncode == (1 if command == "volumes" and "is left out" in done.stderr else 0), done.stderr
        return json.loads(done.stdout)

    def daemons(self):
        """Returns what `up` recorded about each daemon, by name."""
        with open(self.directory + "/cluster.json", encoding="utf-8") as file:
            root = json.load(file)
        return {daemon["name"]: daemon for daemon in root["masters"] + root["agents"]}

    def start(self, name, *more_arguments, **options):
        """Restarts one daemon as a child of this process."""
        with open(f"{self.directory}/log/{name}.log", "ab") as log:
            return subprocess.Popen([PROGRAM, *self.daemons()[name]["arguments"], *more_arguments],
                                    stdout=log, stderr=log, start_new_session=True, **options)

    def kill(self, name):
        """Kills a daemon. Its ports stay reserved for `start`."""
        daemon = self.daemons()[name]
        for port in ports_of(daemon):
            claim_against_up(port, self.port_claims)
        kill_all([daemon["pid"]])

    def leader(self, seconds=30):
        """Waits for a leader and returns the master's name."""
        status = self.json("status", "--wait", f"{seconds * SLOWNESS:.0f}s")
        return f"master-{status['leader']}"

    def submit(self, text):
        path = f"{self.base}/job-{time.monotonic_ns()}.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return self("submit", path, check=True).stdout.strip()

    def job(self, job):
        return next(row for row in self.json("jobs") if row["id"] == job)

    def tasks(self, job):
        return self.json("tasks", "--job", job)

    def running(self, job):
        return [task for task in self.tasks(job) if task["state"] == "running"]

    def show_logs(self):
        folder = self.directory + "/log"
        for name in sorted(os.listdir(folder)) if os.path.isdir(folder) else []:
            with open(f"{folder}/{name}", encoding="utf-8", errors="replace") as file:
                lines = file.read().splitlines()
            print(f"--- {name}", *lines[-15:], sep="\n")

    def remove(self):
        try:
            self("down", "--yes", "--timeout", "10s", timeout=60)
        except subprocess.TimeoutExpired:
            pass
        kill_all(processes_of(self.directory))
        shutil.rmtree(self.base, ignore_errors=True)


class Terminal:
    """Runs `cluster` with a terminal of its own."""

    def __init__(self, *arguments, rows=30, columns=90, **options):
        self.file, theirs = pty.openpty()
        self.resize(rows, columns)
        self.process = subprocess.Popen([PROGRAM, *arguments], stdin=theirs, stdout=theirs,
                                        stderr=theirs, start_new_session=True, **options)
        os.close(theirs)
        self.output = ""

    def resize(self, rows, columns):
        fcntl.ioctl(self.file, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, text):
        os.write(self.file, text.encode())

    def read_until(self, pattern, seconds=20):
        deadline = time.monotonic() + seconds * SLOWNESS
        while not re.search(pattern, self.output):
            ready, _, _ = select.select([self.file], [], [], max(0, deadline - time.monotonic()))
            if not ready:
                raise AssertionError(f"no {pattern!r} in {self.output!r}")
            try:
                self.output += os.read(self.file, 65536).decode(errors="replace")
            except OSError:  # The other end is closed.
                raise AssertionError(f"ended without {pattern!r}: {self.output!r}") from None
        return self.output

    def interrupt_a_program(self) -> None:
        """Starts a program in the terminal's shell, ends it with Ctrl-C, and waits for the next prompt."""
        # A shell may lose a signal while it starts a program, so the program answers first.
        self.type("sed 's/x/ans''wered/'\nx\n")
        self.read_until("answered")
        self.type("\x03")
        # Ctrl-C discards earlier input, and its echo may come after the prompt.
        self.read_until(r"(?s)answered.*[#$] ")

    def wait(self):
        code = self.process.wait(20 * SLOWNESS)
        os.close(self.file)
        return code


class Submitter(threading.Thread):
    """Submits small jobs one after another until `over` is set, and records those that were
    acknowledged. If a leader dies, the result of a submission may be unknown; `refused` has its
    error."""

    def __init__(self, submit, does='command = ["true"]\n'):
        super().__init__(daemon=True)
        self.submit = submit
        self.text = 'name = "small"\ncpus = 0.01\nmem = 1\n' + does
        self.acknowledged = []
        self.refused = []
        self.over = threading.Event()

    def run(self):
        while not self.over.wait(0.1):
            try:
                self.acknowledged.append(self.submit(self.text))
            except AssertionError as error:
                self.refused.append(str(error))


class ClusterTest(unittest.TestCase):
    """Tests that share one cluster. Subclasses define how it is started."""

    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(*cls.up)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.remove()

    def run(self, result=None):
        before = len(result.errors) + len(result.failures)
        super().run(result)
        if len(result.errors) + len(result.failures) > before and self.cluster is not None:
            self.cluster.show_logs()
