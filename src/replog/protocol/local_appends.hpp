// Appends of this member's callers while another member leads: those that wait for a leader, and
// those that were sent to a leader and not answered yet. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <vector>

#include "replog/protocol/core/effects.hpp"

namespace cluster::replog {

// An append by a caller of this member.
struct Proposal {
  std::uint64_t tag = 0;  // Grows with each append; identifies it in Appended and AppendFailed.
  Bytes data;
  std::uint64_t term = 0;  // Append only under this term; 0: under any leader.
  Kind kind = Kind::data;
};

class LocalAppends {
 public:
  // An append without an answer is sent again after `retry_after`; a large one later.
  explicit LocalAppends(Duration retry_after) : retry_after_(retry_after) {}

  void add(Proposal proposal) { waiting_.push_back(std::move(proposal)); }
  // Returns and removes the appends that were not sent to a leader, because this member leads now
  // and proposes them itself.
  std::deque<Proposal> take_waiting() { return std::exchange(waiting_, {}); }

  // Sends all waiting appends to the leader of `ballot`, which was heard from at `heard_at`.
  void send(NodeId leader, Ballot ballot, Time heard_at, Effects&);
  // Sends unanswered appends again, a part of them at a time, because they or their answers may be
  // lost. The leader recognizes by their tags those that it has, and it is the only one of its
  // ballot.
  void send_again(Time now, NodeId leader, Ballot ballot, Effects&);
  Time deadline() const { return sent_.empty() ? time_never : send_again_at_; }

  // Returns true if `from` answered that it does not lead any more. The appends then wait for the
  // next leader.
  bool on(NodeId from, const ForwardResponse&, Effects&);

  // Fails the appends that were sent: the leader may have carried them out.
  void fail_sent(std::string_view why, Effects&);
  void fail_waiting(const Error&, Effects&);
  // Fails the waiting runs. Their proposers then send the commands in a form that the leader knows.
  void fail_runs(Effects&);

  // The callers gave up on `tags`, which are sorted. Adds the tags that were not sent to a leader
  // to `never_sent`.
  void forget(const std::vector<std::uint64_t>& tags, std::vector<std::uint64_t>& never_sent);

  bool is_idle() const { return waiting_.empty() && sent_.empty(); }
  std::size_t waiting_count() const { return waiting_.size(); }
  std::size_t sent_count() const { return sent_.size(); }
  std::uint64_t sent_total() const { return sent_total_; }

 private:
  struct Sent {
    Ballot ballot;
    Proposal proposal;
    Time sent_at;  // The time of sending, or a little earlier.
  };

  const Duration retry_after_;
  std::deque<Proposal> waiting_;
  std::map<std::uint64_t, Sent> sent_;
  Time send_again_at_ = time_never;
  std::uint64_t next_tag_ = 0;  // Where `send_again` continues.
  std::uint64_t sent_total_ = 0;
};

}  // namespace cluster::replog
