// Configures network namespaces. Functions that return a text say what went wrong, or nothing.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/files/owned_file.hpp"

std::string run_ip_batch(const std::string& program, const std::string& commands);

// `name` is relative to /proc/sys/net.
bool set_network_sysctl(const std::string& name, std::string_view value);

// Enters the user namespace that owns a network namespace. Programs that the caller starts keep
// CAP_NET_ADMIN there, whichever id it has.
bool enter_owner_of_network(int network);

// Calls `work` inside a network namespace of this user. Only root could return from there, so it
// runs in a helper process, which shares the caller's descriptors but not its memory.
std::string run_in_network(int network, const std::function<std::string()>& work);

// Opens a netlink socket of a network namespace. On failure it sets errno.
cluster::agentlib::OwnedFile open_netlink_in(int network, int protocol);
