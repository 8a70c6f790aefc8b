#include "node/gateway/web/service_traffic.hpp"

#include <set>
#include <utility>

#include "api/model/service.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/text/json_writer.hpp"
#include "master/agent_token.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t counting_agents_max = 200;
constexpr Duration traffic_patience = std::chrono::seconds(2);
constexpr Duration traffic_age_max = std::chrono::seconds(5);

}  // namespace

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
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("agents", known_);
  out.field("answered", answered_);
  out.key("services");
  out.open_array();
  for (const auto& [service, names] : allowed) {
    const auto found = counts_.find(service);
    const Count count = found == counts_.end() ? Count() : found->second;
    out.open_object();
    out.field("name", service);
    out.field("connections", count.connections);
    out.field("errors", count.errors);
    out.key("allow_from");
    out.open_array();
    for (const std::string& name : names) out.value(name);
    out.close_array();
    out.close_object();
  }
  out.close_array();
  out.close_object();
  return text;
}

}  // namespace cluster::gateway
