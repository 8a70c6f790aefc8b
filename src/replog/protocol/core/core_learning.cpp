// The follower's part: accepts entries, learns what is chosen, and passes its callers' requests to
// the leader.
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// An Accept further than this beyond our last entry does not come from a leader of this log.
constexpr std::uint64_t accept_distance_max = 1u << 18;

}  // namespace

void Core::on(Time now, NodeId from, const Accept& accept, Effects& effects) {
  if (from == options_.self || accept.ballot.member != from || accept.values.empty()) return;
  if (accept.first > acceptor_.end().plus(accept_distance_max)) return;
  note_ballot(accept.ballot);
  if (accept.ballot >= lowest_followed()) {
    follow(now, from, accept.ballot, effects);
  } else {
    counters_.refused += 1;
  }
  if (!has_room_for(accept)) return;
  acceptor_.on(from, accept, chosen_end_, effects);
  if (accept.ballot == acceptor_.promised()) {
    Position end = accept.first.plus(accept.values.size());
    repair_.on_replaced(acceptor_.window(), accept.first, end, chosen_end_);
  }
  learn_by_ballot(now, from, accept.ballot, accept.chosen_end, effects);
}

void Core::on(Time now, NodeId from, const Heartbeat& beat, Effects& effects) {
  if (from == options_.self || beat.ballot.member != from) return;
  note_ballot(beat.ballot);
  if (take_revocation(now, beat, effects)) return;
  Ballot lowest = lowest_followed();
  bool granted = beat.ballot >= lowest;
  bool grants_lease = granted && beat.wants_lease && options_.lease_reads;
  if (grants_lease) lease_grant_.grant(beat.ballot, beat.sequence, now);
  if (granted) {
    follow(now, from, beat.ballot, effects);
    profiles_.on_heartbeat(beat);
    if (beat.needed_from) needed_from_ = beat.needed_from;
    // Everything that the disk may have lost was accepted at `promised_at_start_` or below.
    if (beat.lead_at && beat.ballot > promised_at_start_) {
      repair_.on_void(std::max(beat.lead_at, chosen_end_), beat.lead_at);
    }
    if (beat.lead_at && lead_at_ != beat.lead_at) {  // An older heartbeat does not reset it.
      lead_at_ = beat.lead_at;
      tell_leadership(effects);
    }
  } else {
    counters_.refused += 1;
  }
  learn_by_ballot(now, from, beat.ballot, beat.chosen_end, effects);
  bool rests = granted && options_.may_rest && rests_with(now, from, beat);
  // A learner is promoted on this answer, so its membership must be on its disk by then.
  std::vector<Action>& when = configuration_.has_voter(options_.self) ? effects.now : effects.then;
  when.push_back(Send{from, HeartbeatResponse{.ballot = beat.ballot,
                                              .granted = granted,
                                              .promised = lowest,
                                              .sequence = beat.sequence,
                                              .chosen_end = reported_end(),
                                              .grants_lease = grants_lease,
                                              .rests = rests,
                                              .profiles_digest = profiles_.digest(),
                                              .profiles = profiles_.answer_to(beat),
                                              .can_lead = can_lead()}});
}

// Entries that were accepted at a ballot are what its leader proposed. So if that leader says that
// a position is chosen, an entry held at its ballot is the chosen one. Any other entry must be
// fetched.
void Core::learn_by_ballot(Time now, NodeId teller, Ballot ballot, Position chosen_end,
                           Effects& effects) {
  // An Accept that was overtaken may close the gap before an end that is already known.
  last_told_ = std::max(last_told_, {ballot, chosen_end});
  const Position told_end = last_told_.first == ballot ? last_told_.second : chosen_end;
  Position end = chosen_end_;
  while (end < told_end) {
    const EntryGroup* held = acceptor_.window().group_at(end);
    if (held == nullptr || held->ballot != ballot) break;
    end = std::min(held->end(), told_end);
  }
  advance(now, end, effects);
  if (chosen_end > known_chosen_end_) known_chosen_end_ = chosen_end;
  if (chosen_end_ < chosen_end) {
    teller_ = teller;
    if (now >= learn_again_at_) ask_to_learn(now, effects);
  }
}

void Core::ask_to_learn(Time now, Effects& effects) {
  learn_again_at_ = now + options_.heartbeat_interval * 4;
  // Prefer the leader, because the member that reported the entries may be gone.
  NodeId to = leader_ && leader_ != options_.self ? leader_ : teller_;
  if (source_ && now < source_until_) to = source_;
  if (options_.has_durable_state && download_.is_whole()) return;
  if (copy_sender_) return;
  to = choose_source(now, to);
  // While the disk is behind, the answer would be dropped.
  if (!to || to == options_.self || is_disk_behind_) return;
  effects.now.push_back(Send{to, Learn{chosen_end_}});
}

void Core::on(Time now, NodeId from, const Learn& request, Effects& effects) {
  if (from == options_.self || !request.from || request.from >= chosen_end_) return;
  // A witness has no data to send.
  if (acceptor_.is_witness()) return;
  if (request.from < kept_from_) return offer(from, effects);
  if (!catch_up_queue_.admit(now, from, request)) return;
  Position end = request.end ? std::min(request.end, chosen_end_) : chosen_end_;
  // The other member must ask elsewhere for entries that are damaged here.
  end = damage().first_in(request.from, end);
  if (end <= request.from) return;
  LearnResponse response{.entries = {}, .chosen_end = chosen_end_};
  const EntryCache& window = acceptor_.window();
  if (request.from < window.first()) {
    catch_up_queue_.charge(options_.answer_bytes_max);
    effects.now.push_back(
        SendStored{from, std::move(response), request.from, std::min(window.first(), end)});
    return;
  }
  Position next;
  response.entries = window.range(request.from, end, options_.answer_bytes_max, next);
  for (const LogEntry& entry : response.entries) catch_up_queue_.charge(entry.value.cost());
  effects.now.push_back(Send{from, std::move(response)});
}

void Core::on(Time now, NodeId from, const LearnResponse& response, Effects& effects) {
  if (from == options_.self) return;
  repair(response.entries, effects);
  Position end = chosen_end_;
  for (const LogEntry& entry : response.entries) {
    if (entry.position < end) continue;
    if (entry.position > end) break;
    // The sender was a witness and does not know that it no longer is one.
    if (entry.value.is_payload_omitted && !acceptor_.is_witness()) break;
    note_ballot(entry.ballot);
    // A newer leader may have got another value chosen where we proposed one, or a value where we
    // proposed none yet.
    bool is_newer =
        role_ == Role::leader && (entry.ballot > ballot_ || entry.position >= pipeline_->next());
    if (is_newer) stop_leading(now, "a newer leader has chosen entries", effects);
    if (!acceptor_.keep_chosen(entry, effects)) {
      log_.error("told something else as chosen", "by", from, "position", entry.position);
      break;
    }
    counters_.learned += 1;
    repair_.on_replaced(acceptor_.window(), entry.position, entry.position.next(), chosen_end_);
    end = end.next();
  }
  bool has_moved = end > chosen_end_;
  if (from == source_ && has_moved) {
    prefer_source(now, from);
    if (end >= response.chosen_end) source_ = NodeId{};
  }
  advance(now, end, effects);
  // The member that told of these entries first may be gone. A witness cannot teach them.
  const bool can_teach = response.chosen_end > chosen_end_ && !configuration_.is_witness(from);
  if (can_teach || response.chosen_end > known_chosen_end_) teller_ = from;
  known_chosen_end_ = std::max(known_chosen_end_, response.chosen_end);
  if (has_moved && chosen_end_ < known_chosen_end_) ask_to_learn(now, effects);
}

void Core::advance(Time now, Position end, Effects& effects) {
  if (end <= chosen_end_) return;
  counters_.chosen += distance(chosen_end_, end);
  const EntryCache& window = acceptor_.window();
  settled_term_ = std::max(settled_term_, last_term(window, chosen_end_, end));
  Position members_at;
  window.scan(chosen_end_, end, [&](const EntryGroup& group) {
    settled_bytes_ += group.values.cost();
    chosen_data_bytes_ += group.values.cost();
    if (group.values.run() != nullptr) return true;
    for (Position at = group.first; at < group.end(); at = at.next()) {
      const ValueView& value = group.view(at);
      if (!is_data(value.kind)) chosen_data_bytes_ -= value.cost();
      if (value.kind == Kind::truncate) note_truncate(group.entry(at));
      if (value.kind == Kind::config && at > configuration_.since()) members_at = at;
    }
    return true;
  });
  chosen_end_ = end;
  if (members_at) {
    const auto members = window.find(members_at);
    auto next = decode_configuration(members->value.data.view(), members->position);
    CLUSTER_CHECK(next, "the codec lets no unreadable configuration pass", members->position);
    adopt(now, *std::move(next), effects);
  }
  known_chosen_end_ = std::max(known_chosen_end_, end);
  effects.now.push_back(Chosen{end});
  reach_reads(effects);
}

void Core::send_waiting(Effects& effects) {
  if (!other_leader()) return;
  if (!knows_runs(leader_)) local_appends_.fail_runs(effects);
  local_appends_.send(leader_, leader_ballot_, heard_leader_at_, effects);
}

void Core::on(Time, NodeId from, const ForwardResponse& response, Effects& effects) {
  bool needs_next_leader = local_appends_.on(from, response, effects);
  if (needs_next_leader && leader_ == from) leader_ = NodeId{};
  if (!leader_) tell_leadership(effects);
}

void Core::fail_forwarded(std::string_view why, Effects& effects) {
  local_appends_.fail_sent(why, effects);
  local_commands_.fail_sent(why, effects);
}

}  // namespace cluster::replog
