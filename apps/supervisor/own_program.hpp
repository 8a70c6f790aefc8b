// A container can reach the supervisor's program through /proc/PID/exe. With `host_users`, its root
// owns that file, and the machine runs it as root (compare CVE-2019-5736 of runc).
#pragma once

// Executes this program again from a read-only mount. Returns if it runs from one already, or if
// this process cannot create mounts; it then cannot start containers with `host_users` either.
void protect_own_program(char** arguments);
