// link: cluster::agentlib
// The note that an agent keeps about a volume that moves to it: whatever is read was written so.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/storage/arrival_files.hpp"
#include "base/check.hpp"

using namespace cluster::agentlib;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto note = decode_arrival_note(text)) {
    CLUSTER_CHECK(encode_arrival_note(*note) == text, "a note has one form");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {encode_arrival_note({1734, ArrivalNote::State::complete}),
          encode_arrival_note({~std::uint64_t{0}, ArrivalNote::State::discarded})};
}
