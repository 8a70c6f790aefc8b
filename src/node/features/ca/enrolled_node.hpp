// Connects a node to the identity in its directory (cluster/enrollment.hpp).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "cluster/node.hpp"
#include "node/features/ca/certified_hosts.hpp"
#include "node/features/ca/master_address.hpp"
#include "node/node_identity.hpp"
#include "runtime/host.hpp"

namespace cluster::pki {
class Holder;
}

namespace cluster::node {

class EnrolledNode final : public NodeIdentity {
 public:
  // Enrolls if the options say so, secures the host, and completes the options. Returns null for a
  // node without such an identity. It blocks, so it must not run on the node thread.
  static Result<std::unique_ptr<NodeIdentity>> open(runtime::Host&, NodeOptions&);
  EnrolledNode(runtime::Host&, std::shared_ptr<pki::Holder>, NodeOptions&, Time deadline);
  ~EnrolledNode() override;

  Endpoint advertised() const override;
  std::string moved_to() const override;
  AgentId retired_agent() const override;
  std::vector<Endpoint> masters() const override;
  std::string problem() const override;
  bool only_works() const override { return only_works_; }
  const std::string& space() const override { return space_; }
  Result<void> revoke(Duration timeout) override;
  Result<void> await_voters(const std::function<Result<bool>()>& has_had_voters) override;
  void on_master(const Endpoint& own) override;
  Result<void> on_agent(const Agent&) override;

  void watch(std::function<void(const Error&)> on_revoked,
             std::function<std::vector<Endpoint>()> absent_members,
             std::function<Endpoint()> recorded) override;

 private:
  void check();
  void check_clock();
  void check_address();
  void ask_absent_members();

  runtime::Host& host_;
  std::shared_ptr<pki::Holder> holder_;
  const std::string directory_;
  const std::string peers_;
  const bool only_works_;
  const std::string space_;
  const std::size_t founders_;  // 0 without a secret.
  const Time founding_deadline_;
  const std::stop_token cancel_;
  MasterAddress address_;
  std::function<Endpoint()> recorded_;
  std::string logged_address_;
  WallTime checked_at_ = host_.wall_now();
  const Agent* agent_ = nullptr;
  std::optional<CertifiedHosts> hosts_;
  std::function<void(const Error&)> on_revoked_;
  std::function<std::vector<Endpoint>()> absent_members_;
  Time ask_at_{};
  std::atomic<bool> is_asking_ = false;
  std::stop_source stop_;
  std::thread asker_;
  Time warn_at_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::node
