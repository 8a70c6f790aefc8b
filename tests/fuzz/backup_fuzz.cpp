// link: cluster::replog
// runs: 30000
// Reads arbitrary bytes as a backup. They are refused, or can be written again with the same
// meaning.
//
// The first byte of an input selects the kind: the bytes of a whole file, or a single part, which
// gets a frame with a correct checksum after a valid head.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes/crc32c.hpp"
#include "base/check.hpp"
#include "formats/log_directory/unvouched_backup.hpp"
#include "replog/recovery/backup.hpp"
#include "tests/snapshot_text.hpp"

namespace {

using namespace cluster;
using namespace cluster::replog;

BackupHead backup_fuzz_head() {
  return {.cluster = ClusterUid(7),
          .member = NodeId(2),
          .first = Position(4),
          .end = Position(9),
          .decided_end = Position(8),
          .term = 3 << 16 | 2,
          .snapshot = BackupHead::Snapshot{.size = 5, .checksum = crc32c("state")}};
}

std::string backup_fuzz_start(const BackupHead& head) {
  test::SnapshotText out;
  BackupWriter writer(out);
  CLUSTER_CHECK(writer.begin(head).has_value(), "a head can be written");
  return out.bytes;
}

std::string backup_fuzz_whole() {
  test::SnapshotText out;
  BackupWriter writer(out);
  const std::vector<Entry> entries{{Position(4), Bytes("a")}, {Position(7), Bytes("b")}};
  const bool is_written = writer.begin(backup_fuzz_head()) && writer.put_snapshot("state") &&
                          writer.put_entries(entries) && writer.finish();
  CLUSTER_CHECK(is_written, "a backup can be written");
  return out.bytes;
}

// Writing what was read from a valid backup must give the same backup again.
void read_backup(std::string bytes) {
  test::SnapshotText in(std::move(bytes));
  BackupReader reader(in);
  test::SnapshotText out;
  BackupWriter writer(out);
  auto head = reader.begin();
  if (!head) return;
  CLUSTER_CHECK(writer.begin(*head).has_value(), "it can be written again");
  std::uint64_t snapshot = 0;
  std::uint64_t count = 0;
  Position last;
  for (;;) {
    auto part = reader.next();
    if (!part) return;
    if (auto* proposals = std::get_if<BackupProposals>(&*part))
      *part = std::vector(proposals->entries);
    if (const auto* piece = std::get_if<Bytes>(&*part)) {
      snapshot += piece->size();
      CLUSTER_CHECK(writer.put_snapshot(piece->view()).has_value(), "it can be written again");
    } else if (const auto* entries = std::get_if<std::vector<Entry>>(&*part)) {
      for (const Entry& entry : *entries) {
        CLUSTER_CHECK(
            entry.position > last && entry.position >= head->first && entry.position < head->end,
            "entries are in order, and inside");
        last = entry.position;
        count += 1;
      }
      CLUSTER_CHECK(writer.put_entries(*entries).has_value(), "it can be written again");
    } else {
      break;
    }
  }
  CLUSTER_CHECK(!head->snapshot || snapshot == head->snapshot->size, "the snapshot is whole");
  CLUSTER_CHECK(writer.finish().has_value(), "it can be written again");
  test::SnapshotText again(out.bytes);
  auto checked = check_backup(again);
  if (!check_has_data(*head, count)) return;
  CLUSTER_CHECK(checked && checked->head == *head, "what was sound is sound again");
}

void read_part(ByteView body) {
  auto part = decode_backup_part(body);
  if (part) {
    auto again = decode_backup_part(encode(*part).view());
    CLUSTER_CHECK(again && *again == *part, "a part can be said again");
  }
  std::string file = backup_fuzz_start(backup_fuzz_head());
  for (std::uint32_t number : {static_cast<std::uint32_t>(body.size()), crc32c(body)}) {
    for (int i = 0; i < 4; ++i) file += static_cast<char>(number >> (8 * i));
  }
  read_backup(file + std::string(body));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  ByteView bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] % 2 == 0) {
    read_backup(std::string(bytes));
  } else {
    read_part(bytes);
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  auto part = [](const BackupPart& one) { return '\1' + std::string(encode(one).view()); };
  return {'\0' + backup_fuzz_whole(),
          part(backup_fuzz_head()),
          part(Bytes("state")),
          part(std::vector<Entry>{{Position(4), Bytes("a")}}),
          part(BackupProposals{{{Position(4), Bytes("a")}}}),
          part(BackupEnd{1, 2})};
}
