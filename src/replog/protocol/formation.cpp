#include "replog/protocol/formation.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/bytes/crc32c.hpp"

namespace cluster::replog {
namespace {

constexpr Duration tell_interval = std::chrono::seconds(5);

// The order of the founders does not matter.
std::uint64_t checksum_of(const std::vector<Peer>& founders) {
  std::map<NodeId, std::string> endpoints;
  for (const Peer& peer : founders) endpoints[peer.id] = to_string(peer.endpoint);
  std::string text;
  for (const auto& [id, endpoint] : endpoints) text += to_field(id) + '=' + endpoint + ',';
  return (std::uint64_t{crc32c(text)} << 16) | founders.size();
}

}  // namespace

Formation::Formation(Sender self, Founding founding, Duration interval, Logger log, Time now)
    : self_(self),
      founding_(std::move(founding)),
      list_(checksum_of(founding_.founders)),
      interval_(interval),
      log_(std::move(log)),
      ask_at_(now),
      tell_at_(now + tell_interval),
      alone_at_(now + founding_.connect_delay + interval * 5) {
  for (const Peer& founder : founding_.founders) {
    if (founder.id != self_.id) heard_[founder.id];
  }
}

std::optional<Configuration> Formation::on_time(Time now, Effects& effects) {
  if (now < ask_at_) return std::nullopt;
  ask_at_ = now + interval_;
  if (now >= tell_at_) tell_waiting(now);
  if (founding_.founders.empty()) {
    for (NodeId member : founding_.ask) {
      effects.now.push_back(Send{member, Join{founding_.join_secret, founding_.endpoint}});
    }
    return std::nullopt;
  }
  for (const auto& [id, founder] : heard_) introduce_to(id, effects);
  return form(now);
}

void Formation::on_reached(NodeId member, Effects& effects) {
  if (heard_.contains(member)) introduce_to(member, effects);
}

void Formation::introduce_to(NodeId founder, Effects& effects) {
  effects.now.push_back(
      Send{founder, Introduce{.founders = list_, .to = heard_.at(founder).incarnation}});
}

void Formation::tell_waiting(Time now) {
  tell_at_ = now + tell_interval;
  if (founding_.founders.empty()) return log_.info("waits to be let in", "member", self_.id);
  log_.info("waits for founders", "missing", missing_founders());
}

std::string Formation::missing_founders() const {
  std::string missing;
  for (const auto& [id, founder] : heard_) {
    if (!founder.knows_us) missing += (missing.empty() ? "" : ", ") + to_field(id);
  }
  return missing;
}

std::string Formation::why_waiting() const {
  const std::string start = "its directory is no member yet: ";
  if (is_token_refused_) {
    return start +
           "a member does not know its join token, or knows it as used; if that lasts, add this "
           "member again with a new token";
  }
  if (founding_.founders.empty()) return start + "it waits to be let in by the leader";
  if (heard_.empty())
    return start + "it listens for members of an earlier log before it founds one";
  for (const auto& [id, founder] : heard_) {
    if (!founder.has_other_list) continue;
    return start + "founder " + to_field(id) + " has another list of founders; give all the same";
  }
  const std::string missing = missing_founders();
  return start + "it waits for founder " +
         (missing.empty() ? to_field(heard_.begin()->first) : missing) +
         "; a log begins when all its founders have met, so start them, or found it with fewer";
}

bool Formation::is_news(const std::string& trouble) {
  if (told_ == trouble) return false;
  told_ = trouble;
  return true;
}

std::optional<Configuration> Formation::on(Time now, Sender from, const Message& message,
                                           Effects& effects) {
  if (heard_.empty() && !founding_.founders.empty() && !std::exchange(is_too_late_, true)) {
    log_.error("is not the member it claims to be", "member", self_.id, "why",
               "this directory is new, and its log has other members already: add it as a new "
               "member, with another empty directory and a join token");
  }
  if (auto* introduce = std::get_if<Introduce>(&message)) {
    return on_introduce(now, from, *introduce, effects);
  }
  if (auto* form = std::get_if<Form>(&message))
    return on_form(from.id, form->configuration, effects);
  // A leader that gets no answer may rest, and would never meet the log that is founded here.
  if (!heard_.empty() && !heard_.contains(from.id) && std::holds_alternative<Heartbeat>(message)) {
    effects.now.push_back(Send{from.id, Introduce{}});
  }
  return std::nullopt;
}

std::optional<Configuration> Formation::on_introduce(Time now, Sender from, const Introduce& said,
                                                     Effects& effects) {
  auto at = heard_.find(from.id);
  if (at == heard_.end()) return std::nullopt;
  at->second.has_other_list = said.founders != list_;
  if (said.founders != list_) {
    if (is_news("list of " + to_field(from.id))) {
      log_.warning("a founder was started with another list of founders", "founder", from.id);
    }
    return std::nullopt;
  }
  refused_by_.erase(from.id);  // It has an empty directory now, too.
  Founder& founder = at->second;
  bool is_new = founder.incarnation != from.incarnation;
  founder.incarnation = from.incarnation;
  founder.knows_us = said.to == self_.incarnation;
  if (is_new || !founder.knows_us) introduce_to(from.id, effects);
  return form(now);
}

// The founder with the lowest id makes the configuration, once every other founder has told its
// present incarnation that its own directory is empty.
std::optional<Configuration> Formation::form(Time now) {
  if (founding_.founders.empty()) return std::nullopt;
  // Only members that joined later can tell a single founder that its log already exists. Their
  // heartbeats arrive within this time.
  if (heard_.empty() && (is_too_late_ || now < alone_at_)) return std::nullopt;
  std::vector<Member> members;
  NodeId last;
  for (const Peer& peer : founding_.founders) {
    last = std::max(last, peer.id);
    Member member{.id = peer.id, .incarnation = self_.incarnation, .endpoint = peer.endpoint};
    if (peer.id != self_.id) {
      const Founder& founder = heard_.at(peer.id);
      if (peer.id < self_.id || !founder.knows_us) return std::nullopt;
      member.incarnation = founder.incarnation;
    }
    members.push_back(std::move(member));
  }
  return Configuration(Position{}, std::move(members), NodeId(last.value() + 1));
}

std::optional<Configuration> Formation::on_form(NodeId from, const Configuration& configuration,
                                                Effects& effects) {
  const Member* self = configuration.find(self_.id);
  if (self != nullptr && self->incarnation == self_.incarnation) return configuration;
  if (heard_.contains(from)) refused_by_.insert(from);
  is_token_refused_ = founding_.founders.empty() && (self == nullptr || self->incarnation != 0);
  if (self != nullptr && self->incarnation == 0) {  // These members may know the leader better.
    if (founding_.ask != configuration.ids()) effects.now.push_back(MembersChanged{configuration});
    founding_.ask = configuration.ids();
    std::erase(founding_.ask, self_.id);
    return std::nullopt;
  }
  const char* why = self == nullptr
                        ? "no such member exists any more: add this one as a new member"
                        : "this directory is new, and the member's was another: add it as a new "
                          "member, with another empty directory and a join token";
  if (is_news(why)) {
    log_.error("is not the member it claims to be", "member", self_.id, "why", why);
  }
  return std::nullopt;
}

}  // namespace cluster::replog
