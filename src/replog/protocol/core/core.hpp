// The log's core: one member of a Multi-Paxos group, as a pure function of its inputs.
//
// It combines acceptor, learner, candidate and leader: separate classes make the decisions, and
// this one connects them. It has no clock and no source of randomness except what it is given.
// Inputs are the `on...` functions, results are `Effects`, and `deadline()` says when to call
// `on_time`. docs/PROTOCOL.md describes the protocol.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "replog/protocol/acceptor.hpp"
#include "replog/protocol/catch_up_queue.hpp"
#include "replog/protocol/configuration.hpp"
#include "replog/protocol/core/effects.hpp"
#include "replog/protocol/formation.hpp"
#include "replog/protocol/lease.hpp"
#include "replog/protocol/local_appends.hpp"
#include "replog/protocol/local_commands.hpp"
#include "replog/protocol/members/election_backoff.hpp"
#include "replog/protocol/members/profile_table.hpp"
#include "replog/protocol/members/successors.hpp"
#include "replog/protocol/pipeline.hpp"
#include "replog/protocol/preparation.hpp"
#include "replog/protocol/quiescence.hpp"
#include "replog/protocol/reads.hpp"
#include "replog/protocol/repair.hpp"
#include "replog/protocol/request_table.hpp"
#include "replog/protocol/snapshot_download.hpp"
#include "replog/protocol/state_pace.hpp"

namespace cluster::replog {

struct CoreOptions {
  NodeId self;
  std::uint64_t incarnation = 0;  // Incarnation of this member's directory.
  Founding founding;              // Used if the store contains no members.
  MemberProfile profile{};        // The core fills in the identity.
  Duration election_timeout = std::chrono::milliseconds(600);
  Duration heartbeat_interval = std::chrono::milliseconds(60);
  // How long the news that an entry is chosen may wait for an Accept that can carry it.
  Duration tell_delay = std::chrono::milliseconds(1);
  // Size of the chosen entries that are kept in memory for members that lag.
  std::size_t window_bytes = 4u << 20;
  std::size_t answer_bytes_max = 1u << 20;  // Limit of one Promised or LearnResponse.
  bool has_state_machine = false;           // True: entries are only truncated after snapshots.
  bool has_durable_state = false;           // True: after syncs instead, and members get copies.
  // Size of the entries that a member accepts while it lacks earlier ones.
  std::size_t backlog_bytes_max = 32u << 20;
  std::size_t snapshot_chunk_bytes = 512u << 10;
  // Limit for all members that are behind together; 0: no limit.
  std::size_t catch_up_bytes_per_second = 64u << 20;
  PipelineLimits pipeline;
  // Allows the log to send nothing while it is idle. The host must then report which members it
  // hears: see `on_reached`.
  bool may_rest = false;
  Duration rest_probe = std::chrono::minutes(5);
  // Allows a leader to answer reads by its lease. Must be the same at all members, like the
  // election timeout.
  bool lease_reads = false;
  std::uint32_t clock_drift_permille_max = 10;
  bool is_hosted = false;     // The members' ids are those of `LogHost`s, and may be used again.
  bool is_successor = false;  // See `Identity`.
};

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };

class Core {
 public:
  Core(CoreOptions, Recovered, std::uint64_t seed, Logger, Time now);

  void on(Time now, Sender from, const Message&, Effects&);
  void on_time(Time now, Effects&);
  // The connection to a member ended. If it was the leader, the next election starts earlier than
  // after mere silence. With `lacks_state`, this member could serve nobody for a while, so it waits
  // the usual time and lets others go first.
  void on_lost(Time now, NodeId member, Effects&, bool lacks_state = false);
  // The host hears from a member's host, and will call `on_lost` when that ends.
  void on_reached(Time now, NodeId member, Effects&);
  // A message of this member is taking long to arrive, and its heartbeats or responses wait behind.
  void on_slow_message(Time now, NodeId member, Effects&);
  // A candidate has asked again for a promise that is still in transit to it.
  void on_slow_promise(Time now);
  // Asks a peer that has written to this replica's id for the members of its log. Returns false,
  // and sends nothing, unless this replica may have founded that log a second time.
  bool ask_for_members(NodeId peer, Effects&) const;
  const ReplicaRecord& record() const { return record_; }
  Lineage lineage_for(NodeId receiver) const;
  std::string why_forming() const { return formation_->why_waiting(); }  // Requires `is_forming`.
  // This founder has heard that its log exists, and so does not found it.
  bool is_superseded() const { return is_superseded_; }  // It has stopped as a second log.
  bool is_too_late() const { return formation_ && formation_->is_too_late(); }
  void on_append(std::vector<Proposal>, Effects&);
  // A leader passes each new entry of `Kind::proposal` to `stamp`, which may change it.
  void stamp_proposals_with(std::function<void(Bytes&)> stamp) { stamp_ = std::move(stamp); }
  // A leader tells `grant` how many bytes it wants to have in flight, and is told how many it may.
  void limit_flight_with(std::function<std::size_t(std::size_t)> grant) {
    grant_ = std::move(grant);
  }
  // Emits CaughtUp once this member has everything that was chosen at `now`.
  void on_catch_up(Time now, std::uint64_t tag, Effects&);
  // Emits CommandEnded with the same tag. A tag must never be used again.
  void on_command(Time now, std::uint64_t tag, CommandBody, Effects&);
  // Truncates everything before `first`; `term` is the term of the last entry there that has one.
  void on_base(Position first, std::uint64_t term, Effects&);
  // Reports that a snapshot made here is durable. It is offered to others from now on.
  void on_snapshot(SnapshotOffered made, Effects&);
  // Report the progress of a WriteSnapshot. `on_installed` is also called at the start if a
  // snapshot reaches further than the log.
  void on_snapshot_written(Time now, std::uint64_t id, Effects&);
  void on_installed(Time now, const SnapshotOffered&, bool is_sound, Effects&);
  void forget_snapshot(std::uint64_t id);  // Its file is deleted.
  // Copies (core_copy.cpp). `on_copied`: the state was replaced durably, without a snapshot file.
  void on_copied(Time now, const SnapshotOffered& reached, Effects&);
  void on_copy_ended(Time now);
  // Asks the member after `sender` from now on, and fetches nothing before `retry_at`.
  void on_transfer_failed(NodeId sender, Time retry_at);
  void excuse_sender(Time now) { download_.excuse(now); }  // The driver delays a SnapshotFetch.
  bool needs_copy(Position end) const;
  // The state ends before `kept_from()`, so this member asks the others for a snapshot.
  void on_state_lost(Time now) { ask_for_state_at_ = now + options_.heartbeat_interval * 2; }
  // While its state is behind, a member avoids leading, and a learner is not promoted.
  void set_state_behind(bool is_behind) { is_state_behind_ = is_behind; }
  void on_state_pace(Time now, StatePace);  // A leader whose state is stalled seeks a successor.
  // Starts an election at once, whoever leads, to make this member the leader of a new term. Does
  // nothing if it may not lead.
  void on_campaign(Time now, Effects&);
  // Hands the leadership to another host, if `is_movable_to` it.
  void on_balance(Time now, NodeId to, Effects&);
  bool is_movable_to(NodeId) const;
  // A caller wants this member to lead `term`, so balancing must not end it.
  void pin_term(std::uint64_t term) { pinned_term_ = std::max(pinned_term_, term); }
  // A caller has chosen this member to lead `term`, which also outweighs priorities.
  void name_leader(std::uint64_t term);
  void on_priority(Time now, std::uint32_t, Effects&);
  std::uint32_t priority() const { return profiles_.own().priority; }
  void set_ready(bool is_ready) { is_ready_ = is_ready; }  // Reports `Health::is_ready`.
  // The disk has not finished a sync for too long, or has finished one again.
  void on_disk_stall(Time now, bool is_stalled, Effects&);
  // Reports whether too many bytes wait for the disk, or for the state.
  void on_disk_behind(bool is_behind, Effects&);
  // The disk failed and this member is about to stop for good. If it leads, it hands the leadership
  // over.
  void on_disk_failure(Time now, Effects&);

  // The callers gave up on these appends. Those still queued here are never sent; returns their
  // tags. Both lists are sorted.
  std::vector<std::uint64_t> forget_appends(const std::vector<std::uint64_t>& tags);
  void forget_catch_up(std::uint64_t tag);
  // Returns whether the command may have been carried out.
  Outcome forget_command(std::uint64_t tag) { return local_commands_.forget(tag); }

  // The store cannot read the entry at `at`.
  void on_damage(Time now, Position at, Effects&);
  // Emits ScrubRange with the next range to check from `from` on.
  void on_scrub(Position from, Effects&);
  // Most members have another entry at `at`; `checksum` is that entry's part of a range's checksum.
  void on_odd_copy(Time now, Position at, std::uint32_t checksum, Effects&);
  // Handles the effect `Repaired`.
  void on_repaired(Time now, PositionRange, Effects&);

  // Handles the effect `Release`.
  void release(Position end);

  Time deadline() const;

  Role role() const { return role_; }
  // This directory has not joined a log yet.
  bool is_forming() const { return formation_.has_value(); }
  bool is_resting() const { return quiescence_.is_resting(); }
  bool is_disk_stalled() const { return is_disk_stalled_; }
  bool is_disk_behind() const { return is_disk_behind_; }
  bool is_state_behind() const { return is_state_behind_; }
  const StatePace& state_pace() const { return state_pace_; }
  bool was_state_slow() const { return state_pace_.longest_pause != Duration::zero(); }
  std::uint64_t chosen_data_bytes() const { return chosen_data_bytes_; }  // Cost, since the start.
  Position needed_from(Time now) const;                                   // See `Heartbeat`.
  bool is_state_lost() const { return ask_for_state_at_ != time_never; }
  bool is_fetching_snapshot() const { return download_.is_under_way() || copy_sender_; }
  const DamagedRanges& damage() const { return repair_.damage(); }
  // The newest durable snapshot here.
  const std::optional<SnapshotOffered>& snapshot() const { return snapshot_; }
  Position chosen_end() const { return chosen_end_; }
  // End of the entries that are chosen anywhere, as far as this member knows.
  Position known_chosen_end() const { return known_chosen_end_; }
  Position kept_from() const { return kept_from_; }  // Older entries are not kept.
  std::uint64_t settled_term() const { return settled_term_; }
  std::uint64_t kept_term() const { return kept_term_; }
  const Acceptor& acceptor() const { return acceptor_; }
  const Configuration& configuration() const { return configuration_; }
  Members members(Time now) const;
  bool knows_runs(NodeId member) const;  // False too while its version is not known.
  // True if this leader's quorum does not wait for the member. A witness waits for all voters.
  bool is_spare(NodeId member) const {
    return pipeline_ && !configuration_.has_witness() && pipeline_->is_spare(member);
  }
  // True if this member was removed by the configuration of `configuration().since()`.
  bool is_removed() const;
  Error removal() const;
  Leadership leadership() const;
  Metrics metrics() const;

 private:
  // Elections (core_election.cpp).
  void on(Time, NodeId, const PreVote&, Effects&);
  void on(Time, NodeId, const PreVoteResponse&, Effects&);
  void on(Time, NodeId, const Prepare&, Effects&);
  void on(Time, NodeId, const Promised&, Effects&);
  void on(Time, NodeId, const CampaignNow&, Effects&);
  void start_pre_vote(Time, Effects&);
  void drop_silent_leader(Time, Effects&);
  void on_silence(Time, Effects&);
  void start_prepare(Time, Effects&);
  void prepare(Time, Effects&);
  void send_prepare(Time, NodeId to, Effects&);
  Ballot lowest_followed() const;
  void on_prepared(Time, Effects&);
  void start_leading(Time, Effects&);
  void propose_again(const Preparation&, Effects&);
  void stop_leading(Time, std::string_view why, Effects&);
  void become_follower(Time, std::string_view why, Effects&);
  void follow(Time, NodeId leader, Ballot, Effects&);
  void note_ballot(Ballot);
  Ballot next_ballot() const;
  void postpone_election(Time);
  void check_quorum(Time, Effects&);
  void tell_leadership(Effects&);

  // Narrow links (core_transit.cpp).
  void hold_election(Time);
  void wait_for_leader(Time, Ballot, Effects&);

  // Leading (core_leading.cpp).
  void on(Time, NodeId, const Accepted&, Effects&);
  void on(Time, NodeId, const HeartbeatResponse&, Effects&);
  void on(Time, NodeId, const Forward&, Effects&);
  void on(Time, NodeId, const ReadIndex&, Effects&);
  void on_refusal(Time, Ballot promised, Effects&);
  void send_heartbeats(Time, Effects&);
  void enqueue(Proposal, Effects&);
  bool enqueue(Value, Origin);
  void propose(Effects&);
  void send_accepts(std::vector<Accept>, Effects&);
  void settle(Time, Effects&);
  void resend(Time, Effects&);
  void send_again(NodeId, Position from, Position end, Effects&);
  void ask_witnesses(Time, Effects&);
  Position end_for(NodeId peer, Time) const;

  // Damaged entries (core_repair.cpp).
  void ask_for_repair(Time, Effects&);
  void repair(const std::vector<LogEntry>& learned, Effects&);
  void consider_for_damage(Time, NodeId, const SnapshotOffered&, Effects&);
  void begin_after_damage(const SnapshotOffered&, Effects&);
  Position held_end() const;

  // Comparing stores (core_scrub.cpp).
  void on(Time, NodeId, const RangeChecksum&, Effects&);
  void on(Time, NodeId, const RangeChecksumResponse&, Effects&);

  // Reads and leases (core_reads.cpp).
  void serve_reads(Time, Effects&);
  void ask_leader(Time, Effects&);
  void reach_reads(Effects&);
  bool has_lease(Time) const;
  void give_lease_up(Time, Effects&);
  bool take_revocation(Time, const Heartbeat&, Effects&);
  void hand_over(Effects&);

  // Quiescence (core_rest.cpp).
  void on(Time, NodeId, const Resting&, Effects&);
  static bool disturbs(const Message&);
  void wake(Time);
  bool has_nothing_to_do() const;
  bool may_rest() const;
  void consider_rest(Time);
  void rest_if_all_do();
  bool rests_with(Time, NodeId leader, const Heartbeat&);
  void probe(Time, Effects&);

  // Following and learning (core_learning.cpp).
  void on(Time, NodeId, const Accept&, Effects&);
  void on(Time, NodeId, const Heartbeat&, Effects&);
  void on(Time, NodeId, const Learn&, Effects&);
  void on(Time, NodeId, const LearnResponse&, Effects&);
  void on(Time, NodeId, const ForwardResponse&, Effects&);
  void on(Time, NodeId, const ReadIndexResponse&, Effects&);
  void learn_by_ballot(Time, NodeId teller, Ballot, Position chosen_end, Effects&);
  void ask_to_learn(Time, Effects&);
  void advance(Time, Position end, Effects&);
  void send_waiting(Effects&);
  void fail_forwarded(std::string_view why, Effects&);

  // Truncation (core_base.cpp).
  void on(Time, NodeId, const SnapshotOffered&, Effects&);
  void note_truncate(const LogEntry&);
  void offer(NodeId to, Effects&);
  void offer_position(NodeId to, Effects&);
  void begin_at(Time, const SnapshotOffered&, Effects&);

  // Snapshots and the catch-up queue (core_snapshot.cpp).
  void consider(Time, NodeId, const SnapshotOffered&, Effects&);
  void on(Time, NodeId, const SnapshotChunk&, Effects&);
  void on(Time, NodeId, const SnapshotFetch&, Effects&);
  void serve_waiting(Time, Effects&);
  void offer_snapshot(NodeId to, Position end_min, Effects&);

  // Copies, and the choice of their sender (core_copy.cpp).
  void on(Time, NodeId, const CopyMessage&, Effects&);
  bool offer_copy(NodeId to, Position end_min, Effects&);
  bool may_fetch_from(Time, NodeId) const;
  NodeId choose_source(Time, NodeId usual);
  void pass_over(Time, NodeId);
  Duration source_patience() const;

  // A state that is behind (core_state.cpp).
  void ask_for_state(Time, Effects&);
  void restore_state(const SnapshotOffered&, Effects&);
  bool defers_election(Time);
  void yield_leadership(Time, Effects&);
  Position reported_end() const;
  void prefer_source(Time, NodeId);
  bool has_room_for(const Accept&) const;

  // Profiles and priorities (core_profiles.cpp).
  std::uint32_t priority_of(NodeId) const;
  bool can_lead() const;
  void take_profile(Time, NodeId, const HeartbeatResponse&);
  void follow_profiles(Time, Effects&);
  bool is_preferred(NodeId) const;
  NodeId successor_instead_of(NodeId usual) const;
  bool lets_others_go_first(Time);
  void offer_entries(Effects&);
  bool has_possible_leader(const Configuration&) const;

  // A stalled state (core_flow.cpp).
  std::uint32_t stalled_ms() const;
  bool is_as_slow_as(const CampaignNow&) const;

  // Operators' commands (core_commands.cpp).
  void on(Time, NodeId, const Command&, Effects&);
  void on(Time, NodeId, const CommandResponse&, Effects&);
  void send_commands(Effects&);
  void execute_waiting(Time, Effects&);
  void execute(Time, Origin, const CommandBody&, Effects&);
  void execute_one(Time, Origin, const ChangeMembers&, Effects&);
  void execute_one(Time, Origin, const TransferLeadership&, Effects&);
  void execute_one(Time, Origin, const TruncateLog&, Effects&);
  void refuse(Origin, Error why, Effects&);
  void answer_command(Origin, CommandResponse, Effects&);

  // The replica's record, and other logs of the same name (core_founding.cpp).
  void record_admission(FoundingId);
  void store_members(Effects&);
  bool is_of_this_log(const Sender&, const Message&, Effects&);
  bool is_acquainted(const Sender&) const;
  bool has_other_founding(const Sender&) const;
  void meet_other_log(const Sender&, const Message&, Effects&);
  bool may_be_second_log() const;
  bool has_founded_alone() const;
  void look_for_first_log(const Sender&, const Message&, Effects&);
  void stop_as_second_log(NodeId from, Effects&);
  void note_other_log(NodeId from, Effects&);
  bool is_first_refusal(const Sender&);

  // Members (core_members.cpp).
  void on_unformed(Time, Sender, const Message&, Effects&);
  void on_formed(Time, std::optional<Configuration>, FoundingId, Effects&);
  bool is_heeded(Sender, const Message&, Effects&);
  bool is_heeded_by_id(Sender, const Message&, Effects&);
  void on_introduce(Sender, Effects&);
  void on_join(Sender, const Join&, Effects&);
  void adopt(Time, Configuration, Effects&);
  void follow_configuration(Time, Effects&);
  bool can_stand() const;
  bool is_only_voter() const;
  bool is_alone() const;
  template <class F>
  std::optional<Error> problem_of(const Configuration& next, F is_heard) const;
  std::optional<Error> lack_of_snapshot(const Configuration& next) const;
  bool propose_members(const Configuration&, Origin, Effects&);
  void consider_change(Time, Effects&);
  void propose_change(const Configuration& next, Origin, Effects&);
  bool is_changing() const { return is_changing_ || asked_change_ || hand_over_; }
  void fail_as_removed(Effects&);
  void move_leadership(Time, NodeId to, std::string_view why, Effects&);
  void go_on_handing_over(Time, Effects&);
  bool is_leaving() const { return hand_over_ && !hand_over_->to; }
  void leave_the_lead(Time, Effects&);

  void finish(Effects&);  // Called after each input.
  // The leader if it is another member; none if this member leads.
  NodeId other_leader() const { return leader_ == options_.self ? NodeId{} : leader_; }
  // Stops early once the chosen entries in memory take at most `bytes_kept`.
  void let_go(Position end, Effects&,
              std::optional<std::size_t> bytes_kept =
                  std::nullopt);  // Allows memory to drop the entries before `end`.
  // A witness has no data, so it can neither make nor use snapshots.
  bool uses_snapshots() const { return options_.has_state_machine && !acceptor_.is_witness(); }
  bool is_peer(NodeId node) const { return node != options_.self && configuration_.has(node); }
  template <class F>
  void for_each_peer(F f) const {
    for (NodeId member : configuration_.ids()) {
      if (member != options_.self) f(member);
    }
  }
  // A removed member has nothing more to learn.
  bool lacks_entries() const { return known_chosen_end_ > chosen_end_ && !is_removed(); }
  Sender self() const { return {options_.self, options_.incarnation}; }

  CoreOptions options_;
  // The members that decide the positions from `chosen_end_` on. If its `since` is not chosen here
  // yet, this is a later configuration, which the members sent when they let this one join. Empty:
  // this directory has not joined a log yet.
  Configuration configuration_;
  ReplicaRecord record_;
  bool is_reconfigured_ = false;  // The configuration changed during this input.
  Random random_;
  Logger log_;
  Acceptor acceptor_;
  Position chosen_end_;
  std::uint64_t settled_term_;     // Term of the last entry before `chosen_end_` that has one.
  std::size_t settled_bytes_ = 0;  // Cost of the entries in [released_, chosen_end_).
  Position recorded_chosen_end_;   // The value on the disk, which is only a hint.
  Position kept_from_;
  std::uint64_t kept_term_;  // Term of the last entry before `kept_from_` that has one.
  // Set by a chosen truncation. It is done when `kept_from_` has reached it.
  Position forget_before_;
  std::optional<SnapshotOffered> snapshot_;  // The newest durable snapshot here.
  SnapshotDownload download_;
  CatchUpQueue catch_up_queue_;

  Role role_ = Role::follower;
  Ballot ballot_;   // This member's own ballot as candidate or leader.
  Ballot highest_;  // The highest ballot seen anywhere.
  Time election_at_{};
  Time heard_leader_at_;
  // The last whole message of the leader or candidate that this member follows, unless it was lost.
  Time addressed_at_ = Time::min();
  Time held_until_ = Time::min();  // This member refuses pre-votes, because of bytes in transit.
  ElectionBackoff backoff_{options_.election_timeout};

  // The leader that this member follows; itself when it leads.
  NodeId leader_;
  Ballot leader_ballot_;
  Position lead_at_;  // Position of the leader's first entry, once it is known to be chosen.
  Leadership told_;

  std::map<NodeId, bool> votes_;
  // Used by a candidate, and by a leader that has changed the members.
  std::optional<Preparation> preparation_;
  Time prepare_again_at_ = time_never;

  std::optional<Pipeline> pipeline_;
  std::function<void(Bytes&)> stamp_;
  std::function<std::size_t(std::size_t)> grant_;
  // A change of the members is under way until the new voters have promised.
  bool is_changing_ = false;
  struct ChosenChange {
    Origin origin;
    Position at;
  };
  std::optional<ChosenChange> chosen_change_;  // Answered when the new voters have promised.
  // A requested change of the members. It is proposed once its future voters have answered a
  // heartbeat that was sent after the request.
  struct AskedChange {
    Configuration next;
    Origin origin;
    std::uint64_t sequence = 0;
    Time until;
  };
  std::optional<AskedChange> asked_change_;
  // The leadership is being transferred; nothing new is proposed meanwhile.
  struct HandOver {
    NodeId to;  // None: this member may not lead any more, so the most advanced voter takes over.
    Origin origin;
    Time until;
    Time ask_again_at = Time::min();
  };
  std::optional<HandOver> hand_over_;
  std::uint64_t pinned_term_ = 0;
  Position own_lead_at_;
  Time heartbeat_at_ = time_never;
  Time check_at_ = time_never;  // When to check the quorum and send lost messages again.
  // When followers must be told what was chosen since the last message.
  Time tell_at_ = time_never;
  Position told_end_;  // The chosen end that followers were told.
  std::uint64_t sequence_ = 0;

  LocalAppends local_appends_;
  LocalCommands local_commands_;
  // Requests that members have sent to this member as leader.
  std::map<NodeId, RequestTable> taken_;
  std::map<NodeId, RequestTable> commands_taken_;

  // Catch-ups of this member's callers, and of members that asked this one as leader.
  OwnReads own_reads_;
  LeaderReads leader_reads_;
  Lease lease_;
  LeaseGrant lease_grant_;
  bool wants_lease_ = false;
  bool is_disk_stalled_ = false;
  bool is_disk_behind_ = false;  // A leader proposes nothing while this is set.
  Repair repair_;
  // The highest promise at the start. Everything that the disk may have lost was accepted at this
  // ballot or below. So was everything that this member did as a leader and does not remember.
  Ballot promised_at_start_;

  std::optional<Formation> formation_;             // Set until this directory has joined a log.
  std::optional<SnapshotOffered> early_snapshot_;  // Is installed when it has joined.
  bool wants_to_lead_ = false;
  std::set<Sender> refused_;    // Senders that a warning was logged about.
  bool is_superseded_ = false;  // Another log of this cluster was founded.

  Quiescence quiescence_;
  ProfileTable profiles_{self(), options_.profile};
  Successors successors_{options_.election_timeout};
  bool is_ready_ = true;
  Time resign_at_ = time_never;  // Set when the priority becomes 0.
  Ballot waited_after_;          // See `lets_others_go_first`.

  StatePace state_pace_;
  std::uint64_t chosen_data_bytes_ = 0;
  Position needed_from_;  // A leader assumes it for members that have not reported in its term.
  bool is_state_behind_ = false;
  Time yield_at_ = time_never;  // Set if its state is stalled, or was behind at its election.
  Time ask_for_state_at_ = time_never;
  std::uint64_t state_requests_ = 0;

  // --- Learning.
  NodeId source_;  // Sent a snapshot, and is asked for entries until `source_until_`.
  Time source_until_ = Time::min();
  NodeId copy_sender_;    // Set while the driver fetches a copy.
  NodeId failed_sender_;  // The last transfer from it failed.
  Time fetch_at_ = Time::min();
  // The latest request for entries, and since when it has been repeated in vain.
  struct AskedEntries {
    NodeId member;
    Position from;
    Time since;
    int gone_snapshots = 0;
  } asked_;
  NodeId teller_;
  Position known_chosen_end_;              // Some member has everything before it.
  std::pair<Ballot, Position> last_told_;  // The highest end that the leader of a ballot has told.
  Time learn_again_at_ = Time::min();
  Position released_;

  struct Counters {
    std::uint64_t elections = 0, terms_led = 0, appends = 0, chosen = 0, learned = 0, resent = 0,
                  refused = 0, step_downs = 0, disk_stalls = 0;
  } counters_;
};

}  // namespace cluster::replog
