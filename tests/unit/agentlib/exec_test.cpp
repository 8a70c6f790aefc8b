// Tests commands inside real tasks: streams, terminals, signals, health checks, and their end.
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/xattr.h>

#include <cstring>
#include <fstream>
#include <future>
#include <map>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/health/task_prober.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/model/job.hpp"
#include "base/files/subprocess.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"
#include "runtime/host.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

// Holds a port of this machine on which nobody listens.
class SilentPort {
 public:
  SilentPort() {
    // A socket of IPv6 holds the port for IPv4 too. Addresses of both kinds begin alike.
    if (socket_ < 0) {
      socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      address_.sin6_family = AF_INET;
    }
    auto* any = reinterpret_cast<sockaddr*>(&address_);
    socklen_t size = sizeof address_;
    REQUIRE(::bind(socket_, any, size) == 0);
    REQUIRE(::getsockname(socket_, any, &size) == 0);
  }
  SilentPort(const SilentPort&) = delete;
  ~SilentPort() { ::close(socket_); }

  std::uint16_t port() const { return ntohs(address_.sin6_port); }

 private:
  int socket_ = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 address_{.sin6_family = AF_INET6,
                        .sin6_port = 0,
                        .sin6_flowinfo = 0,
                        .sin6_addr = {},
                        .sin6_scope_id = 0};
};

// An agent without masters that runs one task, and commands inside it.
class ExecWorld {
 public:
  explicit ExecWorld(const std::string& shell = "exec sleep 1000",
                     StandardInput input = StandardInput::none)
      : runtime_(Runtime::threads({.security = cluster::Insecure{}})) {
    AgentOptions options;
    options.directory = directory_.path();
    options.resources = Resources::parse("cpus:4;mem:1000").value();
    options.supervisor = CLUSTER_TEST_SUPERVISOR;
    options.cgroups = false;
    auto started = Agent::start(runtime_, std::move(options));
    REQUIRE(started);
    agent.emplace(*std::move(started));
    agent->on_task([this](const TaskStatus& status) { state = status.state; });
    TaskSpec task = shell_task("t", shell, 100ms);
    task.settings.standard_input = input;
    REQUIRE(agent->launch(std::move(task)).get());
    // A task that gets its input from a client waits for it.
    if (input == StandardInput::none) {
      REQUIRE(eventually([this] { return state == TaskState::running; }));
    }
    runtime::run_on_node(host(), [this] {
      commands = std::make_unique<TaskCommands>(host(), directory_.path(), CLUSTER_TEST_SUPERVISOR);
    });
  }
  ~ExecWorld() {
    runtime::run_on_node(host(), [this] { commands.reset(); });
    static_cast<void>(agent->stop(true).get());
    agent.reset();
  }

  RuntimeHost& host() { return runtime_.host(); }
  std::string directory() const { return directory_.path(); }
  std::string sandbox() const { return sandbox_directory(directory_.path(), key); }

  // Calls a function of TaskCommands and waits for its answer.
  template <class Ask>
  Result<wire::AdminBody> ask(Ask ask) {
    std::promise<Result<wire::AdminBody>> promise;
    host().post([&] {
      ask(*commands,
          [&promise](Result<wire::AdminBody> body) { promise.set_value(std::move(body)); });
    });
    return promise.get_future().get();
  }
  Result<wire::AdminBody> start(std::uint64_t session, std::vector<std::string> command,
                                const char* way = exec_command, wire::WindowSize size = {}) {
    return ask([&](TaskCommands& all, TaskCommands::Answer answer) {
      all.start({.session = session,
                 .task = key,
                 .way = way,
                 .arguments = std::move(command),
                 .variables = {"TERM=dumb"},
                 .size = size},
                std::move(answer));
    });
  }
  Result<wire::AdminBody> write(std::uint64_t session, std::uint64_t offset, ByteView data,
                                bool ended = false) {
    return ask([&](TaskCommands& all, TaskCommands::Answer answer) {
      all.write({.session = session, .offset = offset, .data = Bytes(data), .ended = ended},
                std::move(answer));
    });
  }
  Result<wire::AdminBody> control(wire::ControlExec message) {
    return ask([&](TaskCommands& all, TaskCommands::Answer answer) {
      all.control(message, std::move(answer));
    });
  }

  struct Outcome {
    std::string output{};
    std::string error{};
    wire::ExecOutput end{};
  };
  // Reads until the command ends, or until its output contains `wanted`.
  void read(std::uint64_t session, Outcome& outcome, const std::string& wanted = {}) {
    while (!outcome.end.ended &&
           (wanted.empty() || outcome.output.find(wanted) == std::string::npos)) {
      auto body = ask([&](TaskCommands& all, TaskCommands::Answer answer) {
        all.read({.session = session,
                  .output = outcome.output.size(),
                  .error = outcome.error.size(),
                  .wait = 5s},
                 std::move(answer));
      });
      REQUIRE(body);
      outcome.end = body->get<wire::ExecOutput>();
      outcome.output += outcome.end.output.view();
      outcome.error += outcome.end.error.view();
    }
  }
  Outcome run(std::vector<std::string> command) {
    const std::uint64_t session = ++last_session_;
    REQUIRE(start(session, std::move(command)));
    REQUIRE(write(session, 0, "", true));
    Outcome outcome;
    read(session, outcome);
    return outcome;
  }

  const TaskKey key = hosts_key(TaskId("t"));
  std::optional<Agent> agent;
  std::atomic<TaskState> state{TaskState::staging};
  std::unique_ptr<TaskCommands> commands;

 private:
  TestDirectory directory_;
  Runtime runtime_;
  std::uint64_t last_session_ = 1000;
};

bool exists(const std::string& pid) { return std::filesystem::exists("/proc/" + pid); }

}  // namespace

TEST_CASE("a command runs where its task runs, and its streams and exit code are its own",
          "[agentlib][exec]") {
  ExecWorld world;
  const auto done =
      world.run({"sh", "-c", "pwd; echo $CLUSTER_TASK $TERM; echo wrong >&2; cat; exit 7"});
  CHECK(done.output == world.sandbox() + "\nt dumb\n");
  CHECK(done.error == "wrong\n");
  CHECK(done.end.exit == TaskExit{.code = 7});
  CHECK(world.run({"sh", "-c", "kill -9 $$"}).end.exit == TaskExit{.signal = 9});
  const auto missing = world.run({"/no/such/program"});
  CHECK_FALSE(missing.end.exit);
  CHECK(missing.end.problem == "could not run '/no/such/program': No such file or directory");
}

TEST_CASE("only a whole archive is unpacked, with its modes and attributes", "[agentlib][exec]") {
  if (!has_program("zstd")) {
    MARK_SKIPPED("zstd is not installed");
    return;
  }
  ExecWorld world;
  const TestDirectory volumes;
  const std::string volume = volumes.path() + "/data";
  std::filesystem::create_directory(volume);
  std::ofstream(volume + "/number") << "one";
  std::filesystem::permissions(volume + "/number", std::filesystem::perms(0666));
  const bool has_attributes =
      ::setxattr((volume + "/number").c_str(), "user.unit", "kg", 2, 0) == 0;
  const auto unpack = [&](std::uint64_t session, const std::string& to,
                          const std::string& archive) {
    REQUIRE(world.start(session, {to}, exec_unpack_volume));
    static_cast<void>(world.write(session, 0, archive, true));
    ExecWorld::Outcome outcome;
    world.read(session, outcome);
    return outcome;
  };

  REQUIRE(world.start(1, {volume}, exec_read_volume));
  REQUIRE(world.write(1, 0, "", true));
  ExecWorld::Outcome backup;
  world.read(1, backup);
  CHECK(backup.end.exit == TaskExit{});

  const auto half =
      unpack(2, volumes.path() + "/half", backup.output.substr(0, backup.output.size() / 2));
  CHECK(half.end.exit == TaskExit{.code = 1});
  CHECK_FALSE(half.error.empty());

  const std::string copy = volumes.path() + "/copy";
  CHECK(unpack(3, copy, backup.output).end.exit == TaskExit{});
  CHECK(contents_of(copy + "/number") == "one");
  CHECK(std::filesystem::status(copy + "/number").permissions() == std::filesystem::perms(0666));
  char unit[2] = {};
  const bool keeps_attributes =
      ::getxattr((copy + "/number").c_str(), "user.unit", unit, sizeof unit) == 2;
  CHECK(keeps_attributes == has_attributes);
}

TEST_CASE("a hundred megabytes pass through a command unchanged", "[agentlib][exec]") {
  ExecWorld world;
  constexpr std::size_t part_size = 256 * 1024;
  constexpr std::uint64_t size = 100 << 20;
  const auto part_at = [](std::uint64_t offset) {
    std::string part(part_size, '\0');
    for (std::size_t i = 0; i < part.size(); i += 8) {
      const std::uint64_t word = (offset + i) * 0x9e3779b97f4a7c15u;
      std::memcpy(part.data() + i, &word, sizeof word);
    }
    return part;
  };
  REQUIRE(world.start(1, {"cat"}));
  std::thread writer([&] {
    for (std::uint64_t offset = 0; offset < size; offset += part_size) {
      if (!world.write(1, offset, part_at(offset), offset + part_size == size)) return;
    }
  });
  std::uint64_t received = 0;
  std::uint64_t wrong = 0;
  std::string pending;
  bool ended = false;
  while (!ended) {
    auto body = world.ask([&](TaskCommands& all, TaskCommands::Answer answer) {
      all.read({.session = 1, .output = received, .wait = 5s}, std::move(answer));
    });
    if (!body) break;
    const auto& output = body->get<wire::ExecOutput>();
    received += output.output.size();
    ended = output.ended;
    pending += output.output.view();
    while (pending.size() >= part_size) {
      if (pending.compare(0, part_size, part_at(received - pending.size())) != 0) ++wrong;
      pending.erase(0, part_size);
    }
  }
  writer.join();
  CHECK(received == size);
  CHECK(wrong == 0);
}

TEST_CASE("the input of a command that does not read waits, and is not lost if it is sent again",
          "[agentlib][exec]") {
  ExecWorld world;
  REQUIRE(world.start(1, {"sh", "-c", "read line; echo $line; cat | wc -c"}));
  REQUIRE(world.write(1, 0, "one\n"));
  REQUIRE(world.write(1, 0, "one\ntwo\n"));  // The answer was lost, and more has come since.
  REQUIRE(world.write(1, 8, "", true));
  ExecWorld::Outcome done;
  world.read(1, done);
  CHECK(done.output == "one\n4\n");
  CHECK_FALSE(world.write(1, 100, "later"));  // A part is missing.
}

TEST_CASE("a terminal has its size, passes on ctrl-C, and tells the exit code",
          "[agentlib][exec]") {
  ExecWorld world;
  REQUIRE(world.start(1,
                      {"sh", "-c",
                       "tty >&2; stty size; read line; stty size; trap 'echo caught; exit 3' INT; "
                       "echo ready; while :; do sleep 0.05; done"},
                      exec_terminal, {.rows = 33, .columns = 101}));
  ExecWorld::Outcome done;
  world.read(1, done, "33 101");
  CHECK(done.output.find("/dev/pts/") != std::string::npos);
  REQUIRE(world.control({.session = 1, .size = {.rows = 44, .columns = 55}}));
  REQUIRE(world.write(1, 0, "\n"));
  world.read(1, done, "44 55");
  world.read(1, done, "ready");
  REQUIRE(world.write(1, 1, "\x03"));
  world.read(1, done);
  CHECK(done.output.find("caught") != std::string::npos);
  CHECK(done.end.exit == TaskExit{.code = 3});
}

TEST_CASE("a task with a terminal begins with its client, and ends with it", "[agentlib][exec]") {
  ExecWorld world("stty size; read line; echo got $line; exit 7", StandardInput::terminal);
  const auto connect = [&](std::uint64_t session) {
    return world.start(session, {}, exec_input, {.rows = 33, .columns = 101}).has_value();
  };
  REQUIRE(eventually([&] { return connect(1); }));
  CHECK(connect(1));  // The answer was lost.
  ExecWorld::Outcome done;
  world.read(1, done, "33 101");
  CHECK_FALSE(connect(2));
  CHECK(eventually([&] { return world.state == TaskState::running; }));
  REQUIRE(world.write(1, 0, "this\n"));
  world.read(1, done);
  CHECK(done.output.find("got this") != std::string::npos);
  CHECK(done.end.exit == TaskExit{.code = 7});
  CHECK(eventually([&] { return world.state == TaskState::failed; }));

  ExecWorld other("echo $$; exec sleep 1000", StandardInput::terminal);
  REQUIRE(eventually([&] { return other.start(1, {}, exec_input).has_value(); }));
  ExecWorld::Outcome pid;
  other.read(1, pid, "\n");
  runtime::run_on_node(other.host(), [&] { other.commands->close(1); });
  CHECK(eventually([&] { return other.state == TaskState::failed; }));
}

TEST_CASE("a task reads what its client sends, and writes to its files", "[agentlib][exec]") {
  ExecWorld world("cat; exit 3", StandardInput::client);
  REQUIRE(eventually([&] { return world.start(1, {}, exec_input).has_value(); }));
  REQUIRE(world.write(1, 0, "one\ntwo\n", true));
  ExecWorld::Outcome done;
  world.read(1, done);
  CHECK(done.end.exit == TaskExit{.code = 3});
  CHECK(contents_of(world.sandbox() + "/stdout") == "one\ntwo\n");
}

TEST_CASE("a command gets signals", "[agentlib][exec]") {
  ExecWorld world;
  REQUIRE(
      world.start(1, {"sh", "-c", "trap 'exit 5' TERM; echo ready; while :; do sleep 0.05; done"}));
  ExecWorld::Outcome done;
  world.read(1, done, "ready");
  REQUIRE(world.control({.session = 1, .signal = SIGTERM}));
  world.read(1, done);
  CHECK(done.end.exit == TaskExit{.code = 5});
}

TEST_CASE("a command ends with its task", "[agentlib][exec]") {
  ExecWorld world;
  REQUIRE(world.start(1, {"sh", "-c", "sleep 1000 & echo $! $$; wait"}));
  ExecWorld::Outcome done;
  world.read(1, done, "\n");
  world.agent->kill(TaskId("t"));
  world.read(1, done);
  CHECK(done.end.problem == "the task has ended");
  std::istringstream pids(done.output);
  for (std::string pid; pids >> pid;) CHECK(eventually([&] { return !exists(pid); }));
  CHECK(world.run({"true"}).end.problem.find("the task does not run") == 0);
}

TEST_CASE("a command whose client is gone leaves no process behind", "[agentlib][exec]") {
  ExecWorld world;
  REQUIRE(world.start(1, {"sh", "-c", "trap '' HUP; setsid sleep 1000 & echo $! $$; wait"}));
  ExecWorld::Outcome done;
  world.read(1, done, "\n");
  runtime::run_on_node(world.host(), [&] { world.commands->close(1); });
  std::istringstream pids(done.output);
  for (std::string pid; pids >> pid;) CHECK(eventually([&] { return !exists(pid); }));
  CHECK(world.state == TaskState::running);
}

TEST_CASE("health checks run in the task, and explain a failure", "[agentlib][exec]") {
  ExecWorld world;
  std::unique_ptr<TaskProber> prober;
  runtime::run_on_node(
      world.host(), [&] { prober = std::make_unique<TaskProber>(world.host(), *world.commands); });
  const auto check = [&](const HealthCheck& wanted) {
    std::promise<std::string> promise;
    world.host().post([&] {
      prober->begin(world.key, 1, wanted,
                    [&](const std::string& problem) { promise.set_value(problem); });
    });
    return promise.get_future().get();
  };
  CHECK(check({.command = {"sh", "-c", "test $CLUSTER_TASK = t"}}).empty());
  CHECK(check({.command = {"sh", "-c", "echo first; echo too slow; exit 2"}}) ==
        "exit code 2: too slow");
  const SilentPort silent;
  CHECK(check({.kind = CheckKind::tcp, .port = silent.port()}) ==
        "exit code 1: port " + std::to_string(silent.port()) + ": Connection refused");
  CHECK(check({.kind = CheckKind::tcp, .port = world.agent->endpoint().port}).empty());
  runtime::run_on_node(world.host(), [&] { prober.reset(); });
}

TEST_CASE("checks that are too many wait for others, and say when they begin", "[agentlib][exec]") {
  ExecWorld world;
  std::unique_ptr<TaskProber> prober;
  std::vector<std::string> news;  // Node thread only.
  std::promise<void> all_done;
  runtime::run_on_node(world.host(), [&] {
    prober = std::make_unique<TaskProber>(world.host(), *world.commands, 1);
    prober->on_queue([&](const TaskKey&, std::uint64_t number, bool waits) {
      news.push_back(std::to_string(number) + (waits ? " waits" : " begins"));
    });
    for (const std::uint64_t number : {1, 2}) {
      prober->begin(world.key, number, {.command = {"true"}}, [&, number](const std::string& why) {
        news.push_back(std::to_string(number) + " ended" + why);
        if (number == 2) all_done.set_value();
      });
    }
  });
  REQUIRE(all_done.get_future().wait_for(20s) == std::future_status::ready);
  runtime::run_on_node(world.host(), [&] { prober.reset(); });
  CHECK(news == std::vector<std::string>{"2 waits", "1 ended", "2 begins", "2 ended"});
}

TEST_CASE("hanging checks do not delay those of another project", "[agentlib][exec]") {
  ExecWorld world;
  std::unique_ptr<TaskProber> prober;
  std::vector<std::uint64_t> queued;
  runtime::run_on_node(world.host(), [&] {
    prober = std::make_unique<TaskProber>(world.host(), *world.commands, 16);
    prober->on_queue([&](const TaskKey&, std::uint64_t number, bool) { queued.push_back(number); });
    const TaskKey other{jobs_framework(), TaskId("blog~web.1.main.0.1")};
    for (std::uint64_t number = 1; number <= 19; ++number)
      prober->begin(number <= 17 ? world.key : other, number, {.command = {"sleep", "1000"}},
                    [](const std::string&) {});
    prober->abandon_all();
  });
  runtime::run_on_node(world.host(), [&] { prober.reset(); });
  CHECK(queued == std::vector<std::uint64_t>{17, 19});
}

TEST_CASE("a task that hangs is restarted in its sandbox until it is healthy", "[agentlib][exec]") {
  TestDirectory directory;
  std::mutex mutex;
  std::vector<TaskStatus> statuses;
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  AgentOptions options;
  options.directory = directory.path();
  options.resources = Resources::parse("cpus:4;mem:1000").value();
  options.supervisor = CLUSTER_TEST_SUPERVISOR;
  options.cgroups = false;
  auto agent = Agent::start(runtime, options);
  REQUIRE(agent);
  agent->on_task([&](const TaskStatus& status) {
    std::lock_guard lock(mutex);
    statuses.push_back(status);
  });
  const auto latest = [&] {
    std::lock_guard lock(mutex);
    return statuses.empty() ? TaskStatus{} : statuses.back();
  };
  // The first run hangs without its mark, the second one sets it.
  TaskSpec spec = shell_task("t",
                             "echo run >> runs; test -n \"$CLUSTER_RESTARTS\" && touch alive; "
                             "exec sleep 1000",
                             100ms);
  spec.settings.checks = {
      {.command = {"test", "-e", "alive"}, .grace = 0s, .interval = 100ms, .failures_max = 2}};
  spec.settings.restart = {.restarts_max = 3, .delay = 10ms};
  REQUIRE(agent->launch(spec).get());

  CHECK(eventually([&] { return latest().healthy == true; }));

  CHECK(latest().state == TaskState::running);
  CHECK(contents_of(agent->sandbox_of(spec.id) + "/runs") == "run\nrun\n");
  CHECK(agent->stop(true).get());
  // The observer runs on the delivery thread, for which `get` does not wait.
  CHECK(eventually([&] { return latest().state == TaskState::killed; }));
}

TEST_CASE("a role leaves exec sessions for others", "[agentlib][exec]") {
  ExecWorld world;
  std::uint64_t session = 0;
  const auto start = [&](const char* role, bool has_share = true) {
    std::ofstream(task_directory(world.directory(), world.key) + "/" + job_role_file) << role;
    return world.ask([&](TaskCommands& all, TaskCommands::Answer answer) {
      all.start({.session = ++session,
                 .task = world.key,
                 .way = exec_command,
                 .arguments = {"true"},
                 .has_share = has_share},
                std::move(answer));
    });
  };
  for (int i = 0; i < 128; ++i) REQUIRE(start("shop"));
  const auto refused = start("shop/web");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::overloaded);
  REQUIRE(world.control({.session = 1, .close = true}));
  CHECK(start("shop"));
  CHECK(start("blog"));
  CHECK(start("shop", false));
}
