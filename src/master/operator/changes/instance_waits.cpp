#include "master/operator/changes/instance_waits.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/job_network.hpp"
#include "api/model/migration.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {
namespace {

constexpr std::string_view service_documents = "service/";

// True if an `InstanceTable` can answer the request.
bool has_changes(const wire::GetInstances& request) {
  return request.changes && request.addressed && !request.exposed && request.service.empty();
}

}  // namespace

bool is_for_agent(const Caller& caller, const wire::GetInstances& request) {
  return request.addressed && !request.exposed && is_agent(caller);
}

bool is_for_discovery(const ClusterState& state, const Caller& caller,
                      const wire::GetInstances& request) {
  return !request.agent.empty() && has_changes(request) &&
         (is_for_agent(caller, request) ||
          registry::AccessControl(state).allows(caller, Right::view, {}));
}

bool is_for_ingress(const ClusterState& state, const Caller& caller,
                    const wire::GetInstances& request) {
  return request.exposed && !request.addressed &&
         registry::AccessControl(state).allows(caller, Right::ingress, {});
}

bool needs_no_view(const ClusterState& state, const Caller& caller,
                   const wire::GetInstances& request) {
  // All services are the owner's then, and so is an agent that answers DNS queries about them.
  const bool is_owners_agent = state.grants().empty() && is_agent(caller) && !request.exposed;
  return is_owners_agent || is_for_agent(caller, request) || is_for_ingress(state, caller, request);
}

InstanceWaits::InstanceWaits(const ClusterState& state, Time now, InstanceLimits limits,
                             std::uint64_t term)
    : state_(state),
      limits_(limits),
      began_at_(now),
      table_(state, term),
      agents_(state, table_, now, limits, term) {}

void InstanceWaits::on(Time now, Request request, Reply reply) {
  auto& get = request.body.get<wire::GetInstances>();
  if (get.mirror ? registry::AccessControl(state_).allows(request.caller, Right::view, {})
                 : is_for_discovery(state_, request.caller, get)) {
    return agents_.on(now, get, std::move(request.cancel), std::move(reply));
  }
  if (waits_.size() >= limits_.waiting_max) {
    std::erase_if(waits_, [](const Wait& wait) { return wait.cancel.stop_requested(); });
  }
  if (waits_.size() >= limits_.waiting_max) {
    return reply(failure(Errc::overloaded, "too many clients wait for instances; try again later"));
  }
  const Duration wait = std::clamp(get.wait, Duration::zero(), limits_.wait_max);
  waits_.push_back({.request = std::move(get),
                    .caller = std::move(request.caller),
                    .reply = std::move(reply),
                    .cancel = std::move(request.cancel),
                    .until = now + wait});
}

void InstanceWaits::on(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    agents_.on(event);
    if (table_.mark_network(event)) {
      for (Wait& wait : waits_) wait.has_changed = wait.has_changed || has_changes(wait.request);
    }
    if (event.kind == Kind::agent_registered || event.kind == Kind::agent_lost ||
        event.kind == Kind::access_changed) {
      // A machine may have another address or none, and callers may see other services.
      table_.mark(event.agent);
      mark_all();
    } else if (event.document.starts_with(migration_documents)) {
      mark_all();  // Routes say whether their project is fenced.
    } else if (event.document.starts_with(service_documents)) {
      const std::string service = event.document.substr(service_documents.size());
      table_.mark(service);
      mark(service);
    } else if (const JobId job = event.job ? event.job : job_of_network_document(event.document)) {
      const bool may_be_listed = table_.is_listed() && (event.kind == Kind::task_launched ||
                                                        event.kind == Kind::task_kill_requested);
      const TaskRecord* task = may_be_listed ? state_.find(event.task) : nullptr;
      if (task != nullptr && task->job) {
        table_.mark(*task->job);
      } else if (event.kind == Kind::job_submitted || event.kind == Kind::document_changed) {
        table_.mark_all_of(job);
      } else {
        table_.mark(job);
      }
      mark(job);
    } else if (event.kind == Kind::agent_changed) {
      table_.mark(event.agent);  // Its labels may name another rack or zone.
    }
  }
}

void InstanceWaits::on_report(const TaskKey& key) {
  if (key.framework != jobs_framework() || (waits_.empty() && !table_.is_listed())) return;
  const TaskRecord* task = state_.find(key);
  if (task == nullptr || !task->job) return;
  table_.mark(*task->job);
  mark(task->job->job);
}

void InstanceWaits::on_connection(const AgentId& agent) {
  table_.mark(agent);
  agents_.on_connection(agent);
}

void InstanceWaits::mark(const JobId& id) {
  if (waits_.empty()) return;
  const JobRecord* job = state_.find(id);
  if (job == nullptr || table_.is_client(*job)) {
    for (Wait& wait : waits_) wait.has_changed = wait.has_changed || !wait.request.exposed;
  }
  if (job == nullptr) return mark(id.value().substr(0, id.value().rfind('.')));
  if (!is_discoverable(job->spec) && !changed_network(state_, *job)) return;
  if (!job->spec.service.empty()) return mark(job->spec.service);
  mark(job->spec.name);
  mark(id.value());
}

void InstanceWaits::mark(const std::string& service) {
  if (waits_.empty()) return;
  const bool had_routes = routed_.erase(service) > 0;
  if (has_routes(service)) routed_.insert(service);
  const bool affects_routes = had_routes || routed_.contains(service);
  for (Wait& wait : waits_) {
    if (wait.request.exposed && !affects_routes) continue;
    // The name in the list may have a suffix.
    const std::string& wanted = wait.request.service;
    if (wanted.empty() || wanted.starts_with(service)) wait.has_changed = true;
  }
}

bool InstanceWaits::has_routes(const std::string& service) const {
  const auto record = documents::services.find(state_, service);
  return record && std::ranges::any_of(record->versions, [](const ServiceVersion& version) {
           return !ingress_routes(version.settings).empty();
         });
}

void InstanceWaits::mark_all() {
  for (Wait& wait : waits_) wait.has_changed = true;
}

std::vector<InstanceAnswer> InstanceWaits::answer_due(Time now, const InstanceSources& sources) {
  struct Listed {
    InstanceList list;
    std::vector<Reply> replies;
  };
  // Clients that see everything share the answers.
  std::map<std::tuple<std::string, bool, bool, bool>, Listed> lists;
  std::vector<InstanceAnswer> answers;
  const registry::AccessControl access(state_);
  // A request between two rounds must not postpone the next one, or waiting clients would starve.
  const bool is_round = next_round_ <= now;
  std::map<std::string, std::vector<Reply>> changes;  // By the clients' cursors.
  std::erase_if(waits_, [&](Wait& wait) {
    if (wait.cancel.stop_requested()) return true;
    if (!wait.is_new && wake_of(wait) > now && !(wait.has_changed && is_round)) return false;
    wait.is_new = wait.has_changed = false;

    const auto key = std::tuple(wait.request.service, wait.request.addressed, wait.request.exposed,
                                wait.request.changes);
    const registry::CallerRights rights = needs_no_view(state_, wait.caller, wait.request)
                                              ? registry::CallerRights::everything()
                                              : access.rights_of(wait.caller);
    const bool is_shared = rights.allows(Right::view, {}) && wait.request.parts == 0;
    if (is_shared && has_changes(wait.request)) {
      table_.refresh(sources);
      if (is_round) next_round_ = now + limits_.pause;
      wait.is_held = !table_.is_complete() && now < settled_at(wait);
      if (wait.is_held) return false;
      const bool is_present = table_.is_present(wait.request.cursor);
      if (is_present) wait.request.cursor = table_.cursor();
      if (wait.until > now && is_present) return false;
      changes[wait.request.cursor].push_back(std::move(wait.reply));
      return true;
    }
    std::optional<Listed> own;
    auto known = is_shared ? lists.find(key) : lists.end();
    if (known == lists.end()) {
      Listed made{.list = list_instances(sources, wait.request, rights), .replies = {}};
      routed_.insert(made.list.routed.begin(), made.list.routed.end());
      if (is_shared) {
        known = lists.emplace(key, std::move(made)).first;
      } else {
        own = std::move(made);
      }
      if (is_round) next_round_ = now + limits_.pause;
    }
    Listed& found = own ? *own : known->second;
    wait.is_held = !found.list.is_complete && now < settled_at(wait);
    if (wait.is_held) return false;
    if (wait.until > now && found.list.rows.cursor == wait.request.cursor) return false;
    if (own) {
      answers.push_back({std::move(own->list.rows), {std::move(wait.reply)}});
    } else {
      found.replies.push_back(std::move(wait.reply));
    }
    return true;
  });
  for (auto& [cursor, replies] : changes) {
    answers.push_back({table_.since(cursor), std::move(replies)});
  }
  for (auto& [key, listed] : lists) {
    if (listed.replies.empty()) continue;
    answers.push_back({std::move(listed.list.rows), std::move(listed.replies)});
  }
  return answers;
}

Time InstanceWaits::deadline() const {
  Time next = time_never;
  for (const Wait& wait : waits_) {
    if (wait.is_new) return Time::min();
    next = std::min(next, wake_of(wait));
    if (wait.has_changed) next = std::min(next, next_round_);
  }
  return next;
}

void InstanceWaits::stop(const std::optional<Endpoint>& leader) {
  agents_.stop(wire::AdminRedirect{leader});
  for (const Wait& wait : std::exchange(waits_, {})) wait.reply(wire::AdminRedirect{leader});
}

}  // namespace cluster::operators
