#include "network/network_link.hpp"

#include <fcntl.h>
#include <linux/nsfs.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/guard/guard.hpp"
#include "agentlib/process/run_files.hpp"
#include "network/blocked_ranges.hpp"
#include "network/executor_relay.hpp"
#include "network/host_alias.hpp"
#include "network/veth_link.hpp"

using namespace cluster::agentlib;

namespace {

std::string milliseconds_now() {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  return std::to_string(std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000);
}

// A child does this, because an ordinary user must join the network's user namespace for good.
bool set_mac_address(int network, const std::string& text) {
  const pid_t child = ::fork();
  if (child == 0) {
    ifreq request{};
    std::strcpy(request.ifr_name, "eth0");
    request.ifr_hwaddr.sa_family = ARPHRD_ETHER;
    for (std::size_t i = 0; i < IFHWADDRLEN && 3 * i < text.size(); ++i)
      request.ifr_hwaddr.sa_data[i] = static_cast<char>(std::strtol(&text[3 * i], nullptr, 16));
    if (::geteuid() != 0) ::setns(::ioctl(network, NS_GET_USERNS), CLONE_NEWUSER);
    const bool is_set = ::setns(network, CLONE_NEWNET) == 0 &&
                        ::ioctl(::socket(AF_INET, SOCK_DGRAM, 0), SIOCSIFHWADDR, &request) == 0;
    ::_exit(is_set ? 0 : errno);
  }
  int status = 0;
  if (child < 0 || ::waitpid(child, &status, 0) != child) return false;
  errno = WEXITSTATUS(status);
  return status == 0;
}

}  // namespace

NetworkLink::~NetworkLink() {
  if (network_ >= 0) ::close(network_);
}

bool NetworkLink::connect(pid_t process, const std::string& run_directory, std::string& why) {
  if ((plan_.namespaces & CLONE_NEWNET) != 0) {
    why = start_relay_inside(process, run_directory);
    if (!why.empty()) return false;
  }
  if (plan_.plugins.empty() && plan_.blocked_ranges.empty()) return true;
  network_ = ::open(("/proc/" + std::to_string(process) + "/ns/net").c_str(), O_RDONLY | O_CLOEXEC);
  const std::string began_at = milliseconds_now();
  if (network_ < 0) return false;
  if (!plan_.blocked_ranges.empty()) {
    filter_ = block_ranges(network_, plan_.blocked_ranges);
    if (!filter_) {
      why = "the kernel refuses the nftables rules that block metadata services";
      return false;
    }
  }
  if (plan_.plugins.empty()) return true;
  if (is_user_network(plan_)) {
    why = user_network_.connect(plan_, process, network_, run_directory, result_);
    if (!why.empty()) return false;
  } else if (is_veth_network(plan_)) {
    why = connect_veth(plan_.plugins.front(), process, network_, result_);
    if (!why.empty()) return false;
  } else if (!add_network(plan_, path(), result_, why)) {
    return false;
  }
  why = add_host_alias(plan_, network_, address(), run_directory);
  if (!why.empty()) return false;
  if (!plan_.mac_address.empty() && !set_mac_address(network_, plan_.mac_address)) {
    why = "cannot set its MAC address";
    return false;
  }
  int error = write_file(run_directory, network_file, result_, {});
  if (error == 0) {
    error = write_file(run_directory, network_times_file, began_at + " " + milliseconds_now(), {});
  }
  if (error == 0) {
    why = TaskGuard(run_directory).enter_network(network_);
    if (!why.empty()) error = EPERM;
  }
  if (error == 0) {
    why = resolver_.start(network_, run_directory, address());
    if (!why.empty()) error = EIO;
  }
  errno = error;
  return error == 0;
}

std::string NetworkLink::address() const { return address_in(result_); }

void NetworkLink::disconnect() {
  if (network_ < 0) return;
  resolver_.stop();
  user_network_.disconnect();
  if (!plan_.plugins.empty()) remove_network(plan_, path(), result_);
  ::close(network_);
  network_ = -1;
}

std::string NetworkLink::path() const {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(network_);
}
