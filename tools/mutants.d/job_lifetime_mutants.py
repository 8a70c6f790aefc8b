"""Mutants for the lifetime of ended jobs and their files; mutants.py describes the fields."""

STATE = ("jobs/lifetime_test",)
AGENT = ("agentlib/held_files_test",)
FAULTS = ("sim/job_lifetime_test",)

MUTANTS = [
    ("the oldest job of any role is forgotten", "src/master/state/ended_jobs.cpp",
     "pool->shares.victim().second", "pool->jobs.begin()->second", (), STATE),
    ("the record of a failure leaves with the history", "src/master/state/apply_lifetimes.cpp",
     "task.job && registry::lists_failure(", "task.job && false && registry::lists_failure(", (), STATE),
    ("restored masters release the files of jobs that they do not know", "src/master/state/job_files.cpp",
     "restored != 0 && ", "false && ", (), FAULTS),
    ("an application's batch expires", "src/master/state/apply_lifetimes.cpp",
     "if (!spared.contains(job.value())) forget_job", "forget_job", (), FAULTS),
    ("a job's outputs expire by the agent's clock", "src/agentlib/process/sandbox_keeper.cpp",
     "held_[key] = kept;", "insert(needed_, kept);", (), AGENT),
    ("the log of a failure expires by the agent's clock", "src/agentlib/retention/log_archive.cpp",
     "limits_.holds_jobs && ", "false && ", (), AGENT),
]
