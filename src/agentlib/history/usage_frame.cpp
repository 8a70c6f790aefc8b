#include "agentlib/history/usage_frame.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/bytes/byte_codec.hpp"
#include "base/bytes/compression.hpp"
#include "base/bytes/crc32c.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::uint8_t usage_slot_format = 1;
constexpr std::size_t usage_frame_size_max = 256 << 10;
constexpr std::array usage_columns{&UsageSums::task_ms,
                                   &UsageSums::cpu_us,
                                   &UsageSums::cpu_reserved_us,
                                   &UsageSums::memory_kib_ms,
                                   &UsageSums::memory_reserved_kib_ms,
                                   &UsageSums::millicpus_peak,
                                   &UsageSums::memory_peak_kib};

// Columns compress better than rows.
std::string encode_usage_frame(const UsageFrame& frame) {
  ByteWriter out;
  out.byte(usage_slot_format);
  out.number(static_cast<std::uint64_t>(frame.at.time_since_epoch().count()));
  out.number(frame.observed_ms);
  out.number(frame.jobs.size());
  for (const auto& [owner, sums] : frame.jobs) {
    out.text(owner.job);
    out.text(owner.role);
  }
  for (const auto column : usage_columns) {
    for (const auto& [owner, sums] : frame.jobs) out.number(sums.*column);
  }
  return out.take();
}

void merge_shortest_jobs(UsageFrame& frame) {
  std::vector<std::pair<std::uint64_t, JobOwner>> order;
  for (const auto& [owner, sums] : frame.jobs) {
    if (owner != JobOwner()) order.emplace_back(sums.task_ms, owner);
  }
  std::ranges::sort(order);
  order.resize((order.size() + 7) / 8);
  UsageSums& rest = frame.jobs[{}];
  for (const auto& [time, owner] : order) rest.add(frame.jobs.extract(owner).mapped());
}

}  // namespace

void UsageSums::add(const UsageSums& other) {
  task_ms += other.task_ms;
  cpu_us += other.cpu_us;
  cpu_reserved_us += other.cpu_reserved_us;
  memory_kib_ms += other.memory_kib_ms;
  memory_reserved_kib_ms += other.memory_reserved_kib_ms;
  millicpus_peak = std::max(millicpus_peak, other.millicpus_peak);
  memory_peak_kib = std::max(memory_peak_kib, other.memory_peak_kib);
}

UsagePoint UsageSums::average(WallTime at, std::uint64_t observed_ms) const {
  const std::uint64_t time = std::max<std::uint64_t>(observed_ms, 1);
  const auto thousandths = [](std::uint64_t count) { return static_cast<double>(count) / 1000; };
  return {.at = at,
          .tasks = thousandths(task_ms * 1000 / time),
          .cpus = thousandths(cpu_us / time),
          .cpus_reserved = thousandths(cpu_reserved_us / time),
          .memory_bytes = memory_kib_ms / time * 1024,
          .memory_reserved_bytes = memory_reserved_kib_ms / time * 1024,
          .task_cpus_peak = thousandths(millicpus_peak),
          .task_memory_peak_bytes = memory_peak_kib * 1024};
}

std::string encode_usage_slot(UsageFrame frame) {
  for (;; merge_shortest_jobs(frame)) {
    const std::string plain = encode_usage_frame(frame);
    if (plain.size() > usage_frame_size_max) continue;
    const Bytes compressed = plain.size() > usage_slot_size / 2 ? compress(plain) : Bytes();
    const ByteView body = compressed.empty() ? ByteView(plain) : compressed.view();
    ByteWriter out;
    out.number(crc32c(body));
    out.text(body);
    if (out.size() <= usage_slot_size) return out.take();
  }
}

std::optional<UsageFrame> decode_usage_slot(ByteView bytes) {
  ByteReader slot(bytes);
  const std::uint64_t checksum = slot.number();
  const ByteView body = slot.text();
  if (body.empty() || checksum != crc32c(body)) return std::nullopt;
  const auto plain =
      is_compressed(body) ? decompress(body, usage_frame_size_max) : Result<Bytes>(Bytes(body));
  if (!plain) return std::nullopt;
  ByteReader in(plain->view());
  if (in.byte() != usage_slot_format) return std::nullopt;
  UsageFrame frame;
  frame.at = WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(in.number())));
  frame.observed_ms = in.number();
  std::vector<UsageSums*> rows(in.count());
  for (UsageSums*& row : rows) {
    JobOwner owner;
    owner.job = in.text();
    owner.role = in.text();
    row = &frame.jobs.try_emplace(frame.jobs.end(), std::move(owner))->second;
  }
  for (const auto column : usage_columns) {
    for (UsageSums* row : rows) row->*column = in.number();
  }
  if (!in.is_sound()) return std::nullopt;
  return frame;
}

}  // namespace cluster::agentlib
