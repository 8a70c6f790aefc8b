#include "master/jobs/held/gathering.hpp"

#include <algorithm>
#include <compare>
#include <functional>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/round/array_shares.hpp"
#include "master/jobs/special_resources.hpp"

namespace cluster::jobs {
namespace {

constexpr std::size_t gathering_window = 200;  // A search examines so many further agents.
constexpr std::size_t gathered_tasks_max = 64;
constexpr std::size_t agents_per_batch_task = 16;  // Batches hold a small part of the cluster.
constexpr std::size_t spare_agents_max = 4;
constexpr Duration gathering_review_max = std::chrono::seconds(10);
// A search compares all agents, so the pause after it grows with their number.
constexpr Duration pause_per_agent = std::chrono::microseconds(100);

struct TaskStanding {
  std::string role{};
  Precedence precedence{};
};

TaskStanding standing_of_task(const ClusterState& state, const TaskRecord& task) {
  if (const JobRecord* job = task.job ? state.find(task.job->job) : nullptr)
    return {role_of(job->spec.stages[task.job->stage]), precedence_of(job->spec, task.job->stage)};
  const FrameworkRecord* framework = state.find(task.key.framework);
  return {.role = framework == nullptr || framework->role.empty() ? "*" : framework->role};
}

// Decides which running tasks a waiting stage counts on: they are expected to end, and the tasks
// that would follow them have to yield.
struct ExpectedEnds {
  bool operator()(const TaskRecord& task) const {
    const StageSpec& spec = job.stages[stage];
    if (task.launched_at < launched_from || (task.job && task.job->job == job.id)) return false;
    // The end of such a task leaves enough room at once, which goes to whoever is first.
    const Resources& size = task.resources;
    if (!spec.settings.gang && size.contains(spec.resources)) return false;
    const TaskStanding its = standing_of_task(state, task);
    const auto order = compare_precedence(state, its.precedence, its.role,
                                          precedence_of(job, stage), role_of(spec));
    if (its.precedence.is_service || std::is_gt(order)) return false;
    if (its.precedence.task_class == TaskClass::best_effort) {
      const auto lent = allocator.best_effort_room(task.agent);
      if (lent && lent->reserved.cpus() < size.cpus()) return false;
    }
    if (its.role == role_of(spec)) return std::is_lt(order) || is_starving;
    return allocator.can_spare(its.role, size, role_of(spec)) &&
           (std::is_lt(order) || is_starving || yielding.contains(its.role) ||
            allocator.goes_before(role_of(spec), its.role));
  }

  const ClusterState& state;
  const Allocator& allocator;
  const JobSpec& job;
  std::size_t stage = 0;
  WallTime launched_from{};
  bool is_starving = false;
  std::set<std::string>
      yielding{};  // These roles count, although the hold has reduced their share.
};

// Returns what the expected ends on these agents set free, by role.
std::map<std::string, Resources> expected_by_role(const ExpectedEnds& expected,
                                                  const std::vector<const AgentRecord*>& agents) {
  std::map<std::string, Resources> sums;
  for (const AgentRecord* agent : agents) {
    const TasksOfAgent* its = expected.state.tasks_of(agent->id);
    if (its == nullptr) continue;
    for (const TaskKey& key : its->keys) {
      const TaskRecord* task = expected.state.find(key);
      if (task == nullptr || is_terminal(task->status.state) || !expected(*task)) continue;
      Resources& sum = sums[standing_of_task(expected.state, *task).role];
      if (sum.compatible(task->resources)) sum += task->resources;
    }
  }
  return sums;
}

// True if the role exceeds a limit with `need` now, and none after the expected ends.
bool ends_lift_limits(const ExpectedEnds& expected, const std::map<std::string, Resources>& ending,
                      const Resources& need) {
  if (ending.empty()) return false;
  const std::string& own = role_of(expected.job.stages[expected.stage]);
  bool is_exceeded = false;
  for (const RoleUse& use : expected.allocator.role_uses()) {
    const RoleRecord* role =
        rules::is_role_within(own, use.role) ? expected.state.roles().get(use.role) : nullptr;
    if (role == nullptr) continue;
    for (const auto& [name, limit] : role->limit) {
      Scalar used = use.used.scalar(name) + need.scalar(name);
      if (need.scalar(name) == Scalar() || used <= limit) continue;
      is_exceeded = true;
      for (const auto& [its, sum] : ending) {
        if (rules::is_role_within(its, use.role)) used = used - sum.scalar(name);
      }
      if (used > limit) return false;
    }
  }
  return is_exceeded;
}

// Also holds an agent where the stage would have had its room by now, because the tasks on the
// chosen ones may run much longer.
void add_spare_agents(GatheredRoom& gathered, const GatheredRoom& before, RoomSearch search,
                      ExpectedEnds expected, StageAgents& agents) {
  const auto add_best = [&](std::vector<const AgentRecord*> among) {
    std::erase_if(among, [&](const auto* one) { return gathered.room.agents.contains(one->id); });
    search.among = std::move(among);
    search.is_awaited = expected;
    const auto found = find_room(expected.state, gathered.room.stage, agents, search);
    if (!found) return;
    gathered.spares.insert(found->last_agent);
    gathered.room.agents.insert(found->last_agent);
    gathered.room.start.reset();
  };
  search.tasks = 1;
  const std::vector<const AgentRecord*> all = std::exchange(search.among, {});
  for (const AgentRecord* agent : all) {
    if (before.spares.contains(agent->id)) add_best({agent});
  }
  expected.launched_from = std::max(expected.launched_from, before.since);
  if (gathered.spares.size() < spare_agents_max) add_best(all);
}

}  // namespace

void Gathering::on(const ClusterEvent& event, WallTime wall) {
  if (event.kind != ClusterEvent::Kind::task_ended) return;
  const TaskRecord* task = inventory_.state.find(event.task);
  if (task == nullptr || task->status.reason == "evicted" || task->status.state == TaskState::lost)
    return;
  const JobRecord* job = task->job ? inventory_.state.find(task->job->job) : nullptr;
  // A job that somebody has stopped says nothing about the time that tasks take.
  if (job != nullptr && (job->spec.kind == JobKind::service ||
                         (task->kill_requested && job->state != JobState::active)))
    return;
  waits_.on_task_ended(wall - task->launched_at);
}

void Gathering::remove(const JobClass& its_class) {
  waits_.remove(its_class);
  if (gather(its_class, std::nullopt)) failures_.on_holds_changed();
}

void Gathering::on_launch(const JobClass& its_class, Time now) {
  waits_.find(its_class)->served_at = now;
  const auto known = gathered_.find(its_class);
  if (known == gathered_.end()) return;
  GatheredRoom& one = known->second;
  one.review_at = std::min(one.review_at, now + std::chrono::milliseconds(500));
  if (!std::exchange(one.is_used, true)) inventory_.ledger.end_yielding(one.holder);
}

// Sets or ends the hold of a class. Returns true if it had one.
bool Gathering::gather(const JobClass& its_class, std::optional<GatheredRoom> room) {
  const auto before = gathered_.extract(its_class);
  if (before) inventory_.ledger.remove(before.mapped().holder);
  if (!room) return !before.empty();
  room->holder = {.kind = HoldKind::gathering, .number = ++holders_};
  Hold row{.holder = room->holder,
           .wanted = room->need,
           .account = {.role = its_class.role},
           .stage = room->room.stage,
           .needed_at = room->room.start,
           .precedence = its_class.in_team,
           .yielding = room->yielding};
  inventory_.ledger.add(row);
  for (const AgentId& agent : room->room.agents) {
    row.agent = agent;
    inventory_.ledger.add(row);
  }
  gathered_.emplace(its_class, *std::move(room));
  return !before.empty();
}

// A role has one hold for its batches. With its sub-roles, it leaves half of all to other teams.
bool Gathering::may_gather(const JobClass& its_class) const {
  const bool is_service = its_class.precedence.is_service;
  std::size_t all = 0;
  std::size_t of_team = 0;
  const std::string team = its_class.role.substr(0, its_class.role.find('/'));
  for (const auto& [other, room] : gathered_) {
    if (other.precedence.is_service != is_service) continue;
    ++all;
    if (rules::is_role_within(other.role, team)) ++of_team;
    if (!is_service && other.role == its_class.role && other.in_team >= its_class.in_team)
      return false;
  }
  const std::size_t most = inventory_.tuning.gathering_max;
  return all < most && of_team < most / 2 && !gathered_.contains(its_class);
}

// True if the agent is held for another class that does not rank lower.
bool Gathering::is_gathered_before(const AgentId& agent, const JobClass& its_class) const {
  return std::ranges::any_of(gathered_, [&](const auto& other) {
    return other.second.room.agents.contains(agent) && other.first != its_class &&
           std::is_gteq(compare_precedence(inventory_.state, other.first.in_team, other.first.role,
                                           its_class.in_team, its_class.role));
  });
}

const AwaitedRoom* Gathering::room_of(const StageKey& stage) const {
  for (const auto& [its_class, one] : gathered_) {
    if (one.room.stage == stage && !one.room.agents.empty()) return &one.room;
  }
  return nullptr;
}

void Gathering::begin(Time now, const Market& market, const Failures::Refusals& refusals) {
  if (now < gather_at_) return;
  std::vector<JobClass> classes = waits_.take_turns(now);
  const auto comes_first = [&](const JobClass& a, const JobClass& b) {
    const auto order = compare_precedence(inventory_.state, a.in_team, a.role, b.in_team, b.role);
    return std::is_neq(order) ? std::is_gt(order) : market.allocator.goes_before(a.role, b.role);
  };
  while (!classes.empty()) {
    const auto first = std::ranges::min_element(classes, comes_first);
    const JobClass its_class = std::move(*first);
    classes.erase(first);
    if (!may_gather(its_class)) continue;
    const StageKey stage = next_stage_of(its_class);
    const auto refusal = refusals.find(stage);
    if (refusal != refusals.end() && refusal->second.reason != reasons::quota_exceeded) continue;
    gather(its_class, search_room(now, its_class, stage, nullptr, market));
    gather_at_ = std::max(gather_at_, now) +
                 pause_per_agent * static_cast<std::int64_t>(inventory_.state.agents().size());
    if (!market.has_time()) return;
  }
}

Time Gathering::review(Time now, const Market& market) {
  std::vector<JobClass> due;
  for (const auto& [its_class, one] : gathered_) {
    if (one.review_at <= now || inventory_.count_waiting(one.room.stage) == 0)
      due.push_back(its_class);
  }
  Time next = time_never;
  for (const JobClass& its_class : due) {
    const GatheredRoom before = gathered_.at(its_class);
    const bool waits = inventory_.count_waiting(before.room.stage) > 0;
    const StageKey stage = waits ? before.room.stage : next_stage_of(its_class);
    auto room = search_room(now, its_class, stage, &before, market);
    if (!room || room->room != before.room || room->yielding != before.yielding) {
      failures_.on_holds_changed();
      next = now;  // Others may start where room was held.
    }
    gather(its_class, std::move(room));
    if (!market.has_time()) break;
  }
  for (const auto& [its_class, one] : gathered_) next = std::min(next, one.review_at);
  return std::max(next, now);
}

// The jobs of a class may differ in their rules, so one that fits nowhere must not stand for all.
StageKey Gathering::next_stage_of(const JobClass& its_class) {
  const auto& members = inventory_.instances.waiting().classes().at(its_class);
  StageKey& stage = waits_.find(its_class)->last_stage;
  if (!its_class.is_simple && members.contains(stage.first)) {
    while (++stage.second < inventory_.instances.jobs().at(stage.first).stages.size()) {
      if (inventory_.count_waiting(stage) > 0) return stage;
    }
  }
  const auto next = members.upper_bound(stage.first);
  return stage = next == members.end() ? *members.begin() : *next;
}

// Returns the agents that are held for the class already, and the next suitable ones.
std::vector<const AgentRecord*> Gathering::agents_to_search(const JobClass& its_class,
                                                            const Resources& need,
                                                            const GatheredRoom* before,
                                                            std::size_t count,
                                                            StageAgents& agents) {
  std::vector<const AgentRecord*> found;
  const auto add = [&](const AgentId& id) {
    if (agents.suitability_of(id) && !is_gathered_before(id, its_class))
      found.push_back(inventory_.state.find(id));
  };
  if (before != nullptr) std::ranges::for_each(before->room.agents, add);
  ClassWait& wait = *waits_.find(its_class);
  const auto add_next = [&](const auto& all, const auto& id_of) {
    AgentId& last = wait.last_agent;
    auto at = all.lower_bound(last);
    for (std::size_t i = 0; i < all.size() && found.size() < count; ++i, ++at) {
      if (at == all.end()) at = all.begin();
      last = id_of(*at);
      if (before == nullptr || !before->room.agents.contains(last)) add(last);
    }
  };
  if (const auto* few = agents_with_special(inventory_.state, need)) {
    add_next(*few, std::identity());
  } else {
    add_next(inventory_.state.agents(), [](const auto& row) { return row.first; });
  }
  return found;
}

// Returns for how many tasks room is gathered at a time. The other jobs of the class can use it
// too.
std::uint32_t Gathering::count_gathered(const JobClass& its_class, const StageKey& stage) const {
  const std::uint32_t waiting = inventory_.count_waiting(stage);
  if (inventory_.spec_of(stage).settings.gang) return waiting;
  const std::size_t peers = inventory_.instances.waiting().classes().at(its_class).size() - 1;
  const std::size_t most = its_class.precedence.is_service
                               ? gathered_tasks_max
                               : 1 + inventory_.state.agents().size() / agents_per_batch_task;
  return static_cast<std::uint32_t>(std::min({waiting + peers, most, gathered_tasks_max}));
}

std::optional<GatheredRoom> Gathering::search_room(Time now, const JobClass& its_class,
                                                   const StageKey& stage,
                                                   const GatheredRoom* before,
                                                   const Market& market) {
  if (inventory_.count_waiting(stage) == 0) return std::nullopt;
  const JobRecord& job = inventory_.instances.record(stage.first);
  const StageSpec& spec = job.spec.stages[stage.second];
  const std::uint32_t index = *inventory_.progress_of(stage).ready.rbegin();
  const std::optional<AgentId> home = inventory_.homes.home_of(job.spec, index, stage.second);
  const bool has_reservation = home && !volumes_of(job.spec, index).empty();
  if (has_reservation || is_best_effort(spec) || !room_maker_.what_for(stage).empty() ||
      !inventory_.launch_obstacle(stage).empty() ||
      !ArrayShares().refusal(inventory_.state, inventory_.instances, spec).empty() ||
      !inventory_.refusal_of_ports(stage, market).empty())
    return std::nullopt;

  const ClassWait& wait = *waits_.find(its_class);
  const Duration horizon = waits_.horizon(wait);
  const bool continues = before != nullptr && !before->is_used;
  const ExpectedEnds expected{
      .state = inventory_.state,
      .allocator = market.allocator,
      .job = job.spec,
      .stage = stage.second,
      .launched_from = inventory_.wall - std::chrono::duration_cast<WallTime::duration>(horizon),
      .is_starving = now >= wait.served_at + inventory_.tuning.starving_after,
      .yielding = continues ? before->yielding : std::set<std::string>()};
  StageAgents agents =
      inventory_.agents_of(stage, true, home ? std::set{*home} : std::set<AgentId>());
  const Holder owner = restart_holder_of(job.spec, stage.second);
  RoomSearch search{
      .tasks = count_gathered(its_class, stage), .is_awaited = expected, .now = inventory_.wall};
  search.among =
      agents_to_search(its_class, spec.resources, before, gathering_window + search.tasks, agents);
  search.free_on = [&](const AgentId& agent) {
    const AgentRoom* room = inventory_.rooms.find(agent);
    return (room == nullptr ? Resources() : room->free_for(spec)) + kept_.held_for(owner, agent);
  };
  GatheredRoom gathered{.need = gang_resources(spec, spec.settings.gang ? search.tasks : 1),
                        .since = continues ? before->since : inventory_.wall,
                        .review_at = now + std::min(horizon, gathering_review_max)};
  const auto refusal = market.allocator.refusal_of(
      {jobs_framework(), AgentId(), gathered.need, account_of(job.spec, stage.second)});
  std::map<std::string, Resources> ending;
  if (refusal && !refusal->is_of_agent && !uses_only_reserved(spec)) {
    ending = expected_by_role(expected, search.among);
    if (!ends_lift_limits(expected, ending, gathered.need)) return std::nullopt;
    search.accepts_present = true;
    if (!spec.settings.gang) search.tasks = 1;
  }
  auto room = find_room(inventory_.state, stage, agents, search);
  if (!room) return std::nullopt;
  gathered.room = *std::move(room);
  if (continues && !spec.settings.gang && !search.accepts_present &&
      (its_class.precedence.is_service || expected.is_starving)) {
    // The first search has counted its places as tasks.
    StageAgents anew = inventory_.agents_of(stage, true);
    add_spare_agents(gathered, *before, search, expected, anew);
  }
  std::erase_if(search.among,
                [&](const auto* agent) { return !gathered.room.agents.contains(agent->id); });
  ending.merge(expected_by_role(expected, search.among));
  gathered.yielding = expected.yielding;
  for (const auto& [role, sum] : ending) gathered.yielding.insert(role);
  return gathered;
}

}  // namespace cluster::jobs
