#include "api/admin/event_cursor.hpp"

namespace cluster::admin {

EventBatch EventCursor::advance(wire::ChangesAnswer changes) {
  cursor_ = changes.cursor;
  const bool completes = std::exchange(is_partial_, changes.is_partial) && !changes.is_partial;
  has_news_ = !changes.rows.empty() || changes.is_reset || completes;
  EventBatch batch{.cursor = std::move(changes.cursor),
                   .position = changes.position,
                   .is_reset = changes.is_reset,
                   .is_partial = changes.is_partial};
  for (wire::ChangedRow& row : changes.rows) {
    batch.rows.push_back(
        {.table = std::move(row.table), .key = std::move(row.key), .row = std::move(row.row)});
  }
  return batch;
}

}  // namespace cluster::admin
