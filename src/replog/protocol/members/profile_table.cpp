#include "replog/protocol/members/profile_table.hpp"

#include <string>

#include "base/bytes/crc32c.hpp"

namespace cluster::replog {

ProfileTable::ProfileTable(Sender self, MemberProfile own) : self_(self.id) {
  own.id = self.id;
  own.incarnation = self.incarnation;
  profiles_[self_] = std::move(own);
  update_digest();
}

void ProfileTable::set_own_priority(std::uint32_t priority) {
  profiles_.at(self_).priority = priority;
  update_digest();
}

const MemberProfile* ProfileTable::find(const Member& member) const {
  const auto at = profiles_.find(member.id);
  const bool is_known = at != profiles_.end() && at->second.incarnation == member.incarnation;
  return is_known ? &at->second : nullptr;
}

void ProfileTable::on_sender(const Sender& from) {
  const auto at = profiles_.find(from.id);
  if (from.id == self_ || at == profiles_.end() || at->second.incarnation == from.incarnation)
    return;
  profiles_.erase(at);
  update_digest();
}

void ProfileTable::on_heartbeat(const Heartbeat& beat) {
  const std::pair source(beat.ballot, beat.sequence);
  if (beat.profiles.empty() || source < copied_from_) return;
  copied_from_ = source;
  std::erase_if(profiles_, [&](const auto& one) { return one.first != self_; });
  for (const MemberProfile& profile : beat.profiles) {
    if (profile.id != self_) profiles_[profile.id] = profile;
  }
  update_digest();
}

std::vector<MemberProfile> ProfileTable::answer_to(const Heartbeat& beat) const {
  if (agrees_with(beat.profiles_digest)) return {};
  return {own()};
}

void ProfileTable::keep_only(const Configuration& members) {
  const auto is_gone = [&](const auto& one) {
    const Member* member = members.find(one.first);
    return one.first != self_ &&
           (member == nullptr || member->incarnation != one.second.incarnation);
  };
  if (std::erase_if(profiles_, is_gone) != 0) update_digest();
}

bool ProfileTable::on_response(NodeId from, const HeartbeatResponse& response) {
  Report& report = reports_[from];
  if (from == self_ || response.sequence < report.sequence) return false;
  report = {.sequence = response.sequence, .digest = response.profiles_digest};
  if (response.profiles.empty()) return true;
  profiles_[from] = response.profiles.front();
  profiles_[from].id = from;
  update_digest();
  return true;
}

bool ProfileTable::is_spread_to(NodeId peer) const {
  const auto at = reports_.find(peer);
  return at == reports_.end() || agrees_with(at->second.digest);
}

std::vector<MemberProfile> ProfileTable::take_news_for(NodeId peer) {
  if (is_spread_to(peer) || std::exchange(reports_.at(peer).is_answered, true)) return {};
  std::vector<MemberProfile> all;
  all.reserve(profiles_.size());
  for (const auto& [id, profile] : profiles_) all.push_back(profile);
  return all;
}

std::vector<const MemberProfile*> ProfileTable::announced_addresses() const {
  std::vector<const MemberProfile*> found;
  for (const auto& [id, profile] : profiles_) {
    const bool has_address = !profile.address.host.empty() && profile.address.port != 0;
    if (has_address && (id == self_ || reports_.contains(id))) found.push_back(&profile);
  }
  return found;
}

void ProfileTable::update_digest() {
  std::string text;
  for (const auto& [id, one] : profiles_) {
    const std::uint64_t numbers[] = {id.value(),
                                     one.incarnation,
                                     one.version,
                                     one.priority,
                                     one.address.port,
                                     one.listens_there ? 1u : 0u,
                                     one.address.host.size(),
                                     one.label.size()};
    for (std::uint64_t number : numbers) text += std::to_string(number) + ' ';
    text += one.address.host + one.label;
  }
  digest_ = crc32c(text) | 1;
}

}  // namespace cluster::replog
