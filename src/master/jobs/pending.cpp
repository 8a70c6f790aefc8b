// Explains to users why instances wait.
#include <cstdio>
#include <set>

#include "api/model/holdings.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/text.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/core.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/pending_listing.hpp"
#include "master/jobs/task.hpp"
#include "master/state/disk_quota.hpp"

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

}  // namespace

void JobCore::list_pending(Time now, const StageKey& key, Listing& listing) const {
  const JobRecord& record = instances_.record(key.first);
  const auto stage = static_cast<std::uint32_t>(key.second);
  const StageSpec& spec = record.spec.stages[stage];
  const StageProgress& progress = instances_.jobs().at(key.first).stages[stage];
  PendingInstances& result = listing.result;
  result.total += not_yet_ready(record.tasks[stage], progress);
  const std::size_t waiting = progress.ready.size() + progress.resting;
  const bool is_full = result.rows.size() >= listing.limit;
  const bool may_be_launching = progress.running > 0 && instances_.launching_count() > 0;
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
    if (result.rows.size() >= listing.limit) return;
    const JobTask& task = record.tasks[stage][i];
    wire::TaskRow& row = result.rows.emplace_back();
    row.job = JobRef{key.first.job, stage, i, next_attempt(instances_.record(key.first), task)};
    row.key = {jobs_framework(), task_id_of(record.spec, *row.job)};
    row.name = task_name_of(record.spec, spec);
    row.resources = spec.resources;
    row.status.task = row.key.task;
    row.status.at = waits_since(instance, task, record);
    Statement its = blocked.empty() ? why(now, key, i, ready_why, listing) : blocked;
    row.why = std::move(its.text);
    row.why_typed = std::move(its.reason);
  });
}

// A new leader knows the time only of tasks that have run, or if all wait since the job came.
WallTime JobCore::waits_since(const Instance& instance, const JobTask& task,
                              const JobRecord& record) const {
  const bool is_new_here = instance.state == Instance::State::ready && instance.since > begun_;
  if (is_new_here) {
    return begun_wall_ + std::chrono::duration_cast<WallTime::duration>(instance.since - begun_);
  }
  return task.ended_at != WallTime{} ? task.ended_at : record.submitted_at;
}

// Says what the whole stage waits for; empty if it may start.
Statement JobCore::why_blocked(const StageKey& key) const {
  const auto& [order, stage] = key;
  const JobProgress& book = instances_.jobs().at(order);
  const JobRecord& record = instances_.record(order);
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

Statement JobCore::why(Time now, const StageKey& key, std::uint32_t index, Statement& ready_why,
                       Listing& listing) const {
  const auto& [order, stage] = key;
  const JobProgress& book = instances_.jobs().at(order);
  const Instance& instance = book.stages[stage].instances[index];
  const JobRecord& record = instances_.record(order);
  const auto& specs = record.spec.stages;
  if (instance.state == Instance::State::launching) return reasons::launching();
  if (instance.state == Instance::State::resting) {
    const Duration left = std::max(instance.since - now, Duration::zero());
    return reasons::restart_delay(seconds_of(left), end_of(instance, record.tasks[stage][index]));
  }
  if (book.stages[stage].is_gang && book.stages[stage].resting > 0) {
    return reasons::gang_restarting.of("waits until all members of its gang may start again");
  }
  const std::uint32_t running_max = book.stages[stage].running_max;
  if (running_max > 0 && book.stages[stage].running >= running_max) {
    return reasons::running_max(running_max);
  }
  if (const std::optional<AgentId> home = homes_.home_of(record.spec, index, stage)) {
    return why_not_home(key, index, *home, listing.held_back, listing.features);
  }
  if (std::string why = why_unattachable(record.spec, index, listing.features); !why.empty())
    return reasons::volume_unavailable.of(why);
  if (!ready_why.empty()) return ready_why;
  const Executors executors = executors_of(record, specs[stage]);
  ready_why = executors && executors->empty()
                  ? reasons::executor_pending(specs[stage].settings.executor)
                  : why_ready(order, stage, listing);
  return ready_why;
}

// Says why no agent can attach the instance's external volumes; empty if one can.
std::string JobCore::why_unattachable(const JobSpec& job, std::uint32_t index,
                                      const FeaturesOfAgents& features) const {
  std::string why;
  for (const auto& [agent, its] : features) {
    why = homes_.why_inaccessible(job, index, its.get());
    if (why.empty()) break;
  }
  return why.empty() ? why : "waits for an agent that can attach its volume: " + why;
}

// Says why an instance does not return to its volumes yet.
Statement JobCore::why_not_home(const StageKey& key, std::uint32_t index, const AgentId& home,
                                const HeldBackAgents& held_back,
                                const FeaturesOfAgents& features) const {
  const JobSpec& job = instances_.record(key.first).spec;
  const StageSpec& spec = job.stages[key.second];
  if (std::string why = homes_.why_evacuated(job, index, key.second); !why.empty())
    return reasons::volume_unavailable.of(why);
  if (home.empty()) {
    if (const auto group = find_group_home(registry_, spec.settings); group && group->agent.empty())
      return group->problem;
    if (const VolumeHome* volume = homes_.find_blocking(job, index)) {
      return reasons::volume_unavailable.of("waits for its volume " + volume->volume) +
             (volume->agent.empty() ? "" : " on agent " + volume->agent) + ": " +
             (volume->problem.empty() ? "it changes to another copy" : volume->problem);
    }
    if (const VolumeMove* move = find_move(homes_.of(job.service).volumes, index)) {
      return reasons::volume_unavailable.of("waits until its volumes have moved to agent " +
                                            move->to);
    }
    return reasons::upgrade_needed.of(
        "a newer version of the masters has stored where its volumes are; start all masters "
        "with it");
  }
  if (auto missing = registry::launch_obstacle(registry_, instances_.record(key.first), spec);
      !missing.empty()) {
    return missing;
  }
  std::vector<std::string> own = volumes_of(job, index);
  const std::string& group_name = spec.settings.colocate;
  if (own.empty() && (group_name.empty() || group_name.starts_with(volume_group_prefix)))
    own = ties_of(job, key.second, index).volumes;
  const Statement waits =
      reasons::volume_agent_unavailable(home.value()) + ", which has its " +
      (own.empty() ? "co-location group " + spec.settings.colocate : "volume " + own.front());
  const AgentRecord* agent = registry_.find(home);
  if (agent == nullptr) return waits + " and has been away for long";
  if (agent->state != AgentRecord::State::registered) {
    return waits + " and has been unreachable since " + utc_text(agent->since);
  }
  if (agent->service != AgentRecord::Service::active) {
    return waits + " and is " + registry::to_string(agent->service);
  }
  if (const auto held = held_back.find(home); held != held_back.end()) {
    return waits + (held->second.empty() ? " and is not connected"
                                         : " and gets no tasks at present: " + held->second);
  }
  if (std::string why = unmet_by(home, needs_of_stage(job, key.second), features); !why.empty()) {
    return waits + ", but " + why;
  }
  if (std::string why = PlacementRules::why_never(job, key.second, *agent); !why.empty()) {
    return waits + ", but its placement rules forbid that agent: " + why;
  }
  if (std::string why = why_reservations_exclude(spec, *agent); !why.empty())
    return waits + ", but " + why;
  if (!connected_) return reasons::scheduler_starting();
  if (std::string why = holds_.against(home, key, wall_); !why.empty()) {
    return waits + ", but " + why;
  }
  if (std::string ending = room_maker_.what_for(key); !ending.empty())
    return reasons::preempting.of(ending);
  if (Statement refusal = failure_of(key).refusal; !refusal.empty()) return refusal;
  return waits + ", and too little is free there" +
         reservations_.explain(job, spec.resources, home);
}

// Says when the stage has room at the latest; empty if none is held for it.
std::string JobCore::why_awaited(const StageKey& key) const {
  const AwaitedRoom* room = holds_.room_of(key);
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
std::string JobCore::why_held(const StageKey& key) const {
  if (holds_.empty()) return {};
  const StageSpec& spec = instances_.record(key.first).spec.stages[key.second];
  std::string why;
  std::size_t others = 0;
  for (const auto& [id, agent] : registry_.agents()) {
    const AgentRoom* room = rooms_.find(id);
    if (room == nullptr || !has_room_for(spec, room->free_for(spec))) continue;
    if (!why.empty()) {
      others += holds_.allows(id, key, wall_) && !is_gathered_against(id, key) ? 0 : 1;
    } else if (std::string held = holds_.against(id, key, wall_); !held.empty()) {
      why = "agent " + id.value() + " has room, but " + held;
    }
  }
  return why + (others == 0 ? "" : "; the same holds for " + std::to_string(others) + " more");
}

// Says why no agent could run a task of the stage even if it were idle; empty if one could. `away`
// names an agent that is large enough, but not connected.
Statement JobCore::why_no_agent(const StageKey& key, const std::vector<std::string>& needs,
                                const Listing& listing, std::string& away) const {
  const StageSpec& spec = instances_.record(key.first).spec.stages[key.second];
  const Resources& need = spec.resources;
  const HeldBackAgents& held_back = listing.held_back;
  std::string unmet;     // Why an agent that is large enough does not fit.
  Statement paused;      // An agent that is large enough, but out of service.
  std::string reserved;  // How reservations exclude an agent.
  const AgentRecord* largest = nullptr;
  AgentId absent;
  bool fits = false;
  bool has_ports = spec.settings.network.ports.empty();
  const HeldBackAgents::value_type* would_fit = nullptr;
  for (const auto& [id, agent] : registry_.agents()) {
    // Once one agent fits, only those that are away can change the result.
    if (fits && has_ports && held_back.empty()) break;
    if (fits && has_ports && !held_back.contains(id)) continue;
    if (agent.state != AgentRecord::State::registered) continue;
    const std::string mismatch = why_reservations_exclude(spec, agent);
    if (!mismatch.empty() && (reserved.empty() || !agent.reservations.empty()))
      reserved = "agent " + id.value() + ": " + mismatch;
    const bool is_large_enough = agent.total.contains(need) && mismatch.empty();
    has_ports |= count_ports(agent.total) > 0;
    if (agent.service != AgentRecord::Service::active) {
      if (is_large_enough) {
        paused = unavailable(id) + " is " + registry::to_string(agent.service);
      }
      continue;
    }
    if (std::string why = unmet_by(id, needs, listing.features); !why.empty()) {
      if (is_large_enough) unmet = "agent " + id.value() + ": " + why;
    } else if (is_large_enough) {
      const auto problem = held_back.find(id);
      if (problem == held_back.end()) fits = true;
      if (problem != held_back.end()) would_fit = &*problem;
      const bool is_away = problem != held_back.end() && problem->second.empty();
      if (is_away) absent = id;
    }
    if (largest == nullptr || std::pair(agent.total.cpus(), agent.total.mem()) >
                                  std::pair(largest->total.cpus(), largest->total.mem())) {
      largest = &agent;
    }
  }
  if (absent) away = "agent " + absent.value() + " is not connected";
  if (!fits && !paused.empty() && !unmet.empty()) return paused + "; " + unmet;
  if (!fits && !paused.empty()) return "no agent in service is large enough: " + paused;
  if (largest == nullptr) return reasons::no_agents();
  if (!fits && absent) return unavailable(absent) + " is not connected";
  if (!fits && would_fit != nullptr) {
    return unavailable(would_fit->first) + " gets no tasks at present: " + would_fit->second;
  }
  if (!fits && !unmet.empty()) {
    std::string names;
    for (const std::string& name : needs) names += (names.empty() ? "" : ", ") + name;
    return reasons::feature_missing(names) + " (" + unmet + ")";
  }
  if (!fits && !reserved.empty()) {
    return reasons::reservation_mismatch.of("needs " + need.to_string() +
                                            ", and no agent's reservations allow that (" +
                                            reserved + ")");
  }
  if (!fits) {
    return reasons::no_agent_fits(need.to_string(), largest->total.to_string()) +
           missing_names(registry_.agents(), need);
  }
  if (!has_ports) {
    return reasons::no_ports() + ": add ports:[31000-32000] to an agent's --resources";
  }
  return {};
}

Statement JobCore::why_ready(const JobQueueKey& order, std::size_t stage, Listing& listing) const {
  const JobSpec& job = instances_.record(order).spec;
  const StageSpec& spec = job.stages[stage];
  if (auto missing = registry::launch_obstacle(registry_, instances_.record(order), spec);
      !missing.empty()) {
    return missing;
  }
  const StageFailure failure = failure_of({order, stage});
  const bool waits_for_data = failure.refusal.reason == reasons::volume_agent_unavailable ||
                              failure.refusal.reason == reasons::volume_unavailable ||
                              failure.refusal.reason == reasons::volumes_scattered;
  if (waits_for_data || (!spec.settings.colocate.empty() && !failure.refusal.empty()))
    return failure.refusal;
  const std::size_t agents = registry_.agents().size();
  constexpr std::size_t stages_in_step = 16;  // `needs_of_stage` looks at each stage.
  if (!listing.spend(1 + job.stages.size() / stages_in_step +
                     (spec.settings.gang || !holds_.empty() ? agents : 0))) {
    return reasons::not_examined(job.id.value());
  }
  const bool needs_ports = !spec.settings.network.ports.empty();
  const std::vector<std::string> needs = needs_of_stage(job, stage);
  std::string kind = spec.resources.to_string() + (needs_ports ? " ports" : "");
  if (uses_reserved(spec)) kind += (uses_only_reserved(spec) ? " only " : " with ") + role_of(spec);
  for (const std::string& need : needs) kind += " " + need;
  const auto [known, is_new] = listing.surveys.try_emplace(std::move(kind));
  Listing::Survey& survey = known->second;
  if (is_new) {
    listing.spend(agents);
    survey.why = why_no_agent({order, stage}, needs, listing, survey.away);
  }
  if (!survey.why.empty()) return survey.why;
  if (spec.settings.gang && job.kind == JobKind::batch) {
    if (std::string never = why_gang_never_fits(registry_, spec); !never.empty())
      return reasons::gang_too_large.of(never);
  }
  std::string away = survey.away.empty() ? "" : "; " + survey.away;
  if (uses_only_reserved(spec)) away += "; it uses only what is reserved for role " + role_of(spec);
  away += reservations_.explain(job, spec.resources) + kept_.explain(job, stage, rooms_);
  if (!connected_) return reasons::scheduler_starting();
  if (std::string ending = room_maker_.what_for({order, stage}); !ending.empty())
    return reasons::preempting.of(ending);
  if (!failure.refusal.empty()) return failure.refusal;
  if (std::string awaited = why_awaited({order, stage}); !awaited.empty())
    return reasons::room_awaited.of(awaited);
  if (std::string held = why_held({order, stage}); !held.empty())
    return reasons::room_held.of(held);
  if (failure.forbidden) {
    if (failure.forbidden->empty()) {
      return reasons::no_allowed_resources() + away;
    }
    return reasons::placement_forbidden(*failure.forbidden);
  }
  if (const std::size_t members = instances_.jobs().at(order).stages[stage].ready.size();
      spec.settings.gang && members > 1) {
    return reasons::no_gang_resources(members) + away;
  }
  const char* state = needs_ports            ? ", and a port for each of network.ports, free"
                      : is_best_effort(spec) ? " free or reclaimable"
                                             : " free";
  return reasons::no_free_resources().with("note", away.empty() ? "" : away.substr(2)) + state +
         " at present" + away;
}

}  // namespace cluster::jobs
