// link: cluster::replog
// No bytes crash the decoder of a shared journal's summaries, and what it accepts can be encoded.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/journal/shared_format.hpp"

using namespace cluster;
using namespace cluster::replog;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto summary = decode_summary(ByteView(reinterpret_cast<const char*>(data), size));
  if (!summary) return 0;
  const auto again = decode_summary(encode_summary(encode(summary->commit), {}).view());
  CLUSTER_CHECK(again && again->commit == summary->commit, "a summary survives its encoding");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  LogRecord log{.log = LogId(3),
                .configuration = Bytes(ByteView("members")),
                .runs = {{Position(1), Position(4)}}};
  const Bytes first = encode(CommitRecord{.start = 1, .logs = {log}});
  log.state.mark = {.generation = 1, .incarnation = 9, .is_removed = true};
  const Bytes second = encode(CommitRecord{.start = 6, .logs = {log}});
  return {std::string(encode_summary(first, {}).view()),
          std::string(encode_summary(second, first).view())};
}
