// Kills agents and supervisors at random moments while their tasks start and end. Then it checks
// that each task ran once and ended once, and that nothing of them remains.
//
//   agent_kills --supervisor PATH [--tasks 60] [--seed N] [--dir DIR]
//
// It prints the seed, which determines the tasks and the kills, but not the machine's timing.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "base/files/owned_file.hpp"
#include "base/random.hpp"
#include "tests/kills/remains.hpp"
#include "tests/kills/worker.hpp"

namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace cluster;
using namespace cluster::agentlib;
using namespace kills;
using Clock = std::chrono::steady_clock;

constexpr auto patience = 60s;

[[noreturn]] void refuse(const std::string& why) {
  std::fprintf(stderr, "agent_kills: %s; the head of agent_kills.cpp lists the options\n",
               why.c_str());
  std::exit(2);
}

World parse(int argc, char** argv) {
  World world{.seed = system_random() % 1'000'000, .tasks = 60};
  std::string parent = fs::temp_directory_path().string();
  for (int i = 1; i < argc; i += 2) {
    const std::string name = argv[i];
    if (i + 1 == argc) refuse(name + " needs a value");
    if (name == "--tasks") {
      world.tasks = std::atoi(argv[i + 1]);
    } else if (name == "--seed") {
      world.seed = std::strtoull(argv[i + 1], nullptr, 10);
    } else if (name == "--supervisor") {
      world.supervisor = fs::absolute(argv[i + 1]);
    } else if (name == "--dir") {
      parent = argv[i + 1];
    } else {
      refuse("unknown option " + name);
    }
  }
  if (world.tasks < 1 || world.supervisor.empty()) refuse("it needs --supervisor and tasks");
  world.directory = parent + "/agent-kills-XXXXXX";
  if (::mkdtemp(world.directory.data()) == nullptr) refuse("cannot make a directory in " + parent);
  fs::permissions(world.directory, fs::perms(0755));
  fs::create_directory(world.runs());
  fs::permissions(world.runs(), fs::perms::all);  // Some tasks run as another user.
  world.cgroup_root = "cluster-kills-" + std::to_string(::getpid());
  return world;
}

class Killer {
 public:
  explicit Killer(const World& world)
      : world_(world), random_(world.seed + 1), kills_left_(8 + world.tasks / 15) {}

  // Returns false if a worker failed.
  bool run() {
    for (;;) {
      const pid_t worker = ::fork();
      if (worker == 0) ::_exit(run_worker(world_));
      if (const auto status = watch(worker)) return *status == 0;
      ++agents_;
    }
  }

  int agents() const { return agents_; }
  // The tasks whose supervisors were killed.
  const std::set<std::string>& victims() const { return victims_; }

 private:
  // Returns the worker's status; none: it was killed.
  std::optional<int> watch(pid_t worker) {
    auto kill_at = next_kill();
    for (;;) {
      int status = 0;
      for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (ended == worker) return status;
      }
      if (kills_left_ > 0 && Clock::now() >= kill_at) {
        --kills_left_;
        kill_at = next_kill();
        if (random_.chance(1, 3)) {
          kill_supervisor();
        } else {
          ::kill(worker, SIGKILL);
          ::waitpid(worker, nullptr, 0);
          return std::nullopt;
        }
      }
      std::this_thread::sleep_for(1ms);  // Polls for ended processes.
    }
  }

  Clock::time_point next_kill() {
    return Clock::now() + std::chrono::milliseconds(random_.between(5, 400));
  }

  void kill_supervisor() {
    std::vector<std::string> tasks;
    std::error_code error;
    const fs::path all = fs::path(task_directory(world_.agent(), hosts_key(TaskId("t"))));
    for (fs::directory_iterator at(all.parent_path(), error), end; !error && at != end;
         at.increment(error)) {
      tasks.push_back(at->path().filename().string());
    }
    if (tasks.empty()) return;
    const std::string& task = tasks[random_.below(tasks.size())];
    const auto mark =
        read_mark(run_directory(world_.agent(), hosts_key(TaskId(task))), supervisor_file);
    const OwnedFile process(mark ? open_pidfd(mark->pid) : -1);
    if (!process || !is_alive(*mark)) return;
    victims_.insert(task);
    send_signal(process.get(), SIGKILL);
  }

  const World& world_;
  Random random_;
  int kills_left_;
  int agents_ = 1;
  std::set<std::string> victims_;
};

int count_lines(const std::string& path) {
  std::ifstream file(path);
  int count = 0;
  for (std::string line; std::getline(file, line);) ++count;
  return count;
}

// Returns what is wrong with a task; empty: nothing.
std::string problem_of(const World& world, const PlannedTask& task, const Told& told,
                       bool is_victim) {
  const std::string& id = task.spec.id.value();
  const int runs = count_lines(world.runs() + "/" + id);
  if (!told.skipped.empty()) return runs == 0 ? "" : id + " ran, although it was refused\n";
  std::string ends;
  for (const std::string& end : told.ends) ends += " (" + end + ")";
  if (told.ends.size() != 1) return id + " has not exactly one end:" + ends + "\n";
  if (is_victim) return runs <= 1 ? "" : id + " ran " + std::to_string(runs) + " times\n";
  std::istringstream words(*told.ends.begin());
  std::string state, sequence, code;
  words >> state >> sequence >> code;
  if (runs == 1 && code == std::to_string(task.code)) return {};
  return id + " ran " + std::to_string(runs) + " times and ended" + ends +
         " instead of with code " + std::to_string(task.code) + "\n";
}

}  // namespace

int main(int argc, char** argv) {
  World world = parse(argc, argv);
  std::printf("agent_kills --tasks %d --seed %llu\n", world.tasks,
              static_cast<unsigned long long>(world.seed));
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  world.has_own_network = enter_own_network();
  if (!world.has_own_network) std::printf("without networks: this user may not create any\n");
  std::fflush(stdout);

  Killer killer(world);
  std::string problems;
  if (!killer.run()) problems += "an agent failed\n";
  const std::map<std::string, Told> told = read_log(world);
  std::map<std::string, int> reasons;
  for (const PlannedTask& task : plan_tasks(world)) {
    const std::string& id = task.spec.id.value();
    const auto found = told.find(id);
    const Told about = found == told.end() ? Told{} : found->second;
    if (!about.skipped.empty()) ++reasons[about.skipped];
    problems += problem_of(world, task, about, killer.victims().contains(id));
  }
  for (const auto& [reason, count] : reasons) {
    std::printf("skipped %d tasks:%s\n", count, reason.c_str());
  }
  std::string remains = find_remains(world);
  for (const auto end = Clock::now() + patience; !remains.empty() && Clock::now() < end;) {
    std::this_thread::sleep_for(20ms);  // Polls until a deadline.
    remains = find_remains(world);
  }
  if (!remains.empty()) problems += "remains:\n" + remains;
  std::printf("%d agents, %zu killed supervisors\n%s", killer.agents(), killer.victims().size(),
              problems.c_str());
  if (!problems.empty()) {
    std::printf("the log is %s\n", world.log().c_str());
    return 1;
  }
  remove_tree(world.directory);
  return 0;
}
