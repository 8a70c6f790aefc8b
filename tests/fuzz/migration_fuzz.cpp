// link: cluster::node
// The record of a migration, the contents of a project, and the stream of a volume's changes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/volumes/sync/sync_sender.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/service_messages.hpp"
#include "base/check.hpp"

using namespace cluster;
using namespace cluster::agentlib;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto record = decode_migration(text)) {
    CLUSTER_CHECK(gate_in_document(encode_migration(*record)) == gate_of(*record),
                  "the first line has the gate");
  }
  if (const auto request = wire::parse_message<wire::PlanMigration>(text))
    static_cast<void>(operators::decode_workloads(request->project, request->contents));
  SyncWriter nowhere([](const Bytes&) { return Result<void>(); });
  static_cast<void>(SyncSender("", nowhere, nullptr).learn(text));
  struct stat info {};
  static_cast<void>(decode_metadata(text, info));
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const wire::ProjectContents contents{
      .project = to_json(ProjectRecord{.name = "shop", .role = "*"}),
      .schedules = {to_json(ScheduleRecord{.name = "shop~a"})},
      .volumes = {{.name = "shop~data"}}};
  std::vector<std::string> corpus{
      encode_migration({.info = {.state = MigrationState::released}, .volumes = contents.volumes}),
      wire::to_json(wire::PlanMigration{.project = "shop", .contents = contents}),
      encode_metadata({}, {{"user.a", "b"}})};
  SyncWriter list([&](const Bytes& message) {
    corpus.emplace_back(message.view());
    return Result<void>();
  });
  static_cast<void>(
      list.add({.number = sync_block_size_min, .data = "0123456789abcdef0123456789abcdef"}));
  static_cast<void>(list.add({.kind = SyncKind::file, .path = "/a"}));
  static_cast<void>(list.finish());
  return corpus;
}
