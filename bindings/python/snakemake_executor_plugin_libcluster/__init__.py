"""Runs the jobs of Snakemake on a cluster: `snakemake --executor libcluster --jobs 100`.

Snakemake finds this package by its name, and imports it at every start. So only the executor loads the library.
"""
import os
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from typing import Any, Optional

from snakemake_interface_common.exceptions import WorkflowError
from snakemake_interface_executor_plugins.executors.base import SubmittedJobInfo
from snakemake_interface_executor_plugins.executors.remote import RemoteExecutor
from snakemake_interface_executor_plugins.settings import CommonSettings, ExecutorSettingsBase, SharedFSUsage

CHECK_INTERVAL = 0.2  # In seconds. A check sends no request.

common_settings = CommonSettings(non_local_exec=True, implies_no_shared_fs=False, job_deploy_sources=True,
                                 pass_envvar_declarations_to_cmd=False, auto_deploy_default_storage_provider=False)


@dataclass
class ExecutorSettings(ExecutorSettingsBase):
    # Snakemake evaluates these annotations, and does not understand `str | None`.
    settings: Optional[str] = field(default=None, metadata={
        "parse_func": os.path.abspath, "unparse_func": str,  # Snakemake may change the directory.
        "metavar": "FILE", "help": "A TOML file with further keys for all jobs, such as project, class, user or image."})
    direct: bool = field(default=False, metadata={
        "help": "Run plain shell rules without starting Snakemake in each job, which takes about a second."})

    def __post_init__(self) -> None:
        """Notes the variables that are set from now on, even to the value that they have."""
        self.set_variables: set[bytes] = set()
        if self.direct:
            sys.addaudithook(lambda event, values: self.set_variables.add(values[0]) if event == "os.putenv" else None)


class Executor(RemoteExecutor):
    def __post_init__(self) -> None:
        from snakemake_executor_plugin_libcluster._jobs import Jobs

        if self.workflow.remote_execution_settings.immediate_submit:
            raise WorkflowError("the executor libcluster does not support --immediate-submit")
        self._shared = self.workflow.storage_settings.shared_fs_usage
        # The Snakefile has been read. If it sets variables, each job must read it too.
        self._is_direct = (self.executor_settings.direct and not self.executor_settings.set_variables
                           and SharedFSUsage.INPUT_OUTPUT in self._shared)
        self._jobs = Jobs(self.executor_settings.settings, self.envvars(), self.logger)

    @property
    def next_seconds_between_status_checks(self) -> float:
        return CHECK_INTERVAL

    def get_python_executable(self) -> str:
        return "python" if self._jobs.has_image else str(super().get_python_executable())

    def run_job(self, job: Any) -> None:
        from snakemake_executor_plugin_libcluster._direct import direct_command

        command = direct_command(job, self.workflow) if self._is_direct else None
        # Snakemake's own command line enters the workflow's `workdir` by itself.
        directory = os.getcwd() if command else ""
        if not command and self.workflow.storage_settings.assume_common_workdir:
            directory = self.workflow.workdir_init
        variables = {}
        if SharedFSUsage.SOFTWARE_DEPLOYMENT in self._shared and not self._jobs.has_image:
            variables["PATH"] = os.pathsep.join([*os.get_exec_path(), os.path.dirname(sys.executable)])
        submitted = self._jobs.submit(job, command or ["/bin/sh", "-c", self.format_job_exec(job)], directory, variables)
        self.logger.info(f"Job {job.jobid} was submitted as {submitted}.")
        self.report_job_submission(SubmittedJobInfo(job, external_jobid=submitted))

    async def check_active_jobs(self, active_jobs: list[SubmittedJobInfo]) -> AsyncIterator[SubmittedJobInfo]:
        for active in active_jobs:
            problem = self._jobs.take_outcome(active.external_jobid)
            if problem is None:
                yield active
            elif problem:
                self.report_job_error(active, msg=problem + "\n")
            else:
                self.report_job_success(active)

    def cancel_jobs(self, active_jobs: list[SubmittedJobInfo]) -> None:
        self._jobs.close()  # Snakemake's list lacks the jobs that it is checking.

    def shutdown(self) -> None:
        super().shutdown()
        self._jobs.close()
