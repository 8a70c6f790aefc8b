#include "api/model/holdings.hpp"

#include <algorithm>

#include "base/task/spec_rules.hpp"

namespace cluster::registry {
namespace {

bool is_directly_within(const Holders& inner, const Holders& outer) {
  return inner.size() == outer.size() + 1 && std::equal(outer.begin(), outer.end(), inner.begin());
}

Resources disk_held_by(const Volume& volume) {
  Resources disk;
  disk.set("disk", volume.disk);
  return disk;
}

const Resources& held_by(const AgentRecord& agent, const Holders& holders) {
  static const Resources nothing;
  if (holders.empty()) return agent.total;
  const Reservation* reservation = find_reservation(agent, holders);
  return reservation == nullptr ? nothing : reservation->resources;
}

// Subtracts from `left` everything that lies directly within `holders`. Returns false if `left`
// does not contain it.
bool take_out(const AgentRecord& agent, const Holders& holders, Resources& left) {
  bool holds = true;
  const auto take = [&](const Resources& part) {
    holds = holds && left.contains(part);
    if (left.compatible(part)) left -= part;
  };
  for (const Reservation& one : agent.reservations) {
    if (is_directly_within(one.holders, holders)) take(one.resources);
  }
  for (const Volume& volume : agent.volumes) {
    if (volume.holders == holders) take(disk_held_by(volume));
  }
  return holds;
}

}  // namespace

Resources left_within(const AgentRecord& agent, const Holders& holders) {
  Resources left = held_by(agent, holders);
  take_out(agent, holders, left);
  return left;
}

const Reservation* find_reservation(const AgentRecord& agent, const Holders& holders) {
  auto at = std::ranges::find(agent.reservations, holders, &Reservation::holders);
  return at == agent.reservations.end() ? nullptr : &*at;
}

const Volume* find_volume(const AgentRecord& agent, const VolumeId& id) {
  auto at = std::ranges::find(agent.volumes, id, &Volume::id);
  return at == agent.volumes.end() ? nullptr : &*at;
}

std::string problem_of_holders(const Holders& holders) {
  if (holders.empty()) return "a reservation is for somebody";
  std::string_view outer;
  for (const Holder& holder : holders) {
    if (std::string problem = rules::problem_of_role(holder.role); !problem.empty()) return problem;
    if (holder.role == "*") return "nothing is reserved for '*', which is everyone";
    if (!outer.empty() && holder.is_static) return "a static reservation is within no other";
    const bool is_within =
        outer.empty() || (holder.role.size() > outer.size() + 1 && holder.role.starts_with(outer) &&
                          holder.role[outer.size()] == '/');
    if (!is_within) return holder.role + " is no role within " + std::string(outer);
    outer = holder.role;
  }
  return "";
}

std::string problem_of_holdings(const AgentRecord& agent) {
  for (std::size_t i = 0; i < agent.reservations.size(); ++i) {
    const Reservation& one = agent.reservations[i];
    if (std::string problem = problem_of_holders(one.holders); !problem.empty()) return problem;
    if (one.resources.empty()) return "a reservation is of nothing";
    if (i > 0 && !(agent.reservations[i - 1].holders < one.holders)) {
      return "reservations are out of order";
    }
  }
  for (std::size_t i = 0; i < agent.volumes.size(); ++i) {
    if (i > 0 && !(agent.volumes[i - 1].id < agent.volumes[i].id))
      return "volumes are out of order";
    const bool has_room =
        agent.volumes[i].disk > Scalar() || agent.volumes[i].state == Volume::State::destroying;
    if (!agent.volumes[i].id || !has_room) return "a volume is of nothing";
    if (agent.volumes[i].holders.empty()) return "a volume lies in no reservation";
  }
  const auto problem_within = [&](const Holders& holders) -> std::string {
    Resources left = held_by(agent, holders);
    if (take_out(agent, holders, left)) return "";
    return "more is set aside on the agent than " +
           (holders.empty() ? "it has" : "is reserved for " + to_string(holders));
  };
  if (std::string problem = problem_within({}); !problem.empty()) return problem;
  const auto has_place = [&](Holders holders) {
    holders.pop_back();
    return holders.empty() || find_reservation(agent, holders) != nullptr;
  };
  for (const Reservation& one : agent.reservations) {
    if (!has_place(one.holders)) return "nothing is left to reserve for " + to_string(one.holders);
    if (std::string problem = problem_within(one.holders); !problem.empty()) return problem;
  }
  for (const Volume& volume : agent.volumes) {
    if (volume.disk > Scalar() && find_reservation(agent, volume.holders) == nullptr) {
      return "volume " + volume.id.value() + " lies in no reservation";
    }
  }
  return "";
}

std::string to_string(AgentRecord::State state) {
  switch (state) {
    case AgentRecord::State::registered: return "registered";
    case AgentRecord::State::unreachable: return "unreachable";
    case AgentRecord::State::gone: return "gone";
  }
  return "unknown";
}

std::string to_string(AgentRecord::Service service) {
  switch (service) {
    case AgentRecord::Service::active: return "active";
    case AgentRecord::Service::deactivated: return "deactivated";
    case AgentRecord::Service::draining: return "draining";
    case AgentRecord::Service::drained: return "drained";
  }
  return "unknown";
}

std::string standing_of(const AgentRecord& agent) {
  return agent.state == AgentRecord::State::registered ? to_string(agent.service)
                                                       : to_string(agent.state);
}

std::string to_string(const Holders& holders) {
  if (holders.empty()) return "nobody";
  std::string text;
  for (const Holder& holder : holders) text += (text.empty() ? "" : ", ") + holder.role;
  return text;
}

}  // namespace cluster::registry
