#include "agentlib/home_choice.hpp"

#include <algorithm>

#include "api/wire/agent_messages.hpp"

namespace cluster::agentlib {
namespace {

// These are multiples of `HomeStatus::silence_max`. A standby is replaced late, so that its
// handshake does not add to the work of a failover.
constexpr int lost_standby_factor = 12;
constexpr int better_standby_factor = 36;
constexpr int takeover_factor = 3;
constexpr int standby_silence_factor = 3 * wire::standby_interval_factor;

void close_connection(HomeChoice::Connection& connection, ChoiceEffects& effects) {
  if (connection.session) effects.closes.push_back(connection.session);
  connection = {};
}

// A configured address may have passed to another cluster, whose terms mean nothing here.
bool can_stand_by(const wire::HomeStatus& status, const wire::HomeStatus& home) {
  return status.cluster == home.cluster && status.master != home.master;
}

// A standby with a higher rank is more useful.
int standby_rank(const wire::HomeStatus& status) {
  if (!status.master) return 0;
  if (!status.is_ready()) return 1;
  if (status.leads()) return 2;
  return status.is_full ? 3 : 4;
}

}  // namespace

HomeChoice::HomeChoice(std::vector<Endpoint> masters, std::uint64_t seed)
    : masters_(std::move(masters)), random_(~seed), turn_(random_.below(1U << 16)) {}

void HomeChoice::set_masters(Time now, std::vector<Endpoint> masters) {
  masters_ = std::move(masters);
  if (standby_.session) return;
  searches_ = 0;
  search_within(now, silence_max_ / 2);
}

bool HomeChoice::use_standby(Time now, ChoiceEffects& effects) {
  if (!standby_.status.is_ready()) return false;
  switch_home(now, {}, effects);
  effects.held.reset();  // The home's `hold` reports it, outside of the caller's dial.
  state_ = State::dialing;
  return true;
}

void HomeChoice::on_dialed(SessionId session, const Endpoint& master) {
  home_ = {.session = session, .master = master};
}

void HomeChoice::on_candidate_dialed(Time now, SessionId session, const Endpoint& master) {
  candidate_ = {.session = session, .master = master, .heard_at = now};
}

void HomeChoice::on_registered() {
  if (!is_linked()) return;
  state_ = State::registered;
  home_.is_proven = true;
}

void HomeChoice::hang_up(ChoiceEffects& effects) {
  close_connection(home_, effects);
  state_ = State::dialing;
  should_move_ = false;
}

void HomeChoice::close_all(ChoiceEffects& effects) {
  hang_up(effects);
  close_connection(standby_, effects);
  close_connection(candidate_, effects);
}

HomeChoice::Connection* HomeChoice::find(SessionId session) {
  for (Connection* connection : {&home_, &standby_, &candidate_}) {
    if (connection->session == session) return connection;
  }
  return nullptr;
}

void HomeChoice::on_open(SessionId session, const Endpoint& peer, ChoiceEffects& effects) {
  if (Connection* connection = find(session)) connection->peer = peer;
  if (session != home_.session) return;
  state_ = State::linked;
  effects.is_opened = true;
}

void HomeChoice::on_message(Time now, SessionId session, Bytes bytes, ChoiceEffects& effects) {
  Connection* from = find(session);
  if (from == nullptr) return;
  from->heard_at = now;
  if (!wire::is_home_message(bytes.view())) {
    if (from != &home_ || !is_linked()) return;  // It belongs to an earlier session.
    if (state_ == State::registered && standby_.session) standby_.is_proven = true;
    effects.message = std::move(bytes);
    return;
  }
  const auto notice = wire::decode_home_notice(bytes.view());
  if (!notice) return on_close(now, session, notice.error(), effects);
  const wire::HomeStatus before = std::exchange(from->status, notice->status);
  if (!before.master || before.term != from->status.term) from->term_since = now;
  ids_[from->master] = from->status.master;
  silence_max_ = from->status.silence_max;
  if (from == &candidate_) return consider_candidate(now, effects);
  if (from == &standby_) {
    if (from->status.leads() && !before.leads())
      search_within(now, silence_max_ * better_standby_factor);
    return;
  }
  if (!before.master) {
    if (!can_stand_by(standby_.status, home_.status)) close_connection(standby_, effects);
    searches_ = 0;
    search_within(now, silence_max_ / 2);
  }
  on_home_notice(now, *notice, effects);
}

void HomeChoice::on_home_notice(Time now, const wire::HomeNotice& notice, ChoiceEffects& effects) {
  using Kind = wire::HomeNotice::Kind;
  const wire::HomeStatus& status = notice.status;
  switch (notice.kind) {
    case Kind::status: return;
    case Kind::hold:
    case Kind::invite:
      if (std::exchange(state_, State::held) != State::held)
        effects.held = Error{Errc::no_leader, "its session with the leader has ended"};
      should_move_ = false;
      if (notice.kind == Kind::hold) return;
      effects.sends.push_back({home_.session, {wire::HomeRequest::Kind::accept, notice.channel}});
      state_ = State::linked;
      effects.is_opened = true;
      return;
    case Kind::move:
      should_move_ = true;
      if (state_ == State::registered && standby_.is_proven && !standby_.status.is_full &&
          standby_.status.term == status.term)
        switch_home(now, {Errc::overloaded, "it has too many agents"}, effects);
      return;
    case Kind::dismiss: {
      wire::AgentRedirect redirect;
      if (status.leader && !status.leads()) redirect.leader = status.leader_endpoint;
      effects.message = wire::encode(wire::AgentMessage(std::move(redirect)));
      return;
    }
  }
}

void HomeChoice::consider_candidate(Time now, ChoiceEffects& effects) {
  const wire::HomeStatus& status = candidate_.status;
  const bool is_other = can_stand_by(status, home_.status);
  if (is_other && standby_rank(status) > standby_rank(standby_.status)) {
    std::swap(standby_, candidate_);
    searches_ = 0;
    search_within(now, silence_max_ * better_standby_factor);
  } else if (is_other && !status.is_ready()) {
    return;  // A master dials its uplink only once it has a connection, so it may be ready soon.
  }
  close_connection(candidate_, effects);
}

void HomeChoice::on_close(Time now, SessionId session, const Error& why, ChoiceEffects& effects) {
  Connection* closed = find(session);
  if (closed == nullptr) return;
  const bool was_home = closed == &home_ && home_.status.master;
  close_connection(*closed, effects);
  if (closed == &standby_) search_within(now, silence_max_ * lost_standby_factor);
  if (closed != &home_) return;
  if (was_home && standby_.session) return switch_home(now, why, effects);
  hang_up(effects);
  effects.closed = why;
}

void HomeChoice::on_time(Time now, Time resumed_at, ChoiceEffects& effects) {
  for (Connection* connection : {&home_, &standby_, &candidate_})
    connection->heard_at = std::max(connection->heard_at, resumed_at);
  const Error silent{Errc::timed_out, "it fell silent"};
  if (now >= candidate_silent_at()) close_connection(candidate_, effects);
  if (now >= standby_silent_at()) on_close(now, standby_.session, silent, effects);
  if (now >= home_silent_at()) {
    if (standby_.status.is_ready()) return switch_home(now, silent, effects);
    hang_up(effects);
    effects.closed = silent;
  } else if (now >= switch_at()) {
    switch_home(now, {Errc::no_leader, "it does not reach the leader"}, effects);
  } else if (now >= search_at()) {
    search(now, effects);
  }
}

void HomeChoice::switch_home(Time now, Error why, ChoiceEffects& effects) {
  std::swap(home_, standby_);
  if (standby_.session)
    effects.sends.push_back({standby_.session, {.kind = wire::HomeRequest::Kind::park}});
  effects.sends.push_back({home_.session, {.kind = wire::HomeRequest::Kind::activate}});
  standby_.status.term = 0;  // It is not ready until it says so again.
  home_.heard_at = home_.term_since = now;
  state_ = State::held;
  should_move_ = false;
  search_within(now, silence_max_ * lost_standby_factor);
  effects.held = std::move(why);
}

// Tries the other masters in turn. The leader comes last, because it has the most work, and its
// death should cost no connection.
void HomeChoice::search(Time now, ChoiceEffects& effects) {
  std::vector<Endpoint> others;
  std::vector<Endpoint> followers;
  for (const Endpoint& master : masters_) {
    const NodeId id = ids_[master];
    if (id && (id == home_.status.master || id == standby_.status.master)) continue;
    others.push_back(master);
    if (master != home_.status.leader_endpoint && (!id || id != home_.status.leader))
      followers.push_back(master);
  }
  const bool takes_leader =
      !home_.status.is_ready() || (!standby_.session && searches_ >= followers.size());
  const std::vector<Endpoint>& choices = takes_leader ? others : followers;
  if (!choices.empty()) effects.candidate = choices[turn_++ % choices.size()];
  const bool is_soon = ++searches_ <= others.size() && !standby_.session;
  searched_at_ = now;
  search_within(now, is_soon ? silence_max_ / 2 : silence_max_ * better_standby_factor);
}

void HomeChoice::search_within(Time now, Duration pause) {
  const auto spread = static_cast<std::uint64_t>(pause.count() * 2 / 3);
  next_search_ = now + pause - Duration(static_cast<Duration::rep>(random_.below(spread + 1)));
}

Time HomeChoice::deadline() const {
  return std::min(
      {home_silent_at(), standby_silent_at(), candidate_silent_at(), switch_at(), search_at()});
}

// This is a little after `home_silent_at`, because a switch keeps the connection.
Time HomeChoice::trusted_until() const {
  return home_.status.master ? home_.heard_at + home_.status.silence_max * 5 / 4 : Time::min();
}

// No other master can help with a slow leader, so `MasterLink` decides about that one.
Time HomeChoice::home_silent_at() const {
  if (!home_.status.master || (is_linked() && home_.status.leads())) return time_never;
  // While neither master has a leader, the home may be silent because it takes over.
  const bool is_election =
      !home_.status.is_ready() && standby_.session && !standby_.status.is_ready();
  return home_.heard_at + home_.status.silence_max * (is_election ? takeover_factor : 1);
}

Time HomeChoice::standby_silent_at() const {
  if (!standby_.session) return time_never;
  return standby_.heard_at + standby_.status.silence_max * standby_silence_factor;
}

// A busy master makes these handshakes last. Only an agent without a leader cannot wait for that.
Time HomeChoice::candidate_silent_at() const {
  if (!candidate_.session) return time_never;
  const bool may_wait = !candidate_.status.master && home_.status.is_ready();
  return candidate_.heard_at + silence_max_ * (may_wait ? standby_silence_factor : 1);
}

// After an election, the standby may hear of the winner a moment before the home does.
Time HomeChoice::switch_at() const {
  if (!home_.status.master || standby_.status.term <= home_.status.term) return time_never;
  return std::max(home_.term_since, standby_.term_since) + silence_max_ / 4;
}

Time HomeChoice::search_at() const {
  if (!home_.status.master || candidate_.session) return time_never;
  if (!home_.status.is_ready()) {
    if (standby_.status.is_ready()) return time_never;
    // An election would have ended by then, so the home may be cut off.
    const Duration wait = standby_.session ? silence_max_ : silence_max_ * 3 / 4;
    return std::max(home_.term_since + wait, searched_at_ + silence_max_ / 2);
  }
  const wire::HomeStatus& standby = standby_.status;
  const bool is_good = standby.is_ready() && !standby.leads() && !(should_move_ && standby.is_full);
  if (is_good || state_ != State::registered) return time_never;
  if (!standby_.session) return next_search_;
  return std::max(next_search_, standby_.term_since + silence_max_ * lost_standby_factor);
}

}  // namespace cluster::agentlib
