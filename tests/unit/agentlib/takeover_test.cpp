// Tests that an agent takes over the directory of one of the first version, whose tasks still run.
//
// The first agents' checkpoint in data/ was written by that version. Its supervisor is played by
// this test. CLUSTER_FIRST_SUPERVISOR can name the real program.
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <map>
#include <mutex>

#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "base/bytes/compression.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

std::string fields(const std::vector<std::pair<std::string, std::string>>& all) {
  std::string text;
  for (const auto& [name, value] : all) text += name + '\0' + value + '\0';
  return text;
}

// The first version did not know pid namespaces.
std::string first_mark(pid_t pid) {
  const ProcessMark mark = mark_of(pid);
  return fields({{"pid", std::to_string(mark.pid)},
                 {"start_time", std::to_string(mark.start_time)},
                 {"boot", mark.boot}});
}

std::string first_exit(const std::string& kind, int number) {
  return fields({{"kind", kind},
                 {"number", std::to_string(number)},
                 {"out_of_memory", "0"},
                 {"message", ""}});
}

// Runs the shell command in its sandbox as a supervisor of the first version did.
[[noreturn]] void supervise(const std::string& run, const std::string& sandbox, const char* shell) {
  ::setsid();
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  sigset_t signals;
  ::sigemptyset(&signals);
  for (const int number : {SIGCHLD, SIGTERM, SIGUSR1}) ::sigaddset(&signals, number);
  ::sigprocmask(SIG_SETMASK, &signals, nullptr);
  write_file(run, supervisor_file, first_mark(::getpid()), {.exclusive = true});
  const pid_t task = ::fork();
  if (task == 0) {
    ::setsid();
    ::sigprocmask(SIG_UNBLOCK, &signals, nullptr);
    const int output =
        ::open((sandbox + "/stdout").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    ::dup2(output, 1);
    ::execl("/bin/sh", "sh", "-c", shell, nullptr);
    ::_exit(127);
  }
  write_file(run, started_file, first_mark(task), {});
  for (;;) {
    const int number = ::sigwaitinfo(&signals, nullptr);
    if (number != SIGCHLD) {
      ::kill(-task, number == SIGTERM ? SIGTERM : SIGKILL);
      continue;
    }
    int status = 0;
    if (::waitpid(task, &status, WNOHANG) != task) continue;
    write_file(run, exit_file,
               WIFSIGNALED(status) ? first_exit("1", WTERMSIG(status))
                                   : first_exit("0", WEXITSTATUS(status)),
               {});
    ::_exit(0);
  }
}

class FirstDirectory {
 public:
  FirstDirectory() {
    const auto checkpoint = decompress(
        Bytes(contents_of(std::string(CLUSTER_TEST_DATA) + "/first_checkpoint.zst")).view(),
        1 << 20);
    REQUIRE(checkpoint);
    std::filesystem::create_directories(path() + "/checkpoint");
    std::ofstream(path() + "/checkpoint/data.mdb", std::ios::binary) << checkpoint->view();
  }

  const std::string& path() const { return directory_.path(); }
  std::string sandbox(const char* task) const {
    return sandbox_directory(path(), hosts_key(TaskId(task)));
  }
  // Creates the directories of a task, with its order as the first agent wrote it.
  std::string add(const char* task, const char* shell) const {
    const std::string run = run_directory(path(), hosts_key(TaskId(task)));
    std::filesystem::create_directories(sandbox(task));
    std::filesystem::create_directories(run);
    const std::string order = fields({{"sandbox", sandbox(task)},
                                      {"argument", "/bin/sh"},
                                      {"argument", "-c"},
                                      {"argument", shell},
                                      {"variable", "CLUSTER_SANDBOX=" + sandbox(task)},
                                      {"variable", "PATH=/usr/bin:/bin"},
                                      {"oom_file", ""}});
    REQUIRE(write_file(run, order_file, order, {}) == 0);
    return run;
  }

 private:
  TestDirectory directory_;
};

void run_first_supervisor(const std::string& run, const std::string& sandbox, const char* shell) {
  pid_t starter = 0;
  if (const char* program = std::getenv("CLUSTER_FIRST_SUPERVISOR")) {
    const auto started = start_supervisor(program, run);
    REQUIRE(started);
    starter = *started;
  } else if (starter = ::fork(); starter == 0) {
    if (::fork() == 0) supervise(run, sandbox, shell);
    ::_exit(0);
  }
  ::waitpid(starter, nullptr, 0);
}

}  // namespace

TEST_CASE("the tasks and the checkpoint of the first version's agents are taken over",
          "[agentlib][agent]") {
  const FirstDirectory directory;
  const char* shell = "echo up; exec sleep 1000";
  run_first_supervisor(directory.add("running", shell), directory.sandbox("running"), shell);
  const std::string ended = directory.add("ended", "exit 7");
  REQUIRE(write_file(ended, supervisor_file, first_mark(::getpid()), {}) == 0);
  REQUIRE(write_file(ended, exit_file, first_exit("0", 7), {}) == 0);
  REQUIRE(
      eventually([&] { return contents_of(directory.sandbox("running") + "/stdout") == "up\n"; }));

  std::mutex mutex;
  std::map<std::string, TaskStatus> latest;
  const auto state_of = [&](const std::string& task) {
    std::lock_guard lock(mutex);
    return latest[task].state;
  };
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  auto agent = Agent::start(
      runtime,
      {.directory = directory.path(), .supervisor = CLUSTER_TEST_SUPERVISOR, .cgroups = false});
  REQUIRE(agent);
  CHECK(agent->id() == AgentId("agent-0123456789abcdef"));
  agent->on_task([&](const TaskStatus& status) {
    std::lock_guard lock(mutex);
    latest[status.task.value()] = status;
  });

  CHECK(eventually([&] { return state_of("ended") == TaskState::failed; }));
  CHECK(latest["ended"].exit == TaskExit{.code = 7});
  // It was stored and never launched.
  CHECK(eventually([&] { return state_of("written") == TaskState::finished; }));
  CHECK(contents_of(directory.sandbox("written") + "/stdout") == "new\n");
  const auto process =
      read_mark(run_directory(directory.path(), hosts_key(TaskId("running"))), started_file);
  REQUIRE(process);
  CHECK(is_alive(*process));
  agent->kill(TaskId("running"));
  CHECK(eventually([&] { return state_of("running") == TaskState::killed; }));
  CHECK_FALSE(is_alive(*process));
}
