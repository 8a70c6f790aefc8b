// The pieces of one kind that this copy runs, as a pure core. It follows the table, handles the
// program's responses, and returns the actions for the program and the report for the other copies.
//
// A piece runs here with only one token at a time: a newer one waits until the previous one has
// stopped.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/types.hpp"
#include "registry/work/view.hpp"

namespace cluster::work {

class Holder {
 public:
  struct Action {
    enum class Kind : std::uint8_t { start, stop, ask };  // `ask` requests a health check.

    Kind kind = Kind::start;
    std::uint32_t piece = 0;
    Revision token;
    StopReason reason = StopReason::moved;  // `stop` only.
    std::string former;                     // `start` only.

    friend bool operator==(const Action&, const Action&) = default;
  };
  using Actions = std::vector<Action>;

  explicit Holder(bool asks_health) : asks_health_(asks_health) {}

  // Must be called after the table or the members have changed, or a piece has ended here. `self`
  // is this copy's lease; 0: it must not run anything.
  void follow(Time now, const View&, const KindView&, LeaseId self, Actions&);
  // Stops all pieces. For `lost`, those that were already told to stop are told again.
  void stop_all(StopReason, Actions&);
  void on_time(Time now, const WorkSpec&, Actions&);
  Time deadline() const;

  // The program's responses. Those with an unknown token are too late and are ignored.
  void on_ready(Time now, const WorkSpec&, std::uint32_t piece, Revision token);
  void on_healthy(Time now, const WorkSpec&, std::uint32_t piece, Revision token);
  void on_stopped(std::uint32_t piece, Revision token);
  void on_failed(std::uint32_t piece, Revision token, std::string why);

  bool has(LeaseId member) const;  // True if a piece runs here that was assigned to this member.
  std::size_t size() const { return held_.size(); }

  Report report(LeaseId self) const;
  // Returns true if `known`, the report that the others have, contains everything that they wait
  // for.
  bool is_told(const Report& known, LeaseId self) const;

 private:
  enum class Phase : std::uint8_t { starting, ready, stopping };
  struct Held {
    Revision token;
    LeaseId member;  // The lease under which this copy got the piece.
    Phase phase = Phase::starting;
    Time due = time_never;  // When the next response or health check is due.
    bool is_asked = false;  // Waiting for the response to a health check.
    std::string problem;    // Why it is being stopped, if that counts as a failure.
  };
  struct Failed {
    Revision token;
    LeaseId member;
    std::string why;
  };

  Held* find(std::uint32_t piece, Revision token);
  void stop(std::uint32_t piece, Held&, StopReason, Actions&);
  void fail(std::uint32_t piece, const Held&, std::string why);

  const bool asks_health_;
  std::map<std::uint32_t, Held> held_;
  // Kept until the table no longer assigns that token to this copy.
  std::map<std::uint32_t, Failed> failed_;
  Revision seen_;       // Revision of the last table that was followed.
  Revision must_tell_;  // Others wait for a report that is based on a table newer than this.
};

}  // namespace cluster::work
