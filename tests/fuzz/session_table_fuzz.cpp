// link: cluster::replog
// runs: 20000
// No stored table and no entries crash the session table, and whatever it holds can be stored.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/sessions/session_table.hpp"

using namespace cluster;
using namespace cluster::replog;

namespace {

struct Echo final : ReplicatedState {
  Result<Bytes> apply(const Entry& entry) override { return entry.data; }
  Result<SnapshotJob> begin_snapshot() override { return Error{Errc::unsupported, "unused"}; }
  Result<void> restore(SnapshotReader&) override { return {}; }
};

}  // namespace

// The input is a table and then entries, each after its length.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ByteReader in(ByteView(reinterpret_cast<const char*>(data), size));
  auto table = SessionTable::decode(
      in.text(), {.sessions_max = 3, .result_bytes_max = 200, .idle_ms_max = 20});
  if (!table) return 0;
  Echo state;
  for (Position at(1); !in.at_end(); at = at.next()) {
    if (!table->apply({at, Bytes(in.text())}, state)) break;
  }
  const Bytes stored = table->encode();
  const auto again = SessionTable::decode(stored.view());
  CLUSTER_CHECK(again.has_value() && again->encode() == stored, "a stored table can be read");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  Echo state;
  SessionTable table;
  ByteWriter entries;
  for (std::uint64_t i = 0; i < 8; ++i) {
    const SessionEntry command{SessionVerb::command, 1, i / 4, i - 1, 1, i, "text"};
    ByteWriter out;
    write_session_entry(i == 0 ? SessionEntry{} : command, out);
    entries.text(out.view());
    CLUSTER_CHECK(table.apply({Position(i + 1), Bytes(out.view())}, state).has_value(),
                  "the corpus is valid");
  }
  ByteWriter stored;
  stored.text(table.encode().view());
  const std::string rest = entries.take();
  return {'\0' + rest, stored.take() + rest};
}
