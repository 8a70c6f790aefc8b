"""Runs a plain shell rule as Snakemake would, without starting Snakemake in the job."""
from __future__ import annotations

import shlex
from typing import Any

from snakemake.common.tbdstring import TBDString
from snakemake.shell import shell

THREAD_VARIABLES = ("OMP_NUM_THREADS", "GOTO_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS",
                    "VECLIB_MAXIMUM_THREADS", "NUMEXPR_NUM_THREADS")
PLAIN_FLAGS = {"temp", "ancient", "multiext"}  # They need nothing within the job.
SCRIPT_BYTES_MAX = 30_000


def _is_plain(job: Any, workflow: Any) -> bool:
    if job.is_group() or not job.is_shell or workflow.remote_execution_settings.precommand:
        return False
    if job.conda_env_spec or job.container_img_url or job.env_modules or job.is_shadow or job.benchmark:
        return False
    if workflow.workflow_settings.cache is not None or job.resources.get("shell_exec") or "tmpdir" in job.rule.shellcmd:
        return False
    # `job.shellcmd` has the main file's names even in a module's rule, and no values that only the job knows.
    if job.rule.module_globals is not workflow.globals or TBDString() in job.shellcmd:
        return False
    if getattr(job.rule.resources.get("tmpdir"), "raw", None) != "system_tmpdir":
        return False
    return all(flag in PLAIN_FLAGS for file in (*job.input, *job.output, *job.log) for flag in file.flags)


def direct_command(job: Any, workflow: Any) -> list[str] | None:
    """Prepares the job's directories and returns its command, or None if it needs Snakemake."""
    if not _is_plain(job, workflow):
        return None
    lines = ["export TMPDIR=${TMPDIR:-/tmp} " + " ".join(f"{name}={job.threads}" for name in THREAD_VARIABLES),
             'export TMP="$TMPDIR" TEMP="$TMPDIR" TEMPDIR="$TMPDIR"',
             # A network file system may show the inputs late.
             f"left={workflow.execution_settings.latency_wait}",
             f'for file in {shlex.join(job.input)}; do until [ -e "$file" ]; do',
             '[ $((left -= 1)) -ge 0 ] || { echo "the input $file is missing on this agent" >&2; exit 1; }',
             "sleep 1; done; done",
             # An attempt that was evicted or lost may have left a part of them.
             f'[ "$CLUSTER_ATTEMPT" = 1 ] || rm -f -- {shlex.join([*job.output, *job.log])}',
             'exec "$0" -c "$1"']
    rule = f"{shell._get_process_prefix()} {job.shellcmd} {shell._process_suffix}".strip()
    command = ["/bin/sh", "-c", "\n".join(lines), shell.get_executable() or "/bin/sh", rule]
    if len("".join(command).encode()) > SCRIPT_BYTES_MAX:
        return None
    workflow.async_run(job.check_protected_output())
    workflow.async_run(job.remove_existing_output())
    for file in (*job.output, *job.log):
        file.prepare()
    return command
