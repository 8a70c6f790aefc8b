// The way from other threads to that of a gateway's server.
#pragma once

#include <future>

#include "runtime/http/server.hpp"

namespace cluster::gateway {

// Runs `f` on the server's thread, which never waits for the node thread, and returns when it has
// run. Must not be called on the server's thread.
template <class F>
void run_on_server(const http::HttpServer& server, F f) {
  std::promise<void> done;
  server.executor()->execute([&] {
    f();
    done.set_value();
  });
  done.get_future().wait();
}

}  // namespace cluster::gateway
