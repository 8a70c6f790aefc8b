// Membership: how a log is formed, whose messages count, and what a new configuration means for a
// candidate or a leader.
#include <algorithm>
#include <utility>

#include "replog/protocol/change.hpp"
#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// A learner that lacks more entries than this is not promoted. As a voter it would have to fetch
// them first, and the others would wait.
constexpr std::uint64_t promotion_lag_max = 4096;

// Returns whether the message counts towards a quorum.
bool is_vote(const Message& message) {
  return std::holds_alternative<PreVoteResponse>(message) ||
         std::holds_alternative<Promised>(message) || std::holds_alternative<Accepted>(message) ||
         std::holds_alternative<HeartbeatResponse>(message);
}

bool changes_log(const Message& message) {
  if (const auto* copy = std::get_if<CopyMessage>(&message))
    return std::holds_alternative<CopyOffered>(copy->body);
  return std::holds_alternative<Prepare>(message) || std::holds_alternative<Accept>(message) ||
         std::holds_alternative<Heartbeat>(message) || std::holds_alternative<Forward>(message) ||
         std::holds_alternative<Command>(message) ||
         std::holds_alternative<LearnResponse>(message) ||
         std::holds_alternative<SnapshotOffered>(message);
}

}  // namespace

void Core::on_unformed(Time now, Sender from, const Message& message, Effects& effects) {
  const bool is_told = std::holds_alternative<Form>(message);
  on_formed(now, formation_->on(now, from, message, effects),
            is_told ? from.lineage.founding : options_.founding.id, effects);
  if (is_too_late()) fail_as_removed(effects);
}

void Core::on_formed(Time now, std::optional<Configuration> formed, FoundingId founding,
                     Effects& effects) {
  if (!formed) return;
  formation_.reset();
  record_admission(founding);
  adopt(now, *std::move(formed), effects);
  is_reconfigured_ = false;
  // The configuration is durable here before others hear of it, so this directory never makes a
  // second one.
  if (!configuration_.since()) {
    for_each_peer([&](NodeId peer) { effects.then.push_back(Send{peer, Form{configuration_}}); });
  }
  postpone_election(now);
  // Nobody leads a log that was just founded, so its first member need not wait for silence. The
  // others have the configuration by then.
  const bool is_first = !configuration_.since() && configuration_.voters().front() == options_.self;
  if (is_first) election_at_ = now + options_.heartbeat_interval;
  if (configuration_.voters().size() == 1) election_at_ = now;
  if (std::exchange(wants_to_lead_, false) && can_stand()) start_prepare(now, effects);
  if (auto snapshot = std::exchange(early_snapshot_, std::nullopt)) {
    on_installed(now, *snapshot, true, effects);
  }
}

// Returns whether a message is handled. The ids of hosted logs are used again, so their senders say
// which incarnations they know: docs/PROTOCOL.md, "Reused ids".
bool Core::is_heeded(Sender from, const Message& message, Effects& effects) {
  if (from.incarnation == 0) return false;
  const Member* member = configuration_.find(from.id);
  if (member != nullptr && member->incarnation == from.incarnation) {
    // It may answer an earlier replica on this host, which led with the same ballot.
    const bool is_for_leader = std::holds_alternative<Accepted>(message) ||
                               std::holds_alternative<HeartbeatResponse>(message);
    return !is_for_leader || from.recognition != Sender::Recognition::no;
  }
  if (from.recognition == Sender::Recognition::yes) {
    const bool is_newer = from.members_since > configuration_.since();
    if (is_newer) return !is_superseded_ && !is_vote(message);
    return is_heeded_by_id(from, message, effects);
  }
  // Neither knows the other, so the sender may belong to another log with the same id.
  if (options_.is_successor) return false;
  const bool is_plausible = is_heeded_by_id(from, message, effects);
  return is_plausible && from.recognition == Sender::Recognition::unstated;
}

// A sender with another incarnation than the member's is not
// that member, and is ignored. An unknown sender may be a newer member: it is answered, but its
// votes do not count.
bool Core::is_heeded_by_id(Sender from, const Message& message, Effects& effects) {
  const Member* member = configuration_.find(from.id);
  bool is_known = member != nullptr && member->incarnation != 0;
  // A removed leader finishes its entries and hands over. Afterwards it may only learn.
  const bool is_removed = member == nullptr && from.id < configuration_.ids_end();
  const bool is_leaving = std::max(leader_ballot_, acceptor_.promised()).member == from.id;
  if (is_removed && !is_leaving && changes_log(message)) return false;
  if (!is_known) {
    if (from.id >= configuration_.ids_end() && is_alone()) {
      // The only voter knows all ids of its log. Where no foundings can be compared, it yields.
      if (!from.lineage.founding && may_be_second_log()) note_other_log(from.id, effects);
      return false;
    }
    return !is_vote(message) && !is_superseded_;
  }
  if (is_first_refusal(from)) {
    log_.warning("refused one that is not the member it claims to be", "member", from.id, "why",
                 "its directory is another than the member's: add it as a new member");
  }
  return false;
}

// Answers a founder that does not know yet that it is a member, or one with a new directory, which
// learns here that the member had another.
void Core::on_introduce(Sender from, Effects& effects) {
  const Member* member = configuration_.find(from.id);
  bool is_member = member != nullptr && member->incarnation == from.incarnation;
  if (!is_member) {
    Introduce none;
    (void)is_heeded(from, none, effects);
  }
  std::vector<Member> members = configuration_.all();
  for (Member& one : members) {
    if (!is_member) one.join_secret = 0;
  }
  effects.now.push_back(Send{from.id, Form{Configuration(configuration_.since(), std::move(members),
                                                         configuration_.ids_end())}});
}

// Handles a newcomer's join token. The leader lets the newcomer in by an entry. Any other member
// answers with the list of members, so that the newcomer finds the leader.
void Core::on_join(Sender from, const Join& request, Effects& effects) {
  if (role_ == Role::leader && lead_at_ && !is_changing()) {
    auto next = joined(configuration_, from.id, from.incarnation, request.secret, request.endpoint);
    if (next && propose_members(*next, Origin{}, effects)) {
      return log_.info("lets a newcomer in", "member", from.id);
    }
  }
  on_introduce(from, effects);
}

void Core::adopt(Time now, Configuration next, Effects& effects) {
  configuration_ = std::move(next);
  // A removed witness still has entries without payload.
  bool was_witness = acceptor_.is_witness() && is_removed();
  acceptor_.become_witness(configuration_.is_witness(options_.self) || was_witness);
  log_.info("members", "are", configuration_);
  record_.was_witness = record_.was_witness || acceptor_.is_witness();
  store_members(effects);
  effects.now.push_back(MembersChanged{configuration_});
  if (pipeline_) pipeline_->follow_configuration(now);
  is_reconfigured_ = true;
}

void Core::follow_configuration(Time now, Effects& effects) {
  is_reconfigured_ = false;
  if (is_superseded_) {
    become_follower(now, "the cluster has another log", effects);
    return fail_as_removed(effects);
  }
  if (is_removed()) {
    log_.warning("was removed", "position", configuration_.since());
    fail_as_removed(effects);
  }
  bool is_voter = configuration_.has_voter(options_.self) && !is_removed();
  if (role_ == Role::leader) {
    // Earlier requests are answered with everything that the old quorum chose; see
    // docs/PROTOCOL.md.
    for (const LeaderReads::Request& read : leader_reads_.take_all()) {
      leader_reads_.ask(read.member, read.tag);
    }
    send_heartbeats(now, effects);
    const Member* member = configuration_.find(options_.self);
    if (is_voter && member->role == MemberRole::voter) return prepare(now, effects);
    pipeline_->hold();
    hand_over_ = HandOver{.to = {}, .origin = Origin{}, .until = now + options_.election_timeout};
    return prepare(now, effects);  // See `leave_the_lead`.
  }
  if (role_ == Role::candidate && can_stand()) return prepare(now, effects);
  if (role_ != Role::follower) become_follower(now, "the members have changed", effects);
}

void Core::fail_as_removed(Effects& effects) {
  local_appends_.fail_waiting(removal(), effects);
  local_commands_.fail_all(removal(), effects);
}

bool Core::is_removed() const {
  if (configuration_.is_empty()) return false;
  if (is_superseded_) return true;
  const Member* member = configuration_.find(options_.self);
  return member == nullptr || member->incarnation != options_.incarnation;
}

// A member may only stand if it has everything up to its configuration, because other members
// decide about the positions before.
bool Core::can_stand() const {
  if (priority() == 0) return false;
  const Member* member = configuration_.find(options_.self);
  return member != nullptr && member->role == MemberRole::voter && !is_removed() &&
         configuration_.since() < chosen_end_;
}

bool Core::is_only_voter() const {
  return configuration_.voters() == std::vector<NodeId>{options_.self};
}

// Returns whether no other member decides anything or depends on this member's promises. After a
// start its configuration may be out of date: an entry that is not known to be chosen may add
// voters.
bool Core::is_alone() const {
  if (!is_only_voter() || damage().has_from(chosen_end_)) return false;
  const EntryCache& window = acceptor_.window();
  for (Position at = chosen_end_; at < window.end(); at = at.next()) {
    const auto entry = window.find(at);
    if (entry && entry->value.kind == Kind::config) return false;
  }
  return true;
}

bool Core::propose_members(const Configuration& next, Origin origin, Effects& effects) {
  Value value{Kind::config, encode(next), term_of(ballot_)};
  if (!pipeline_->enqueue(std::move(value), origin)) return false;
  is_changing_ = true;
  propose(effects);
  return true;
}

void Core::execute_one(Time now, Origin origin, const ChangeMembers& request, Effects& effects) {
  if (is_changing()) {
    return refuse(origin, Error{Errc::overloaded, "another change of the members is under way"},
                  effects);
  }
  auto next = changed(configuration_, request.edits, random_, options_.is_hosted);
  if (!next) return refuse(origin, std::move(next).error(), effects);
  auto was_heard = [&](NodeId member) {
    return pipeline_->heard_at(member) > now - options_.election_timeout;
  };
  if (auto problem = problem_of(*next, was_heard)) {
    return refuse(origin, *std::move(problem), effects);
  }
  // The voters stay the same, so the change cannot cost the quorum.
  if (next->voters() == configuration_.voters() && !lack_of_snapshot(*next))
    return propose_change(*next, origin, effects);
  send_heartbeats(now, effects);
  asked_change_ = AskedChange{.next = *std::move(next),
                              .origin = origin,
                              .sequence = sequence_,
                              .until = now + options_.election_timeout};
  consider_change(now, effects);
}

// A member that was heard a moment ago may be gone. So a quorum of the future voters must answer a
// heartbeat that was sent after the request.
void Core::consider_change(Time now, Effects& effects) {
  auto has_answered = [&](NodeId member) {
    return pipeline_->sequence_of(member) >= asked_change_->sequence;
  };
  auto problem = problem_of(asked_change_->next, has_answered);
  if (!problem) problem = lack_of_snapshot(asked_change_->next);
  if (problem && now < asked_change_->until) return;
  const AskedChange change = *std::exchange(asked_change_, std::nullopt);
  if (problem) return refuse(change.origin, *std::move(problem), effects);
  propose_change(change.next, change.origin, effects);
}

void Core::propose_change(const Configuration& next, Origin origin, Effects& effects) {
  log_.info("changes the members", "to", next);
  if (propose_members(next, origin, effects)) return;
  refuse(origin, Error{Errc::overloaded, "the leader's queue is full"}, effects);
}

// Returns why the members could not decide anything after the change, or only after a long wait.
// `is_up(member)` tells whether another member is up.
template <class F>
std::optional<Error> Core::problem_of(const Configuration& next, F is_up) const {
  auto wrong = [](std::string why) { return Error{Errc::invalid_argument, std::move(why)}; };
  if (!has_possible_leader(next)) return wrong("all voters would have priority 0; raise one first");
  std::size_t present = 0;
  std::string absent;
  for (NodeId voter : next.voters()) {
    const Member* known = configuration_.find(voter);
    bool is_self = voter == options_.self;
    bool is_heard = is_self || (known != nullptr && known->incarnation != 0 && is_up(voter));
    present += is_heard ? 1 : 0;
    if (!is_heard) absent += (absent.empty() ? "" : ", ") + to_field(voter);
    if (known == nullptr || known->role != MemberRole::learner || is_self) continue;
    if (next.find(voter)->role != MemberRole::voter) continue;
    std::string who = "learner " + to_field(voter);
    if (known->incarnation == 0) return wrong(who + " has not joined yet: start it with its token");
    if (!is_heard) return wrong(who + " is not heard from");
    Position has = std::max(pipeline_->chosen_end_of(voter), Position(1));
    if (has.plus(promotion_lag_max) < chosen_end_) {
      return wrong(who + " lacks " + std::to_string(distance(has, chosen_end_)) +
                   " entries; it is promoted when it lacks fewer than " +
                   std::to_string(promotion_lag_max));
    }
  }
  if (present >= next.quorum()) return std::nullopt;
  return wrong("the quorum would be " + std::to_string(next.quorum()) + " of " +
               std::to_string(next.voters().size()) + " and only " + std::to_string(present) +
               " would be up: " + absent + " is not heard from");
}

// Returns why a learner cannot be promoted yet: it must fetch a snapshot of entries that are not
// kept any more. That may take long although it lacks few entries, and a quorum should not depend
// on it meanwhile. The answers to the last heartbeat decide: the learner has whatever is truncated
// after them. Nor may the last member that has the state leave.
std::optional<Error> Core::lack_of_snapshot(const Configuration& next) const {
  for (NodeId voter : next.voters()) {
    const Member* known = configuration_.find(voter);
    bool is_promoted = known != nullptr && known->role == MemberRole::learner &&
                       next.find(voter)->role == MemberRole::voter && voter != options_.self;
    if (is_promoted && std::max(pipeline_->chosen_end_of(voter), Position(1)) < kept_from_) {
      return Error{Errc::invalid_argument, "learner " + to_field(voter) +
                                               " has yet to fetch a snapshot of what is not kept "
                                               "any more; it is promoted when it has"};
    }
  }
  const auto has_state = [this](const Member& member) {
    if (member.id == options_.self) return member.role != MemberRole::witness && !is_state_lost();
    return member.role != MemberRole::witness && pipeline_->chosen_end_of(member.id) >= kept_from_;
  };
  const bool loses_state = std::ranges::any_of(configuration_.all(), has_state) &&
                           std::ranges::none_of(next.all(), has_state);
  if (!uses_snapshots() || !loses_state) return std::nullopt;
  return Error{
      Errc::invalid_argument,
      "no remaining member has the state; wait until one of them has fetched it and is ready"};
}

Members Core::members(Time now) const {
  Members members{.since = configuration_.since(), .members = {}};
  for (const Member& member : configuration_.all()) {
    MemberInfo info{.id = member.id,
                    .endpoint = member.endpoint,
                    .role = member.role,
                    .has_joined = member.incarnation != 0};
    if (const MemberProfile* profile = profiles_.find(member)) {
      info.label = profile->label;
      info.priority = profile->priority;
    }
    if (member.id == options_.self) {
      info.is_heard = true;
      info.chosen_end = chosen_end_;
    } else if (pipeline_) {
      info.is_heard = pipeline_->heard_at(member.id) > now - options_.election_timeout ||
                      (is_resting() && quiescence_.has_rested(member.id));
      info.chosen_end = pipeline_->chosen_end_of(member.id);
    } else if (member.id == leader_) {
      info.is_heard = is_resting() || now - heard_leader_at_ < options_.election_timeout;
      info.chosen_end = known_chosen_end_;
    }
    members.members.push_back(std::move(info));
  }
  return members;
}

}  // namespace cluster::replog
