// Measures what the scaling rules of services compare: it asks the agents that run the instances,
// the instances themselves, other pages in Prometheus' text format, and Prometheus servers.
//
// Node thread only. Nothing here waits: all requests of a measurement are under way together.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/model/service.hpp"
#include "api/rules/scaling_core.hpp"
#include "master/control/surroundings.hpp"
#include "runtime/host.hpp"

namespace cluster::services {

// An instance that is ready.
struct MeasuredInstance {
  TaskId task{};
  Endpoint agent{};       // The agent that runs it, whose machine serves the instance's ports.
  Resources resources{};  // With the ports of the machine.
  std::vector<std::string> port_names{};  // The nth name belongs to the nth port.
  AgentId agent_id{};
  std::string address{};  // Empty: it is not on the task network.
  // The ports at `address`, or else at the machine. 0: the number in `resources`.
  std::vector<std::uint16_t> own_ports{};
};

// Turns counters into their growth in each second.
class GrowthRates {
 public:
  // Returns nothing for a counter's first value. A counter that has fallen began again at 0.
  std::optional<double> add(const std::string& counter, double value, Time at);
  void forget_before(Time);

 private:
  struct Known {
    double value = 0;
    Time at{};
  };
  std::map<std::string, Known> counters_;
};

class ScalingSources {
 public:
  using Done = std::function<void(std::vector<ScalingSample>)>;

  // `token` proves to agents that a master asks.
  ScalingSources(runtime::Host&, HttpClient http, std::string token,
                 master::Surroundings::AskAgent ask_agent);

  // Calls `done` once with a sample for each rule, after some seconds at most, and perhaps inside
  // this call. Of many instances, only some are asked. `rates` belongs to the service.
  void measure(const ScalingSettings&, std::vector<MeasuredInstance>, std::shared_ptr<GrowthRates>,
               Done done, bool is_confined = false);

 private:
  struct Round;

  void ask_agents(const std::shared_ptr<Round>&);
  void ask_instances(const std::shared_ptr<Round>&, std::size_t rule);
  void ask_page(const std::shared_ptr<Round>&, std::size_t rule, const std::string& url,
                std::string part);
  void get(std::string url, bool is_remote_only,
           std::function<void(const Result<std::string>& body)> done);

  runtime::Host& host_;
  const HttpClient http_;
  const std::string token_;
  const master::Surroundings::AskAgent ask_agent_;
  runtime::Lifeline lifeline_;
};

// Returns the machine's port with this name, or the first one if `name` is empty; 0: there is none.
std::uint16_t port_of(const MeasuredInstance&, const std::string& name);

}  // namespace cluster::services
