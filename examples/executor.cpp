// Counts prime numbers in one process for many tasks. The program is a framework and its own
// executor: on the first offer it launches itself as an executor, with a task for each part of the
// numbers. The executor counts in threads, so a task costs no process.
//
//   executor CONTEXT 5000000 8        counts those up to 5,000,000 in 8 parts
//
// CONTEXT names a cluster that you have saved with `cluster login` or `cluster context add`.
#include <cluster/contexts.hpp>
#include <cluster/executor.hpp>
#include <cluster/scheduler.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <iostream>
#include <map>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace cluster;

const TaskId executor_id("counter");

std::uint64_t count_primes(std::uint64_t first, std::uint64_t end, const std::stop_token& stop) {
  std::uint64_t count = 0;
  for (std::uint64_t number = std::max<std::uint64_t>(first, 2);
       number < end && !stop.stop_requested(); ++number) {
    std::uint64_t divisor = 2;
    while (divisor * divisor <= number && number % divisor != 0) ++divisor;
    if (divisor * divisor > number) ++count;
  }
  return count;
}

// The executor: gets tasks from its agent, whose data is "FIRST END".
int run_executor() {
  Runtime runtime = Runtime::threads();  // It uses only a Unix socket in its sandbox.
  std::map<TaskId, std::jthread> threads;
  auto count = [](const std::stop_token& stop, TaskExecutor& self, const TaskSpec& task) {
    const std::string range(task.data.view());
    const std::uint64_t primes =
        count_primes(std::stoull(range), std::stoull(range.substr(range.find(' '))), stop);
    const TaskState end = stop.stop_requested() ? TaskState::killed : TaskState::finished;
    self.update({.task = task.id, .state = end, .data = Bytes(std::to_string(primes))}).value();
  };
  auto executor = TaskExecutor::start(
      runtime, {.on_launch =
                    [&](TaskExecutor& self, const TaskSpec& task) {
                      self.update({.task = task.id, .state = TaskState::running}).value();
                      threads[task.id] = std::jthread(count, std::ref(self), task);
                    },
                .on_kill = [&](TaskExecutor&, const TaskId& task,
                               Duration) { threads[task].request_stop(); },
                .on_message =
                    [&](TaskExecutor& self, const Bytes& question) {
                      self.send(Bytes(std::string(question.view()) + " " +
                                      std::to_string(threads.size()) + " parts have begun"));
                    }});
  if (!executor) {
    std::cerr << executor.error().message() << "\n";
    return 2;
  }
  return (*executor)->ended().get() ? 0 : 1;
}

// The framework: launches the executor and its tasks on one offer, and adds up what they report.
class PrimeCounter {
 public:
  PrimeCounter(std::string program, std::uint64_t limit, std::uint64_t parts)
      : program_(std::move(program)), limit_(limit), parts_(parts) {}

  void on_offers(Scheduler& scheduler, const std::vector<SchedulerOffer>& offers) {
    for (const SchedulerOffer& offer : offers) {
      if (has_launched_ || !offer.resources.contains(need(parts_ + 1))) {
        scheduler.decline({offer.id});
        continue;
      }
      has_launched_ = true;
      scheduler.accept({offer.id}, make_tasks());
      scheduler.suppress();
    }
  }

  void on_update(Scheduler& scheduler, const TaskStatus& status) {
    if (status.state == TaskState::running && status.task != executor_id) {
      scheduler.send(executor_id, Bytes("hello:"));
    }
    if (!is_terminal(status.state) || !done_.is_open()) return;
    if (status.state != TaskState::finished) {
      std::cerr << status.task.value() << " " << to_string(status.state) << ": " << status.message
                << "\n";
      return done_.complete(Error{Errc::failed, "a part was not counted"});
    }
    primes_ += std::stoull(std::string(status.data.view()));
    if (--parts_ == 0) done_.complete(primes_);
  }

  Op<std::uint64_t> result() { return done_.op(); }

 private:
  // An executor's limits are the sum of what it and its tasks need.
  static Resources need(std::uint64_t tasks) {
    Resources all;
    all.set("cpus", Scalar::thousandths(100 * static_cast<std::int64_t>(tasks)));
    all.set("mem", Scalar::whole(16 * static_cast<std::int64_t>(tasks)));
    return all;
  }

  std::vector<TaskSpec> make_tasks() const {
    std::vector<TaskSpec> tasks(1);
    tasks[0].id = executor_id;
    tasks[0].command.argv = {program_, "--executor"};
    tasks[0].resources = need(1);
    tasks[0].settings.is_executor = true;
    for (std::uint64_t i = 0; i < parts_; ++i) {
      TaskSpec task;
      task.id = TaskId("part-" + std::to_string(i));
      task.resources = need(1);
      task.settings.executor = executor_id.value();
      task.data = Bytes(std::to_string(limit_ * i / parts_) + " " +
                        std::to_string(limit_ * (i + 1) / parts_));
      tasks.push_back(std::move(task));
    }
    return tasks;
  }

  const std::string program_;
  const std::uint64_t limit_;
  std::uint64_t parts_;  // Not counted yet.
  std::uint64_t primes_ = 0;
  bool has_launched_ = false;
  Promise<std::uint64_t> done_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::string(argv[1]) == "--executor") return run_executor();
  if (argc != 4) return std::cerr << "usage: executor CONTEXT LIMIT PARTS\n", 2;
  const auto credentials = Contexts::open(argv[1]);
  if (!credentials) return std::cerr << credentials.error().message() << "\n", 2;
  Runtime runtime = Runtime::threads({.security = credentials->tls()});
  PrimeCounter counter(std::filesystem::canonical("/proc/self/exe"), std::stoull(argv[2]),
                       std::stoull(argv[3]));
  Op<std::uint64_t> result = counter.result();
  auto scheduler = Scheduler::start(
      runtime,
      {.masters = credentials->masters(),
       .name = "primes",
       .failover_timeout = std::chrono::minutes(1)},
      {.on_offers = [&](auto& self, const auto& offers) { counter.on_offers(self, offers); },
       .on_update = [&](auto& self, const auto& status) { counter.on_update(self, status); },
       .on_error = [](auto&, const Error& error, bool) { std::cerr << error.message() << "\n"; },
       .on_message =
           [](auto&, const TaskId& from, const Bytes& message) {
             std::cout << from.value() << " says " << message.view() << std::endl;
           }});
  if (!scheduler) {
    std::cerr << scheduler.error().message() << "\n";
    return 2;
  }
  const auto primes = result.get();
  const auto removed = (*scheduler)->teardown().get();  // Ends the executor.
  if (!primes || !removed) return 1;
  std::cout << *primes << " primes" << std::endl;
  return 0;
}
