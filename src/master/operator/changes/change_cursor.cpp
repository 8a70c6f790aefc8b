#include "master/operator/changes/change_cursor.hpp"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_codec.hpp"
#include "base/text/base64.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint8_t cursor_version = 1;
constexpr std::size_t cursor_size_max = 8192;

void write(ByteWriter& to, const RowId& id) {
  to.byte(static_cast<std::uint8_t>(id.index()));
  if (const auto* task = std::get_if<TaskKey>(&id)) {
    to.text(task->framework.value());
    return to.text(task->task.value());
  }
  std::visit(
      [&](const auto& name) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(name)>, TaskKey>) to.text(name.value());
      },
      id);
}

RowId read_row_id(ByteReader& from) {
  const std::uint8_t table = from.byte();
  std::string name(from.text());
  switch (table) {
    case 0: return AgentId(std::move(name));
    case 1: return FrameworkId(std::move(name));
    case 2: return RoleName(std::move(name));
    case 3: return JobId(std::move(name));
    case 4: return TaskKey{FrameworkId(std::move(name)), TaskId(std::string(from.text()))};
    case 5: return ServiceName(std::move(name));
    default: from.fail(); return {};
  }
}

}  // namespace

std::string cursor_text(const ChangeCursor& cursor) {
  ByteWriter bytes;
  bytes.byte(cursor_version);
  bytes.number(cursor.cluster.value());
  bytes.number(cursor.term);
  bytes.number(cursor.next);
  bytes.number(cursor.position.value());
  bytes.number(cursor.rights);
  bytes.byte(cursor.is_partial ? 1 : 0);
  bytes.byte(cursor.listed ? 1 : 0);
  if (cursor.listed) write(bytes, *cursor.listed);
  return to_base64url(bytes.view());
}

std::optional<ChangeCursor> parse_cursor(std::string_view text) {
  if (text.size() > cursor_size_max) return std::nullopt;
  const auto bytes = from_base64url(text);
  if (!bytes) return std::nullopt;
  ByteReader from(*bytes);
  if (from.byte() != cursor_version) return std::nullopt;
  ChangeCursor cursor;
  cursor.cluster = ClusterUid(from.number());
  cursor.term = from.number();
  cursor.next = from.number();
  cursor.position = Position(from.number());
  cursor.rights = static_cast<std::uint32_t>(from.number());
  cursor.is_partial = from.flag();
  if (from.flag()) cursor.listed = read_row_id(from);
  if (!from.is_sound() || !from.at_end()) return std::nullopt;
  return cursor;
}

}  // namespace cluster::operators
