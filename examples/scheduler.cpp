// A small framework: runs a command N times on the cluster's offers, reports how each run ended,
// and exits. Failed runs are not repeated; use a job for that.
//
//   scheduler CONTEXT 20 'echo hello from $HOSTNAME'
//
// CONTEXT names a cluster that you have saved with `cluster login` or `cluster context add`.
#include <cluster/contexts.hpp>
#include <cluster/scheduler.hpp>

#include <condition_variable>
#include <iostream>
#include <mutex>
#include <string>

namespace {

const cluster::Resources need = *cluster::Resources::parse("cpus:0.1;mem:32");

class RunMany {
 public:
  RunMany(int runs, std::string command)
      : waiting_(runs), left_(runs), command_(std::move(command)) {}

  // Uses each offer for as many runs as fit, and returns those that are too small.
  void on_offers(cluster::Scheduler& scheduler,
                 const std::vector<cluster::SchedulerOffer>& offers) {
    for (const cluster::SchedulerOffer& offer : offers) {
      cluster::Resources free = offer.resources;
      std::vector<cluster::TaskSpec> tasks;
      for (; waiting_ > 0 && free.contains(need); --waiting_) {
        cluster::TaskSpec task;
        task.id = cluster::TaskId("run-" + std::to_string(++launched_));
        task.command.shell = command_;
        task.resources = need;
        tasks.push_back(std::move(task));
        free -= need;
      }
      if (tasks.empty()) {
        scheduler.decline({offer.id});
      } else {
        scheduler.accept({offer.id}, std::move(tasks));
      }
    }
    if (waiting_ == 0) scheduler.suppress();
  }

  void on_update(cluster::Scheduler& scheduler, const cluster::TaskStatus& status) {
    if (!cluster::is_terminal(status.state)) return;
    std::cout << status.task.value() << " " << cluster::to_string(status.state);
    if (status.exit) std::cout << " (exit code " << status.exit->code << ")";
    std::cout << "\n";
    // The offer was no longer valid, so the run never began.
    if (status.state == cluster::TaskState::dropped) {
      ++waiting_;
      scheduler.revive();
      return;
    }
    const std::lock_guard lock(mutex_);
    if (--left_ == 0) ended_.notify_all();
  }

  void wait() {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return left_ <= 0; });
  }

 private:
  int waiting_;  // Handlers run one at a time, so their own data needs no lock.
  int launched_ = 0;
  std::mutex mutex_;
  std::condition_variable ended_;
  int left_;
  std::string command_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: scheduler CONTEXT RUNS COMMAND\n";
    return 2;
  }
  RunMany runs(std::atoi(argv[2]), argv[3]);

  const auto credentials = cluster::Contexts::open(argv[1]);
  if (!credentials) {
    std::cerr << credentials.error().message() << "\n";
    return 2;
  }
  auto runtime = cluster::Runtime::threads({.security = credentials->tls()});
  cluster::SchedulerHandlers handlers;
  handlers.on_offers = [&](auto& scheduler, const auto& offers) {
    runs.on_offers(scheduler, offers);
  };
  handlers.on_update = [&](auto& scheduler, const auto& status) {
    runs.on_update(scheduler, status);
  };
  handlers.on_error = [](auto&, const cluster::Error& error, bool fatal) {
    std::cerr << error.message() << "\n";
    if (fatal) std::exit(1);
  };
  auto scheduler = cluster::Scheduler::start(
      runtime, {.masters = credentials->masters(), .name = "run-many"}, handlers);
  if (!scheduler) {
    std::cerr << scheduler.error().message() << "\n";
    return 2;
  }
  runs.wait();
  auto removed = (*scheduler)->teardown().get();
  if (!removed) std::cerr << removed.error().message() << "\n";
  return removed ? 0 : 1;
}
