"""Mutants of the engine of schedules and of the rules between the stages of batches. Their judge is the
simulated cluster with schedules, `cluster sim --workload schedules`, where none is given. mutants.py
explains the fields.
"""

SCHEDULES = ("schedules",)
TASKS = ("tasks",)

ENGINE = [
    ("an engine forgets to store the last time", "src/master/controllers/schedules/core.cpp",
     "    record.last = time;\n", ""),
    ("a schedule's runs begin beside each other", "src/master/controllers/schedules/core.cpp",
     "  const std::size_t most = overlap == RunOverlap::allow ? runs_max : 1;\n",
     "  const std::size_t most = runs_max;\n"),
    ("missed runs begin although they should be skipped", "src/master/controllers/schedules/core.cpp",
     "  if (is_missed && record.settings.missed == MissedRuns::skip) {", "  if (false) {"),
    ("a time is noted without its run", "src/master/controllers/schedules/core.cpp",
     "command.jobs = std::move(jobs);", "command.jobs = {};"),
    ("a run is not stopped for the next one", "src/master/controllers/schedules/core.cpp",
     "  if (live.is_blocked && overlap == RunOverlap::replace && !follows) {", "  if (false) {"),
    ("a run does not know its time", "src/master/controllers/schedules/changes.cpp",
     "= iso_time(time);", "= iso_time(time + std::chrono::hours(1));"),
    ("a schedule that is submitted again forgets what waits", "src/master/controllers/schedules/changes.cpp",
     "  if (known == nullptr || !has_same_times) {", "  if (true) {"),
    ("an hour that clocks show twice has the runs of one", "src/api/calendar/times.cpp",
     "if (times.hours.all()) return next_shown(", "if (times.hours.all()) return next_fixed("),
]

TESTED = [
    ("schedules sleep on when the clock is set back", "src/master/control/key_queue.cpp",
     "is_set_back ? WallTime::max() : at.wall", "is_set_back ? WallTime() : at.wall", (), ("schedules/core_test",)),
]

STAGES = [
    ("a stage does not wait for those before it",
     [("src/master/state/apply_batches.cpp",
       "    if (job.stages[before].outcome == Outcome::open) {\n      return \"stage \"",
       "    if (false) {\n      return \"stage \""),
      ("src/master/jobs/instance_demand.cpp", "    if (!is_over) return before;\n", "")], (), TASKS),
]

MUTANTS = [(*mutant, (), SCHEDULES) for mutant in ENGINE] + TESTED + STAGES
