#include <capnp/dynamic.h>

#include <optional>
#include <type_traits>

#include "api/model/format.hpp"
#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "master/state/difference.hpp"
#include "master/state/state_part.hpp"
#include "schema/registry.capnp.h"

namespace cluster::registry {
namespace {

using wire::Decoding;

// The struct that encodes a row.
template <class Row>
struct Encoded;
template <>
struct Encoded<AgentRecord> : std::type_identity<schema::registry::AgentRecord> {};
template <>
struct Encoded<FrameworkRecord> : std::type_identity<schema::registry::FrameworkRecord> {};
template <>
struct Encoded<TaskRecord> : std::type_identity<schema::registry::TaskRecord> {};
template <>
struct Encoded<JobRecord> : std::type_identity<schema::registry::JobRecord> {};
template <>
struct Encoded<RoleRecord> : std::type_identity<schema::registry::RoleRecord> {};
template <>
struct Encoded<OperationRecord> : std::type_identity<schema::registry::OperationRecord> {};
template <>
struct Encoded<SecretRecord> : std::type_identity<schema::registry::SecretRecord> {};
template <>
struct Encoded<GrantRecord> : std::type_identity<schema::registry::GrantRecord> {};
template <>
struct Encoded<TokenRecord> : std::type_identity<schema::registry::TokenRecord> {};
template <>
struct Encoded<DocumentRecord> : std::type_identity<schema::registry::DocumentRecord> {};
template <>
struct Encoded<EventRecord> : std::type_identity<schema::registry::EventRecord> {};
template <>
struct Encoded<ReceiptRecord> : std::type_identity<schema::registry::ReceiptRecord> {};
template <>
struct Encoded<AuditRecord> : std::type_identity<schema::registry::AuditRecord> {};
template <class Row>
using EncodedList = capnp::List<typename Encoded<Row>::type>;

// Tasks and jobs have functions of their own.
template <class Row>
void write_row(typename Encoded<Row>::type::Builder to, const Row& row) {
  if constexpr (shapes::ListsItself<Row>) {
    wire::write_fields(to, row);
  } else {
    wire::write(to, row);
  }
}
template <class Row>
Row read_row(Decoding& decoding, typename Encoded<Row>::type::Reader in) {
  if constexpr (shapes::ListsItself<Row>) {
    return wire::read_fields<Row>(decoding, in);
  } else {
    return wire::read(decoding, in);
  }
}

// Until the masters have agreed on a format, released versions write a 1 instead of the first one.
std::uint32_t format_of(schema::registry::StateHead::Reader in) {
  return in.getVersion() == 1 ? format_first : in.getVersion();
}

StateHead read_head(schema::registry::StateHead::Reader in) {
  return {.applied = Position(in.getApplied()),
          .cluster = ClusterUid(in.getCluster()),
          .frameworks_made = in.getFrameworksMade(),
          .digest_version = in.getDigestVersion(),
          .digest = {in.getDigestLow(), in.getDigestHigh()},
          .format = format_of(in),
          .format_by = wire::from_text(in.getFormatBy())};
}

void read_rows(schema::registry::StatePart::Reader in, std::string_view member, Decoding& decoding,
               StatePart& part) {
  for_each_table(
      [&]<class Row>(const TableInfo& info, std::vector<Row>& rows) {
        if (info.name != member) return;
        const auto list =
            capnp::DynamicStruct::Reader(in).get(info.name.data()).as<EncodedList<Row>>();
        rows.reserve(list.size());
        for (const auto& row : list) rows.push_back(read_row<Row>(decoding, row));
      },
      part);
}

// A part, or an error if another version may have written it; that is not corruption.
struct ReadPart {
  StatePart part{};
  std::optional<Error> unsupported{};
};

ReadPart read_part(schema::registry::StatePart::Reader in, Decoding& decoding) {
  ReadPart read;
  if (in.isNone()) {
    decoding.fail("it is empty");
  } else if (in.isEnd()) {
    read.part.is_end = true;
  } else if (in.isHead()) {
    read.part.head = read_head(in.getHead());
    auto known = check_format(read.part.head->format, read.part.head->format_by);
    if (!known) read.unsupported = std::move(known).error();
  } else KJ_IF_MAYBE (field, capnp::DynamicStruct::Reader(in).which()) {
    read_rows(in, field->getProto().getName().cStr(), decoding, read.part);
  } else {
    read.unsupported = Error{Errc::unsupported,
                             "a newer version wrote the cluster's state: a part of it is of an "
                             "unknown kind; start that one"};
  }
  return read;
}

}  // namespace

// Formats the row with Cap'n Proto: all fields that are not 0, with their names.
std::string row_text(const RowsPart& part) {
  std::string text = "(none)";
  for_each_table(
      [&]<class Row>(const TableInfo&, const std::vector<const Row*>& rows) {
        if (rows.empty()) return;
        capnp::MallocMessageBuilder message;
        auto root = message.initRoot<typename Encoded<Row>::type>();
        write_row(root, *rows.front());
        text = kj::str(root.asReader()).cStr();
      },
      part);
  return text;
}

Bytes encode(const StateHead& head) {
  return wire::encode_as<schema::registry::StatePart>(
      [&](schema::registry::StatePart::Builder root) {
        auto to = root.initHead();
        to.setVersion(head.format);
        if (!head.format_by.empty()) to.setFormatBy(wire::to_text(head.format_by));
        to.setApplied(head.applied.value());
        to.setCluster(head.cluster.value());
        to.setFrameworksMade(head.frameworks_made);
        to.setDigestVersion(head.digest_version);
        to.setDigestLow(head.digest[0]);
        to.setDigestHigh(head.digest[1]);
      });
}

Bytes encode(const RowsPart& part, std::vector<std::uint64_t>* room) {
  Bytes bytes;
  for_each_table(
      [&]<class Row>(const TableInfo& info, const std::vector<const Row*>& rows) {
        if (rows.empty()) return;
        const unsigned size = wire::list_size(rows);
        bytes = wire::encode_as<schema::registry::StatePart>(
            [&](schema::registry::StatePart::Builder root) {
              auto to = capnp::DynamicStruct::Builder(root)
                            .init(info.name.data(), size)
                            .template as<EncodedList<Row>>();
              for (unsigned i = 0; i < size; ++i) write_row(to[i], *rows[i]);
            },
            128 * size + 128, room);  // Reserves space for rows of 1 KiB each.
      },
      part);
  return bytes;
}

Bytes encode(const StateEnd&) {
  return wire::encode_as<schema::registry::StatePart>(
      [](schema::registry::StatePart::Builder root) { root.setEnd(); });
}

Result<StatePart> decode_state_part(ByteView bytes, wire::KnownValues* known) {
  auto read = wire::decode_as<schema::registry::StatePart>(
      bytes, Errc::corrupt, "part of the cluster's state",
      [known](schema::registry::StatePart::Reader in, Decoding& decoding) {
        decoding.known = known;
        return read_part(in, decoding);
      });
  if (!read) return std::move(read).error();
  if (read->unsupported) return *std::move(read->unsupported);
  return std::move(read->part);
}

}  // namespace cluster::registry
