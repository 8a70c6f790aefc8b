// Elections: pre-vote, prepare, and the changes of role.
#include <algorithm>
#include <utility>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::note_ballot(Ballot ballot) { highest_ = std::max(highest_, ballot); }

// The terms of chosen entries count like promises: a newcomer may hold such entries and have
// promised nothing.
Ballot Core::next_ballot() const {
  const Ballot highest = std::max({highest_, acceptor_.promised(), ballot_of(settled_term_)});
  return {.round = highest.round + 1, .member = options_.self};
}

void Core::postpone_election(Time now) {
  auto least = static_cast<std::uint64_t>(options_.election_timeout.count());
  election_at_ = now + Duration(random_.between(least, 2 * least));
}

// A leader that was held up has sent no heartbeats and read no responses. That is not the fault of
// the others, so they are judged as of the time when the check was due, and get time to respond.
void Core::check_quorum(Time now, Effects& effects) {
  const Duration timeout = backoff_.timeout(now);
  const Time due = check_at_;
  check_at_ = now + std::max(options_.heartbeat_interval, std::min(now - due, timeout));
  if (now - due >= timeout) backoff_.on_silence();
  backoff_.on_delay(now, now - due);
  if (pipeline_->heard_by_quorum(now) + timeout > due) return;
  backoff_.on_silence();
  stop_leading(now, "no quorum was heard from", effects);
}

// When a process dies, its system closes its connections at once, long before its silence is
// noticed. So the loss of the leader's connection brings the election forward. If only the
// connection broke, a heartbeat arrives over another one in the time that is left, or the members
// that hear the leader refuse the pre-vote.
void Core::on_lost(Time now, NodeId member, Effects& effects, bool lacks_state) {
  quiescence_.on_lost(member);
  successors_.on_lost(member);
  // The system of a dead process still sends what it had taken.
  if (member == lowest_followed().member) addressed_at_ = held_until_ = Time::min();
  if (is_resting() && (role_ == Role::leader || member == leader_)) wake(now);
  if (role_ == Role::follower && member == leader_) {
    backoff_.on_leader_gone();
    heard_leader_at_ = std::min(heard_leader_at_, now - options_.election_timeout);
    auto beat = static_cast<std::uint64_t>(options_.heartbeat_interval.count());
    Time soon = now + Duration(random_.between(beat, 2 * beat));
    if (!lacks_state) election_at_ = std::min(election_at_, soon);
  }
  finish(effects);
}

// Stops following a leader that was silent for too long, even if no other is elected.
void Core::drop_silent_leader(Time now, Effects& effects) {
  bool is_leaderless = now - heard_leader_at_ >= options_.election_timeout;
  if (!is_leaderless || !leader_) return;
  backoff_.on_silence();
  leader_ = NodeId{};
  fail_forwarded("the leader fell silent", effects);
  tell_leadership(effects);
}

// A member that may not stand for election asks for news instead: it may have been removed without
// knowing it.
void Core::on_silence(Time now, Effects& effects) {
  drop_silent_leader(now, effects);
  postpone_election(now);
  if (is_removed()) return;
  if (priority() == 0) offer_entries(effects);
  std::vector<NodeId> others = configuration_.ids();
  std::erase(others, options_.self);
  if (others.empty()) return;
  effects.now.push_back(Send{others[random_.below(others.size())], Learn{chosen_end_}});
}

void Core::start_pre_vote(Time now, Effects& effects) {
  drop_silent_leader(now, effects);
  // With a stalled disk it could not promise itself. With damaged entries nobody could learn from
  // it what is chosen; another leader can get entries chosen again that members hold without
  // knowing that they are chosen.
  if (is_disk_stalled_ || !repair_.can_vouch(Position(1), "itself")) return postpone_election(now);
  if (defers_election(now)) return postpone_election(now);
  if (lets_others_go_first(now)) return;
  role_ = Role::pre_candidate;
  counters_.elections += 1;
  postpone_election(now);
  votes_.clear();
  votes_[options_.self] = true;
  if (votes_.size() >= configuration_.quorum()) return start_prepare(now, effects);
  const Ballot wish = next_ballot();
  for (NodeId voter : configuration_.voters()) {
    if (voter != options_.self) effects.now.push_back(Send{voter, PreVote{wish}});
  }
}

// A member that hears a leader refuses its vote. Otherwise a member that alone cannot hear the
// leader would end term after term.
void Core::on(Time now, NodeId from, const PreVote& request, Effects& effects) {
  bool hears_leader = role_ == Role::leader || now - heard_leader_at_ < options_.election_timeout;
  bool granted = !hears_leader && request.ballot > acceptor_.promised() &&
                 !lease_grant_.forbids(from, now) && !damage().has_from(chosen_end_);
  if (now < held_until_) granted = false;
  if (granted && leader_) backoff_.on_silence();
  effects.now.push_back(
      Send{from, PreVoteResponse{.ballot = request.ballot,
                                 .granted = granted,
                                 .promised = std::max(highest_, acceptor_.promised())}});
  // A member that does not know that it was removed would ask forever. This tells it that there is
  // more to learn, including the entry that removed it.
  if (!configuration_.has_voter(from)) {
    effects.now.push_back(Send{from, LearnResponse{.entries = {}, .chosen_end = chosen_end_}});
  }
}

void Core::on(Time now, NodeId from, const PreVoteResponse& response, Effects& effects) {
  note_ballot(response.promised);
  if (role_ != Role::pre_candidate || response.ballot.member != options_.self) return;
  if (response.granted && configuration_.has_voter(from)) votes_[from] = true;
  if (votes_.size() >= configuration_.quorum()) start_prepare(now, effects);
}

void Core::start_prepare(Time now, Effects& effects) {
  const Ballot ballot = next_ballot();
  if (ballot.round > round_max) {
    // Elections never reach such a round, so a message must have contained it.
    log_.error("cannot be elected: rounds have run out", "highest", highest_);
    return postpone_election(now);
  }
  CLUSTER_CHECK(ballot > ballot_ && ballot > acceptor_.promised(), "a ballot is used once", ballot,
                ballot_, acceptor_.promised());
  ballot_ = ballot;
  note_ballot(ballot_);
  role_ = Role::candidate;
  leader_ = NodeId{};
  fail_forwarded("an election began", effects);
  tell_leadership(effects);
  postpone_election(now);
  election_at_ += backoff_.candidacy_extension();
  prepare(now, effects);
}

void Core::prepare(Time now, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::candidate || role_ == Role::leader,
                "a follower asks for no promises");
  CLUSTER_CHECK(ballot_.member == options_.self, "a member prepares its own ballot", ballot_);
  preparation_.emplace(configuration_, ballot_, chosen_end_);
  prepare_again_at_ = now + options_.heartbeat_interval * 2;
  log_.info("prepares", "ballot", ballot_, "from", chosen_end_);
  for (NodeId voter : configuration_.voters()) send_prepare(now, voter, effects);
}

// Returns the lowest ballot whose leader this member follows. A candidate's own ballot counts,
// although it may not have promised it yet.
Ballot Core::lowest_followed() const {
  Ballot lowest = std::max(acceptor_.promised(), leader_ballot_);
  return role_ == Role::candidate ? std::max(lowest, ballot_) : lowest;
}

void Core::send_prepare(Time now, NodeId to, Effects& effects) {
  Prepare prepare{.ballot = ballot_, .from = preparation_->next_of(to)};
  // Ask ourselves at once, so that our own promise comes before any other member's answer.
  if (to == options_.self) {
    bool may_promise = !lease_grant_.forbids(to, now) && repair_.can_vouch(prepare.from, "itself");
    if (may_promise) acceptor_.on(to, prepare, held_end(), effects);
    return;
  }
  effects.now.push_back(Send{to, prepare});
}

void Core::on(Time now, NodeId from, const Prepare& request, Effects& effects) {
  if (from == options_.self) return;
  note_ballot(request.ballot);
  if (request.ballot.member != from) return;
  // The candidate asks about positions that are not kept here, so it gets no promise and cannot win
  // with this vote. It must first learn where the log begins.
  if (request.from < kept_from_) return offer(from, effects);
  // A late Prepare from before the present leader's election must not unseat the leader.
  if (request.ballot < leader_ballot_) {
    effects.now.push_back(
        Send{from, Promised{.ballot = request.ballot, .promised = leader_ballot_}});
    return;
  }
  // The candidate asks again, and the lease granted here will have ended.
  if (lease_grant_.forbids(from, now)) return;
  if (!repair_.can_vouch(request.from, "a candidate")) return;
  if (request.ballot > acceptor_.promised()) {
    if (role_ == Role::leader) {
      bool is_handed_over = hand_over_ && hand_over_->to == from;
      stop_leading(now, is_handed_over ? "it handed over" : "a higher ballot was prepared",
                   effects);
    } else if (role_ != Role::follower) {
      become_follower(now, "a higher ballot was prepared", effects);
    }
    leader_ = NodeId{};
    fail_forwarded("an election began", effects);
    tell_leadership(effects);
    postpone_election(now);
  }
  if (request.ballot >= acceptor_.promised()) addressed_at_ = now;
  acceptor_.on(from, request, held_end(), effects);
}

void Core::on(Time now, NodeId from, const Promised& response, Effects& effects) {
  note_ballot(response.promised);
  if (!preparation_ || response.ballot != ballot_) return;
  if (!response.granted) {
    if (response.promised > ballot_) {
      counters_.refused += 1;
      become_follower(now, "a member promised a higher ballot", effects);
    }
    return;
  }
  // The member lacks entries that were chosen before this configuration. A quorum of this
  // configuration must hold all of them before any decision depends on it alone.
  if (response.chosen_end <= configuration_.since()) {
    effects.now.push_back(Send{from, LearnResponse{.entries = {}, .chosen_end = chosen_end_}});
    return;
  }
  if (!preparation_->take(from, response)) return;
  // A long answer takes time, so extend the candidacy. A member with less to fetch can still win
  // with a higher ballot.
  if (role_ == Role::candidate) {
    postpone_election(now);
    election_at_ += backoff_.candidacy_extension();
  }
  if (!preparation_->is_whole(from)) return send_prepare(now, from, effects);
  if (is_leaving()) return leave_the_lead(now, effects);
  // Our own promise must be durable too. Otherwise we would not know after a crash that we had used
  // this ballot, and could propose something else at it.
  bool is_remembered = preparation_->is_whole(options_.self);
  bool is_enough = is_remembered && preparation_->has_quorum() && preparation_->has_data();
  if (is_enough) on_prepared(now, effects);
}

void Core::on(Time now, NodeId from, const CampaignNow& request, Effects& effects) {
  // The message is from an earlier term, whose leader has been replaced.
  if (request.ballot.member != from || request.ballot != leader_ballot_) return;
  if (is_disk_stalled_ || repair_.is_needed()) return;
  if (is_as_slow_as(request)) return;
  if (is_state_behind_ && !is_only_voter()) return;
  // The leader repeats this message until somebody takes over. A candidate that started again each
  // time would never win.
  if (role_ == Role::candidate || !can_stand()) return;
  log_.info("is handed the lead", "by", from);
  start_prepare(now, effects);
  if (!request.is_movable) name_leader(term_of(ballot_));
}

void Core::on_prepared(Time now, Effects& effects) {
  CLUSTER_CHECK(preparation_->ballot() == ballot_, "the promises are for the present ballot",
                ballot_);
  CLUSTER_CHECK(preparation_->has_quorum(), "phase 1 ends with a quorum", ballot_);
  CLUSTER_CHECK(preparation_->is_whole(options_.self), "a ballot in use is durable here", ballot_);
  CLUSTER_CHECK(preparation_->from() <= chosen_end_, "the promises cover every open position",
                preparation_->from(), chosen_end_);
  const Preparation preparation = std::move(*preparation_);
  preparation_.reset();
  prepare_again_at_ = time_never;

  // Values that a member already knows to be chosen are learned, not proposed again.
  for (Position at = chosen_end_; at < preparation.chosen_end(); at = at.next()) {
    const LogEntry* entry = preparation.best(at);
    if (entry == nullptr) {
      return become_follower(now, "an answer lacked what it called chosen", effects);
    }
    if (!acceptor_.keep_chosen(*entry, effects)) {
      return become_follower(now, "an answer contradicts what was accepted here", effects);
    }
    counters_.learned += 1;
  }
  advance(now, preparation.chosen_end(), effects);
  // New voters may have learned entries without promising the ballots that chose them.
  const std::uint64_t last_term = std::max(settled_term_, preparation.highest_term());
  if (last_term > term_of(ballot_)) {
    note_ballot(ballot_of(last_term));
    return become_follower(now, "the log has entries of a later term", effects);
  }
  if (role_ == Role::leader) pipeline_->skip_to(chosen_end_);
  // Other members decide about the positions that follow, so `follow_configuration` asks them
  // first.
  if (is_reconfigured_) return;
  if (role_ != Role::leader) start_leading(now, effects);
  propose_again(preparation, effects);
  if (heartbeat_at_ == time_never) send_heartbeats(now, effects);
}

void Core::start_leading(Time now, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::candidate, "only a candidate becomes the leader");
  CLUSTER_CHECK(leader_ballot_ < ballot_, "a term begins once", ballot_);
  role_ = Role::leader;
  quiescence_.reset();
  counters_.terms_led += 1;
  profiles_.begin_term();
  successors_.begin_term();
  needed_from_ = std::max(needed_from_, kept_from_);
  wants_lease_ = options_.lease_reads;
  follow(now, options_.self, ballot_, effects);
  pipeline_.emplace(options_.self, configuration_, ballot_, chosen_end_, options_.pipeline, now);
  log_.info("leads", "ballot", ballot_, "from", chosen_end_);
  check_at_ = now + options_.heartbeat_interval;
  for (Proposal& proposal : local_appends_.take_waiting()) enqueue(std::move(proposal), effects);
}

// Proposes again what earlier leaders left open, followed by this leader's first entry. A change of
// the members ends the list: the new members must promise before anything follows it.
void Core::propose_again(const Preparation& preparation, Effects& effects) {
  std::vector<Value> values = preparation.open_values(chosen_end_, settled_term_);
  auto config = std::find_if(values.begin(), values.end(),
                             [](const Value& value) { return value.kind == Kind::config; });
  is_changing_ = config != values.end();
  if (is_changing_) {
    values.erase(config + 1, values.end());
  } else if (!own_lead_at_) {
    own_lead_at_ = pipeline_->next().plus(values.size());
    values.push_back(Value{Kind::lead, Bytes(to_field(ballot_)), term_of(ballot_)});
  }
  send_accepts(pipeline_->propose(std::move(values), chosen_end_), effects);
  if (is_changing_) return;
  if (auto change = std::exchange(chosen_change_, std::nullopt)) {
    answer_command(change->origin,
                   CommandResponse{.tag = change->origin.tag, .position = change->at}, effects);
  }
  if (!hand_over_) pipeline_->go_on();
  propose(effects);
}

void Core::stop_leading(Time now, std::string_view why, Effects& effects) {
  CLUSTER_CHECK(role_ == Role::leader, "only a leader steps down");
  counters_.step_downs += 1;
  if (check_at_ <= now - options_.election_timeout) backoff_.on_silence();  // It was held up.
  quiescence_.reset();
  log_.info("steps down", "ballot", ballot_, "why", why);
  give_lease_up(now, effects);
  Pipeline::Leftovers left = pipeline_->drain();
  pipeline_.reset();
  role_ = Role::follower;
  leader_ = NodeId{};
  preparation_.reset();
  is_changing_ = false;
  const auto asked_change = std::exchange(asked_change_, std::nullopt);
  if (auto change = std::exchange(chosen_change_, std::nullopt)) {
    refuse(change->origin,
           Error{Errc::no_leader, "the leader stepped down: " + std::string(why), Outcome::maybe},
           effects);
  }
  if (hand_over_ && hand_over_->origin.member) {
    answer_command(hand_over_->origin, CommandResponse{.tag = hand_over_->origin.tag}, effects);
  }
  hand_over_.reset();
  lead_at_ = own_lead_at_ = Position{};
  heartbeat_at_ = tell_at_ = check_at_ = time_never;
  std::map<NodeId, ForwardResponse> responses;
  auto fail = [&](const Origin& origin, Outcome outcome) {
    if (!origin.member) return;
    // A writer ends with its term. All other callers may ask the next leader.
    const Errc errc = origin.is_writers ? Errc::fenced : Errc::no_leader;
    if (origin.is_command) {
      refuse(origin, Error{errc, "the leader stepped down: " + std::string(why), outcome}, effects);
    } else if (origin.member == options_.self) {
      effects.now.push_back(AppendFailed{
          origin.tag, Error{errc, "this member stopped leading: " + std::string(why), outcome}});
    } else {
      ForwardResponse& response = responses[origin.member];
      response.ballot = ballot_;
      response.items.push_back({origin.tag, {}, errc, outcome});
    }
  };
  for (const Origin& origin : left.in_flight) fail(origin, Outcome::maybe);
  auto give_back = [&](const Origin& origin) {
    fail(origin, Outcome::not_applied);
    // It was never proposed, so it may be sent here again when this member leads again.
    if (origin.member) {
      (origin.is_command ? commands_taken_ : taken_)[origin.member].remove(origin.tag);
    }
  };
  for (auto& [value, origin] : left.unsent) {
    if (origin.member == options_.self && !origin.is_writers && !origin.is_command) {
      local_appends_.add(Proposal{origin.tag, std::move(value.data), 0, value.kind});
      continue;
    }
    give_back(origin);
  }
  if (asked_change) give_back(asked_change->origin);
  for (const LeaderReads::Request& read : leader_reads_.take_all()) {
    if (read.member == options_.self) {
      own_reads_.add(read.tag);
    } else {
      effects.now.push_back(Send{read.member, ReadIndexResponse{.tag = read.tag}});
    }
  }
  for (auto& [member, response] : responses)
    effects.now.push_back(Send{member, std::move(response)});
  if (is_removed()) fail_as_removed(effects);
  postpone_election(now);
  tell_leadership(effects);
}

void Core::become_follower(Time now, std::string_view why, Effects& effects) {
  if (role_ == Role::leader) return stop_leading(now, why, effects);
  if (role_ == Role::candidate) log_.info("gives its candidacy up", "ballot", ballot_, "why", why);
  role_ = Role::follower;
  quiescence_.reset();
  preparation_.reset();
  prepare_again_at_ = time_never;
  votes_.clear();
  postpone_election(now);
}

void Core::follow(Time now, NodeId leader, Ballot ballot, Effects& effects) {
  CLUSTER_CHECK(ballot.member == leader, "a leader has its own ballot", leader, ballot);
  CLUSTER_CHECK(ballot >= leader_ballot_, "no member returns to an earlier term", ballot,
                leader_ballot_);
  heard_leader_at_ = addressed_at_ = now;
  held_until_ = Time::min();
  const bool is_new = leader_ballot_ != ballot;
  if (is_new) backoff_.on_new_term(now);
  if (leader != options_.self) {
    if (role_ == Role::leader || role_ == Role::candidate) {
      become_follower(now, "another member leads", effects);
    }
    role_ = Role::follower;
    if (!is_resting()) backoff_.on_heartbeat(now);
    backoff_.expect_heartbeat(now + options_.heartbeat_interval);
    postpone_election(now);
    election_at_ += backoff_.timeout(now) - options_.election_timeout;
  }
  if (leader_ == leader && !is_new) return;
  if (is_new) quiescence_.on_new_leader();
  if (leader != options_.self) quiescence_.reset();
  if (is_new || leader_ != leader) fail_forwarded("another term began", effects);
  if (is_new) lead_at_ = Position{};
  leader_ = leader;
  leader_ballot_ = ballot;
  log_.info("follows", "leader", leader, "ballot", ballot);
  tell_leadership(effects);
  if (leader != options_.self) {
    own_reads_.ask_again_at(now);
    ask_leader(now, effects);
    send_waiting(effects);
    send_commands(effects);
  }
}

}  // namespace cluster::replog
