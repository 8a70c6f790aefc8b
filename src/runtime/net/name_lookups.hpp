// Looks up host names without blocking the node thread.
//
// A look-up can take as long as a name server does not respond, and the system can't cancel it. So
// each name has its own thread during its look-up, and all requests for the same name share it.
// When the runtime ends, it does not wait for these threads, and their results are dropped.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/net/asio.hpp"
#include "runtime/net/resolver.hpp"

namespace cluster::net {

class NameLookups {
 public:
  struct Limits {
    std::size_t running_max = 64;    // The number of names that are looked up at the same time.
    std::size_t waiting_max = 1000;  // The number of names that may wait; more are refused.
  };
  using Answer = Result<std::vector<SocketAddress>>;
  using OnAnswer = std::function<void(const Answer&)>;
  using Wish = std::shared_ptr<const OnAnswer>;

  NameLookups(asio::io_context&, std::shared_ptr<Resolver>, Limits);
  ~NameLookups();
  NameLookups(const NameLookups&) = delete;
  NameLookups& operator=(const NameLookups&) = delete;

  // Calls `on_answer` once, later, unless the returned wish is dropped before. Fails with
  // `overloaded` if too many names wait. Node thread only.
  [[nodiscard]] Result<Wish> find(const std::string& host, OnAnswer on_answer);

 private:
  // The place where a thread leaves its result. It may outlive the runtime while such threads run.
  struct Mailbox;
  using Wishes = std::vector<std::weak_ptr<const OnAnswer>>;

  void start(const std::string& host);
  void on_answer(const std::string& host, const Answer&);
  static bool is_wanted(Wishes&);  // Forgets dropped wishes; returns false if none is left.

  const std::shared_ptr<Resolver> resolver_;
  const Limits limits_;
  std::map<std::string, Wishes> wishes_;  // By host; the look-up is running or waiting.
  std::deque<std::string> waiting_;       // Hosts in the order of the requests.
  std::size_t running_ = 0;
  std::shared_ptr<Mailbox> mailbox_;
};

}  // namespace cluster::net
