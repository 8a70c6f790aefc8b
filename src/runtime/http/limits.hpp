// Limits what a client may ask of an HTTP server.
#pragma once

#include <chrono>
#include <cstddef>

#include "cluster/types.hpp"

namespace cluster::http {

struct HttpLimits {
  std::size_t connections_max = 15'000;     // More wait in the system's backlog.
  std::size_t header_size_max = 64u << 10;  // Target and headers together; more: status 431.
  std::size_t body_size_max = 32u << 20;    // More: status 413.
  // If a handler reads a body while it arrives, this much is kept for it; more waits at the client.
  // Such a body may be of any length, and take any time.
  std::size_t untaken_max = 1u << 20;
  std::size_t pipelined_max = 100;  // Requests of one connection without a response.
  // A stream is closed when it writes while more than this waits for its client. Its largest chunk
  // does not count.
  std::size_t unsent_max = 16u << 20;
  Duration stalled_max = std::chrono::seconds(60);       // Time in which a client accepts no data.
  Duration request_time_max = std::chrono::seconds(60);  // For receiving a request; then 408.
  Duration idle_max = std::chrono::minutes(10);          // A connection without a request.
  // True: after a request with "Upgrade: tcp", all further input is its `HttpRequest::incoming`.
  bool allows_upgrades = false;
  bool keeps_alive_after_streams = false;  // The connection outlasts `HttpStream::close`.
};

}  // namespace cluster::http
