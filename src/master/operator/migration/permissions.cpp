#include "master/operator/migration/permissions.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "api/model/api_setting.hpp"
#include "api/model/job.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/migration/admission.hpp"
#include "master/state/projects.hpp"
#include "registry/keys/keys_command.hpp"
#include "registry/keys/keys_state.hpp"

namespace cluster::operators {
namespace {

bool uses_only_records(const Transaction& transaction, std::vector<std::string> kinds) {
  if (registry::KeysState::is_read_only(transaction)) kinds.emplace_back(container_name_kind);
  const auto is_allowed = [&](const KeyOperation& operation) {
    KeyRange used = KeyRange::all();
    if (const auto* put = std::get_if<PutKey>(&operation)) used = KeyRange::key(put->key);
    if (const auto* removal = std::get_if<DeleteKeys>(&operation)) used = removal->range;
    if (const auto* read = std::get_if<ReadKeys>(&operation)) used = read->range;
    return used == KeyRange::key(copy_guard_key) ||
           std::ranges::any_of(kinds, [&](const std::string& kind) {
             const KeyRange all = KeyRange::prefix("records/" + kind + "/");
             return all.contains(used.begin) && !used.is_endless && used.end <= all.end;
           });
  };
  return transaction.otherwise.empty() && std::ranges::all_of(transaction.then, is_allowed) &&
         std::ranges::all_of(transaction.when,
                             [](const Compare& one) { return one.key == copy_guard_key; });
}

}  // namespace

std::vector<registry::AccessNeed> permissions_to_copy_records(const wire::AskKeys& request,
                                                              const ClusterState& state) {
  const auto command = registry::decode_key_command(request.command);
  if (!command) return {};
  const auto* transaction = std::get_if<Transaction>(&command->body);
  const auto* creation = std::get_if<registry::SetNamespace>(&command->body);
  if (transaction == nullptr &&
      (creation == nullptr || creation->quota.bytes != api_records_bytes_max))
    return {};
  const std::string& space = creation != nullptr ? creation->name : command->space;
  for (const auto& [api, kinds] : portable_record_kinds()) {
    const std::string prefix = std::string(api_namespace_prefix) + api + '/';
    if (!space.starts_with(prefix)) continue;
    if (transaction != nullptr && !uses_only_records(*transaction, kinds)) return {};
    const std::string name = space.substr(prefix.size(), space.rfind('/') - prefix.size());
    const auto project = registry::find_project(state.tables(), name);
    const auto migration = find_migration(state, name);
    if (!project || !migration || project->name == default_project ||
        records_namespace(api, *project) != space)
      return {};
    const MigrationRecord& record = migration->record;
    const bool is_arriving = gate_of(record) == ProjectGate::fenced && !record.has_started;
    if (is_arriving || (transaction != nullptr && registry::KeysState::is_read_only(*transaction)))
      return permissions_to_migrate(*project);
  }
  return {};
}

}  // namespace cluster::operators
