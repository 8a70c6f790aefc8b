#include "master/operator/mirror/mirror_feed.hpp"

#include <algorithm>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t mirror_requests_max = 256;
constexpr Duration mirror_watch_max = std::chrono::seconds(10);
constexpr std::size_t removed_agents_kept = 1'000;

}  // namespace

MirrorFeed::MirrorFeed(const ClusterState& state, std::uint64_t term)
    : state_(state), prefix_(std::to_string(term) + ".") {}

void MirrorFeed::on(Time now, const wire::GetInstances& request, Reply reply) {
  if (arrived_.size() + watches_.size() >= mirror_requests_max)
    return reply(failure(Errc::overloaded, "too many mirrors wait for instances; try again later"));
  const std::uint64_t version = version_of(request.cursor);
  if (request.wait > Duration::zero()) {
    watches_.push_back({version, now + std::min(request.wait, mirror_watch_max), std::move(reply)});
    return;
  }
  auto known = wire::parse_known_topics(request.known);
  if (!known) return reply(wire::Failure{std::move(known).error()});
  arrived_.push_back({*std::move(known), version, std::move(reply)});
}

void MirrorFeed::stop(const wire::AdminBody& response) {
  for (const Sync& sync : std::exchange(arrived_, {})) sync.reply(response);
  for (const Sync& sync : std::exchange(in_pass_, {})) sync.reply(response);
  for (const Watch& watch : std::exchange(watches_, {})) watch.reply(response);
}

std::uint64_t MirrorFeed::version_of(const std::string& cursor) const {
  if (!cursor.starts_with(prefix_)) return 0;
  std::string_view rest = std::string_view(cursor).substr(prefix_.size());
  return take_number<std::uint64_t>(rest).value_or(0);
}

void MirrorFeed::begin_pass() { in_pass_ = std::exchange(arrived_, {}); }

void MirrorFeed::end_pass(const std::set<AgentId>& changed) {
  if (first_version_ == 0 && in_pass_.empty()) return;
  has_due_ = true;
  outdated_ = changed;
  outdated_.emplace();  // It stands for all agents that are not listed.
  if (first_version_ != 0 && agents_.size() <= state_.agents().size() + removed_agents_kept) return;
  first_version_ = ++version_;
  agents_.clear();
  versions_.clear();
  for (const auto& [id, agent] : state_.agents()) outdated_.insert(id);
}

void MirrorFeed::answer_due(Time now, const DiscoverySource& source, std::ptrdiff_t& budget,
                            std::vector<DiscoveryAnswer>& answers) {
  if (!has_due_) return;
  while (!outdated_.empty()) {
    if (budget <= 0) return;
    const auto agent = outdated_.extract(outdated_.begin());
    const std::set<std::string> projects = source.projects_for(agent.value());
    budget -= 1 + std::ssize(projects) / 8;
    set_projects(agent.value(), projects);
  }
  const bool holds = now < source.held_until;
  if (holds != is_held_ || source.topics.revision() != topics_revision_) ++version_;
  is_held_ = holds;
  topics_revision_ = source.topics.revision();
  for (; !in_pass_.empty() && budget > 0; in_pass_.pop_back()) {
    Sync& sync = in_pass_.back();
    PendingUpdate pending = update_for(sync, source);
    budget -= std::ssize(pending.contents);
    answers.push_back({std::move(pending), std::move(sync.reply)});
  }
  has_due_ = !in_pass_.empty();
}

void MirrorFeed::set_projects(const AgentId& agent, const std::set<std::string>& projects) {
  wire::AgentProjects row{.agent = agent.value()};
  for (const std::string& project : projects) row.projects.append(project).push_back(' ');
  std::uint64_t& version = versions_[agent];
  if (version != 0 && agents_.at(version) == row) return;
  agents_.erase(version);
  version = ++version_;
  agents_.emplace(version, std::move(row));
}

PendingUpdate MirrorFeed::update_for(const Sync& sync, const DiscoverySource& source) const {
  PendingUpdate pending = source.topics.update_for(source.topics.all_topics(), sync.known);
  pending.update.cluster = source.cluster;
  wire::MirrorUpdate& mirror = pending.update.mirror.emplace();
  mirror.cursor = cursor();
  if (!pending.update.unknown.empty()) return pending;
  mirror.is_held = is_held_;
  mirror.has_all_agents = sync.version < first_version_;
  for (auto one = agents_.upper_bound(sync.version); one != agents_.end(); ++one)
    mirror.agents.push_back(one->second);
  for (const wire::DiscoveryBucket& bucket : pending.update.buckets) {
    if (!mirror.audiences.empty() && mirror.audiences.back().topic == bucket.topic) continue;
    const Audience& audience = *source.topics.audience_of(bucket.topic);
    mirror.audiences.push_back({bucket.topic, {audience.begin(), audience.end()}});
  }
  return pending;
}

Time MirrorFeed::deadline() const {
  Time next = time_never;
  for (const Watch& watch : watches_)
    next = std::min(next, watch.version == version_ ? watch.until : Time::min());
  return next;
}

void MirrorFeed::answer_watches(Time now, std::vector<DiscoveryAnswer>& answers) {
  std::erase_if(watches_, [&](const Watch& watch) {
    if (watch.version == version_ && now < watch.until) return false;
    PendingUpdate pending;
    pending.update.mirror.emplace().cursor = cursor();
    answers.push_back({std::move(pending), watch.reply});
    return true;
  });
}

}  // namespace cluster::operators
