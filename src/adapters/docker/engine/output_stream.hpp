// Relays the output and input of commands in Docker's stream format.
#pragma once

#include <chrono>
#include <stop_token>
#include <string_view>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/detach_keys.hpp"

namespace cluster::docker {

class OutputStream {
 public:
  // Sends the response's head. The output of a terminal has no frames.
  OutputStream(Request&, bool has_terminal, bool upgrades);
  bool write(bool is_error, std::string_view data);  // Returns false if the client has left.
  void fail(const std::string& why);  // Tells the client that the output is incomplete.
  void abort() { request_.exchange.abort(); }

 private:
  Request& request_;
  const bool has_terminal_;
  std::chrono::steady_clock::time_point quiet_until_;
};

// Writes the request's input to the session. It succeeds at the end of that input, or after the
// detach keys.
Result<void> relay_input(Request&, const ExecSession&, DetachKeys, const std::stop_token&);

Result<TerminalSize> terminal_size_in(const Query&);

}  // namespace cluster::docker
