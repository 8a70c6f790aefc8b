// Tests what tasks of jobs leave for later stages, results and files, and how those get the files.
#include "agentlib/access/stage_outputs.hpp"

#include <sys/stat.h>

#include <functional>
#include <mutex>

#include "agentlib/preparation/task_files.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/process/task_result.hpp"
#include "api/outputs/stage_copies.hpp"
#include "api/wire/exec_messages.hpp"
#include "tests/unit/agentlib/launcher_world.hpp"

using namespace agent_test;
namespace fs = std::filesystem;

namespace {

TaskSpec job_task(const std::string& id, const std::string& shell,
                  std::vector<std::string> outputs = {}) {
  TaskSpec spec = shell_task(id, shell);
  spec.job = JobRef{.job = JobId("j"), .attempt = 1};
  spec.settings.outputs = std::move(outputs);
  return spec;
}

// An agent that has files of the task "maker", and answers as a real one does.
class PlayedAgent {
 public:
  explicit PlayedAgent(const std::string& task) {
    const std::string file = directory_.path() + "/stream";
    const int out = ::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    REQUIRE(send_stage_outputs(task, out, [](const std::string& what) { FAIL(what); }));
    ::close(out);
    stream_ = contents_of(file);
  }

  AskAgent asker() {
    return [this](const std::optional<admin::AgentTarget>& agent, const wire::AdminBody& request,
                  const std::function<void(Result<wire::AdminBody>)>& on_answer) {
      std::lock_guard lock(mutex_);
      asked_ = agent ? std::optional(agent->endpoint) : std::nullopt;
      on_answer(answer(request));
    };
  }
  std::optional<Endpoint> asked() {
    std::lock_guard lock(mutex_);
    return asked_;
  }

  std::atomic<int> busy = 0;       // It refuses so many copies.
  std::atomic<int> breaks = 0;     // So many copies end in the middle.
  std::atomic<int> exit_code = 0;  // The sender's.
  std::atomic<int> closed = 0;

 private:
  Result<wire::AdminBody> answer(const wire::AdminBody& request) {
    if (const auto* start = request.get_if<wire::StartExec>()) {
      CHECK(start->kind == wire::ExecKind::read_outputs);
      CHECK(start->task == TaskId("maker"));
      CHECK(start->arguments == std::vector<std::string>{"reader"});
      if (busy > 0) return --busy, Error{Errc::overloaded, "busy"};
      return wire::AdminBody(wire::Done{});
    }
    if (const auto* read = request.get_if<wire::ReadExec>()) {
      constexpr std::size_t part = 100'000;
      if (breaks > 0 && read->output > 0) return --breaks, Error{Errc::unreachable, "gone"};
      const std::string data = stream_.substr(static_cast<std::size_t>(read->output), part);
      wire::ExecOutput output{.output = Bytes(ByteView(data))};
      output.ended = read->output + data.size() == stream_.size();
      if (!output.ended) return wire::AdminBody(std::move(output));
      output.exit = TaskExit{.code = exit_code};
      if (exit_code != 0) output.error = Bytes("first\nthey are not kept any more\n");
      return wire::AdminBody(std::move(output));
    }
    CHECK(request.get<wire::ControlExec>().close);
    ++closed;
    return wire::AdminBody(wire::Done{});
  }

  TestDirectory directory_;
  std::string stream_;
  std::mutex mutex_;
  std::optional<Endpoint> asked_;
};

// The directory of a task with 300 KB in parts/numbers, and a sandbox for its files.
struct CopyWorld {
  CopyWorld() {
    fs::create_directories(from.path() + "/sandbox/parts");
    fs::create_directories(sandbox());
    std::ofstream(from.path() + "/sandbox/parts/numbers") << counted(0, 300'000);
    std::ofstream(from.path() + "/sandbox/private") << "private";
    REQUIRE(list_stage_outputs(from.path(), {"parts/numbers"}) == 0);
    agent.emplace(from.path());
    options = {.has_outputs = std::bind_front(has_stage_outputs, to.path()),
               .ask = agent->asker(),
               .patience = 0s,
               .pause = 1ms};
  }
  std::string sandbox() const { return to.path() + "/sandbox"; }
  Result<void> copy(std::uint64_t bytes_max = 0) {
    return copy_stage_files(
        options, {.task = key_of("reader"), .sandbox = sandbox(), .bytes_max = bytes_max},
        {.task = "maker", .agent = "10.0.0.7:5051", .path = "inputs/make"}, {});
  }
  std::string problem(std::uint64_t bytes_max = 0) {
    const auto copied = copy(bytes_max);
    return copied ? "" : copied.error().context;
  }
  bool has_all() const {
    const std::string inputs = sandbox() + "/inputs/make";
    return contents_of(inputs + "/parts/numbers") == counted(0, 300'000) &&
           !fs::exists(inputs + "/private");
  }

  TestDirectory from;
  TestDirectory to;
  std::optional<PlayedAgent> agent;
  StageCopyOptions options;
};

const std::string copy_failed =
    "cannot copy the files of task maker from the agent at 10.0.0.7:5051: ";

}  // namespace

TEST_CASE("a task of a job that succeeds leaves what it wrote to CLUSTER_RESULT",
          "[agentlib][stages]") {
  struct Case {
    const char* command;
    const char* data;
    const char* problem;  // Empty: the task has succeeded.
  };
  const auto [command, data, problem] = GENERATE(values<Case>({
      {"printf 'yes\\n' > $CLUSTER_RESULT", "yes\n", ""},
      {"true", "", ""},
      {"> $CLUSTER_RESULT", "", ""},
      {"printf %4097s x > $CLUSTER_RESULT", "", "it has 4097 bytes, and the most is 4096"},
      {"printf '\\377' > $CLUSTER_RESULT", "", "not valid UTF-8"},
      {"printf 'a\\0b' > $CLUSTER_RESULT", "", "NUL"},
      {"echo secret > other; ln -s other $CLUSTER_RESULT", "", "it is a link"},
      {"echo secret > other; ln other $CLUSTER_RESULT", "", "another name"},
      {"mkfifo $CLUSTER_RESULT", "", "not a regular file"},
      {"mkdir $CLUSTER_RESULT", "", "not a regular file"},
  }));
  INFO(command);
  LauncherWorld world;
  world.open();
  world.launch(job_task("t", command));

  const auto end = world.await_end("t");

  REQUIRE(end);
  CHECK(end->exit == TaskExit{});
  CHECK(end->data == data);
  CHECK(end->reason == (*problem == '\0' ? "" : "result"));
  CHECK_THAT(end->message, Catch::Contains(problem));
}

TEST_CASE("only tasks of jobs that succeed have a result", "[agentlib][stages]") {
  LauncherWorld world;
  world.open();
  world.launch(shell_task("other", "echo -$CLUSTER_RESULT-; echo x > .cluster-result"));
  world.launch(job_task("bad", "echo x > $CLUSTER_RESULT; exit 3"));

  CHECK(world.await_end("other") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("other") == "--\n");
  CHECK(world.await_end("bad") == TaskEnd{.exit = TaskExit{.code = 3}});
}

TEST_CASE("the next agent finds what a task left that ended in between", "[agentlib][stages]") {
  LauncherWorld world;
  world.open();
  const TaskSpec spec = job_task(
      "t", "while [ ! -e go ]; do sleep 0.02; done; echo x > $CLUSTER_RESULT; echo y > out",
      {"out"});
  world.launch(spec);
  REQUIRE(eventually([&] { return world.seen->has_started("t"); }));
  world.close();
  const std::string run = run_directory(world.path(), key_of("t"));
  std::ofstream(sandbox_directory(world.path(), key_of("t")) + "/go").put('\n');
  REQUIRE(eventually([&] { return read_end(run).has_value(); }));

  world.open({known_row(spec)});

  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}, .data = "x\n"});
  CHECK(read_stage_outputs(task_directory(world.path(), key_of("t"))) ==
        std::vector<std::string>{"out"});
}

TEST_CASE("results that no agent has stored before a reboot are lost", "[agentlib][stages]") {
  const bool has_outputs = GENERATE(false, true);
  const TaskSpec spec = has_outputs ? job_task("t", "echo y > out", {"out"})
                                    : job_task("t", "echo x > $CLUSTER_RESULT");
  LauncherWorld world;
  world.open();
  world.launch(spec);
  REQUIRE(world.await_end("t"));
  world.close();
  const std::string run = run_directory(world.path(), key_of("t"));
  ProcessMark supervisor = read_mark(run, supervisor_file).value();
  supervisor.boot = "an-earlier-boot";
  REQUIRE(write_file(run, supervisor_file, encode(supervisor), {}) == 0);

  world.open({known_row(spec)});

  const auto end = world.await_end("t");
  REQUIRE(end);
  CHECK(end->reason == "machine_restarted");
}

TEST_CASE("the digest of outputs changes with what their readers get", "[agentlib][stages]") {
  const auto [change, is_same] = GENERATE(table<const char*, bool>({
      {"touch -d 2001-01-01 out/a", true},
      {"mv out/a x; mv out/d y; mv y out/d; cp x out/a", true},
      {"echo other > private; mkfifo out/pipe", true},
      {"cp --sparse=never out/d/sparse x; mv x out/d/sparse", true},
      {"echo 2 > out/a", false},
      {"mv out/a out/b", false},
      {"chmod +x out/a", false},
      {"mkdir out/d/empty", false},
      {"ln -sf d out/link", false},
      {"truncate -s +1 out/d/sparse", false},
      {"printf x | dd of=out/d/sparse bs=1 seek=2000000 conv=notrunc", false},
  }));
  INFO(change);
  const std::string make =
      "set -e; mkdir -p out/d; echo 1 > out/a; ln -s a out/link; truncate -s 3M out/d/sparse; ";
  LauncherWorld world;
  world.open();

  world.launch(job_task("first", make, {"out"}));
  world.launch(job_task("second", make + change, {"out"}));

  const std::uint64_t first = world.await_end("first").value().outputs_digest;
  const std::uint64_t second = world.await_end("second").value().outputs_digest;
  REQUIRE(first != 0);
  REQUIRE(second != 0);
  CHECK((first == second) == is_same);
}

TEST_CASE("a task that is restarted does not keep its earlier result", "[agentlib][stages]") {
  LauncherWorld world;
  world.open();
  const TaskSpec spec =
      job_task("t", "if [ -z \"$CLUSTER_RESTARTS\" ]; then echo x > $CLUSTER_RESULT; exit 1; fi");
  world.launch(spec);
  REQUIRE(world.await_end("t") == TaskEnd{.exit = TaskExit{.code = 1}});
  // The launcher begins anew after each restart of the agent, and reports ends again.
  world.close();
  TaskRow row = known_row(spec);
  row.restarts = 1;
  row.is_restarting = true;
  world.open({row});
  world.call([&](Launcher& launcher) { launcher.restart(row.key, row.spec, false, 1); });
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
}

TEST_CASE("a task without one of its outputs has failed", "[agentlib][stages]") {
  struct Case {
    const char* command;
    const char* problem;  // Empty: the task has succeeded.
  };
  const auto [command, problem] = GENERATE(values<Case>({
      {"mkdir -p a/b; echo x > a/b/c", ""},
      {"mkdir a; echo x > c; ln -s ../c a/b", "the output \"a/b/c\" is missing"},
      {"mkdir -p d/b a; echo x > d/b/c; ln -s ../d/b a/b", ""},
      {"true", "the output \"a/b/c\" is missing"},
      {"mkdir -p a/b; ln -s /etc/passwd a/b/c", "leads out of the task's sandbox"},
      {"mkdir -p a/b; ln -s ../../../run/order a/b/c", "leads out of the task's sandbox"},
      {"mkdir -p a/b; mkfifo a/b/c", "neither a file nor a directory"},
  }));
  INFO(command);
  LauncherWorld world;
  world.open();
  world.launch(job_task("t", command, {"./a//b/c"}));

  const auto end = world.await_end("t");

  REQUIRE(end);
  CHECK(end->reason == (*problem == '\0' ? "" : "outputs"));
  CHECK_THAT(end->message, Catch::Contains(problem));
  // An agent that starts again before the end was stored finds the same.
  world.close();
  world.open({known_row(job_task("t", command, {"./a//b/c"}))});
  CHECK(world.await_end("t") == end);

  world.call([](Launcher& launcher) { launcher.forget(key_of("t")); });
  CHECK(eventually([&] {
    const bool has_outputs = !read_stage_outputs(task_directory(world.path(), key_of("t"))).empty();
    return has_outputs == (*problem == '\0');
  }));
}

TEST_CASE("outputs outside of the sandbox are refused before the start", "[agentlib][stages]") {
  LauncherWorld world;
  world.open();
  world.launch(job_task("t", "true", {"../../other/sandbox"}));
  const auto end = world.await_end("t");
  REQUIRE(end);
  CHECK(end->reason == "launch_failed");
  CHECK_THAT(end->message, Catch::Contains("no path below the task's sandbox"));
}

TEST_CASE("a task gets the outputs of another one, and nothing else", "[agentlib][stages]") {
  CopyWorld world;
  REQUIRE(world.copy());
  CHECK(world.has_all());
  CHECK(world.agent->asked() == Endpoint{"10.0.0.7", 5051});
  CHECK(world.agent->closed == 1);
}

TEST_CASE("an agent asks itself for files that it has", "[agentlib][stages]") {
  CopyWorld world;
  const std::string own = task_directory(world.to.path(), key_of("maker"));
  fs::create_directories(own);
  REQUIRE(list_stage_outputs(own, {"parts/numbers"}) == 0);
  REQUIRE(world.copy());
  CHECK(world.has_all());
  CHECK(world.agent->asked() == std::nullopt);
}

TEST_CASE("a copy begins again when its agent was away or busy", "[agentlib][stages]") {
  CopyWorld world;
  world.options.patience = 1min;
  world.agent->busy = 1;
  world.agent->breaks = 1;
  REQUIRE(world.copy());
  CHECK(world.has_all());
}

TEST_CASE("a copy that cannot succeed says why", "[agentlib][stages]") {
  CopyWorld world;
  SECTION("its agent is away for too long") {
    world.agent->breaks = 10;
    CHECK(world.problem() == copy_failed + "gone");
  }
  SECTION("the files are gone") {
    world.options.patience = 1min;
    world.agent->exit_code = 1;
    CHECK(world.problem() == copy_failed + "they are not kept any more");
  }
  SECTION("they are larger than the task's disk") {
    CHECK_THAT(world.problem(100 << 10), Catch::Contains("larger than the task's disk"));
  }
  SECTION("the disk is full") {
    world.options.is_full = [] { return true; };
    const auto copied = world.copy();
    REQUIRE_FALSE(copied);
    CHECK(copied.error().code == Errc::disk_full);
  }
}

TEST_CASE("no link in the sandbox leads a copy out of it", "[agentlib][stages]") {
  CopyWorld world;
  TestDirectory outside;
  fs::create_directory_symlink(outside.path(), world.sandbox() + "/inputs");
  static_cast<void>(world.copy());
  CHECK(fs::is_empty(outside.path()));
}

TEST_CASE("a failed copy is the reason of the task's end", "[agentlib][stages]") {
  const Error gone{Errc::unreachable, "gone"};
  CHECK(end_of_failed_preparation(gone, "files") == TaskEnd{.reason = "files", .message = "gone"});
  CHECK(end_of_failed_preparation(gone, "image") == TaskEnd{.reason = "source", .message = "gone"});
  CHECK(end_of_failed_preparation({Errc::disk_full, "full"}, "files").reason == "disk");
}
