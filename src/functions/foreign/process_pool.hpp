// Runs a function in worker processes, which a binding starts. Each slot's thread borrows a process
// for a batch of calls. A call that waits keeps its process, and another one is started.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "functions/foreign/channel.hpp"
#include "functions/foreign/names.hpp"
#include "functions/mean_times.hpp"
#include "functions/worker.hpp"

namespace cluster::functions {

struct WorkerProcess {
  const std::uint64_t id;
  const std::uint64_t cache_size;
  ProcessChannel channel;
  std::int64_t calls = 0;  // Both ends number the calls that it gets.
  Time idle_since{};
};
using ProcessRef = std::shared_ptr<WorkerProcess>;

class ProcessPool : public std::enable_shared_from_this<ProcessPool> {
 public:
  ProcessPool(std::shared_ptr<Engine>, std::shared_ptr<ForeignNames>, ProcessOptions);

  Result<void> open();
  Body method_body();
  Result<void> add(std::uint64_t id, agentlib::OwnedFile socket, std::uint64_t cache_size);
  void close();  // Call it after the engine's. It waits for the pool's threads.

  const std::shared_ptr<Engine> engine;
  const std::shared_ptr<ForeignNames> names;
  const std::shared_ptr<ProcessHost> host;
  const std::string function;
  const std::string types;
  const bool are_remote;

 private:
  void run(Invocation& leader);
  Jobs followers_of(const Invocation& leader);
  Result<std::string> run_method(CallScope&, Arguments, ForeignActor&);

  Result<ProcessRef> borrow(const std::stop_token&);
  void give_back(ProcessRef);
  std::string end(const WorkerProcess&, bool awaits_cause);
  void greet(const ProcessRef&);
  void look_after_idle();
  Result<void> start_thread(std::function<void()>);

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::stop_source closing_;
  std::deque<ProcessRef> idle_;  // The last is used first.
  std::uint32_t ready_ = 0;      // Only remote ones count.
  std::size_t coming_ = 0;
  std::size_t borrowers_ = 0;
  std::size_t dedicated_ = 0;
  std::size_t threads_ = 0;
  std::string failure_;  // Why the last one has not started.
  Time failed_until_;
  MeanTimes mean_times_;
};

}  // namespace cluster::functions
