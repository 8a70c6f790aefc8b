#include "node/gateway/web/service_traffic.hpp"

#include <set>
#include <utility>

#include "api/model/service.hpp"
#include "api/wire/monitor_messages.hpp"
#include "master/agent_token.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct TrafficResponse {
  struct Service {
    std::string name;
    std::uint64_t connections;
    std::uint64_t errors;
    std::set<std::string> allow_from;
  };
  std::size_t agents;
  std::size_t answered;
  std::vector<Service> services{};
};

namespace {

constexpr std::size_t counting_agents_max = 200;
constexpr Duration traffic_patience = std::chrono::seconds(2);
constexpr Duration traffic_age_max = std::chrono::seconds(5);

const FieldTable<TrafficResponse::Service>& service_traffic_table() {
  using Row = TrafficResponse::Service;
  static const auto& table =
      *new FieldTable<Row>("ServiceTraffic", "The connections to one service.",
                           {{"name", &Row::name},
                            {"connections", &Row::connections},
                            {"errors", &Row::errors},
                            {"allow_from", &Row::allow_from}});
  return table;
}

}  // namespace

const FieldTable<TrafficResponse>& traffic_table() {
  using Row = TrafficResponse;
  static const auto& table = *new FieldTable<Row>(
      "Traffic",
      "The connections that the agents have counted, of which `answered` have responded.",
      {{"agents", &Row::agents},
       {"answered", &Row::answered},
       {"services", &Row::services, service_traffic_table()}});
  return table;
}

ServiceTraffic::ServiceTraffic(const MasterParts& parts)
    : parts_(parts),
      agents_(parts.host, {parts.master.own_endpoint()}, std::nullopt,
              master::token_for_agents(parts.host, parts.master)) {}

void ServiceTraffic::respond(const WebCall& call) {
  if (parts_.host.now() < fresh_until_) return call.respond(json_for(call.caller));
  waiting_.push_back(call);
  if (awaited_ == 0) ask_agents();
}

void ServiceTraffic::ask_agents() {
  counts_.clear();
  known_ = answered_ = 0;
  for (const auto& [id, agent] : parts_.registry.state().agents()) {
    if (agent.state != AgentRecord::State::registered || ++known_ > counting_agents_max) continue;
    ++awaited_;
    agents_.ask_agent({agent.id, agent.endpoint}, wire::GetNames{"*"}, traffic_patience)
        .then(lifeline_.guard([this](Result<wire::AdminBody> body) { take(std::move(body)); }));
  }
  if (awaited_ == 0) finish();
}

void ServiceTraffic::take(Result<wire::AdminBody> body) {
  if (const auto names = admin::expect<wire::NameRows>(std::move(body))) {
    ++answered_;
    const auto& documents = parts_.registry.state().documents();
    for (const wire::NameRow& row : names->rows) {
      if (row.client.empty()) continue;
      // "kafka-0.kafka" counts for kafka.
      const bool is_service = documents.contains(document_of_service(row.service));
      Count& count = counts_[row.service.substr(is_service ? 0 : row.service.find('.') + 1)];
      count.connections += row.requests;
      count.errors += row.errors;
    }
  }
  if (--awaited_ == 0) finish();
}

void ServiceTraffic::finish() {
  fresh_until_ = parts_.host.now() + traffic_age_max;
  for (const WebCall& call : std::exchange(waiting_, {})) call.respond(json_for(call.caller));
}

std::string ServiceTraffic::json_for(const Caller& caller) const {
  const ClusterState& state = parts_.registry.state();
  const registry::CallerRights rights = registry::AccessControl(state).rights_of(caller);
  std::map<std::string, std::set<std::string>> allowed;
  for (const auto& [id, job] : state.jobs()) {
    const JobSpec& spec = job.spec;
    if (spec.service.empty() || job.state != JobState::active) continue;
    const std::vector<std::string>& names = spec.stages.front().settings.allow_from;
    if (names.empty() && !counts_.contains(spec.service)) continue;
    if (!rights.allows(Right::view, registry::object_of(spec))) continue;
    allowed[spec.service].insert(names.begin(), names.end());
  }
  TrafficResponse traffic{.agents = known_, .answered = answered_};
  for (const auto& [service, names] : allowed) {
    const auto found = counts_.find(service);
    const Count count = found == counts_.end() ? Count() : found->second;
    traffic.services.push_back({service, count.connections, count.errors, names});
  }
  return traffic_table().json(traffic);
}

}  // namespace cluster::gateway
