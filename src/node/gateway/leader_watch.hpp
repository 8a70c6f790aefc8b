// Knows where masters serve HTTP, for redirects and for pages whose master has gone, and whether
// grants are stored.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/gateway/gateway.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

struct LeaderNews {
  bool is_self = false;  // This master leads and is ready.
  // The HTTP address of another master that leads. None while this master is not connected to it,
  // because clients of a dead leader would wait for it instead of asking the next master.
  std::optional<Endpoint> leader;
  bool has_no_grants = false;      // It is known that no grant is stored.
  std::vector<Endpoint> others{};  // The HTTP addresses of the other masters that are connected.
  std::string other_scheme{};  // "http:" or "https:" if the leader's differs from this master's.

  // Says whether the leader serves HTTPS, given whether this master does.
  bool uses_https(bool is_own_https) const { return is_own_https == other_scheme.empty(); }

  friend bool operator==(const LeaderNews&, const LeaderNews&) = default;
};

// Returns the response of a master that does not lead: to the same target at the leader, or 503.
std::optional<HttpResponse> redirect(const LeaderNews&, const std::string& target);

// Node thread only.
class LeaderWatch {
 public:
  using Observer = std::function<void(const LeaderNews&)>;
  // Calls `observer` with each change, first immediately. `own` is the address of this master.
  LeaderWatch(const MasterParts&, const Endpoint& own, bool has_open_host, Observer observer);
  LeaderWatch(const LeaderWatch&) = delete;
  LeaderWatch& operator=(const LeaderWatch&) = delete;
  ~LeaderWatch();

  const LeaderNews& news() const { return news_; }

 private:
  void look();
  bool has_no_grants() const;

  MasterParts parts_;
  const Endpoint own_;
  const bool has_open_host_;  // Others are told the host of this member, which they can reach.
  const Observer observer_;
  LeaderNews news_;
  bool is_starting_ = true;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
