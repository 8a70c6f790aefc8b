// The leader's part: proposes values, counts answers, keeps its followers, and answers other
// members' requests.
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// Reports consecutive appends as one effect.
void tell_appended(std::uint64_t tag, Position at, Effects& effects) {
  auto* last = effects.now.empty() ? nullptr : std::get_if<Appended>(&effects.now.back());
  bool is_next =
      last != nullptr && last->tag + last->count == tag && last->position.plus(last->count) == at;
  if (is_next) {
    last->count += 1;
  } else {
    effects.now.push_back(Appended{tag, at});
  }
}

}  // namespace

void Core::enqueue(Proposal proposal, Effects& effects) {
  Origin origin{.member = options_.self, .tag = proposal.tag, .is_writers = proposal.term != 0};
  if (enqueue(Value{proposal.kind, std::move(proposal.data), term_of(ballot_)}, origin)) return;
  effects.now.push_back(
      AppendFailed{origin.tag, Error{Errc::overloaded, "the leader's queue is full"}});
}

bool Core::enqueue(Value value, Origin origin) {
  if (value.kind == Kind::proposal && stamp_) stamp_(value.data);
  return pipeline_->enqueue(std::move(value), origin);
}

// The other members do not wait for a disk that is slower than theirs. Only this check keeps a
// leader from proposing more than its own disk can write.
void Core::propose(Effects& effects) {
  if (is_disk_behind_ || pipeline_->queued_entries() == 0) return;
  const std::size_t wanted = pipeline_->flight_bytes() + pipeline_->queued_bytes();
  send_accepts(pipeline_->take(chosen_end_, grant_ ? grant_(wanted) : wanted), effects);
}

void Core::on_disk_behind(bool is_behind, Effects& effects) {
  is_disk_behind_ = is_behind;
  if (!is_behind) learn_again_at_ = Time::min();  // Messages that arrived meanwhile were dropped.
  if (role_ == Role::leader) propose(effects);
  finish(effects);
}

void Core::send_accepts(std::vector<Accept> accepts, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::leader, "only a leader proposes");
  for (const Accept& accept : accepts) {
    CLUSTER_CHECK(accept.ballot == ballot_, "a leader proposes at its own ballot", accept.ballot,
                  ballot_);
    acceptor_.on(options_.self, accept, chosen_end_, effects);
    for_each_peer([&](NodeId peer) {
      if (!configuration_.is_witness(peer)) effects.now.push_back(Send{peer, accept});
    });
    told_end_ = chosen_end_;
    tell_at_ = time_never;
  }
}

void Core::on(Time now, NodeId from, const Accepted& response, Effects& effects) {
  note_ballot(response.promised);
  if (role_ != Role::leader || response.ballot != ballot_) return;
  if (!response.granted) return on_refusal(now, response.promised, effects);
  if (!(response.first < response.end)) return;
  pipeline_->accepted(from, response.first, response.end, now);
  if (configuration_.has_witness()) ask_witnesses(now, effects);
  settle(now, effects);
  // A member that catches up through repeated Accepts gets the next part at once.
  if (role_ != Role::leader || !is_peer(from)) return;  // It may just have been removed.
  if (auto more = pipeline_->more_from(from, chosen_end_)) {
    send_again(from, *more, end_for(from, now), effects);
  }
}

void Core::on_refusal(Time now, Ballot promised, Effects& effects) {
  if (promised <= ballot_) return;
  counters_.refused += 1;
  stop_leading(now, "a member promised a higher ballot", effects);
}

void Core::settle(Time now, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::leader, "only a leader counts acceptances");
  // Positions that others report as chosen count like those that our own followers accepted.
  Position end = pipeline_->agreed_end(chosen_end_);
  if (end <= pipeline_->settled()) return;
  const std::vector<Pipeline::Flight> chosen = pipeline_->settle(end);
  advance(now, end, effects);
  std::map<NodeId, ForwardResponse> responses;
  Duration tell_delay = options_.tell_delay;
  for (const auto& [origin, positions, cost] : chosen) {
    const Position at = positions.first;
    if (origin.is_command && at == configuration_.since()) {
      chosen_change_ = ChosenChange{origin, at};
    } else if (origin.is_command) {
      answer_command(origin, CommandResponse{.tag = origin.tag, .position = at}, effects);
    } else if (origin.member == options_.self) {
      tell_appended(origin.tag, at, effects);
    } else if (origin.member) {
      taken_[origin.member].settle(origin.tag, at);
      // A proposer waits until its own member has applied the entry.
      const auto entry = acceptor_.window().find(at);
      if (entry && entry->value.kind == Kind::proposal) tell_delay = Duration::zero();
      ForwardResponse& response = responses[origin.member];
      response.ballot = ballot_;
      response.items.push_back({origin.tag, at, Errc::ok, Outcome::not_applied});
    }
  }
  for (auto& [member, response] : responses)
    effects.now.push_back(Send{member, std::move(response)});
  // `own_lead_at_` is set when that entry is proposed. Positions that are settled before were left
  // by earlier leaders.
  if (!lead_at_ && own_lead_at_ && own_lead_at_ < chosen_end_) {
    lead_at_ = own_lead_at_;
    tell_leadership(effects);
    for (std::uint64_t tag : own_reads_.take_unanswered()) leader_reads_.ask(options_.self, tag);
    execute_waiting(now, effects);
  }
  propose(effects);
  // Followers are told with the next Accept, or after a short delay.
  if (told_end_ < chosen_end_) tell_at_ = std::min(tell_at_, now + tell_delay);
  serve_reads(now, effects);
}

void Core::send_heartbeats(Time now, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::leader, "only a leader sends heartbeats");
  heartbeat_at_ = now + options_.heartbeat_interval;
  sequence_ += 1;
  told_end_ = chosen_end_;
  tell_at_ = time_never;
  leader_reads_.join(sequence_, chosen_end_);
  if (wants_lease_) lease_.sent(sequence_, now);
  const Position needed = options_.has_state_machine ? needed_from(now) : Position{};
  for_each_peer([&](NodeId peer) {
    effects.now.push_back(Send{peer, Heartbeat{.ballot = ballot_,
                                               .chosen_end = chosen_end_,
                                               .lead_at = lead_at_,
                                               .sequence = sequence_,
                                               .wants_lease = wants_lease_,
                                               .may_rest = quiescence_.is_proposed(),
                                               .profiles_digest = profiles_.digest(),
                                               .profiles = profiles_.take_news_for(peer),
                                               .needed_from = needed}});
  });
}

void Core::on(Time now, NodeId from, const HeartbeatResponse& response, Effects& effects) {
  note_ballot(response.promised);
  if (role_ != Role::leader || response.ballot != ballot_) return;
  if (!response.granted) return on_refusal(now, response.promised, effects);
  pipeline_->heard(from, response.sequence, response.chosen_end, now);
  take_profile(now, from, response);
  if (response.grants_lease && wants_lease_) lease_.granted(from, response.sequence);
  serve_reads(now, effects);
  if (options_.may_rest && quiescence_.on_response(from, response.sequence, response.rests)) {
    rest_if_all_do();
  }
  if (asked_change_) consider_change(now, effects);
  if (hand_over_) go_on_handing_over(now, effects);
}

// Sends open positions again to members that lack them and have made no progress for some
// heartbeats. Members learn settled positions by themselves.
void Core::resend(Time now, Effects& effects) {
  Duration patience = options_.heartbeat_interval * 3;
  for_each_peer([&](NodeId peer) {
    auto from = pipeline_->resend_from(peer, chosen_end_, now, patience);
    if (from) send_again(peer, *from, end_for(peer, now), effects);
  });
}

Position Core::end_for(NodeId peer, Time now) const {
  if (!configuration_.is_witness(peer)) return pipeline_->next();
  return pipeline_->witness_end(now, options_.election_timeout, options_.heartbeat_interval * 3);
}

// Asks witnesses to accept the entries that all voters that keep up already hold.
void Core::ask_witnesses(Time now, Effects& effects) {
  for_each_peer([&](NodeId peer) {
    if (!configuration_.is_witness(peer)) return;
    Position end = end_for(peer, now);
    auto from = pipeline_->ask_witness(peer, end);
    if (from) send_again(peer, std::max(*from, acceptor_.window().first()), end, effects);
  });
}

void Core::send_again(NodeId peer, Position from, Position end, Effects& effects) {
  if (end <= from) return;
  Position next;
  std::vector<LogEntry> entries =
      acceptor_.window().range(from, end, options_.pipeline.accept_bytes_max, next);
  if (entries.empty()) return;
  CLUSTER_CHECK(end <= pipeline_->next(), "only what was proposed is sent again", end,
                pipeline_->next());
  if (configuration_.is_witness(peer)) {
    for (LogEntry& entry : entries) entry.value = entry.value.bare();
  }
  std::vector<Value> values;
  for (LogEntry& entry : entries) values.push_back(std::move(entry.value));
  Accept accept{
      .ballot = ballot_, .first = from, .values = ValueGroup(values), .chosen_end = chosen_end_};
  counters_.resent += 1;
  pipeline_->sent_again(peer, next);
  effects.now.push_back(Send{peer, std::move(accept)});
}

// If an append is sent again, because it or its answer was lost, its member is told what became of
// it. This member does not know what it did before it was started: it may have led then, and
// carried the append out.
void Core::on(Time, NodeId from, const Forward& request, Effects& effects) {
  if (from == options_.self || request.ballot.member != options_.self) return;
  bool is_ours = role_ == Role::leader && request.ballot == ballot_;
  bool is_from_before = request.ballot <= promised_at_start_;
  RequestTable& taken = taken_[from];
  ForwardResponse response{.ballot = request.ballot, .items = {}};
  auto say = [&](std::uint64_t tag, Errc errc, Outcome outcome) {
    response.items.push_back({tag, {}, errc, outcome});
  };
  for (const Forward::Item& item : request.items) {
    switch (is_from_before ? RequestTable::RequestState::forgotten : taken.state(item.tag)) {
      case RequestTable::RequestState::settled:
        response.items.push_back(
            {item.tag, taken.position(item.tag), Errc::ok, Outcome::not_applied});
        break;
      case RequestTable::RequestState::under_way:
        // The answer follows when the append is settled. If we have stepped down, repeat the answer
        // that was given then.
        if (!is_ours) say(item.tag, Errc::no_leader, Outcome::maybe);
        break;
      case RequestTable::RequestState::refused:
        say(item.tag, Errc::overloaded, Outcome::not_applied);
        break;
      case RequestTable::RequestState::forgotten:
        say(item.tag, Errc::no_leader, Outcome::maybe);
        break;
      case RequestTable::RequestState::unseen:
        if (!is_ours) {
          say(item.tag, Errc::no_leader, Outcome::not_applied);
        } else if (enqueue(Value{item.kind, item.data, term_of(ballot_)}, Origin{from, item.tag})) {
          taken.add(item.tag);
        } else {
          taken.refuse(item.tag);
          say(item.tag, Errc::overloaded, Outcome::not_applied);
        }
        break;
    }
  }
  if (!response.items.empty()) effects.now.push_back(Send{from, std::move(response)});
  if (is_ours) propose(effects);
}

}  // namespace cluster::replog
