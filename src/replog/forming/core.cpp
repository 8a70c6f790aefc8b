#include "replog/forming/core.hpp"

#include <algorithm>
#include <utility>

#include "cluster/members.hpp"

namespace cluster::forming {
namespace {

constexpr std::size_t places_max = 256;

bool is_known(const Endpoint& endpoint) { return !endpoint.host.empty() && endpoint.port != 0; }

bool is_better(const Here& a, const Here& b) {
  if ((a.stage == Stage::settled) != (b.stage == Stage::settled)) return a.stage == Stage::settled;
  if (a.plan.round != b.plan.round) return a.plan.round > b.plan.round;
  return a.plan.cluster < b.plan.cluster;
}

}  // namespace

Core::Core(CoreOptions options, Note note, Logger log, Time now)
    : options_(std::move(options)),
      note_(std::move(note)),
      random_(options_.seed),
      log_(std::move(log)),
      ask_at_(now),
      seekers_since_(now) {
  for (const Peer& member : note_.plan.members) {
    if (member.id == note_.self) options_.endpoint = member.endpoint;
    know(member.endpoint, false);
  }
  // This node asks its own address too, which shows whether others can reach it and which member
  // its certificate names.
  if (is_known(options_.endpoint)) know(options_.endpoint, false);
}

void Core::know(const Endpoint& endpoint, bool is_discovered) {
  if (!is_known(endpoint)) return;
  auto at = places_.find(endpoint);
  if (at == places_.end()) {
    if (places_.size() >= places_max) return;
    at = places_.emplace(endpoint, Place{}).first;
  }
  at->second.is_discovered = at->second.is_discovered || is_discovered;
}

void Core::on_addresses(Time now, const std::vector<Endpoint>& endpoints) {
  for (auto& [endpoint, place] : places_) place.is_discovered = false;
  for (const Endpoint& endpoint : endpoints) {
    if (auto at = places_.find(endpoint); at != places_.end()) at->second.is_discovered = true;
  }
  std::erase_if(places_, [&](const auto& known) {
    const auto& [endpoint, place] = known;
    auto other = others_.find(endpoint);
    bool is_heard = other != others_.end() && is_fresh(now, other->second.heard_at);
    return !place.is_discovered && place.answered_at == Time{} && !is_heard &&
           endpoint != options_.endpoint && note_.plan.find(endpoint) == nullptr;
  });
  // The addresses are added last, because the removals above make room for them.
  for (const Endpoint& endpoint : endpoints) know(endpoint, true);
}

Here Core::here(Time now) const {
  Here here{.endpoint = options_.endpoint,
            .life = options_.life,
            .founders = static_cast<std::uint32_t>(options_.founders),
            .round = note_.round,
            .stage = Stage::seeking,
            .plan = note_.plan,
            .known = {}};
  if (note_.plan) here.stage = note_.is_settled ? Stage::settled : Stage::bound;
  // This node joins a cluster and will not found one any more.
  if (auto token = parse_join_token(note_.token)) {
    here.stage = Stage::member;
    here.plan.cluster = token->cluster;
  }
  // Only nodes heard from recently are passed on, or dead ones would circulate for ever.
  for (const auto& [endpoint, other] : others_) {
    bool is_there = is_fresh(now, other.heard_at);
    if (is_there && here.known.size() < known_max) here.known.push_back(endpoint);
  }
  return here;
}

void Core::on_time(Time now, Effects& effects) {
  if (now >= ask_at_) {
    ask_at_ = now + options_.interval;
    for (const auto& [endpoint, place] : places_) {
      if (!place.is_self) effects.asks.push_back({endpoint, here(now)});
    }
    ask_to_be_let_in(now, effects);
  }
  consider(now, effects);
}

void Core::hear(Time now, const Here& said) {
  for (const Endpoint& endpoint : said.known) know(endpoint, false);
  if (!is_known(said.endpoint) || said.life == options_.life) return;
  // Two nodes with the same address would count as one founder on a plan.
  if (said.endpoint == options_.endpoint) {
    if (!is_fresh(now, twin_heard_at_)) {
      log_.warning("another one has this one's address", "address", said.endpoint);
    }
    twin_heard_at_ = now;
    return;
  }
  know(said.endpoint, false);
  if (!others_.contains(said.endpoint) && !has_room_for_another(now)) return;
  Other& other = others_[said.endpoint];
  other.here = said;
  other.heard_at = now;
}

// Forgets old nodes if the list is full: machines that get a new address at each start must not
// fill it for ever.
bool Core::has_room_for_another(Time now) {
  if (others_.size() < places_max) return true;
  std::erase_if(others_, [&](const auto& known) {
    const auto& [endpoint, other] = known;
    return !is_fresh(now, other.heard_at) && note_.plan.find(endpoint) == nullptr;
  });
  return others_.size() < places_max;
}

Here Core::on_request(Time now, const Here& from, Effects& effects) {
  hear(now, from);
  consider(now, effects);
  return here(now);
}

void Core::on_here(Time now, const Endpoint& asked, const Here& said, const Certified& certified) {
  auto place = places_.find(asked);
  if (place != places_.end()) {
    place->second.answered_at = now;
    place->second.is_running = true;
    place->second.problem.clear();
    place->second.leads_to = said.endpoint;
  }
  if (said.life == options_.life) {
    if (place != places_.end()) place->second.is_self = true;
    if (!is_known(options_.endpoint)) {
      options_.endpoint = asked;
      log_.info("is reached by others", "at", asked);
    }
    self_certified_ = certified;
    return;
  }
  hear(now, said);
  // The node at the asked address uses another one now, for example after a restart, or never had
  // this one.
  if (auto old = others_.find(asked); asked != said.endpoint && old != others_.end()) {
    old->second.answered_at = {};
  }
  auto other = others_.find(said.endpoint);
  if (other == others_.end()) return;
  if (asked == said.endpoint) {
    other->second.answered_at = now;
    other->second.certified = certified;
  }
  bool waits_for_others = said.stage != Stage::member && said.founders != options_.founders;
  if (!waits_for_others || place == places_.end()) return;
  place->second.problem = "waits for " + std::to_string(said.founders) +
                          " founders, this one for " + std::to_string(options_.founders);
}

void Core::on_response(Time now, const Endpoint& asked, const Message& said,
                       const Certified& certified, Effects& effects) {
  if (auto* here = std::get_if<Here>(&said)) on_here(now, asked, *here, certified);
  auto* refused = std::get_if<Refused>(&said);
  // Another member may admit this node, or the same one a moment later.
  bool is_final =
      refused != nullptr && refused->code != Errc::no_leader && refused->code != Errc::overloaded;
  if (is_final) {
    if (trouble_ != refused->context) log_.warning("is not let in", "why", refused->context);
    trouble_ = refused->context;
  }
  auto* token = std::get_if<Token>(&said);
  if (token != nullptr && !note_.plan && !storing_ && !note_.is_done()) {
    auto parsed = parse_join_token(token->text);
    if (!parsed) return;
    log_.info("is let in", "cluster", parsed->cluster, "member", parsed->id);
    return store(Note{.round = note_.round, .plan = {}, .self = {}, .token = token->text}, "joins",
                 effects);
  }
  consider(now, effects);
}

void Core::on_unreachable(const Endpoint& asked, const Error& why) {
  // It must not get on a plan, which would then wait for it; it may have returned at another
  // address.
  if (auto other = others_.find(asked); other != others_.end()) other->second.answered_at = {};
  auto place = places_.find(asked);
  if (place == places_.end()) return;
  place->second.problem = why.context;
  place->second.is_running = why.code == Errc::permission;
  place->second.answered_at = {};
}

void Core::store(Note note, const char* event, Effects& effects) {
  log_.info(event, "cluster", note.plan.cluster, "round", note.round);
  storing_ = note;
  effects.store = std::move(note);
}

void Core::on_stored(Time now, Effects& effects) {
  note_ = *std::exchange(storing_, std::nullopt);
  agreed_.clear();
  trouble_.clear();
  for (const Peer& member : note_.plan.members) know(member.endpoint, false);
  // Announces the note immediately, so that the others need not wait for the next round.
  ask_at_ = now;
  on_time(now, effects);
}

void Core::consider(Time now, Effects& effects) {
  if (storing_ || note_.is_done()) return;
  if (const Here* said = find_plan_for_us()) {
    return store(Note{.round = std::max(note_.round, said->plan.round),
                      .plan = said->plan,
                      .self = said->plan.find(options_.endpoint)->id,
                      .is_settled = said->stage == Stage::settled},
                 "is to found a cluster", effects);
  }
  if (note_.plan) return consider_plan(effects);
  propose(now, effects);
}

bool Core::has_formed(ClusterUid cluster) const {
  return std::any_of(others_.begin(), others_.end(), [&](const auto& known) {
    const Here& said = known.second.here;
    return said.stage == Stage::member && said.plan.cluster == cluster;
  });
}

// Returns a plan that names this node and is either settled or later than all plans known here. If
// it is settled, this node was on it before its disk was lost. If that cluster's log has formed,
// the lost disk was part of it, and this node must be admitted as a new member instead.
const Here* Core::find_plan_for_us() const {
  const Here* best = nullptr;
  for (const auto& [endpoint, other] : others_) {
    const Here& said = other.here;
    if (said.plan.cluster == note_.plan.cluster || said.plan.find(options_.endpoint) == nullptr) {
      continue;
    }
    if (has_formed(said.plan.cluster)) continue;
    bool is_settled = said.stage == Stage::settled;
    bool is_next = !note_.plan && said.plan.round > note_.round &&
                   said.plan.members.size() == options_.founders;
    if (!is_settled && !is_next) continue;
    if (best == nullptr || is_better(said, *best)) best = &said;
  }
  return best;
}

// True if a founder named by our plan has not stored it and never will.
bool Core::is_given_up_by(const Here& said) const {
  switch (said.stage) {
    case Stage::seeking: return said.round >= note_.plan.round;
    case Stage::bound: return said.round >= note_.plan.round;
    case Stage::settled:
    case Stage::member: return true;
  }
  return false;
}

void Core::consider_plan(Effects& effects) {
  bool is_settled = false;
  for (const auto& [endpoint, other] : others_) {
    const Here& said = other.here;
    bool is_named = note_.plan.find(endpoint) != nullptr;
    if (said.plan.cluster == note_.plan.cluster) {
      if (is_named) agreed_.insert(endpoint);
      is_settled = is_settled || said.stage == Stage::settled || said.stage == Stage::member;
    } else if (is_named && !agreed_.contains(endpoint) && is_given_up_by(said)) {
      return store(Note{.round = note_.round}, "a founder is bound elsewhere: begins again",
                   effects);
    }
  }
  if (!is_settled && agreed_.size() + 1 < note_.plan.members.size()) return;
  Note settled = note_;
  settled.is_settled = true;
  store(std::move(settled), "all founders have agreed", effects);
}

bool Core::is_known_to_all() const {
  return std::all_of(note_.plan.members.begin(), note_.plan.members.end(), [&](const Peer& one) {
    auto other = others_.find(one.endpoint);
    if (one.id == note_.self) return true;
    return other != others_.end() && other->second.here.plan.cluster == note_.plan.cluster &&
           other->second.here.stage >= Stage::settled;
  });
}

std::vector<const Core::Other*> Core::present(Time now) const {
  std::vector<const Other*> present;
  for (const auto& [endpoint, other] : others_) {
    if (is_fresh(now, other.answered_at)) present.push_back(&other);
  }
  return present;
}

void Core::propose(Time now, Effects& effects) {
  if (!is_known(options_.endpoint)) return;
  std::vector<Endpoint> seekers;
  std::vector<std::pair<Endpoint, Certified>> founders{{options_.endpoint, self_certified_}};
  std::uint64_t round = note_.round;
  for (const Other* other : present(now)) {
    // This one is further along than we are, so its state must be considered first.
    if (other->here.stage != Stage::seeking) return;
    if (other->here.founders != options_.founders) continue;
    seekers.push_back(other->here.endpoint);
    round = std::max(round, other->here.round);
    if (founders.size() < options_.founders) {
      founders.emplace_back(other->here.endpoint, other->certified);
    }
  }
  if (seekers != seekers_) {
    seekers_ = std::move(seekers);
    seekers_since_ = now;
  }
  // The others must have seen each other too, so that all agree on which address is the first.
  bool is_quiet = now - seekers_since_ >= options_.interval * 2;
  if (founders.size() < options_.founders || !is_quiet) return;
  if (seekers_.front() < options_.endpoint) return;
  // With certificates, our own determines our member id; this node learns it by asking itself.
  if (founders.back().second.is_certified && !self_certified_.is_certified) return;
  Plan plan{.round = round + 1, .cluster = ClusterUid(random_.next() | 1), .members = {}};
  if (!number(std::move(founders), plan.members)) return;
  const NodeId self = plan.find(options_.endpoint)->id;
  store(Note{.round = plan.round, .plan = std::move(plan), .self = self}, "founds a cluster",
        effects);
}

// Assigns member ids in the order of the addresses, or as the certificates say.
bool Core::number(std::vector<std::pair<Endpoint, Certified>> founders,
                  std::vector<Peer>& members) {
  std::set<NodeId> taken;
  for (const auto& [endpoint, certified] : founders) {
    NodeId id(taken.size() + 1);
    if (certified.is_certified) {
      auto is_free = [&](NodeId one) { return !taken.contains(one); };
      auto free = std::find_if(certified.members.begin(), certified.members.end(), is_free);
      if (free == certified.members.end()) {
        trouble_ = to_string(endpoint) +
                   " has the certificate of a member that another founder has too; each needs one "
                   "of its own: `cluster certs member`";
        return false;
      }
      id = *free;
    }
    taken.insert(id);
    members.push_back({.id = id, .endpoint = endpoint});
  }
  return true;
}

// Asks the known members for admission, one after another.
void Core::ask_to_be_let_in(Time now, Effects& effects) {
  if (note_.plan || storing_ || note_.is_done() || !is_known(options_.endpoint)) return;
  std::vector<const Other*> members = present(now);
  std::erase_if(members, [](const Other* other) { return other->here.stage != Stage::member; });
  if (members.empty()) return;
  for (const Other* other : members) {
    if (other->here.plan.cluster == members.front()->here.plan.cluster) continue;
    trouble_ = to_string(other->here.endpoint) + " and " +
               to_string(members.front()->here.endpoint) +
               " belong to different clusters with the same secret; give each its own";
    return;
  }
  const Other& asked = *members[turn_++ % members.size()];
  effects.asks.push_back({asked.here.endpoint, LetIn{options_.endpoint}});
}

}  // namespace cluster::forming
