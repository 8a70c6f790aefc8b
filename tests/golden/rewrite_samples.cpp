// Decodes the lines that write_samples.cpp of the last release has printed, and encodes them again.
#include <iostream>
#include <optional>
#include <string>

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
#include "api/wire/admin_messages.hpp"
#include "api/wire/agent_messages.hpp"
#include "api/wire/executor_messages.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/field_json.hpp"
#include "base/text/hex.hpp"
#include "master/authority/documents.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/ended_jobs.hpp"
#include "registry/digests/digest_note.hpp"
#if GOLDEN_HAS_MARATHON
#include "adapters/marathon/stored_settings.hpp"
#endif

namespace cluster::golden {
namespace {

template <class Message>
Result<std::string> encoded_again(const Result<Message>& message) {
  using wire::encode;
  if (!message) return message.error();
  return std::string(encode(*message).view());
}

template <class Record>
Result<std::string> rewrite_as(const DocumentKind<Record>& kind, const DocumentRecord& row) {
  const auto document = kind.read(&row);
  if (!document) return document.result().error();
  if (document.is_foreign()) return Error{Errc::unsupported, "some fields are not understood"};
  return kind.encode(*document);
}

template <class Record>
Result<std::string> rewrite_plain(ByteView json) {
  Record record;
  fields::Reader reader;
  reader.read(json_from<fields::Json>(json), record);
  if (!reader.problem.empty()) return Error{Errc::corrupt, reader.place + ": " + reader.problem};
  return printed(fields::json_of(record));
}

Result<std::string> rewrite_document(const std::string& name, ByteView value) {
  if (name == "history/volume-backups") return rewrite_plain<wire::VolumeBackupRows>(value);
  if (name == job_history_document) return std::to_string(parse_job_history(value).value_or(0));
  if (name.starts_with(upload_documents)) {
    const StoredChunk stored = decode_stored_chunk(value);
    const auto data = decode_upload_chunk(stored.chunk);
    if (!data) return data.error();
    const Bytes chunk = split_upload(data->view()).front();
    return std::string(encode_stored_chunk({stored.stored_at, chunk.view()}).view());
  }
#if GOLDEN_HAS_MARATHON
  if (documents::marathon_groups.has_name(name))
    return marathon::edit_groups("", {.made = *documents::marathon_groups.decode(value)});
  if (documents::marathon_callbacks.has_name(name))
    return marathon::add_callback("", documents::marathon_callbacks.decode(value)->at(0));
#endif
  const DocumentRecord row{.name = name, .value = Bytes(value), .revision = 1};
  Result<std::string> result = Error{Errc::not_found, "no kind of document has this name"};
  const auto try_kinds = [&](const auto&... kinds) {
    ((kinds.has_name(name) ? void(result = rewrite_as(kinds, row)) : void()), ...);
  };
  try_kinds(documents::services, documents::volumes, documents::schedules, documents::bookings,
            documents::projects, documents::colocations, documents::evacuations, documents::notices,
            documents::apis, documents::migrations, documents::pools, documents::pool_statuses,
            documents::pool_machines, documents::authority, documents::revocations,
            documents::join_tokens, documents::identities, documents::backup_schedule,
            documents::job_networks, documents::size_limits, documents::volume_backups,
            documents::volume_recoveries, documents::job_ages, documents::job_file_moves,
            documents::shares, documents::teams);
  return result;
}

// Returns what the receipt of a change hashes. Other messages stay as they are.
Result<std::string> rewrite_for_receipt(ByteView bytes) {
  const auto message = wire::decode_admin_message(bytes);
  if (!message) return message.error();
  const bool is_for_masters =
      message->body.visit([]<class Body>(const Body&) { return In<Body, wire::MasterRequests>; });
  if (!is_for_masters || wire::is_read_only(message->body)) return std::string(bytes);
  return std::string(wire::encode_for_receipt(message->body).view());
}

Result<std::string> rewrite(const std::string& kind, const std::string& name, ByteView bytes) {
  if (kind == "admin") return encoded_again(wire::decode_admin_message(bytes));
  if (kind == "receipt") return rewrite_for_receipt(bytes);
  if (kind == "agent") return encoded_again(wire::decode_agent_message(bytes));
  if (kind == "scheduler") return encoded_again(wire::decode_scheduler_message(bytes));
  if (kind == "executor") return encoded_again(wire::decode_executor_message(bytes));
  if (name == "compareDigests" || name == "reportDigest")
    return encoded_again(registry::decode_digest_note(bytes));
  if (kind == "command") return encoded_again(decode_registry_command(bytes));
  if (kind == "task") return encoded_again(wire::decode_task_spec(bytes));
  return rewrite_document(name, bytes);
}

}  // namespace
}  // namespace cluster::golden

int main() {
  int status = 0;
  for (std::string kind, name, hex; std::cin >> kind >> name >> hex;) {
    std::string bytes;
    for (std::size_t i = 0; i < hex.size(); i += 2)
      bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
    if (const auto again = cluster::golden::rewrite(kind, name, bytes)) {
      std::cout << kind << ' ' << name << ' ' << cluster::hex_of(*again) << '\n';
    } else {
      std::cerr << kind << ' ' << name << ": " << again.error().message() << '\n';
      status = 1;
    }
  }
  return status;
}
