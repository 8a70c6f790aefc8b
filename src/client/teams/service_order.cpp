#include "client/teams/service_order.hpp"

#include <algorithm>
#include <chrono>
#include <sstream>
#include <utility>

#include "api/wire/task_messages.hpp"
#include "client/lookups/feature_objects.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

constexpr Duration stop_time_margin = std::chrono::seconds(10);
constexpr const char* no_dependencies_note = "-";

Result<Duration> time_to_stop(const Call& call, const ServiceRecord& service) {
  const ServiceVersion* version = find_version(service, intended_version(service));
  if (version == nullptr) return Duration();
  const auto found = call.ask<wire::JobAnswer>(wire::GetJob{.job = JobId(version->job)}).get();
  if (!found && found.error().code == Errc::not_found) return Duration();
  if (!found) return found.error();
  const StageSpec& stage = found->job.spec.stages.front();
  const Duration one = stage.kill_grace + stage.settings.stop_delay + stop_time_margin;
  return stage.settings.ordered ? one * std::max(stage.instances, service.instances) : one;
}

}  // namespace

ServiceOrder::ServiceOrder(const std::map<std::string, std::string>& notes,
                           const std::vector<wire::ServiceRow>& services) {
  const std::string_view prefix = dependency_note_prefix;
  const auto& words = Words<DependencyCondition>::all;
  for (const auto& [key, note] : notes) {
    if (!key.starts_with(prefix) || note == no_dependencies_note) continue;
    std::istringstream entries(note);
    for (std::string entry; entries >> entry;) {
      const bool is_optional = entry.ends_with('?');
      if (is_optional) entry.pop_back();
      const std::size_t equals = entry.find('=');
      const auto index =
          std::ranges::find(words, std::string_view(entry).substr(equals + 1)) - words.begin();
      const std::string name = entry.substr(0, equals);
      direct_[key.substr(prefix.size())][name] = {
          .name = name,
          .condition = index < std::ssize(words) ? static_cast<DependencyCondition>(index)
                                                 : DependencyCondition::started,
          .is_required = !is_optional};
    }
  }
  for (const wire::ServiceRow& row : services) {
    if (row.record.versions.empty()) continue;
    for (const std::string& other : row.record.versions.back().settings.depends_on) {
      if (project_of_name(other) != project_of_name(row.record.name)) continue;
      const std::string name(unqualified_name(other));
      direct_[plain_service_name(row)].emplace(name, ApplicationDependency{.name = name});
    }
  }
}

std::string ServiceOrder::note_of(const Conditions& conditions) {
  if (conditions.empty()) return no_dependencies_note;
  std::string note;
  for (const auto& [name, one] : conditions)
    note.append(name)
        .append("=")
        .append(word_of(one.condition))
        .append(one.is_required ? " " : "? ");
  return note;
}

ServiceOrder::Conditions ServiceOrder::dependencies(const std::string& service) const {
  Conditions found = direct_.contains(service) ? direct_.at(service) : Conditions();
  std::erase_if(found,
                [&](const auto& one) { return reachable_from(one.first).contains(service); });
  return found;
}

std::set<std::string> ServiceOrder::all_dependencies(const std::string& service) const {
  std::set<std::string> found = reachable_from(service);
  if (found.contains(service))
    std::erase_if(found, [&](const auto& one) { return reachable_from(one).contains(service); });
  return found;
}

std::set<std::string> ServiceOrder::reachable_from(const std::string& service) const {
  std::set<std::string> found;
  for (std::vector<std::string> open{service}; !open.empty();) {
    const auto next = direct_.find(open.back());
    open.pop_back();
    if (next == direct_.end()) continue;
    for (const auto& [name, condition] : next->second) {
      if (found.insert(name).second) open.push_back(name);
    }
  }
  return found;
}

std::string plain_service_name(const wire::ServiceRow& row) {
  return std::string(unqualified_name(row.record.name));
}

Result<std::vector<wire::ServiceRow>> services_of_project(const Call& call) {
  auto all = select_services(call, wire::GetServices{.project = call.project()}).get();
  if (!all) return all.error();
  std::erase_if(all->rows, [&](const auto& row) { return !call.shows(row.record.name); });
  return std::move(all->rows);
}

Result<std::set<std::string>> StopSequence::needed(const Call& call, const ServiceOrder& order,
                                                   const std::vector<wire::ServiceRow>& remaining) {
  std::set<std::string> all;
  for (const wire::ServiceRow& row : remaining) {
    const ServiceRecord& service = row.record;
    std::set<std::string> its = order.all_dependencies(plain_service_name(row));
    if (!its.empty() && (service.is_stopping || service.instances == 0)) {
      const auto is_late = is_overdue(call, service);
      if (!is_late) return is_late.error();
      // Its own dependents hold these services themselves.
      if (*is_late) continue;
    }
    all.merge(its);
  }
  return all;
}

Result<bool> StopSequence::is_overdue(const Call& call, const ServiceRecord& service) {
  const Time now = call.host().now();
  if (!deadlines_.contains(service.name)) {
    const auto time = time_to_stop(call, service);
    if (!time) return time.error();
    deadlines_[service.name] = now + *time;
  }
  return now > deadlines_[service.name];
}

}  // namespace cluster::calls
