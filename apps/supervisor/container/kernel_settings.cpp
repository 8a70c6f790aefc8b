#include "container/kernel_settings.hpp"

#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "base/files/owned_file.hpp"

using cluster::agentlib::ContainerPlan;

namespace {

constexpr std::string_view ping_setting = "net.ipv4.ping_group_range=";

std::string path_of_sysctl(const std::string& setting) {
  std::string path = "/proc/sys/" + setting.substr(0, setting.find('='));
  std::ranges::replace(path, '.', '/');
  return path;
}

// Takes "NAME=VALUE". Sets errno on failure.
bool write_sysctl(const std::string& setting) {
  const std::string path = path_of_sysctl(setting);
  const std::string value = setting.substr(setting.find('=') + 1) + "\n";
  const cluster::agentlib::OwnedFile file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file && ::write(file.get(), value.data(), value.size()) > 0;
}

// The kernel refuses a range whose ends the user namespace lacks.
bool write_ping_range(const ContainerPlan& plan, unsigned long first, unsigned long last) {
  if ((plan.namespaces & CLONE_NEWUSER) != 0) {
    first = std::max<unsigned long>(first, plan.groups.front().inside);
    last = std::min<unsigned long>(last, plan.groups.back().inside + plan.groups.back().count - 1);
  }
  return write_sysctl(std::string(ping_setting) + std::to_string(first) + " " +
                      std::to_string(last));
}

// The first process of a rootless container may have another id than 0, and would lose its
// capabilities by returning to it.
bool write_sysctl_as_root(const std::string& setting) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(::setuid(0) == 0 && write_sysctl(setting) ? 0 : 1);
  int status = 0;
  return child > 0 && ::waitpid(child, &status, 0) == child && status == 0;
}

// The task's own command is in the user namespace that owns the network, and reports failures.
bool is_in_foreign_network() {
  const cluster::agentlib::OwnedFile network(::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  return network && !cluster::agentlib::OwnedFile(::ioctl(network.get(), NS_GET_USERNS));
}

bool apply_sysctl(const ContainerPlan& plan, const std::string& setting) {
  if (write_sysctl(setting)) return true;
  if (!setting.starts_with("net.")) return write_sysctl_as_root(setting);
  if (is_in_foreign_network()) return true;
  if (!setting.starts_with(ping_setting)) return false;
  char* rest = nullptr;
  const unsigned long first = std::strtoul(setting.c_str() + ping_setting.size(), &rest, 10);
  const unsigned long last = std::strtoul(rest, &rest, 10);
  return *rest == '\0' && write_ping_range(plan, first, last);
}

}  // namespace

std::vector<std::string> set_early_sysctls(const ContainerPlan& plan) {
  std::vector<std::string> rest;
  for (const std::string& setting : plan.sysctls) {
    if (setting.starts_with("net.") || !write_sysctl(setting)) rest.push_back(setting);
  }
  return rest;
}

void apply_kernel_settings(const ContainerPlan& plan, const std::vector<std::string>& sysctls,
                           const LaunchReport& report) {
  if (!plan.hostname.empty() && ::sethostname(plan.hostname.data(), plan.hostname.size()) != 0) {
    report.fail(LaunchStep::container, "set its host name");
  }
  const std::string& domain = plan.domainname;
  if (!domain.empty() && ::setdomainname(domain.data(), domain.size()) != 0) {
    report.fail(LaunchStep::container, "set its domain name");
  }
  for (const std::string& setting : sysctls) {
    if (!apply_sysctl(plan, setting)) report.fail(LaunchStep::setting, "set the sysctl " + setting);
  }
}

void set_network_sysctls(const ContainerPlan& plan) {
  write_ping_range(plan, 0, INT32_MAX);
  for (const std::string& setting : plan.sysctls) {
    if (setting.starts_with("net.")) apply_sysctl(plan, setting);
  }
}
