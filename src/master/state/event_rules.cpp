#include "master/state/event_rules.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "api/model/task_ends.hpp"
#include "base/bytes/row_hash.hpp"
#include "base/check.hpp"
#include "base/task/framework_names.hpp"
#include "base/text/hex.hpp"
#include "cluster/project_names.hpp"
#include "formats/state_rules.hpp"

namespace cluster::registry {
namespace {

constexpr std::chrono::minutes repeat_gap_max{15};
constexpr std::size_t agent_rows_max = 8;
constexpr std::size_t repeat_candidates_max = 32;

using EventRows = std::vector<const EventRecord*>;

bool is_older_event(const EventRecord* a, const EventRecord* b) {
  return std::tie(a->revision, a->position, a->index, a->key) <
         std::tie(b->revision, b->position, b->index, b->key);
}

// A team is a project, or else a top-level role. Agents and masters together count as one.
std::string team_of_event(const EventFacts& event) {
  if (is_cluster_event(event)) return {};
  const std::string_view project = project_of_event(event);
  if (!project.empty()) return "project " + std::string(project);
  return "role " + event.role.substr(0, event.role.find('/'));
}

// Jobs that run once share a source, because there is no limit to their number.
std::string source_of_event(const EventFacts& event) {
  return event.kind + " " + event.service + schedule_of_run_id(event.job);
}

struct EvictionLevel {
  std::string (*group_of)(const EventFacts&);
  std::size_t shares;  // A group is noisy if it has more than one of so many shares of the rows.
};
constexpr EvictionLevel eviction_levels[] = {{team_of_event, 20}, {source_of_event, 10}};

// Chooses at least one and at most `count` of the rows: within the largest group if it is noisy,
// and otherwise the oldest. Small groups have no protection, or those of removed services would
// fill the history.
EventRows choose_evicted(EventRows rows, std::size_t count) {
  for (const EvictionLevel& level : eviction_levels) {
    std::unordered_map<std::string, EventRows> groups;
    for (const EventRecord* row : rows) groups[level.group_of(row->first)].push_back(row);
    // The name breaks ties, because all masters must choose the same group.
    const auto precedes = [](const auto& a, const auto& b) {
      if (a.second.size() != b.second.size()) return a.second.size() > b.second.size();
      return a.first < b.first;
    };
    EventRows& largest = std::min_element(groups.begin(), groups.end(), precedes)->second;
    if (largest.size() <= std::max<std::size_t>(rows.size() / level.shares, 1)) break;
    count = std::min(count, largest.size() / 2);
    rows = std::move(largest);
  }
  const auto end = rows.begin() + static_cast<std::ptrdiff_t>(count);
  std::nth_element(rows.begin(), end, rows.end(), is_older_event);
  rows.erase(end, rows.end());
  return rows;
}

}  // namespace

EventFacts event_about(const JobSpec& job) {
  return {.role = role_of(job),
          .service = job.service,
          .version = job.version,
          .job = job.id.value(),
          .job_name = job.name};
}

EventFacts event_about(const AgentRecord& agent) {
  return {.agent = agent.id.value(), .hostname = agent.hostname};
}

EventFacts event_about(const ClusterState& state, const TaskRecord& task,
                       const TaskStatus& status) {
  EventFacts event;
  WallTime earliest = task.launched_at;
  if (task.job) {
    if (const JobRecord* job = state.find(task.job->job)) {
      event = event_about(job->spec);
      earliest = std::max(earliest, job->submitted_at);
    }
    event.job = task.job->job.value();
  } else if (const FrameworkRecord* framework = state.find(task.key.framework)) {
    event.role = framework->role;
  }
  // Events are matched with jobs and tasks by time, and the agent's clock may be behind.
  event.at = state.format() < format_of_event_times ? status.at : std::max(status.at, earliest);
  event.reason = status.reason;
  event.message = status.message;
  event.framework = task.key.framework.value();
  event.task = task.key.task.value();
  event.agent = task.agent.value();
  if (const AgentRecord* agent = state.find(task.agent)) event.hostname = agent->hostname;
  return event;
}

bool is_cluster_event(const EventFacts& event) {
  return event.service.empty() && event.job.empty() && event.framework.empty();
}

std::string_view project_of_event(const EventFacts& event) {
  if (event.service.empty() && event.job.empty()) return project_of_framework(event.framework);
  return project_of_name(event.service.empty() ? event.job : event.service);
}

std::string event_signature(const EventFacts& event, std::string_view detail) {
  const std::string schedule = schedule_of_run_id(event.job);
  RowHash hash(RowKind::event);
  hash.add(event.kind).add(event.reason).add(event.actor).add(event.role).add(event.service);
  hash.add(schedule.empty()).add(schedule.empty() ? event.job : schedule);
  hash.add(event.framework).add(detail);
  // The messages of tasks and runs contain ids and measurements, which differ each time.
  if (event.task.empty() && schedule.empty()) hash.add(event.agent).add(event.message);
  std::string signature;
  for (const std::uint64_t half : hash.finish()) signature += hex_of(half);
  return signature;
}

std::string event_key(const std::string& signature, Position position, std::uint32_t index) {
  std::string key = signature;
  key += hex_of(~position.value());
  key += hex_of(~index).substr(8);
  return key;
}

EventPlace place_of_event(const ClusterState::Events& events, const std::string& signature,
                          const EventFacts& event) {
  const EventRecord* shared = nullptr;
  std::size_t agents = 0;
  auto at = events.lower_bound(signature);
  for (std::size_t read = 0; read < repeat_candidates_max; ++read, ++at) {
    if (at == events.end() || !at->first.starts_with(signature)) break;
    const EventRecord& row = at->second;
    if (std::chrono::abs(event.at - row.last_at) > repeat_gap_max) continue;
    if (row.first.agent == event.agent) return {.repeated = &row};
    if (row.first.agent.empty()) {
      shared = &row;
    } else {
      ++agents;
    }
  }
  if (agents < agent_rows_max) return {};
  return {.repeated = shared, .is_widespread = true};
}

std::vector<std::string> events_to_evict(const ClusterState::Events& events, std::size_t count) {
  CLUSTER_CHECK(count > 0 && count <= events.size(), "there are so many events", count);
  EventRows rows;
  rows.reserve(events.size());
  for (const auto& [key, row] : events) rows.push_back(&row);
  std::vector<std::string> keys;
  for (const EventRecord* row : choose_evicted(std::move(rows), count)) keys.push_back(row->key);
  CLUSTER_CHECK(!keys.empty(), "a full history makes room");
  return keys;
}

bool explains_lost_task(const TaskRecord& task, const TaskStatus& report) {
  return task.status.state == TaskState::lost && task.status.reason == reason_agent_lost &&
         task.agent == report.agent && report.state == TaskState::failed &&
         report.reason != reason_agent_lost;
}

const TaskRecord* find_latest_task(const ClusterState& state, const TaskKey& key) {
  if (const TaskRecord* task = state.find(key)) return task;
  const TaskHistory& history = state.history();
  const auto found = std::find_if(history.rbegin(), history.rend(),
                                  [&](const TaskRecord& task) { return task.key == key; });
  return found == history.rend() ? nullptr : &*found;
}

}  // namespace cluster::registry
