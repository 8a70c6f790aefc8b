// Checks the ports of an application before any of its jobs starts. The leader plans a
// service that has only the port in question, so its rules apply. Whatever
// cannot be decided here is left to the rollout.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/files/free_port.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_agents.hpp"

namespace cluster::calls {
namespace {

using PublishedPorts = std::vector<PublishedPort>;

bool overlaps_any(const PublishedPort& port, const PublishedPorts& others) {
  return std::ranges::any_of(others, [&](const auto& other) { return ports_overlap(port, other); });
}

// Without root, the virtual addresses of services have listeners, which a wildcard would meet.
int local_port_error(const PublishedPort& port) {
  const std::string address = port.address.empty() ? "127.0.0.1" : port.address;
  return port.protocol == "udp" ? proxy::why_udp_not_free(address, port.port)
                                : proxy::why_not_free(address, port.port);
}

class PortPreflight {
 public:
  explicit PortPreflight(ApplicationRun& run) : run_(run) {}

  Result<void> run() {
    for (const auto* jobs : {&run_.spec.jobs, &run_.unselected}) {
      for (const ApplicationJob& job : *jobs) {
        for (const PublishedPort& port : ports_of(job.spec)) wanted_.push_back(port);
      }
    }
    if (wanted_.empty()) return {};
    if (auto read = read_cluster(); !read) return read;
    for (ApplicationJob& job : run_.spec.jobs) {
      if (agents_.is_own_rootless) move_forbidden_ports(job.spec);
      const bool starts =
          job.spec.kind == JobKind::service && job.spec.stages.front().instances > 0;
      if (starts && knows_own_ports_ && !run_.options.force) check(job.spec);
    }
    return join_problems(problems_);
  }

 private:
  PublishedPorts ports_of(const JobSpec& job) const {
    return published_ports_of(run_.key(job.name), job.stages.front().settings.network);
  }

  Result<void> read_cluster() {
    const auto agents = find_local_agents(run_.call);
    if (!agents && is_failover(agents.error())) return agents.error();
    if (agents) agents_ = *agents;
    const auto services = run_.client.service_api().list().get();
    if (!services && is_failover(services.error())) return services.error();
    knows_own_ports_ = services.has_value();
    if (!services) return {};
    for (const ServiceInfo& service : *services) {
      const std::string name(unqualified_name(service.name));
      if (run_.foreign_jobs.contains(name)) continue;
      const auto spec = run_.deployed_spec(name);
      if (!spec && is_failover(spec.error())) return spec.error();
      // During a deployment, the outgoing version may have other ports.
      knows_own_ports_ &= spec.has_value() && service.counts.size() <= 1;
      if (!spec) continue;
      deployed_[name] = ports_of(*spec);
      for (const PublishedPort& port : deployed_[name]) {
        claimed_.push_back(port);
        if (service.running > 0) working_.push_back(port);
      }
    }
    return {};
  }

  void move_forbidden_ports(JobSpec& job) {
    for (PublishedPort& port : job.stages.front().settings.network.publish) {
      // The agents may have a capability that this process lacks.
      if (port.port == 0 || overlaps_any(port, working_)) continue;
      const int error = local_port_error(port);
      const std::string why = why_forbidden(job, port, error);
      if (why.empty()) continue;
      const auto other = substitute_for(job, port);
      if (!other) {
        if (error == EACCES) add_problem(job, port, error);
        continue;
      }
      run_.warn(job.name, fmt::format("port {} is published as {}, because {}",
                                      published_port_text(port), other->port, why));
      port.port = other->port;
      wanted_.push_back(port);
    }
  }

  // A port of another program is not moved, because clients would reach that program instead.
  std::string why_forbidden(const JobSpec& job, const PublishedPort& port, int error) const {
    if (error == EACCES) return proxy::listen_problem(error, port.port);
    const auto refusal = error == EADDRINUSE ? refusal_of(job, {port}) : std::nullopt;
    if (!refusal || refusal->reason != reasons::port_reserved) return {};
    return fmt::format("it is reserved for {}", refusal->reason.value("user"));
  }

  // Port 80 becomes 8080, or else 9080 and so on. A deployed service keeps its substitute.
  std::optional<PublishedPort> substitute_for(const JobSpec& job, PublishedPort port) {
    PublishedPorts candidates;
    if (port.address == "0.0.0.0") port.address.clear();
    for (int number = port.port + 8000; number <= UINT16_MAX; number += 1000) {
      port.port = static_cast<std::uint16_t>(number);
      if (overlaps_any(port, wanted_)) continue;
      if (overlaps_any(port, deployed_[job.name])) return port;
      if (!overlaps_any(port, claimed_)) candidates.push_back(port);
    }
    for (const PublishedPort& one : candidates) {
      if (local_port_error(one) == 0 && !refusal_of(job, {one})) return one;
    }
    return std::nullopt;
  }

  void check(const JobSpec& job) {
    constexpr std::size_t named_ports_max = 16;
    PublishedPorts ports = ports_of(job);
    std::erase_if(ports, [&](const PublishedPort& port) { return overlaps_any(port, claimed_); });
    if (ports.empty()) return;
    const auto first = refusal_of(job, ports);
    if (first && ports.size() > named_ports_max) return problems_.push_back(*first);
    for (const PublishedPort& port : ports) {
      if (const auto refusal = first ? refusal_of(job, {port}) : std::nullopt) {
        problems_.push_back(*refusal);
      } else if (agents_.has_agent_here && agents_.why_remote.empty() && stays_in_use(port)) {
        add_problem(job, port, EADDRINUSE);
      }
    }
  }

  std::optional<Error> refusal_of(const JobSpec& job, PublishedPorts ports) const {
    const auto plan = plan_probe(run_, job, {.network = {.publish = std::move(ports)}});
    if (plan) return std::nullopt;
    const TypedReason& reason = plan.error().reason;
    if (reason == reasons::port_taken || reason == reasons::port_reserved ||
        reason.value("right") == "agents")
      return Error{.code = Errc::failed,
                   .context = job.name + ": " + plan.error().context,
                   .reason = reason};
    return std::nullopt;
  }

  // Agents close the ports of a removed service a moment later.
  bool stays_in_use(const PublishedPort& port) {
    constexpr Duration pause = std::chrono::milliseconds(100);
    for (; local_port_error(port) == EADDRINUSE; patience_ -= pause) {
      if (patience_ < pause || !run_.call.sleep(pause).get()) return true;
    }
    return false;
  }

  void add_problem(const JobSpec& job, const PublishedPort& port, int error) {
    problems_.push_back(
        {Errc::failed, fmt::format("{}: cannot publish {}: {}", job.name, published_port_text(port),
                                   proxy::listen_problem(error, port.port))});
  }

  ApplicationRun& run_;
  LocalAgents agents_;
  PublishedPorts wanted_;
  std::map<std::string, PublishedPorts> deployed_;  // By service.
  PublishedPorts claimed_;  // The deployed services have these, and may hand them to each other.
  PublishedPorts working_;  // Running services have these.
  bool knows_own_ports_ = false;
  Duration patience_ = std::chrono::seconds(3);
  std::vector<Error> problems_;
};

}  // namespace

Result<ChangePlan> plan_probe(const ApplicationRun& run, const JobSpec& job,
                              TaskSettings settings) {
  StageSpec stage{.resources = job.stages.front().resources, .settings = std::move(settings)};
  stage.command.argv = {"true"};
  stage.settings.role = job.stages.front().settings.role;
  std::string name = job.name + "-check";
  while (run.notes.contains(std::string(job_note_prefix) + name)) name += '0';
  return run.client.job_api()
      .plan({.name = name, .kind = JobKind::service, .stages = {stage}})
      .get();
}

Result<void> provide_application_ports(ApplicationRun& run) { return PortPreflight(run).run(); }

}  // namespace cluster::calls
