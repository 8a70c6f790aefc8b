#include "agentlib/network/proxy/published/published_ports.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <thread>
#include <utility>

#include "agentlib/container/service_names.hpp"
#include "agentlib/network/proxy/service_block.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::proxy {
namespace {

constexpr std::chrono::seconds holder_patience{3};

std::string ports_directory(const std::string& agent_directory) {
  return agentlib::services_directory(agent_directory) + "/published";
}

std::string ports_table(const std::string& cluster) { return "cluster-ports-" + cluster; }

std::string ports_lock_path(const std::string& cluster) {
  struct stat network {};
  ::stat("/proc/self/ns/net", &network);
  return (::geteuid() == 0 ? "/run/" : "/tmp/") + ports_table(cluster) + "-" +
         std::to_string(::geteuid()) + "-" + std::to_string(network.st_ino);
}

// True if the file is still in its place, and no other user has put it there.
bool is_own_lock(const agentlib::OwnedFile& file) {
  struct stat info {};
  return file && ::fstat(file.get(), &info) == 0 && info.st_uid == ::geteuid() &&
         info.st_nlink == 1;
}

agentlib::OwnedFile open_ports_lock(const std::string& cluster) {
  agentlib::OwnedFile file(
      ::open(ports_lock_path(cluster).c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!is_own_lock(file)) file.close();
  return file;
}

// Without a usable lock file, an agent acts as if it were alone.
bool try_ports_lock(const agentlib::OwnedFile& file) {
  return !file || ::flock(file.get(), LOCK_EX | LOCK_NB) == 0;
}

std::string directory_in_lock(const agentlib::OwnedFile& lock) {
  char path[4096] = {};
  return lock && ::pread(lock.get(), path, sizeof path - 1, 0) > 0 ? path : "";
}

bool runs_haproxy(const std::string& directory) {
  return !directory.empty() && Haproxy(directory).is_running();
}

std::string state_key(const PublishedRoute& route) {
  return route.job + "@" + published_port_text(route.port);
}

}  // namespace

PublishedPorts::PublishedPorts(std::string agent_directory,
                               std::vector<PublishedPort> ingress_ports, Logger logger)
    : agent_directory_(std::move(agent_directory)),
      own_directory_(ports_directory(agent_directory_)),
      ingress_ports_(std::move(ingress_ports)),
      logger_(std::move(logger)),
      cluster_(agentlib::read_file(own_directory_ + "/cluster").value_or("")) {}

bool PublishedPorts::apply(const std::string& cluster, std::vector<PublishedRoute> routes) {
  if (cluster_.empty()) {
    if (routes.empty() || !rules::is_id(cluster)) return false;
    cluster_ = cluster;
    std::error_code error;
    std::filesystem::create_directories(own_directory_, error);
    agentlib::write_file(own_directory_, "cluster", cluster_, {});
  }
  const bool has_changed = routes_ != routes;
  routes_ = std::move(routes);
  const bool is_new_holder = take_over();
  report(forwarder_ ? forward() : states_of_holder(has_changed));
  return has_changed || is_new_holder;
}

bool PublishedPorts::take_over() {
  if (forwarder_) {
    if (lock_) ::futimens(lock_.get(), nullptr);  // Old files in /tmp get removed.
    const bool is_lost = lock_ && !is_own_lock(lock_);
    // The directory of another agent may be removed once its HAProxy has ended.
    if (!is_lost && (directory_ == own_directory_ || runs_haproxy(directory_))) return false;
    forwarder_.reset();
  }
  if (!is_own_lock(lock_)) lock_ = open_ports_lock(cluster_);
  if (!try_ports_lock(lock_)) return false;
  if (!runs_haproxy(directory_)) directory_ = directory_in_lock(lock_);
  if (!runs_haproxy(directory_)) directory_ = own_directory_;
  if (lock_ && ::pwrite(lock_.get(), directory_.c_str(), directory_.size() + 1, 0) < 0) {
    logger_.warning("other agents cannot take over published ports", "lock",
                    ports_lock_path(cluster_));
  }
  forwarder_ =
      std::make_unique<PortForwarder>(directory_, ports_table(cluster_), ingress_ports_, logger_);
  return true;
}

PublishedPorts::States PublishedPorts::forward() {
  std::vector<std::string> problems = forwarder_->apply(routes_);
  States states;
  std::string lines;
  for (std::size_t i = 0; i < routes_.size(); ++i) {
    std::ranges::replace(problems[i], '\n', ' ');
    states[state_key(routes_[i])] = problems[i];
    lines += state_key(routes_[i]) + " " + problems[i] + "\n";
  }
  if (agentlib::read_file(directory_ + "/states") != lines) {
    agentlib::write_file(directory_, "states", lines, {});
  }
  return states;
}

// A task must not start before it is known whether its ports are free.
PublishedPorts::States PublishedPorts::states_of_holder(bool waits) const {
  const auto until = std::chrono::steady_clock::now() + holder_patience;
  for (;;) {
    States states;
    std::istringstream lines(
        agentlib::read_file(directory_in_lock(lock_) + "/states").value_or(""));
    for (std::string key; std::getline(lines, key, ' ');) std::getline(lines, states[key]);
    const bool is_complete = std::ranges::all_of(routes_, [&](const PublishedRoute& route) {
      return states.contains(state_key(route)) || states_.contains(state_key(route));
    });
    if (is_complete || !waits || std::chrono::steady_clock::now() > until) return states;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void PublishedPorts::report(const States& states) {
  States last = std::exchange(states_, {});
  std::string lines;
  for (const PublishedRoute& route : routes_) {
    const std::string key = state_key(route);
    const auto known = states.find(key);
    const std::string& problem = states_[key] = known == states.end() ? "" : known->second;
    if (problem.empty()) continue;
    const std::string port = published_port_text(route.port);
    lines += route.service + " " + route.job + " cannot publish " + port + ": " + problem + "\n";
    if (last[key] == problem) continue;
    logger_.warning("cannot publish a port", "service", route.service, "port", port, "why",
                    problem);
  }
  static_cast<void>(
      agentlib::set_port_problems(agent_directory_, lines));  // The log has them, too.
}

void remove_published_ports(const std::string& agent_directory) {
  const std::string directory = ports_directory(agent_directory);
  const auto cluster = agentlib::read_file(directory + "/cluster");
  if (!cluster) return;
  Haproxy(directory).stop();
  static_cast<void>(agentlib::set_port_problems(agent_directory, ""));
  ::unlink((directory + "/cluster").c_str());
  const agentlib::OwnedFile lock = open_ports_lock(*cluster);
  if (!try_ports_lock(lock)) return;
  remove_packet_table(directory, ports_table(*cluster));
  // This agent may have taken over, or restarted, the HAProxy of one that has left before it.
  if (const std::string adopted = directory_in_lock(lock); !adopted.empty())
    Haproxy(adopted).stop();
  if (lock) ::unlink(ports_lock_path(*cluster).c_str());
}

}  // namespace cluster::proxy
