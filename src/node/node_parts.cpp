#include "node/node_parts.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "node/status.hpp"
#include "registry/client/remote_registry.hpp"
#include "registry/key_registry_core.hpp"
#include "replog/forming/note_file.hpp"
#include "replog/open.hpp"
#include "runtime/net/threads/thread.hpp"
#include "runtime/net/tls/secret_keys.hpp"
#include "runtime/peer_names.hpp"

namespace cluster {

using node::AdminSocket;
using node::MasterNode;
using node::own_endpoint;

namespace {

constexpr Duration serving_look_interval = std::chrono::milliseconds(20);
constexpr Duration hand_over_time_max = std::chrono::seconds(1);

void append(Metrics& all, Metrics more) {
  all.insert(all.end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
}

std::vector<Endpoint> absent_members_of(MasterNode* master) {
  std::vector<Endpoint> absent;
  if (master == nullptr) return absent;
  Log& log = master->log();
  for (const MemberInfo& member : log.members().members) {
    if (member.id != log.self() && member.has_joined && !replog::is_connected(log, member.id))
      absent.push_back(member.endpoint);
  }
  return absent;
}

// True if the log has several voters, or has lost a member and so is not new.
bool has_had_voters(const Log& log) {
  const std::vector<MemberInfo> all = log.members().members;
  return std::ranges::count(all, MemberRole::voter, &MemberInfo::role) > 1 ||
         (!all.empty() && replog::next_member(log).value() > all.size() + 1);
}

Endpoint recorded_endpoint_of(MasterNode* master) {
  if (master == nullptr) return {};
  const Members all = master->log().members();
  const auto own = std::ranges::find(all.members, master->log().self(), &MemberInfo::id);
  return own == all.members.end() ? Endpoint() : own->endpoint;
}

}  // namespace

Result<void> Node::Impl::open(Runtime& runtime) {
  if (auto fits = features.check(options); !fits) return fits;
  std::vector<std::string> own_names;
  runtime::run_on_node(outer, [&] { own_names = outer.transport().own_names(); });
  if (std::ranges::contains(own_names, runtime::secret_holder_name)) {
    return Error{Errc::invalid_argument,
                 "a node takes the secret in its `enrollment`, and a runtime without `security`"};
  }
  if (features.make_network != nullptr) {
    auto made = features.make_network(outer, options);
    if (!made) return std::move(made).error();
    network = *std::move(made);
  }
  if (features.open_identity != nullptr) {
    auto identity = features.open_identity(outer, options);
    if (!identity) return std::move(identity).error();
    enrolled = *std::move(identity);
  }
  runtime::run_on_node(outer, [this] { alarm = outer.make_alarm([this] { look_after_waits(); }); });
  if (options.is_member) {
    if (options.gateway) {
      const Endpoint member = enrolled ? enrolled->advertised() : options.listen;
      if (auto opened = options.gateway->open(inner->host(), member); !opened) return opened;
    }
    if (auto opened = open_member(); !opened) return opened;
  } else if (enrolled && enrolled->only_works()) {
    if (auto opened = open_working_copy(); !opened) return opened;
  }
  if (options.agent) {
    if (auto opened = open_agent(runtime); !opened) return opened;
  }
  if (options.opens_socket) open_socket();
  if (!enrolled) return {};
  if (auto fits = agent ? enrolled->on_agent(*agent) : Result<void>(); !fits) return fits;
  runtime::run_on_node(outer, [this] {
    enrolled->watch([this](const Error& why) { on_revoked(why); },
                    [this] { return absent_members_of(master.get()); },
                    [this] { return recorded_endpoint_of(master.get()); });
  });
  return enrolled->await_voters([this] {
    Result<bool> result = false;
    runtime::run_on_node(outer, [&] {
      result = failure ? Result<bool>(*failure) : master && has_had_voters(master->log());
    });
    return result;
  });
}

Result<void> Node::Impl::open_working_copy() {
  auto opened = node::WorkingCopy::open(outer, options, *enrolled);
  if (!opened) return std::move(opened).error();
  registry.emplace(registry::RegistryAccess::make((*opened)->registry()));
  runtime::run_on_node(outer, [&] { working = *std::move(opened); });
  return {};
}

Result<void> Node::Impl::open_member() {
  state = std::make_unique<registry::RegistryDriver>(inner->host(), RegistryLimits{}, &outer);
  state->keys().own_log.emplace(replog::make_view(outer));
  registry.emplace(registry::RegistryAccess::make(state->keys().shared_from_this()));
  LogOptions log = options.log;
  log.directory = options.directory;
  log.listen = options.listen;
  // If the options do not name the cluster, the directory may know it, even without a log. A
  // simulated directory never does.
  const bool is_told = !log.members.empty() || !log.join.empty() || outer.disks() != nullptr;
  if (!options.formation && is_told) return open_log(log);

  auto begun = Forming::start(*inner, std::move(log), options.formation,
                              {.advertise = enrolled ? enrolled->advertised() : Endpoint()});
  if (!begun) return std::move(begun).error();
  if (begun->status().stage == FormingStatus::Stage::formed) {
    auto ready = begun->finish().get();
    if (!ready) return std::move(ready).error();
    return open_log(*ready);
  }
  runtime::run_on_node(outer, [&] { late = std::make_unique<node::DeferredLog>(inner->host()); });
  state->keys().start_on(*late);
  runtime::run_on_node(outer, [&] {
    forming = *std::move(begun);
    forming->finish().then([weak = weak_from_this()](Result<LogOptions> ready) {
      if (auto self = weak.lock()) self->on_formed(std::move(ready));
    });
  });
  return {};
}

// Opening a directory reads its disk, which must not block the node thread.
void Node::Impl::on_formed(Result<LogOptions> ready) {
  if (is_closed) return;
  if (!ready) return give_up(ready.error());
  is_opening = true;
  outer.post_background([self = shared_from_this(), ready = *std::move(ready)] {
    auto opened = self->open_log(ready);
    if (opened) return;
    self->outer.post([self, why = opened.error()] { self->give_up(why); });
  });
}

void Node::Impl::give_up(const Error& why) {
  if (late) late->fail(why);
  forming.reset();
  fail(why);
}

Result<void> Node::Impl::open_log(const LogOptions& log) {
  node::MasterNodeOptions member{.log = log,
                                 .leads_tasks = options.leads_tasks,
                                 .agent_timeout = options.agent_timeout,
                                 .agent_gone_after = options.agent_gone_after,
                                 .partition_timeout = options.partition_timeout,
                                 .agent_loss_burst_percent = options.agent_loss_burst_percent,
                                 .ping_interval = options.ping_interval,
                                 .digest_interval = options.digest_interval,
                                 .version = options.version,
                                 .offer_timeout = options.offer_timeout,
                                 .job_history = options.job_history,
                                 .job_age_max = options.job_age_max,
                                 .size_limits = options.size_limits};
  const AgentOptions machine = options.agent.value_or(AgentOptions());
  member.blocked_ranges = machine.confinement.blocked_ranges;
  if (machine.network.range != "none") member.blocked_ranges.push_back(machine.network.range);
  if (!options.secrets_key_file.empty()) {
    auto keys = net::open_secret_keys(options.secrets_key_file, options.is_secrets_key_optional);
    if (!keys) return std::move(keys).error();
    member.secrets = *std::move(keys);
    member.secrets_key_file = options.secrets_key_file;
  }
  member.keeper = keeper_options();
  member.machine_providers = options.machine_providers;
  if (options.gateway) {
    member.on_report = [gateway = options.gateway](const TaskKey& task, const TaskStatus& status) {
      gateway->on_report(task, status);
    };
  }
  auto started = MasterNode::start(inner->host(), *state, member, features);
  if (!started) return std::move(started).error();
  replog::show(*state->keys().own_log, (*started)->log());
  (*started)->on_failed([this](const Error& error) { fail(error); });
  runtime::run_on_node(outer, [&] {
    master = *std::move(started);
    if (call_port) call_port->open(replog::listener_of(master->log()));
    if (enrolled) enrolled->on_master(own_endpoint(master->endpoint()));
    if (options.gateway) {
      gateway::MasterParts parts = master->parts();
      parts.runtime_host = &outer;
      options.gateway->serve(parts);
    }
    forming.reset();
    if (socket) socket->forward_to({own_endpoint(master->endpoint())});
    if (backend != nullptr) backend->add_master(own_endpoint(master->endpoint()));
    if (!late) return;
    registry::MarkedLog marked(master->log());
    std::exchange(late, nullptr)->open(marked);
  });
  return {};
}

// A keeper is also needed if the directory was formed at an earlier start: the members' leader
// needs reports from each member, and newcomers may ask any of them.
std::optional<MemberKeeperOptions> Node::Impl::keeper_options() const {
  auto note = outer.disks() == nullptr ? forming::read_note(options.directory) : forming::Note{};
  const bool was_formed = note && !note->is_listed() && (*note || !note->secret.empty());
  if (!options.formation && !was_formed && !enrolled) return std::nullopt;
  MemberKeeperOptions keeper{.policy = options.members, .secret = {}};
  if (note) keeper.secret = note->secret;
  const auto* expect = std::get_if<Formation::Expect>(&options.formation.way);
  if (expect != nullptr) keeper.secret = expect->secret;
  return keeper;
}

Result<void> Node::Impl::open_agent(Runtime& runtime) {
  AgentOptions with = *options.agent;
  if (with.version.empty()) with.version = options.version;
  if (with.directory.empty()) with.directory = options.directory + "/agent";
  with.confinement.hidden_paths.push_back(options.directory);
  with.confinement.hidden_paths.push_back(options.secrets_key_file);
  if (options.is_member) {
    const Endpoint own = master ? master->endpoint() : options.listen;
    if (with.masters.empty()) with.masters.push_back(own_endpoint(own));
    // Other machines read its tasks' output at this address.
    if (with.listen == AgentOptions{}.listen) with.listen.host = own.host;
  }
  for (const Peer& moved : options.log.addresses) {
    if (std::ranges::count(with.masters, moved.endpoint) == 0)
      with.masters.push_back(moved.endpoint);
  }
  if (options.agent_gateway) {
    if (auto opened = options.agent_gateway->open(inner->host()); !opened) return opened;
    options.agent_gateway->announce(with);
  }
  if (auto ready = network ? network->before_agent(with) : Result<void>(); !ready) return ready;
  auto started = AgentParts::start(runtime, with, features.agent,
                                   enrolled ? enrolled->retired_agent() : AgentId());
  if (!started) return std::move(started).error();
  if (network) network->after_agent(*started, with);
  runtime::run_on_node(outer, [&] {
    agent = std::make_shared<Agent>(*std::move(started));
    with.masters = AgentParts::masters(*agent);
    follow_masters(with.masters);
    AgentParts::on_masters(*agent, [this](const auto& masters) { follow_masters(masters); });
    if (network) network->start_proxy(inner->host(), *agent, with);
    AgentParts::on_home(*agent, [this](const Endpoint& home) { follow_home(home); });
    if (options.agent_gateway) options.agent_gateway->serve(*agent, with);
  });
  return {};
}

// A node learns of new masters through its agent. A member's proxy needs them if its log stops.
void Node::Impl::follow_masters(const std::vector<Endpoint>& masters) {
  if (is_closed || masters.empty()) return;
  if (network) network->set_masters(masters);
  if (options.is_member) return;
  options.agent->masters = masters;
  if (socket) socket->set_masters(masters);
  if (backend != nullptr) backend->set_masters(masters);
}

void Node::Impl::follow_home(const Endpoint& home) {
  if (is_closed) return;
  agent_home = home;
  if (network) network->set_home(home);
  if (socket) socket->set_home(home);
  if (backend != nullptr) backend->set_home(home);
}

// Without the socket the node works, but tools that need it do not.
void Node::Impl::open_socket() {
  auto opened = AdminSocket::open(
      inner->host(), options.directory, [this] { return look(); }, options.token);
  if (!opened) {
    return outer.logger().with_part("node").warning("no socket for tools", "why",
                                                    opened.error().context);
  }
  runtime::run_on_node(outer, [&] {
    socket = *std::move(opened);
    if (master) socket->forward_to({own_endpoint(master->endpoint())});
    if (!options.is_member)
      socket->forward_to(working ? working->masters() : options.agent->masters);
    if (agent_home) socket->set_home(*agent_home);
  });
}

// Transfers the leadership, so that the other members continue immediately and requests to this
// leader do not fail.
void Node::Impl::hand_over() {
  std::optional<Op<Leadership>> asked;
  runtime::run_on_node(outer, [&] {
    if (!master || !master->log().leadership().is_self) return;
    Log& log = master->log();
    std::optional<MemberInfo> furthest;
    for (const MemberInfo& member : log.members().members) {
      if (member.id == log.self() || member.role != MemberRole::voter || member.priority == 0)
        continue;
      // A member that was heard from a moment ago may have failed since.
      if (!replog::is_connected(log, member.id)) continue;
      if (!furthest || member.chosen_end > furthest->chosen_end) furthest = member;
    }
    if (furthest) asked = log.transfer_leadership(furthest->id, {.timeout = hand_over_time_max});
  });
  // If the transfer is refused, the other members elect a leader.
  if (asked) static_cast<void>(asked->get());
}

void Node::Impl::close() {
  std::shared_ptr<void> threads;
  std::lock_guard one_at_a_time(closing);
  threads.swap(hold.threads);
  if (!inner) return;
  if (outer.is_forked()) {
    // The parent continues to use these.
    inner.reset();
    runtime::leave_to_parent(std::move(agent));
    runtime::leave_to_parent(std::move(call_port));
    static_cast<void>(state.release());
    static_cast<void>(network.release());
    static_cast<void>(master.release());
    static_cast<void>(working.release());
    if (revoker.joinable()) static_cast<void>(new std::thread(std::move(revoker)));
    static_cast<void>(socket.release());
    static_cast<void>(alarm.release());
    static_cast<void>(late.release());
    static_cast<void>(enrolled.release());
    runtime::leave_to_parent(std::move(options.gateway));
    runtime::leave_to_parent(std::move(options.agent_gateway));
    if (forming) static_cast<void>(new Forming(*std::move(forming)));
    return;
  }
  hand_over();
  if (network) network->stop_ingress();
  bool was_opening = false;
  runtime::run_on_node(outer, [&] {
    is_closed = true;
    backend = nullptr;
    if (connection) connection->close();
    if (call_port) call_port->close();
    look_after_waits();
    alarm.reset();
    socket.reset();
    forming.reset();
    was_opening = is_opening;
  });
  if (was_opening) outer.finish_background();
  if (revoker.joinable()) revoker.join();
  if (registry && !options.is_member) registry::RegistryAccess::backend(*registry).stop();
  close_gateways();
  bool is_unused = false;
  runtime::run_on_node(outer, [&] { is_unused = has_ended_tasks; });
  if (network) network->close(is_unused);
  std::unique_ptr<MasterNode> last_master;
  std::shared_ptr<Agent> last_agent;
  runtime::run_on_node(outer, [&] {
    leavers.clear();
    working.reset();
    enrolled.reset();
    last_master = std::move(master);
    last_agent = std::move(agent);
  });
  last_agent.reset();  // The agent must end before the master that it talks to.
  last_master.reset();
  if (state) state->keys().stop();
  runtime::run_on_node(outer, [&] { late.reset(); });  // There are no callers any more.
  state.reset();
  runtime::InnerHost::retire(outer, *std::exchange(inner, std::nullopt));
}

void Node::Impl::close_gateways() {
  runtime::run_on_node(outer, [&] {
    if (options.gateway) options.gateway->leave();
    if (options.agent_gateway) options.agent_gateway->leave();
  });
  if (options.gateway) options.gateway->close();
  if (options.agent_gateway) options.agent_gateway->close();
}

NodeStatus Node::Impl::look() const {
  if (is_closed) return {.state = NodeState::closed, .reason = "it was closed"};
  if (has_left) return {.state = NodeState::closed, .reason = "it left the cluster"};
  NodeStatus status;
  if (options.is_member && !master) {
    status = node::judge({.failure = failure});
    status.endpoint = options.listen;
    if (is_opening && !failure) status.reason = "its log is being opened";
  }
  if (forming && !is_opening) {
    const FormingStatus now = forming->status();
    status.reason = to_string(now);
    constexpr std::string_view own_words = "forming: ";  // The state already says this.
    if (status.reason.starts_with(own_words)) status.reason.erase(0, own_words.size());
    status.others.clear();
    for (const auto& missing : now.missing) {
      status.others.push_back({.endpoint = missing.endpoint, .problem = missing.why});
    }
    status.advice = now.advice;
  }
  if (master) {
    Log& log = master->log();
    node::LogView view{.self = log.self(),
                       .members = log.members(),
                       .founders = options.log.members,
                       .leadership = log.leadership(),
                       .health = log.health(),
                       .failure = failure};
    for (const MemberInfo& member : view.members.members) {
      if (replog::is_connected(log, member.id)) view.connected.push_back(member.id);
    }
    for (const Peer& founder : view.founders) {
      if (replog::is_connected(log, founder.id)) view.connected.push_back(founder.id);
    }
    status = node::judge(view);
    if (status.voters != 0) status.cluster = replog::cluster_of(log);
    status.endpoint = master->endpoint();
    status.log = log.range();
    if (enrolled && !failure) node::say_moved(status, enrolled->moved_to());
    status.leads_tasks = options.leads_tasks && master->is_leading();
    status.needed_features = master->needed_features();
    if (status.leadership.is_self && !status.needed_features.empty() && status.advice.empty()) {
      status.advice = "some objects are kept, but not managed; start a member that links " +
                      feature_libraries(status.needed_features);
    }
  }
  if (agent) {
    status.agent = {.id = agent->id(),
                    .endpoint = agent->endpoint(),
                    .is_registered = agent->is_registered(),
                    .problem = agent->problem(),
                    .isolation = agent->isolation()};
    if (network) network->describe(*status.agent);
    if (!options.is_member) {
      status.state = agent->is_registered() ? NodeState::serving : NodeState::joining;
      status.reason = status.agent->problem;
    }
  }
  if (working) {
    status.endpoint = working->endpoint();
    status.reason = failure ? failure->context : working->problem();
    status.state = failure                 ? NodeState::failed
                   : status.reason.empty() ? NodeState::serving
                                           : NodeState::joining;
  }
  return status;
}

Metrics Node::Impl::count() const {
  Metrics all = outer.metrics();
  if (master) append(all, master->metrics());
  if (agent) append(all, agent->metrics());
  if (socket) append(all, socket->metrics());
  if (options.gateway) append(all, options.gateway->metrics());
  if (options.agent_gateway) append(all, options.agent_gateway->metrics());
  return all;
}

void Node::Impl::fail(const Error& error) {
  if (failure) return;
  failure = error;
  // A stopped log knows no leader, so local tools and the ingress must ask the other members.
  if (master && error.code == Errc::disk_full) {
    std::vector<Endpoint> masters{own_endpoint(master->endpoint())};
    for (const MemberInfo& member : master->log().members().members) {
      if (member.id != master->log().self()) masters.push_back(member.endpoint);
    }
    if (socket) socket->set_masters(masters);
    if (backend != nullptr) backend->set_masters(masters);
  }
  if (!on_failed || is_leaving) return;
  outer.delivery()->execute(
      [weak = weak_from_this(), observer = std::exchange(on_failed, nullptr), error] {
        if (!weak.expired()) observer(error);
      });
}

// The masters reject a revoked node's agent and replace its tasks, so these must end.
void Node::Impl::on_revoked(const Error& why) {
  if (is_closed) return;
  // A member is revoked for its removal, and may be locked out before its log has that entry.
  if (is_leaving) end_leaving({});
  if (working) {
    if (call_port) call_port->close();
    registry::RegistryAccess::backend(*registry).stop();
  }
  if (!agent || (options.is_member && has_ended_tasks)) return fail(why);
  // Other removed members may still follow this one.
  if (master && !is_leaving) replog::stop_for_good(master->log(), why);
  has_ended_tasks = true;
  agent->stop(true).then([weak = weak_from_this(), why](const Result<void>&) {
    if (auto impl = weak.lock()) impl->outer.post([impl, why] { impl->fail(why); });
  });
}

// A learner that has joined can become a voter, so it counts too.
bool Node::Impl::is_last() const {
  const Members members = master->log().members();
  return std::none_of(members.members.begin(), members.members.end(), [this](const auto& one) {
    return one.id != master->log().self() && one.has_joined && one.role != MemberRole::witness;
  });
}

void Node::Impl::leave(Promise<void> promise, Time deadline) {
  if (is_closed) return promise.complete(Error{Errc::closed, "the node was closed"});
  if (master && is_last()) {
    return promise.complete(Error{
        Errc::invalid_argument,
        "it is the only voter: nobody would remain who could decide; close it, and it stays"});
  }
  // Shards and their calls move first. Those that cannot are told to stop, which is enough here.
  if (!participants.empty()) {
    const Duration time = std::max<Duration>((deadline - outer.now()) / 2, Duration(1));
    const auto keeper = participants.back().keeper.lock();
    auto left =
        keeper ? participants.back().leave(*keeper, {.timeout = time}) : Op<void>::ready({});
    participants.pop_back();
    return left.then([weak = weak_from_this(), deadline,
                      promise = std::move(promise)](const Result<void>&) mutable {
      const auto impl = weak.lock();
      if (!impl) return;
      impl->outer.post([impl, deadline, promise = std::move(promise)]() mutable {
        impl->leave(std::move(promise), deadline);
      });
    });
  }
  // The node's tasks must end while there is a master to receive their statuses.
  auto then =
      [weak = weak_from_this(), deadline,
       waiting = std::make_shared<Promise<void>>(std::move(promise))](const Result<void>& stopped) {
        auto impl = weak.lock();
        if (!impl) return;
        if (!stopped) return waiting->complete(stopped.error());
        impl->outer.post([impl, waiting, deadline] { impl->leave_members(waiting, deadline); });
      };
  if (!agent) return then({});
  has_ended_tasks = true;
  agent->stop(true).then(then);
}

void Node::Impl::leave_members(std::shared_ptr<Promise<void>> waiting, Time deadline) {
  if (is_closed || has_left || (!master && !working)) return waiting->complete({});
  leavers.push_back(std::move(waiting));
  if (std::exchange(is_leaving, true)) return;
  const Duration time = std::max<Duration>(deadline - outer.now(), std::chrono::seconds(1));
  const auto end = [&host = outer, weak = weak_from_this()](Result<void> result) {
    host.post([weak, result = std::move(result)] {
      if (const auto impl = weak.lock(); impl && !impl->has_left) impl->end_leaving(result);
    });
  };
  if (working) {
    if (revoker.joinable()) revoker.join();
    revoker =
        net::start_thread("cluster-leave", [this, time, end] { end(enrolled->revoke(time)); });
    return;
  }
  Promise<void> left(inner->host().delivery());
  left.op().then(end);
  master->leave(std::move(left), time);
}

void Node::Impl::end_leaving(Result<void> result) {
  is_leaving = has_left = result.has_value();
  for (const auto& waiting : std::exchange(leavers, {})) waiting->complete(result);
}

void Node::Impl::wait(Promise<NodeStatus> promise, Time deadline) {
  waits.push_back({std::move(promise), deadline});
  look_after_waits();
}

void Node::Impl::look_after_waits() {
  if (waits.empty()) return;
  const NodeStatus now = look();
  const bool is_over = now.state == NodeState::failed || now.state == NodeState::closed;
  const bool serves = now.state == NodeState::serving;
  const bool lacks_agent = serves && now.agent && !now.agent->is_registered;
  // An agent that the masters refuse must not keep its member from serving.
  agent_awaited_until = lacks_agent ? std::min<Time>(agent_awaited_until,
                                                     outer.now() + options.agent->register_timeout)
                                    : time_never;
  std::vector<Wait> still;
  for (Wait& one : std::exchange(waits, {})) {
    if (serves && (!lacks_agent || agent_awaited_until <= outer.now())) {
      one.promise.complete(now);
    } else if (serves && one.deadline <= outer.now()) {
      one.promise.complete(
          Error{Errc::timed_out,
                "the node serves, but its agent is not registered: " + now.agent->problem});
    } else if (is_over || one.deadline <= outer.now()) {
      Errc code = is_over ? Errc::closed : Errc::timed_out;
      one.promise.complete(Error{code, "the node is " + std::string(to_string(now.state)) + ": " +
                                           now.reason +
                                           (now.advice.empty() ? "" : "; " + now.advice)});
    } else {
      still.push_back(std::move(one));
    }
  }
  waits = std::move(still);
  if (!waits.empty() && alarm) alarm->set(outer.now() + serving_look_interval);
}

}  // namespace cluster
