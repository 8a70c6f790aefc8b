#include "replog/recovery/backup.hpp"

#include <utility>

#include "base/bytes/crc32c.hpp"
#include "base/check.hpp"
#include "formats/log_directory/unvouched_backup.hpp"
#include "replog/protocol/only_data.hpp"
#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {
namespace {

constexpr ByteView magic = "clbackup";
constexpr std::size_t frame_head_size = 8;
constexpr std::size_t frame_size_max = 64u << 20;  // Enough for the largest entry.
// Approximate size of frames whose content can be divided.
constexpr std::size_t frame_size = 256u << 10;
constexpr std::size_t read_size = 256u << 10;

void put_number(std::string& out, std::uint32_t value) {
  for (int i = 0; i < 4; ++i) out += static_cast<char>(value >> (8 * i));
}

std::uint32_t number_at(ByteView bytes, std::size_t at) {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < 4; ++i) {
    value |= std::uint32_t{static_cast<unsigned char>(bytes[at + i])} << (8 * i);
  }
  return value;
}

std::string frame_head_of(ByteView body) {
  std::string head;
  put_number(head, static_cast<std::uint32_t>(body.size()));
  put_number(head, crc32c(body));
  return head;
}

// Multiplies two polynomials modulo that of CRC-32C. The highest bit stands for x^0.
std::uint32_t crc_product(std::uint32_t a, std::uint32_t b) {
  std::uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    if ((a >> 31) != 0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? 0x82f6'3b78u : 0);
  }
  return product;
}

// Returns how two checksums differ once the same `bytes` more bytes are added to both.
std::uint32_t crc_difference_after(std::uint32_t difference, std::uint64_t bytes) {
  for (std::uint32_t power = 1u << 23; bytes != 0; bytes >>= 1) {  // A byte multiplies by x^8.
    if ((bytes & 1) != 0) difference = crc_product(difference, power);
    power = crc_product(power, power);
  }
  return difference;
}

}  // namespace

Result<void> BackupWriter::put(const BackupPart& part) {
  Bytes body = encode(part);
  checksum_ = crc32c(body.view(), checksum_);
  bytes_after_head_ += body.size();
  if (auto written = out_.write(frame_head_of(body.view())); !written) return written;
  return out_.write(body.view());
}

Result<void> BackupWriter::begin(const BackupHead& head) {
  if (auto written = out_.write(magic); !written) return written;
  auto written = put(head);
  head_checksum_ = checksum_;
  bytes_after_head_ = 0;
  return written;
}

// All heads have the same size.
std::string BackupWriter::amend_head(BackupHead head) {
  head.snapshot = snapshot_;
  const Bytes body = encode(BackupPart(head));
  checksum_ ^= crc_difference_after(head_checksum_ ^ crc32c(body.view()), bytes_after_head_);
  return std::string(magic) + frame_head_of(body.view()) + std::string(body.view());
}

Result<void> BackupWriter::put_snapshot(ByteView bytes) {
  snapshot_ = {snapshot_.size + bytes.size(), crc32c(bytes, snapshot_.checksum)};
  while (!bytes.empty()) {
    ByteView part = bytes.substr(0, frame_size);
    if (auto written = put(Bytes(part)); !written) return written;
    bytes.remove_prefix(part.size());
  }
  return {};
}

template <class Part>
Result<void> BackupWriter::put_in_frames(const std::vector<Entry>& entries) {
  std::vector<Entry> part;
  std::size_t size = 0;
  for (const Entry& entry : entries) {
    if (!part.empty() && size + entry.data.size() > frame_size) {
      if (auto written = put(Part{std::exchange(part, {})}); !written) return written;
      size = 0;
    }
    part.push_back(entry);
    size += entry.data.size() + 32;
  }
  entries_ += entries.size();
  return part.empty() ? Result<void>{} : put(Part{std::move(part)});
}

Result<void> BackupWriter::put_entries(const std::vector<Entry>& entries) {
  return put_in_frames<std::vector<Entry>>(entries);
}

Result<void> BackupWriter::put_log_entries(std::vector<LogEntry> entries) {
  std::vector<Entry> run;
  bool are_proposals = false;
  const auto put_run = [&] {
    return are_proposals ? put_in_frames<BackupProposals>(run) : put_entries(run);
  };
  for (LogEntry& entry : entries) {
    if (!is_data(entry.value.kind)) continue;
    if (auto whole = check_has_payload(entry); !whole) return whole;
    if (are_proposals != (entry.value.kind == Kind::proposal)) {
      if (auto written = put_run(); !written) return written;
      run.clear();
      are_proposals = !are_proposals;
    }
    auto data = appended_data(std::move(entry.value));
    if (!data) return std::move(data).error();
    run.push_back({entry.position, *std::move(data)});
  }
  return put_run();
}

Result<void> BackupWriter::finish() {
  return put(BackupEnd{.entries = entries_, .checksum = checksum_});
}

Result<std::string> BackupReader::read_exactly(std::size_t size) {
  while (rest_.size() < size) {
    auto more = in_.read(read_size);
    if (!more) return std::move(more).error();
    if (more->empty()) {
      return Error{Errc::corrupt, "the backup ends in the middle, at byte " +
                                      std::to_string(offset_ + rest_.size()) +
                                      ": it was cut off, or never finished"};
    }
    rest_ += more->view();
  }
  std::string taken = rest_.substr(0, size);
  rest_.erase(0, size);
  offset_ += size;
  return taken;
}

Result<BackupPart> BackupReader::read_part() {
  const std::uint64_t at = offset_;
  auto damaged = [at](const std::string& what) {
    return Error{Errc::corrupt,
                 "the backup is damaged at byte " + std::to_string(at) + ": " + what};
  };
  auto head = read_exactly(frame_head_size);
  if (!head) return std::move(head).error();
  const std::size_t size = number_at(*head, 0);
  if (size > frame_size_max) return damaged("a frame of " + std::to_string(size) + " bytes");
  auto body = read_exactly(size);
  if (!body) return std::move(body).error();
  if (crc32c(*body) != number_at(*head, 4)) return damaged("a checksum is wrong");
  checksum_before_ = checksum_;
  checksum_ = crc32c(*body, checksum_);
  auto part = decode_backup_part(*body);
  if (!part) return damaged(part.error().context);
  return part;
}

Result<BackupHead> BackupReader::begin() {
  auto start = read_exactly(magic.size());
  if (!start || *start != magic) return Error{Errc::corrupt, "this is no backup of a log"};
  auto part = read_part();
  if (!part) return std::move(part).error();
  auto* head = std::get_if<BackupHead>(&*part);
  if (head == nullptr) return Error{Errc::corrupt, "the backup does not begin with its head"};
  head_ = std::move(*head);
  next_ = head_.first;
  return head_;
}

Result<BackupPart> BackupReader::next() {
  const std::uint64_t at = offset_;
  auto part = read_part();
  if (!part) return part;
  auto sound = Result<void>(Error{Errc::corrupt, "it has a second head"});
  if (auto* snapshot = std::get_if<Bytes>(&*part)) sound = check(*snapshot);
  if (auto* entries = std::get_if<std::vector<Entry>>(&*part)) sound = check(*entries);
  if (auto* proposals = std::get_if<BackupProposals>(&*part)) sound = check(proposals->entries);
  if (auto* end = std::get_if<BackupEnd>(&*part)) sound = check(*end);
  if (sound) return part;
  return Error{sound.error().code, "the backup is damaged at byte " + std::to_string(at) + ": " +
                                       sound.error().context};
}

Result<void> BackupReader::check(const Bytes& snapshot) {
  snapshot_bytes_ += snapshot.size();
  snapshot_checksum_ = crc32c(snapshot.view(), snapshot_checksum_);
  if (head_.snapshot && snapshot_bytes_ <= head_.snapshot->size && entries_ == 0) return {};
  return Error{Errc::corrupt, "more of a snapshot than its head says"};
}

Result<void> BackupReader::check(const std::vector<Entry>& entries) {
  if (head_.snapshot &&
      (snapshot_bytes_ != head_.snapshot->size || snapshot_checksum_ != head_.snapshot->checksum)) {
    return Error{Errc::corrupt, "the snapshot is not the one that its head says"};
  }
  for (const Entry& entry : entries) {
    if (entry.position < next_ || entry.position >= head_.end) {
      return Error{Errc::corrupt, "an entry of position " + std::to_string(entry.position.value()) +
                                      " is out of place"};
    }
    next_ = entry.position.next();
  }
  entries_ += entries.size();
  return {};
}

Result<void> BackupReader::check(const BackupEnd& end) {
  if (auto whole = check(std::vector<Entry>{}); !whole) return whole;
  if (end.entries != entries_ || end.checksum != checksum_before_) {
    return Error{Errc::corrupt, "a part of it is missing"};
  }
  auto more = rest_.empty() ? in_.read(1) : Result<Bytes>(Bytes(rest_));
  if (!more) return std::move(more).error();
  if (more->empty()) return {};
  return Error{Errc::corrupt, "bytes follow its end"};
}

Result<CheckedBackup> check_backup(SnapshotReader& in) {
  BackupReader reader(in);
  auto head = reader.begin();
  if (!head) return std::move(head).error();
  bool has_proposals = false;
  for (;;) {
    auto part = reader.next();
    if (!part) return std::move(part).error();
    has_proposals = has_proposals || std::holds_alternative<BackupProposals>(*part);
    const auto* end = std::get_if<BackupEnd>(&*part);
    if (end == nullptr) continue;
    if (auto whole = check_has_data(*head, end->entries); !whole) return std::move(whole).error();
    return CheckedBackup{*head, end->entries, has_proposals};
  }
}

}  // namespace cluster::replog
