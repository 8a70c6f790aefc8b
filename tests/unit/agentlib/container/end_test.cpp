// Tests how tasks in containers are limited, how they end, and that nothing of them remains.
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/exec_process.hpp"
#include "agentlib/container/capabilities.hpp"
#include "agentlib/process/task_process.hpp"
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

namespace {

bool has_process(const ProcessMark& mark) {
  auto stat = stat_of(mark.pid);
  return is_alive(mark) && stat && stat->state != 'Z';
}

}  // namespace

TEST_CASE("a task's limits are those of its settings", "[container]") {
  TaskSpec spec = shell_task("t", "ulimit -Sn; ulimit -Hn; ulimit -Sc");
  spec.settings.limits = {{"nofile", {.soft = 100, .hard = 200}}, {"core", {.soft = 0, .hard = 0}}};
  CHECK(output_of(spec) == "100\n200\n0\n");
  spec.settings.limits = {{"nofiles", {}}};
  CHECK(output_of(spec).find("there is no limit 'nofiles'") != std::string::npos);
  spec.settings.limits = {{"nofile", {.soft = 100, .hard = UINT64_MAX}}};
  CHECK(output_of(spec).find("limits: nofile can be at most ") != std::string::npos);
}

TEST_CASE("commands inside a task get its limits, also those above the agent's own",
          "[container]") {
  if ((own_capabilities() >> CAP_SYS_RESOURCE & 1) == 0) {
    MARK_SKIPPED("this user may not raise limits (CAP_SYS_RESOURCE)");
    return;
  }
  OpenDirectory directory;
  const auto image = make_busybox_image(directory.path());
  if (!image) return;
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit low{.rlim_cur = 500, .rlim_max = 500};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &low) == 0);
  TaskSpec spec = shell_task("t", "echo up; sleep 1000");
  spec.settings.limits = {{"nofile", {.soft = 600, .hard = 600}}};
  ContainedTask task(directory.path(), spec, &*image);
  const bool is_up = eventually([&] { return task.output() == "up\n"; });
  const auto command =
      start_exec(CLUSTER_TEST_SUPERVISOR, task.run(),
                 {.way = exec_command, .arguments = {"sh", "-c", "ulimit -Hn >/sandbox/limit"}});
  CHECK(eventually([&] { return contents_of(task.sandbox() + "/limit") == "600\n"; }));
  CHECK(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(is_up);
  REQUIRE(command);
  for (const int file : {command->link, command->input, command->output, command->error}) {
    ::close(file);
  }
  ::waitpid(command->supervisor, nullptr, 0);
}

TEST_CASE("a kernel that forbids user namespaces is named as the reason, and not a full disk",
          "[container]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("only root can forbid them for a part of this test");
    return;
  }
  const std::string result = as_ordinary_user([]() -> std::string {
    // The limit holds for the children of a new namespace, and not for the machine.
    if (::unshare(CLONE_NEWUSER) != 0) return "no namespaces";
    std::ofstream("/proc/sys/user/max_user_namespaces") << "0";
    return output_of(isolated_task("t", "true"));
  });
  if (result == "no namespaces") {
    MARK_SKIPPED("there are no user namespaces here");
    return;
  }
  CHECK(result.find("could not create namespaces, which the kernel forbids") != std::string::npos);
}

TEST_CASE("a fork bomb is held to its number of processes", "[container][cgroup]") {
  TestCgroups cgroups;
  if (!cgroups.has("pids")) return;
  OpenDirectory directory;
  TaskSpec spec = isolated_task("t",
                                "i=0; while [ $i -lt 50 ]; do sleep 1000 & i=$((i+1)); done; "
                                "echo all");
  spec.settings.processes_max = 10;
  ContainedTask task(directory.path(), spec, nullptr, cgroups.get());
  REQUIRE(task.problem().empty());
  task.await_end();
  CHECK(task.output().empty());
  CHECK(task.output("stderr").find("fork") != std::string::npos);
}

TEST_CASE("a task runs only on the processors of its cpuset", "[container][cgroup]") {
  TestCgroups cgroups;
  if (!cgroups.has("cpuset")) return;
  OpenDirectory directory;
  TaskSpec spec = shell_task("t", "grep Cpus_allowed_list /proc/self/status");
  spec.settings.cpuset = "0";
  ContainedTask task(directory.path(), spec, nullptr, cgroups.get());
  REQUIRE(task.problem().empty());
  task.await_end();
  CHECK(task.output() == "Cpus_allowed_list:\t0\n");
}

TEST_CASE("memory exhaustion in a pid namespace is the task's own limit", "[container][cgroup]") {
  TestCgroups cgroups;
  if (!cgroups.has("pids")) return;
  OpenDirectory directory;
  TaskSpec spec = isolated_task("t", "x=a; while :; do x=$x$x; done");
  spec.resources = Resources::parse("cpus:1;mem:16").value();
  ContainedTask task(directory.path(), spec, nullptr, cgroups.get());
  REQUIRE(task.problem().empty());
  const ExitRecord end = task.await_end();
  CHECK(end.kind == ExitRecord::Kind::signaled);
  CHECK(end.memory == OutOfMemory::own_limit);
}

TEST_CASE("exit codes and signals come out of a pid namespace", "[container]") {
  OpenDirectory directory;
  ContainedTask code(directory.path(), isolated_task("code", "exit 7"));
  CHECK(code.await_end() == ExitRecord{.kind = ExitRecord::Kind::exited, .number = 7});
  ContainedTask signal(directory.path(), isolated_task("signal", "kill -SEGV $$"));
  CHECK(signal.await_end() == ExitRecord{.kind = ExitRecord::Kind::signaled, .number = SIGSEGV});
  TaskSpec missing = isolated_task("missing", "");
  missing.command = {.argv = {"no-such-program"}};
  ContainedTask failed(directory.path(), missing);
  CHECK(failed.await_end().message == "could not run 'no-such-program': No such file or directory");
}

TEST_CASE("a failure is no success if the limit of open files leaves init no descriptor",
          "[container]") {
  OpenDirectory directory;
  const auto image = make_busybox_image(directory.path());
  if (!image) return;
  const auto end_of = [&](const std::string& id, const std::string& shell) {
    TaskSpec spec = shell_task(id, shell);
    spec.settings.limits = {{"nofile", {.soft = 3, .hard = 3}}};
    return ContainedTask(directory.path(), spec, &*image).await_end().number;
  };
  CHECK(end_of("code", "exit 9") == 9);
  CHECK(end_of("signal", "kill -SEGV $$") == 128 + SIGSEGV);
}

TEST_CASE("SIGTERM reaches a task in a pid namespace, and SIGKILL one that ignores it",
          "[container]") {
  OpenDirectory directory;
  ContainedTask polite(directory.path(), isolated_task("polite",
                                                       "trap 'echo bye; exit 3' TERM; echo up; "
                                                       "while :; do sleep 0.01; done"));
  REQUIRE(eventually([&] { return polite.output() == "up\n"; }));
  polite.signal(terminate_signal);
  CHECK(polite.await_end().number == 3);
  CHECK(polite.output() == "up\nbye\n");

  ContainedTask deaf(directory.path(), isolated_task("deaf",
                                                     "trap '' TERM; echo up; "
                                                     "while :; do sleep 0.01; done"));
  REQUIRE(eventually([&] { return deaf.output() == "up\n"; }));
  deaf.signal(terminate_signal);
  deaf.signal(destroy_signal);
  CHECK(deaf.await_end() ==
        ExitRecord{.kind = ExitRecord::Kind::signaled, .number = SIGKILL, .was_stopped = true});
}

TEST_CASE("nothing of a task remains after its end or after its supervisor's death",
          "[container]") {
  // The stray leaves its session, forks twice and closes its outputs.
  const std::string script =
      "setsid sh -c 'sleep 1000 & sleep 1000' >/dev/null 2>&1 </dev/null & "
      "readlink /proc/self/ns/pid; ";
  const auto is_gone = [](const std::string& space) {
    for (pid_t pid : all_processes()) {
      std::error_code error;
      auto own = std::filesystem::read_symlink("/proc/" + std::to_string(pid) + "/ns/pid", error);
      auto stat = stat_of(pid);
      if (!error && space.starts_with(own.string()) && stat && stat->state != 'Z') return false;
    }
    return true;
  };
  OpenDirectory directory;
  ContainedTask ended(directory.path(), isolated_task("ended", script + "exit 0"));
  ended.await_end();
  REQUIRE(ended.output().starts_with("pid:"));
  CHECK(is_gone(ended.output()));

  ContainedTask orphan(directory.path(), isolated_task("orphan", script + "sleep 1000"));
  REQUIRE(eventually([&] { return orphan.output().ends_with("\n"); }));
  CHECK_FALSE(is_gone(orphan.output()));
  auto first = orphan.mark(started_file);
  REQUIRE(first);
  CHECK(has_process(*first));
  orphan.signal(SIGKILL);
  CHECK(eventually([&] { return is_gone(orphan.output()); }));
}

// The pages of the program do not count: all supervisors of a machine share them.
TEST_CASE("a supervisor of a container has less than 400 KiB of its own", "[container]") {
#if defined(CLUSTER_TEST_SANITIZED)
  return MARK_SKIPPED("sanitizers take megabytes in each process");
#endif
  OpenDirectory directory;
  ContainedTask task(directory.path(), isolated_task("t", "echo up; sleep 1000"));
  REQUIRE(eventually([&] { return task.output() == "up\n"; }));
  std::size_t total = 0;
  for (const char* file : {supervisor_file, started_file}) {
    auto mark = task.mark(file);
    REQUIRE(mark);
    std::istringstream lines(contents_of("/proc/" + std::to_string(mark->pid) + "/smaps_rollup"));
    for (std::string word; lines >> word;) {
      std::size_t kib = 0;
      if (word == "Anonymous:" && lines >> kib) total += kib;
    }
  }
  if (total == 0) MARK_SKIPPED("the kernel does not tell the memory of a process");
  CHECK(total < 400);
}
