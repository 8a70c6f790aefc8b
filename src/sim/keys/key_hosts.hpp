// Runs users' registries on the members of a simulated log: the same code that applications link,
// in simulated processes.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/registry.hpp"
#include "registry/key_registry_core.hpp"
#include "sim/keys/key_truth.hpp"
#include "sim/log_cluster.hpp"

namespace cluster::sim {

class KeyHosts final : public LogTenant {
 public:
  KeyHosts();
  ~KeyHosts() override;

  // Must be called before the first member starts.
  void attach(LogCluster& cluster) { cluster_ = &cluster; }

  StateMachine* arrive(LogMember&) override;
  void started(LogMember&) override;
  void leave(LogMember&) override;

  // Returns nullptr while the member is down.
  Registry* registry(const LogMember&);
  KeyTruth& truth() { return truth_; }
  // Compares the members that run and are up to date. Returns the difference, or an empty string.
  std::string compare();

 private:
  class Machine;
  class OnDriver;
  struct Hosted;

  LogCluster* cluster_ = nullptr;
  KeyTruth truth_;
  std::uint64_t entries_ = 0;
  std::map<const LogMember*, std::unique_ptr<Hosted>> hosted_;
};

}  // namespace cluster::sim
