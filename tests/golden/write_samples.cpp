// Prints one sample of each message and stored document as a line "KIND NAME HEX".
// tools/golden also compiles this file with the headers and libraries of the last release.
#include <iostream>

#include "api/model/api_setting.hpp"
#include "api/model/colocation.hpp"
#include "api/model/failure_notice.hpp"
#include "api/model/job_ages.hpp"
#include "api/model/job_file_move.hpp"
#include "api/model/job_network.hpp"
#include "api/model/pool.hpp"
#include "api/model/size_limits.hpp"
#include "api/model/team.hpp"
#include "api/model/uploads.hpp"
#include "api/model/volume_backups.hpp"
#include "api/model/volume_set.hpp"
#include "api/pki/records.hpp"
#include "api/wire/admin_messages.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/field_json.hpp"
#include "base/text/hex.hpp"
#include "master/state/command_codec.hpp"
#include "registry/digests/digest_note.hpp"
#include "tests/golden/sample_values.hpp"
#if GOLDEN_HAS_MARATHON
#include "adapters/marathon/stored_settings.hpp"
#endif

namespace cluster::golden {
namespace {

void print_sample(std::string_view kind, std::string_view name, ByteView bytes) {
  std::cout << kind << ' ' << name << ' ' << hex_of(bytes) << '\n';
}

// A sample has one value of an enum. Its other words are stored or sent too.
void print_enums(const SampleValues& values, std::string_view owner) {
  for (const auto& [path, words] : values.enums) {
    fields::Json numbers;
    for (std::size_t i = 0; i < words.size(); ++i) numbers[std::string(words[i])] = i;
    print_sample("enum", std::string(owner) + path, printed(numbers));
  }
}

// An alternative that contains variants has a sample for each of their alternatives.
template <class Variant, class Encode>
void print_named(std::string_view kind, Encode encode_one) {
  const Shape& shape = shape_of<Variant>();
  for (std::size_t i = 0; i < shape.members.size(); ++i) {
    const std::string name(shape.members[i].name);
    SampleValues values;
    for (; values.alternative < values.alternatives_max; ++values.alternative) {
      Variant value;
      values.fill(*shape.members[i].shape, shape.make(&value, i), "");
      const std::string suffix =
          values.alternative == 0 ? "" : "/" + std::to_string(values.alternative);
      print_sample(kind, name + suffix, encode_one(value).view());
    }
    print_enums(values, std::string(kind) + "/" + name);
  }
}

// These samples are named after their union members. test_golden.py reports any that are missing.
template <class Message, class T>
void print_unnamed(std::string_view kind) {
  if constexpr (std::is_empty_v<T> || shapes::ListsItself<T> || shapes::IsListedOutside<T>)
    print_sample(kind, "-", wire::encode(Message(SampleValues().make<T>())).view());
}
template <class Message, template <class...> class List, class... Types>
void print_lane(std::string_view kind, const List<Types...>&) {
  (print_unnamed<Message, Types>(kind), ...);
}

void print_messages() {
  print_named<wire::AdminBody>("admin", [](const wire::AdminBody& body) {
    wire::AdminMessage message;
    if (body.is<wire::Done>()) message = SampleValues().make<wire::AdminMessage>();
    message.body = body;
    return wire::encode(message);
  });
  // This one has only the fields that its receipt covers.
  auto deploy = SampleValues().make<wire::DeployRequest>();
  deploy.job.id = {};
  deploy.images.clear();
  deploy.image_problem.clear();
  deploy.image_volumes.clear();
  print_sample("admin", "deploy/receipt", wire::encode_for_receipt(deploy).view());
  print_named<ClusterCommand>("command", [](ClusterCommand command) {
    if (auto* raise = std::get_if<RaiseFormat>(&command)) raise->format = 8;
    return encode(command);
  });
  const registry::DigestNote notes[] = {
      registry::CompareDigests{.term = 1},
      registry::ReportDigest{
          .at = Position(2), .member = NodeId(3), .version = 4, .digest = {5, 6}, .reads = 7}};
  for (const auto& note : notes) print_sample("command", "-", registry::encode(note).view());
  print_lane<wire::AgentMessage, TypeList>("agent", wire::AgentMessageTypes());
  print_lane<wire::SchedulerMessage, TypeList>("scheduler", wire::SchedulerMessageTypes());
  print_lane<wire::ExecutorSocketMessage>("executor", wire::ExecutorSocketMessage());
  SampleValues values{.has_settings = true};
  print_sample("task", "spec", wire::encode(values.make<TaskSpec>()).view());
  print_enums(values, "task");
}

template <class Record>
void print_document(std::string_view name, std::string (*encode_one)(const Record&)) {
  SampleValues values{.has_settings = true};
  print_sample("document", name, encode_one(values.make<Record>()));
  print_enums(values, name);
}

template <class Record>
std::string plain_json(const Record& record) {
  return printed(fields::json_of(record));
}

void print_documents() {
  print_document<ServiceRecord>("service/a", to_json);
  print_document<ServiceVolumes>("volumes/a", to_json);
  print_document<ScheduleRecord>("schedule/a", to_json);
  print_document<BookingRecord>("reservation/a", to_json);
  print_document<ProjectRecord>("project/a", to_json);
  print_document<ColocationRecord>("colocation/a", to_json);
  print_document<EvacuationRecord>("evacuation/a", to_json);
  print_document<NoticeRecord>("notices", to_json);
  print_document<ApiSetting>("settings/apis/a", to_json);
  print_document<JobNetworkRecord>("job-network/a", to_json);
  print_document<SizeLimitsRecord>("settings/size-limits", to_json);
  print_document<VolumeBackupHistory>("volume-backups/a", to_json);
  print_document<VolumeRecovery>("volume-recovery/a", to_json);
  print_document<JobAgesRecord>("job-ages", to_json);
  print_document<JobFileMove>("job-file-move/a", to_json);
  print_document<SharesRecord>("shares/a", to_json);
  print_document<TeamRecord>("team/a", to_json);
  print_document<MigrationRecord>("migration/a", encode_migration);
  print_document<PoolRecord>(std::string(PoolRecord::prefix) + "a", encode_pool_document);
  print_document<PoolStatusRecord>(std::string(PoolStatusRecord::prefix) + "a",
                                   encode_pool_document);
  print_document<PoolMachineRecord>(std::string(PoolMachineRecord::prefix) + "a",
                                    encode_pool_document);
  print_document<pki::AuthorityRecord>("pki/authority", pki::encode_record);
  print_document<pki::RevocationRecord>("pki/revoked", pki::encode_record);
  print_document<pki::JoinTokenRecord>("pki/token/a", pki::encode_record);
  print_document<pki::IdentityRecord>("pki/identity/a", pki::encode_record);
  print_document<BackupSchedule>("settings/master-backups", plain_json);
  print_document<wire::VolumeBackupRows>("history/volume-backups", plain_json);
  print_sample("document", "settings/job-history", "500");
  print_sample(
      "document", document_of_chunk("role", "checksum"),
      encode_stored_chunk({WallTime(std::chrono::hours(1)), split_upload("data").front().view()})
          .view());
#if GOLDEN_HAS_MARATHON
  print_sample("document", "marathon/groups",
               *marathon::edit_groups("", {.made = {{"/shop", {"/db"}}}}));
  print_sample("document", "marathon/callbacks",
               *marathon::add_callback("", {"http://example.org/events", "alice", {"staff"}}));
#endif
}

}  // namespace
}  // namespace cluster::golden

int main() {
  cluster::golden::print_messages();
  cluster::golden::print_documents();
}
