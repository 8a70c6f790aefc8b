#include "client/migration/api_records.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "api/admin/client.hpp"
#include "api/model/api_setting.hpp"
#include "api/rules/migration_permissions.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "base/reasons/statement.hpp"
#include "cluster/text.hpp"
#include "registry/client/remote_keys.hpp"
#include "registry/keys/keys_command.hpp"

namespace cluster::calls {
namespace {

using operators::copy_guard_key;
using operators::portable_record_kinds;

constexpr std::size_t copied_records_max = 100;
constexpr std::size_t copied_record_bytes_max = 256u << 10;

using RecordKinds = std::vector<std::string>;
using RecordValues = std::map<std::string, Bytes>;

Result<registry::KeyAnswer> send_key_command(MigrationSite& site, const std::string& space,
                                             decltype(registry::KeyCommand::body) body) {
  const registry::KeyCommand command{
      .request = {}, .stamp = {}, .space = space, .body = std::move(body)};
  const auto response =
      admin::expect<wire::KeysAnswer>(site.ask(wire::AskKeys{registry::encode(command)}, false));
  if (!response) return response.error();
  auto answer = registry::decode_answer(response->answer.view());
  if (!answer) return answer.error();
  return *std::move(answer);
}

Result<RangeResult> read_key_range(MigrationSite& site, const std::string& space, KeyRange range) {
  auto answer =
      send_key_command(site, space, Transaction{.then = {ReadKeys{.range = std::move(range)}}});
  if (!answer) return answer.error();
  auto* found =
      answer->results.empty() ? nullptr : std::get_if<RangeResult>(&answer->results.front());
  if (found == nullptr) return Error{Errc::protocol, "a master has returned no keys for " + space};
  return std::move(*found);
}

// Returns nothing if the namespace does not exist.
Result<std::optional<RecordValues>> read_api_records(MigrationSite& site, const std::string& space,
                                                     const RecordKinds& kinds) {
  std::optional<RecordValues> all(std::in_place);
  for (const std::string& kind : kinds) {
    for (KeyRange range = KeyRange::prefix("records/" + kind + "/");;) {
      const auto part = read_key_range(site, space, range);
      if (!part && part.error().code == Errc::not_found) return std::optional<RecordValues>();
      if (!part) return part.error();
      for (const KeyValue& one : part->keys) all->emplace(one.key, one.value);
      if (!part->has_more || part->keys.empty()) break;
      range = range.after(part->keys.back().key);
    }
  }
  return all;
}

// Returns at least one transaction, because even an empty difference must change the guard.
std::vector<Transaction> record_differences(const RecordValues& present,
                                            const RecordValues& wanted) {
  std::vector<Transaction> batches(1);
  std::size_t bytes = 0;
  const auto add = [&](KeyOperation operation, std::size_t size) {
    if (batches.back().then.size() == copied_records_max ||
        bytes + size > copied_record_bytes_max) {
      batches.emplace_back();
      bytes = 0;
    }
    bytes += size;
    batches.back().then.push_back(std::move(operation));
  };
  for (const auto& [key, value] : present) {
    if (!wanted.contains(key)) add(DeleteKeys{.range = KeyRange::key(key)}, key.size());
  }
  for (const auto& [key, value] : wanted) {
    const auto known = present.find(key);
    if (known == present.end() || known->second != value)
      add(PutKey{.key = key, .value = value}, key.size() + value.size());
  }
  return batches;
}

Result<void> copy_namespace(MigrationSite* source, MigrationSite& target, const std::string& space,
                            const RecordKinds& kinds,
                            const std::function<Result<void>()>& is_wanted) {
  const auto guard = read_key_range(target, space, KeyRange::key(copy_guard_key));
  if (!guard && guard.error().code != Errc::not_found) return guard.error();
  const std::optional<RecordValues> none;
  const auto wanted = source != nullptr ? read_api_records(*source, space, kinds) : none;
  if (!wanted) return wanted.error();
  if (!guard && !*wanted) return {};
  if (!guard) {
    const auto created = send_key_command(
        target, "",
        registry::SetNamespace{.name = space, .quota = {.bytes = api_records_bytes_max}});
    if (!created) return created.error();
  }
  const auto present = read_api_records(target, space, kinds);
  if (!present) return present.error();
  if (auto allowed = is_wanted(); !allowed) return allowed;
  Revision expected = guard && !guard->keys.empty() ? guard->keys.front().modified : Revision();
  for (Transaction& batch :
       record_differences(present->value_or(RecordValues()), wanted->value_or(RecordValues()))) {
    batch.when = {Compare::to_modified(copy_guard_key, Compare::Is::equal, expected)};
    batch.then.emplace_back(PutKey{.key = copy_guard_key});
    const auto written = send_key_command(target, space, std::move(batch));
    if (!written) return written.error();
    if (!written->succeeded) return Error{Errc::conflict, "another operator copies the records"};
    expected = written->revision;
  }
  return {};
}

// Returns the quoted ARN of an ECS service's task definition, unless it is among the records.
std::string missing_task_definition(const operators::Workload& workload,
                                    const RecordValues& records) {
  constexpr std::string_view field = "\"taskDefinition\":";
  const auto note = workload.settings.notes.find("ecs");
  if (note == workload.settings.notes.end()) return {};
  const std::size_t at = note->second.find(field);
  if (at == std::string::npos) return {};
  std::string arn = note->second.substr(at + field.size());
  arn.resize(arn.find('"', 1) + 1);
  const bool moves = std::ranges::any_of(records, [&](const auto& record) {
    return record.first.starts_with("records/definition/") &&
           record.second.view().find(arn) != ByteView::npos;
  });
  return moves ? "" : arn;
}

}  // namespace

Result<std::vector<MigrationEvent>> describe_api_records(
    MigrationSite& source, const operators::ProjectWorkloads& workloads) {
  std::vector<MigrationEvent> lines;
  RecordValues moved;
  for (const auto& [api, kinds] : portable_record_kinds()) {
    auto records = read_api_records(source, records_namespace(api, workloads.project), kinds);
    if (!records) return records.error();
    if (!*records || (*records)->empty()) continue;
    lines.push_back({.text = fmt::format(
                         "API {0}: {1}, which the target serves after `cluster apis enable {0}`",
                         api, count_of((*records)->size(), "record"))});
    moved.merge(**records);
  }
  const auto containers = read_api_records(source, records_namespace("docker", workloads.project),
                                           {operators::container_name_kind});
  if (!containers) return containers.error();
  for (const auto& [key, value] : containers->value_or(RecordValues())) {
    lines.push_back({.text = "the Docker container " + key.substr(key.rfind('/') + 1) +
                             " stays behind; create it again in the target",
                     .is_warning = true});
  }
  for (const operators::Workload& one : workloads.all) {
    const std::string arn = missing_task_definition(one, moved);
    if (arn.empty()) continue;
    lines.push_back(
        {.text = fmt::format("the task definition {} is outside the project, and stays behind; "
                             "register it in the target for the next update of {}",
                             arn, one.job.name),
         .is_warning = true});
  }
  return lines;
}

Result<std::set<std::string>> held_images_of(MigrationSite& site, const ProjectRecord& project) {
  constexpr std::string_view field = R"("source":")";
  const auto records = read_api_records(site, records_namespace("docker", project), {"images"});
  if (!records) return records.error();
  std::set<std::string> images;
  for (const auto& [key, value] : records->value_or(RecordValues())) {
    std::string_view text = value.view();
    const std::size_t at = text.rfind(field);  // The keys are sorted, so labels come earlier.
    if (at == text.npos || text.find(R"("held":true)") == text.npos) continue;
    text.remove_prefix(at + field.size());
    images.emplace(text.substr(0, text.find('"')));
  }
  return images;
}

Result<void> copy_api_records(MigrationSite* source, MigrationSite& target,
                              const ProjectRecord& project,
                              const std::function<Result<void>()>& is_wanted) {
  for (const auto& [api, kinds] : portable_record_kinds()) {
    const auto copied =
        copy_namespace(source, target, records_namespace(api, project), kinds, is_wanted);
    if (copied) continue;
    // The permission to write ends when another operator starts the project.
    if (auto allowed = is_wanted(); !allowed) return allowed;
    return reasons::reworded(copied.error(),
                             "the records of the API " + api + ": " + copied.error().context);
  }
  if (source == nullptr) return {};
  const auto images = held_images_of(*source, project);
  if (!images) return images.error();
  for (const std::string& image : *images) {
    if (auto held = target.ask(wire::HoldImage{project.name, image, true}, false); !held)
      return reasons::reworded(held.error(), "cannot keep " + image + ": " + held.error().context);
  }
  return {};
}

}  // namespace cluster::calls
