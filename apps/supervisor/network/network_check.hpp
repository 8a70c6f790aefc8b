// Checks whether a server answers on this machine's loopback address.
#pragma once

#include <cstdint>
#include <string>

// These print a reason to standard error if the server is not healthy.
bool check_tcp(std::uint16_t port);
// Healthy: the status of GET `path` is 200 to 399.
bool check_http(std::uint16_t port, const std::string& path);
// The same with the machine's curl, because this program has no TLS.
bool check_https(std::uint16_t port, const std::string& path);

// Connects to any IPv4 address instead. Returns an empty text if that succeeds within three
// seconds.
std::string why_no_connection(const std::string& address, const std::string& port);
