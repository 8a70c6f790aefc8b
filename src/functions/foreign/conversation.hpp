// One use of a worker process: it gets a batch of calls, and its requests are served until it has
// finished or returned them all. A call that makes requests is the last one that it keeps.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "functions/foreign/process_pool.hpp"
#include "runtime/inbox.hpp"

namespace cluster::functions {

std::string text_of(Op<Bytes> answer);  // Waits for the host. Empty if it has closed.

class Conversation {
 public:
  struct Finished {
    Result<Payload> result;
    Duration after;  // From the start of the batch to that of the call.
    Duration took;
  };
  // Gets the results of the next calls, and how many of the last ones have been returned.
  using OnResults = std::function<void(std::vector<Finished>, std::size_t returned)>;

  Conversation(ProcessPool&, WorkerProcess&);
  ~Conversation();

  void add(ScopeRef, const Arguments&);
  // Both return false if the process is of no further use.
  bool run(const OnResults&);
  bool await_ready();

  std::function<void()> on_began;  // If it is set, the process says when it has loaded its call.
  std::optional<Bytes> state;      // An actor's method has set it.

 private:
  // Other threads post here, also after the conversation.
  struct Mailbox {
    void wake();
    runtime::Inbox<std::int64_t> ended;
    std::mutex mutex;
    const ProcessChannel* channel = nullptr;
  };
  struct Member {
    ScopeRef scope;
    std::optional<std::stop_callback<std::function<void()>>> on_cancel{};
    std::optional<Time> stopped_at{};
  };

  std::optional<Duration> stop_cancelled();
  void await(std::int64_t number);
  void tell_ended();
  void tell(std::int64_t number, const Result<Answer>&);
  bool on_results(ProcessFrame&, const OnResults&);
  bool on_request(ProcessFrame&);
  void submit(ProcessFrame&);
  void keep(std::int64_t number, FutureRef, bool tells_end);
  void load(const FutureRef&);
  FutureRef future_of(std::int64_t number) const;
  void set_paused(bool);

  ProcessPool& pool_;
  WorkerProcess& process_;
  ProcessChannel& channel_;
  const std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
  std::atomic<bool> has_cancelled_ = false;
  std::deque<Member> open_;
  std::int64_t first_;  // The number of the first open call.
  std::vector<std::int64_t> sizes_;
  std::string inputs_;
  std::map<std::int64_t, FutureRef> futures_;
  std::set<std::int64_t> untold_;
  std::set<std::int64_t> awaited_;
  bool has_results_ = false;
  bool is_paused_ = false;
};

}  // namespace cluster::functions
