// Transfers the leadership, because an operator asks for it or because the leader is no voter any
// more. The next leader starts its election at once, without a pre-vote, and its term ends this
// one.
#include <algorithm>
#include <utility>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// Everybody would have to wait for a new leader that lacks more entries than this.
constexpr std::uint64_t lag_max = 4096;

}  // namespace

void Core::execute_one(Time now, Origin origin, const TransferLeadership& request,
                       Effects& effects) {
  if (request.to == options_.self && priority() > 0) {
    name_leader(term_of(ballot_));
    return answer_command(origin, CommandResponse{.tag = origin.tag, .position = lead_at_},
                          effects);
  }
  std::string who = "member " + to_field(request.to);
  auto no = [&](Errc errc, const std::string& why) { refuse(origin, Error{errc, why}, effects); };
  const Member* to = configuration_.find(request.to);
  if (to == nullptr) return no(Errc::invalid_argument, "there is no " + who);
  if (to->role != MemberRole::voter) {
    return no(Errc::invalid_argument,
              who + " is a " + std::string(to_string(to->role)) + "; only a voter leads");
  }
  if (priority_of(request.to) == 0) {
    return no(Errc::invalid_argument, who + " has priority 0 and never leads; raise it first");
  }
  bool is_heard = pipeline_->heard_at(request.to) > now - options_.election_timeout;
  if (to->incarnation == 0 || !is_heard) return no(Errc::unreachable, who + " is not heard from");
  if (is_changing()) {
    return no(Errc::overloaded, "another change of the members or the leader is under way");
  }
  Position has = std::max(pipeline_->chosen_end_of(request.to), Position(1));
  if (has.plus(lag_max) < chosen_end_) {
    return no(Errc::overloaded,
              who + " lacks " + std::to_string(distance(has, chosen_end_)) + " entries");
  }
  log_.info("hands over", "to", request.to);
  hand_over_ =
      HandOver{.to = request.to, .origin = origin, .until = now + options_.election_timeout};
  pipeline_->hold();
  go_on_handing_over(now, effects);
}

bool Core::is_movable_to(NodeId to) const {
  if (role_ != Role::leader || !lead_at_ || is_changing()) return false;
  if (pinned_term_ == term_of(ballot_)) return false;
  if (priority_of(to) != priority() || priority() == 0) return false;
  const Member* member = configuration_.find(to);
  return member != nullptr && member->role == MemberRole::voter && quiescence_.is_in_reach(to) &&
         pipeline_->chosen_end_of(to) > lead_at_;
}

void Core::on_balance(Time now, NodeId to, Effects& effects) {
  if (!is_movable_to(to)) return;
  wake(now);
  move_leadership(now, to, "that host leads fewer logs", effects);
  finish(effects);
}

void Core::move_leadership(Time now, NodeId to, std::string_view why, Effects& effects) {
  log_.info("hands over", "to", to, "why", why);
  hand_over_ = HandOver{.to = to, .origin = Origin{}, .until = now + options_.election_timeout};
  pipeline_->hold();
  go_on_handing_over(now, effects);
}

// Called after every event that may allow the next step.
void Core::go_on_handing_over(Time now, Effects& effects) {
  if (!hand_over_->to) return leave_the_lead(now, effects);
  if (now >= hand_over_->until) {
    log_.info("goes on leading", "ballot", ballot_, "why", "nobody took over in time");
    refuse(hand_over_->origin,
           Error{Errc::timed_out, "member " + to_field(hand_over_->to) + " did not take over",
                 Outcome::maybe},
           effects);
    hand_over_.reset();
    wants_lease_ = options_.lease_reads;
    if (!is_changing_) pipeline_->go_on();
    return propose(effects);
  }
  if (!pipeline_->has_all(hand_over_->to) || now < hand_over_->ask_again_at) return;
  hand_over_->ask_again_at = now + options_.heartbeat_interval;
  give_lease_up(now, effects);
  effects.now.push_back(Send{hand_over_->to, CampaignNow{ballot_, !hand_over_->origin.member}});
}

// This member leads but does not vote any more. Before it leaves, a quorum of the remaining voters
// must have everything on their disks, because the operator may then switch the other members off.
// A promise proves this; the response to a heartbeat does not. Then the most advanced voter starts
// an election.
void Core::leave_the_lead(Time now, Effects& effects) {
  bool is_known = preparation_ && preparation_->has_quorum();
  if (!is_known && now < hand_over_->until) return;
  NodeId furthest;
  for (const Member& member : configuration_.all()) {
    if (member.role != MemberRole::voter || member.id == options_.self) continue;
    Position has = pipeline_->chosen_end_of(member.id);
    if (!furthest || has > pipeline_->chosen_end_of(furthest)) furthest = member.id;
  }
  furthest = successor_instead_of(furthest);
  auto change = std::exchange(chosen_change_, std::nullopt);
  if (change && is_known) {
    answer_command(change->origin,
                   CommandResponse{.tag = change->origin.tag, .position = change->at}, effects);
  } else {
    chosen_change_ = change;
  }
  give_lease_up(now, effects);
  if (furthest) effects.now.push_back(Send{furthest, CampaignNow{ballot_, true}});
  stop_leading(now, "it votes no more", effects);
}

}  // namespace cluster::replog
