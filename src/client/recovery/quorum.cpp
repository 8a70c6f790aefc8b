// `MasterApi::recover_quorum`: makes a survivor the only member, unless the others can do better.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/pki/holder/holder.hpp"
#include "base/random.hpp"
#include "client/masters/reports.hpp"
#include "client/steps/on_thread.hpp"
#include "replog/recovery/in_place.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "runtime/transport.hpp"

namespace cluster::calls {
namespace {

// Masters reject the connections of a removed member, so to that one they would all seem lost.
Result<void> check_still_enrolled(const Call& call, const std::string& directory) {
  const pki::Folder folder(directory);
  if (!folder.has(pki::state_file)) return {};
  bool uses_tls = false;
  runtime::run_on_node(call.host(), [&] { uses_tls = call.host().transport().uses_tls(); });
  if (!uses_tls) {
    return Error{Errc::invalid_argument,
                 "to ask the other masters, this client needs the credentials of " + directory};
  }
  const auto holder = pki::Holder::open(folder);
  if (!holder) return holder.error();
  (*holder)->ask_if_revoked((*holder)->state()->masters(), report_timeout);
  const IdentityInfo identity = (*holder)->state()->identity;
  return identity.is_revoked ? pki::revocation_error(identity) : Result<void>();
}

Result<void> check_quorum_is_lost(const Call& call, const replog::Inspection& found, bool force) {
  const replog::Identity& own = found.directory.identity;
  std::size_t voters = 0, left = 0;
  std::string objection;
  for (const replog::Member& member : found.recovered.configuration.all()) {
    const std::size_t votes = member.role == MemberRole::learner ? 0 : 1;
    voters += votes;
    if (member.id == own.member) {
      left += votes;
      continue;
    }
    const auto status =
        call.ask_at<wire::MasterStatus>(member.endpoint, wire::GetStatus(), report_timeout).get();
    if (auto ended = call.ended()) return *ended;
    if (!status && status.error().code == Errc::permission) return status.error();
    if (!status) continue;
    const std::string name = "the master at " + to_string(member.endpoint);
    if (status->cluster != own.cluster) {
      objection = name + " has another log, so the cluster may have been recovered there";
      continue;
    }
    if (status->leader && status->leader == status->self)
      return Error{Errc::failed, "the quorum is not lost: " + name + " leads"};
    left += votes;
    if (member.role != MemberRole::witness && status->log_end > found.recovered.chosen_end.value())
      objection = name + " has a longer log, so recover the cluster there";
  }
  if (is_majority(left, voters)) {
    return Error{Errc::failed, fmt::format("the quorum is not lost: {} of {} voters are left; "
                                           "start them, and let them reach each other",
                                           left, voters)};
  }
  if (force || objection.empty()) return {};
  return Error{Errc::failed, objection + "; --force overrides this"};
}

Result<QuorumRecovery> plan_quorum_recovery(const Call& call, const std::string& directory,
                                            bool force) {
  if (!replog::check_not_recovering(directory)) return QuorumRecovery{.is_needed = true};
  const auto found = replog::inspect_directory(directory, replog::InspectionDepth::quick);
  if (!found && found.error().code == Errc::not_found)
    return Error{Errc::not_found, directory + " has no master; use the directory of a survivor"};
  if (!found) return found.error();
  if (found->fatal && !found->is_in_use) return *found->fatal;
  auto checked = replog::check_source(directory, *found->store, found->recovered);
  if (checked) checked = check_still_enrolled(call, directory);
  if (!checked) return checked.error();
  QuorumRecovery plan{.member = found->directory.identity.member,
                      .log_end = std::max(found->end, found->recovered.chosen_end).value()};
  for (const replog::Member& member : found->recovered.configuration.all()) {
    if (member.id == plan.member) continue;
    plan.removed.push_back(member.id);
    plan.is_needed |= member.role != MemberRole::learner;
  }
  if (!plan.is_needed) return QuorumRecovery{.member = plan.member, .log_end = plan.log_end};
  if (const auto lost = check_quorum_is_lost(call, *found, force); !lost) return lost.error();
  return plan;
}

Result<QuorumRecovery> recover_quorum_call(const Call& call, const std::string& directory,
                                           const RecoverQuorumOptions& options) {
  if (directory.empty() || call.socket()) {
    return Error{Errc::invalid_argument,
                 "name the survivor's directory, and use a client that has `masters`"};
  }
  auto plan = plan_quorum_recovery(call, directory, options.force);
  if (!plan || !plan->is_needed || options.dry_run) return plan;
  const auto former = replog::force_new_cluster_in_place(directory, ClusterUid(system_random() | 1),
                                                         system_random(), call.host().wall_now());
  if (!former) {
    Error error = former.error();
    if (!replog::check_not_recovering(directory)) {
      error.context += "; repeat the recovery to finish it";
      error.outcome = Outcome::maybe;
    }
    return error;
  }
  plan->former_log = *former;
  if (const auto now = replog::inspect_directory(directory, replog::InspectionDepth::quick)) {
    plan->member = now->directory.identity.member;
    plan->log_end = now->recovered.chosen_end.value();
  }
  return plan;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<QuorumRecovery> Client::MasterApi::recover_quorum(std::string directory,
                                                     RecoverQuorumOptions options) const {
  return calls::start_on_thread(client_, calls::recover_quorum_call, std::move(directory), options);
}

}  // namespace cluster
