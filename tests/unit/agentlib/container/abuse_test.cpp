// Tests what programs do by accident: fork without end, fill memory, flood their output, close
// their files. Each harms only its own task.
#include <signal.h>

#include <cstdlib>

#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_process.hpp"
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

namespace {

// Returns the number after `name` in a file of the task's cgroups; none: no group has it.
std::optional<std::uint64_t> count_in_cgroups(const TaskCgroup& group, const std::string& file,
                                              const std::string& name) {
  for (const std::string& directory : group.directories) {
    const std::string text = "\n" + contents_of(directory + "/" + file);
    const std::size_t at = text.find("\n" + name + " ");
    if (at != std::string::npos) return std::strtoull(&text[at + name.size() + 2], nullptr, 10);
  }
  return std::nullopt;
}

}  // namespace

TEST_CASE("a shell that forks without end is stopped with everything that it started",
          "[container][cgroup]") {
  TestCgroups cgroups;
  if (!cgroups.has("pids")) return;
  OpenDirectory directory;
  // The first shell forks only once, before the others: it would exit if a fork of its own failed.
  TaskSpec spec = isolated_task("t", "bomb() { bomb | bomb & }; (bomb) & exec sleep 1000");
  spec.settings.processes_max = 30;
  ContainedTask task(directory.path(), spec, nullptr, cgroups.get());
  REQUIRE(task.problem().empty());
  CHECK(eventually([&] { return task.output("stderr").find("fork") != std::string::npos; }));
  task.signal(destroy_signal);
  CHECK(task.await_end().kind == ExitRecord::Kind::signaled);
  const TaskCgroup group =
      cgroups.get()->at(cgroup_name({framework, spec.id}), TaskClass::production);
  for (const std::string& one : group.directories) CHECK_FALSE(std::filesystem::exists(one));
}

TEST_CASE("a task that wants more processor time than it has is slowed down",
          "[container][cgroup]") {
  TestCgroups cgroups;
  if (cgroups.get() == nullptr) return;
  OpenDirectory directory;
  TaskSpec spec = shell_task("t", "while :; do :; done");
  spec.resources = Resources::parse("cpus:0.1;mem:64").value();
  ContainedTask task(directory.path(), spec, nullptr, cgroups.get());
  REQUIRE(task.problem().empty());
  const TaskCgroup group =
      cgroups.get()->at(cgroup_name({framework, spec.id}), TaskClass::production);
  if (!count_in_cgroups(group, "cpu.stat", "nr_throttled")) {
    MARK_SKIPPED("the kernel does not limit processor time here");
    return;
  }
  CHECK(eventually([&] { return count_in_cgroups(group, "cpu.stat", "nr_throttled") > 0u; }));
}

TEST_CASE("files in a task's memory count for its limit", "[container][cgroup]") {
  TestCgroups cgroups;
  OpenDirectory directory;
  const auto image = make_busybox_image(directory.path());
  if (!image || cgroups.get() == nullptr) return;
  TaskSpec spec =
      shell_task("t", "/bin/busybox head -c 100000000 /dev/zero >/dev/shm/big; exit $?");
  spec.resources = Resources::parse("cpus:1;mem:16").value();
  ContainedTask task(directory.path(), spec, &*image, cgroups.get());
  REQUIRE(task.problem().empty());
  const ExitRecord end = task.await_end();
  CHECK(end.memory == OutOfMemory::own_limit);
  CHECK(end.number != 0);
}

TEST_CASE("a flood of output leaves only its newest part, without a gap", "[container]") {
  OpenDirectory directory;
  constexpr OutputLimit limit{.file_bytes_max = 256 << 10, .files_max = 4};
  ContainedTask task(directory.path(), isolated_task("t", counting_command), nullptr, nullptr,
                     limit);
  CHECK(task.await_end() == ExitRecord{});
  const auto parts = list_output_parts(task.sandbox(), "stdout");
  REQUIRE(parts.size() == 3);
  CHECK(std::filesystem::file_size(task.sandbox() + "/stdout") <= limit.file_bytes_max);
  std::uint64_t at = parts.front().begin;
  CHECK(at >= counting_size - limit.files_max * limit.file_bytes_max);
  while (at < counting_size) {
    const auto part = read_log(task.sandbox(), "stdout", at, 100'000);
    REQUIRE(part);
    REQUIRE(part->offset == at);
    REQUIRE(part->data.view() == counted(at, part->data.size()));
    at += part->data.size();
  }
  // Lines are found over the borders of files. Older ones need not be full.
  const std::uint32_t lines = 2 * (256 << 10) / 8;
  CHECK(find_log_start(task.sandbox(), "stdout", {.lines = lines}) == counting_size - lines * 8);
}

TEST_CASE("a task that closes all its files ends like others", "[container]") {
  OpenDirectory directory;
  ContainedTask task(
      directory.path(),
      isolated_task("t", "exec <&- >&- 2>&-; (trap '' TERM HUP; sleep 1000) & exit 5"));
  CHECK(task.await_end() == ExitRecord{.kind = ExitRecord::Kind::exited, .number = 5});
}

TEST_CASE("a program cannot write larger files or open more of them than its limits allow",
          "[container]") {
  TaskSpec spec = shell_task("t",
                             "(trap '' XFSZ; head -c 5000 /dev/zero >big) 2>/dev/null; "
                             "stat -c %s big; exec 30>f && echo open");
  spec.settings.limits = {{"fsize", {.soft = 1000, .hard = 1000}},
                          {"nofile", {.soft = 20, .hard = 20}}};
  CHECK(output_of(spec).starts_with("1000\n"));
  CHECK(output_of(spec).find("open\n") == std::string::npos);
}
