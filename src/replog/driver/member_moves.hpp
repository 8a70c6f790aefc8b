// The two changes of the members that move a replica to another host. Both are idempotent, so they
// are retried across changes of leader until their deadline. Node thread only.
#pragma once

#include <memory>
#include <vector>

#include "replog/driver/command_calls.hpp"

namespace cluster::replog {

class Driver;

class MemberMoves {
 public:
  MemberMoves(Driver& driver, CoreRunner& runner, CommandCalls& commands)
      : driver_(driver), runner_(runner), commands_(commands) {}

  void add(AddMember, Promise<JoinToken>, const CallOptions&);  // The newcomer must name its host.
  void replace(NodeId from, NodeId to, Promise<Members>, const CallOptions&);

 private:
  struct Addition;
  struct Replacement;

  void attempt(Addition);
  void attempt(Replacement);
  void change(Replacement);
  template <class Call>
  void retry(Call, Error why);
  // Returns a promise that calls `next(result)` outside of the core's present step.
  template <class T, class F>
  Promise<T> continue_with(F next);
  CallOptions remaining(const runtime::CallTerms&) const;

  Driver& driver_;
  CoreRunner& runner_;
  CommandCalls& commands_;
  std::vector<Callback> retries_;
  std::unique_ptr<runtime::Alarm> alarm_;  // Made for the first retry.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
