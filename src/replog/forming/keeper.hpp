// Maintains a log's membership on one member: answers nodes that look for a cluster, admits them
// while this member leads, and performs the decisions of `KeeperCore`. Node thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/formation.hpp"
#include "cluster/log.hpp"
#include "replog/forming/keeper_core.hpp"
#include "replog/forming/links.hpp"
#include "runtime/host.hpp"

namespace cluster::forming {

class Keeper final : private LinkUser {
 public:
  // Serves the listener's forming lane while it exists. The log must outlive this object and must
  // not be moved.
  Keeper(runtime::Host&, runtime::ListenerId, Log&, MemberKeeperOptions);
  ~Keeper() override;

  MembershipStatus status() const;
  // See `MemberKeeper::leave`.
  void leave(Promise<void>, const CallOptions&);

 private:
  struct Said {
    Time at;
    std::set<NodeId> up;
  };
  struct Leaving {
    Promise<void> promise;
    Time deadline;
    std::stop_token cancel;
    bool has_handed_over = false;
    // Selects the standby that takes over the vote; after the last one, nobody does.
    std::size_t attempt = 0;
    std::string problem;  // Why the last attempt failed.
  };

  void on_request(runtime::SessionId, KeyKind, const Message&) override;
  void on_response(const Endpoint& asked, const Message&, const Certified&) override;
  void on_unreachable(const Endpoint&, const Error&) override {}

  void look();
  void keep();
  bool wants_to_know_who_is_up(const Members&) const;
  void change(std::vector<MemberEdit>, std::function<void(Result<Members>)> done);
  Here here() const;
  Up who_is_up() const;
  void admit(runtime::SessionId, const Endpoint&);
  std::optional<Refused> refusal_of(runtime::SessionId, const Members&, const Endpoint&) const;
  void go_on_leaving();
  std::vector<MemberEdit> edits_to_leave(const Members&) const;
  void hand_over(const Members&);
  void end_leaving(Result<void>);

  runtime::Host& host_;
  Log& log_;
  MemberKeeperOptions options_;
  Logger logger_;
  KeeperCore core_;
  Links links_;
  std::uint64_t life_;
  std::unique_ptr<runtime::Alarm> alarm_;
  bool is_changing_ = false;
  std::map<NodeId, Said> said_;
  std::optional<Leaving> leaving_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::forming
