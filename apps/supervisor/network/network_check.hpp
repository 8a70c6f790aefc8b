// Checks whether a server answers in the network that this process is in.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

struct CheckedServer {
  std::vector<std::string> addresses;  // It must answer at one of them.
  std::uint16_t port = 0;
};

// Returns where a check of this run directory connects (agentlib/process/check_address.hpp). Call
// it in the machine's namespaces.
CheckedServer find_checked_server(const std::string& run, std::uint16_t port);

// These print a reason to standard error if the server is not healthy.
bool check_tcp(const CheckedServer&);
// Healthy: the final status of GET `path` is 200 to 399.
bool check_http(const CheckedServer&, const std::string& path);
// The same with the machine's curl, because this program has no TLS.
bool check_https(const CheckedServer&, const std::string& path);

struct ListenerFindings {
  bool is_one_missing = false;
  int loopback_port = 0;  // All listeners of this port are bound to loopback. 0: there is none.
  std::string loopback_address{};
};
// Looks at these TCP ports (base/task/check_label.hpp). The server notices nothing.
ListenerFindings look_at_listeners(const std::string& ports);
int check_listeners(const std::string& ports);  // Returns the check's exit code.

// Connects to any IPv4 address instead. Returns an empty text if that succeeds within three
// seconds.
std::string why_no_connection(const std::string& address, const std::string& port);
