"""An attached reader gets every byte of a task's output, and can leave without blocking the task."""
import glob
import io
import os
import subprocess

from docker_api import DockerApiTest, read_streams
from harness import PROGRAM, SLOWNESS, until
from namespaces import run_in_namespaces

SIZE = 110_000_000  # More than the agent's limit and all buffers.
FLOOD = f"head -c {SIZE} /dev/zero"
ATTACH = "/attach?stream=1&stdin=1&stdout=1&stderr=1"


class AttachedOutputTest(DockerApiTest):
    def await_full_files(self, job):
        """Returns the rotated files once they exceed the limit, which only a reader causes."""
        pattern = f"{self.cluster.directory}/**/tasks/*/{job}*/stdout.[0-9]*"
        return until(lambda: len(found := glob.glob(pattern, recursive=True)) >= 4 and found, 30, "the task waits")

    def flood(self):
        path = self.create(FLOOD, AttachStdout=True)
        return path, "docker-" + os.path.basename(path)[:12]

    def test_cluster_run_slows_its_task(self):
        run = self.enterContext(subprocess.Popen(
            [PROGRAM, "run", "--dir", self.cluster.directory, "--name", "flood", "--", *FLOOD.split()],
            stdout=subprocess.PIPE))
        self.addCleanup(run.kill)
        self.await_full_files("flood")
        self.assertEqual((len(run.communicate(timeout=60 * SLOWNESS)[0]), run.returncode), (SIZE, 0))

    def test_an_attached_client_slows_its_container(self):
        path, job = self.flood()
        with self.connect(path + ATTACH) as (_, file):
            self.start(path)
            self.await_full_files(job)
            self.assertEqual({number: len(data) for number, data in read_streams(file).items()}, {1: SIZE})
        self.assertEqual(self.wait(path), 0)

    def test_the_container_goes_on_when_its_client_leaves(self):
        path, job = self.flood()
        with self.connect(path + ATTACH) as (_, file):
            self.start(path)
            file.read(SIZE // 20)
            self.await_full_files(job)
        until(lambda: not self.call("GET", path + "/json")["State"]["Running"], 20, "it ends before the hold expires")
        self.assertEqual(self.wait(path), 0)

    def test_a_gap_is_an_error(self):
        path = self.create("echo one; read line; echo two", OpenStdin=True)
        with self.connect(path + ATTACH) as (link, file):
            self.start(path)
            self.assertEqual(file.read(12)[8:], b"one\n")
            job = "docker-" + os.path.basename(path)[:12]
            os.truncate(glob.glob(f"{self.cluster.directory}/**/{job}*/sandbox/stdout", recursive=True)[0], 0)
            link.sendall(b"\n")
            self.assertIn(b"is not complete", read_streams(file)[3])

    def test_rotated_output_fails_only_the_readers_that_want_it(self) -> None:
        path = self.start(self.create(f"{FLOOD}; echo; echo end"))
        self.assertEqual(self.wait(path), 0)
        job = "docker-" + os.path.basename(path)[:12]
        for options in (), ("--since", "1h"), ("-n", "2"):
            done = subprocess.run([PROGRAM, "logs", "--dir", self.cluster.directory, job, *options],
                                  capture_output=True, check=False)
            self.assertEqual((done.returncode, done.stdout[-4:]), (1, b"end\n"), options)
            self.assertIn(b"is not complete", done.stderr)
        self.assertEqual(self.cluster("logs", job, "-n", "1", check=True).stdout, "end\n")
        with self.connect(path + "/attach?logs=1&stdout=1") as (_, file):
            self.assertEqual(list(read_streams(file)), [1])
        streams = self.logs(path)
        self.assertEqual((list(streams), streams[1][-4:]), ([1], b"end\n"))

    def logs(self, path: str, query: str = "") -> dict[int, bytearray]:
        return read_streams(io.BytesIO(self.transfer("GET", f"{path}/logs?stdout=1{query}")))

    def test_the_tail_of_a_log_reaches_into_earlier_runs(self) -> None:
        path = self.create("echo >>/runs; run=$(wc -l </runs); echo a$run; echo b$run")
        for _ in range(3):
            self.assertEqual(self.wait(self.start(path)), 0)
        for tail, text in (0, ""), (2, "a3 b3"), (3, "b2 a3 b3"), (9, "a1 b1 a2 b2 a3 b3"):
            self.assertEqual(self.logs(path, f"&tail={tail}").get(1, b"").decode().split(), text.split())

    def test_a_hole_in_an_earlier_run_fails_the_log(self) -> None:
        path = self.create(f"echo >>/runs; run=$(wc -l </runs); test $run = 2 && {FLOOD}; echo run $run")
        for _ in range(3):
            self.assertEqual(self.wait(self.start(path)), 0)
        streams = self.logs(path)
        self.assertEqual((streams[1][:6], streams[1][-6:]), (b"run 1\n", b"run 3\n"))
        self.assertIn(b"is not complete", streams[3])

    def test_input_arrives_without_an_upgrade(self):
        path = self.start(self.create("head -n 1", OpenStdin=True))
        with self.connect(path + ATTACH, upgrades=False) as (link, file):
            link.sendall(b"hello\n")
            self.assertEqual(read_streams(file), {1: b"hello\n"})

    def test_detach_keys_end_the_stream_but_not_the_command(self):
        path = self.start(self.create("cat", OpenStdin=True, Tty=True))
        self.call("POST", path + ATTACH + "&detachKeys=ctrl-1", status=400)
        command = {"Cmd": ["cat"], "Tty": True, "AttachStdin": True, "AttachStdout": True, "DetachKeys": "ctrl-x"}
        started = f"/exec/{self.call('POST', path + '/exec', command, 201)['Id']}/start"
        for route, keys in (ATTACH, b"\x10\x11"), (ATTACH + "&detachKeys=a,c", b"ac"), ("", b"\x18"):
            with self.connect(path + route if route else started, {"Tty": True}) as (link, file):
                link.sendall(b"aab\n")
                self.assertEqual(file.readline(), b"aab\r\n")
                link.sendall(keys)
                self.assertEqual(file.read().replace(b"aab\r\n", b""), b"")
        self.assertTrue(self.call("GET", path + "/json")["State"]["Running"])

    def test_wait_returns_at_an_exit_that_a_restart_follows(self):
        self.assertEqual(self.wait(self.start(self.create("exit 7", {"RestartPolicy": {"Name": "always"}}))), 7)

    def test_root_owns_its_output_and_other_users_reopen_it(self):
        script = "su web -c 'id -u 1<>/dev/stdout'; chmod 600 /dev/stdout && echo changed"
        self.assertEqual(self.output_of(self.create(script)), "33\nchanged\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
