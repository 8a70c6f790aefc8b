#include "api/pki/holder/holder.hpp"

#include <algorithm>
#include <utility>

#include "api/pki/signer.hpp"
#include "runtime/net/threads/thread.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/secret_keys.hpp"

namespace cluster::pki {
namespace {

constexpr Duration watch_time = std::chrono::seconds(20);
constexpr Duration exchange_timeout = std::chrono::seconds(6);
constexpr Duration pause_min = std::chrono::milliseconds(100);
constexpr Duration pause_max = std::chrono::seconds(3);
constexpr int exchanges_max = 8;  // A whole rotation takes fewer.

}  // namespace

Result<std::shared_ptr<Holder>> Holder::open(const Folder& folder) {
  auto state = folder.load();
  if (!state) return std::move(state).error();
  auto key = folder.read(key_file);
  if (!key) return std::move(key).error();
  if (auto valid = net::check_certificates({state->certificate, *key, state->trust.authorities});
      !valid) {
    return Error{Errc::corrupt, folder.path() + ": " + valid.error().context};
  }
  return std::shared_ptr<Holder>(new Holder(folder, *std::move(key), *std::move(state)),
                                 [](Holder* holder) {
                                   if (!holder->runtime_.host().is_forked())
                                     delete holder;  // A fork has no thread to join.
                                 });
}

Holder::Holder(Folder folder, std::string key, HolderState state)
    : folder_(std::move(folder)),
      key_(std::move(key)),
      runtime_(Runtime::threads({.security = Tls{certificates_}, .deliver_on_node_thread = true})),
      state_(std::make_shared<const HolderState>()) {
  change([&](HolderState& first) { first = std::move(state); });
  renew_alone();
  thread_ = net::start_thread("cluster-renew", [this] { run(); });
}

Holder::~Holder() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake();
  thread_.join();
}

std::shared_ptr<const HolderState> Holder::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

std::string Holder::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

Result<void> Holder::refresh(Duration timeout) {
  if (runtime_.host().is_forked()) return runtime::forked_error();
  Channel channel(runtime_.host());
  return update(channel, timeout, {}, {});
}

Result<void> Holder::revoke(Duration timeout) {
  if (runtime_.host().is_forked()) return runtime::forked_error();
  Channel channel(runtime_.host());
  auto done = exchange(channel, {.verb = Verb::leave}, runtime_.host().now() + timeout, {});
  return state()->identity.is_revoked ? Result<void>() : done;
}

void Holder::ask_if_revoked(const std::vector<Endpoint>& masters, Duration timeout_each,
                            const std::stop_token& stop) {
  runtime::Host& host = runtime_.host();
  for (const Endpoint& master : masters) {
    const auto known = state();
    if (known->identity.is_revoked || known->is_founding) return;
    if (to_string(master) == known->endpoint) continue;
    const auto verify = [&](const Greeting& greeting) {
      return verify_for_holder(greeting, known->trust, host.wall_now());
    };
    const auto request = [&](const Greeting&) {
      return Request{.verb = Verb::watch, .version = known->trust.version};
    };
    const auto response =
        Channel(host).ask({{master}, verify, request, host.now() + timeout_each, false}, stop);
    if (!response || !response->identity.is_revoked) continue;
    change([](HolderState& next) { next.identity.is_revoked = true; });
    static_cast<void>(save());  // Otherwise the next start asks again.
  }
}

void Holder::reload() {
  const auto stored = folder_.load();
  const auto known = state();
  if (!stored || stored->identity.id != known->identity.id) return;
  if (stored->token == known->token && stored->hosts == known->hosts) return;
  change([&](HolderState& next) { next = *stored; });
}

void Holder::add_master(const Endpoint& master) {
  if (std::ranges::count(state()->masters(), master) > 0) return;
  change([&](HolderState& next) { next.seeds.push_back(to_string(master)); });
  wake();
}

void Holder::set_peers(std::vector<Endpoint> peers) {
  const std::lock_guard lock(mutex_);
  peers_ = std::move(peers);
}

void Holder::set_home(const Endpoint& master) {
  {
    const std::lock_guard lock(mutex_);
    if (!state_->endpoint.empty() || std::exchange(home_, master) == master) return;
  }
  wake();
}

void Holder::set_endpoint(const Endpoint& endpoint) {
  const std::string text = to_string(endpoint);
  if (state()->endpoint == text) return;
  change([&](HolderState& next) {
    if (std::exchange(next.endpoint, text) != text) next.confirmed_step = 0;
  });
  wake();
}

void Holder::note_local_host(const std::string& host) {
  if (state()->was_local(host)) return;
  change([&](HolderState& next) { next.local_hosts.push_back(host); });
}

void Holder::certify_own_host(const std::string& host) {
  const auto facts = net::describe_certificate(state()->certificate);
  if (facts && std::ranges::count(facts->names, host) > 0) return;
  request_hosts({host});
  issue_alone();
}

void Holder::set_agent(const std::string& agent) {
  if (state()->agent == agent) return;
  change([&](HolderState& next) {
    next.agent = agent;
    next.confirmed_step = 0;
  });
  wake();
}

void Holder::request_hosts(const std::vector<std::string>& hosts) {
  change([&](HolderState& next) {
    next.agent_hosts = hosts;
    next.confirmed_step = 0;
  });
  wake();
}

void Holder::finish_founding(const Response& response) {
  change([&](HolderState& next) {
    next.accept(response);
    next.is_founding = false;
  });
  wake();
}

void Holder::run() {
  Channel channel(runtime_.host());
  Duration pause = pause_min;
  std::unique_lock lock(mutex_);
  while (!is_stopping_ && !state_->identity.is_revoked) {
    interruption_ = {};
    const std::stop_token stop = interruption_.get_token();
    // With short lifetimes, there must be several attempts before the certificate expires.
    const Duration share = state_->trust.lifetime / 8;
    lock.unlock();
    const auto updated =
        update(channel, std::clamp<Duration>(share, std::chrono::seconds(1), exchange_timeout),
               watch_time, stop);
    lock.lock();
    if (updated || !stop.stop_requested()) problem_ = updated ? "" : updated.error().context;
    // A wrong clock usually stays wrong for a long time.
    const bool is_lasting = !updated && updated.error().code == Errc::invalid_argument;
    const Duration longest = is_lasting ? watch_time : pause_max;
    pause = updated ? pause_min : std::clamp(std::min(2 * pause, share), pause_min, longest);
    const auto percent = static_cast<int>(50 + runtime_.host().random_seed() % 50);
    if (!updated) pause_.wait_for(lock, stop, pause * percent / 100, [] { return false; });
  }
}

// Renews and confirms what is due. Then it waits for a change of the trust, and acts on that too.
Result<void> Holder::update(Channel& channel, Duration timeout, Duration wait,
                            const std::stop_token& stop) {
  runtime::Host& host = runtime_.host();
  Time deadline = host.now() + timeout;
  for (int i = 0; i < exchanges_max; ++i) {
    reload();
    renew_alone();
    const auto known = state();
    // A holder that cannot write still renews, but a master confirms only what it has stored.
    auto saved = save();
    if (known->identity.is_revoked) return revocation_error(known->identity);
    if (known->is_founding) return Error{Errc::no_leader, "the cluster is being created"};
    const WallTime now = host.wall_now();
    const Duration left = known->renewal_time(now) - now;
    const bool may_confirm = saved || known->identity.kind != IdentityKind::master;
    Request request = known->renewal();
    if (left > Duration() && (known->confirmed_step == known->trust.step || !may_confirm)) {
      if (i > 0) return saved;
      request = {
          .verb = Verb::watch, .version = known->trust.version, .wait = std::min(wait, left)};
    }
    if (!may_confirm) request.step = 0;
    request.wants_forwarding = has_renewal_failed_;
    deadline += request.wait;
    auto done = exchange(channel, request, deadline, stop);
    deadline = std::min(deadline, host.now() + timeout);
    if (!done && done.error().code == Errc::not_found && request.verb == Verb::watch) {
      done = exchange(channel, known->renewal(), deadline, stop);
    }
    if (!done) return done;
  }
  return Error{Errc::failed,
               "each new certificate is due for renewal at once; check this machine's clock"};
}

Result<void> Holder::exchange(Channel& channel, const Request& request, Time deadline,
                              const std::stop_token& stop) {
  runtime::Host& host = runtime_.host();
  const auto known = state();
  std::vector<Endpoint> masters = known->masters();
  if (masters.empty()) return Error{Errc::unreachable, "no address of a master is known"};
  // The watches are spread over the masters.
  std::swap(masters.front(), masters[host.random_seed() % masters.size()]);
  if (const std::lock_guard lock(mutex_); home_) masters.insert(masters.begin(), *home_);
  if (const std::lock_guard lock(mutex_); !problem_.empty()) masters.append_range(peers_);
  if (const auto own = parse_endpoint(known->endpoint)) masters.insert(masters.begin(), *own);
  const bool is_routine = request.verb == Verb::renew && known->trust.step != 0 &&
                          known->confirmed_step == known->trust.step && is_due();
  if (is_routine) channel.disconnect();  // A new greeting has the master's present time.
  Result<void> is_useful;
  const auto choose = [&](const Greeting& greeting) {
    if (is_routine) is_useful = known->check_renewal(greeting, host.wall_now());
    return is_useful ? request : Request{.verb = Verb::watch, .version = known->trust.version};
  };
  const auto response =
      channel.ask({.masters = std::move(masters),
                   .verify =
                       [&](const Greeting& greeting) {
                         return verify_for_holder(greeting, known->trust, host.wall_now());
                       },
                   .request = choose,
                   .deadline = deadline,
                   .waits_for_leader = request.verb == Verb::leave},
                  stop);
  if (request.verb != Verb::watch) channel.disconnect();
  if (request.verb == Verb::renew && !stop.stop_requested()) has_renewal_failed_ = !response;
  if (!response) return response.error();
  change([&](HolderState& next) {
    // Another thread may have got a later response.
    if (next.identity.is_revoked) return;
    if (next.trust.version != known->trust.version && !response->identity.is_revoked) return;
    next.accept(*response);
    if (request.verb == Verb::renew && is_useful && request.agent == next.agent &&
        request.hosts == next.requested_hosts())
      next.confirmed_step = request.step;
  });
  if (response->identity.is_revoked) return save();
  // The leader's clock differs. Confirming this certificate would only bring another such one.
  if (!response->certificate.empty() && is_due()) issue_alone();
  return is_useful;
}

// A master needs a valid certificate to elect a leader, so it must not need a leader to get one.
void Holder::renew_alone() {
  if (is_due() && issue_alone()) change([](HolderState& next) { next.confirmed_step = 0; });
}

bool Holder::is_due() {
  const WallTime now = runtime_.host().wall_now();
  return state()->renewal_time(now) <= now;
}

bool Holder::issue_alone() {
  const auto known = state();
  const WallTime now = runtime_.host().wall_now();
  if (known->trust.signing_key.data.empty() || known->identity.is_revoked) return false;
  const auto box = net::open_secret_keys(folder_.path_of(secrets_file));
  if (!box) return false;  // The leader may still renew it.
  IdentityInfo identity = known->identity;
  identity.expires_at = after(now, known->trust.lifetime);
  const auto certificate = issue_certificate(box->get(), known->trust,
                                             {.info = identity, .hosts = known->requested_hosts()},
                                             known->certificate, now);
  change([&](HolderState& next) {
    if (!certificate || next.trust.signer != known->trust.signer) return;
    next.certificate = *certificate;
    next.identity.expires_at = identity.expires_at;
  });
  return certificate.has_value();
}

void Holder::change(const std::function<void(HolderState&)>& edit) {
  const std::lock_guard lock(mutex_);
  HolderState next = *state_;
  edit(next);
  certificates_->set(
      {next.certificate, key_, next.trust.authorities, next.trust.revoked, next.trust.epoch});
  state_ = std::make_shared<const HolderState>(std::move(next));
}

Result<void> Holder::save() {
  const std::lock_guard lock(file_mutex_);
  const auto key = folder_.read(key_file);
  if (!key && key.error().code != Errc::not_found) return Error{Errc::storage, key.error().context};
  if (!key || *key != key_)
    return Error{Errc::storage, folder_.path() + " was removed, or has another identity now"};
  return folder_.save(*state());
}

void Holder::wake() {
  std::unique_lock lock(mutex_);
  std::stop_source interruption = interruption_;
  lock.unlock();
  interruption.request_stop();
}

}  // namespace cluster::pki
