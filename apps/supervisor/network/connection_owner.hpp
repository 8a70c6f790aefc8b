// Finds out which process of this machine has made a TCP connection.
#pragma once

#include <sys/types.h>

// True if a descendant of `ancestor` has the other end of this accepted IPv4 connection. Where a
// descendant's files are hidden from the caller, it is enough that the end belongs to its user.
bool is_connected_from_below(int connection, pid_t ancestor);
