#include "agentlib/network/proxy/service_proxy.hpp"

#include <unistd.h>

#include <string>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/service_names.hpp"
#include "base/files/subprocess.hpp"

namespace cluster::proxy {
namespace {

// Docker makes the packet filter drop what it does not forward itself. Then other machines do not
// reach tasks with a network of their own.
void warn_of_filter(const Logger& logger) {
  std::string rules;
  const bool is_known =
      ::geteuid() == 0 &&
      agentlib::run_tool(
          {.program = agentlib::find_program("iptables"), .arguments = {"-S", "FORWARD"}}, rules);
  if (!is_known || rules.find("-P FORWARD DROP") == rules.npos) return;
  if (rules.find("cluster0") != rules.npos) return;
  logger.warning("the packet filter keeps other machines from tasks with a network of their own",
                 "help",
                 "iptables -I FORWARD -o cluster0 -j ACCEPT; iptables -I FORWARD -i "
                 "cluster0 -j ACCEPT");
}

}  // namespace

ServiceProxy::ServiceProxy(runtime::Host& host, const ServiceProxyOptions& options)
    : options_(options),
      logger_(host.logger()),
      client_(host, options.masters, std::nullopt, options.token),
      worker_(
          host,
          [this](wire::AdminBody request, Duration timeout) {
            return client_.ask(std::move(request), timeout);
          },
          {.addressed = true, .changes = true, .agent = options.agent},
          [this](const wire::InstanceRows& instances) { return apply(instances); },
          [this] { services().maintain(); }),
      barrier_(
          agentlib::service_names_file(options.here.agent_directory),
          [this, logger = host.logger().with_part("services")](const std::stop_token& stop) {
            if (worker_.catch_up(stop) || stop.stop_requested()) return;
            logger.warning("tasks start although the routes to services are not up to date");
          },
          host.logger().with_part("services")) {}

LocalServices& ServiceProxy::services() {
  if (!services_) services_.emplace(options_.here, logger_);
  return *services_;
}

bool ServiceProxy::apply(const wire::InstanceRows& instances) {
  // An instance must be reachable before its service leads there.
  if (options_.network != nullptr) options_.network->apply(instances);
  if (!templates_) {
    templates_.emplace(options_.here.agent_directory, logger_.with_part("agent"));
    warn_of_filter(logger_.with_part("services"));
  }
  // HAProxy may take a while, and the files of tasks do not need it.
  const bool has_told_tasks = templates_->apply(instances);
  const bool is_done = services().apply(instances);
  services().store_problems();
  return is_done && has_told_tasks;
}

}  // namespace cluster::proxy
