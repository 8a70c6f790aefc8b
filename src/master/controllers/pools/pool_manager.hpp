// The controller of node pools: it runs the steps of core.hpp in the background, proposes their
// commands and calls the providers.
//
// Pools compete for the same demand, so a step covers all of them. Its key is `own_key`, which is
// held until the step's commands are applied. The other keys are the timeouts of calls.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "master/control/controller.hpp"
#include "master/controllers/pools/core.hpp"

namespace cluster::pools {

class PoolManager final : public master::Controller {
 public:
  explicit PoolManager(master::ControllerContext&);
  ~PoolManager() override;  // Cancels the open calls.

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;
  Metrics metrics() const override { return metrics_; }
  std::string broken_invariant() const override;

 private:
  struct OpenCall {
    std::string key{};
    ProviderCall call{};
    std::string token_document{};
    std::stop_source stop{};
  };

  void begin_step(const master::ControllerTurn&);
  void perform(const PoolEffects&, Time began);
  void release_step();
  void prepare(OpenCall*);
  void start(OpenCall*);
  void finish(OpenCall*, Result<ProviderOutput>);

  master::ControllerContext& context_;
  std::shared_ptr<PoolCore> core_;  // During a step, only its thread uses the core.
  std::map<std::string, OpenCall> calls_;
  std::uint64_t calls_begun_ = 0;
  std::vector<std::pair<ProviderCall, Result<ProviderOutput>>> results_;
  Metrics metrics_;
  Time rest_until_{};  // No step begins before.
  Duration step_time_{};
};

}  // namespace cluster::pools
