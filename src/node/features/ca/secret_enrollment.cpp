#include "node/features/ca/secret_enrollment.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <functional>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/advertised_address.hpp"
#include "client/ca/enroll.hpp"
#include "cluster/text.hpp"
#include "node/features/ca/waiting_copy.hpp"
#include "replog/storage/directory.hpp"
#include "runtime/net/resolver.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::node {
namespace {

constexpr Duration founder_pause_min = std::chrono::milliseconds(10);
constexpr Duration newcomer_pause_min = std::chrono::milliseconds(150);
constexpr Duration newcomer_pause_max = std::chrono::seconds(1);
constexpr Duration peers_answer_time = std::chrono::seconds(10);
constexpr Duration peers_lifetime = std::chrono::seconds(1);
// Members are usually at the lowest addresses. Later attempts try this many more for each second.
constexpr std::size_t further_peers = 16;
constexpr std::size_t asked_peers_max = 256;
constexpr std::ptrdiff_t named_peers_max = 5;
constexpr Duration waiting_report_delay = std::chrono::seconds(2);
constexpr Duration waiting_report_interval = std::chrono::seconds(10);

std::vector<Endpoint> sorted_peers(std::vector<Endpoint> all) {
  // 10.0.0.9 comes before 10.0.0.10.
  std::ranges::sort(all, [](const Endpoint& a, const Endpoint& b) {
    return a.host == b.host ? a.port < b.port : ::strverscmp(a.host.c_str(), b.host.c_str()) < 0;
  });
  all.erase(std::ranges::unique(all).begin(), all.end());
  return all;
}

std::vector<std::string> numeric_hosts_of(const std::string& host) {
  std::vector<std::string> hosts;
  if (const auto found = net::system_resolver()->resolve(host)) {
    for (const net::SocketAddress& one : *found) hosts.push_back(net::to_endpoint(one).host);
  }
  return hosts;
}

bool is_open_host(const std::string& host) { return host.empty() || is_wildcard_host(host); }

// One enrollment of an empty or expired directory.
class Newcomer {
 public:
  Newcomer(runtime::Host& host, const NodeOptions& options, const pki::SharedSecret& secret,
           const Tls& tls, Time deadline)
      : host_(host),
        options_(options),
        secret_(secret),
        deadline_(deadline),
        discovery_(*Discovery::parse(options.enrollment.peers)),
        waiting_(tls) {}

  Result<void> run(bool is_empty) {
    const Time began = host_.now();
    Time news_at = began;
    Time report_at = began + waiting_report_delay;
    for (;;) {
      const auto seconds =
          static_cast<std::size_t>((host_.now() - began) / std::chrono::seconds(1));
      auto done = find_peers();
      if (done && is_empty && bound_.port == 0) {
        if (auto listening = listen(); !listening) return listening;
      }
      if (done) done = join(founders_.size() + seconds * further_peers);
      if (done || !may_succeed_later(done.error())) return done;
      if (is_empty && own_ && *own_ == founders_.front() && may_found()) return found();
      if (stop_.stop_requested())
        return Error{Errc::cancelled, "the wait for the other copies was cancelled"};
      const Time now = host_.now();
      if (now >= deadline_)
        return Error{Errc::timed_out,
                     "this copy has not joined a cluster: " + explain(done.error())};
      if (now >= report_at) {
        report_at = now + waiting_report_interval;
        host_.logger().with_part("node").info("waits for the other copies", "why",
                                              explain(done.error()));
      }
      const Duration pause = std::clamp<Duration>(
          (now - news_at) / 4, own_ ? founder_pause_min : newcomer_pause_min, newcomer_pause_max);
      if (waiting_.pause(std::min<Duration>(pause, deadline_ - now), stop_)) news_at = host_.now();
    }
  }

 private:
  static bool may_succeed_later(const Error& error) {
    return error.code == Errc::unreachable || error.code == Errc::no_leader ||
           error.code == Errc::overloaded;
  }

  Result<void> find_peers() {
    if (host_.now() < peers_until_) return {};
    auto found = discovery_.find();
    own_.reset();
    if (!found) return Error{Errc::unreachable, found.error().context};
    peers_ = sorted_peers(*std::move(found));
    if (peers_.empty()) return Error{Errc::unreachable, "`peers` has no addresses yet"};
    peers_until_ = host_.now() + peers_lifetime;
    founders_.assign_range(peers_ | std::views::take(founders_count_));
    are_founders_kept_ = waiting_.expect(founders_);
    find_own();
    return {};
  }

  Result<void> listen() {
    Endpoint wanted = listen_address_of(options_, {});
    if (options_.listen == Endpoint()) wanted.port = peers_.front().port;
    if (options_.listen.host.empty() && peers_.front().host.contains(':')) wanted.host = "::";
    const auto bound = waiting_.listen(wanted);
    if (!bound) return bound.error();
    bound_ = *bound;
    // Otherwise each failed attempt would remove its key, and the next would store a new one.
    if (auto made = pki::Folder(options_.directory).create(); !made) return made;
    find_own();
    return {};
  }

  Endpoint announced() const {
    const Endpoint& chosen = options_.enrollment.advertise;
    return {chosen.host.empty() ? bound_.host : chosen.host,
            chosen.port == 0 ? bound_.port : chosen.port};
  }

  // Finds this copy's address among those of the founders.
  void find_own() {
    const Endpoint self = announced();
    const auto is_own = [&](const Endpoint& founder) {
      if (founder.port != self.port) return false;
      if (founder.host == self.host) return true;
      const auto own_hosts =
          is_open_host(self.host) ? std::vector<std::string>() : numeric_hosts_of(self.host);
      return std::ranges::any_of(numeric_hosts_of(founder.host), [&](const std::string& host) {
        if (!is_open_host(self.host)) return std::ranges::contains(own_hosts, host);
        return is_loopback({host, 0}) ||
               agentlib::kind_of_host(host) == agentlib::HostKind::own_address;
      });
    };
    if (const auto found = std::ranges::find_if(founders_, is_own); found != founders_.end())
      own_ = *found;
  }

  std::vector<Endpoint> others(std::size_t count) const {
    std::vector<Endpoint> lowest(std::from_range, peers_ | std::views::take(count));
    if (own_) std::erase(lowest, *own_);
    return lowest;
  }

  Enrollment enrollment() const {
    Enrollment how = options_.enrollment;
    how.advertise = announced();
    if (own_ && is_open_host(how.advertise.host)) how.advertise = *own_;
    return how;
  }

  Result<void> join(std::size_t peers) {
    const pki::SecretJoin attempt{secret_.keys, others(peers),
                                  static_cast<std::uint32_t>(founders_count_), own_.has_value()};
    if (attempt.addresses.empty()) return Error{Errc::unreachable, "it is the only peer"};
    return pki::enroll(options_.directory, enrollment(), attempt);
  }

  std::vector<Result<void>> ask(std::size_t peers, bool confirms) {
    return waiting_.ask(others(peers), confirms, host_.now() + peers_answer_time, stop_);
  }

  // Every peer must wait for the same founders: one that is down may belong to a cluster.
  bool may_found() {
    const auto all_wait = [this](std::size_t peers, bool confirms) {
      return std::ranges::all_of(ask(peers, confirms), &Result<void>::has_value);
    };
    return are_founders_kept_ && founders_.size() == founders_count_ &&
           all_wait(founders_.size(), false) && all_wait(asked_peers_max, true);
  }

  Result<void> found() {
    Enrollment how = enrollment();
    how.create = true;
    how.secret.clear();
    how.peers.clear();
    if (how.secrets_key_file.empty()) how.secrets_key_file = options_.secrets_key_file;
    return pki::enroll(options_.directory, how);
  }

  std::string explain(const Error& of_join) {
    if (of_join.code != Errc::unreachable || founders_.empty()) return of_join.context;
    std::string why;
    const auto add = [&why](const std::string& more) { why += (why.empty() ? "" : "; ") + more; };
    if (founders_.size() < founders_count_) {
      add("`peers` has " + std::to_string(founders_.size()) + " of the " +
          std::to_string(founders_count_) + " addresses that found a cluster");
    }
    const bool is_first = own_ == founders_.front();
    const auto answers = waiting_.ask(others(is_first ? asked_peers_max : founders_.size()), false,
                                      host_.now() + newcomer_pause_max, stop_);
    auto problems = answers | std::views::filter(std::not_fn(&Result<void>::has_value));
    for (const Result<void>& answer : problems | std::views::take(named_peers_max))
      add(answer.error().context);
    if (!why.empty()) return why;
    return "the copy at " + to_string(founders_.front()) +
           " founds it when all `peers` wait, if it listens or advertises with that address";
  }

  runtime::Host& host_;
  const NodeOptions& options_;
  const pki::SharedSecret& secret_;
  const Time deadline_;
  const std::stop_token stop_ = options_.enrollment.cancel;
  const std::size_t founders_count_ = count_founders(options_);
  const Discovery discovery_;
  WaitingCopy waiting_;
  Endpoint bound_;
  std::vector<Endpoint> peers_;
  Time peers_until_{};
  std::vector<Endpoint> founders_;
  bool are_founders_kept_ = false;
  std::optional<Endpoint> own_;  // It is one of `founders_`.
};

}  // namespace

Result<std::shared_ptr<const pki::SharedSecret>> open_shared_secret(const NodeOptions& options) {
  const Enrollment& how = options.enrollment;
  const auto wrong = [](std::string why) { return Error{Errc::invalid_argument, std::move(why)}; };
  if (!how.token.empty())
    return wrong("a token has its own addresses, and needs no `secret` or `peers`");
  auto keys = net::derive_keys(how.secret);
  if (!keys) return std::move(keys).error();
  if (how.create || !how.adopt.empty() || options.formation)
    return wrong("an enrollment with a `secret` has no `create`, `adopt` or `formation`");
  if (!options.is_member) return wrong("with a `secret`, the cluster decides `is_member`");
  if (how.peers.empty())
    return wrong("an enrollment with a `secret` needs the addresses of `peers`");
  if (const auto peers = Discovery::parse(how.peers); !peers)
    return wrong("`peers`: " + peers.error().context);
  if (!runtime::is_work_space(how.space)) return wrong(runtime::work_space_rule);
  if (options.members.voters == 0) return wrong("a cluster needs at least one voter");
  // Empty copies at all listed addresses found a cluster, so the others must not be a majority.
  const std::size_t voters = std::min(options.members.voters, 2 * count_founders(options) - 1);
  return std::make_shared<const pki::SharedSecret>(*std::move(keys), voters, how.space);
}

std::size_t count_founders(const NodeOptions& options) {
  const std::string& peers = options.enrollment.peers;
  const bool may_change =
      peers.starts_with("file:") || peers.starts_with("dns:") || peers.starts_with("exec:");
  const auto listed = parse_endpoints(peers);
  if (may_change || !listed) return options.members.voters;
  return std::min(options.members.voters, sorted_peers(*listed).size());
}

Result<void> enroll_by_secret(runtime::Host& host, const NodeOptions& options,
                              const pki::SharedSecret& secret, Time deadline) {
  const pki::Folder folder(options.directory);
  const bool is_empty = !folder.has(pki::state_file);
  if (!is_empty) {
    const auto state = folder.load();
    if (!state) return state.error();
    const IdentityInfo& own = state->identity;
    if (own.is_revoked) return revoked_copy_error(options.directory);
    const auto recorded = parse_endpoint(state->endpoint);
    const std::uint16_t port = options.listen.port;
    if (recorded && port != 0 && port != recorded->port && options.enrollment.advertise.port == 0) {
      return Error{
          Errc::invalid_argument,
          "the other copies reach the member in " + options.directory + " at " + state->endpoint +
              ", so it must listen at that port; to move it, let it leave and start a new copy"};
    }
    // A member renews its own certificate.
    if (own.kind != IdentityKind::agent || own.expires_at > host.wall_now()) return {};
  } else if (replog::read_directory(options.directory)) {
    return Error{Errc::invalid_argument,
                 options.directory +
                     " has a member's data, but no identity. If its cluster runs, empty it. If the "
                     "majority is lost, run `cluster recover --in-place` on a remaining member's "
                     "own directory. Otherwise see docs/concepts/copies.md"};
  }
  const auto tls = net::tls_of(secret.keys);
  if (!tls) return tls.error();
  return Newcomer(host, options, secret, *tls, deadline).run(is_empty);
}

Error revoked_copy_error(const std::string& directory) {
  return {Errc::permission, "the copy in " + directory +
                                " was revoked, or has left its cluster; start it with an empty "
                                "directory to join as a new one"};
}

Endpoint listen_address_of(const NodeOptions& options, const Endpoint& recorded) {
  Endpoint address = options.listen;
  if (address.host.empty()) address.host = recorded.host.contains(':') ? "::" : "0.0.0.0";
  if (address.port == 0) address.port = recorded.port;
  return address;
}

}  // namespace cluster::node
