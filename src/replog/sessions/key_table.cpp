#include "replog/sessions/key_table.hpp"

#include <algorithm>

namespace cluster::replog {
namespace {

constexpr std::size_t key_result_overhead = 40;
// Many keys may be due at once, and one commit must not have to delete them all.
constexpr int keys_forgotten_per_key = 8;

}  // namespace

std::optional<ProposalOutcome> KeyTable::find(const SessionEntry& entry) const {
  if (keys_.empty()) return std::nullopt;
  for (std::uint64_t at = buckets_[bucket_of(*entry.key)]; at >= first_key_;) {
    const Key& known = keys_[at - first_key_];
    at = known.previous;
    if (known.digests.key != entry.key->key) continue;
    ProposalOutcome outcome{ProposalStatus::applied, entry.session, entry.sequence};
    if (known.digests.command != entry.key->command) {
      outcome.status = ProposalStatus::key_reused;
    } else if (known.short_size) {
      outcome.result = Bytes(ByteView(known.short_result.data(), *known.short_size));
    } else if (known.long_result >= first_result_) {
      outcome.result = Bytes(ByteView(results_[known.long_result - first_result_]));
    } else {
      outcome.status = ProposalStatus::result_lost;
    }
    return outcome;
  }
  return std::nullopt;
}

void KeyTable::add(const CommandKey& digests, ByteView result, std::uint64_t clock_ms,
                   const KeyLimits& limits) {
  Key key{.digests = digests, .added_ms = clock_ms};
  key.keep_short(result);
  if (!key.short_size && result.size() <= limits.result_size_max) {
    key.long_result = first_result_ + results_.size();
    push_result(result);
  }
  push(key);
  for (int i = 0; i < keys_forgotten_per_key && keys_.size() > limits.keys_min; ++i) {
    const Key& oldest = keys_.front();
    if (clock_ms - oldest.added_ms <= limits.keep_ms && keys_.size() <= limits.keys_max) break;
    if (oldest.long_result == first_result_) drop_oldest_result();
    keys_.pop_front();
    first_key_ += 1;
  }
  while (result_bytes_ > limits.result_bytes_max) drop_oldest_result();
}

void KeyTable::write(ByteWriter& head, SessionRecords& records) const {
  const QueueSpan keys{first_key_, first_key_ + keys_.size()};
  const QueueSpan results{first_result_, first_result_ + results_.size()};
  for (const std::uint64_t bound : {keys.first, keys.end, results.first, results.end}) {
    head.number(bound);
  }
  records.write({RecordQueue::Content::keys}, keys, [&](std::uint64_t at, ByteWriter& out) {
    const Key& key = keys_[at - first_key_];
    write_command_key(key.digests, out);
    out.number(key.added_ms);
    out.number(key.long_result);
    if (key.short_size) out.text(ByteView(key.short_result.data(), *key.short_size));
  });
  records.write({RecordQueue::Content::key_results}, results,
                [&](std::uint64_t at, ByteWriter& out) { out.text(results_[at - first_result_]); });
}

bool KeyTable::read(ByteReader& head, SessionRecords& records) {
  const QueueSpan keys{head.number(), head.number()};
  const QueueSpan results{head.number(), head.number()};
  if (keys.first == 0 || results.first == 0) return false;
  if (std::max(keys.end, results.end) > session_number_max) return false;
  first_key_ = keys.first;
  first_result_ = results.first;
  const auto read_key = [&](ByteReader& in) {
    Key key{.digests = read_command_key(in), .added_ms = in.number(), .long_result = in.number()};
    if (!in.at_end()) key.keep_short(in.text());
    if (key.long_result >= results.end) in.fail();
    push(key);
  };
  return records.read({RecordQueue::Content::keys}, keys, read_key) &&
         records.read({RecordQueue::Content::key_results}, results,
                      [&](ByteReader& in) { push_result(in.text()); });
}

void KeyTable::Key::keep_short(ByteView result) {
  if (result.size() > short_result.size()) return;
  std::ranges::copy(result, short_result.begin());
  short_size = static_cast<std::uint8_t>(result.size());
}

void KeyTable::push(const Key& key) {
  keys_.push_back(key);
  if (keys_.size() <= buckets_.size()) return link(keys_.size() - 1);
  buckets_.assign(2 * keys_.size(), 0);
  for (std::size_t i = 0; i < keys_.size(); ++i) link(i);
}

void KeyTable::link(std::size_t index) {
  std::uint64_t& newest = buckets_[bucket_of(keys_[index].digests)];
  keys_[index].previous = newest;
  newest = first_key_ + index;
}

void KeyTable::push_result(ByteView result) {
  results_.emplace_back(result);
  result_bytes_ += result.size() + key_result_overhead;
}

void KeyTable::drop_oldest_result() {
  result_bytes_ -= results_.front().size() + key_result_overhead;
  results_.pop_front();
  first_result_ += 1;
}

}  // namespace cluster::replog
