"""Uses every request of python3-marathon that is of use: `marathon_requests.py URL ADDRESS GATE`.

Tasks listen at ADDRESS. After creating an app, it waits at the URL GATE for a failover. Prints "passed" at the end.
"""
from __future__ import annotations

import collections.abc
import contextlib
import sys
import threading
import time
import typing
import urllib.request

from marathon import MarathonClient, MarathonHttpError  # type: ignore
from marathon.exceptions import ConflictError, NotFoundError  # type: ignore
from marathon.models import MarathonApp, MarathonGroup, MarathonHealthCheck  # type: ignore

T = typing.TypeVar("T")
URL, ADDRESS, GATE = sys.argv[1:]
# Serves what Marathon tells its tasks.
SERVER = ('echo "$MARATHON_APP_ID $COLOUR $MESOS_TASK_ID $PORT" > index.html;'
          f' exec /usr/bin/python3 -m http.server --bind {ADDRESS} $PORT0')


def until(condition: collections.abc.Callable[[], T], what: str) -> T:
    """Polls until the condition returns something true, and returns that."""
    deadline = time.monotonic() + 60
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            sys.exit(f"not within 60 s: {what}")
        time.sleep(0.1)


def expect(is_true: object, what: object) -> None:
    if not is_true:
        sys.exit(f"wrong: {what}")


class Requests:
    def __init__(self, url: str) -> None:
        self.client = MarathonClient(url, timeout=20)
        self.events: list[typing.Any] = []
        self.listener = self.subscribe()

    def subscribe(self) -> threading.Thread:
        known = len(self.events)
        listener = threading.Thread(target=self.listen, daemon=True)
        listener.start()
        until(lambda: self.events[known:], "the event stream is open")
        return listener

    def listen(self) -> None:
        with contextlib.suppress(OSError):  # The stream breaks when the leader dies.
            for event in self.client.event_stream():
                self.events.append(event)

    def await_deployment(self, answer: dict[str, str]) -> None:
        until(lambda: answer["deploymentId"] not in [one.id for one in self.client.list_deployments()],
              f"deployment {answer} ends")

    def pages(self, app: str) -> list[str]:
        """What each instance of the app serves."""
        pages = []
        for task in self.client.list_tasks(app):
            host = task.host if ADDRESS == "0.0.0.0" else ADDRESS
            try:
                with urllib.request.urlopen(f"http://{host}:{task.ports[0]}", timeout=5) as page:
                    pages.append(page.read().decode())
            except OSError:
                return []
        return sorted(pages)

    def create(self) -> None:
        definition = MarathonApp(
            cmd=SERVER, cpus=0.1, mem=32, instances=2, env={"COLOUR": "blue"}, labels={"tier": "front"},
            health_checks=[MarathonHealthCheck(protocol="HTTP", path="/", interval_seconds=1, delay_seconds=0,
                                               grace_period_seconds=60)])

        app = self.client.create_app("/shop/web", definition)
        expect(app.id == "/shop/web" and app.env == {"COLOUR": "blue"}, app)
        until(lambda: self.client.get_app("/shop/web").tasks_healthy == 2, "two instances are healthy")
        pages = until(lambda: self.pages("/shop/web"), "both instances answer")
        tasks = sorted(self.client.list_tasks("/shop/web"), key=lambda task: str(task.id))
        expect(pages == sorted(f"/shop/web blue {task.id} {task.ports[0]}\n" for task in tasks), pages)
        [listed] = self.client.list_apps(label="tier==front", embed_tasks=True)
        expect(len(listed.tasks) == 2 and listed.health_checks[0].path == "/", listed)
        expect(self.client.list_apps(label="tier==back") == [], "no other app")
        expect(len(self.client.list_endpoints()) == 2, "endpoints of both tasks")

    def fail_over(self) -> None:
        pages = self.pages("/shop/web")
        urllib.request.urlopen(GATE).close()
        until(lambda: not self.listener.is_alive(), "the event stream ends with its leader")
        self.listener = self.subscribe()
        until(lambda: self.pages("/shop/web") == pages, "the next leader shows the same tasks")

    def scale(self) -> None:
        self.await_deployment(self.client.scale_app("/shop/web", instances=3))
        expect(self.client.get_app("/shop/web").tasks_running == 3, "three instances run")
        self.await_deployment(self.client.scale_app("/shop/web", delta=-2))
        until(lambda: len(self.client.list_tasks("/shop/web")) == 1, "one instance is left")

    def deploy(self) -> None:
        first = self.client.get_app("/shop/web").version
        self.await_deployment(self.client.update_app("/shop/web", MarathonApp(env={"COLOUR": "green"})))
        [page] = until(lambda: self.pages("/shop/web"), "the new version answers")
        expect("/shop/web green" in page, page)
        versions = self.client.list_versions("/shop/web")
        expect(len(versions) == 2 and first in versions, versions)
        expect(self.client.get_version("/shop/web", first).env == {"COLOUR": "blue"}, "the first version")
        self.await_deployment(self.client.rollback_app("/shop/web", first))
        pages = until(lambda: self.pages("/shop/web"), "the first version answers again")
        expect(len(pages) == 2 and all("/shop/web blue" in page for page in pages), pages)
        self.await_deployment(self.client.scale_app("/shop/web", instances=1))

    def undo(self) -> None:
        self.client.update_app("/shop/web", MarathonApp(cpus=1000))
        [item] = until(self.client.list_queue, "the new instances wait")
        reasons = str(item.processed_offers_summary)
        expect(item.app.id == "/shop/web" and "cpus:1000" in reasons, reasons)
        try:
            self.client.update_app("/shop/web", MarathonApp(cpus=0.2))
            sys.exit("the app should be locked")
        except ConflictError:
            pass
        [deployment] = self.client.list_deployments()
        expect(deployment.affected_apps == ["/shop/web"], deployment)
        self.client.delete_deployment(deployment.id)
        until(lambda: self.client.list_deployments() == [], "the deployment is undone")
        expect(self.client.get_app("/shop/web").cpus == 0.1, "the version before serves")

    def kill(self) -> None:
        [old] = self.client.list_tasks("/shop/web")
        self.await_deployment(self.client.restart_app("/shop/web"))
        [task] = until(lambda: [task for task in self.client.list_tasks("/shop/web") if task.id != old.id],
                       "the instance is replaced")
        killed = self.client.kill_task("/shop/web", task.id)
        expect(killed.id == task.id, killed)
        until(lambda: [one for one in self.client.list_tasks("/shop/web") if one.id != task.id],
              "a new task replaces the killed one")
        tasks = [one.id for one in self.client.list_tasks("/shop/web")]
        expect(self.client.kill_given_tasks(tasks, scale=True), "killing with scale")
        until(lambda: self.client.list_tasks("/shop/web") == [], "no instance is left")
        expect(self.client.get_app("/shop/web").instances == 0, "the app is scaled to 0")

    def group(self) -> None:
        def sleeper(name: str, **more: typing.Any) -> MarathonApp:
            return MarathonApp(id=name, cmd="exec sleep 1000", cpus=0.1, mem=16, **more)
        answer = self.client.create_group(MarathonGroup(
            id="/product", apps=[sleeper("/product/web", dependencies=["/product/db"]), sleeper("/product/db")]))
        self.await_deployment(answer)
        until(lambda: self.client.list_deployments() == [], "both apps are deployed")
        started = {task.app_id: task.staged_at for task in self.client.list_tasks()}
        expect(started["/product/db"] < started["/product/web"], started)
        group = self.client.get_group("/product")
        expect([app.id for app in group.apps] == ["/product/db", "/product/web"], group)
        expect("/product" in [one.id for one in self.client.list_groups()], "the group is listed")
        self.client.scale_group("/product", 2)
        until(lambda: len(self.client.list_tasks("/product/db")) == 2, "the group is scaled")
        self.client.delete_group("/product")
        until(lambda: self.client.list_tasks() == [], "the group has ended")

    def refuse(self) -> None:
        try:
            self.client.create_app("/bad", MarathonApp(cmd="true", executor="/my/executor"))
            sys.exit("a custom executor should be refused")
        except MarathonHttpError as error:
            expect(error.status_code == 422 and error.error_details[0]["path"] == "/executor", error.error_details)

    def remove(self) -> None:
        self.client.delete_app("/shop/web")
        until(lambda: self.client.list_apps() == [], "no app is left")
        try:
            self.client.get_app("/shop/web")
            sys.exit("the app should be gone")
        except NotFoundError:
            pass
        types = {"status_update_event", "health_status_changed_event", "deployment_info", "deployment_success",
                 "deployment_failed", "app_terminated_event", "api_post_event", "instance_changed_event"}
        until(lambda: types <= {event.event_type for event in self.events}, f"there are events of the types {types}")


def main() -> None:
    requests = Requests(URL)
    expect(requests.client.ping() == b"pong", "ping")
    expect(requests.client.get_info().leader == requests.client.get_leader()["leader"], "the leader")
    for step in (requests.create, requests.fail_over, requests.scale, requests.deploy, requests.undo, requests.kill,
                 requests.group, requests.refuse, requests.remove):
        begun = time.monotonic()
        step()
        print(f"{step.__name__}: {time.monotonic() - begun:.1f} s", flush=True)
    print("passed")


if __name__ == "__main__":
    main()
