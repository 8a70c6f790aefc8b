// Checks passwords with slow hashes on its own threads, because HAProxy's serve all sites.
//
// A Lua action in HAProxy connects by TCP on loopback, since its workers cannot enter the ingress's
// directory. Both sides first send a secret line: HAProxy outlives a killed ingress, whose port
// another program could take. Then the action sends a `LoginAttempt`, and gets an HTTP status.
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/network/proxy/ingress/login_queue.hpp"
#include "cluster/logger.hpp"
#include "cluster/result.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::proxy {

class PasswordChecker {
 public:
  // The destructor waits for the running checks.
  static Result<std::unique_ptr<PasswordChecker>> open(const Logger&);

  // Defines the action `lua.check_password SERVICE`, which reads the variables txn.client and
  // txn.hash, and sets txn.verdict to 200, 401, 429 or 503.
  std::string lua_script() const;

 private:
  struct Caller {
    net::Descriptor socket;
    std::chrono::steady_clock::time_point deadline;
    std::string input{};
    bool is_trusted = false;
  };

  explicit PasswordChecker(net::Descriptor listener);
  void serve(const std::stop_token&);
  bool receive(Caller&);  // Returns true if more input is needed.
  void check_passwords(const std::stop_token&);

  const net::Descriptor listener_;
  const std::string caller_secret_;
  const std::string own_secret_;

  std::mutex mutex_;  // Guards the queue and the waiting connections.
  std::condition_variable_any added_;
  LoginQueue queue_;
  std::map<int, net::Descriptor> waiting_;
  std::vector<std::jthread> threads_;
};

}  // namespace cluster::proxy
