#include "master/jobs/pending.hpp"

#include <cstdio>
#include <set>

#include "api/model/holdings.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/text.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/task.hpp"

namespace cluster::jobs {

using reasons::Statement;

namespace {

std::string seconds_of(Duration pause) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", static_cast<double>(pause.count()) / 1e6);
  return text;
}

std::string end_of(const Instance& instance, const JobTask& task) {
  if (!instance.refusal.empty()) return "its launch was refused: " + instance.refusal;
  if (!task.exit) return instance.quick_losses > 0 ? "it was lost" : "it could not start";
  if (task.exit->signal != 0) return "signal " + std::to_string(task.exit->signal);
  return "exit code " + std::to_string(task.exit->code);
}

Statement unavailable(const AgentId& agent) {
  return reasons::agent_unavailable.of("agent " + agent.value()).with("agent", agent.value());
}

std::size_t count_left(const JobTasks& tasks) {
  std::size_t left = 0;
  tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
    if (task.state != JobTask::State::succeeded) left += count;
  });
  return left;
}

// Counts the waiting tasks of an array that the job scheduler has not looked at.
std::size_t not_yet_ready(const JobTasks& tasks, const StageProgress& stage) {
  std::size_t waiting = 0;
  if (stage.next_new == tasks.size() || stage.has_outcome) return 0;
  tasks.for_each_run([&](std::size_t first, std::size_t count, const JobTask& task) {
    const std::size_t next = std::max<std::size_t>(first, stage.next_new);
    if (task == JobTask() && next < first + count) waiting += first + count - next;
  });
  return waiting;
}

// Says which of the needed resources no agent has at all: "; no agent offers cpu; did you mean
// cpus?".
template <class Agents>
std::string missing_names(const Agents& agents, const Resources& need) {
  std::set<std::string> known;
  for (const auto& [id, agent] : agents) {
    for (const auto& [name, value] : agent.total.values()) known.insert(name);
  }
  std::string text;
  for (const auto& [name, value] : need.values()) {
    if (known.contains(name)) continue;
    const std::string meant = nearest(name, {known.begin(), known.end()});
    text += "; no agent offers " + name + (meant.empty() ? "" : "; did you mean " + meant + "?");
  }
  return text;
}

// Preemptions are frequent and brief, so they alone are not worth a look at all agents.
bool has_lasting_holds(const Ledger& ledger) {
  return ledger.has(HoldKind::booking) || ledger.has(HoldKind::backfill) ||
         ledger.has(HoldKind::gathering);
}

class PendingReasons {
 public:
  PendingReasons(const Parts& parts, Time now, PendingListing& listing)
      : parts_(parts), now_(now), listing_(listing) {}

  void list_pending(const StageKey&) const;

 private:
  WallTime waits_since(const Instance&, const JobTask&, const JobRecord&) const;
  Statement why_blocked(const StageKey&) const;
  Statement why(const StageKey&, std::uint32_t index, Statement& ready_why) const;
  std::string why_unattachable(const JobSpec&, std::uint32_t index) const;
  Statement why_not_home(const StageKey&, std::uint32_t index, const AgentId& home) const;
  std::string why_awaited(const StageKey&) const;
  std::string why_held(const StageKey&) const;
  Candidate candidate_of(const AgentRecord&, const Resources* free = nullptr) const;
  Statement why_no_agent(const StageKey&, const Filters&, std::string& away) const;
  Statement why_ready(const StageKey&) const;

  const Parts& parts_;
  const Time now_;
  PendingListing& listing_;
};

void PendingReasons::list_pending(const StageKey& key) const {
  const JobRecord& record = parts_.instances.record(key.first);
  const auto stage = static_cast<std::uint32_t>(key.second);
  const StageSpec& spec = record.spec.stages[stage];
  const StageProgress& progress = parts_.instances.jobs().at(key.first).stages[stage];
  PendingInstances& result = listing_.result;
  result.total += not_yet_ready(record.tasks[stage], progress);
  const std::size_t waiting = progress.ready.size() + progress.resting;
  const bool is_full = result.rows.size() >= listing_.limit;
  const bool may_be_launching = progress.running > 0 && parts_.instances.launching_count() > 0;
  if (!may_be_launching && (waiting == 0 || is_full)) {
    result.total += waiting;
    return;
  }
  const Statement blocked = is_full || waiting == 0 ? Statement() : why_blocked(key);
  Statement ready_why;  // It is the same for all ready instances.
  progress.instances.for_each_used([&](std::uint32_t i) {
    const Instance& instance = progress.instances[i];
    if (instance.state != Instance::State::ready && instance.state != Instance::State::resting &&
        instance.state != Instance::State::launching) {
      return;
    }
    ++result.total;
    if (result.rows.size() >= listing_.limit) return;
    const JobTask& task = record.tasks[stage][i];
    wire::TaskRow& row = result.rows.emplace_back();
    row.job =
        JobRef{key.first.job, stage, i, next_attempt(parts_.instances.record(key.first), task)};
    row.key = {jobs_framework(), task_id_of(record.spec, *row.job)};
    row.name = task_name_of(record.spec, spec);
    row.resources = spec.resources;
    row.status.task = row.key.task;
    row.status.at = waits_since(instance, task, record);
    Statement its = blocked.empty() ? why(key, i, ready_why) : blocked;
    row.why = std::move(its.text);
    row.why_typed = std::move(its.reason);
  });
}

// A new leader knows the time only of tasks that have run, or if all wait since the job came.
WallTime PendingReasons::waits_since(const Instance& instance, const JobTask& task,
                                     const JobRecord& record) const {
  const bool is_new_here =
      instance.state == Instance::State::ready && instance.since > parts_.begun;
  if (is_new_here) {
    return parts_.begun_wall +
           std::chrono::duration_cast<WallTime::duration>(instance.since - parts_.begun);
  }
  return task.ended_at != WallTime{} ? task.ended_at : record.submitted_at;
}

// Says what the whole stage waits for; empty if it may start.
Statement PendingReasons::why_blocked(const StageKey& key) const {
  const auto& [order, stage] = key;
  const JobProgress& book = parts_.instances.jobs().at(order);
  const JobRecord& record = parts_.instances.record(order);
  const auto& specs = record.spec.stages;
  if (record.is_held) return reasons::job_held();
  if (!record.waits_for.empty()) return reasons::job_pending(record.waits_for.front().value());
  if (const auto before = JobInstances::blocked_by(book, book.stages[stage])) {
    const bool has_begun = book.has_outcomes && record.stages[stage].began_at != WallTime{};
    return reasons::stage_pending(specs[*before].name, count_left(record.tasks[*before]),
                                  record.tasks[*before].size()) +
           (has_begun ? ", which computes lost outputs again" : "");
  }
  const StageProgress& progress = book.stages[stage];
  if (!progress.is_gang || progress.running == 0) return {};
  return reasons::gang_restarting.of(
      "its gang restarts as a whole when the other members have stopped (" +
      std::to_string(progress.running) + " left)");
}

Statement PendingReasons::why(const StageKey& key, std::uint32_t index,
                              Statement& ready_why) const {
  const auto& [order, stage] = key;
  const JobProgress& book = parts_.instances.jobs().at(order);
  const Instance& instance = book.stages[stage].instances[index];
  const JobRecord& record = parts_.instances.record(order);
  const auto& specs = record.spec.stages;
  if (instance.state == Instance::State::launching) return reasons::launching();
  if (instance.state == Instance::State::resting) {
    const Duration left = std::max(instance.since - now_, Duration::zero());
    return reasons::restart_delay(seconds_of(left), end_of(instance, record.tasks[stage][index]));
  }
  if (book.stages[stage].is_gang && book.stages[stage].resting > 0) {
    return reasons::gang_restarting.of("waits until all members of its gang may start again");
  }
  const std::uint32_t running_max = book.stages[stage].running_max;
  if (running_max > 0 && book.stages[stage].running >= running_max) {
    return reasons::running_max(running_max);
  }
  if (const std::optional<AgentId> home = parts_.homes.home_of(record.spec, index, stage)) {
    return why_not_home(key, index, *home);
  }
  if (std::string why = why_unattachable(record.spec, index); !why.empty())
    return reasons::volume_unavailable.of(why);
  if (!ready_why.empty()) return ready_why;
  const Executors executors = parts_.executors_of(key);
  ready_why = executors && executors->empty()
                  ? reasons::executor_pending(specs[stage].settings.executor)
                  : why_ready(key);
  return ready_why;
}

// Says why no agent can attach the instance's external volumes; empty if one can.
std::string PendingReasons::why_unattachable(const JobSpec& job, std::uint32_t index) const {
  std::string why;
  for (const auto& [agent, its] : listing_.features) {
    why = parts_.homes.why_inaccessible(job, index, its.get());
    if (why.empty()) break;
  }
  return why.empty() ? why : "waits for an agent that can attach its volume: " + why;
}

// Says why an instance does not return to its volumes yet.
Statement PendingReasons::why_not_home(const StageKey& key, std::uint32_t index,
                                       const AgentId& home) const {
  const JobSpec& job = parts_.job_of(key);
  const StageSpec& spec = job.stages[key.second];
  if (std::string why = parts_.homes.why_evacuated(job, index, key.second); !why.empty())
    return reasons::volume_unavailable.of(why);
  if (home.empty()) {
    if (const auto group = find_group_home(parts_.state, spec.settings);
        group && group->agent.empty())
      return group->problem;
    if (const VolumeHome* volume = parts_.homes.find_blocking(job, index)) {
      return reasons::volume_unavailable.of("waits for its volume " + volume->volume) +
             (volume->agent.empty() ? "" : " on agent " + volume->agent) + ": " +
             (volume->problem.empty() ? "it changes to another copy" : volume->problem);
    }
    if (const VolumeMove* move = find_move(parts_.homes.of(job.service).volumes, index)) {
      return reasons::volume_unavailable.of("waits until its volumes have moved to agent " +
                                            move->to);
    }
    return reasons::upgrade_needed.of(
        "a newer version of the masters has stored where its volumes are; start all masters "
        "with it");
  }
  if (auto missing = parts_.launch_obstacle(key); !missing.empty()) {
    return missing;
  }
  std::vector<std::string> own = volumes_of(job, index);
  const std::string& group_name = spec.settings.colocate;
  if (own.empty() && (group_name.empty() || group_name.starts_with(volume_group_prefix)))
    own = ties_of(job, key.second, index).volumes;
  const Statement waits =
      reasons::volume_agent_unavailable(home.value()) + ", which has its " +
      (own.empty() ? "co-location group " + spec.settings.colocate : "volume " + own.front());
  const AgentRecord* agent = parts_.state.find(home);
  if (agent == nullptr) return waits + " and has been away for long";
  const Candidate candidate = candidate_of(*agent);
  const Verdict verdict = parts_.filters_of(key).judge(candidate, {Obstacle::size});
  switch (verdict.obstacle) {
    case Obstacle::away: return waits + " and has been unreachable since " + utc_text(agent->since);
    case Obstacle::out_of_service: return waits + " and is " + registry::to_string(agent->service);
    case Obstacle::unusable:
      if (candidate.problem->empty()) return waits + " and is not connected";
      return waits + " and gets no tasks at present: " + *candidate.problem;
    case Obstacle::spot:
    case Obstacle::rule:
      return waits + ", but its placement rules forbid that agent: " + verdict.why;
    case Obstacle::reserved:
    case Obstacle::feature:
    case Obstacle::executor:
    case Obstacle::held: return waits + ", but " + verdict.why;
    case Obstacle::none:
    case Obstacle::size:
    case Obstacle::room: break;
  }
  if (!parts_.is_connected) return reasons::scheduler_starting();
  if (std::string ending = parts_.room_maker.what_for(key); !ending.empty())
    return reasons::preempting.of(ending);
  if (Statement refusal = parts_.failures.of(key).refusal; !refusal.empty()) return refusal;
  return waits + ", and too little is free there" +
         parts_.reservations.explain(job, spec.resources, home);
}

// Says when the stage has room at the latest; empty if none is held for it.
std::string PendingReasons::why_awaited(const StageKey& key) const {
  const AwaitedRoom* room = parts_.gathering.room_of(key);
  const std::optional<AwaitedRoom>& awaited = parts_.backfill.awaited();
  if (room == nullptr && awaited && awaited->stage == key) room = &*awaited;
  if (room == nullptr) return {};
  if (room->start) {
    return "starts at the latest at " + utc_text(*room->start).substr(0, 16) + "Z, when " +
           room->last_task + " ends on " + room->last_agent.value();
  }
  const std::size_t others = room->agents.size() - 1;
  return "waits until enough tasks have ended on " + room->agents.begin()->value() +
         (others == 0 ? "" : " and " + std::to_string(others) + " more") +
         ", where no others start";
}

// Says which agent has room for the stage, but is held for others; empty if none.
std::string PendingReasons::why_held(const StageKey& key) const {
  if (!has_lasting_holds(parts_.ledger)) return {};
  const Filters filters = parts_.filters_of(key);
  std::string why;
  std::size_t held = 0;
  for (const auto& [id, agent] : parts_.state.agents()) {
    const AgentRoom* room = parts_.ledger.on(id).empty() ? nullptr : parts_.rooms.find(id);
    if (room == nullptr) continue;
    const Verdict verdict =
        filters.judge(candidate_of(agent, &room->free_for(parts_.spec_of(key))));
    if (verdict.obstacle == Obstacle::held && ++held == 1)
      why = "agent " + id.value() + " has room, but " + verdict.why;
  }
  return why + (held <= 1 ? "" : "; the same holds for " + std::to_string(held - 1) + " more");
}

// The master knows more of an agent than the last round, which has seen only those with room.
Candidate PendingReasons::candidate_of(const AgentRecord& agent, const Resources* free) const {
  const auto features = listing_.features.find(agent.id);
  const auto problem = listing_.held_back.find(agent.id);
  return {.agent = agent,
          .features = features == listing_.features.end() ? parts_.rooms.features_of(agent.id)
                                                          : &features->second.get(),
          .free = free,
          .problem = problem == listing_.held_back.end() ? nullptr : &problem->second};
}

// Says why no agent could run a task of the stage even if it were idle; empty if one could. `away`
// names an agent that is large enough, but not connected.
Statement PendingReasons::why_no_agent(const StageKey& key, const Filters& filters,
                                       std::string& away) const {
  const Resources& need = parts_.spec_of(key).resources;
  std::string unmet;     // Why an agent that is large enough does not fit.
  Statement paused;      // An agent that is large enough, but out of service.
  std::string reserved;  // How reservations exclude an agent.
  Statement blocked;     // An agent that would fit, but has a problem.
  const AgentRecord* largest = nullptr;
  AgentId absent;
  bool fits = false;
  bool lacks_ports = false;
  for (const auto& [id, agent] : parts_.state.agents()) {
    // Once one agent fits, only those that are away can change the result.
    if (fits && listing_.held_back.empty()) break;
    if (fits && !listing_.held_back.contains(id)) continue;
    const Candidate candidate = candidate_of(agent);
    const Verdict verdict = filters.judge(
        candidate, {Obstacle::out_of_service, Obstacle::size, Obstacle::spot, Obstacle::rule});
    if (verdict.obstacle == Obstacle::away) continue;
    const bool is_active = agent.service == AgentRecord::Service::active;
    const auto size_of = [](const AgentRecord& one) {
      return std::pair(one.total.cpus(), one.total.mem());
    };
    if (is_active && (largest == nullptr || size_of(agent) > size_of(*largest))) largest = &agent;
    if (!agent.total.contains(need)) continue;  // A lack of mapped ports is named last.
    if (verdict.obstacle == Obstacle::reserved) {
      if (reserved.empty() || !agent.reservations.empty())
        reserved = "agent " + id.value() + ": " + verdict.why;
    } else if (!is_active) {
      paused = unavailable(id) + " is " + registry::to_string(agent.service);
    } else if (verdict.obstacle == Obstacle::feature) {
      unmet = "agent " + id.value() + ": " + verdict.why;
    } else if (verdict.fits()) {
      (has_room_for(parts_.spec_of(key), agent.total) ? fits : lacks_ports) = true;
    } else if (candidate.problem->empty()) {
      absent = id;
    } else {
      blocked = unavailable(id) + " gets no tasks at present: " + *candidate.problem;
    }
  }
  if (absent) away = "agent " + absent.value() + " is not connected";
  if (fits) return {};
  if (!paused.empty() && !unmet.empty()) return paused + "; " + unmet;
  if (!paused.empty()) return "no agent in service is large enough: " + paused;
  if (largest == nullptr) return reasons::no_agents();
  if (absent) return unavailable(absent) + " is not connected";
  if (!blocked.empty()) return blocked;
  if (!unmet.empty()) {
    std::string names;
    for (const std::string& name : filters.needs()) names += (names.empty() ? "" : ", ") + name;
    return reasons::feature_missing(names) + " (" + unmet + ")";
  }
  if (!reserved.empty()) {
    return reasons::reservation_mismatch.of("needs " + need.to_string() +
                                            ", and no agent's reservations allow that (" +
                                            reserved + ")");
  }
  if (lacks_ports)
    return reasons::no_ports() + ": add ports:[31000-32000] to an agent's --resources";
  return reasons::no_agent_fits(need.to_string(), largest->total.to_string()) +
         missing_names(parts_.state.agents(), need);
}

Statement PendingReasons::why_ready(const StageKey& key) const {
  const auto& [order, stage] = key;
  const JobSpec& job = parts_.instances.record(order).spec;
  const StageSpec& spec = job.stages[stage];
  if (auto missing = parts_.launch_obstacle(key); !missing.empty()) {
    return missing;
  }
  const StageFailure failure = parts_.failures.of(key);
  const bool waits_for_data = failure.refusal.reason == reasons::volume_agent_unavailable ||
                              failure.refusal.reason == reasons::volume_unavailable ||
                              failure.refusal.reason == reasons::volumes_scattered;
  if (waits_for_data || (!spec.settings.colocate.empty() && !failure.refusal.empty()))
    return failure.refusal;
  const std::size_t agents = parts_.state.agents().size();
  constexpr std::size_t stages_in_step = 16;  // `needs_of_stage` looks at each stage.
  if (!listing_.spend(1 + job.stages.size() / stages_in_step +
                      (spec.settings.gang || has_lasting_holds(parts_.ledger) ? agents : 0))) {
    return reasons::not_examined(job.id.value());
  }
  const bool needs_ports = !spec.settings.network.ports.empty();
  const Filters filters(job, stage);
  std::string kind =
      spec.resources.to_string() + " " + std::to_string(spec.settings.network.ports.size());
  if (is_best_effort(spec)) kind += " best-effort";
  if (uses_reserved(spec)) kind += (uses_only_reserved(spec) ? " only " : " with ") + role_of(spec);
  for (const std::string& need : filters.needs()) kind += " " + need;
  const auto [known, is_new] = listing_.surveys.try_emplace(std::move(kind));
  PendingListing::Survey& survey = known->second;
  if (is_new) {
    listing_.spend(agents);
    survey.why = why_no_agent(key, filters, survey.away);
  }
  if (!survey.why.empty()) return survey.why;
  if (spec.settings.gang && job.kind == JobKind::batch) {
    if (std::string never = why_gang_never_fits(parts_.state, spec); !never.empty())
      return reasons::gang_too_large.of(never);
  }
  std::string away = survey.away.empty() ? "" : "; " + survey.away;
  if (uses_only_reserved(spec)) away += "; it uses only what is reserved for role " + role_of(spec);
  away += parts_.reservations.explain(job, spec.resources) + parts_.kept.explain(job, stage);
  if (!parts_.is_connected) return reasons::scheduler_starting();
  if (std::string ending = parts_.room_maker.what_for(key); !ending.empty())
    return reasons::preempting.of(ending);
  if (!failure.refusal.empty()) return failure.refusal;
  if (std::string awaited = why_awaited(key); !awaited.empty())
    return reasons::room_awaited.of(awaited);
  if (std::string held = why_held(key); !held.empty()) return reasons::room_held.of(held);
  if (failure.forbidden) {
    if (failure.forbidden->empty()) {
      return reasons::no_allowed_resources() + away;
    }
    return reasons::placement_forbidden(*failure.forbidden);
  }
  if (const std::size_t members = parts_.instances.jobs().at(order).stages[stage].ready.size();
      spec.settings.gang && members > 1) {
    return reasons::no_gang_resources(members) + away;
  }
  const char* state = needs_ports            ? ", and a port for each of network.ports, free"
                      : is_best_effort(spec) ? " free or reclaimable"
                                             : " free";
  return reasons::no_free_resources().with("note", away.empty() ? "" : away.substr(2)) + state +
         " at present" + away;
}

// A step ends with the job that reaches one of these.
constexpr std::size_t listed_jobs_per_step = 1'000;
constexpr std::size_t listed_rows_per_step = 1'000;
constexpr std::size_t examined_agents_per_step = 10'000;

// Returns the jobs for which one of the names is that of the job, its service or one of its tasks.
std::set<JobQueueKey> jobs_named(const JobNames& known, const std::set<std::string>& names) {
  std::set<JobQueueKey> jobs;
  for (const std::string& name : names) {
    jobs.insert(known.called(name).begin(), known.called(name).end());
    for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1)) {
      const std::string id = name.substr(0, dot);
      for (const JobQueueKey& order : known.called(id)) {
        if (order.job.value() == id) jobs.insert(order);
      }
    }
  }
  return jobs;
}

}  // namespace

bool continue_listing(const Parts& parts, Time now, PendingListing& listing) {
  if (!listing.first) listing.first = jobs_named(parts.instances.names(), listing.named);
  const std::set<JobQueueKey>& first = *listing.first;
  const std::vector<wire::TaskRow>& rows = listing.result.rows;
  std::size_t jobs = 0;
  const auto is_step_over = [&, rows_before = rows.size(), budget_before = listing.budget] {
    return jobs >= listed_jobs_per_step || rows.size() - rows_before >= listed_rows_per_step ||
           budget_before - listing.budget >= examined_agents_per_step;
  };
  const auto list = [&](const JobQueueKey& order, bool is_named) {
    ++jobs;
    const auto book = parts.instances.jobs().find(order);
    if (book == parts.instances.jobs().end() || !book->second.active) return;
    if (listing.only && listing.only != order.job) return;
    for (std::size_t stage = 0; stage < book->second.stages.size(); ++stage) {
      // Each stage of a named job has a row, which carries its reason.
      listing.limit = is_named ? std::max(listing.rows_max, rows.size() + 1) : listing.rows_max;
      PendingReasons(parts, now, listing).list_pending({order, stage});
    }
  };
  const auto after = [](const std::set<JobQueueKey>& all, const std::optional<JobQueueKey>& last) {
    return last ? all.upper_bound(*last) : all.begin();
  };

  for (auto at = after(first, listing.last_named); at != first.end(); ++at) {
    if (is_step_over()) return false;
    list(*at, true);
    listing.last_named = *at;
  }
  if (!listing.with_others) return true;
  const std::set<JobQueueKey>& others = listing.only
                                            ? parts.instances.names().called(listing.only.value())
                                            : parts.instances.unplaced();
  for (auto at = after(others, listing.last_other); at != others.end(); ++at) {
    if (is_step_over()) return false;
    if (rows.size() >= listing.rows_max && ++listing.counted > PendingInstances::counted_jobs_max)
      break;
    if (!first.contains(*at)) list(*at, false);
    listing.last_other = *at;
  }
  return true;
}

}  // namespace cluster::jobs
