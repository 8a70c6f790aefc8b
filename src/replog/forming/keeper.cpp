#include "replog/forming/keeper.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "replog/open.hpp"

namespace cluster::forming {
namespace {

constexpr Duration look_interval = std::chrono::seconds(1);
constexpr Duration said_time_max = std::chrono::seconds(3);
constexpr Duration change_timeout = std::chrono::seconds(10);

// Returns a key that only members know. It is good enough to protect requests for the list of
// connected members.
std::string key_of_members(const Log& log) {
  return "members of cluster " + std::to_string(replog::cluster_of(log).value());
}

const MemberInfo* find(const Members& members, NodeId id) {
  for (const MemberInfo& one : members.members) {
    if (one.id == id) return &one;
  }
  return nullptr;
}

const MemberInfo* find(const Members& members, const Endpoint& endpoint) {
  for (const MemberInfo& one : members.members) {
    if (one.endpoint == endpoint) return &one;
  }
  return nullptr;
}

std::size_t count(const Members& members, bool voters, bool only_heard = false) {
  auto counts = [&](const MemberInfo& one) {
    return (one.role != MemberRole::learner) == voters && (one.is_heard || !only_heard);
  };
  return static_cast<std::size_t>(
      std::count_if(members.members.begin(), members.members.end(), counts));
}

}  // namespace

Keeper::Keeper(runtime::Host& host, runtime::ListenerId listener, Log& log,
               MemberKeeperOptions options)
    : host_(host),
      log_(log),
      options_(std::move(options)),
      logger_(host.logger().with_part("members")),
      core_(options_.policy, logger_),
      links_(host, listener, {.secret = options_.secret, .members = key_of_members(log)}, *this),
      life_(host.random_seed() | 1),
      alarm_(host.make_alarm([this] { look(); })) {
  alarm_->set(host.now() + (options_.policy.stable == Duration() ? Duration() : look_interval));
}

Keeper::~Keeper() { end_leaving(Error{Errc::closed, "the keeper was closed", Outcome::maybe}); }

void Keeper::look() {
  go_on_leaving();
  if (!leaving_) keep();
  // A learner that need not prove itself gets a missing vote as soon as it has caught up.
  const bool hurries = leaving_ || (options_.policy.stable == Duration() &&
                                    count(log_.members(), true) < options_.policy.voters);
  alarm_->set(host_.now() + (hurries ? look_interval / 20 : look_interval));
}

bool Keeper::wants_to_know_who_is_up(const Members& members) const {
  return count(members, false, true) > 0 && count(members, true, true) < options_.policy.voters;
}

void Keeper::keep() {
  if (!log_.leadership().is_self) return core_.rest();
  KeeperView view{.self = log_.self(), .members = log_.members(), .up = {}};
  const bool asks = wants_to_know_who_is_up(view.members);
  for (const MemberInfo& one : view.members.members) {
    bool is_other_voter = one.role != MemberRole::learner && one.id != view.self;
    if (asks && is_other_voter) links_.ask(one.endpoint, KeyKind::members, WhoIsUp{});
  }
  for (const auto& [id, said] : said_) {
    if (host_.now() - said.at < said_time_max) view.up[id] = said.up;
  }
  if (is_changing_) return;
  auto edits = core_.look(host_.now(), view);
  if (edits.empty()) return;
  change(std::move(edits), [this](Result<Members> done) {
    if (!done) logger_.warning("cannot change the members yet", "why", done.error().message());
  });
}

void Keeper::change(std::vector<MemberEdit> edits, std::function<void(Result<Members>)> done) {
  is_changing_ = true;
  auto finish = lifeline_.guard([this, done = std::move(done)](Result<Members> members) {
    is_changing_ = false;
    done(std::move(members));
  });
  log_.change_members(std::move(edits), {.timeout = change_timeout, .cancel = {}})
      .then([&host = host_, finish](Result<Members> members) {
        host.post([finish, members = std::move(members)]() mutable { finish(std::move(members)); });
      });
}

// Returns what this member reports to nodes that look for a cluster. Until its log has formed, it
// includes the founders: one of them may have lost its disk, and is needed.
Here Keeper::here() const {
  const Members members = log_.members();
  const LogOptions& options = replog::options_of(log_);
  Here here{.endpoint = {},
            .life = life_,
            .stage = Stage::member,
            .plan = {.cluster = replog::cluster_of(log_), .members = {}},
            .known = {}};
  for (const MemberInfo& one : members.members) {
    if (one.id == log_.self()) here.endpoint = one.endpoint;
    if (one.has_joined && here.known.size() < known_max) here.known.push_back(one.endpoint);
  }
  bool is_founding = members.members.empty() && !options.members.empty();
  if (!is_founding || options.members.size() > founders_max) return here;
  here.stage = Stage::settled;
  here.plan.members = options.members;
  for (const Peer& founder : options.members) {
    if (founder.id == log_.self()) here.endpoint = founder.endpoint;
  }
  return here;
}

Up Keeper::who_is_up() const {
  Up up;
  for (const MemberInfo& one : log_.members().members) {
    if (one.id == log_.self() || replog::is_connected(log_, one.id)) up.members.push_back(one.id);
  }
  return up;
}

void Keeper::on_request(runtime::SessionId session, KeyKind kind, const Message& message) {
  if (std::holds_alternative<WhoIsUp>(message)) return links_.answer(session, who_is_up());
  if (kind == KeyKind::secret && std::holds_alternative<Here>(message)) {
    return links_.answer(session, here());
  }
  auto* asked = std::get_if<LetIn>(&message);
  if (kind == KeyKind::secret && asked != nullptr) return admit(session, asked->endpoint);
  links_.answer(session, Refused{Errc::protocol, "this is no request to a member"});
}

void Keeper::on_response(const Endpoint& asked, const Message& message, const Certified&) {
  auto* up = std::get_if<Up>(&message);
  const Members members = log_.members();
  const MemberInfo* member = find(members, asked);
  if (up == nullptr || member == nullptr) return;
  said_[member->id] = {host_.now(), {up->members.begin(), up->members.end()}};
}

std::optional<Refused> Keeper::refusal_of(runtime::SessionId session, const Members& members,
                                          const Endpoint& endpoint) const {
  if (!log_.leadership().is_self) return Refused{Errc::no_leader, "this member does not lead"};
  if (is_changing_ || leaving_) {
    return Refused{Errc::overloaded, "another change of the members is under way"};
  }
  const MemberInfo* known = find(members, endpoint);
  if (known != nullptr && known->is_heard) {
    return Refused{Errc::already_exists, to_string(endpoint) + " is the address of member " +
                                             to_field(known->id) + ", which is up"};
  }
  const std::size_t voters = count(members, true);
  const std::size_t wanted =
      std::max(options_.policy.voters, voters) - voters + options_.policy.standbys_max;
  if (known == nullptr && count(members, false) >= wanted) {
    return Refused{Errc::insufficient, "the cluster has all the members that it wants: " +
                                           std::to_string(members.members.size())};
  }
  const Certified certified = links_.certified(session);
  const NodeId next = replog::next_member(log_);
  const auto& ids = certified.members;
  if (!certified.is_certified || std::find(ids.begin(), ids.end(), next) != ids.end()) return {};
  return Refused{Errc::permission, "it would be member " + to_field(next) +
                                       ", and has no certificate of that one: `cluster certs "
                                       "member --id " +
                                       to_field(next) + "`"};
}

// If a node with the secret appears at the address of a silent member, it is the same machine with
// a new disk, and replaces that member.
void Keeper::admit(runtime::SessionId session, const Endpoint& endpoint) {
  if (auto token = replog::open_token(log_, endpoint)) {
    return links_.answer(session, Token{to_string(*token)});
  }
  const Members members = log_.members();
  if (auto refusal = refusal_of(session, members, endpoint)) {
    return links_.answer(session, *refusal);
  }
  std::vector<MemberEdit> edits;
  if (const MemberInfo* old = find(members, endpoint)) edits.push_back(RemoveMember{old->id});
  edits.push_back(AddMember{.endpoint = endpoint});
  logger_.info("lets in who has the secret", "at", endpoint);
  change(std::move(edits), [this, session, endpoint](Result<Members> done) {
    auto token = done ? replog::open_token(log_, endpoint) : std::nullopt;
    if (token) return links_.answer(session, Token{to_string(*token)});
    if (!done) links_.answer(session, Refused{done.error().code, done.error().context});
  });
}

MembershipStatus Keeper::status() const {
  MembershipStatus status;
  const Members members = log_.members();
  const MemberInfo* self = find(members, log_.self());
  if (self == nullptr) return status;
  const MemberInfo* leader = find(members, log_.leadership().leader);
  const Position end = leader == nullptr ? self->chosen_end : leader->chosen_end;
  status.role = self->role;
  status.is_member = true;
  bool has_all = end <= self->chosen_end;
  status.percent = has_all ? 100 : unsigned(self->chosen_end.value() * 100 / end.value());
  status.waits_for = core_.waits_for();
  return status;
}

void Keeper::leave(Promise<void> promise, const CallOptions& options) {
  if (leaving_) {
    return promise.complete(Error{Errc::overloaded, "this member is leaving already"});
  }
  const Duration patience =
      options.timeout > Duration{} ? options.timeout : replog::options_of(log_).request_timeout;
  leaving_ = Leaving{.promise = std::move(promise),
                     .deadline = host_.now() + patience,
                     .cancel = options.cancel,
                     .problem = {}};
  look();
}

void Keeper::end_leaving(Result<void> result) {
  if (!leaving_) return;
  Promise<void> promise = std::move(leaving_->promise);
  leaving_.reset();
  promise.complete(std::move(result));
}

// Promotes one standby in the same change. Each attempt tries the next standby, and the last one
// none.
std::vector<MemberEdit> Keeper::edits_to_leave(const Members& members) const {
  std::vector<MemberEdit> edits;
  const MemberInfo* self = find(members, log_.self());
  bool is_missed =
      self->role == MemberRole::voter && count(members, true) <= options_.policy.voters;
  std::size_t number = 0;
  for (const MemberInfo& one : members.members) {
    if (!is_missed || one.role != MemberRole::learner || !one.has_joined) continue;
    if (number++ == leaving_->attempt) {
      edits.push_back(SetMemberRole{.id = one.id, .role = MemberRole::voter});
    }
  }
  if (leaving_->attempt <= number) edits.push_back(RemoveMember{log_.self()});
  return edits;
}

void Keeper::hand_over(const Members& members) {
  leaving_->has_handed_over = true;
  for (const MemberInfo& one : members.members) {
    if (one.role != MemberRole::voter || !one.is_heard || one.id == log_.self()) continue;
    if (one.priority == 0) continue;
    is_changing_ = true;
    auto finish = lifeline_.guard([this] { is_changing_ = false; });
    log_.transfer_leadership(one.id, {.timeout = change_timeout / 2, .cancel = {}})
        .then([&host = host_, finish](const Result<Leadership>&) { host.post(finish); });
    return;
  }
}

void Keeper::go_on_leaving() {
  if (!leaving_) return;
  const Members members = log_.members();
  if (!members.members.empty() && find(members, log_.self()) == nullptr) return end_leaving({});
  if (leaving_->cancel.stop_requested()) {
    return end_leaving(Error{Errc::cancelled, "the caller cancelled it", Outcome::maybe});
  }
  if (host_.now() >= leaving_->deadline) {
    std::string why = leaving_->problem.empty() ? "no answer of a leader" : leaving_->problem;
    return end_leaving(Error{Errc::timed_out, "still a member: " + why, Outcome::maybe});
  }
  if (is_changing_) return;
  if (members.members.empty()) {
    return end_leaving(Error{Errc::invalid_argument, "this directory is no member yet"});
  }
  if (log_.leadership().is_self && !leaving_->has_handed_over) return hand_over(members);
  auto edits = edits_to_leave(members);
  if (edits.empty()) return end_leaving(Error{Errc::invalid_argument, leaving_->problem});
  change(std::move(edits), [this](const Result<Members>& done) {
    if (done || !leaving_) return;
    leaving_->problem = done.error().context;
    if (done.error().code == Errc::invalid_argument) leaving_->attempt += 1;
  });
}

}  // namespace cluster::forming
