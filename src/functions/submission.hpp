// The first stage of every call: it gets room and a future, and waits for its arguments.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "cluster/work.hpp"
#include "functions/future_state.hpp"

namespace cluster::functions {

struct Submission {
  // A call that is stored, or goes to an actor, takes the bytes of all arguments along. It does not
  // end with the function that has submitted it.
  bool is_detached = false;
  std::size_t size_max = inline_arguments_size_max;
  Duration timeout{};
  std::uint64_t subject = 0;
  bool has_key = false;
  // It is called in the loop, in the order of the submissions. It may be empty.
  std::move_only_function<void(Parts&, const FutureRef&)> on_begun{};
  // It is called in the loop, unless an argument has failed.
  std::move_only_function<void(Parts&, Completer, std::vector<Input>)> on_ready{};
};

// Any thread may call these.
FutureRef submit(const ScopeRef&, Arguments, Submission);
FutureRef put(Engine&, Result<Payload>);
// These store a value if it is large.
Result<Payload> payload_of(Engine&, Bytes);
Result<Payload> payload_of(Engine&, std::span<const ByteView> parts);

// Declares the pieces of a kind when it is first used. Sticky pieces are then spread over the
// copies that have joined so far, and a program that never uses the kind has none to hand over.
class LateKind {
 public:
  LateKind(WorkKind kind, WorkSpec spec) : kind_(std::move(kind)), spec_(std::move(spec)) {}

  static WorkSpec undeclared(WorkSpec spec) { return spec.count = 0, spec; }
  const WorkKind* operator->() const { return &kind_; }
  void declare(Parts&);  // Call it again when the rows have changed.

 private:
  WorkKind kind_;
  WorkSpec spec_;
  bool is_declaring_ = false;
};

}  // namespace cluster::functions
