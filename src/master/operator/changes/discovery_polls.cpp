#include "master/operator/changes/discovery_polls.hpp"

#include <algorithm>

namespace cluster::operators {
namespace {

// Costs are counted in the time that it takes to list one row.
constexpr std::ptrdiff_t follower_cost = 20;
constexpr std::size_t rows_sent_per_cost = 100;
constexpr Duration rest_per_cost = std::chrono::microseconds(10);
// An instance must leave all agents' lists within its `stop_delay`, whatever that costs.
constexpr Duration round_pause_max = std::chrono::seconds(1);
constexpr Duration deferral_max = std::chrono::seconds(5);
// This is ten times what a response and the next request cost a slow machine. Most of that is spent
// in the transport, where it cannot be timed.
constexpr Duration rest_per_response = std::chrono::milliseconds(2);
constexpr int response_burst_max = 500;  // After a quiet time, this many cause no rest.

}  // namespace

void DiscoveryPolls::on(Time now, const wire::GetInstances& request, std::stop_token cancel,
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

void DiscoveryPolls::begin_pass(Time now, bool wants_round) {
  ++pass_;
  is_in_pass_ = true;
  is_round_ = next_round_ <= now && wants_round;
  due_.swap(urgent_);
  is_deferring_ = now < busy_until_ && (!is_round_ || now < full_round_at_ + deferral_max);
  if (is_round_) {
    next_round_ = std::max(now + limits_.pause, std::min(busy_until_, now + round_pause_max));
    due_.merge(std::exchange(batched_, {}));
  }
  if (is_round_ && !is_deferring_) {
    full_round_at_ = now;
    due_.merge(std::exchange(deferred_, {}));
  }
  while (!timers_.empty() && timers_.begin()->first <= now)
    due_.insert(timers_.extract(timers_.begin()).value().second);
}

void DiscoveryPolls::end_pass(TopicTable& topics, const std::set<AgentId>& changed,
                              bool is_complete) {
  is_in_pass_ = false;
  for (const AgentId& agent : changed) {
    const auto id = ids_.find(agent);
    if (id == ids_.end()) continue;
    followers_.at(id->second).has_other_tasks = true;
    due_.insert(id->second);
  }
  if (is_complete) due_.merge(std::exchange(held_, {}));
  if (!is_round_ && pass_ > 1) return;
  const std::set<Audience> audiences = topics.take_changes();
  if (audiences.contains({})) {
    for (const auto& [id, follower] : followers_) due_.insert(id);
  } else if (!audiences.empty()) {
    Audience projects{every_project};
    for (const Audience& audience : audiences) projects.insert(audience.begin(), audience.end());
    for (const std::string& project : projects) {
      if (const auto some = by_project_.find(project); some != by_project_.end())
        due_.insert(some->second.begin(), some->second.end());
    }
  }
}

void DiscoveryPolls::answer_due(Time now, const DiscoverySource& source, std::ptrdiff_t& budget,
                                std::vector<DiscoveryAnswer>& answers) {
  while (has_due() && budget > 0)
    serve(now, source, due_.extract(due_.begin()).value(), budget, answers);
}

void DiscoveryPolls::rest(Time now, std::ptrdiff_t cost) {
  if (!is_round_ || cost == 0) return;
  next_round_ =
      std::min(std::max(next_round_ + cost * rest_per_cost, busy_until_), now + round_pause_max);
}

void DiscoveryPolls::serve(Time now, const DiscoverySource& source, Id id, std::ptrdiff_t& budget,
                           std::vector<DiscoveryAnswer>& answers) {
  budget -= follower_cost;
  Follower& follower = followers_.at(id);
  if (follower.polls.empty()) {
    if (follower.wake_at <= now) forget(id);
    return;
  }
  update_projects(now, source, id, follower);
  std::vector<const std::string*> projects;
  projects.reserve(follower.projects.size());
  for (const auto& [project, until] : follower.projects) projects.push_back(&project);
  const std::vector<std::uint64_t> topics = source.topics.topics_for(projects);

  Time wake_at = now + limits_.wait_max;
  waiting_ -= std::erase_if(follower.polls, [&](Poll& poll) {
    if (poll.cancel.stop_requested()) return true;
    if (poll.pass > pass_) return false;
    PendingUpdate pending;
    wire::DiscoveryUpdate& update = pending.update;
    if (poll.is_probe) {
      update.digest = source.topics.digest_of(topics);
    } else if (now < source.held_until) {
      held_.insert(id);
      wake_at = source.held_until;
      return false;
    } else {
      pending = source.topics.update_for(topics, poll.known);
    }
    if (now < poll.until) {
      if (pending.is_deferrable() && (is_deferring_ || update.buckets.empty())) {
        if (!update.buckets.empty()) deferred_.insert(id);
        wake_at = std::min(wake_at, poll.until);
        return false;
      }
      busy_until_ = std::clamp(busy_until_ + rest_per_response,
                               now - response_burst_max * rest_per_response, now + deferral_max);
    }
    update.cluster = source.cluster;
    std::size_t rows = 0;
    for (const auto& contents : pending.contents) rows += contents->size();
    budget -= static_cast<std::ptrdiff_t>(rows / rows_sent_per_cost);
    answers.push_back({std::move(pending), std::move(poll.reply)});
    return true;
  });
  if (follower.polls.empty() && !source.is_known(follower.agent)) return forget(id);
  set_timer(id, follower, wake_at);
}

void DiscoveryPolls::update_projects(Time now, const DiscoverySource& source, Id id,
                                     Follower& follower) {
  auto& projects = follower.projects;
  const auto follow = [&](const std::string& project, Time until) {
    if (projects.insert_or_assign(project, until).second) by_project_[project].insert(id);
  };
  if (std::exchange(follower.has_other_tasks, false)) {
    for (auto& [project, until] : projects) until = std::min(until, now + limits_.linger);
    for (const std::string& project : source.projects_for(follower.agent))
      follow(project, time_never);
  }
  // The agent keeps following the projects that it followed at its last master.
  if (std::exchange(follower.is_new, false) && !projects.contains(every_project)) {
    const auto is_followed = [&](const std::string& one) { return projects.contains(one); };
    for (const wire::KnownTopic& known : follower.polls.front().known) {
      const Audience* audience = source.topics.audience_of(known.topic);
      if (audience != nullptr && audience->size() == 1 && !is_followed(*audience->begin()))
        follow(*audience->begin(), now + limits_.linger);
    }
  }
  std::erase_if(projects, [&](const auto& one) {
    if (one.second <= now) unfollow(id, one.first);
    return one.second <= now;
  });
}

void DiscoveryPolls::unfollow(Id id, const std::string& project) {
  std::set<Id>& ids = by_project_.at(project);
  ids.erase(id);
  if (ids.empty()) by_project_.erase(project);
}

void DiscoveryPolls::set_timer(Id id, Follower& follower, Time at) {
  timers_.erase({std::exchange(follower.wake_at, at), id});
  timers_.emplace(at, id);
}

void DiscoveryPolls::forget(Id id) {
  const auto known = followers_.extract(id);
  const Follower& follower = known.mapped();
  for (const auto& [project, until] : follower.projects) unfollow(id, project);
  timers_.erase({follower.wake_at, id});
  for (std::set<Id>* queue : {&urgent_, &batched_, &deferred_, &held_}) queue->erase(id);
  ids_.erase(follower.agent);
}

void DiscoveryPolls::stop(const wire::AdminBody& response) {
  for (auto& [id, follower] : followers_) {
    for (const Poll& poll : std::exchange(follower.polls, {})) poll.reply(response);
  }
  waiting_ = 0;
}

}  // namespace cluster::operators
