#include "master/home/multiplexer.hpp"

#include <algorithm>
#include <utility>

#include "runtime/transport.hpp"

namespace cluster::master {
namespace {

std::size_t queued_size_of(const wire::UplinkRecord& record) {
  constexpr std::size_t overhead = 64;
  return record.data.size() + overhead;
}

}  // namespace

void Multiplexer::add(wire::UplinkRecord record) {
  Queue& queue = queues_[record.channel];
  if (queue.records.empty()) turns_.push_back(record.channel);
  const auto push = [&](wire::UplinkRecord next) {
    queue.bytes += queued_size_of(next);
    bytes_ += queued_size_of(next);
    queue.records.push_back(std::move(next));
  };
  while (record.kind == wire::UplinkRecord::Kind::message && record.data.size() > part_size_max) {
    push({wire::UplinkRecord::Kind::part, record.channel, record.data.slice(0, part_size_max)});
    record.data = record.data.slice(part_size_max, record.data.size() - part_size_max);
  }
  push(std::move(record));
}

std::optional<wire::HomeChannel> Multiplexer::drop_excess(wire::HomeChannel channel) {
  const auto size_of = [this](wire::HomeChannel one) { return queues_.at(one).bytes; };
  if (bytes_ <= bytes_max && size_of(channel) <= channel_bytes_max) return std::nullopt;
  const wire::HomeChannel longest = *std::ranges::max_element(turns_, {}, size_of);
  bytes_ -= size_of(longest);
  queues_.erase(longest);
  std::erase(turns_, longest);
  return longest;
}

std::vector<wire::UplinkRecord> Multiplexer::take_batch() {
  std::vector<wire::UplinkRecord> batch;
  for (const std::size_t before = bytes_; has_output() && before - bytes_ < batch_size;) {
    const wire::HomeChannel channel = turns_.front();
    turns_.pop_front();
    Queue& queue = queues_.at(channel);
    batch.push_back(std::move(queue.records.front()));
    queue.records.pop_front();
    queue.bytes -= queued_size_of(batch.back());
    bytes_ -= queued_size_of(batch.back());
    if (queue.records.empty()) {
      queues_.erase(channel);
    } else {
      turns_.push_back(channel);
    }
  }
  return batch;
}

Result<std::optional<Bytes>> Multiplexer::join(const wire::UplinkRecord& record) {
  const bool is_last = record.kind == wire::UplinkRecord::Kind::message;
  if (is_last && !parts_.contains(record.channel)) return std::optional(record.data);
  std::string& joined = parts_[record.channel];
  if (joined.size() + record.data.size() > runtime::message_size_max)
    return Error{Errc::too_large, "a message on an uplink is too large"};
  joined += record.data.view();
  if (!is_last) return std::optional<Bytes>();
  return std::optional(Bytes(std::move(parts_.extract(record.channel).mapped())));
}

}  // namespace cluster::master
