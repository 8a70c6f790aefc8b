#include "master/operator/mirror/mirror_table.hpp"

#include <cstddef>
#include <string_view>

namespace cluster::operators {

wire::GetInstances MirrorTable::sync_request() const {
  return {.cursor = cursor_,
          .known = wire::known_topics_text(topics_.describe(unknown_)),
          .mirror = true};
}

Result<bool> MirrorTable::apply(const wire::DiscoveryUpdate& update) {
  if (!update.mirror) return clear("the update is not for a mirror");
  for (const auto [id] : update.unknown) {
    if (topics_.audience_of(id) == nullptr || !unknown_.insert(id).second)
      return clear("the leader asks for digests that it has, or that do not exist");
  }
  if (!update.unknown.empty()) return false;

  std::unordered_map<std::uint64_t, Audience> audiences;
  for (const wire::TopicAudience& one : update.mirror->audiences)
    audiences[one.topic].insert(one.projects.begin(), one.projects.end());
  for (const auto [id] : update.dropped) topics_.erase_topic(id);
  for (const wire::DiscoveryBucket& bucket : update.buckets) {
    const auto audience = audiences.find(bucket.topic);
    if (audience == audiences.end()) return clear("a topic has no audience");
    topics_.set_bucket(bucket, audience->second);
  }
  if (topics_.digest_of(topics_.all_topics()) != update.digest)
    return clear("the mirror differs from the leader after an update");
  set_agents(*update.mirror);
  unknown_.clear();
  cursor_ = update.mirror->cursor;
  return true;
}

Error MirrorTable::clear(const char* why) {
  for (const std::uint64_t id : topics_.all_topics()) topics_.erase_topic(id);
  set_agents({.has_all_agents = true});
  unknown_.clear();
  cursor_.clear();
  return {Errc::protocol, why};
}

void MirrorTable::set_agents(const wire::MirrorUpdate& update) {
  decltype(agents_) before;
  if (update.has_all_agents) before.swap(agents_);
  for (const wire::AgentProjects& one : update.agents) {
    const AgentId id(one.agent);
    const auto last = before.extract(id);
    if (!last || last.mapped() != one.projects) changed_agents_.insert(id);
    agents_[id] = one.projects;
  }
  for (const auto& [id, projects] : before) changed_agents_.insert(id);
}

std::set<std::string> MirrorTable::projects_for(const AgentId& agent) const {
  const auto found = agents_.find(has(agent) ? agent : AgentId());
  if (found == agents_.end()) return {};
  std::set<std::string> projects;
  std::string_view rest = found->second;
  for (std::size_t end = rest.find(' '); end != std::string_view::npos; end = rest.find(' ')) {
    projects.emplace(rest.substr(0, end));
    rest.remove_prefix(end + 1);
  }
  return projects;
}

}  // namespace cluster::operators
