// Answers DNS questions about one zone over UDP and TCP, on a thread of its own.
#pragma once

#include <memory>

#include "agentlib/network/dns/zone.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::dns {

class DnsServer {
 public:
  // Listens on a numeric address. Port 0 selects a port that is free for UDP and for TCP. Until
  // `set` is called, every question fails.
  static Result<std::unique_ptr<DnsServer>> start(const Endpoint& listen);
  DnsServer(const DnsServer&) = delete;
  DnsServer& operator=(const DnsServer&) = delete;
  ~DnsServer();  // Must not run on the server's thread.

  Endpoint endpoint() const;
  void set(std::shared_ptr<const Zone>);  // May be called from any thread.

 private:
  struct Impl;
  explicit DnsServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::dns
