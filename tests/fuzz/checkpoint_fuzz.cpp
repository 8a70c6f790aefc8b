// link: cluster::replog
// runs: 20000
// The checkpoint that a state on disk returns, and the head of a snapshot.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes/byte_codec.hpp"
#include "base/bytes/crc32c.hpp"
#include "replog/state/checkpoint.hpp"

using namespace cluster;
using namespace cluster::replog;

namespace {

constexpr Position applied_end(9);

struct Stream final : SnapshotReader, SnapshotWriter {
  Result<void> write(ByteView bytes) override {
    text += bytes;
    return {};
  }
  Result<Bytes> read(std::size_t bytes_max) override {
    Bytes part(text.substr(0, bytes_max));
    text.erase(0, part.size());
    return part;
  }
  std::string text;
};

void check_checkpoint(const std::string& log_state) {
  const auto checkpoint = decode_checkpoint({applied_end, Bytes(ByteView(log_state))});
  if (!checkpoint) return;
  const auto again = decode_checkpoint(encode_checkpoint(*checkpoint));
  CLUSTER_CHECK(again && *again == *checkpoint, "a checkpoint survives its encoding");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  check_checkpoint(input);
  ByteWriter checksum;  // Lets the input reach the fields.
  checksum.fixed(crc32c(input));
  check_checkpoint(input + checksum.take());

  Stream from, to;
  from.text = input;
  if (const auto head = read_snapshot_head(from)) {
    CLUSTER_CHECK(write_snapshot_head(to, *head) && input.starts_with(to.text),
                  "a head has one form");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const StatePlace place{applied_end, 65537, Configuration::of_voters({NodeId(1), NodeId(2)})};
  const Bytes log_state =
      encode_checkpoint({{ClusterUid(7), LogId(3)}, place, Bytes("s")}).log_state;
  Stream head;
  write_snapshot_head(head, {SnapshotHead::Content::checkpoint, log_state}).value();
  return {std::string(log_state.view().substr(0, log_state.size() - 8)), head.text};
}
