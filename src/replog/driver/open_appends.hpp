// Appends by this member's callers that have not ended. Node thread only.
//
// The core identifies an append by its tag. Tags grow by one, and nearly all appends have the same
// timeout, so queues are enough; only appends with their own timeout or cancellation are in
// `runtime::OpenCalls`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ring.hpp"
#include "replog/driver/core_runner.hpp"

namespace cluster::replog {

// Several appends that were made as one call.
struct AppendBatch {
  struct Entry {
    Bytes data;
    Kind kind = Kind::data;
  };
  std::vector<Entry> entries;
  Promise<std::vector<Position>> promise;
};

struct AppendCall {
  Bytes data;
  std::uint64_t term = 0;  // 0: append under any leader.
  Promise<Position> promise;
  Kind kind = Kind::data;
  CallOptions options;
  std::unique_ptr<AppendBatch> batch;  // If set, it replaces `data` and `promise`.
};

class OpenAppends {
 public:
  explicit OpenAppends(CoreRunner&);
  ~OpenAppends();

  // Completes calls that are refused, and passes the others to the core.
  void append(std::vector<AppendCall>);
  void on(const Appended&);
  void fail(std::uint64_t tag, const Error&);
  void fail(const Error&);

  // Also forgets appends that have ended, so call it after each step.
  Time deadline();
  void expire(Time now);

  std::size_t count() const;
  std::size_t bytes() const { return bytes_; }

 private:
  struct Append {
    Promise<Position> promise = Promise<Position>::none();  // None if it is part of a batch.
    std::size_t bytes = 0;                                  // 0: it has ended.
    bool has_terms = false;  // Its own deadline or cancellation is in `terms_`.
  };
  // Appends before `end` that have no deadline of their own time out at `at`.
  struct Deadline {
    Time at;
    std::uint64_t end;
  };
  struct Batch {
    std::vector<Position> positions;
    std::size_t missing;
    std::optional<Error> error;
    bool has_appended = false;
    Promise<std::vector<Position>> promise;
  };

  std::optional<Error> refusal(const AppendCall&) const;
  void admit(AppendCall&&, std::vector<Proposal>&);
  // Marks the append as ended and returns it. Returns null if it is not open.
  Append* close(std::uint64_t tag);
  Promise<Position> take_promise(std::uint64_t tag, Append&);
  void finish_batch(std::map<std::uint64_t, Batch>::iterator);
  void give_up(const std::vector<std::uint64_t>& tags, Errc why);

  CoreRunner& runner_;
  // Begins at random, so that no two incarnations of a member share a tag.
  std::uint64_t first_tag_;
  Ring<Append> appends_;  // From `first_tag_` on.
  std::deque<Deadline> deadlines_;
  // By tag; for a batch, by the tag of its first entry.
  std::map<std::uint64_t, runtime::OpenCall> terms_;
  std::map<std::uint64_t, Batch> batches_;
  std::size_t bytes_ = 0;
};

}  // namespace cluster::replog
