#include "replog/protocol/core/core.hpp"

#include <algorithm>

#include "base/metrics/metrics.hpp"

namespace cluster::replog {

Core::Core(CoreOptions options, Recovered recovered, std::uint64_t seed, Logger log, Time now)
    : options_(options),
      configuration_(recovered.configuration.with_record({})),
      record_(recovered.configuration.record()),
      random_(seed),
      log_(std::move(log)),
      acceptor_(options.self, recovered, options.answer_bytes_max),
      chosen_end_(recovered.chosen_end),
      settled_term_(std::max(recovered.chosen_term,
                             last_term(acceptor_.window(), recovered.first, recovered.chosen_end))),
      recorded_chosen_end_(recovered.chosen_end),
      kept_from_(recovered.kept_from),
      kept_term_(recovered.kept_term),
      download_(options.heartbeat_interval * 4),
      catch_up_queue_(options.catch_up_bytes_per_second, options.answer_bytes_max),
      highest_(recovered.promised),
      heard_leader_at_(now - options.election_timeout),
      local_appends_(options.heartbeat_interval * 4),
      lease_(options.election_timeout, options.clock_drift_permille_max),
      lease_grant_(options.election_timeout,
                   options.lease_reads ? now + options.election_timeout : Time::min()),
      repair_(options.heartbeat_interval * 4, log_),
      quiescence_(options.election_timeout),
      known_chosen_end_(recovered.chosen_end),
      released_(recovered.first) {
  CLUSTER_CHECK(options_.self && options_.incarnation != 0, "a directory has an identity");
  CLUSTER_CHECK(chosen_end_ >= Position(1), "positions start at 1");
  CLUSTER_CHECK(recovered.first <= chosen_end_, "open entries are in memory");
  CLUSTER_CHECK(kept_from_ <= recovered.first, "what is in memory is kept", kept_from_,
                recovered.first);
  for (Position at = recovered.first; at < chosen_end_; at = at.next()) {
    const auto entry = acceptor_.window().find(at);
    if (!entry) continue;
    settled_bytes_ += entry->value.cost();
    // The process may have crashed after the truncation was chosen and before it was done.
    if (entry->value.kind == Kind::truncate) note_truncate(*entry);
  }
  if (configuration_.is_empty()) {
    formation_.emplace(self(), options_.founding, options_.heartbeat_interval * 2, log_, now);
  }
  // A removed member is in no configuration, and may have got entries without data before its role.
  bool was_witness =
      record_.was_witness ||
      std::any_of(recovered.entries.begin(), recovered.entries.end(),
                  [](const LogEntry& entry) { return entry.value.is_payload_omitted; });
  acceptor_.become_witness(configuration_.is_witness(options_.self) || was_witness);
  is_superseded_ = record_.is_second_log;
  promised_at_start_ = acceptor_.promised();
  repair_.start(recovered.damaged, kept_from_);
  postpone_election(now);
  if (!is_alone()) return;
  election_at_ = now;
  lease_grant_ =
      LeaseGrant(options_.election_timeout, Time::min());  // Nobody else can hold a lease.
}

void Core::on(Time now, Sender from, const Message& message, Effects& effects) {
  if (log_.is_on(LogLevel::debug))
    log_.debug("received", "from", from.id, "message", name_of(message));
  if (!formation_ && !is_of_this_log(from, message, effects)) {
    if (is_reconfigured_) follow_configuration(now, effects);
    return finish(effects);
  }
  if (is_resting() && disturbs(message)) wake(now);
  if (formation_) {
    on_unformed(now, from, message, effects);
  } else if (auto* join = std::get_if<Join>(&message)) {
    on_join(from, *join, effects);
  } else if (std::holds_alternative<Introduce>(message)) {
    on_introduce(from, effects);
  } else if (is_heeded(from, message, effects)) {
    profiles_.on_sender(from);
    std::visit(
        [&](const auto& m) {
          if constexpr (requires { on(now, from.id, m, effects); }) on(now, from.id, m, effects);
        },
        message);
  }
  if (role_ == Role::leader && pipeline_->settled() < chosen_end_) settle(now, effects);
  if (is_reconfigured_) follow_configuration(now, effects);
  finish(effects);
}

void Core::on_time(Time now, Effects& effects) {
  if (formation_) {
    on_formed(now, formation_->on_time(now, effects), options_.founding.id, effects);
    return finish(effects);
  }
  if (quiescence_.is_wake_requested()) wake(now);
  if (is_resting() && role_ != Role::leader && now >= quiescence_.probe_at()) probe(now, effects);
  switch (role_) {
    case Role::follower:
    case Role::pre_candidate:
      if (now >= election_at_ && !is_resting())
        can_stand() ? start_pre_vote(now, effects) : on_silence(now, effects);
      break;
    case Role::candidate:
      if (now >= election_at_) {
        backoff_.on_failed_candidacy();
        become_follower(now, "no quorum promised in time", effects);
        start_pre_vote(now, effects);
      }
      break;
    case Role::leader:
      // Has its own timer, because news and reads can cause heartbeats at any time.
      if (now >= check_at_) {
        check_quorum(now, effects);
        if (role_ != Role::leader) break;
        resend(now, effects);
        if (configuration_.has_witness()) ask_witnesses(now, effects);
        if (asked_change_) consider_change(now, effects);
        if (hand_over_) go_on_handing_over(now, effects);
        if (role_ == Role::leader) follow_profiles(now, effects);
        if (role_ != Role::leader) break;
        if (now >= yield_at_) yield_leadership(now, effects);
        if (options_.may_rest) consider_rest(now);
      }
      if (now >= heartbeat_at_ || now >= tell_at_) send_heartbeats(now, effects);
      break;
  }
  if (preparation_ && now >= prepare_again_at_) {
    prepare_again_at_ = now + options_.heartbeat_interval * 2;
    // After a quorum has promised, ask learners too: they may have payloads that the voters lack.
    const auto& members =
        preparation_->has_quorum() ? configuration_.ids() : configuration_.voters();
    for (NodeId member : members) {
      if (!preparation_->is_whole(member)) send_prepare(now, member, effects);
    }
  }
  if (lacks_entries() && now >= learn_again_at_) ask_to_learn(now, effects);
  if (now >= ask_for_state_at_) ask_for_state(now, effects);
  if (now >= download_.deadline() && !needs_copy(download_.offered().end)) download_.abandon();
  if (now >= download_.deadline()) download_.request(now, effects);
  if (now >= catch_up_queue_.deadline()) serve_waiting(now, effects);
  ask_leader(now, effects);
  if (now >= local_appends_.deadline()) {
    local_appends_.send_again(now, other_leader(), leader_ballot_, effects);
  }
  if (now >= repair_.deadline()) ask_for_repair(now, effects);
  finish(effects);
}

void Core::on_append(std::vector<Proposal> proposals, Effects& effects) {
  counters_.appends += proposals.size();
  quiescence_.request_wake();
  for (Proposal& proposal : proposals) {
    bool is_fenced =
        proposal.term != 0 && (role_ != Role::leader || term_of(ballot_) != proposal.term);
    if (is_fenced) {
      effects.now.push_back(
          AppendFailed{proposal.tag, Error{Errc::fenced, "another term has begun"}});
    } else if (is_removed() || is_too_late()) {
      effects.now.push_back(AppendFailed{proposal.tag, removal()});
    } else if (role_ == Role::leader) {
      enqueue(std::move(proposal), effects);
    } else {
      local_appends_.add(std::move(proposal));
    }
  }
  if (role_ == Role::leader) {
    propose(effects);
  } else {
    send_waiting(effects);
  }
  finish(effects);
}

void Core::on_campaign(Time now, Effects& effects) {
  if (formation_) wants_to_lead_ = true;  // It campaigns as soon as it may.
  if (!can_stand()) return;
  wake(now);
  yield_at_ = time_never;
  become_follower(now, "a new writer starts here", effects);
  if (!is_disk_stalled_ && !repair_.is_needed()) start_prepare(now, effects);
  finish(effects);
}

std::vector<std::uint64_t> Core::forget_appends(const std::vector<std::uint64_t>& tags) {
  std::vector<std::uint64_t> never_sent;
  if (pipeline_) never_sent = pipeline_->withdraw(options_.self, tags);
  local_appends_.forget(tags, never_sent);
  std::sort(never_sent.begin(), never_sent.end());
  return never_sent;
}

void Core::release(Position end) { acceptor_.release(std::min(end, chosen_end_)); }

Time Core::deadline() const {
  if (formation_) return formation_->deadline();
  if (quiescence_.is_wake_requested()) return Time::min();
  Time at = is_removed() || is_resting() ? time_never : election_at_;
  if (is_resting() && role_ != Role::leader) at = quiescence_.probe_at();
  if (role_ == Role::leader) at = std::min({heartbeat_at_, tell_at_, check_at_});
  if (preparation_) at = std::min(at, prepare_again_at_);
  if (lacks_entries()) at = std::min(at, learn_again_at_);
  at = std::min({at, download_.deadline(), catch_up_queue_.deadline(), local_appends_.deadline()});
  if (leader_ && leader_ != options_.self) at = std::min(at, own_reads_.deadline());
  at = std::min({at, repair_.deadline(), ask_for_state_at_});
  return at;
}

void Core::finish(Effects& effects) {
  CLUSTER_CHECK((role_ == Role::leader) == pipeline_.has_value(),
                "exactly a leader has a pipeline");
  CLUSTER_CHECK(recorded_chosen_end_ <= chosen_end_, "what is chosen stays chosen",
                recorded_chosen_end_, chosen_end_);
  // `chosen_end_` is only a hint on the disk. It is written together with other changes and never
  // causes a sync.
  if (!effects.changes.empty() && chosen_end_ > recorded_chosen_end_) {
    recorded_chosen_end_ = chosen_end_;
    effects.changes.push_back(SetChosenEnd{chosen_end_, settled_term_});
  }
  if (forget_before_ > kept_from_) {
    effects.then.push_back(ForgetBefore{std::exchange(forget_before_, Position{})});
  }
  // Release entries a few at a time, because releasing thousands at once would cause a delay.
  if (settled_bytes_ > options_.window_bytes) let_go(chosen_end_, effects, options_.window_bytes);
}

void Core::let_go(Position end, Effects& effects, std::optional<std::size_t> bytes_kept) {
  if (end <= released_) return;
  auto subtract = [&](const EntryGroup& group) {
    // Entries that were repaired after they were settled were not counted.
    settled_bytes_ -= std::min(settled_bytes_, group.values.cost());
    return !bytes_kept || settled_bytes_ > *bytes_kept;
  };
  released_ = acceptor_.window().scan(released_, end, subtract);
  effects.then.push_back(Release{released_});
}

Leadership Core::leadership() const {
  Leadership leadership;
  if (!leader_) return leadership;
  leadership.term = term_of(leader_ballot_);
  leadership.leader = leader_;
  leadership.since = lead_at_;
  leadership.is_self = role_ == Role::leader && static_cast<bool>(lead_at_);
  return leadership;
}

void Core::tell_leadership(Effects& effects) {
  Leadership present = leadership();
  if (present == told_) return;
  told_ = present;
  effects.now.push_back(LeadershipChanged{present});
}

Metrics Core::metrics() const {
  Metrics metrics = {
      counter("cluster_log_elections_total", "Elections this member began.", counters_.elections),
      counter("cluster_log_terms_led_total", "Terms this member led.", counters_.terms_led),
      counter("cluster_log_step_downs_total", "Terms this member gave up.", counters_.step_downs),
      counter("cluster_log_appends_total", "Appends asked of this member.", counters_.appends),
      counter("cluster_log_chosen_total", "Positions seen chosen.", counters_.chosen),
      counter("cluster_log_learned_total", "Entries learned from a peer.", counters_.learned),
      counter("cluster_log_resent_total", "Accepts sent again.", counters_.resent),
      counter("cluster_log_refused_total", "Messages refused for their ballot.", counters_.refused),
      counter("cluster_log_forwarded_total", "Appends sent on to the leader.",
              local_appends_.sent_total()),
      counter("cluster_log_disk_stalls_total", "Times that no sync finished in time.",
              counters_.disk_stalls),
      counter("cluster_log_damaged_total", "Entries found damaged.", repair_.counters().damaged),
      counter("cluster_log_repaired_total", "Of those, written again.",
              repair_.counters().repaired),
      counter("cluster_log_unvouched_total", "Elections not helped, for damaged entries.",
              repair_.counters().unvouched),
      gauge("cluster_log_damaged", "Entries that are damaged now.", damage().count()),
      gauge("cluster_log_disk_stalled", "1 while no sync finishes.", is_disk_stalled_ ? 1 : 0),
      counter("cluster_log_rests_total", "Times that it stopped heartbeats, or awaiting them.",
              quiescence_.rests_total()),
      gauge("cluster_log_resting", "1 while it sends and awaits no heartbeats.",
            is_resting() ? 1 : 0),
      gauge("cluster_log_leading", "1 while this member leads.", role_ == Role::leader ? 1 : 0),
      gauge("cluster_log_leader", "The leader's id as this member knows it; 0: none.",
            leader_.value()),
      gauge("cluster_log_term", "The term as this member knows it.", term_of(leader_ballot_)),
      gauge("cluster_log_ballot_round", "The highest round of a ballot that was seen.",
            highest_.round),
      gauge("cluster_log_chosen_end", "Positions before it are chosen.", chosen_end_.value()),
      gauge("cluster_log_first", "Older positions are not kept.", kept_from_.value()),
      gauge("cluster_log_window_bytes", "Memory of recent entries.", acceptor_.window().bytes()),
      gauge("cluster_log_waiting_entries", "Appends of this member that no leader was sent.",
            local_appends_.waiting_count()),
      gauge("cluster_log_forwarded_entries", "Appends of this member that the leader has.",
            local_appends_.sent_count()),
      gauge("cluster_log_queued_entries", "As leader: entries that have no position yet.",
            pipeline_ ? pipeline_->queued_entries() : 0),
      gauge("cluster_log_queued_bytes", "As leader: bytes of those.",
            pipeline_ ? pipeline_->queued_bytes() : 0),
      gauge("cluster_log_flight_entries", "As leader: entries proposed and not chosen.",
            pipeline_ ? pipeline_->flight_entries() : 0),
      gauge("cluster_log_flight_bytes", "As leader: bytes of those.",
            pipeline_ ? pipeline_->flight_bytes() : 0),
  };
  if (!pipeline_) return metrics;
  for_each_peer([&](NodeId peer) {
    Position has = std::max(pipeline_->chosen_end_of(peer), Position(1));
    std::uint64_t lag = has < chosen_end_ ? distance(has, chosen_end_) : 0;
    metrics.push_back(gauge(labelled("cluster_log_peer_lag", "peer", std::to_string(peer.value())),
                            "As leader: chosen positions that a member lacks.", lag));
  });
  return metrics;
}

std::string_view name_of(const Message& message) {
  static constexpr std::string_view names[] = {"PreVote",
                                               "PreVoteResponse",
                                               "Prepare",
                                               "Promised",
                                               "Accept",
                                               "Accepted",
                                               "Heartbeat",
                                               "HeartbeatResponse",
                                               "Learn",
                                               "LearnResponse",
                                               "Forward",
                                               "ForwardResponse",
                                               "ReadIndex",
                                               "ReadIndexResponse",
                                               "SnapshotOffered",
                                               "SnapshotFetch",
                                               "SnapshotChunk",
                                               "CopyMessage",
                                               "Command",
                                               "CommandResponse",
                                               "CampaignNow",
                                               "RangeChecksum",
                                               "RangeChecksumResponse",
                                               "Introduce",
                                               "Join",
                                               "Form",
                                               "Resting",
                                               "HostBeat",
                                               "NoSuchLog"};
  static_assert(std::size(names) == std::variant_size_v<Message>);
  return names[message.index()];
}

}  // namespace cluster::replog
