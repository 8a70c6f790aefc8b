// Permissions: grants of rights, tokens, and refused requests in the audit trail.
#include <algorithm>
#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "formats/state_rules.hpp"
#include "master/state/access_control.hpp"
#include "master/state/apply.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/teams.hpp"

namespace cluster {

// Identities that could use the whole cluster before format 13 keep their rights.
void RegistryApply::upgrade_permissions() {
  if (tables_.grants.empty()) {
    if (tables_.documents.contains(registry::earlier_owners_document)) return;
    insert(tables_.documents, DocumentRecord{.name = registry::earlier_owners_document,
                                             .value = Bytes(std::string("{}")),
                                             .revision = at_.value()});
    return;
  }
  if (tables_.documents.contains(registry::host_policy_document)) return;
  std::vector<GrantRecord> widened;
  for (const auto& [id, grant] : tables_.grants) {
    Rights rights;
    for (const std::string& name : grant.rights) rights.add(rights_named(name));
    const bool starts_tasks = rights.has(Right::run) || rights.has(Right::framework);
    const bool is_cluster_wide = grant.role.empty() && grant.job.empty();
    if (!starts_tasks || !is_cluster_wide || rights.has(Right::host)) continue;
    GrantRecord row = grant;
    row.rights.emplace_back(to_string(Right::host));
    if (problem_of(row).empty()) widened.push_back(std::move(row));
  }
  for (GrantRecord& row : widened) {
    erase(tables_.grants, std::string(row.id));
    insert(tables_.grants, std::move(row));
  }
  events_.push_back(ClusterEvent{.kind = Kind::access_changed});
}

bool RegistryApply::has_other_admin(const std::string& grant) const {
  return std::ranges::any_of(tables_.grants, [&](const auto& item) {
    return item.first != grant && is_for_permissions(item.second);
  });
}

void RegistryApply::on(const SetGrant& command) {
  GrantRecord row = command.grant;
  row.id = grant_id(row);
  row.set_by = row.set_by.substr(0, state_.limits_.audit_text_max);
  if (std::string problem = problem_of(row); !problem.empty()) {
    return refuse({}, std::move(problem));
  }
  if (state_.format_ < registry::format_of_teams && has_right_of_format_11(row.rights))
    return refuse({}, "this right needs format 11");
  if (std::string problem = registry::problem_of_removed_team(state_, row); !problem.empty())
    return refuse({}, std::move(problem));
  if (!is_for_permissions(row) && !has_other_admin(row.id)) {
    return refuse({},
                  "nobody could change permissions any more: first give somebody the right admin, "
                  "without a role or a job");
  }
  const bool is_known = tables_.grants.contains(row.id);
  if (!is_known && tables_.grants.size() >= state_.limits_.grants_max) {
    return refuse({}, "there are " + std::to_string(state_.limits_.grants_max) + " grants already");
  }
  if (is_known) erase(tables_.grants, std::string(row.id));
  insert(tables_.grants, std::move(row));
  if (state_.format_ >= registry::format_of_safe_defaults &&
      tables_.documents.contains(registry::earlier_owners_document))
    erase(tables_.documents, std::string(registry::earlier_owners_document));
  events_.push_back(ClusterEvent{.kind = Kind::access_changed});
}

void RegistryApply::on(const RemoveGrant& command) {
  if (!tables_.grants.contains(command.grant)) return refuse({}, "there is no such grant");
  if (tables_.grants.size() > 1 && !has_other_admin(command.grant)) {
    return refuse(
        {},
        "nobody could change permissions any more: remove the other grants first, or give "
        "somebody else the right admin");
  }
  erase(tables_.grants, command.grant);
  events_.push_back(ClusterEvent{.kind = Kind::access_changed});
}

void RegistryApply::on(const AddToken& command) {
  TokenRecord row = command.token;
  row.made_by = row.made_by.substr(0, state_.limits_.audit_text_max);
  if (std::string problem = problem_of(row); !problem.empty()) {
    return refuse({}, std::move(problem));
  }
  if (tables_.tokens.contains(row.id)) return refuse({}, "there is a token with this id");
  // Expired tokens make room for new ones.
  if (tables_.tokens.size() >= state_.limits_.tokens_max) {
    const auto first = std::ranges::min_element(tables_.tokens, {}, [](const auto& item) {
      return std::pair(item.second.expires_at, item.first);
    });
    erase(tables_.tokens, std::string((*first).first));
  }
  insert(tables_.tokens, std::move(row));
  events_.push_back(ClusterEvent{.kind = Kind::access_changed});
}

void RegistryApply::on(const RemoveToken& command) {
  if (!tables_.tokens.contains(command.token)) return refuse({}, "there is no such token");
  erase(tables_.tokens, command.token);
  events_.push_back(ClusterEvent{.kind = Kind::access_changed});
}

void RegistryApply::on(const RecordRefusal& command) {
  AuditRecord row = command.row;
  row.position = at_.value();
  add_audit(std::move(row));
  events_.push_back(ClusterEvent{.kind = Kind::audit_recorded});
}

void RegistryApply::on(const NoChange&) { tell(Kind::audit_recorded); }

}  // namespace cluster
