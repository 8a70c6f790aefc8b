// The scheduler, the agent and the supervisor use these to check what a task's clients would see.
#pragma once

namespace cluster {

// Network checks of a task with this label connect to the address that its clients use. The value
// is the host that the task's agent advertises.
inline constexpr const char* check_host_label = "cluster.check_host";

// A task is not ready while it listens only on loopback at one of these ports: "80/tcp 443/tcp".
inline constexpr const char* served_ports_label = "cluster.served_ports";

// After such a list of ports, this argument makes a TCP check or a test connection look at the
// listening sockets instead of connecting. The latter prints the port that is only on loopback, if
// there is one. The former has these exit codes, or 0 if clients reach all ports.
inline constexpr const char* listeners_argument = "listeners";
inline constexpr int exit_of_loopback_listener = 3;
inline constexpr int exit_of_missing_listener = 4;

}  // namespace cluster
