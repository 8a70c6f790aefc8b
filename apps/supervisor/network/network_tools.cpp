#include "network/network_tools.hpp"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "agentlib/container/run_tool.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "container/new_namespaces.hpp"

using namespace cluster::agentlib;

std::string run_ip_batch(const std::string& program, const std::string& commands) {
  std::string output;
  if (run_tool(
          {.program = program, .arguments = {"-batch", "-"}, .input = commands, .has_errors = true},
          output)) {
    return {};
  }
  errno = ENETDOWN;
  return "ip: " + output.substr(0, output.find('\n'));
}

bool set_network_sysctl(const std::string& name, std::string_view value) {
  const OwnedFile file(::open(("/proc/sys/net/" + name).c_str(), O_WRONLY | O_CLOEXEC));
  return file && write_all(file.get(), value) == 0;
}

bool enter_owner_of_network(int network) {
  const OwnedFile owner(::ioctl(network, NS_GET_USERNS));
  if (!owner || ::setns(owner.get(), CLONE_NEWUSER) != 0) return false;
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct sets[2] = {};
  if (::syscall(SYS_capget, &header, sets) != 0) return false;
  sets[0].inheritable = 1u << CAP_NET_ADMIN;
  return ::syscall(SYS_capset, &header, sets) == 0 &&
         ::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_NET_ADMIN, 0, 0) == 0;
}

std::string run_in_network(int network, const std::function<std::string()>& work) {
  const OwnedFile answer(::memfd_create("problem", MFD_CLOEXEC));
  const pid_t helper = answer ? clone_process(CLONE_FILES) : -1;
  if (helper == 0) {
    const bool is_inside = (::geteuid() == 0 || enter_owner_of_network(network)) &&
                           ::setns(network, CLONE_NEWNET) == 0;
    const std::string problem = is_inside ? work() : "could not enter a network namespace";
    const int error = errno != 0 ? errno : EIO;
    write_all(answer.get(), problem);
    ::_exit(problem.empty() ? 0 : error);
  }
  int status = 0;
  if (helper < 0 || ::waitpid(helper, &status, 0) != helper) return "could not fork";
  if (status == 0) return {};
  char problem[512] = {};
  const bool has_text = ::pread(answer.get(), problem, sizeof problem - 1, 0) > 0;
  errno = WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
  return has_text ? problem : "a helper process has died";
}

OwnedFile open_netlink_in(int network, int protocol) {
  OwnedFile socket(::fcntl(network, F_DUPFD_CLOEXEC, 0));  // The helper replaces it.
  const std::string problem = run_in_network(network, [&] {
    const OwnedFile opened(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol));
    return opened && ::dup3(opened.get(), socket.get(), O_CLOEXEC) >= 0 ? "" : "no socket";
  });
  return problem.empty() ? std::move(socket) : OwnedFile();
}
