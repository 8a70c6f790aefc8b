// Counts the connections that tasks of this machine have opened to services lately, from the
// counters of the kernel and of HAProxy. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

namespace cluster::proxy {

struct Traffic {
  std::uint64_t connections = 0;
  std::uint64_t errors = 0;
  friend bool operator==(const Traffic&, const Traffic&) = default;
};
using TrafficByName = std::map<std::string, Traffic>;

// Reads the answer to HAProxy's "show stat". The names are those of services.
TrafficByName read_haproxy_counters(std::string_view table);
// Reads a set of addresses with counters, as nft lists it.
std::map<std::uint32_t, std::uint64_t> read_kernel_counters(std::string_view listing);

class TrafficCounts {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::minutes window{5};

  // Takes the present counters of one source. They may begin at 0 again at any time. The first
  // ones only say where the counting begins.
  void add(Time now, const std::string& source, TrafficByName counters);
  // Returns a line "NAME CONNECTIONS ERRORS" for each name with traffic within the window.
  std::string lines(Time now);

 private:
  struct Step {
    Time at;
    TrafficByName added;
  };
  std::map<std::string, TrafficByName> last_;  // By the source.
  std::deque<Step> steps_;
};

}  // namespace cluster::proxy
