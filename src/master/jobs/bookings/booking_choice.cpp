#include "master/jobs/bookings/booking_choice.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "api/model/importance.hpp"
#include "api/model/service_volumes.hpp"
#include "api/rules/placement_rules.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"
#include "master/jobs/time_limits.hpp"

namespace cluster::jobs {
namespace {

using Amounts = std::map<std::string, Scalar>;

void add_amounts(Amounts& sum, const Resources& resources) {
  for (const auto& [name, value] : resources.values()) {
    if (const auto* amount = std::get_if<Scalar>(&value)) sum[name] = sum[name] + *amount;
  }
}

WallTime booking_end(const BookingRecord& booking) {
  return booking.until == WallTime() ? WallTime::max() : booking.until;
}

bool overlap(const BookingRecord& a, const BookingRecord& b) {
  return a.name != b.name && b.state != BookingState::ended && a.from < booking_end(b) &&
         b.from < booking_end(a);
}

bool is_earlier(const BookingRecord& a, const BookingRecord& b) {
  return std::tie(a.made_at, a.name) < std::tie(b.made_at, b.name);
}

bool has_agent(const BookingRecord& booking, const std::string& agent) {
  return std::ranges::binary_search(booking.agents, agent);
}

// Agents to which instances of other roles' services return, because their volumes are there.
std::set<std::string> agents_with_homes(const ClusterState& state, const std::string& role) {
  std::set<std::string> own;  // The services of the role.
  for (const auto& [id, job] : state.jobs()) {
    if (job.spec.service.empty()) continue;
    if (rules::is_role_within(role_of(job.spec.stages.front()), role)) own.insert(job.spec.service);
  }
  std::set<std::string> agents;
  for (const auto& volumes : documents::volumes.all(state)) {
    if (own.contains(volumes.key())) continue;
    for (const VolumeHome& home : volumes->homes) agents.insert(home.agent);
  }
  return agents;
}

bool has_persistent_volume(const TaskRecord& task, const StageSpec* stage) {
  return !task.details->volumes.empty() ||
         (stage != nullptr &&
          std::ranges::any_of(stage->settings.volumes, [](const VolumeMount& volume) {
            return volume.kind == VolumeKind::persistent;
          }));
}

// The tasks that have to end when the booking begins. The lowest is the best.
struct BookingCost {
  std::size_t production = 0;
  std::size_t others = 0;
  friend auto operator<=>(const BookingCost&, const BookingCost&) = default;
};

struct BookingCandidate {
  const AgentRecord* agent = nullptr;
  bool is_new = true;  // The booking does not have it yet.
  BookingCost cost{};
};

class AgentChooser {
 public:
  AgentChooser(const ClusterState& state, const BookingRecord& booking, WallTime now)
      : state_(state), booking_(booking), begin_(std::max(booking.from, now)) {
    for (const BookingRecord& other : bookings_in(state.documents())) {
      if (!overlap(booking, other)) continue;
      for (const std::string& agent : other.agents) {
        if (has_agent(booking, agent) && is_earlier(booking, other)) continue;
        taken_.emplace(agent, text_of(other));
      }
    }
    homes_ = agents_with_homes(state, booking.role);
  }

  AgentChoice choose() {
    if (std::string problem = unknown_attribute(); !problem.empty()) {
      return {.agents = {}, .problem = std::move(problem)};
    }
    std::vector<BookingCandidate> candidates;
    for (const auto& [id, agent] : state_.agents()) {
      if (agent.state == AgentRecord::State::gone) continue;
      BookingCandidate candidate{.agent = &agent};
      candidate.is_new = !has_agent(booking_, id.value());
      std::string why = obstacle(agent, candidate);
      if (why.empty()) {
        candidates.push_back(candidate);
      } else {
        ++obstacles_[std::move(why)];
      }
    }
    std::ranges::stable_sort(candidates, {}, [](const BookingCandidate& one) {
      return std::pair(one.is_new, one.cost);
    });
    return booking_.count > 0 ? take_count(candidates) : take_resources(candidates);
  }

 private:
  std::string unknown_attribute() const {
    for (const auto& [name, value] : booking_.attributes) {
      std::set<std::string> values;
      std::set<std::string> names{"agent", "hostname"};
      for (const auto& [id, agent] : state_.agents()) {
        if (const std::string* its = attribute_of(agent, name)) values.insert(*its);
        for (const auto& [other, its] : agent.attributes) names.insert(other);
      }
      if (values.contains(value)) continue;
      const bool is_known = !values.empty();
      const std::set<std::string>& known = is_known ? values : names;
      const std::string meant =
          nearest(is_known ? value : name, std::vector<std::string>(known.begin(), known.end()));
      return "no agent has " + (is_known ? name + "=" + value : "an attribute " + name) +
             (meant.empty() ? "" : "; did you mean " + meant + "?");
    }
    return {};
  }

  // Returns why the agent cannot be reserved, in words that go with a number of agents.
  std::string obstacle(const AgentRecord& agent, BookingCandidate& candidate) const {
    if (!is_usable(&agent)) return "not in service";
    for (const auto& [name, value] : booking_.attributes) {
      const std::string* its = attribute_of(agent, name);
      if (its == nullptr || *its != value) return "without the attributes";
    }
    if (const auto taken = taken_.find(agent.id.value()); taken != taken_.end()) {
      return taken->second;
    }
    const auto& window = agent.maintenance;
    if (window && window->begins < booking_end(booking_) && window->ends > begin_) {
      return "in maintenance at that time";
    }
    if (!candidate.is_new) return {};
    const auto is_foreign = [&](const auto& one) {
      return !rules::is_role_within(one.holders.back().role, booking_.role);
    };
    if (std::ranges::any_of(agent.reservations, is_foreign) ||
        std::ranges::any_of(agent.volumes, is_foreign) || homes_.contains(agent.id.value())) {
      return "with volumes or resources of others";
    }
    const TasksOfAgent* its = state_.tasks_of(agent.id);
    if (its == nullptr) return {};
    for (const TaskKey& key : its->keys) {
      const TaskRecord* task = state_.find(key);
      if (task == nullptr || is_terminal(task->status.state)) continue;
      const StageSpec* stage = stage_of_task(state_, *task);
      if (rules::is_role_within(role_of_task(state_, *task, stage), booking_.role)) continue;
      if (has_persistent_volume(*task, stage)) return "with volumes or resources of others";
      add_cost(*task, candidate.cost);
    }
    return {};
  }

  void add_cost(const TaskRecord& task, BookingCost& cost) const {
    const JobRecord* job = task.job ? state_.find(task.job->job) : nullptr;
    if (job == nullptr) {
      ++cost.production;
      return;
    }
    const auto end = latest_end(*job, task.job->stage, task.launched_at);
    if (end && *end <= begin_) return;
    const bool is_production =
        importance_of_running(job->spec, task.job->stage).task_class == TaskClass::production;
    ++(is_production ? cost.production : cost.others);
  }

  AgentChoice take_count(const std::vector<BookingCandidate>& candidates) const {
    AgentChoice choice;
    const std::size_t count = std::min<std::size_t>(booking_.count, candidates.size());
    for (std::size_t i = 0; i < count; ++i) {
      choice.agents.push_back(candidates[i].agent->id.value());
    }
    std::ranges::sort(choice.agents);
    if (count < booking_.count) {
      choice.problem =
          std::to_string(booking_.count) +
          (booking_.count == 1 ? " agent is wanted, and " : " agents are wanted, and ") +
          std::to_string(count) + " can be reserved" + obstacles_text();
    }
    return choice;
  }

  AgentChoice take_resources(const std::vector<BookingCandidate>& candidates) const {
    AgentChoice choice;
    const auto wanted = Resources::parse(booking_.resources);
    if (!wanted) return {.agents = {}, .problem = wanted.error().context};
    Amounts need;
    add_amounts(need, *wanted);
    Amounts sum;
    std::vector<const AgentRecord*> chosen;
    const auto lacks = [&](const Amounts& amounts, const std::string& name) {
      const auto its = amounts.find(name);
      return (its == amounts.end() ? Scalar() : its->second) < need.at(name);
    };
    for (const BookingCandidate& candidate : candidates) {
      const bool is_useful = std::ranges::any_of(need, [&](const auto& part) {
        return lacks(sum, part.first) && candidate.agent->total.scalar(part.first) > Scalar();
      });
      if (!is_useful) continue;
      chosen.push_back(candidate.agent);
      add_amounts(sum, candidate.agent->total);
    }
    // Later ones may have made others superfluous; the most expensive go first.
    for (std::size_t i = chosen.size(); i-- > 0;) {
      const bool is_needed = std::ranges::any_of(need, [&](const auto& part) {
        return sum[part.first] - chosen[i]->total.scalar(part.first) < part.second;
      });
      if (is_needed) continue;
      for (const auto& [name, amount] : need) {
        sum[name] = sum[name] - chosen[i]->total.scalar(name);
      }
      chosen.erase(chosen.begin() + static_cast<std::ptrdiff_t>(i));
    }
    for (const AgentRecord* agent : chosen) choice.agents.push_back(agent->id.value());
    std::ranges::sort(choice.agents);
    for (const auto& [name, amount] : need) {
      if (!lacks(sum, name)) continue;
      choice.problem = amount.to_string() + " " + name + " are wanted, and agents with " +
                       sum[name].to_string() + " can be reserved" + obstacles_text();
      break;
    }
    return choice;
  }

  // "; 2 are not in service, 1 is reserved for ads"
  std::string obstacles_text() const {
    std::string text;
    for (const auto& [why, count] : obstacles_) {
      text += (text.empty() ? "; " : ", ") + std::to_string(count) +
              (count == 1 ? " is " : " are ") + why;
    }
    return text;
  }

  const ClusterState& state_;
  const BookingRecord& booking_;
  const WallTime begin_;
  std::map<std::string, std::string> taken_;  // Agents of other bookings at that time.
  std::set<std::string> homes_;
  std::map<std::string, std::size_t> obstacles_;
};

std::string outermost_role(const std::string& role) { return role.substr(0, role.find('/')); }

}  // namespace

bool is_usable(const AgentRecord* agent) {
  return agent != nullptr && agent->state == AgentRecord::State::registered &&
         agent->service == AgentRecord::Service::active;
}

const StageSpec* stage_of_task(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  return job == nullptr ? nullptr : &job->spec.stages[task.job->stage];
}

const std::string& role_of_task(const ClusterState& state, const TaskRecord& task,
                                const StageSpec* stage) {
  static const std::string everybody = "*";
  if (stage != nullptr) return role_of(*stage);
  const FrameworkRecord* framework = state.find(task.key.framework);
  return framework == nullptr ? everybody : framework->role;
}

AgentChoice choose_agents(const ClusterState& state, const BookingRecord& booking, WallTime now) {
  return AgentChooser(state, booking, now).choose();
}

bool belongs_to_earlier(const std::vector<BookingRecord>& all, const BookingRecord& booking,
                        const std::string& agent) {
  return std::ranges::any_of(all, [&](const BookingRecord& other) {
    return overlap(booking, other) && is_earlier(other, booking) && has_agent(other, agent);
  });
}

std::string problem_of_allowance(const ClusterState& state, const BookingRecord& booking,
                                 const std::string& managed) {
  constexpr const char* advice =
      "; an admin can raise it with `cluster quota`, or make the reservation";
  const std::vector<BookingRecord> others = bookings_in(state.documents());
  std::set<std::string> uncounted(booking.agents.begin(), booking.agents.end());
  // The caller sets the quotas of sub-roles, so those prove nothing.
  for (std::string_view role = managed; !role.empty(); role = rules::role_around(role)) {
    const RoleRecord* record = state.roles().get(std::string(role));
    if (record == nullptr) continue;
    std::set<std::string> agents(booking.agents.begin(), booking.agents.end());
    for (const BookingRecord& other : others) {
      if (!overlap(booking, other) || !rules::is_role_within(other.role, role)) continue;
      agents.insert(other.agents.begin(), other.agents.end());
    }
    for (const auto& [name, given] :
         record->guarantee.empty() ? record->limit : record->guarantee) {
      Scalar sum;
      for (const std::string& id : agents) {
        const AgentRecord* agent = state.find(AgentId(id));
        if (agent == nullptr || agent->total.scalar(name) == Scalar()) continue;
        sum = sum + agent->total.scalar(name);
        uncounted.erase(id);
      }
      if (sum <= given) continue;
      return "role " + record->name + " would have reserved " + name + ":" + sum.to_string() +
             ", and its quota is " + name + ":" + given.to_string() + advice;
    }
  }
  if (uncounted.empty()) return {};
  return "role " + managed + " has no quota for the resources of these agents" + advice;
}

std::string problem_of_shares(const ClusterState& state, const BookingRecord& booking) {
  const auto text_of_amount = [](const std::string& name, Scalar amount) {
    return name + ":" + amount.to_string();
  };
  const auto total_of = [&](const std::vector<std::string>& agents) {
    Amounts sum;
    for (const std::string& id : agents) {
      if (const AgentRecord* agent = state.find(AgentId(id))) add_amounts(sum, agent->total);
    }
    return sum;
  };
  Amounts its = total_of(booking.agents);
  for (std::string_view role = booking.role; !role.empty(); role = rules::role_around(role)) {
    const RoleRecord* record = state.roles().get(std::string(role));
    if (record == nullptr) continue;
    for (const auto& [name, limit] : record->limit) {
      if (its[name] <= limit) continue;
      return "the agents have " + text_of_amount(name, its[name]) + ", and role " + record->name +
             " is limited to " + text_of_amount(name, limit);
    }
  }
  // The others must still get what they are guaranteed.
  std::set<std::string> provided{outermost_role(booking.role)};
  for (const BookingRecord& other : bookings_in(state.documents())) {
    if (!overlap(booking, other)) continue;
    provided.insert(outermost_role(other.role));
    for (const auto& [name, amount] : total_of(other.agents)) its[name] = its[name] + amount;
  }
  Amounts left;
  for (const auto& [id, agent] : state.agents()) {
    if (agent.state == AgentRecord::State::registered) add_amounts(left, agent.total);
  }
  Amounts guaranteed;
  for (const auto& [role, record] : state.roles()) {
    if (role != outermost_role(role) || provided.contains(role)) continue;
    for (const auto& [name, amount] : record.guarantee)
      guaranteed[name] = guaranteed[name] + amount;
  }
  for (const auto& [name, amount] : guaranteed) {
    const Scalar rest = left[name] - its[name];
    if (amount <= rest || its[name] == Scalar()) continue;
    return "other roles are guaranteed " + text_of_amount(name, amount) + ", and only " +
           text_of_amount(name, rest) + " would be left for them";
  }
  return {};
}

}  // namespace cluster::jobs
