"""Usage history, log search and live `top`. Only the masters' relay reaches the second agent."""
import json
import os
import pathlib
import re
import signal
import time
import unittest
import urllib.request

from harness import SLOWNESS, ClusterTest, Terminal, free_ports, until
from test_web import address_of

SPREAD = [{"attribute": "hostname", "rule": "unique"}]


class UsageAndLogsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster("rights", "grant", "local", "admin", check=True)
        cls.cluster.kill("agent-2")
        cls.start_hidden_agent()

    @classmethod
    def start_hidden_agent(cls):
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        cls.hidden = cls.cluster.start("agent-2", "--advertise", closed)
        cls.addClassCleanup(cls.hidden.wait)
        until(lambda: closed in {row["endpoint"] for row in cls.cluster.json("agents")}, 30, "it registers")

    def deploy(self, name, shell, *options, **more):
        file = pathlib.Path(self.cluster.base, "service.json")
        file.write_text(json.dumps({"name": name, "kind": "service", "cpus": 0.2, "mem": 32,
                                    "shell": shell + "; exec sleep 600", **more}))
        self.cluster("deploy", str(file), *options, check=True)

    def lines(self, *arguments):
        output = self.cluster("logs", "--json", *arguments, check=True).stdout
        return [json.loads(line)["text"] for line in output.splitlines()]

    def terminal(self, *arguments, **size):
        terminal = Terminal(*arguments, "--dir", self.cluster.directory, **size)
        self.addCleanup(terminal.wait)
        self.addCleanup(terminal.process.kill)
        return terminal

    def test_a_search_follows_new_instances_and_names_a_frozen_agent(self):
        self.deploy("web", "echo fine; echo timeout $CLUSTER_INDEX.$CLUSTER_ATTEMPT >&2", instances=2, placement=SPREAD)
        follower = self.terminal("logs", "web", "--since", "1h", "--grep", "timeout", "-f")
        follower.read_until(r"(?s)timeout.*timeout")
        self.cluster("kill", "web.1.main.0.1", check=True)
        self.assertNotIn("fine", follower.read_until(r"\[web.1.main.0.2\] timeout 0.2"))
        self.assertCountEqual(self.lines("web", "-i", "-g", "^TIME"), ["timeout 0.1", "timeout 1.1", "timeout 0.2"])
        self.assertEqual(self.lines("web", "--stdout"), ["fine"] * 3)
        self.assertEqual(self.cluster("logs", "web", "--stderr", "-n", "1").stdout, "[web.1.main.0.2] timeout 0.2\n")

        self.cluster("run", "--volume", "seen:v", "--set", 'placement=["hostname is agent-1"]', "--", "true", check=True)
        self.hidden.send_signal(signal.SIGSTOP)
        try:
            usage = self.terminal("usage", "web")
            begun = time.monotonic()
            partial = self.cluster("logs", "web", "-g", "timeout")
            self.assertLess(time.monotonic() - begun, 3 + 2 * SLOWNESS)
            usage.read_until(r"(?s)agent-2\) is left out.*PEAK MEMORY")
            self.assertEqual(usage.process.wait(20 * SLOWNESS), 1)
            for command in ("top", "metrics", "volumes"):
                done = self.cluster(command)
                self.assertEqual((done.returncode, "is left out" in done.stderr), (1, True), command)
            shown = self.cluster("volumes", "show", "seen")
            self.assertEqual((shown.returncode, "agent-1" in shown.stdout), (1, True), shown.stderr)
        finally:
            self.hidden.send_signal(signal.SIGCONT)
        self.assertIn("timeout", partial.stdout)
        self.assertIn("agent-2) is left out", partial.stderr)
        self.assertEqual(partial.returncode, 1)
        until(lambda: self.cluster("volumes").returncode == 0, 60, "the agent is back")

    def test_one_running_instance_prints_its_raw_output_also_after_a_restart(self):
        self.deploy("solo", "echo noise >&2; echo try $CLUSTER_ATTEMPT")
        until(lambda: self.lines("solo", "-g", "try"), 30, "it runs")
        self.cluster("kill", "solo.1.main.0.1", check=True)
        until(lambda: self.lines("solo", "--since", "1h", "-g", "try") == ["try 1", "try 2"], 30, "it runs again")
        self.assertEqual(self.cluster("logs", "solo", "--since", "1h").stdout, "try 2\n")

    def test_following_and_usage_continue_after_the_agent_restarts(self):
        pipe = pathlib.Path(self.cluster.base, "pipe")
        os.mkfifo(pipe)
        self.deploy("echo", f"echo line-1; cat 0<>{pipe}", placement=[{"value": "agent-2"}])
        until(lambda: self.lines("echo"), 30, "it runs")
        followers = [self.terminal("logs", "-f", "echo", *more) for more in ((), ("--grep", "line"))]
        for follower in followers:
            follower.read_until("line-1")
        first = until(lambda: self.cluster.json("usage", "echo")["points"], 30, "a sample")[0]

        self.hidden.kill()
        self.hidden.wait()
        pipe.write_text("line-2\n")
        self.start_hidden_agent()
        pipe.write_text("line-3\n")

        for follower in followers:
            self.assertEqual(re.findall(r"line-(\d)", follower.read_until("line-3")), ["1", "2", "3"])
        self.assertEqual(self.cluster.json("usage", "echo")["points"][0]["at"], first["at"])

    def test_an_ended_task_keeps_its_peak_and_cpu_time(self):
        code = "import time\nx = b'x' * (60 << 20)\ndel x\nwhile time.process_time() < 0.2: pass"
        job = self.cluster.submit(f'name = "peak"\ncpus = 0.5\nmem = 128\ncommand = {json.dumps(["python3", "-c", code])}\n')
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 30, "it ends")
        task = self.cluster.json("task", job)
        self.assertAlmostEqual(task["memory_peak_bytes"], 70 << 20, delta=10 << 20)
        self.assertGreater(task["cpu_seconds"], 0.15)
        self.assertRegex(self.cluster("task", job).stdout, r"peak memory \d\dM, CPU time")
        points = self.cluster.json("usage", "peak", "--since", "7d")["points"]
        self.assertGreater(max(point["task_memory_peak_bytes"] for point in points), 60 << 20)

    def test_doctor_suggests_more_memory(self):
        self.deploy("tight", "exec python3 -c \"x = b'x' * (40 << 20)\"")
        until(lambda: "Service tight: an instance of tight.1 has used" in self.cluster("doctor").stdout, 30, "the advice")
        self.cluster("services", "remove", "tight", check=True)

    def test_users_see_only_their_role_even_if_a_name_is_used_again(self):
        self.cluster("rights", "grant", "bob", "view", "output", "--role", "blue", check=True)
        self.cluster("rights", "grant", "vera", "view", "--role", "blue", check=True)
        tokens = {name: self.cluster("tokens", "make", name, check=True).stdout.strip() for name in ("bob", "vera")}
        self.deploy("api", "echo red words", role="red", mem=256, placement=[{"value": "agent-1"}])
        until(lambda: self.lines("api") and self.cluster.json("usage", "api")["points"], 30, "it runs")
        self.cluster("services", "remove", "--wait", "api", check=True)
        self.assertEqual(self.lines("api"), ["red words"])
        self.assertEqual(self.cluster.json("usage", "--token", tokens["bob"])["points"], [])
        self.deploy("api", "echo blue words", role="blue", placement=[{"value": "agent-2"}])
        until(lambda: self.lines("api") == ["red words", "blue words"], 30, "an administrator sees both")

        def get(path):
            request = urllib.request.Request(f"http://{address_of(self.cluster)}/cluster/v1/{path}",
                                             headers={"Authorization": "Bearer " + tokens["bob"]})
            with urllib.request.urlopen(request, timeout=30) as response:
                return json.load(response)

        self.assertEqual(self.lines("--token", tokens["bob"]), ["blue words"])
        batch = get("log-search?name=api&pattern=words&tail=10")
        self.assertEqual(([line["text"] for line in batch["lines"]], batch["warnings"]), (["blue words"], []))
        for point in until(lambda: get("usage-history?job=api")["points"], 30, "a sample"):
            self.assertAlmostEqual(point["memory_reserved_bytes"] / 2**20, 32 * point["tasks"], delta=0.1)
        self.assertIn('lacks the right "output"', self.cluster("logs", "--token", tokens["vera"]).stderr)

    def test_a_project_is_searched_as_a_whole(self):
        self.cluster("projects", "create", "shop", check=True)
        follower = self.terminal("logs", "--project", "shop", "-f")
        self.cluster("run", "--", "echo", "outside", check=True)
        self.cluster("run", "--project", "shop", "--set", 'network.mode="none"', "--", "echo", "inside", check=True)
        follower.read_until(r"\[shop~.*\] inside")
        self.assertEqual(self.lines("--project", "shop"), ["inside"])
        self.assertEqual(self.lines("--project", "default", "-g", "side$"), ["outside"])

    def test_top_redraws_within_its_terminal_until_it_is_interrupted(self):
        top = self.terminal("top", "--job", "late", "--interval", "100ms", rows=3, columns=40)
        top.read_until("TASK")
        self.deploy("late", "true", instances=2, cpus=0.05)
        frames = top.read_until(r"(?s)late\.1\.main.*\x1b\[J").split("\x1b[H\x1b[J")
        for frame in frames[1:-1]:
            self.assertLessEqual(len(frame.splitlines()), 2)
            self.assertLessEqual(max(map(len, frame.splitlines())), 40)
        top.process.send_signal(signal.SIGINT)
        self.assertEqual(top.process.wait(20 * SLOWNESS), 0)

    def test_wrong_queries_say_what_is_wrong(self):
        for arguments, words in ((("logs", "-g", "a("), "missing )"), (("logs", "-f", "--until", "1m"), "exclude"),
                                 (("logs", "nobody", "-g", "a"), "nobody"), (("usage", "nobody"), "nobody"),
                                 (("usage", "--since", "1m", "--until", "2m"), "before")):
            done = self.cluster(*arguments)
            self.assertNotEqual(done.returncode, 0, arguments)
            self.assertIn(words, done.stderr)


if __name__ == "__main__":
    unittest.main()
