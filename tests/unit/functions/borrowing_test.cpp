// Functions beside real agents, which the simulator cannot run.
#include <algorithm>
#include <filesystem>
#include <future>
#include <mutex>
#include <ranges>
#include <set>
#include <thread>
#include <utility>

#include "cluster/client.hpp"
#include "cluster/functions.hpp"
#include "cluster/node.hpp"
#include "tests/catch.hpp"
#include "tests/unit/client/results.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test::borrowing {
namespace {

using namespace std::chrono_literals;

int compute(int milliseconds) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(milliseconds);
  while (std::chrono::steady_clock::now() < end) std::this_thread::yield();
  return milliseconds;
}
int leaves(Call& call, int depth) {
  if (depth == 0) return 1;
  const auto halves = get_all(call.map(leaves, std::vector(2, depth - 1))).value();
  return halves[0] + halves[1];
}

struct Warnings final : LogSink {
  void write(const LogLine& line) override {
    const std::lock_guard lock(mutex);
    if (line.part == "functions" && line.level == LogLevel::warning) text += to_text(line) + "\n";
  }
  std::string all() {
    const std::lock_guard lock(mutex);
    return text;
  }
  std::mutex mutex;
  std::string text;
};

struct Copy {
  ~Copy() { stop(); }
  void stop() {
    functions.reset();
    if (node && !std::exchange(has_stopped, true)) static_cast<void>(node->stop_agent(true).get());
  }
  void open_functions(FunctionOptions how = {}) {
    value_of(node->wait_until_serving());
    functions = value_of(Functions::open(value_of(node->open_work({.ttl = 20s})), std::move(how)));
    value_of(functions->define("compute", compute));
    value_of(functions->define("leaves", leaves));
  }
  double gauge(const std::string& name) const {
    const Metrics all = functions->metrics();
    const auto found = std::ranges::find(all, "cluster_functions_" + name, &Metric::name);
    return found == all.end() ? -1 : found->value;
  }
  const Functions* operator->() const { return &*functions; }

  Warnings warnings;
  Runtime runtime = Runtime::threads({.log_sink = &warnings});
  NodeOptions options;
  bool has_stopped = false;
  std::optional<Node> node;
  std::optional<Functions> functions;
};

struct Machines {
  // The first three are members.
  explicit Machines(const std::vector<std::string>& agents, bool leads_tasks = true) {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    std::set<std::uint16_t> ports;
    while (ports.size() < agents.size()) ports.insert(free_port());
    Enrollment how{.secret = make_secret().value(), .timeout = 120s};
    for (const std::uint16_t port : ports | std::views::take(3))
      how.peers += (how.peers.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
    std::vector<std::future<Result<Node>>> starts;
    for (const auto& [port, resources] : std::views::zip(ports, agents)) {
      Copy& copy = *copies.emplace_back(std::make_unique<Copy>());
      copy.options = {.directory = folder + "/" + std::to_string(port),
                      .listen = {"127.0.0.1", port},
                      .leads_tasks = leads_tasks,
                      .opens_socket = false,
                      .enrollment = how};
      if (!resources.empty())
        copy.options.agent = {.resources = Resources::parse(resources).value(), .cgroups = false};
      if (!leads_tasks) copy.options.agent->register_timeout = 100ms;
      starts.push_back(std::async(std::launch::async, [&copy] {
        return Node::open_with(copy.runtime, copy.options, {NodeFeature::ca()});
      }));
    }
    for (auto&& [copy, start] : std::views::zip(copies, starts)) copy->node = value_of(start.get());
  }
  // Agents stop while the members still have a quorum.
  ~Machines() {
    for (const auto& copy : copies) copy->stop();
    while (!copies.empty()) copies.pop_back();
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }
  Copy& operator[](std::size_t index) { return *copies[index]; }
  Client client() { return copies[0]->node->client().with({.timeout = 60s}); }

  std::vector<TaskInfo> launched(const std::string& role) {
    auto tasks = value_of(client().task_api().list({.open_only = true}));
    std::erase_if(tasks, [&](const TaskInfo& task) {
      return task.agent.empty() || task.job.empty() != (role == "functions");
    });
    return tasks;
  }
  // Asks the masters until so many tasks hold cpus for functions, and so many run for jobs.
  bool reaches(std::size_t holders, std::size_t of_jobs) {
    const auto end = std::chrono::steady_clock::now() + 60s;
    while (launched("functions").size() != holders || launched("*").size() != of_jobs) {
      if (std::chrono::steady_clock::now() > end) return false;
    }
    return true;
  }
  JobHandle submit(const std::string& shell, std::uint32_t instances, const std::string& each) {
    const StageSpec stage{.command = {.shell = shell},
                          .instances = instances,
                          .resources = Resources::parse(each + ";mem:32").value()};
    return value_of(client().job_api().submit({.name = "job", .stages = {stage}}));
  }

  std::string folder = std::filesystem::temp_directory_path() / "cluster-borrowing-XXXXXX";
  std::vector<std::unique_ptr<Copy>> copies;
};

std::vector<Future<int>> lasting_load(const Copy& copy, std::uint32_t slots = 1) {
  std::vector<Future<int>> calls;
  while (calls.size() < 10'000) calls.push_back(copy->submit(compute, {.slots = slots}, 50));
  return calls;
}

const std::string four_cpus = "cpus:4;mem:1024";

}  // namespace

TEST_CASE("a copy holds cpus of its own agent only while it has calls", "[functions][agent]") {
  Machines machines({four_cpus, "cpus:8;mem:1024", ""});
  Copy& copy = machines[0];
  copy.open_functions();
  CHECK(copy.gauge("slots") == 4);
  CHECK(machines.reaches(0, 0));

  auto calls = lasting_load(copy);
  REQUIRE(machines.reaches(4, 0));
  for (const TaskInfo& holder : machines.launched("functions")) {
    CHECK(holder.agent == copy.node->status().agent->id.value());
    CHECK(holder.name.starts_with("functions of 127.0.0.1:"));
  }
  for (Future<int>& call : calls) call.cancel();
  CHECK(machines.reaches(0, 0));

  CHECK(value_of(copy->submit(leaves, 6).get()) == 64);
  CHECK(value_of(copy->submit(compute, {.slots = 4}, 1).get()) == 1);
  calls = lasting_load(copy);
  REQUIRE(machines.reaches(4, 0));
  copy.functions.reset();
  CHECK(machines.reaches(0, 0));
  CHECK(copy.warnings.all() == "");
}

TEST_CASE("a busy copy yields half of its agent to a job", "[functions][agent]") {
  Machines machines({four_cpus});
  machines[0].open_functions();
  const auto calls = lasting_load(machines[0]);
  REQUIRE(machines.reaches(4, 0));

  SECTION("with small tasks") {
    machines.submit("sleep 600", 4, "cpus:1");
    CHECK(machines.reaches(2, 2));
  }
  SECTION("or all of it for a while, to a task that needs it") {
    const JobHandle job = machines.submit("true", 1, "cpus:4");
    CHECK(value_of(machines.client().job_api().wait(job)).state == JobState::succeeded);
    CHECK_FALSE(calls.back().is_done());
    CHECK(machines.reaches(4, 0));
  }
  CHECK(machines[0]->counts().retried == 0);
}

TEST_CASE("a stream of tasks starves neither nested calls nor wide ones", "[functions][agent]") {
  Machines machines({four_cpus});
  Copy& copy = machines[0];
  copy.open_functions();
  machines.submit("sleep 0.5", 2000, "cpus:1");
  REQUIRE(machines.reaches(0, 4));

  CHECK(value_of(copy->submit(leaves, 6).get()) == 64);
  CHECK(value_of(copy->submit(compute, {.slots = 4}, 1).get()) == 1);
  CHECK(copy.warnings.all() == "");
}

TEST_CASE("calls leave a copy whose agent is full, unless it has slots of its own",
          "[functions][agent]") {
  Machines machines({"cpus:2;mem:1024", "cpus:2", ""});
  machines.submit("sleep 600", 1, "cpus:2");
  REQUIRE(machines.reaches(0, 1));

  SECTION("borrowed slots") {
    machines[0].open_functions();
    machines[1].open_functions();
    CHECK(value_of(machines[0]->submit(leaves, 3).get()) == 8);
    CHECK(machines[0]->counts().ran == 0);
  }
  SECTION("own slots") {
    machines[0].open_functions({.slots = 3});
    CHECK(value_of(machines[0]->submit(compute, {.slots = 3}, 1).get()) == 1);
    CHECK(value_of(machines.client().framework_api().list()).size() <= 1);
  }
}

TEST_CASE("a copy that waits for a cpu can be closed", "[functions][agent]") {
  Machines machines({"cpus:1;mem:1024"});
  Copy& copy = machines[0];
  copy.open_functions();
  std::promise<void> paused;
  std::promise<void> go_on;
  const auto wait = [&](Call& call) {
    call.pause();
    paused.set_value();
    go_on.get_future().wait();
    call.resume();
  };
  const auto call = copy->submit(value_of(copy->define("wait", wait)));
  paused.get_future().wait();
  machines.submit("sleep 600", 1, "cpus:1");
  CHECK(machines.reaches(0, 1));

  go_on.set_value();
  copy.functions.reset();

  CHECK(call.get().error().code == Errc::closed);
}

TEST_CASE("a copy keeps its cpus when the leader changes", "[functions][agent]") {
  Machines machines({four_cpus, "", ""});
  Copy& copy = machines[0];
  copy.open_functions();
  const auto calls = lasting_load(copy);
  REQUIRE(machines.reaches(4, 0));
  const std::string framework = machines.launched("functions").front().framework;

  const NodeId leader = copy.node->status().leadership.leader;
  for (const auto& member : machines.copies) {
    Log& log = member->node->registry().log();
    if (log.self() == leader) value_of(log.transfer_leadership(NodeId(leader.value() % 3 + 1)));
  }
  value_of(calls[copy->counts().ran + 200].get());

  CHECK(copy.node->status().leadership.leader != leader);
  REQUIRE(machines.reaches(4, 0));
  CHECK(machines.launched("functions").front().framework == framework);
}

TEST_CASE("calls go on without masters, and after their framework is removed",
          "[functions][agent]") {
  Machines machines({four_cpus, "", ""});
  Copy& copy = machines[0];
  copy.open_functions();
  const auto calls = lasting_load(copy);
  REQUIRE(machines.reaches(4, 0));
  const std::string removed = machines.launched("functions").front().framework;
  value_of(machines.client().framework_api().remove(removed));
  value_of(machines.client().framework_api().wait_for_tasks(removed));
  REQUIRE(machines.reaches(4, 0));

  machines[1].node.reset();
  machines[2].node.reset();
  value_of(calls[copy->counts().ran + 400].get());

  CHECK(copy.gauge("borrowed_slots") >= 3);
  copy.functions.reset();
  copy.node.reset();
}

TEST_CASE("a copy that cannot borrow says so, and uses slots of its own", "[functions][agent]") {
  const auto warning_of = [](Copy& copy) {
    copy.open_functions();
    CHECK(value_of(copy->submit(leaves, 3).get()) == 8);
    return copy.warnings.all();
  };

  SECTION("a small agent") {
    Machines machines({"cpus:0.5;mem:1024"});
    CHECK(warning_of(machines[0]).contains("less than one cpu"));
  }
  SECTION("masters that lead no tasks") {
    Machines machines({four_cpus}, false);
    machines[0].open_functions();
    CHECK(value_of(machines[0]->submit(leaves, 3).get()) == 8);
    CHECK(machines[0].warnings.all().contains("leads_tasks"));
    machines[0].functions.reset();
    machines[0].node.reset();
  }
  SECTION("no permission") {
    Machines machines({""});
    Copy worker;
    auto token = machines.client().authority_api().create_join_token({.rights = {"work:other"}});
    worker.node = value_of(Node::open_with(
        worker.runtime,
        {.directory = machines.folder + "/worker",
         .listen = {"127.0.0.1", 0},
         .agent = AgentOptions{.resources = Resources::parse(four_cpus).value(), .cgroups = false},
         .opens_socket = false,
         .enrollment = {.token = value_of(token.get()).token}},
        {NodeFeature::ca()}));
    CHECK(warning_of(worker).contains("framework"));
  }
}

}  // namespace cluster::test::borrowing
