#include "sim/schedules/users.hpp"

#include <algorithm>
#include <utility>

#include "sim/schedules/calendar.hpp"

namespace cluster::sim {
namespace {

using wire::ScheduleAction;

constexpr const char* schedule_names[] = {"backup", "bill", "report"};

JobSpec any_scheduled_job(Random& random, const std::string& name) {
  if (random.chance(1, 3)) {
    JobSpec job = any_batch(random, JobId(name));
    // At the pace of these simulations a launch may be committed after a minute, when the job
    // scheduler has given it up and launched another task.
    for (StageSpec& one : job.stages) one.settings.running_max = 0;
    return job;
  }
  StageSpec stage{.name = "main"};
  stage.command.argv = {"run"};
  stage.resources = Resources::parse("cpus:0.1;mem:10").value();
  stage.attempts_max = 1 + static_cast<std::uint32_t>(random.below(2));
  return {.id = JobId(name), .name = {}, .kind = JobKind::batch, .stages = {stage}};
}

}  // namespace

ScheduleUsers::ScheduleUsers(World& world, TaskCluster& cluster, ScheduleChecker& checker,
                             Coverage& coverage, std::uint64_t rarity)
    : world_(world), cluster_(cluster), checker_(checker), coverage_(coverage), rarity_(rarity) {
  act();
}

std::optional<WallTime> ScheduleUsers::next_due(const ClusterState& state, WallTime after) const {
  std::optional<WallTime> next;
  for (const char* name : schedule_names) {
    const DocumentRecord* document = state.documents().get(document_of_schedule(name));
    if (document == nullptr) continue;
    const auto record = parse_schedule_record(document->value.view());
    if (!record || record->is_paused) continue;
    const auto times = times_between(record->settings, after, after + std::chrono::hours(24));
    if (!times.empty() && (!next || times.front() < *next)) next = times.front();
  }
  return next;
}

void ScheduleUsers::act() {
  SimMaster* master = cluster_.leader();
  if (master != nullptr) {
    const ClusterState& state = master->registry->state();
    for (const char* name : schedule_names) act_on(state, name, master->host->wall_now());
  }
  world_.after(between(world_.random(), std::chrono::minutes(2), std::chrono::minutes(8)),
               [this] { act(); });
}

void ScheduleUsers::act_on(const ClusterState& state, const std::string& name, WallTime now) {
  const DocumentRecord* document = state.documents().get(document_of_schedule(name));
  if (is_removing_) {
    if (document != nullptr) propose(RemoveDocument{document->name, document->revision});
    return;
  }
  if (document == nullptr) return deploy(nullptr, name, nullptr, now);
  const auto record = parse_schedule_record(document->value.view());
  if (!record) return;
  if (is_stopped_) {
    if (record->is_paused) change(state, *document, *record, ScheduleAction::resume, now);
    return;
  }
  switch (world_.random().below(12 * rarity_)) {
    case 0: return change(state, *document, *record, ScheduleAction::pause, now);
    case 1:
    case 2: return change(state, *document, *record, ScheduleAction::resume, now);
    case 3: return change(state, *document, *record, ScheduleAction::run, now);
    case 4:
    case 5: return deploy(document, name, &*record, now);
    case 6:
      coverage_.count("a schedule was removed");
      return propose(RemoveDocument{document->name, document->revision});
    case 7:
    case 8: return change_run(state, *record, now);
    default: return;
  }
}

void ScheduleUsers::deploy(const DocumentRecord* document, const std::string& name,
                           const ScheduleRecord* known, WallTime now) {
  Random& random = world_.random();
  wire::DeployRequest file{.job = any_scheduled_job(random, name), .settings = {}};
  file.job.name = name;
  for (StageSpec& stage : file.job.stages) {
    stage.command.argv.push_back(std::to_string(operations_));  // Other files have other commands.
  }
  const bool keeps_times = known != nullptr && random.chance(1, 2);
  file.schedule = keeps_times ? known->settings : any_times(random);
  file.schedule.missed = static_cast<MissedRuns>(random.below(3));
  file.schedule.overlap = static_cast<RunOverlap>(random.below(4));
  save(document, schedules::create(known, file, "an operator", now), now);
}

void ScheduleUsers::change(const ClusterState& state, const DocumentRecord& document,
                           const ScheduleRecord& record, ScheduleAction action, WallTime now) {
  coverage_.count("an operator chose to " + std::string(word_of(action)));
  save(&document, schedules::change(state, record, action, now), now);
}

void ScheduleUsers::change_run(const ClusterState& state, const ScheduleRecord& record,
                               WallTime now) {
  const JobRecord* job = record.runs.empty() ? nullptr : state.find(JobId(record.runs.back()));
  if (job == nullptr) return;
  if (job->state == JobState::active) {
    return propose(StopJob{.job = job->spec.id, .reason = "the operator said so", .at = now});
  }
  if (job->state != JobState::failed) return;
  coverage_.count("a run was retried");
  const auto& stages = job->spec.stages;
  const std::string stage =
      world_.random().chance(1, 2) ? "" : stages[world_.random().below(stages.size())].name;
  cluster_.checker().batches().on_retry(*job, stage);
  propose(RetryJob{.job = job->spec.id, .stage = stage, .at = now});
}

void ScheduleUsers::save(const DocumentRecord* document, Result<schedules::ChangedSchedule> changed,
                         WallTime now) {
  if (!changed) {
    return cluster_.checker().violated("an operator was refused: " + changed.error().context);
  }
  for (const JobSpec& run : changed->jobs) checker_.on_request(run.id);
  propose(SetDocument{.name = document_of_schedule(changed->record.name),
                      .value = Bytes(to_json(changed->record)),
                      .replaces = document == nullptr ? 0 : document->revision,
                      .jobs = std::move(changed->jobs),
                      .at = now});
}

void ScheduleUsers::propose(ClusterCommand command) {
  if (cluster_.propose(std::move(command))) operations_ += 1;
}

}  // namespace cluster::sim
