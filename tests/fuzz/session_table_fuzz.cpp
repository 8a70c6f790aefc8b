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
      in.text(),
      {.sessions_max = 3, .result_bytes_max = 200, .idle_ms_max = 20, .keys = {1, 5, 3, 50, 150}});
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

static void add_to_corpus(std::vector<std::string>& corpus, bool has_keys) {
  Echo state;
  SessionTable table;
  ByteWriter entries;
  for (std::uint64_t i = 0; i < 8; ++i) {
    SessionEntry command{SessionVerb::command, 1, i / 4, i - 1, 1, i, "text"};
    if (has_keys) {
      if (i % 2 == 0) command.command = "a result that is not short";
      command.key = CommandKey{{i % 5, 0}, 0};
      command.time_ms = i;
    }
    ByteWriter out;
    write_session_entry(i == 0 ? SessionEntry{} : command, out);
    entries.text(out.view());
    CLUSTER_CHECK(table.apply({Position(i + 1), Bytes(out.view())}, state).has_value(),
                  "the corpus is valid");
  }
  ByteWriter stored;
  stored.text(table.encode().view());
  const std::string rest = entries.take();
  corpus.insert(corpus.end(), {'\0' + rest, stored.take() + rest});
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus;
  for (const bool has_keys : {false, true}) add_to_corpus(corpus, has_keys);
  return corpus;
}
