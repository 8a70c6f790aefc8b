#include "master/operator/changes/discovery_waits.hpp"

#include <algorithm>

namespace cluster::operators {
namespace {

// Costs are counted in the time that it takes to list one row.
constexpr std::ptrdiff_t follower_cost = 20;
constexpr std::size_t rows_sent_per_cost = 100;
constexpr Duration rest_per_cost = std::chrono::microseconds(10);
constexpr Duration round_pause_max = std::chrono::seconds(1);
// When no agent has connected for this long, the first pass does not wait for the others.
constexpr Duration return_gap_max = std::chrono::milliseconds(500);
constexpr Duration return_gap_per_agent = std::chrono::milliseconds(1);
// Many agents take longer than `return_max` to connect.
constexpr Duration return_time_per_agent = std::chrono::milliseconds(20);

}  // namespace

DiscoveryWaits::DiscoveryWaits(const ClusterState& state, InstanceTable& instances, Time now,
                               const InstanceLimits& limits)
    : state_(state),
      instances_(instances),
      limits_(limits),
      began_at_(now),
      table_(state, instances),
      connected_at_(now) {}

void DiscoveryWaits::on(Time now, const wire::GetInstances& request, std::stop_token cancel,
                        Reply reply) {
  auto known = wire::parse_known_topics(request.known);
  if (!known) return reply(wire::Failure{std::move(known).error()});
  if (waiting_ >= limits_.polls_max)
    return reply(failure(Errc::overloaded, "too many agents wait for instances; try again later"));
  const auto [entry, is_new] = ids_.try_emplace(AgentId(request.agent), ++last_id_);
  const Id id = entry->second;
  Follower& follower = followers_[id];
  if (is_new) follower.agent = entry->first;
  const bool is_probe = request.wait <= Duration::zero();
  const bool is_urgent = is_probe || request.urgent;
  follower.polls.push_back(
      {.known = *std::move(known),
       .reply = std::move(reply),
       .cancel = std::move(cancel),
       .until = is_urgent ? now : now + std::min(request.wait, limits_.wait_max),
       .is_probe = is_probe,
       .pass = pass_ + 1});
  ++waiting_;
  (is_urgent || is_new ? urgent_ : batched_).insert(id);
}

void DiscoveryWaits::on_connection(const AgentId& agent) {
  has_connections_ = true;
  table_.mark(agent);
}

// Returns when the agents that are still missing count as absent, unless another one connects. All
// agents get the tasks of absent ones, so giving up too early would overload the leader.
Time DiscoveryWaits::end_of_returns() const {
  const auto agents = std::ssize(state_.agents());
  return std::min(connected_at_ + std::max(return_gap_max, agents * return_gap_per_agent),
                  began_at_ + std::max(limits_.return_max, agents * return_time_per_agent));
}

// Each agent that returns to a new leader would have the groups of all its tasks listed again.
bool DiscoveryWaits::are_agents_returning(Time now, const InstanceSources& sources) {
  if (now >= end_of_returns()) return false;
  for (auto one = state_.agents().lower_bound(awaited_); one != state_.agents().end(); ++one) {
    awaited_ = one->first;
    if (one->second.state == AgentRecord::State::registered && !sources.has_reported(awaited_))
      return true;
  }
  return false;
}

bool DiscoveryWaits::has_round_work() const {
  return !batched_.empty() || table_.is_marked() || table_.topics().has_changes() ||
         (!held_.empty() && !instances_.awaits_agents());
}

Time DiscoveryWaits::deadline() const {
  if (pass_ == 0) return urgent_.empty() ? time_never : next_round_;
  if (is_in_pass_ || !due_.empty() || !urgent_.empty()) return Time::min();
  return std::min(timers_.empty() ? time_never : timers_.begin()->first,
                  has_round_work() ? next_round_ : time_never);
}

std::vector<DiscoveryAnswer> DiscoveryWaits::answer_due(Time now, const InstanceSources& sources) {
  if (deadline() > now) return {};
  if (std::exchange(has_connections_, false)) connected_at_ = now;
  if (pass_ == 0 && are_agents_returning(now, sources)) {
    next_round_ = now + limits_.pause;
    return {};
  }
  if (!is_in_pass_ && due_.empty()) {
    ++pass_;
    is_in_pass_ = true;
    is_round_ = next_round_ <= now && has_round_work();
    due_.swap(urgent_);
    if (is_round_) {
      next_round_ = now + limits_.pause;
      due_.merge(std::exchange(batched_, {}));
    }
    while (!timers_.empty() && timers_.begin()->first <= now)
      due_.insert(timers_.extract(timers_.begin()).value().second);
  }
  std::ptrdiff_t budget = limits_.turn_cost_max;
  if (is_in_pass_ && table_.work(sources, budget)) end_pass();
  std::vector<DiscoveryAnswer> answers;
  while (!is_in_pass_ && !due_.empty() && budget > 0)
    serve(now, due_.extract(due_.begin()).value(), budget, answers);
  const std::ptrdiff_t cost = limits_.turn_cost_max - budget;
  visits_ += static_cast<std::uint64_t>(cost);
  if (is_round_) next_round_ = std::min(next_round_ + cost * rest_per_cost, now + round_pause_max);
  return answers;
}

void DiscoveryWaits::end_pass() {
  is_in_pass_ = false;
  for (const AgentId& agent : table_.take_changed_agents()) {
    const auto id = ids_.find(agent);
    if (id == ids_.end()) continue;
    followers_.at(id->second).has_other_tasks = true;
    due_.insert(id->second);
  }
  if (!instances_.awaits_agents()) due_.merge(std::exchange(held_, {}));
  if (!is_round_ && pass_ > 1) return;
  const std::set<Audience> changed = table_.topics().take_changes();
  if (changed.contains({})) {
    for (const auto& [id, follower] : followers_) due_.insert(id);
  } else if (!changed.empty()) {
    Audience projects{every_project};
    for (const Audience& audience : changed) projects.insert(audience.begin(), audience.end());
    for (const std::string& project : projects) {
      if (const auto some = by_project_.find(project); some != by_project_.end())
        due_.insert(some->second.begin(), some->second.end());
    }
  }
}

void DiscoveryWaits::serve(Time now, Id id, std::ptrdiff_t& budget,
                           std::vector<DiscoveryAnswer>& answers) {
  budget -= follower_cost;
  Follower& follower = followers_.at(id);
  if (follower.polls.empty()) {
    if (follower.wake_at <= now) forget(id);
    return;
  }
  update_projects(now, id, follower);
  std::vector<const std::string*> projects;
  projects.reserve(follower.projects.size());
  for (const auto& [project, until] : follower.projects) projects.push_back(&project);
  const std::vector<std::uint64_t> topics = table_.topics().topics_for(projects);

  const Time settled_at = std::max(began_at_ + limits_.return_max, end_of_returns());
  const bool is_held = instances_.awaits_agents() && now < settled_at;
  Time wake_at = now + limits_.wait_max;
  waiting_ -= std::erase_if(follower.polls, [&](Poll& poll) {
    if (poll.cancel.stop_requested()) return true;
    if (poll.pass > pass_) return false;
    PendingUpdate pending;
    wire::DiscoveryUpdate& update = pending.update;
    if (poll.is_probe) {
      update.digest = table_.topics().digest_of(topics);
    } else if (is_held) {
      held_.insert(id);
      wake_at = settled_at;
      return false;
    } else {
      pending = table_.topics().update_for(topics, poll.known);
    }
    if (now < poll.until && update.unknown.empty() && update.dropped.empty() &&
        update.buckets.empty()) {
      wake_at = std::min(wake_at, poll.until);
      return false;
    }
    update.cluster = std::to_string(state_.cluster().value());
    std::size_t rows = 0;
    for (const auto& contents : pending.contents) rows += contents->size();
    budget -= static_cast<std::ptrdiff_t>(rows / rows_sent_per_cost);
    answers.push_back({std::move(pending), std::move(poll.reply)});
    return true;
  });
  if (follower.polls.empty() && state_.find(follower.agent) == nullptr) return forget(id);
  set_timer(id, follower, wake_at);
}

void DiscoveryWaits::update_projects(Time now, Id id, Follower& follower) {
  auto& projects = follower.projects;
  const auto follow = [&](const std::string& project, Time until) {
    if (projects.insert_or_assign(project, until).second) by_project_[project].insert(id);
  };
  if (std::exchange(follower.has_other_tasks, false)) {
    for (auto& [project, until] : projects) until = std::min(until, now + limits_.linger);
    for (const std::string& project : table_.projects_for(follower.agent))
      follow(project, time_never);
  }
  // The agent keeps following the projects that it followed under the last leader.
  if (std::exchange(follower.is_new, false) && !projects.contains(every_project)) {
    const auto is_followed = [&](const std::string& one) { return projects.contains(one); };
    for (const wire::KnownTopic& known : follower.polls.front().known) {
      const Audience* audience = table_.topics().audience_of(known.topic);
      if (audience != nullptr && audience->size() == 1 && !is_followed(*audience->begin()))
        follow(*audience->begin(), now + limits_.linger);
    }
  }
  std::erase_if(projects, [&](const auto& one) {
    if (one.second <= now) unfollow(id, one.first);
    return one.second <= now;
  });
}

void DiscoveryWaits::unfollow(Id id, const std::string& project) {
  std::set<Id>& ids = by_project_.at(project);
  ids.erase(id);
  if (ids.empty()) by_project_.erase(project);
}

void DiscoveryWaits::set_timer(Id id, Follower& follower, Time at) {
  timers_.erase({std::exchange(follower.wake_at, at), id});
  timers_.emplace(at, id);
}

void DiscoveryWaits::forget(Id id) {
  const auto known = followers_.extract(id);
  const Follower& follower = known.mapped();
  for (const auto& [project, until] : follower.projects) unfollow(id, project);
  timers_.erase({follower.wake_at, id});
  for (std::set<Id>* queue : {&urgent_, &batched_, &held_}) queue->erase(id);
  ids_.erase(follower.agent);
}

void DiscoveryWaits::stop(const wire::AdminBody& response) {
  for (auto& [id, follower] : followers_) {
    for (const Poll& poll : std::exchange(follower.polls, {})) poll.reply(response);
  }
  waiting_ = 0;
}

}  // namespace cluster::operators
