#include "node/features/network/network_parts.hpp"

#include <unistd.h>

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/network/guard_setup.hpp"
#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/proxy/local_services.hpp"
#include "agentlib/network/proxy/network/task_network.hpp"
#include "agentlib/network/proxy/service_proxy.hpp"
#include "agentlib/templates/service_files.hpp"
#include "node/features/network/ingress_runner.hpp"
#include "runtime/transport.hpp"

namespace cluster::node {

namespace {

std::vector<PublishedPort> ports_of_ingress(const std::optional<IngressOptions>& ingress) {
  std::vector<PublishedPort> ports;
  if (!ingress) return ports;
  for (const auto& place : {std::optional(ingress->http), ingress->https, ingress->metrics}) {
    if (!place) continue;
    PublishedPort& port = ports.emplace_back();
    port.port = place->port;
    if (place->host != "0.0.0.0" && place->host != "::") port.address = place->host;
  }
  return ports;
}

Result<std::optional<proxy::AddressBlock>> service_block_of(const std::string& text) {
  if (text.empty() || text == "none") return std::optional<proxy::AddressBlock>();
  const auto block = proxy::parse_block(text);
  if (block && block->size() >= 4) return block;
  return Error{
      Errc::invalid_argument,
      "the addresses of services are a block of IPv4 addresses such as \"10.64.0.0/16\", or "
      "\"none\", not \"" +
          text + "\""};
}

class NetworkParts final : public NodeNetwork {
 public:
  NetworkParts(runtime::Host& outer, const NodeOptions& options, proxy::IngressSettings ingress)
      : outer_(outer), options_(options), ingress_settings_(std::move(ingress)) {}

  Result<void> before_agent(const AgentOptions& with) override {
    auto block = service_block_of(options_.service_addresses);
    if (!block) return std::move(block).error();
    block_ = *block;
    // Simulated machines and other launchers have no addresses to give.
    has_services_ = options_.service_addresses != "none" && !with.masters.empty() &&
                    !with.launcher && outer_.disks() == nullptr;
    if (outer_.disks() == nullptr) agentlib::expect_guard_news(with.directory, has_services_);
    return {};
  }

  void after_agent(Agent& agent, const AgentOptions& with) override {
    directory_ = AgentParts::directory(agent);
    if (options_.service_addresses == "none") {
      // The proxy of an earlier agent would lead clients to instances that are gone.
      proxy::remove_local_services(directory_);
      proxy::remove_task_network(directory_);
      // Templates would name them for ever.
      std::error_code ignored;
      std::filesystem::remove_all(agentlib::service_files_directory(directory_), ignored);
    }
    if (::geteuid() == 0 && !with.launcher && outer_.disks() == nullptr) {
      proxy::NetworkProber::Observer observer;
      runtime::run_on_node(outer_, [&] { observer = AgentParts::network_observer(agent); });
      network_ = std::make_unique<proxy::TaskNetwork>(
          proxy::TaskNetworkSetup{.agent_directory = directory_,
                                  .agent = agent.id().value(),
                                  .mtu = with.network.mtu,
                                  .respects_firewall = with.network.respects_firewall,
                                  .on_problems = std::move(observer)},
          outer_.logger());
    }
  }

  void start_proxy(runtime::Host& inner, const Agent& agent, const AgentOptions& with) override {
    if (has_services_) {
      const auto attribute = [&with](const char* name) {
        const auto found = with.attributes.find(name);
        return found == with.attributes.end() ? std::string() : found->second;
      };
      const proxy::RootlessNetworkOptions rootless{
          .agent = agent.id().value(),
          .router_directory = agentlib::router_directory_of(directory_, with.network),
          .supervisor = with.supervisor};
      services_ = std::make_unique<proxy::ServiceProxy>(
          inner,
          proxy::ServiceProxyOptions{.here = {.agent_directory = directory_,
                                              .addresses = block_,
                                              .rack = attribute("rack"),
                                              .zone = attribute("zone"),
                                              .rootless = rootless,
                                              .ingress_ports = ports_of_ingress(options_.ingress),
                                              .respects_firewall = with.network.respects_firewall},
                                     .masters = with.masters,
                                     .token = options_.token,
                                     .network = network_.get(),
                                     .agent = agent.id().value()});
    }
    if (options_.service_addresses == "none") {
      static_cast<void>(
          agentlib::set_name_problems(directory_, "* it runs with --service-addresses none\n"));
    }
  }

  Result<void> start_ingress(Node& node) override {
    const auto& wanted = options_.ingress;
    if (!wanted) return {};
    bool uses_tls = false;
    runtime::run_on_node(outer_, [&] { uses_tls = outer_.transport().uses_tls(); });
    if (wanted->acme && !uses_tls)
      return Error{Errc::invalid_argument,
                   "`ingress.acme` sends keys to the masters, so the node needs TLS"};
    ingress_ =
        std::make_unique<IngressRunner>(node.client(), ingress_settings_, wanted->on_listening);
    // This takes over the HAProxy of a killed node. `follow` logs a failure, and tries again.
    static_cast<void>(ingress_->prepare());
    ingress_->follow();
    return {};
  }

  void stop_ingress() override { ingress_.reset(); }

  void close(bool has_ended_tasks) override {
    std::unique_ptr<proxy::TaskNetwork> closed_network;
    runtime::run_on_node(outer_, [&] {
      closed_network = std::move(network_);
      if (services_) services_->stop_following();
    });
    const bool is_unused = services_ && has_ended_tasks;
    services_.reset();
    closed_network.reset();
    if (!is_unused) return;
    proxy::remove_local_services(directory_);
    proxy::remove_task_network(directory_);
  }

  void set_masters(const std::vector<Endpoint>& masters) override {
    if (services_) services_->set_masters(masters);
  }

  void set_home(const Endpoint& home) override {
    if (services_) services_->set_home(home);
  }

  void describe(NodeStatus::AgentPart& agent) const override {
    if (!network_) return;
    proxy::ProbeReport probes = network_->probe_report();
    agent.is_probing = probes.is_pending;
    agent.probed_peers = probes.peers;
    agent.network_warnings = std::move(probes.warnings);
  }

 private:
  runtime::Host& outer_;
  const NodeOptions& options_;
  const proxy::IngressSettings ingress_settings_;
  std::optional<proxy::AddressBlock> block_;
  bool has_services_ = false;
  std::string directory_;  // That of the agent.
  std::unique_ptr<IngressRunner> ingress_;
  std::unique_ptr<proxy::TaskNetwork> network_;    // Null without root. Must outlive `services_`.
  std::unique_ptr<proxy::ServiceProxy> services_;  // Leads the agent's tasks to services.
};

}  // namespace

Result<std::unique_ptr<NodeNetwork>> make_network_parts(runtime::Host& host, NodeOptions& options) {
  if (options.ingress && options.ingress->directory.empty())
    options.ingress->directory = ingress_directory_in(options.directory);
  auto ingress = options.ingress ? ingress_settings(*options.ingress) : proxy::IngressSettings();
  if (!ingress) return std::move(ingress).error();
  return std::unique_ptr<NodeNetwork>(
      std::make_unique<NetworkParts>(host, options, *std::move(ingress)));
}

Result<void> check_service_addresses(const std::string& text) {
  if (const auto block = service_block_of(text); !block) return block.error();
  return {};
}

}  // namespace cluster::node
