#include "node/features/ca/enrolled_node.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/core.hpp"
#include "api/model/caller.hpp"
#include "api/model/clocks.hpp"
#include "api/pki/holder/holder.hpp"
#include "client/ca/enroll.hpp"
#include "cluster/credentials.hpp"
#include "cluster/node_setup.hpp"
#include "cluster/text.hpp"
#include "node/features/ca/secret_enrollment.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/threads/thread.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::node {
namespace {

constexpr Duration identity_check_interval = std::chrono::milliseconds(500);
constexpr Duration absent_member_interval = std::chrono::seconds(2);
constexpr Duration absent_member_timeout = std::chrono::seconds(1);
constexpr Duration first_warning_delay = std::chrono::seconds(10);
constexpr Duration warning_interval = std::chrono::minutes(10);
constexpr Duration secret_enrollment_timeout = std::chrono::minutes(10);
constexpr Duration voters_look_interval = std::chrono::milliseconds(5);

bool uses_secret(const Enrollment& how) { return !how.secret.empty() || !how.peers.empty(); }

std::optional<std::string> work_space_of(const pki::Holder& holder) {
  const auto facts = net::describe_certificate(holder.state()->certificate);
  return facts ? runtime::work_space_in(facts->names) : std::nullopt;
}

Result<void> check_kind(IdentityKind kind, const NodeOptions& options) {
  if (kind == IdentityKind::user)
    return Error{
        Errc::invalid_argument,
        "this token or directory is a user's, and a node needs that of an agent or a master"};
  if (kind == IdentityKind::master && !options.is_member)
    return Error{Errc::invalid_argument,
                 "this token or directory is a master's, but the node is to be only an agent"};
  return {};
}

Result<void> enroll_node(const NodeOptions& options, const Logger& logger) {
  Enrollment how = options.enrollment;
  if (how.advertise.host.empty()) how.advertise.host = options.listen.host;
  if (how.advertise.port == 0) how.advertise.port = options.listen.port;
  if (how.secrets_key_file.empty()) how.secrets_key_file = options.secrets_key_file;
  if (how.masters.empty() && options.agent) how.masters = options.agent->masters;
  const bool is_enrolled = Credentials::exist_in(options.directory);
  bool is_master = how.create;
  if (!how.token.empty()) {
    const auto token = JoinTokenContents::parse(how.token);
    if (!token) return token.error();
    if (auto fits = check_kind(token->kind, options); !fits) return fits;
    is_master = token->kind == IdentityKind::master;
  }
  // A master that cannot listen must not become a member.
  if (is_master && !is_enrolled && !options.listen.host.empty()) {
    const bool is_wildcard = is_wildcard_host(options.listen.host);
    if (!how.create && !is_wildcard && how.advertise.host != options.listen.host) {
      return Error{Errc::invalid_argument,
                   "a joining master announces the host of `listen`; listen on 0.0.0.0 to "
                   "advertise another one"};
    }
    if (const auto socket = net::open_listener(options.listen); !socket) return socket.error();
  }
  auto done = pki::enroll(options.directory, how);
  if (done || !is_enrolled || how.token.empty() || done.error().code == Errc::wrong_cluster ||
      done.error().code == Errc::already_exists)
    return done;
  logger.warning("continuing with the stored identity, without the new token", "why",
                 done.error().context);
  return {};
}

void complete_options(NodeOptions& options, const pki::Holder& holder) {
  const auto state = holder.state();
  options.is_member = state->identity.kind == IdentityKind::master;
  if (uses_secret(options.enrollment) && !options.is_member && options.listen == Endpoint() &&
      !state->masters().empty())
    options.listen.port = state->masters().front().port;
  if (!options.is_member && !options.agent) {
    if (work_space_of(holder)) return;
    options.agent.emplace();
  }
  // A master's agent can take a new id after it was declared gone.
  if (!options.is_member && !state->agent.empty())
    options.agent->initial_id = AgentId(state->agent);
  if (!options.is_member) {
    for (const Endpoint& master : state->masters()) {
      if (std::ranges::count(options.agent->masters, master) == 0)
        options.agent->masters.push_back(master);
    }
    return;
  }
  options.secrets_key_file = holder.folder().path_of(pki::secrets_file);
  // Only an enrollment founds a cluster, and its certificates are in the directory.
  if (options.log.founding_note_directory.empty())
    options.log.founding_note_directory = holder.folder().path();
  if (uses_secret(options.enrollment)) {
    options.members.stable = {};
    if (const auto own = parse_endpoint(state->endpoint))
      options.listen = listen_address_of(options, *own);
  }
  if (state->is_founding) options.formation = Formation::single();
  const auto directory = NodeDirectory::inspect(options.directory);
  if (!directory || !directory->is_new) return;
  if (!state->member_token.empty()) {
    options.formation = Formation::join(state->member_token);
  }
  if (const auto own = parse_endpoint(state->endpoint); own && options.listen.host.empty())
    options.listen = *own;
}

}  // namespace

Result<std::unique_ptr<NodeIdentity>> EnrolledNode::open(runtime::Host& host,
                                                         NodeOptions& options) {
  if (!options.enrollment && (host.disks() != nullptr || !Credentials::exist_in(options.directory)))
    return std::unique_ptr<NodeIdentity>();
  const pki::Folder folder(options.directory);
  std::shared_ptr<pki::Holder> holder;
  bool is_free = false;
  runtime::run_on_node(host, [&] {
    holder = pki::Holder::of(host);
    is_free = host.transport().use_certificates(nullptr);
  });
  const Error is_taken{Errc::invalid_argument,
                       "the certificates of " + options.directory +
                           " are managed by its cluster, so its node needs a runtime of its own, "
                           "without other `security` (--certs, --insecure)"};
  if (holder ? holder->folder().path() != folder.path() : !is_free) return is_taken;
  const Duration timeout = options.enrollment.timeout;
  const Time deadline = host.now() + (timeout > Duration() ? timeout : secret_enrollment_timeout);
  std::shared_ptr<const pki::SharedSecret> secret;
  if (uses_secret(options.enrollment)) {
    auto opened = open_shared_secret(options);
    if (!opened) return std::move(opened).error();
    secret = *std::move(opened);
  }
  if (options.enrollment) {
    auto done = secret ? enroll_by_secret(host, options, *secret, deadline)
                       : enroll_node(options, host.logger().with_part("node"));
    if (!done) return std::move(done).error();
  }
  if (!holder) {
    auto opened = pki::Holder::open(folder);
    if (!opened) return std::move(opened).error();
    holder = *std::move(opened);
    runtime::run_on_node(host, [&] { is_free = host.transport().use_certificates(holder); });
    if (!is_free) return is_taken;
  }
  holder->reload();
  holder->set_shared_secret(std::move(secret));
  for (const Peer& moved : options.log.addresses) holder->add_master(moved.endpoint);
  if (const auto known = holder->state(); known->identity.kind == IdentityKind::master)
    holder->ask_if_revoked(known->masters(), absent_member_timeout);
  const IdentityInfo identity = holder->state()->identity;
  if (auto fits = check_kind(identity.kind, options); !fits) return std::move(fits).error();
  if (identity.is_revoked && uses_secret(options.enrollment))
    return revoked_copy_error(options.directory);
  if (identity.is_revoked) return pki::revocation_error(identity);
  complete_options(options, *holder);
  return std::unique_ptr<NodeIdentity>(
      std::make_unique<EnrolledNode>(host, std::move(holder), options, deadline));
}

EnrolledNode::EnrolledNode(runtime::Host& host, std::shared_ptr<pki::Holder> holder,
                           NodeOptions& options, Time deadline)
    : host_(host),
      holder_(std::move(holder)),
      directory_(options.directory),
      peers_(options.enrollment.peers),
      only_works_(work_space_of(*holder_).has_value()),
      space_(work_space_of(*holder_).value_or(options.enrollment.space)),
      founders_(uses_secret(options.enrollment) ? count_founders(options) : 0),
      founding_deadline_(deadline),
      cancel_(options.enrollment.cancel),
      address_(*holder_, options) {
  if (options.agent) address_.correct(options.agent->advertise, host.logger().with_part("node"));
}

EnrolledNode::~EnrolledNode() {
  stop_.request_stop();
  if (asker_.joinable()) asker_.join();
}

Endpoint EnrolledNode::advertised() const { return address_.present(); }

std::string EnrolledNode::moved_to() const {
  const auto address = address_.moved_to();
  return address ? to_string(*address) : "";
}

AgentId EnrolledNode::retired_agent() const { return AgentId(holder_->state()->retired_agent); }

std::vector<Endpoint> EnrolledNode::masters() const { return holder_->state()->masters(); }

std::string EnrolledNode::problem() const { return holder_->problem(); }

Result<void> EnrolledNode::revoke(Duration timeout) { return holder_->revoke(timeout); }

// Until then, one lost disk would lose what the cluster has acknowledged.
Result<void> EnrolledNode::await_voters(const std::function<Result<bool>()>& has_had_voters) {
  while (!only_works_ && founders_ >= 3) {
    const Result<bool> is_done = has_had_voters();
    if (!is_done) return is_done.error();
    if (*is_done) break;
    if (cancel_.stop_requested())
      return Error{Errc::cancelled, "the wait for the other copies was cancelled"};
    if (host_.now() >= founding_deadline_) {
      return Error{Errc::timed_out,
                   "the new cluster has only one voter; start the copies at the lowest addresses "
                   "of `peers`"};
    }
    std::this_thread::sleep_for(voters_look_interval);
  }
  return {};
}

void EnrolledNode::on_master(const Endpoint& own) { holder_->add_master(own); }

Result<void> EnrolledNode::on_agent(const Agent& running) {
  const AgentId agent = running.id();
  const IdentityInfo identity = holder_->state()->identity;
  if (identity.kind == IdentityKind::agent &&
      !may_be_agent({.name = "agent:" + identity.name}, agent.value())) {
    return Error{Errc::already_exists,
                 "the agent's directory belongs to " + agent.value() + ", and the certificate to " +
                     identity.name +
                     "; join with an empty directory, or adopt the agent's certificate"};
  }
  holder_->set_agent(agent.value());
  agent_ = &running;
  hosts_.emplace(host_, *holder_, running);
  return {};
}

void EnrolledNode::watch(std::function<void(const Error&)> on_revoked,
                         std::function<std::vector<Endpoint>()> absent_members,
                         std::function<Endpoint()> recorded) {
  recorded_ = std::move(recorded);
  absent_members_ = std::move(absent_members);
  on_revoked_ = std::move(on_revoked);
  alarm_ = host_.make_alarm([this] { check(); });
  check();
}

void EnrolledNode::check() {
  const auto state = holder_->state();
  if (state->identity.is_revoked && founders_ != 0)
    return on_revoked_(revoked_copy_error(directory_));
  if (state->identity.is_revoked) return on_revoked_(pki::revocation_error(state->identity));
  const Time now = host_.now();
  const std::string problem = holder_->problem();
  if (problem.empty()) {
    warn_at_ = time_never;
  } else if (warn_at_ == time_never) {
    warn_at_ = now + first_warning_delay;
  } else if (warn_at_ <= now) {
    warn_at_ = now + warning_interval;
    host_.logger().with_part("node").warning("cannot update the certificates", "why", problem);
  }
  check_clock();
  check_address();
  if (agent_ != nullptr && agent_->is_registered())
    holder_->set_home(AgentParts::core(*agent_).home());
  if (hosts_) hosts_->check();
  ask_absent_members();
  alarm_->set(now + identity_check_interval);
}

// After the clock was set, the certificate may have expired or not be valid yet.
void EnrolledNode::check_clock() {
  const WallTime before = std::exchange(checked_at_, host_.wall_now());
  if (std::chrono::abs(checked_at_ - before) > clock_lead_max) holder_->wake();
}

void EnrolledNode::check_address() {
  address_.follow(recorded_());
  const std::string address = moved_to();
  if (std::exchange(logged_address_, address) == address || address.empty()) return;
  host_.logger().with_part("node").warning("this machine has lost its master's address", "recorded",
                                           holder_->state()->endpoint, "now", address);
}

// A member that seems absent may have recovered the cluster without this one. If a copy that only
// works reaches none, they may all have been replaced.
void EnrolledNode::ask_absent_members() {
  if (is_asking_ || host_.now() < ask_at_) return;
  ask_at_ = host_.now() + absent_member_interval;
  if (asker_.joinable()) asker_.join();
  std::vector<Endpoint> absent = absent_members_();
  const bool needs_peers = only_works_ && !peers_.empty() && !holder_->problem().empty();
  if (absent.empty() && !needs_peers) return;
  is_asking_ = true;
  asker_ = net::start_thread("cluster-absent", [this, needs_peers, members = std::move(absent)] {
    if (needs_peers) {
      if (auto found = Discovery::parse(peers_)->find()) holder_->set_peers(*std::move(found));
    }
    holder_->ask_if_revoked(members, absent_member_interval, stop_.get_token());
    is_asking_ = false;
  });
}

}  // namespace cluster::node
