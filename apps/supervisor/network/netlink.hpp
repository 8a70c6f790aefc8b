// Composes netlink messages and sends them to the kernel.
#pragma once

#include <cstdint>
#include <string>

template <class T>
std::string netlink_bytes(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

std::string netlink_attribute(std::uint16_t type, const std::string& value);
std::string netlink_message(int type, int flags, const std::string& body);

// Only the last request among the messages must have NLM_F_ACK. Returns 0 or the first errno.
int send_netlink(int socket, const std::string& messages);
