#include "tests/kills/worker.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <sstream>
#include <thread>

#include "base/random.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"

namespace kills {

using namespace cluster;

namespace {

constexpr std::size_t open_max = 12;
constexpr const char* attempted = "attempted";
constexpr const char* skipped = "skipped";

// One write for each line, so a kill leaves no part of it.
void add_line(const World& world, const std::string& line) {
  const int file = ::open(world.log().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  const std::string text = line + "\n";
  if (::write(file, text.data(), text.size()) != static_cast<ssize_t>(text.size())) {
    std::perror("agent_kills: write the log");
  }
  ::close(file);
}

std::set<std::string> attempted_tasks(const World& world) {
  std::set<std::string> tasks;
  std::ifstream log(world.log());
  for (std::string task, word, rest; log >> task >> word && std::getline(log, rest);) {
    if (word == attempted) tasks.insert(task);
  }
  return tasks;
}

class Worker {
 public:
  explicit Worker(const World& world) : world_(world) {
    for (const auto& [task, told] : read_log(world)) {
      if (!told.ends.empty() || !told.skipped.empty()) ended_.insert(task);
    }
  }

  int run() {
    auto started =
        Agent::start(runtime_, {.directory = world_.agent(),
                                .resources = Resources::parse("cpus:1000;mem:100000").value(),
                                .supervisor = world_.supervisor,
                                .cgroup_root = world_.cgroup_root,
                                .sandboxes_max = 0});
    if (!started) return fail("the agent does not start: " + started.error().message());
    Agent agent = *std::move(started);
    const std::vector<PlannedTask> plan = plan_tasks(world_);
    // The agent may or may not know the tasks that were being launched when the last one was
    // killed. Without an observer it forgets none of them, so none is launched twice.
    const std::set<std::string> uncertain = attempted_tasks(world_);
    for (const PlannedTask& task : plan) {
      if (uncertain.contains(task.spec.id.value()) && !launch(agent, task)) return 1;
    }
    agent.on_task([this](const TaskStatus& status) { on_status(status); });
    for (const PlannedTask& task : plan) {
      if (uncertain.contains(task.spec.id.value())) continue;
      await([this] { return open_.size() < open_max; });
      add_line(world_, task.spec.id.value() + " " + attempted);
      if (!launch(agent, task)) return 1;
    }
    await([this] { return open_.empty(); });
    // The agent removes the directories after it has stored that the last end was told.
    const auto give_up_at = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!std::filesystem::is_empty(world_.agent() + "/tasks") &&
           std::chrono::steady_clock::now() < give_up_at) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));  // Polls until a deadline.
    }
    static_cast<void>(agent.stop(false).get());
    return 0;
  }

 private:
  static int fail(const std::string& why) {
    std::fprintf(stderr, "agent_kills: %s\n", why.c_str());
    return 1;
  }

  bool launch(Agent& agent, const PlannedTask& task) {
    const std::string& id = task.spec.id.value();
    {
      std::lock_guard lock(mutex_);
      if (ended_.contains(id)) return true;
      open_.insert(id);
    }
    const auto launched = agent.launch(task.spec).get();
    if (launched || launched.error().code == Errc::already_exists) return true;
    if (launched.error().code != Errc::unsupported) {
      return fail(id + " is refused: " + launched.error().message()) == 0;
    }
    add_line(world_, id + " " + skipped + " " + launched.error().context);
    std::lock_guard lock(mutex_);
    open_.erase(id);
    return true;
  }

  void on_status(const TaskStatus& status) {
    const std::string& id = status.task.value();
    add_line(world_, id + " " + std::string(to_string(status.state)) + " " +
                         std::to_string(status.sequence) + " " +
                         (status.exit ? std::to_string(status.exit->code) : "-") + " " +
                         status.reason + " " + status.message);
    if (!is_terminal(status.state)) return;
    std::lock_guard lock(mutex_);
    ended_.insert(id);
    open_.erase(id);
    changed_.notify_all();
  }

  template <class Condition>
  void await(Condition condition) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, condition);
  }

  const World& world_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::set<std::string> ended_;
  std::set<std::string> open_;
  Runtime runtime_ = Runtime::threads({.security = Insecure{}});
};

}  // namespace

std::vector<PlannedTask> plan_tasks(const World& world) {
  Random random(world.seed);
  std::vector<PlannedTask> plan;
  for (int i = 0; i < world.tasks; ++i) {
    PlannedTask task;
    const std::string id = "t" + std::to_string(i);
    task.spec.id = TaskId(id);
    task.code = random.chance(1, 4) ? 3 : 0;
    const std::string pause = "sleep 0." + std::to_string(random.between(10, 40)) + "; ";
    const std::string stray = random.chance(1, 3) ? "setsid sleep 1000 & " : "";
    task.spec.command.shell = "echo ran >>" + world.runs() + "/" + id + "; " + stray +
                              (random.chance(1, 2) ? pause : "") + "exit " +
                              std::to_string(task.code);
    std::string resources = "cpus:0.1;mem:64";
    TaskSettings& settings = task.spec.settings;
    switch (random.below(8)) {
      case 0: settings.isolate = std::vector{LinuxNamespace::pid}; break;
      case 1: settings.isolate = {LinuxNamespace::pid, LinuxNamespace::network}; break;
      case 2:
        if (!world.has_own_network) break;
        settings.network = {.mode = NetworkMode::bridge, .ports = {{.port = 80}}};
        resources += ";ports:[" + std::to_string(31000 + i % 1000) + "-" +
                     std::to_string(31000 + i % 1000) + "]";
        break;
      default: break;
    }
    task.spec.resources = Resources::parse(resources).value();
    plan.push_back(std::move(task));
  }
  return plan;
}

std::map<std::string, Told> read_log(const World& world) {
  std::map<std::string, Told> tasks;
  std::ifstream log(world.log());
  for (std::string line; std::getline(log, line);) {
    std::istringstream words(line);
    std::string task, word, sequence, code;
    words >> task >> word;
    Told& told = tasks[task];
    if (word == skipped) {
      std::getline(words, told.skipped);
      continue;
    }
    words >> sequence >> code;
    for (const TaskState state : {TaskState::finished, TaskState::failed, TaskState::killed,
                                  TaskState::lost, TaskState::error, TaskState::dropped}) {
      if (word == to_string(state)) told.ends.insert(line.substr(task.size() + 1));
    }
  }
  return tasks;
}

int run_worker(const World& world) { return Worker(world).run(); }

}  // namespace kills
