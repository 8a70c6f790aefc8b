#include "master/state/revisions.hpp"

#include "master/state/digest.hpp"

namespace cluster::registry {
namespace {

constexpr std::string_view conflict_prefix = "expected revision ";

std::uint64_t current_revision(const ClusterState& state, const ExpectedRevision& of) {
  const auto stored = [](const auto* row) { return row == nullptr ? 0 : row->revision; };
  switch (of.table) {
    case ExpectedRevision::Table::documents: return stored(state.documents().get(of.name));
    case ExpectedRevision::Table::jobs: return stored(state.find(JobId(of.name)));
    case ExpectedRevision::Table::secrets: return stored(state.secrets().get(of.name));
    case ExpectedRevision::Table::agents: {
      const AgentRecord* agent = state.find(AgentId(of.name));
      return agent == nullptr ? 0 : registry::revision_of(*agent);
    }
    case ExpectedRevision::Table::grants: {
      const GrantRecord* grant = state.grants().get(of.name);
      return grant == nullptr ? 0 : registry::revision_of(*grant);
    }
    case ExpectedRevision::Table::roles: break;
  }
  if (const RoleRecord* role = state.roles().get(of.name)) return registry::revision_of(*role);
  // A role with the default settings has no row, but is listed while it has tasks.
  RoleRecord defaults;
  defaults.name = of.name;
  return of.revision == 0 ? 0 : registry::revision_of(defaults);
}

}  // namespace

std::string conflict_of(const ClusterState& state, const ExpectedRevision& expected) {
  const std::uint64_t current = current_revision(state, expected);
  if (current == expected.revision) return {};
  if (expected.table == ExpectedRevision::Table::documents && expected.revision < current) {
    const std::uint64_t since = state.documents().get(expected.name)->settings_revision;
    if (since != 0 && since <= expected.revision) return {};
  }
  return std::string(conflict_prefix) + std::to_string(expected.revision) + ", but " +
         expected.name +
         (current == 0 ? " does not exist" : " has revision " + std::to_string(current)) +
         "; nothing was changed";
}

bool is_conflict(std::string_view refusal) { return refusal.starts_with(conflict_prefix); }

ChangedRow copy_row(const ClusterState& state, const ExpectedRevision& subject) {
  const std::string& name = subject.name;
  const auto add = [](auto& rows, const auto* row) {
    if (row != nullptr) rows.push_back(*row);
  };
  ChangedRow copy;
  switch (subject.table) {
    case ExpectedRevision::Table::documents:
      add(copy.documents, state.documents().get(name));
      // The limit of receipts does not count decoded records.
      for (DocumentRecord& document : copy.documents) document.decoded = SharedMemo();
      break;
    case ExpectedRevision::Table::agents: add(copy.agents, state.find(AgentId(name))); break;
    case ExpectedRevision::Table::grants: add(copy.grants, state.grants().get(name)); break;
    case ExpectedRevision::Table::secrets:
      add(copy.secrets, state.secrets().get(name));
      for (SecretRecord& secret : copy.secrets) secret.value.data = {};
      break;
    case ExpectedRevision::Table::roles:
      add(copy.roles, state.roles().get(name));
      if (copy.roles.empty()) copy.roles.emplace_back().name = name;  // It has only defaults.
      break;
    case ExpectedRevision::Table::jobs: break;  // Changes of jobs yield only an id.
  }
  return copy;
}

}  // namespace cluster::registry
