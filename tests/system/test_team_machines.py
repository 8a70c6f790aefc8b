"""What a team's member may do with maintenance and reservations on a cluster from `cluster create`."""
import json
import subprocess

import team_cluster
from harness import PROGRAM, until
from mesos_clients import EventStream, send


class TeamMachines(team_cluster.TeamTest):
    create_options = ("--resources", "cpus(team-a):1;mem(team-a):512;disk:1000")

    def test_members_only_read_the_maintenance(self):
        machines = [{"hostname": "h9"}]
        schedule = {"windows": [{"machine_ids": machines, "unavailability": {"start": {"nanoseconds": 1}}}]}
        self.assertEqual(self.admin.http("/maintenance/schedule", schedule)[0], 200)
        for path, body in (("/maintenance/schedule", {}), ("/machine/down", machines), ("/machine/up", machines)):
            self.assertEqual(self.alice.http(path, body)[0], 403, path)
        self.assertEqual(json.loads(self.alice.http("/maintenance/schedule")[1]), schedule)

    def test_an_app_uses_the_reservation_of_its_team(self):
        for user in (self.bob, self.alice):
            status, text = user.http("/v2/apps", {"id": "web", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32})
            self.assertEqual(status, 201, text)
        until(lambda: json.loads(self.alice.http("/v2/apps/web")[1])["app"]["tasksRunning"], 30, "the app runs")
        self.assertIn("reserved for role team-b", self.bob("why", "web", check=False).stdout)
        self.assertEqual([task["role"] for task in json.loads(self.alice.http("/tasks")[1])["tasks"]], ["team-a"])
        state = json.loads(self.alice.http("/state", url=f"https://{team_cluster.ADDRESS}:5051")[1])
        self.assertEqual(state["frameworks"][0]["executors"][0]["tasks"][0]["role"], "team-a")
        self.assertEqual((state["reserved_resources"]["team-a"]["cpus"], state["unreserved_resources"]["cpus"]), (1, 0))

    def test_an_agent_hides_the_reservations_of_other_teams(self):
        for user in (self.admin, self.alice, self.bob):
            for request in (("/state",), ("/api/v1", {"type": "GET_AGENT"})):
                status, text = user.http(*request, url=f"https://{team_cluster.ADDRESS}:5051")
                self.assertEqual((status, "team-a" in text), (200, user is not self.bob), text)

    def test_the_event_of_a_new_agent_hides_the_reservations_of_other_teams(self):
        streams = {user: EventStream(self, send(user, "/api/v1", {"type": "SUBSCRIBE"})) for user in (self.admin, self.alice, self.bob)}
        until(lambda: all(one.seen for one in streams.values()), 30, "the first states")
        token, directory = self.admin("join-tokens", "create", "agent").stdout.strip(), self.base / "second"
        node = subprocess.Popen([PROGRAM, "join", token, "--dir", directory, "--agent-port", "0", "--foreground",
                                 "--resources", "cpus(team-a):1;mem(team-a):512"],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=self.admin.environment)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        self.addCleanup(self.admin, "leave", "--yes", "--force", "--dir", directory, check=False)
        until(lambda: all("AGENT_ADDED" in json.dumps(one.seen) for one in streams.values()), 30, "the events")
        for user, stream in streams.items():
            [added] = [json.dumps(event) for event in stream.seen if event["type"] == "AGENT_ADDED"]
            self.assertEqual("team-a" in added, user is not self.bob, added)


if __name__ == "__main__":
    team_cluster.main()
