// The DNS server of one task. It answers from the agent's record table (task_zone.hpp), and
// forwards other queries over the client's transport, UDP or TCP. It caches nothing.
//
// The supervisor uses this too, so it depends on no library.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/dns/task_zone.hpp"

namespace cluster::dns {

inline constexpr const char* record_table_file = "records";

struct ResolverOptions {
  TaskScope scope{};
  std::string directory{};             // Contains the record table, which is replaced atomically.
  std::vector<std::string> servers{};  // Empty: those that /etc/resolv.conf has at each query.
  bool forwards = true;
  std::optional<int> timeout_seconds{};  // From a line "options timeout:N".
};

// Reads lines "directory PATH", "project NAME", "own NAME", "nameserver ADDRESS" and "internal",
// and ignores all others. So it also reads the servers of a resolv.conf.
ResolverOptions parse_resolver_options(std::string_view text);

struct ResolverFiles {
  int datagrams = -1;  // Both sockets are bound to an IPv4 address and do not block.
  int listener = -1;
  int directory = -1;  // Refers to `ResolverOptions::directory`.
  int stop = -1;
};

// Serves until `stop` is readable or its other end is closed.
void run_resolver(const ResolverOptions&, const ResolverFiles&);

}  // namespace cluster::dns
