// Answers queries for an agent's usage history and logs, with only what the caller may see. Node
// thread only; a few threads of its own read the files.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/access_gate.hpp"
#include "agentlib/history/usage_recorder.hpp"
#include "api/wire/agent_history_messages.hpp"
#include "base/files/workers.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class HistoryService {
 public:
  using Answer = std::function<void(Result<wire::AdminBody>)>;

  // `is_open` returns true if the task may still write.
  HistoryService(runtime::Host&, AccessGate&, TaskMonitor&, std::string agent_directory,
                 std::function<bool(const TaskKey&)> is_open);

  UsageRecorder& recorder() { return recorder_; }

  static bool serves(const wire::AdminBody&);
  void serve(const Caller&, const wire::AdminBody&, Answer);

 private:
  struct Query {
    Caller caller;
    Right right = Right::view;
    wire::AdminBody request;
    Answer answer;
  };
  using SharedQuery = std::shared_ptr<const Query>;
  using Refusals = std::vector<std::string>;
  using Continuation = std::function<void()>;

  void read_usage(const SharedQuery&);
  void filter_usage(const SharedQuery&, const std::vector<JobOwner>&,
                    const wire::UsageHistoryRows& unfiltered);
  void list_tasks(const SharedQuery&);
  void filter_tasks(const SharedQuery&, const std::vector<wire::LoggedTask>&);
  void search(const SharedQuery&);
  // Yields a refusal or "" for each object. Fails the query instead if no master decides.
  void check(const SharedQuery&, std::vector<wire::AccessQuery> objects,
             std::function<void(const Refusals&)>);
  // Runs `work` on another thread, and what it returns on the node thread.
  void run(const SharedQuery&, std::function<Continuation()> work);
  void run_next();

  runtime::Host& host_;
  AccessGate& gate_;
  const std::string directory_;
  const std::function<bool(const TaskKey&)> is_open_;
  UsageRecorder recorder_;
  std::deque<std::function<Continuation()>> queue_;
  std::size_t running_ = 0;
  runtime::Lifeline lifeline_;
  Workers workers_;  // The last member, because they use the others.
};

}  // namespace cluster::agentlib
