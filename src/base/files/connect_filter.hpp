// Keeps a program of the agent from connecting to some addresses, wherever names and redirects lead
// it. The kernel asks a thread of the agent about each connect(2): see seccomp_unotify(2).
//
// The program itself is trusted. Its DNS queries are exempt, and so are its child processes,
// because credential helpers ask the metadata service.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace cluster::agentlib {

// Calls `spawn`, which returns the new process or 0, on another thread and waits for it. Keep the
// thread until the process has ended. Where the kernel refuses the filter, the process has none.
std::jthread spawn_with_connect_filter(const std::vector<std::string>& blocked_ranges,
                                       const std::function<pid_t()>& spawn);

}  // namespace cluster::agentlib
