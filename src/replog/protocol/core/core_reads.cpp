// Linearizable reads, by read-index or by the leader's lease, and how a leader gives up its role.
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::on_catch_up(Time now, std::uint64_t tag, Effects& effects) {
  wake(now);
  if (role_ == Role::leader && lead_at_) {
    leader_reads_.ask(options_.self, tag);
    serve_reads(now, effects);
  } else {
    own_reads_.add(tag);
    ask_leader(now, effects);
  }
  finish(effects);
}

void Core::forget_catch_up(std::uint64_t tag) {
  own_reads_.forget(tag);
  leader_reads_.forget(options_.self, tag);
}

void Core::ask_leader(Time now, Effects& effects) {
  if (!leader_ || leader_ == options_.self) return;
  if (auto tag = own_reads_.next_request(now, options_.heartbeat_interval * 4)) {
    effects.now.push_back(Send{leader_, ReadIndex{*tag}});
  }
}

// A reader must have everything that is chosen now, provided that nobody else leads. A quorum
// confirms that after the request, or has granted a lease before. Only a leader whose own first
// entry is chosen knows everything that was chosen before it.
void Core::on(Time now, NodeId from, const ReadIndex& request, Effects& effects) {
  if (role_ != Role::leader || !lead_at_) {
    effects.now.push_back(Send{from, ReadIndexResponse{.tag = request.tag}});
    return;
  }
  leader_reads_.ask(from, request.tag);
  serve_reads(now, effects);
}

void Core::serve_reads(Time now, Effects& effects) {
  if (!pipeline_ || !lead_at_) return;
  // The new voters have not confirmed anything about entries chosen before them.
  // `follow_configuration` asks again for all waiting readers, with the present end.
  if (is_reconfigured_) return;
  auto respond = [&](const LeaderReads::Request& read) {
    if (read.member == options_.self) {
      effects.now.push_back(CaughtUp{read.tag, read.end});
    } else {
      effects.now.push_back(Send{read.member, ReadIndexResponse{read.tag, true, read.end}});
    }
  };
  for (;;) {
    for (const auto& read : leader_reads_.answered(pipeline_->sequence_by_quorum(sequence_))) {
      respond(read);
    }
    if (!leader_reads_.wants_round()) return;
    if (has_lease(now)) {
      for (const auto& read : leader_reads_.take_gathered(chosen_end_)) respond(read);
      return;
    }
    send_heartbeats(now, effects);
  }
}

void Core::on(Time now, NodeId from, const ReadIndexResponse& response, Effects& effects) {
  if (from == options_.self || !own_reads_.is_asked(response.tag)) return;
  if (!response.granted) return own_reads_.ask_again_at(now + options_.heartbeat_interval);
  own_reads_.answered(response.tag, response.end);
  reach_reads(effects);
  ask_leader(now, effects);  // More readers may have come meanwhile.
}

void Core::reach_reads(Effects& effects) {
  for (const auto& [end, tag] : own_reads_.reached(chosen_end_)) {
    effects.now.push_back(CaughtUp{tag, end});
  }
}

bool Core::has_lease(Time now) const {
  return wants_lease_ && lease_.is_held(now, options_.self, configuration_);
}

// Releases the voters that granted the lease, so that nobody has to wait until it expires.
void Core::give_lease_up(Time now, Effects& effects) {
  if (!wants_lease_) return;
  wants_lease_ = false;
  lease_.give_up();
  send_heartbeats(now, effects);
}

// A leader that stops asking for a lease is about to leave. Returns true if a lease was revoked.
bool Core::take_revocation(Time now, const Heartbeat& beat, Effects& effects) {
  if (beat.wants_lease || !lease_grant_.revoke(beat.ballot, beat.sequence)) return false;
  backoff_.on_leader_gone();
  heard_leader_at_ = now - options_.election_timeout;
  if (role_ == Role::candidate && !preparation_->is_whole(options_.self)) {
    send_prepare(now, options_.self, effects);
  }
  return true;
}

// The most advanced voter can be elected at once, because it has the least to fetch.
void Core::hand_over(Effects& effects) {
  NodeId next = successor_instead_of(pipeline_->furthest_voter());
  if (next) effects.now.push_back(Send{next, CampaignNow{ballot_, true}});
}

void Core::on_disk_stall(Time now, bool is_stalled, Effects& effects) {
  if (is_stalled == is_disk_stalled_) return;
  wake(now);
  is_disk_stalled_ = is_stalled;
  if (is_stalled) {
    log_.error("disk stalls", "remedy", "none needed if it goes on; else look at the disk");
    counters_.disk_stalls += 1;
  } else {
    log_.info("disk goes on");
    postpone_election(now);
  }
  if (is_stalled && role_ == Role::leader && !is_only_voter()) {
    give_lease_up(now, effects);
    hand_over(effects);
    stop_leading(now, "its disk finishes no sync", effects);
  } else if (is_stalled && role_ == Role::candidate) {
    become_follower(now, "its disk finishes no sync", effects);
  }
  finish(effects);
}

void Core::on_disk_failure(Time now, Effects& effects) {
  if (role_ != Role::leader) return;
  wake(now);
  give_lease_up(now, effects);
  hand_over(effects);
  stop_leading(now, "its disk or its state failed", effects);
}

}  // namespace cluster::replog
