// Answers the requests that agents send to their home master, whichever master leads.
//
// A follower serves discovery from its mirror, and forwards other reads with the caller's rights,
// all on one connection. Requests wait through an election. One that the home cannot serve gets a
// redirect or `no_leader`, and its client looks for the leader. Node thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "cluster/log.hpp"
#include "master/driver.hpp"
#include "master/operator/mirror/discovery_mirror.hpp"

namespace cluster::operators {

// Returns the token under which the leader sees a forwarded request as one of its sender. None: the
// sender must ask the leader itself.
std::optional<std::string> forwarding_token(const Request&, bool uses_tls, bool has_grants);

class HomeRequests {
 public:
  using Handler = std::function<void(Request, Reply)>;

  // The references must outlive this object. `handle_here` answers at the leader, and redirects at
  // a follower.
  HomeRequests(runtime::Host&, Log&, master::MasterDriver&, const ClusterState&,
               Handler handle_here);
  HomeRequests(const HomeRequests&) = delete;
  HomeRequests& operator=(const HomeRequests&) = delete;

  void on(Request, Reply);
  void add_to(Metrics&) const;

 private:
  struct Open {
    Request request;
    Reply reply;
    std::string token;  // For the leader.
    Time tried_at;
    Time held_since = time_never;
  };
  using Shared = std::shared_ptr<Open>;

  void dispatch(const Shared&);
  Reply reply_or_hold(const Shared&);
  void forward(const Shared&, const Endpoint& leader);
  void hold(const Shared&);
  void ask(admin::Envelope, std::function<void(Result<wire::AdminBody>)>);
  void follow_leader();
  void wake();
  void run_mirror();
  void set_alarm();

  runtime::Host& host_;
  Log& log_;
  master::MasterDriver& master_;
  const ClusterState& state_;
  const Handler handle_here_;
  std::optional<Endpoint> leader_;  // Set while another master leads.
  std::uint64_t term_ = 0;
  Time leaderless_since_ = time_never;
  std::unique_ptr<admin::Client> uplink_;
  std::shared_ptr<DiscoveryMirror> mirror_;  // Set while agents ask this follower.
  std::vector<Shared> held_;
  Time retry_at_ = time_never;
  std::size_t forwarding_ = 0;
  std::uint64_t mirrored_ = 0;
  std::uint64_t forwarded_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
