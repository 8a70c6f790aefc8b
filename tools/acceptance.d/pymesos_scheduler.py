"""A scheduler for pymesos: `pymesos_scheduler.py MASTER FOLDER [EXECUTOR-COMMAND]`.

It runs a task that finishes, one that fails, and one that runs until it is killed, which happens as soon as
FOLDER/kill exists. The tasks are command tasks, or run in the given executor. FOLDER/framework contains the
framework's ID: a scheduler that finds it continues that framework. Prints "passed" at the end.
"""
from __future__ import annotations

import pathlib
import sys
import threading
import time
import typing

from pymesos import MesosSchedulerDriver, Scheduler, decode_data, encode_data  # type: ignore[import]

MASTER, FOLDER, EXECUTOR = sys.argv[1], pathlib.Path(sys.argv[2]), (sys.argv + [""])[3]
COMMANDS = {"finishing": "exit 0", "failing": "exit 3", "killed": "exec sleep 600"}
ENDS = {"finishing": "TASK_FINISHED", "failing": "TASK_FAILED", "killed": "TASK_KILLED"}
MESSAGE = bytes(range(256))

Message = dict[str, typing.Any]


def scalars(**amounts: float) -> list[Message]:
    return [{"name": name, "type": "SCALAR", "scalar": {"value": amount}} for name, amount in amounts.items()]


class TestScheduler(Scheduler):  # type: ignore[misc]
    def __init__(self) -> None:
        self.is_new = not (FOLDER / "framework").exists()
        self.ends: dict[str, str] = {}
        self.running: Message = {}
        self.is_reconciled = False
        self.is_answered = not EXECUTOR

    def registered(self, driver: MesosSchedulerDriver, framework: Message, _: Message) -> None:
        (FOLDER / "framework").write_text(framework["value"])

    def reregistered(self, driver: MesosSchedulerDriver, _: Message) -> None:
        print("reregistered", flush=True)
        driver.reconcileTasks([{"task_id": {"value": "killed"}}])

    def resourceOffers(self, driver: MesosSchedulerDriver, offers: list[Message]) -> None:  # pylint: disable=invalid-name
        for offer in offers:
            if not self.is_new:
                driver.declineOffer(offer["id"])
                continue
            self.is_new = False
            driver.launchTasks(offer["id"], [self.task(name, offer) for name in COMMANDS])

    def task(self, name: str, offer: Message) -> Message:
        task: Message = {"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"],
                         "resources": scalars(cpus=0.1, mem=32)}
        if EXECUTOR:
            task["executor"] = {"executor_id": {"value": "executor"}, "command": {"value": EXECUTOR},
                                "resources": scalars(cpus=0.1, mem=64), "type": "CUSTOM"}
        else:
            task["command"] = {"value": COMMANDS[name]}
        return task

    def statusUpdate(self, driver: MesosSchedulerDriver, status: Message) -> None:  # pylint: disable=invalid-name
        name, state = status["task_id"]["value"], status["state"]
        print(name, state, status.get("reason", ""), flush=True)
        if state in ("TASK_STARTING", "TASK_RUNNING"):
            if name == "killed":
                self.running = status
                if status.get("reason") == "REASON_RECONCILIATION":
                    self.is_reconciled = True
                else:
                    driver.reconcileTasks([status])
                if EXECUTOR and state == "TASK_RUNNING":
                    driver.sendFrameworkMessage({"value": "executor"}, status["agent_id"], encode_data(MESSAGE))
            return
        self.ends.setdefault(name, state)  # A repeated kill of an ended task is answered with TASK_LOST.
        if name == "killed":
            (FOLDER / "end").write_text(state)

    def frameworkMessage(self, driver: MesosSchedulerDriver, executor: Message, agent: Message,  # pylint: disable=invalid-name
                         message: str) -> None:
        self.is_answered = decode_data(message) == MESSAGE
        print("the message came back", "whole" if self.is_answered else "changed", flush=True)

    def error(self, driver: MesosSchedulerDriver, message: str) -> None:
        print("error:", message, flush=True)


def kill_when_told(driver: MesosSchedulerDriver, scheduler: TestScheduler) -> None:
    while not ((FOLDER / "kill").exists() and scheduler.is_reconciled and scheduler.is_answered):
        time.sleep(0.1)
    while "killed" not in scheduler.ends:
        driver.killTask({"value": "killed"})  # The driver drops calls while it is not connected.
        time.sleep(2)
    # A scheduler that continues has missed the other tasks' ends.
    is_good = all(ENDS[name] == state for name, state in scheduler.ends.items())
    print("passed" if is_good else f"failed: {scheduler.ends}", flush=True)
    driver.stop()


def main() -> None:
    scheduler = TestScheduler()
    info: Message = {"user": "root", "name": "pymesos test", "hostname": "localhost", "checkpoint": True}
    if not scheduler.is_new:
        info["id"] = {"value": (FOLDER / "framework").read_text()}
    driver = MesosSchedulerDriver(scheduler, info, MASTER)
    threading.Thread(target=kill_when_told, args=(driver, scheduler), daemon=True).start()
    driver.run()


main()
