// Measures how long tasks take from their launch order to a running command, compared to
// posix_spawn of the same command and, where it is installed, `runc run` of the same files.
//
//   agent_bench [--rounds 50] [--tasks 500] [--supervisor PATH] [--dir DIR]
//
// It prints one JSON line for each case: the median microseconds until the command runs and until
// its end is recorded, and both relative to posix_spawn. The cases take turns, so that other load
// on the machine affects them alike. Images need /bin/busybox (package busybox-static).
//
// Then it measures a whole agent (bench/agent/whole_agent.cpp): how many tasks end in a second,
// what idle tasks cost, and how long a new agent takes to find running tasks again. --tasks 0
// leaves this out. --rounds 0 measures only how many tasks end in a second.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/translate.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/process/supervisor_server.hpp"
#include "agentlib/process/task_process.hpp"
#include "bench/agent/whole_agent.hpp"
#include "bench/run_directory.hpp"
#include "cluster/agent.hpp"

namespace {

namespace fs = std::filesystem;
using namespace cluster;
using namespace cluster::agentlib;
using Clock = std::chrono::steady_clock;

[[noreturn]] void refuse(const std::string& why) {
  std::fprintf(stderr, "agent_bench: %s; the head of agent_bench.cpp lists the options\n",
               why.c_str());
  std::exit(2);
}

double micros_since(Clock::time_point begin) {
  return std::chrono::duration<double, std::micro>(Clock::now() - begin).count();
}

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values.empty() ? 0 : values[values.size() / 2];
}

struct Times {
  std::vector<double> running_us;
  std::vector<double> ended_us;
};

struct Case {
  std::string name;
  bool has_cgroups = false;
  std::vector<LinuxNamespace> isolate{};
  const Image* image = nullptr;
};

class Bench {
 public:
  Bench(std::string directory, std::string supervisor)
      : directory_(std::move(directory)), server_(std::move(supervisor)) {
    auto cgroups = open_cgroups(own_places(), {.root = "cluster-bench", .agent = "agent"});
    if (cgroups) cgroups_ = *std::move(cgroups);
    if (!cgroups) std::fprintf(stderr, "no cgroups: %s\n", cgroups.error().context.c_str());
    make_image();
  }
  Bench(const Bench&) = delete;
  ~Bench() {
    if (cgroups_) cgroups_->leave();
  }

  bool has_cgroups() const { return cgroups_ != nullptr; }
  const Image* image() const { return image_ ? &*image_ : nullptr; }
  const std::map<std::string, Times>& times() const { return times_; }

  void spawn(const std::string& name, std::vector<std::string> command) {
    std::vector<char*> arguments;
    for (std::string& one : command) arguments.push_back(one.data());
    arguments.push_back(nullptr);
    const auto begin = Clock::now();
    pid_t pid = 0;
    if (::posix_spawnp(&pid, arguments[0], nullptr, nullptr, arguments.data(), environ) != 0) {
      refuse("cannot run " + command[0]);
    }
    times_[name].running_us.push_back(micros_since(begin));
    int status = 0;
    ::waitpid(pid, &status, 0);
    if (status != 0) refuse(command[0] + " failed");
    times_[name].ended_us.push_back(micros_since(begin));
  }

  void launch(const Case& one) {
    TaskSpec spec;
    spec.id = TaskId("task-" + std::to_string(++last_));
    spec.command.argv = {"true"};
    spec.settings.isolate = one.isolate;
    if (one.image != nullptr) spec.settings.image = "bench";
    if (one.has_cgroups) spec.resources = Resources::parse("cpus:1;mem:64").value();
    const std::string place = directory_ + "/" + spec.id.value();
    const std::string run = place + "/run";
    fs::create_directories(place + "/sandbox");
    fs::create_directories(run);

    const auto begin = Clock::now();
    const TaskKey key{FrameworkId("bench"), spec.id};
    auto order = make_order(key, AgentId("agent"), spec, place + "/sandbox");
    TaskCgroup group;
    if (one.has_cgroups) {
      auto made = cgroups_->make(cgroup_name(key), limits_of(spec));
      if (!made) refuse(made.error().context);
      group = *std::move(made);
      order->cgroups = group.directories;
      order->oom_file = group.oom_file;
    }
    auto added = add_container(
        *order, {.spec = spec, .image = one.image, .sandbox = place + "/sandbox", .run = run});
    if (!added) refuse(added.error().context);
    write_file(run, order_file, encode(*order), {});
    auto answer = server_.start(run, {});
    if (!answer) refuse(answer.error().context);
    static_cast<void>(SupervisorServer::read_answer(answer->get()));
    times_[one.name].running_us.push_back(micros_since(begin));
    while (!fs::exists(run + "/" + exit_file)) ::usleep(50);
    times_[one.name].ended_us.push_back(micros_since(begin));
    auto end = read_end(run);
    if (!end || end->exit != TaskExit{}) refuse(one.name + ": " + (end ? end->message : "no end"));
    remove_tree(place);
  }

  // Makes a bundle for runc with the image's files. Returns its directory.
  std::string make_bundle() const {
    const std::string bundle = directory_ + "/bundle";
    fs::create_directories(bundle);
    fs::copy(image_->layers[0], bundle + "/rootfs",
             fs::copy_options::recursive | fs::copy_options::copy_symlinks);
    const std::string command = "cd '" + bundle +
                                "' && runc spec && sed -i 's/\"terminal\": true/\"terminal\": "
                                "false/; s/\"sh\"/\"true\"/' config.json";
    if (std::system(command.c_str()) != 0) refuse("runc spec failed");
    return bundle;
  }

 private:
  void make_image() {
    if (!fs::exists("/bin/busybox")) return;
    const std::string layer = directory_ + "/layer";
    fs::create_directories(layer + "/bin");
    fs::copy_file("/bin/busybox", layer + "/bin/busybox");
    fs::create_symlink("busybox", layer + "/bin/true");
    if (::geteuid() == 0) give_tree(layer, image_ids().outside, image_ids().outside);
    image_ = Image{.layers = {layer}};
  }

  std::string directory_;
  SupervisorServer server_;
  std::unique_ptr<Cgroups> cgroups_;
  std::optional<Image> image_;
  std::map<std::string, Times> times_;
  int last_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  int rounds = 50;
  int tasks = 500;
  std::string supervisor;
  std::string parent = fs::temp_directory_path().string();
  for (int i = 1; i < argc; i += 2) {
    const std::string name = argv[i];
    if (i + 1 == argc) refuse(name + " needs a value");
    if (name == "--rounds") {
      rounds = std::atoi(argv[i + 1]);
    } else if (name == "--tasks") {
      tasks = std::atoi(argv[i + 1]);
    } else if (name == "--supervisor") {
      supervisor = argv[i + 1];
    } else if (name == "--dir") {
      parent = argv[i + 1];
    } else {
      refuse("unknown option " + name);
    }
  }
  if (rounds < 0) refuse("--rounds needs a number from 0");
  if (supervisor.empty())
    supervisor = fs::path(argv[0]).parent_path() / "../apps/cluster/cluster-supervisor";
  auto found = find_supervisor(supervisor);
  if (!found) refuse(found.error().context);
  const std::string directory = bench::make_run_directory(parent, "agent_bench");
  if (rounds > 0) {
    Bench bench(directory, *found);
    const std::vector<LinuxNamespace> spaces{LinuxNamespace::pid, LinuxNamespace::mount,
                                             LinuxNamespace::ipc, LinuxNamespace::uts};
    std::vector<Case> cases{{.name = "plain"}, {.name = "namespaces", .isolate = spaces}};
    if (bench.has_cgroups()) {
      cases.push_back({.name = "cgroups", .has_cgroups = true});
      cases.push_back({.name = "cgroups and namespaces", .has_cgroups = true, .isolate = spaces});
    }
    if (bench.image() != nullptr) cases.push_back({.name = "image", .image = bench.image()});
    const bool has_runc = bench.image() != nullptr && ::geteuid() == 0 &&
                          std::system("command -v runc >/dev/null") == 0;
    const std::string bundle = has_runc ? bench.make_bundle() : std::string();
    for (int round = 0; round < rounds; ++round) {
      bench.spawn("posix_spawn", {"true"});
      for (const Case& one : cases) bench.launch(one);
      if (!has_runc) continue;
      bench.spawn("runc run", {"runc", "--root", directory + "/runc", "run", "--bundle", bundle,
                               "agent-bench-" + std::to_string(::getpid())});
    }
    const double base = median(bench.times().at("posix_spawn").ended_us);
    for (const auto& [name, times] : bench.times()) {
      std::printf(
          "{\"bench\":\"agent\",\"case\":\"%s\",\"running_us\":%.0f,\"ended_us\":%.0f,"
          "\"running_ratio\":%.2f,\"ended_ratio\":%.2f}\n",
          name.c_str(), median(times.running_us), median(times.ended_us),
          median(times.running_us) / base, median(times.ended_us) / base);
    }
  }
  if (tasks > 0) bench::measure_whole_agent(directory + "/agent", *found, tasks, rounds == 0);
  remove_tree(directory);
  return 0;
}
