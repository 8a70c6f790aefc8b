// Measures the processor time that a leading master needs to begin the runs of very many schedules
// that are due in the same minute. The state machine and the log's entries are real; the log itself
// is missing.
//
//   schedule_bench [--schedules N]
//
// It prints one JSON line. `limit` is the time for submitting the same jobs without schedules.
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>

#include "api/model/format.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/core.hpp"
#include "master/state/command_codec.hpp"

using namespace cluster;

namespace {

constexpr WallTime begin{std::chrono::sys_days(std::chrono::year(2026) / 2 / 1)};
constexpr std::chrono::hours due_after(2);

double cpu_seconds() {
  timespec now{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

// A state that gets its commands as the leader's does: from entries.
struct LeadersState {
  LeadersState() { apply(RaiseFormat{.format = registry::format_newest()}); }

  std::vector<ClusterEvent> apply(const ClusterCommand& command) {
    const Bytes entry = encode(command);
    auto events = state.apply(state.applied().next(), *decode_registry_command(entry.view()));
    if (!events.empty() && events.front().kind == ClusterEvent::Kind::refused) {
      std::fprintf(stderr, "schedule_bench: refused: %s\n", events.front().message.c_str());
      std::exit(1);
    }
    return events;
  }

  ClusterState state;
  master::KeyQueue keys;
};

// Lets the engine act until it waits for a later time.
void settle(schedules::ScheduleCore& core, LeadersState& leader, master::Timestamp at) {
  while (leader.keys.deadline() <= at.now) {
    schedules::ScheduleEffects effects;
    leader.keys.run_due(at, [&](const std::string& key) { core.reconcile(key, at, effects); });
    for (const auto& [schedule, command] : effects.proposals) {
      const auto events = leader.apply(command);
      core.on_result(at, schedule, {});
      core.on(events);
    }
  }
}

ScheduleRecord schedule_named(const std::string& name) {
  StageSpec stage{.name = "main"};
  stage.command.shell = "pg_dump --format=custom sales > backup && upload backup s3://backups/";
  stage.command.environment = {{"PGHOST", "db.example.com"}, {"PGUSER", "backup"}};
  stage.resources = *Resources::parse("cpus:0.5;mem:512");
  const wire::DeployRequest file{.job = {.name = name, .stages = {stage}},
                                 .settings = {},
                                 .schedule = {.times = "0 3 * * *", .time_zone = "Europe/Berlin"}};
  auto made = schedules::create(nullptr, file, "alice", begin);
  if (!made) {
    std::fprintf(stderr, "schedule_bench: %s\n", made.error().message().c_str());
    std::exit(1);
  }
  return std::move(made->record);
}

}  // namespace

int main(int argc, char** argv) {
  std::size_t count = 10'000;
  if (argc == 3 && std::string(argv[1]) == "--schedules") {
    count = static_cast<std::size_t>(std::atoi(argv[2]));
  }
  LeadersState leader;
  for (std::size_t i = 0; i < count; ++i) {
    const ScheduleRecord record = schedule_named("backup-" + std::to_string(i));
    leader.apply(SetDocument{.name = document_of_schedule(record.name),
                             .value = Bytes(to_json(record)),
                             .replaces = 0,
                             .jobs = {},
                             .at = begin});
  }
  master::Timestamp at{.now = Time{}, .wall = begin};
  schedules::ScheduleCore core(leader.state, leader.keys, Logger());
  settle(core, leader, at);

  at.now += due_after;
  at.wall += due_after;
  const double before = cpu_seconds();
  settle(core, leader, at);
  const double taken = cpu_seconds() - before;
  if (leader.state.jobs().size() != count) {
    std::fprintf(stderr, "schedule_bench: only %zu runs began\n", leader.state.jobs().size());
    return 1;
  }

  LeadersState other;
  const double before_jobs = cpu_seconds();
  for (const auto& [id, job] : leader.state.jobs()) {
    other.apply(SubmitJob{.job = job.spec, .at = at.wall});
  }
  std::printf(
      "{\"bench\":\"schedule_start\",\"schedules\":%zu,\"cpu_seconds\":%.3f,"
      "\"limit\":{\"cpu_seconds\":%.3f},\"target\":{\"cpu_seconds\":1}}\n",
      count, taken, cpu_seconds() - before_jobs);
  return 0;
}
