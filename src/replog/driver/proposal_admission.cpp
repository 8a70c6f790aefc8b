#include "replog/driver/proposal_admission.hpp"

#include <algorithm>
#include <chrono>

#include "replog/sessions/session_entry.hpp"

namespace cluster::replog {

NodeId find_old_member(const Core& core) {
  for (const NodeId id : core.configuration().ids()) {
    if (core.version_of(id) == 0u) return id;
  }
  return {};
}

ProposalAdmission::ProposalAdmission(CoreRunner& runner) : runner_(runner) {
  runner_.core().admit_proposals_with([this](Bytes& proposal) { return admit(proposal); });
}

void ProposalAdmission::on_envelope(const Envelope& envelope) {
  if (envelope.wall_ms == 0 || envelope.wall_ms > session_number_max) return;
  clock_.on_reading(envelope.from, WallTime(WallTime::duration(envelope.wall_ms)),
                    runner_.host().now());
}

void ProposalAdmission::on_role_change() {
  if (!runner_.status().leadership.is_self || await_versions_until_ != time_never) return;
  await_versions_until_ = runner_.host().now() + runner_.options().election_timeout;
}

bool ProposalAdmission::admit(Bytes& proposal) {
  const bool has_key = has_command_key(proposal.view());
  const bool wants_time = runner_.options().entry_times;
  const bool is_new_kind = has_key || wants_time;
  const bool has_old_member = is_new_kind && find_old_member(runner_.core());
  if (has_old_member ? has_key : is_new_kind && awaits_versions()) return false;
  // A leader that stepped down may have left its time in the proposal.
  set_entry_time(proposal, wants_time && !has_old_member ? entry_time_ms() : 0);
  return true;
}

// A new leader may have heard only from a majority.
bool ProposalAdmission::awaits_versions() const {
  const Core& core = runner_.core();
  const auto is_unknown = [&](const Member& member) {
    return member.incarnation != 0 && !core.version_of(member.id);
  };
  return std::ranges::any_of(core.configuration().all(), is_unknown) &&
         runner_.host().now() < await_versions_until_;
}

std::uint64_t ProposalAdmission::entry_time_ms() {
  const Time now = runner_.host().now();
  const WallTime own = runner_.host().wall_now();
  const WallTime time =
      clock_.time(runner_.core().configuration(), runner_.identity().member, own, now);
  if (std::chrono::abs(own - time) > std::chrono::seconds(10) && now >= warn_again_at_) {
    warn_again_at_ = now + std::chrono::minutes(10);
    runner_.log().warning("the members' clocks differ; entries get the time of the majority",
                          "ahead_ms", (own - time).count());
  }
  return static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(time.time_since_epoch().count(), 1, session_number_max));
}

}  // namespace cluster::replog
