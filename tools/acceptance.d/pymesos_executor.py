"""An executor for pymesos that pretends to run the tasks of pymesos_scheduler.py."""
from __future__ import annotations

import typing

from pymesos import Executor, MesosExecutorDriver  # type: ignore[import]

Message = dict[str, typing.Any]


class TestExecutor(Executor):  # type: ignore[misc]
    def launchTask(self, driver: MesosExecutorDriver, task: Message) -> None:  # pylint: disable=invalid-name
        driver.sendStatusUpdate({"task_id": task["task_id"], "state": "TASK_RUNNING"})
        end = {"finishing": "TASK_FINISHED", "failing": "TASK_FAILED"}.get(task["name"])
        if end:
            driver.sendStatusUpdate({"task_id": task["task_id"], "state": end})

    def killTask(self, driver: MesosExecutorDriver, task_id: Message) -> None:  # pylint: disable=invalid-name
        driver.sendStatusUpdate({"task_id": task_id, "state": "TASK_KILLED"})

    def frameworkMessage(self, driver: MesosExecutorDriver, message: str) -> None:  # pylint: disable=invalid-name
        driver.sendFrameworkMessage(message)


MesosExecutorDriver(TestExecutor()).run()
