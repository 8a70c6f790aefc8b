#include "master/history/agent_events.hpp"

#include <map>
#include <tuple>
#include <utility>

#include "master/state/event_rules.hpp"

namespace cluster::master {
namespace {

constexpr const char* kind_disconnected = "agent_disconnected";
constexpr const char* kind_returned = "agent_returned";
constexpr const char* kind_disk_stalled = "agent_disk_stalled";
constexpr const char* kind_disk_failed = "agent_disk_failed";
constexpr const char* kind_disk_recovered = "agent_disk_recovered";
constexpr std::size_t events_per_entry_max = 500;

}  // namespace

AgentEvents::AgentEvents(const ClusterState& state) : state_(state) {
  const auto order_of = [](const EventRecord& row) {
    return std::tuple(row.revision, row.last_at, row.first.kind == kind_returned);
  };
  std::map<std::string, const EventRecord*> latest;
  std::map<std::string, const EventRecord*> latest_of_disk;
  for (const auto& [key, row] : state.events()) {
    const bool is_of_disk = row.first.kind.starts_with("agent_disk_");
    if (!is_of_disk && row.first.kind != kind_disconnected && row.first.kind != kind_returned)
      continue;
    const EventRecord*& known = (is_of_disk ? latest_of_disk : latest)[row.first.agent];
    if (known == nullptr || order_of(*known) < order_of(row)) known = &row;
  }
  for (const auto& [agent, row] : latest) {
    if (row->first.kind == kind_disconnected) absent_.emplace(agent);
  }
  for (const auto& [agent, row] : latest_of_disk) {
    if (row->first.kind != kind_disk_recovered) disk_faults_[AgentId(agent)] = row->first.kind;
  }
  for (const auto& [since, agent] : state.unreachable_agents()) absent_.insert(agent);
}

void AgentEvents::on_absent(const AgentId& id, WallTime since, const char* why) {
  const AgentRecord* agent = state_.find(id);
  if (agent == nullptr || agent->state != AgentRecord::State::registered) return;
  if (absent_.insert(id).second) add(*agent, since, kind_disconnected, why);
}

void AgentEvents::on_present(const AgentId& id, WallTime at) {
  if (absent_.erase(id) == 0) return;
  if (const AgentRecord* agent = state_.find(id)) add(*agent, at, kind_returned, "");
}

void AgentEvents::on_disk(const AgentId& id, WallTime at, const wire::AgentProblem* fault) {
  if (fault == nullptr && disk_faults_.erase(id) == 0) return;
  const AgentRecord* agent = state_.find(id);
  if (agent == nullptr) return;
  if (fault == nullptr) return add(*agent, at, kind_disk_recovered, "");
  const char* kind =
      fault->kind == wire::problem_disk_failed ? kind_disk_failed : kind_disk_stalled;
  if (std::exchange(disk_faults_[id], kind) != kind) add(*agent, at, kind, fault->message.c_str());
}

void AgentEvents::add(const AgentRecord& agent, WallTime at, const char* kind,
                      const char* message) {
  EventFacts& event = pending_.emplace_back(registry::event_about(agent));
  event.at = at;
  event.kind = kind;
  event.message = message;
}

void AgentEvents::flush(Effects& effects) {
  std::erase_if(absent_, [this](const AgentId& id) { return state_.find(id) == nullptr; });
  std::erase_if(disk_faults_,
                [this](const auto& one) { return state_.find(one.first) == nullptr; });
  RecordEvents batch;
  for (EventFacts& event : std::exchange(pending_, {})) {
    batch.events.push_back(std::move(event));
    if (batch.events.size() == events_per_entry_max) effects.propose(std::exchange(batch, {}));
  }
  if (!batch.events.empty()) effects.propose(std::move(batch));
}

}  // namespace cluster::master
