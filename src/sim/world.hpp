// The simulated world: one virtual clock, one queue of events, one seed. Everything that happens in
// a simulation is an event here, so the same seed gives the same history, instruction for
// instruction.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster::sim {

// Decides whether an event still happens. It must outlive the world's events.
class Gate {
 public:
  virtual ~Gate() = default;
  // Runs the event, postpones it, or drops it.
  virtual void pass(Callback) = 0;
};

class World {
 public:
  explicit World(std::uint64_t seed) : random_(seed) {}
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  Time now() const { return now_; }
  Random& random() { return random_; }

  // Runs the callback at `at`, or now if that is past. Events with the same time run in the order
  // in which they were added. With a `gate`, the callback is passed to it instead.
  void at(Time at, Callback callback, Gate* gate = nullptr) {
    if (free_.empty()) {
      free_.push_back(static_cast<std::uint32_t>(events_.size()));
      events_.emplace_back();
    }
    const std::uint32_t place = free_.back();
    free_.pop_back();
    events_[place] = {std::move(callback), gate};
    turns_.push_back({std::max(at, now_), next_++, place});
    std::push_heap(turns_.begin(), turns_.end(), is_later);
  }
  void after(Duration wait, Callback callback) { at(now_ + wait, std::move(callback)); }

  // Runs the next event. Returns false if there is none before `until`; the clock is then at
  // `until`.
  bool step(Time until) {
    if (turns_.empty() || turns_.front().at > until) {
      now_ = std::max(now_, until);
      return false;
    }
    std::pop_heap(turns_.begin(), turns_.end(), is_later);
    const Turn turn = turns_.back();
    turns_.pop_back();
    Event event = std::move(events_[turn.place]);
    free_.push_back(turn.place);
    now_ = turn.at;
    steps_ += 1;
    if (event.gate == nullptr) {
      event.callback();
    } else {
      event.gate->pass(std::move(event.callback));
    }
    return true;
  }

  // Drops all pending events now, because they own objects and refer to others.
  void end() {
    while (!events_.empty()) {
      turns_.clear();
      free_.clear();
      std::vector<Event>().swap(events_);
    }
  }

  std::uint64_t steps() const { return steps_; }

 private:
  struct Event {
    Callback callback;
    Gate* gate = nullptr;
  };
  // The heap moves only these.
  struct Turn {
    Time at;
    std::uint64_t number;
    std::uint32_t place;  // The event's index in `events_`.
  };
  // It is an object, because the heap's functions would call a function through a pointer.
  static constexpr auto is_later = [](const Turn& a, const Turn& b) {
    return a.at != b.at ? a.at > b.at : a.number > b.number;
  };

  Time now_{std::chrono::seconds(1)};
  Random random_;
  std::vector<Turn> turns_;  // A heap.
  std::vector<Event> events_;
  std::vector<std::uint32_t> free_;  // Places in `events_`.
  std::uint64_t next_ = 0;
  std::uint64_t steps_ = 0;
};

inline std::uint64_t one_of(Random& random, std::initializer_list<std::uint64_t> choices) {
  return choices.begin()[random.below(choices.size())];
}

// Returns a random duration in [least, most].
inline Duration between(Random& random, Duration least, Duration most) {
  auto span = static_cast<std::uint64_t>((most - least).count()) + 1;
  return least + Duration(random.below(span));
}

}  // namespace cluster::sim
