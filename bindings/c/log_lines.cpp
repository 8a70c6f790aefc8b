#include "bindings/c/log_lines.hpp"

#include <forward_list>

namespace cluster::c {

void QueueSink::write(const LogLine& line) {
  struct Kept {
    std::forward_list<std::string> texts;
    std::vector<cluster_pair> fields;
    cluster_log_line row{};
  };
  auto kept = std::make_shared<Kept>();
  const std::uint64_t dropped = dropped_.exchange(0);
  Pending pending = event_of(tag_, CLUSTER_EVENT_LOG_LINE, dropped);
  auto keep = [&](std::string_view value) {
    pending.bytes += sizeof(std::string) + value.size();
    return kept->texts.emplace_front(value).c_str();
  };
  for (const LogField& field : line.fields) {
    kept->fields.push_back({keep(field.name), keep(field.value)});
  }
  kept->row.level = CLUSTER_LEVEL_DEBUG + static_cast<std::int32_t>(line.level);
  kept->row.part = keep(line.part);
  kept->row.event = keep(line.event);
  kept->row.text = keep(to_text(line));
  kept->row.fields = kept->fields.data();
  kept->row.field_count = kept->fields.size();
  set_item(pending, kept, kept->row);
  if (!queue_->push_if_room(std::move(pending))) dropped_ += dropped + 1;
}

}  // namespace cluster::c
