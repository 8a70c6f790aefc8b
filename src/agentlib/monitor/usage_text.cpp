#include "agentlib/monitor/usage_text.hpp"

#include <algorithm>
#include <vector>

#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

template <class Number>
Number leading(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return take_number<Number>(text).value_or(0);
}

std::vector<std::uint64_t> numbers_in(std::string_view text) {
  std::vector<std::uint64_t> numbers;
  for (const std::string_view word : split(text, " \t", EmptyFields::drop))
    numbers.push_back(leading<std::uint64_t>(word));
  return numbers;
}

}  // namespace

std::uint64_t number_of(std::string_view text, std::string_view name) {
  for (const std::string_view line : split(text, "\n")) {
    if (line.size() > name.size() && line.starts_with(name) && line[name.size()] == ' ') {
      return leading<std::uint64_t>(line.substr(name.size()));
    }
  }
  return 0;
}

std::uint64_t first_number(std::string_view text) { return leading<std::uint64_t>(text); }

std::uint64_t sum_of_devices(std::string_view text, std::string_view name) {
  std::uint64_t sum = 0;
  for (const std::string_view word : split(text, " \n")) {
    if (word.size() > name.size() && word.starts_with(name) && word[name.size()] == '=') {
      sum += leading<std::uint64_t>(word.substr(name.size() + 1));
    }
  }
  return sum;
}

double some_pressure(std::string_view text) {
  constexpr std::string_view name = "some avg10=";
  const std::size_t at = text.find(name);
  return at == std::string_view::npos ? 0 : leading<double>(text.substr(at + name.size()));
}

NetworkUsage network_usage(std::string_view text) {
  NetworkUsage usage;
  for (const std::string_view line : split(text, "\n")) {
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;  // A heading.
    std::string_view name = line.substr(0, colon);
    name.remove_prefix(std::min(name.find_first_not_of(' '), name.size()));
    // bytes packets errs drop fifo frame compressed multicast, and the same for sending.
    const auto numbers = numbers_in(line.substr(colon + 1));
    if (name == "lo" || numbers.size() < 12) continue;
    usage.received_bytes += numbers[0];
    usage.received_packets += numbers[1];
    usage.received_errors += numbers[2];
    usage.received_dropped += numbers[3];
    usage.sent_bytes += numbers[8];
    usage.sent_packets += numbers[9];
    usage.sent_errors += numbers[10];
    usage.sent_dropped += numbers[11];
  }
  return usage;
}

std::optional<ProcessNumbers> process_numbers(std::string_view text) {
  // "pid (name) state ppid ..."; the name may contain anything, even ") ".
  const std::size_t name_end = text.rfind(')');
  if (name_end == std::string_view::npos || name_end + 3 >= text.size()) return std::nullopt;
  const auto numbers = numbers_in(text.substr(name_end + 3));  // The first one is `ppid`.
  if (numbers.size() < 17) return std::nullopt;
  return ProcessNumbers{.user_ticks = numbers[10] + numbers[12],
                        .system_ticks = numbers[11] + numbers[13],
                        .threads = static_cast<std::uint32_t>(numbers[16])};
}

}  // namespace cluster::agentlib
