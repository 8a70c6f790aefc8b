#include "replog/protocol/run.hpp"

#include <utility>

#include "replog/protocol/value_group.hpp"

namespace cluster::replog {

std::size_t positions_of(const Value& value) {
  if (!is_run(value.kind, value.data)) return 1;
  return ByteReader(decode_session_entry(value.data.view()).value().command).count();
}

std::vector<Bytes> split_runs(std::vector<Bytes> proposals) {
  std::vector<Bytes> entries;
  for (Bytes& data : proposals) {
    if (!is_run(Kind::proposal, data)) {
      entries.push_back(std::move(data));
      continue;
    }
    const ValueGroup run = ValueGroup::of_run({Kind::proposal, std::move(data)}).value();
    for (std::size_t i = 0; i < run.size(); ++i) entries.push_back(run[i].data);
  }
  return entries;
}

}  // namespace cluster::replog
