// The queries that have passed their read barrier and wait for the state. They take turns with its
// other calls. Node thread only.
#pragma once

#include <cstdint>
#include <map>

#include "replog/sessions/query_answer.hpp"
#include "replog/state/state_threads.hpp"
#include "runtime/open_calls.hpp"

namespace cluster::replog {

class StateQueries {
 public:
  StateQueries(runtime::Host& host, runtime::OpenCalls& calls, StateThreads& threads)
      : host_(host), calls_(calls), threads_(threads) {}

  void add(Bytes request, Promise<QueryAnswer>, const runtime::CallTerms&);
  bool empty() const { return open_.empty(); }
  void take_turn();  // Answers the oldest queries. The state must be idle.
  void fail(const Error&);

 private:
  struct Open {
    Bytes request;
    Promise<QueryAnswer> promise;
    runtime::OpenCall registration;
  };

  void finish(std::uint64_t id, Result<QueryAnswer>);

  runtime::Host& host_;
  runtime::OpenCalls& calls_;
  StateThreads& threads_;
  std::map<std::uint64_t, Open> open_;  // By the id of the registration, which grows.
};

}  // namespace cluster::replog
