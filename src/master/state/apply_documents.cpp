// Documents: the data of controllers, which only they understand.
#include <set>
#include <utility>

#include "api/model/job_ages.hpp"
#include "api/model/team.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/project_gate.hpp"

namespace cluster {
namespace {

constexpr std::size_t name_size_max = 255;

}  // namespace

void RegistryApply::on(const SetDocument& command) {
  const auto refuse_it = [&](std::string why) {
    refuse({.document = command.name}, std::move(why));
  };
  if (command.name.empty() || command.name.size() > name_size_max) {
    return refuse_it("a document's name has 1 to 255 bytes");
  }
  const DocumentRecord* known = tables_.documents.get(command.name);
  if (command.replaces != (known == nullptr ? 0 : known->revision)) {
    return refuse_it("the document has changed meanwhile");
  }
  if (known == nullptr && tables_.documents.size() >= state_.limits_.documents_max) {
    return refuse_it("there are " + std::to_string(state_.limits_.documents_max) +
                     " documents already");
  }
  std::set<JobId> jobs;
  for (const JobSpec& job : command.jobs) {
    if (std::string problem = problem_of_applied(job, state_.format_); !problem.empty()) {
      return refuse_it(std::move(problem));
    }
    // The run may have been proposed before a migration suspended its schedule.
    const std::string_view project = project_of_name(job.id.value());
    if (job.kind == JobKind::batch && registry::project_gate(tables_, project) != ProjectGate::open)
      return refuse_it(registry::migration_notice(project));
    if (state_.find(job.id) != nullptr || !jobs.insert(job.id).second) {
      return refuse_it("a job " + job.id.value() + " is known already");
    }
  }
  DocumentRecord row{.name = command.name, .value = command.value, .revision = at_.value()};
  if (known != nullptr) {
    if (command.is_progress && state_.format_ >= registry::format_of_settings_revisions)
      row.settings_revision =
          known->settings_revision != 0 ? known->settings_revision : known->revision;
    erase(tables_.documents, command.name);
  }
  insert(tables_.documents, std::move(row));
  state_.ended_jobs_.on_document(command.name, true);
  events_.push_back(ClusterEvent{.kind = Kind::document_changed, .document = command.name});
  for (const EventFacts& event : command.events) record_event(event);
  for (const JobSpec& job : command.jobs) {
    add_job(job, command.at, job.kind != JobKind::service);
    if (job.kind == JobKind::service) skip_attempts_of_version(job.id);
  }
  if (documents::job_ages.has_name(command.name)) expire_jobs();
  if (const auto team = documents::teams.key_of(command.name)) end_team(*team);
  trim_ended_jobs();  // A job that can't begin has ended already.
}

void RegistryApply::on(const RemoveDocument& command) {
  const DocumentRecord* known = tables_.documents.get(command.name);
  if (known == nullptr || known->revision != command.replaces) {
    return refuse({.document = command.name}, "the document has changed meanwhile");
  }
  erase(tables_.documents, command.name);
  state_.ended_jobs_.on_document(command.name, false);
  events_.push_back(ClusterEvent{.kind = Kind::document_changed, .document = command.name});
}

}  // namespace cluster
