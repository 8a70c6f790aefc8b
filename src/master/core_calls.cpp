// These functions pass the calls of other layers to the core's parts.

#include <utility>

#include "master/core.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/tasks.hpp"

namespace cluster::master {

bool Core::is_connected(const AgentId& id) const {
  return static_cast<bool>(parts_.agents.session_of(id));
}
bool Core::is_connected(const FrameworkId& id) const {
  return static_cast<bool>(parts_.frameworks.session_of(id));
}
std::string Core::origin_of(const AgentId& id) const {
  const Session* session = parts_.sessions.find(parts_.agents.session_of(id));
  return session == nullptr ? std::string() : session->peer.caller.from;
}
Result<void> Core::open_relay(const AgentId& id, const wire::OpenRelay& open,
                              Effects& effects) const {
  const SessionId session = parts_.agents.session_of(id);
  if (!session) return Error{Errc::unreachable, "the agent is not connected to the leader"};
  effects.send(session, wire::AgentMessage(open));
  return {};
}
FrameworkId Core::framework_of(SessionId id) const {
  const Session* session = parts_.sessions.find(id);
  return session == nullptr ? FrameworkId() : session->framework;
}

std::map<AgentId, std::string> Core::held_back_agents(Timestamp at) const {
  return parts_.agents.held_back(at);
}
std::vector<wire::AgentProblem> Core::problems_of(const AgentId& id, Time now) const {
  return parts_.agents.problems_of(id, now);
}
std::string Core::caution(const AgentId& id) const { return parts_.agents.caution(id); }
bool Core::may_have_strays(const AgentId& id) const { return parts_.agents.may_have_strays(id); }
VolumeReports& Core::volume_reports() { return parts_.agents.volumes(); }
bool Core::is_resuming_tasks() const { return parts_.agents.is_resuming_tasks(); }
bool Core::can_evict(const AgentId& id) const { return parts_.agents.can_evict(id); }
Shared<std::vector<AgentFeature>> Core::features(const AgentId& id) const {
  return parts_.agents.shared_features(id);
}
std::map<AgentId, Shared<std::vector<AgentFeature>>> Core::all_features() const {
  return parts_.agents.all_features();
}

bool Core::is_alive(const TaskKey& key) const { return parts_.tasks.is_alive(key); }
TaskStatus Core::status_of(const TaskRecord& task) const { return parts_.tasks.status_of(task); }
void Core::repeat_kill(const TaskKey& key, Effects& effects) {
  parts_.tasks.send_kill(key, effects);
}
void Core::evict(const TaskKey& key, const std::string& why, Effects& effects) {
  parts_.tasks.evict(key, why, effects);
}

const OfferBook& Core::outstanding_offers() const { return parts_.offers.outstanding(); }
void Core::set_first(Offers::ClaimFirst claim_first) {
  parts_.offers.set_first(std::move(claim_first));
}
void Core::postpone_round(Duration wait) { parts_.offers.postpone(wait); }
void Core::delay_next_round(Duration time) { parts_.offers.delay_next(time); }
ReservedUse& Core::reserved_use() { return parts_.reserves.use(); }
void Core::withdraw_offers(Timestamp at, const AgentId& agent, Effects& effects) {
  parts_.offers.rescind_of(at, agent, effects);
}
std::vector<Grant> Core::overdue_offers(Time now) const { return parts_.offers.overdue(now); }
void Core::rescind_overdue_offers(Timestamp at, const AgentId& agent, Effects& effects) {
  parts_.offers.rescind_overdue(at, agent, effects);
}
std::uint64_t Core::offered_ports(const std::string& role, const AgentId& agent) const {
  return parts_.offers.offered_ports(role, agent);
}
void Core::launch_claimed(Timestamp at, const FrameworkId& framework, const AgentId& agent,
                          const TaskSpec& task, const Account& account, Effects& effects,
                          const std::vector<Reservation>& reserved) {
  parts_.offers.launch_claimed(at, framework, agent, task, account, reserved, effects);
}

}  // namespace cluster::master
