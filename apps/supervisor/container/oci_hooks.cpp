#include "container/oci_hooks.hpp"

#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/spawn.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

std::string hook_json_string(const std::string& text) {
  std::string json = "\"";
  for (const char& c : text) {
    const bool is_plain = c != '"' && c != '\\' && static_cast<unsigned char>(c) >= ' ';
    json += is_plain ? std::string(1, c) : "\\u00" + to_hex({&c, 1});
  }
  return json + '"';
}

std::string hook_input(HookStage stage, const HookState& state) {
  constexpr const char* statuses[] = {"creating", "creating", "created", "running", "stopped"};
  return R"({"ociVersion":"1.0.2","id":)" + hook_json_string(state.id) + R"(,"status":")" +
         statuses[static_cast<int>(stage)] + R"(","pid":)" + std::to_string(state.pid) +
         R"(,"bundle":)" + hook_json_string(state.bundle) + "}\n";
}

// Hooks are privileged, and variables such as NVIDIA_VISIBLE_DEVICES would let a task ask them for
// the devices of others. Secrets must not reach the disk.
std::string variables_for_hooks(const LaunchOrder& order) {
  std::string list;
  for (const std::string& variable : order.environment) {
    const std::string name = variable.substr(0, variable.find('='));
    if (name.starts_with("NVIDIA_GPU_MEMORY_") &&
        std::ranges::count(order.secrets, name, &SecretPlace::variable) == 0)
      list += (list.empty() ? "" : ",") + hook_json_string(variable);
  }
  return list;
}

// The user namespace of a rootless agent may have no root, and exec would then drop them.
void pass_capabilities_to_hook() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct sets[2]{};
  if (::geteuid() == 0 || ::syscall(SYS_capget, &header, sets) != 0) return;
  for (auto& set : sets) set.inheritable = set.permitted;
  ::syscall(SYS_capset, &header, sets);
  for (unsigned long one = 0; one < 64; ++one)
    ::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, one, 0UL, 0UL);
}

[[noreturn]] void execute_hook(const HookPlan& hook, int input, int output) {
  ::setsid();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (hook.stage == HookStage::create_container) pass_capabilities_to_hook();
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  if (::dup2(input, 0) == 0 && ::dup2(output, 1) == 1 && ::dup2(output, 2) == 2 &&
      ::chdir("/") == 0) {
    ::syscall(SYS_close_range, 3u, ~0u, 0u);
    ::execve(hook.program.c_str(), cluster::exec_pointers(hook.arguments).data(),
             cluster::exec_pointers(hook.environment).data());
  }
  write_all(2, std::strerror(errno));
  ::_exit(127);
}

std::string end_of_hook_output(int output) {
  constexpr off_t size_max = 300;
  ::lseek(output, std::max<off_t>(::lseek(output, 0, SEEK_END) - size_max, 0), SEEK_SET);
  std::string text = read_rest(output, size_max).value_or("");
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, ' ');
  return text.erase(text.find_last_not_of(' ') + 1);
}

// Returns 0 or an errno. `details` gets what is known about a failure.
int run_hook(const HookPlan& hook, const std::string& state, std::string& details) {
  const OwnedFile input(::memfd_create("state", MFD_CLOEXEC));
  const OwnedFile output(::memfd_create("output", MFD_CLOEXEC));
  if (!input || !output || ::pwrite(input.get(), state.data(), state.size(), 0) < 0) return errno;
  const pid_t process = ::fork();
  if (process < 0) return errno;
  if (process == 0) execute_hook(hook, input.get(), output.get());
  const OwnedFile handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0u)));
  pollfd end{.fd = handle.get(), .events = POLLIN, .revents = 0};
  const timespec timeout{.tv_sec = hook.timeout_seconds, .tv_nsec = 0};
  const bool is_late = handle && ::ppoll(&end, 1, &timeout, nullptr) == 0;
  if (is_late && ::kill(-process, SIGKILL) != 0) ::kill(process, SIGKILL);
  int status = 0;
  if (::waitpid(process, &status, 0) != process) return errno;
  if (is_late) return ETIME;
  if (status == 0) return 0;
  const std::string text = end_of_hook_output(output.get());
  details = WIFEXITED(status) ? " (exit code " + std::to_string(WEXITSTATUS(status))
                              : " (signal " + std::to_string(WTERMSIG(status));
  details += (text.empty() ? "" : ": ") + text + ")";
  return ECANCELED;
}

}  // namespace

std::string run_hooks(const LaunchOrder& order, HookStage stage, const HookState& state) {
  const ContainerPlan& plan = *order.container;
  if (std::ranges::count(plan.hooks, stage, &HookPlan::stage) == 0) return {};
  if (!state.root.empty()) {
    const std::string config = R"({"ociVersion":"1.0.2","process":{"cwd":"/","env":[)" +
                               variables_for_hooks(order) + R"(]},"root":{"path":)" +
                               hook_json_string(state.root) + "}}\n";
    errno = write_file(state.bundle, "config.json", config, {});
    if (errno != 0) return "write config.json for its CDI hooks";
  }
  std::string failed;
  int first_error = 0;
  for (const HookPlan& hook : plan.hooks) {
    if (hook.stage != stage || (first_error != 0 && stage < HookStage::poststart)) continue;
    std::string details;
    const int error = run_hook(hook, hook_input(stage, state), details);
    if (error == 0 || first_error != 0) continue;
    first_error = error;
    failed = "run the CDI hook " + hook.program + details;
  }
  errno = first_error;
  return failed;
}
