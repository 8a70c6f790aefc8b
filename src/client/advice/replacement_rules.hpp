// The decisions of `replace-machine` about an agent and its volumes, without IO or a clock. They
// check all volumes, restore them one after another, and only then declare the agent gone, because
// its instances would start empty. The progress is in the cluster, so new rules continue it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/wire/protection_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "cluster/client/recovery.hpp"

namespace cluster::calls {

struct ReplacementStep {
  enum class Kind : std::uint8_t { ask, change, done };

  Kind kind = Kind::done;
  wire::AdminBody request{};  // It goes to the leader.
  std::string waits_for{};    // Not empty: the caller pauses before it sends the request.
};

class ReplacementRules {
 public:
  ReplacementRules(std::string agent, ReplaceMachineOptions);

  ReplacementStep first_step() { return survey(); }
  // Takes the response to the latest step, which may be a `wire::Failure`. An error is the end.
  // After a failover, the caller may send the same request again instead.
  Result<ReplacementStep> next_step(const Result<wire::AdminBody>& response);

  // It is complete before the first change, and has no `member` and no `services`.
  MachineReplacement plan() const;

 private:
  using Next = Result<ReplacementStep>;
  enum class Phase : std::uint8_t { survey, check, restore, removal };
  enum class Progress : std::uint8_t { unchecked, checked, settled };
  struct Volume {
    VolumeProtection row{};
    LostVolumeInfo info{};
    Progress progress = Progress::unchecked;
    bool has_restore = false;   // False: the agent's removal is all that it needs.
    bool is_requested = false;  // The request names this volume of its restore.
    std::string key{};          // Volumes that are restored together have the same one.
    WallTime not_before{};      // The plan has stated this loss, and the request may not exceed it.
    Errc code = Errc::failed;   // It belongs to `info.problem`.
    std::size_t retries = 0;

    bool is(const VolumeProtection& other) const {
      return row.name == other.name && row.id == other.id;
    }
  };

  ReplacementStep survey(std::string waits_for = {});
  Next on_agents(const wire::AgentRows&);
  Next on_volumes(const VolumeProtectionList&);
  Next on_refused_check(const Error&);
  Next on_status(const wire::RecoveryStatus&);
  Next on_failed_restore(const Error&);
  Next on_restores(const VolumeRestoreList&);
  Next on_error(const Error&);
  Next proceed();
  void adopt(const VolumeRestoreInfo&, Progress);
  wire::RecoverVolumeRequest request_for(const Volume&) const;
  bool gives_volumes_up() const;
  std::optional<Error> refusal() const;

  std::string agent_;
  ReplaceMachineOptions options_;
  Phase phase_ = Phase::survey;
  wire::AgentRows agents_;
  wire::AgentRow lost_;
  VolumeProtectionList all_;
  std::vector<Volume> volumes_;
  std::vector<LostVolumeInfo> rewound_;  // The restores also change these volumes of other agents.
  std::size_t current_ = 0;
  std::size_t surveys_ = 0;  // So many checks were repeated, because a volume had changed.
  bool has_begun_ = false;
  std::optional<Error> failure_;  // The first restore that has failed.
};

}  // namespace cluster::calls
