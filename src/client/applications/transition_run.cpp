#include "client/applications/transition_run.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "client/applications/application_run.hpp"

namespace cluster::calls {
namespace {

constexpr Duration transition_pause_min = std::chrono::milliseconds(100);
constexpr Duration transition_pause_max = std::chrono::seconds(2);

}  // namespace

TransitionRun::TransitionRun(const Call& any_call, const Client& any_client,
                             const std::string& project, std::vector<std::string> only,
                             ScalingCause why)
    : call(any_call.with_project(project)),
      client(any_client.with_project(project)),
      names(std::move(only)),
      cause(why),
      host_(call),
      steps_(host_) {}

Result<void> TransitionRun::begin() {
  if (!is_project_name(call.project()) || call.project() == default_project)
    return Error{Errc::invalid_argument, "name a project other than the default one"};
  if (auto known = read(); !known) return known;
  if (auto warning = unknown_order_warning(notes); !warning.empty())
    result.warnings.push_back(std::move(warning));
  for (const std::string& name : names) {
    if (find(name) == nullptr && cause != ScalingCause::dependency_update)
      return reasons::not_found("service", qualified_name(call.project(), name));
  }
  for (const wire::ServiceRow& row : services) {
    const std::string name = plain_service_name(row);
    if (names.empty() || std::ranges::count(names, name) > 0) open.insert(name);
  }
  return {};
}

Result<ProjectTransition> TransitionRun::complete(const std::vector<OperationStep>& steps) {
  steps_.set_begun();
  steps_.advise("repeat the command to continue", Outcome::maybe);
  if (auto done = steps_.run(steps); !done) return done.error();
  std::string text;
  for (const auto& [name, why] : failures) text += fmt::format("; {}: {}", name, why);
  if (text.empty()) return result;
  for (const std::string& warning : result.warnings) text += "; " + warning;
  return Error{Errc::failed, "project " + call.project() + " is incomplete" + text};
}

Result<void> TransitionRun::read() {
  const auto project = client.project_api().get(call.project()).get();
  if (!project) return project.error();
  if (project->state != ProjectState::active) {
    return Error{Errc::conflict,
                 fmt::format("project {} is {}", project->name, word_of(project->state))};
  }
  notes = project->notes;
  auto rows = services_of_project(call);
  if (!rows) return rows.error();
  services = *std::move(rows);
  std::erase_if(services, [](const auto& row) { return row.record.is_stopping; });
  return {};
}

// Each round lists the project's services, so the pauses grow while nothing changes.
Result<bool> TransitionRun::pause() {
  const Time now = host_.now();
  if (std::exchange(open_before_, open.size()) != open.size()) changed_at_ = now;
  return steps_.wait(
      {}, {.interval = std::clamp<Duration>((now - changed_at_) / 5, transition_pause_min,
                                            transition_pause_max)});
}

Result<void> TransitionRun::set_note(const std::string& key, const std::string& text) {
  if (notes[key] == text) return {};
  const auto changed = client.project_api().change(call.project(), {.notes = {{key, text}}}).get();
  if (!changed) return changed.error();
  notes[key] = text;
  return {};
}

const wire::ServiceRow* TransitionRun::find(const std::string& name) const {
  const auto found = std::ranges::find(services, name, plain_service_name);
  return found == services.end() ? nullptr : &*found;
}

}  // namespace cluster::calls
