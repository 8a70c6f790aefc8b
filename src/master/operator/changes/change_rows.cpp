// Turns collected changes into the answer to a client: rows as JSON, as `cluster ... --json` prints
// them.
#include <string>
#include <type_traits>

#include "master/operator/changes/change_reader.hpp"

namespace cluster::operators {
namespace {

constexpr WallTime no_time{};  // Only tables show ages.

std::string row_text(std::monostate) { return {}; }
std::string row_text(const wire::AgentRow& row) {
  return list_of(wire::AgentRows{{row}}, no_time).json_row(0);
}
std::string row_text(const wire::FrameworkRow& row) {
  return list_of(wire::FrameworkRows{{row}}, no_time).json_row(0);
}
std::string row_text(const wire::RoleRow& row) {
  return list_of(wire::RoleRows{{row}}).json_row(0);
}
std::string row_text(const JobSummary& row) {
  return list_of(wire::JobRows{{row.job}}, {row.count}, no_time).json_row(0);
}
std::string row_text(const wire::TaskRow& row) {
  return list_of(wire::TaskRows{{row}}, no_time).json_row(0);
}
std::string row_text(const wire::ServiceRow& row) {
  return list_of(wire::ServiceRows{{row}}, no_time).json_row(0);
}

std::string table_of(const RowId& id) {
  static constexpr const char* tables[] = {"agents", "frameworks", "roles",
                                           "jobs",   "tasks",      "services"};
  static_assert(std::size(tables) == std::variant_size_v<RowId>);
  return tables[id.index()];
}

std::string key_of(const RowId& id) {
  return std::visit(
      [](const auto& key) {
        if constexpr (std::is_same_v<std::decay_t<decltype(key)>, TaskKey>) {
          return key.framework.value() + "/" + key.task.value();
        } else {
          return key.value();
        }
      },
      id);
}

// Returns the cursor of a client that has received the batch up to this row. Rows of one change are
// not separated, so each answer makes progress. Nothing if the answer must not end here.
std::optional<ChangeCursor> cut_before(const ChangeBatch& batch, std::size_t index) {
  if (index == 0) return std::nullopt;
  ChangeCursor cursor = batch.from;
  cursor.is_partial = true;
  if (cursor.listed) {
    cursor.listed = batch.rows[index - 1].id;
    return cursor;
  }
  cursor.next = batch.rows[index].change;
  if (cursor.next == batch.rows.front().change) return std::nullopt;
  return cursor;
}

}  // namespace

wire::ChangesAnswer answer_of(const ChangeBatch& batch, std::size_t size_max) {
  wire::ChangesAnswer answer{.position = batch.applied.value(), .is_reset = batch.is_reset};
  ChangeCursor cursor = batch.to;
  std::size_t size = 0;
  for (std::size_t i = 0; i < batch.rows.size(); ++i) {
    const ChangeBatch::Row& row = batch.rows[i];
    wire::ChangedRow changed{
        .table = table_of(row.id),
        .key = key_of(row.id),
        .row = std::visit([](const auto& one) { return row_text(one); }, row.row)};
    size += changed.table.size() + changed.key.size() + changed.row.size();
    if (size > size_max) {
      if (const auto cut = cut_before(batch, i)) {
        cursor = *cut;
        break;
      }
    }
    answer.rows.push_back(std::move(changed));
  }
  answer.is_partial = cursor.is_partial;
  answer.cursor = cursor_text(cursor);
  return answer;
}

}  // namespace cluster::operators
