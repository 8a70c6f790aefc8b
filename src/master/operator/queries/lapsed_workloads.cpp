// Lists the workloads whose identity has ended with the rights or the keys of their submitter.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "api/wire/access_messages.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/revoked_users.hpp"

namespace cluster::operators {
namespace {

// The mark of a revoked user is written a moment after the revocation, so the keys decide first.
std::map<std::string, bool> validity_of_users(const ClusterView& state) {
  std::map<std::string, bool> has_key;
  for (const auto& identity : documents::identities.all(state)) {
    if (identity->info.kind == IdentityKind::user && !identity->has_left)
      has_key[identity->info.name] |= !identity->info.is_revoked;
  }
  return has_key;
}

bool submitter_may_run(const ClusterView& state, const Submitter& user, const AccessObject& job) {
  if (state.grants.size() == 0 || std::ranges::count(user.project_rights, "run") > 0) return true;
  const Caller caller{.name = user.name, .groups = user.groups};
  return std::ranges::any_of(state.grants, [&](const auto& row) {
    return registry::AccessControl::concerns(row.second, caller) &&
           registry::AccessControl::gives(row.second, Right::run, job);
  });
}

wire::LapsedWorkloadRows lapsed_workload_rows(const View& view,
                                              const registry::CallerRights& rights) {
  const ClusterView& state = view.state;
  const auto has_key = validity_of_users(state);
  std::map<std::string, LapsedWorkload> found;
  const auto examine = [&](const char* kind, const std::string& name, const JobSpec& job,
                           const AccessObject& object) {
    for (const StageSpec& stage : job.stages) {
      const Submitter& user = stage.settings.submitter;
      if (!stage.settings.identity || user.is_master || !rights.allows(Right::view, object))
        continue;
      const bool is_revoked =
          has_key.contains(user.name)
              ? !has_key.at(user.name)
              : state.documents.get(registry::revoked_user_document(user.name)) != nullptr;
      if (is_revoked || !submitter_may_run(state, user, object))
        found[name] = {
            .kind = kind, .name = name, .submitter = user.name, .is_revoked = is_revoked};
    }
  };
  for (const auto& [id, job] : state.jobs) {
    if (job.state != JobState::active) continue;
    if (job.spec.service.empty()) {
      examine("job", id.value(), job.spec, registry::object_of(job.spec));
    } else if (std::ranges::any_of(job.tasks.front(), is_wanted)) {
      examine("service", job.spec.service, job.spec, registry::object_of(job.spec));
    }
  }
  for (const auto& one : documents::schedules.all(state))
    examine("schedule", one->name, registry::scheduled_job_of(*one), registry::object_of(*one));
  wire::LapsedWorkloadRows response;
  for (auto& [name, row] : found) response.rows.push_back(std::move(row));
  return response;
}

}  // namespace

RequestKind handle_with(Handler<wire::GetLapsedWorkloads> handler) {
  return handler.answers<lapsed_workload_rows>();
}

}  // namespace cluster::operators
