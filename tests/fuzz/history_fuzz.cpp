// link: cluster::agentlib
// runs: 5000
// The usage file and the log archive may be damaged, and users may send any pattern.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/history/usage_frame.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "base/bytes/byte_codec.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/text/line_pattern.hpp"
#include "base/text/text_pattern.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  std::string_view input(reinterpret_cast<const char*>(data), size);
  agentlib::decode_usage_slot(input);
  const std::string body = '\1' + std::string(input);
  ByteWriter slot;
  slot.number(crc32c(body));
  slot.text(body);
  const auto frame = agentlib::decode_usage_slot(slot.view());
  if (frame && !agentlib::decode_usage_slot(agentlib::encode_usage_slot(*frame))) std::abort();

  const auto gaps = agentlib::LogGaps::decode(input);
  if (agentlib::LogGaps::decode(gaps.encode()).all() != gaps.all()) std::abort();
  const auto log = agentlib::decode_log_record({}, input);
  if (log && agentlib::decode_log_record({}, agentlib::encode_log_record(*log)) != log)
    std::abort();

  const std::string expression(input.substr(0, input.find('\n')));
  TextPattern(expression).matches(body);
  const auto pattern = LinePattern::compile(expression, size % 2 == 0);
  if (!pattern) return 0;
  while (const auto line = pattern->take_match(input)) {
    if (line->find('\n') != std::string_view::npos) std::abort();
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  using namespace cluster::agentlib;
  LogGaps gaps;
  gaps.add({"web.1", "red"}, {.tasks = 3});
  return {gaps.encode(), encode_log_record({.role = "red", .bytes = 1, .has_failed = true})};
}
