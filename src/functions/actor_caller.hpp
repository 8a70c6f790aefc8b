// Sends this copy's calls to actors: one batch at a time for each actor, and the same batch again
// until it is answered.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "functions/future_state.hpp"
#include "functions/submission.hpp"

namespace cluster::functions {

inline constexpr const char* actor_handler = "cluster.actors";
// A batch is repeated only for this long, so an actor need not remember its callers for ever.
inline constexpr Duration batch_repetition_time = std::chrono::minutes(10);

class ActorCaller {
 public:
  using Name = std::pair<std::string, std::string>;  // The type comes first.

  explicit ActorCaller(Parts& parts) : parts_(parts) {}

  void add_type(const std::string& type, WorkKind, WorkSpec);
  // A call takes its place in the order before its arguments are ready.
  void reserve(const Name&, const FutureRef&);
  void fill(const Name&, Completer, Batch::Entry);
  void send();
  void on_rows();

 private:
  struct Queued {
    FutureRef state;
    Completer future{};  // None until the call is ready.
    Batch::Entry entry{};
  };
  struct Line {
    std::map<std::uint64_t, Queued> calls;  // The first `in_flight` ones are the batch.
    std::map<CallNumber, std::uint64_t> places;
    std::size_t in_flight = 0;
    Bytes batch;
    Time sent_at;
    int losses = 0;
    Loop::Timer watch{};
    std::stop_source stop{std::nostopstate};
    std::string obstacle{};  // Says why the call was stopped.
  };

  void send_batch(const Name&, Line&);
  void call(const Name&, Duration timeout);
  void watch(const Name&);
  bool repeats(Line&, const Error& why) const;
  void on_response(const Name&, const Result<Bytes>&);

  Parts& parts_;
  std::map<std::string, LateKind> kinds_;
  std::map<Name, Line> lines_;
  std::set<Name> changed_;
  std::map<Name, std::uint64_t> tokens_;  // Of the unsaved actors that have answered.
  std::uint64_t reserved_ = 0;
};

}  // namespace cluster::functions
