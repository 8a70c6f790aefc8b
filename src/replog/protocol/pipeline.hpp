// A leader's phase 2: assigns positions to values, keeps many of them in flight, and finds what a
// quorum holds.
//
// Members may accept with gaps and answer out of order. A position counts as chosen once a quorum
// holds everything up to it, so the chosen positions are always a prefix.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/interval_set.hpp"
#include "base/ring.hpp"
#include "replog/protocol/configuration.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

// Identifies who asked for an entry. Without a member, the entry is the log's own.
struct Origin {
  NodeId member;
  std::uint64_t tag = 0;
  bool is_command = false;  // The answer is a CommandResponse.
  bool is_writers = false;  // True if the entry belongs to the writer of this term.
};

struct PipelineLimits {
  std::size_t flight_bytes_max = 16u << 20;
  std::size_t flight_entries_max = 64 * 1024;
  std::size_t accept_bytes_max = 256u << 10;  // Limit of one Accept; a single value may be larger.
  std::size_t queue_bytes_max = 128u << 20;
};

class Pipeline {
 public:
  Pipeline(NodeId self, const Configuration&, Ballot, Position first, PipelineLimits, Time now);

  Ballot ballot() const { return ballot_; }
  // Values that were not sent yet (queued), and values that were sent and are not settled (in
  // flight).
  std::size_t queued_entries() const { return queue_.size(); }
  std::size_t queued_bytes() const { return queue_bytes_; }
  std::size_t flight_entries() const { return distance(settled_, next_); }
  std::size_t flight_bytes() const { return flight_bytes_; }
  Position next() const { return next_; }

  // Returns false if the queue is full.
  bool enqueue(Value value, Origin origin);
  // Removes a member's appends from the queue if they were not sent yet, and returns their tags.
  // Both lists are sorted.
  std::vector<std::uint64_t> withdraw(NodeId member, const std::vector<std::uint64_t>& tags);
  // Returns the values that may be sent now, as Accepts with positions. Returns nothing while the
  // pipeline is held. A change of the members holds it, because it decides who must accept what
  // follows. `flight_bytes_max` lowers the limit of that name.
  std::vector<Accept> take(Position chosen_end, std::size_t flight_bytes_max = SIZE_MAX);
  // Does the same for the log's own values. They go before all queued ones, even if the pipeline is
  // held, and ignore the limits.
  std::vector<Accept> propose(std::vector<Value> values, Position chosen_end);
  void hold() { is_held_ = true; }
  void go_on() { is_held_ = false; }

  // The configuration has changed: new members count from now on.
  void follow_configuration(Time now);
  // Everything before `end` was chosen elsewhere. Nothing may be in flight.
  void skip_to(Position end);

  // A member holds [first, end) durably at this leader's ballot.
  void accepted(NodeId member, Position first, Position end, Time now);
  void heard(NodeId member, std::uint64_t sequence, Position chosen_end, Time now);

  // These members were silent because the log was resting, which does not count against them.
  void excuse(const std::set<NodeId>& members, Time now);

  Time heard_at(NodeId member) const;  // The beginning of time if it was never heard.
  // The latest that the member reported; none if it has not.
  Position chosen_end_of(NodeId member) const;
  Position previous_end_of(NodeId member) const;  // The lower one that it reported before.
  // The latest heartbeat that the member has answered.
  std::uint64_t sequence_of(NodeId member) const;
  // Returns whether the member holds everything that was proposed and is not settled.
  bool has_all(NodeId member) const;
  // Returns whether a quorum without the member has chosen the latest values.
  bool is_spare(NodeId member) const;

  // Returns the end of the positions that witnesses may be asked for: those that every voter that
  // keeps up holds. So only voters that fell silent can lack the payload of an entry that a witness
  // holds; see docs/PROTOCOL.md.
  Position witness_end(Time now, Duration timeout, Duration patience) const;
  // Returns the first position to ask the witness for, if it was not asked for everything before
  // `end` yet.
  std::optional<Position> ask_witness(NodeId witness, Position end);

  // Returns the end of the positions that a quorum holds, from `chosen_end` on.
  Position agreed_end(Position chosen_end) const;
  // A value that was sent, and its positions. Only a run has several.
  struct Flight {
    Origin origin;
    PositionRange positions;
    std::size_t cost = 0;
  };
  // Positions before `end` are chosen. Returns the values that are now chosen whole, in order, and
  // makes room for the next ones.
  std::vector<Flight> settle(Position end);
  Position settled() const { return settled_; }

  // Everything that is not settled, in order: first what is in flight, then (`unsent`) what was
  // never sent.
  struct Leftovers {
    std::vector<Origin> in_flight;
    std::vector<std::pair<Value, Origin>> unsent;
  };
  Leftovers drain();

  // Returns from where to send to a member again that has made no progress for `patience`, and
  // records the sending.
  std::optional<Position> resend_from(NodeId member, Position chosen_end, Time now,
                                      Duration patience);

  // The member was sent everything before `end` again.
  void sent_again(NodeId member, Position end);
  // Returns where to continue, once the member holds what it was last sent again and lacks more.
  std::optional<Position> more_from(NodeId member, Position chosen_end);

  // Returns the other voter that can lead and holds most at this ballot; none if there is none.
  NodeId furthest_voter() const;

  // Returns the latest time by which a quorum was heard from. This member counts as heard now.
  Time heard_by_quorum(Time now) const;
  // Returns the latest heartbeat that a quorum has answered. This member answers all.
  std::uint64_t sequence_by_quorum(std::uint64_t own) const;

 private:
  struct Progress {
    IntervalSet held;
    Position end;     // End of what it holds without gaps, when last checked.
    Time moved_at{};  // When `end` last grew, or the last repeated sending.
    Time heard_at{};
    std::uint64_t sequence = 0;
    Position chosen_end;
    Position previous_end;
    Time kept_up_at{};  // When it last held everything, or made progress.
    bool has_answered = false;
    bool is_spare = false;
    Position asked_end;       // Only for a witness: the end of what it was asked for.
    Position sent_again_end;  // None: nothing was sent again, or the member has it.
  };

  using Queue = Ring<std::pair<Value, Origin>>;

  Position flights_end() const;
  void add_flight(const Value&, const Origin&);
  // Gives positions to the first `count` values of the queue, and removes them.
  std::vector<Accept> make_accepts(Queue&, std::size_t count, Position chosen_end);
  ValueGroup take_group(Queue&, std::size_t& count) const;

  void note_progress(Progress&, Position before, Time now) const;

  NodeId self_;
  const Configuration& configuration_;
  Ballot ballot_;
  PipelineLimits limits_;
  Position settled_;
  Position next_;
  Ring<Flight> flights_;  // They cover the positions [settled_, next_).
  std::size_t flight_bytes_ = 0;
  Queue queue_;
  std::size_t queue_bytes_ = 0;
  bool is_held_ = true;  // Held until the values that earlier leaders left are proposed again.
  std::map<NodeId, Progress> progress_;
  Time started_at_;
};

}  // namespace cluster::replog
