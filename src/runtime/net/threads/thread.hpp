// Creates the library's threads, which have a name and handle no signals.
#pragma once

#include <functional>
#include <thread>

#include "cluster/result.hpp"

namespace cluster::net {

// Starts a thread that runs `body`. All signals are blocked in it, except those that a fault in the
// thread itself raises. `name` has at most 15 characters.
std::thread start_thread(const char* name, std::function<void()> body);

// The same for a thread that nobody joins. Fails with `overloaded` if the system allows no further
// thread, where `start_thread` throws. `name` must outlive the thread.
Result<void> start_detached_thread(const char* name, std::function<void()> body);

}  // namespace cluster::net
