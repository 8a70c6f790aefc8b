#include "tests/unit/agentlib/container/support.hpp"

#include <grp.h>
#include <signal.h>
#include <sys/wait.h>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/process/task_process.hpp"

namespace container_test {

namespace fs = std::filesystem;

OpenDirectory::OpenDirectory() {
  std::string pattern = fs::temp_directory_path() / "cluster-container-XXXXXX";
  REQUIRE(::mkdtemp(pattern.data()) != nullptr);
  path_ = pattern;
  fs::permissions(path_, fs::perms::all);
}

OpenDirectory::~OpenDirectory() { remove_tree(path_); }

std::optional<Image> make_busybox_image(const std::string& directory) {
  const char* busybox = "/bin/busybox";
  if (!fs::exists(busybox)) {
    MARK_SKIPPED("there is no " << busybox << "; install busybox-static");
    return std::nullopt;
  }
  const std::string layer = directory + "/layer";
  for (const char* name : {"/bin", "/etc", "/tmp"}) fs::create_directories(layer + name);
  fs::copy_file(busybox, layer + "/bin/busybox");
  for (const char* name :
       {"cat", "echo", "grep", "hostname", "id", "ls", "mkdir", "mount", "ps", "rm", "setsid", "sh",
        "sleep", "stat", "touch", "true", "unshare", "wc"}) {
    fs::create_symlink("busybox", layer + "/bin/" + name);
  }
  std::ofstream(layer + "/etc/passwd") << "root:x:0:0:root:/root:/bin/sh\n"
                                          "app:x:1000:1000:An app:/srv/app:/bin/sh\n";
  std::ofstream(layer + "/etc/group") << "root:x:0:\napp:x:1000:\nstaff:x:50:app\n";
  if (::geteuid() == 0) {
    REQUIRE(give_tree(layer, image_ids().outside, image_ids().outside) == 0);
  }
  return Image{.layers = {layer}, .config = {.environment = {{"PATH", "/bin"}}}};
}

ContainedTask::ContainedTask(const std::string& directory, TaskSpec spec, const Image* image,
                             Cgroups* cgroups, OutputLimit output, bool has_overlay)
    : place_(directory + "/" + spec.id.value()),
      sandbox_(place_ + "/sandbox"),
      run_(place_ + "/run") {
  fs::create_directories(sandbox_);
  fs::create_directories(run_);
  if (image != nullptr) spec.settings.image = "test";
  auto order = make_order({framework, spec.id}, AgentId("agent-test"), spec, sandbox_);
  REQUIRE(order);
  order->output = output;
  if (cgroups != nullptr) {
    auto group = cgroups->make(cgroup_name({framework, spec.id}), limits_of(spec));
    if (!group) problem_ = group.error().context;
    if (!group) return;
    order->cgroups = group->directories;
    order->oom_file = group->oom_file;
  }
  auto added = add_container(
      *order,
      {.spec = spec, .image = image, .sandbox = sandbox_, .run = run_, .has_overlay = has_overlay});
  if (!added) {
    problem_ = added.error().context;
    return;
  }
  REQUIRE(write_file(run_, order_file, encode(*order), {}) == 0);
  auto starter = start_supervisor(CLUSTER_TEST_SUPERVISOR, run_);
  REQUIRE(starter);
  ::waitpid(*starter, nullptr, 0);
}

ContainedTask::~ContainedTask() {
  auto supervisor = mark(supervisor_file);
  if (!supervisor || has_ended() || !is_alive(*supervisor)) return;
  ::kill(supervisor->pid, destroy_signal);
  eventually([&] { return has_ended(); });
}

bool ContainedTask::has_ended() const { return fs::exists(run_ + "/" + exit_file); }

ExitRecord ContainedTask::await_end() {
  if (!problem_.empty()) return {.kind = ExitRecord::Kind::launch_failed, .message = problem_};
  REQUIRE(eventually([&] { return has_ended(); }));
  auto record = decode_exit(contents_of(run_ + "/" + exit_file));
  REQUIRE(record);
  record->memory_peak_bytes = record->cpu_microseconds = 0;  // They differ from run to run.
  return *record;
}

std::string ContainedTask::output(const char* file) const {
  return contents_of(sandbox_ + "/" + file);
}

std::optional<ProcessMark> ContainedTask::mark(const char* file) const {
  return read_mark(run_, file);
}

void ContainedTask::signal(int number) const {
  auto supervisor = mark(supervisor_file);
  REQUIRE(supervisor);
  ::kill(supervisor->pid, number);
}

std::string output_of(TaskSpec spec, const Image* image) {
  OpenDirectory directory;
  ContainedTask task(directory.path(), std::move(spec), image);
  const ExitRecord end = task.await_end();
  if (end.kind == ExitRecord::Kind::launch_failed) return "launch failed: " + end.message;
  return task.output() + task.output("stderr");
}

std::string as_ordinary_user(const std::function<std::string()>& f) {
  if (::geteuid() != 0) return f();
  OpenDirectory directory;
  const std::string result = directory.path() + "/result";
  const pid_t child = ::fork();
  if (child == 0) {
    if (::setgroups(0, nullptr) != 0 ||
        ::setresgid(ordinary_user, ordinary_user, ordinary_user) != 0 ||
        ::setresuid(ordinary_user, ordinary_user, ordinary_user) != 0) {
      ::_exit(1);
    }
    std::string text;
    try {
      text = f();
    } catch (...) {  // A failed REQUIRE.
      text = "a requirement failed";
    }
    std::ofstream(result) << text;
    ::_exit(0);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  REQUIRE(status == 0);
  return contents_of(result);
}

}  // namespace container_test
