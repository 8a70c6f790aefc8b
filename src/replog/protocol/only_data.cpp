#include "replog/protocol/only_data.hpp"

#include <utility>

#include "base/bytes/compression.hpp"

namespace cluster::replog {

Result<Bytes> appended_data(Value value) {
  if (value.kind == Kind::packed) return decompress(value.data.view(), entry_size_limit);
  return std::move(value.data);
}

Result<std::vector<Entry>> only_data(std::vector<LogEntry> entries) {
  std::vector<Entry> shown;
  shown.reserve(entries.size());
  for (LogEntry& entry : entries) {
    Value& value = entry.value;
    if (!is_data(value.kind) || value.is_payload_omitted) continue;
    if (value.kind == Kind::proposal) continue;  // It may be a duplicate.
    auto data = appended_data(std::move(value));
    if (!data) return std::move(data).error();
    shown.push_back(Entry{entry.position, *std::move(data)});
  }
  return shown;
}

}  // namespace cluster::replog
