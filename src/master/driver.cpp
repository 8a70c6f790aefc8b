#include "master/driver.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "cluster/text.hpp"
#include "master/follower.hpp"
#include "master/handover.hpp"
#include "master/history/annotator.hpp"
#include "master/home/agent_sessions.hpp"
#include "master/parts/access.hpp"
#include "master/parts/proposals.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/task_batcher.hpp"
#include "master/ping_queue.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/command_codec.hpp"
#include "replog/open.hpp"

namespace cluster::master {
namespace {

const std::size_t entry_size_max = LogOptions().entry_size_max;
// Delay before a member that still leads starts a new core after a failed append.
constexpr Duration lead_again_after = std::chrono::milliseconds(200);
// Freeing the reports of more tasks would keep a deposed leader from answering its successor.
constexpr std::size_t tasks_freed_at_once = 10'000;

// The state keeps decoded documents. A new leader reads all of these for its first request, and
// would pause for too long if it had to decode them then.
void decode_ahead(const ClusterState& state, const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::document_changed) continue;
    const DocumentRecord* row = state.documents().get(event.document);
    if (documents::services.has_name(event.document)) documents::services.read(row);
    if (documents::volumes.has_name(event.document)) documents::volumes.read(row);
  }
}

// The result of a command whose term ends before it is known.
Error stopped_leading() {
  return {Errc::no_leader, "this master stopped leading before the answer", Outcome::maybe};
}

}  // namespace

struct MasterDriver::Impl {
  struct SchedulerLane final : runtime::SessionHandler {
    explicit SchedulerLane(Impl& impl) : owner(impl) {}
    void on_open(SessionId id, const Endpoint& from) override {
      owner.run([this, id, peer = session_peer_of(owner.host.transport().peer(id), from)] {
        owner.session_opened(id, Lane::scheduler, peer);
      });
    }
    void on_message(SessionId id, Bytes bytes) override {
      owner.run(
          [this, id, bytes = std::move(bytes)] { owner.message(id, Lane::scheduler, bytes); });
    }
    void on_close(SessionId id, const Error&) override {
      owner.run([this, id] { owner.session_closed(id); });
    }
    Impl& owner;
  };

  // Wraps continuations and observers of the log: they run on the node thread, and only while this
  // object lives.
  template <class F>
  auto on_node(F f) {
    return [its_host = &host, guarded = lifeline.guard([this, f](auto argument) {
      run([f, argument = std::move(argument)]() mutable { f(std::move(argument)); });
    })](auto argument) mutable {
      if (its_host->on_node_thread()) return guarded(std::move(argument));
      its_host->post(
          [guarded, argument = std::move(argument)]() mutable { guarded(std::move(argument)); });
    };
  }

  Impl(runtime::Host& its_host, runtime::ListenerId its_listener, Log& its_log,
       registry::RegistryDriver& its_registry, MasterOptions its_options)
      : host(its_host),
        listener(its_listener),
        log(its_log),
        registry(its_registry),
        options(std::move(its_options)),
        logger(host.logger().with_part("master")) {
    alarm = host.make_alarm([this] {
      run([this] {
        follow_removals();
        follow_masters();
        if (core) act([this](Effects& effects) { core->wake(moment(), effects); });
        send_pings();
      });
    });
    again = host.make_alarm([this] {
      run([this] {
        begin();
        start();
      });
    });
    if (options.serves_tasks) {
      agents.serve();
      host.transport().serve(listener, Lane::scheduler, &schedulers);
    }
    registry.subscribe(lifeline.guard([this](Position at, const std::vector<ClusterEvent>& events) {
      // Only an input that waits needs a copy of the events.
      if (busy) return run([this, at, events] { entry_applied(at, events); });
      busy = true;
      entry_applied(at, events);
      run_waiting();
    }));
    log.watch_leadership(on_node([this](const Leadership& now) { leadership_changed(now); }));
  }

  ~Impl() {
    host.transport().serve(listener, Lane::scheduler, nullptr);
    for (const auto& [id, receive] : std::exchange(inner, {})) receive(nullptr);
  }

  Timestamp moment() const { return Timestamp{host.now(), host.wall_now(), host.resumed_at()}; }

  // Handles one input at a time. An input that arrives during another one, such as a session that
  // closes while we send on it, waits until that has finished.
  void run(Callback input) {
    inputs.push_back(std::move(input));
    if (busy) return;
    busy = true;
    run_waiting();
  }

  void run_waiting() {
    while (!inputs.empty()) {
      Callback next = std::move(inputs.front());
      inputs.pop_front();
      next();
    }
    busy = false;
    alarm->set(std::min(pings.deadline(), core ? core->deadline() : time_never));
  }

  AgentSessions::Owner as_owner() {
    return {
        .view = [this] { return masters_view(); },
        .run = [this](Callback input) { run(std::move(input)); },
        .on_open = [this](SessionId id,
                          SessionPeer peer) { session_opened(id, Lane::agent, std::move(peer)); },
        .on_message = [this](SessionId id, const Bytes& in) { message(id, Lane::agent, in); },
        .on_close = [this](SessionId id) { session_closed(id); }};
  }

  MastersView masters_view() {
    update_members();
    MastersView view{.own_term = core && writer ? writer->term() : 0};
    for (const Peer& member : options.members) {
      view.members.push_back(member.id);
      if (member.id != leadership.leader) continue;
      view.leader = member.id;
      view.leader_endpoint = member.endpoint;
    }
    return view;
  }

  template <class F>
  void act(F f) {
    Effects effects;
    f(effects);
    perform(effects);
  }

  void perform(Effects& effects) {
    for (Action& action : effects.actions) {
      std::visit([this](auto& body) { perform(body); }, action);
    }
  }

  void perform(Send& send) {
    if (!sessions.contains(send.session)) return;
    if (is_inner(send.session)) {
      const auto session = inner.find(send.session);
      if (session == inner.end()) return;  // It was closed, and the core does not know yet.
      return session->second(&std::get<wire::SchedulerMessage>(send.message));
    }
    auto* to_agent = std::get_if<wire::AgentMessage>(&send.message);
    if (to_agent != nullptr && to_agent->is<wire::AgentPing>() &&
        sessions.size() > PingQueue::burst_max)
      return pings.add(send.session);
    auto* verdict = to_agent == nullptr ? nullptr : to_agent->get_if<wire::AccessVerdict>();
    if (verdict != nullptr && verdict->id == 0) {
      verdict->removed_members = replog::removed_members(log, removed);
      verdict->masters = announced_masters;
      sessions.at(send.session).takes_verdicts = true;
    }
    Bytes bytes = to_agent != nullptr
                      ? encode_for_agent(*to_agent)
                      : wire::encode(std::get<wire::SchedulerMessage>(send.message));
    if (bytes.size() > runtime::message_size_max) {
      return logger.error("a message is too large to be sent", "bytes", bytes.size());
    }
    if (to_agent != nullptr) return agents.send(send.session, std::move(bytes));
    host.transport().send(send.session, std::move(bytes));
  }

  // All agents get the same long list of disk owners.
  Bytes encode_for_agent(const wire::AgentMessage& message) {
    const auto* list = message.get_if<wire::DiskWatchList>();
    if (list == nullptr) return wire::encode(message);
    if (!watch_list || watch_list->first != *list) watch_list.emplace(*list, wire::encode(message));
    return watch_list->second;
  }

  void send_pings() {
    if (pings.deadline() > host.now()) return;
    const Bytes ping = wire::encode(wire::AgentMessage(wire::AgentPing{}));
    for (const SessionId id : pings.take_due(host.now())) {
      if (sessions.contains(id)) agents.send(id, ping);
    }
  }

  void perform(Close& close) {
    const auto open = sessions.find(close.session);
    if (open != sessions.end()) end_session(close.session, open->second.lane);
  }

  void end_session(SessionId id, Lane lane) {
    sessions.erase(id);
    if (lane == Lane::agent) return agents.close(id);
    if (!is_inner(id)) return host.transport().close(id);
    if (auto session = inner.extract(id)) session.mapped()(nullptr);
  }

  void perform(Propose& propose) {
    Proposals::Done done;
    if (propose.on_result) {
      done = [this, on_result = std::move(propose.on_result)](const Result<void>& result) {
        act([&](Effects& effects) { on_result(moment(), result, effects); });
      };
    }
    if (writer) {
      if (batcher.take(propose.command, done)) return flush_later();
      annotator.annotate(registry.state(), host.wall_now(), propose.command);
      Bytes entry = encode_entry(propose.command, entry_size_max);
      // The log would refuse it, and a refused entry ends the term.
      if (entry.size() <= entry_size_max) {
        proposals.add(std::move(entry), std::move(done));
        return flush_later();
      }
      logger.warning("a command is too large for the log", "bytes", entry.size());
      if (done)
        done(Error{Errc::too_large,
                   "this takes more than one entry of the log can hold (" +
                       std::to_string(entry.size()) +
                       " bytes); move large texts and long lists of inputs into files"});
      return;
    }
    if (done) done(stopped_leading());
  }

  // Appends what all messages propose that have arrived together.
  void flush_later() {
    if (std::exchange(is_flush_due, true)) return;
    host.post(lifeline.guard([this] {
      is_flush_due = false;
      batcher.flush();
      proposals.flush();
    }));
  }

  // Appends entries. A failure ends this core; the next one learns from the log whether the entries
  // were chosen.
  void append(std::vector<Bytes> entries, Proposals::Appended appended) {
    writer->append(std::move(entries))
        .then(on_node([this, mine = epoch,
                       appended = std::move(appended)](const Result<std::vector<Position>>& at) {
          if (mine != epoch) return;
          if (at) return appended(*at);
          logger.warning("append failed", "error", at.error().message());
          step_down();
          again->set(host.now() + lead_again_after);
        }));
  }

  void leadership_changed(const Leadership& now) {
    leadership = now;
    handover.reset(host.now());
    if (writer && (!now.is_self || now.term != writer->term())) step_down();
    agents.refresh();
    begin();
  }

  // Appends an entry of our own. Once it is applied, everything before this term is applied too.
  void begin() {
    if (!leadership.is_self || writer) return;
    auto current = log.current_writer();
    if (!current) {
      again->set(host.now() + lead_again_after);
      return;
    }
    writer.emplace(*std::move(current));
    ++epoch;
    const EventFacts election{
        .at = host.wall_now(),
        .kind = "leader_elected",
        .message = "master " + std::to_string(options.self.value()) + " leads"};
    const BeginTerm first{.term = writer->term(),
                          .leader = options.self,
                          .cluster = options.cluster,
                          .events = {election}};
    agreement_ends = host.now() + options.format_agreement_max;
    start_after({encode(first)});
  }

  void start_after(std::vector<Bytes> entries) {
    barrier.reset();
    append(std::move(entries), [this](const std::vector<Position>& at) {
      barrier = at.back();
      start();
    });
  }

  // No member is asked, because the log refuses those that cannot read this format.
  void raise_format() {
    const ClusterState& state = registry.state();
    if (state.is_new() && host.now() < agreement_ends) return again->set(agreement_ends);
    logger.info("raises the state's format", "to", registry::format_oldest_served);
    // In the oldest formats, the first `BeginTerm` has not noticed that a backup was restored.
    const BeginTerm second{
        .term = writer->term(), .leader = options.self, .cluster = options.cluster};
    start_after({encode(state.raise_to_served()), encode(second)});
  }

  void start() {
    if (core || !barrier || registry.applied() < *barrier) return;
    if (registry.state().format() < registry::format_oldest_served) return raise_format();
    core = std::make_unique<Core>(registry.state(), options, logger, writer->term(), moment(),
                                  counters, absences);
    for (const auto& [id, open] : sessions) core->opened(moment(), id, open.lane, open.peer);
    report_leading();
    agents.refresh();
  }

  void step_down() {
    writer.reset();
    barrier.reset();
    ++epoch;
    if (!core) return;
    batcher.flush();
    proposals.end(stopped_leading());
    agents.refresh();
    act([this](Effects& effects) { core->stop(leader(), effects); });
    counters = core->counters();
    absences = core->absences();
    LivingTasks::View reports;
    if (registry.state().open_tasks() > tasks_freed_at_once) reports = core->view(moment()).tasks;
    core.reset();
    report_leading();
    if (reports.size() > 0)
      host.post_background([last = std::move(reports)]() mutable { last = {}; });
  }

  void report_leading() {
    for (const auto& observer : observers) observer(core != nullptr);
  }

  void entry_applied(Position at, const std::vector<ClusterEvent>& events) {
    if (!core) {
      absences.on(host.now(), registry.state(), events);
      decode_ahead(registry.state(), events);
      return start();
    }
    act([&](Effects& effects) { core->applied(moment(), events, effects); });
    proposals.on_applied(at, result_of(events), refused_tasks_of(events));
    follow_removals();
  }

  // Closes the sessions of members that have just been removed, and tells the agents.
  void follow_removals() {
    const std::size_t now = replog::removed_members(log, removed).size();
    if (now == announced_removals) return;
    announced_removals = now;
    agents.refresh();
    const bool is_enforced = registry::AccessControl(registry.state()).has_grants();
    for (const auto& [id, open] : std::map(sessions)) {
      if (close_if_removed(id) || !open.takes_verdicts) continue;
      Effects effects;
      effects.send(id, wire::AgentMessage(wire::AccessVerdict{.is_enforced = is_enforced}));
      perform(effects);
    }
  }

  // Tells the agents where the masters are, so that they find the cluster after all were replaced.
  void follow_masters() {
    if (!core || host.now() < masters_checked_at + std::chrono::milliseconds(250)) return;
    masters_checked_at = host.now();
    update_members();
    std::vector<Endpoint> now;
    for (const Peer& member : options.members) now.push_back(member.endpoint);
    if (std::exchange(announced_masters, now) == now) return;
    const wire::AccessVerdict news{.is_enforced =
                                       registry::AccessControl(registry.state()).has_grants()};
    Effects effects;
    for (const auto& [id, open] : sessions) {
      if (open.takes_verdicts) effects.send(id, wire::AgentMessage(news));
    }
    perform(effects);
  }

  // Returns true if the session is closed afterwards.
  bool close_if_removed(SessionId id) {
    const auto session = sessions.find(id);
    if (session == sessions.end()) return true;
    const Caller& caller = session->second.peer.caller;
    if (caller.members.empty()) return false;
    const std::string why = refusal_of_removed(caller, replog::removed_members(log, removed));
    if (why.empty()) return false;
    act([&](Effects& effects) {
      refuse(id, session->second.lane, Error{Errc::permission, why}, effects);
      if (core) core->closed(moment(), id, effects);
    });
    return true;
  }

  void session_opened(SessionId id, Lane lane, SessionPeer peer) {
    if (!core && lane == Lane::agent && is_carried(id)) return;  // Its term has ended.
    if (sessions.size() >= options.limits.sessions_max) {
      ++sessions_refused;
      return end_session(id, lane);
    }
    sessions[id] = {lane, peer};
    if (core) core->opened(moment(), id, lane, std::move(peer));
  }

  void session_closed(SessionId id) {
    if (sessions.erase(id) == 0 || !core) return;
    act([&](Effects& effects) { core->closed(moment(), id, effects); });
  }

  void message(SessionId id, Lane lane, const Bytes& bytes) {
    if (close_if_removed(id)) return;
    if (lane == Lane::agent) return handle(id, lane, wire::decode_agent_message(bytes.view()));
    handle(id, lane, wire::decode_scheduler_message(bytes.view()));
  }

  template <class Message>
  void handle(SessionId id, Lane lane, const Result<Message>& message) {
    if constexpr (std::is_same_v<Message, wire::SchedulerMessage>) {
      const auto* call = message ? message->template get_if<wire::Subscribe>() : nullptr;
      if (core && call != nullptr) return handle_confirmed(id, *message);
    } else if (core && message && message->template is<wire::LeaseRenewal>()) {
      return handle_confirmed(id, *message);
    } else if (message) {
      const auto* request = message->template get_if<wire::RegisterAgentRequest>();
      if (!core && request != nullptr) consider_handover(id, *request);
      if (request != nullptr && request->accepts_home && agents.offer_home(id))
        return end_session(id, lane);
    }
    act([&](Effects& effects) {
      if (core && message) return core->on(moment(), id, *message, effects);
      if (core) return core->garbage(moment(), id, message.error(), effects);
      if (message) return redirect(id, lane, leader(), effects);
      ++counters.protocol_errors;
      refuse(id, lane, message.error(), effects);
    });
  }

  void consider_handover(SessionId id, const wire::RegisterAgentRequest& request) {
    const ClusterState& state = registry.state();
    if (!request.unreached_leader || request.unreached_leader != leader()) return;
    if (!refusal_of_agent(state, sessions.at(id).peer, request.agent).empty()) return;
    if (!handover.on_report(host.now(), state, request.agent)) return;
    // If the leader has died instead, an election is under way, and its winner should stay.
    log.catch_up().then(on_node([this, term = leadership.term](const Result<LogRange>& confirmed) {
      if (!confirmed || log.leadership().term != term) return;
      logger.warning("most agents reach this master but not the leader, so it asks to lead");
      log.transfer_leadership(options.self).then(on_node([this](const Result<Leadership>& done) {
        if (!done) return logger.warning("handover failed", "error", done.error().message());
        ++handovers;
      }));
    }));
  }

  // A master that was replaced without knowing it would tell a framework that running tasks are
  // lost, or renew a lease whose end its successor awaits. So a majority confirms first that nobody
  // else leads; calls that arrive together share the round of messages. If this master was
  // replaced, the end of its term redirects the session.
  template <class Message>
  void handle_confirmed(SessionId id, const Message& call) {
    log.catch_up().then(on_node([this, id, call, mine = epoch](const Result<LogRange>& confirmed) {
      const Leadership now = log.leadership();
      const bool leads = core && mine == epoch && now.is_self && now.term == writer->term();
      if (!confirmed || !leads || !sessions.contains(id)) return;
      act([&](Effects& effects) { core->on(moment(), id, call, effects); });
    }));
  }

  std::optional<Endpoint> leader() {
    update_members();
    return leader_endpoint(leadership, options);
  }

  // Updates the list of masters. Before the log is formed it has no members, and the configured
  // founders are used.
  void update_members() {
    const Members now = log.members();
    if (now.members.empty()) return;
    options.members.clear();
    for (const MemberInfo& member : now.members) {
      options.members.push_back({.id = member.id, .endpoint = member.endpoint});
    }
  }

  runtime::Host& host;
  const runtime::ListenerId listener;
  Log& log;
  registry::RegistryDriver& registry;
  MasterOptions options;  // `members` is updated from the log's members.
  const Logger logger;

  AgentSessions agents{host, listener,
                       HomeOptions{options.self, options.cluster, options.agent_timeout,
                                   options.ping_interval, options.limits.sessions_max},
                       as_owner()};
  SchedulerLane schedulers{*this};
  struct OpenSession {
    Lane lane{};
    SessionPeer peer;
    bool takes_verdicts = false;  // The agent has asked whether there are permissions.
  };
  std::size_t announced_removals = 0;
  std::vector<Endpoint> announced_masters;
  Time masters_checked_at = Time::min();
  std::vector<NodeId> removed;  // The last result of `removed_members`.
  std::map<SessionId, OpenSession> sessions;
  std::map<SessionId, Receiver> inner;  // Schedulers in this process.
  std::uint64_t last_inner = first_inner_session;
  std::uint64_t sessions_refused = 0;

  PingQueue pings{options.ping_interval};
  std::optional<std::pair<wire::DiskWatchList, Bytes>> watch_list;

  Handover handover{options.agent_timeout};
  std::uint64_t handovers = 0;

  Leadership leadership;
  std::optional<Log::Writer> writer;  // Set while this member leads and no append has failed.
  std::uint64_t epoch = 0;  // Grows with each `writer`; results of an older one are ignored.
  std::optional<Position> barrier;
  Time agreement_ends{};  // See `MasterOptions::format_agreement_max`.
  Proposals proposals{[this](std::vector<Bytes> entries, Proposals::Appended appended) {
    append(std::move(entries), std::move(appended));
  }};
  TaskBatcher batcher{proposals, entry_size_max};
  Annotator annotator;
  bool is_flush_due = false;
  std::unique_ptr<Core> core;  // Set once everything of earlier terms is applied.
  Counters counters;           // Totals of the previous cores.
  Absences absences;           // As of the last core, and of what was applied since.
  std::vector<std::function<void(bool)>> observers;

  std::deque<Callback> inputs;
  bool busy = false;
  std::unique_ptr<runtime::Alarm> alarm;
  std::unique_ptr<runtime::Alarm> again;
  runtime::Lifeline lifeline;
};

MasterDriver::MasterDriver(runtime::Host& host, runtime::ListenerId listener, Log& log,
                           registry::RegistryDriver& registry, MasterOptions options)
    : impl_(std::make_unique<Impl>(host, listener, log, registry, std::move(options))) {}

MasterDriver::~MasterDriver() = default;

bool MasterDriver::is_leading() const { return impl_->core != nullptr; }

std::size_t MasterDriver::backlog() const { return impl_->agents.backlog(); }

void MasterDriver::on_leading(std::function<void(bool leading)> observer) {
  observer(is_leading());
  impl_->observers.push_back(std::move(observer));
}

void MasterDriver::act(std::function<void(Timestamp, Core*, Effects&)> input) {
  impl_->run([impl = impl_.get(), input = std::move(input)] {
    impl->act([&](Effects& effects) { input(impl->moment(), impl->core.get(), effects); });
  });
}

SessionId MasterDriver::open_scheduler(Receiver receive, bool is_private, Caller caller) {
  const SessionId id(++impl_->last_inner);
  impl_->inner.emplace(id, std::move(receive));
  SessionPeer peer{.is_private = is_private, .caller = std::move(caller)};
  impl_->run([impl = impl_.get(), id, peer = std::move(peer)]() mutable {
    impl->session_opened(id, Lane::scheduler, std::move(peer));
  });
  return id;
}

void MasterDriver::send(SessionId id, wire::SchedulerMessage message) {
  impl_->run([impl = impl_.get(), id, message = std::move(message)]() mutable {
    if (impl->close_if_removed(id)) return;
    impl->handle(id, Lane::scheduler, Result<wire::SchedulerMessage>(std::move(message)));
  });
}

void MasterDriver::close(SessionId id) {
  if (impl_->inner.erase(id) == 0) return;
  impl_->run([impl = impl_.get(), id] { impl->session_closed(id); });
}

const std::vector<NodeId>& MasterDriver::removed_members() const {
  return replog::removed_members(impl_->log, impl_->removed);
}

Result<Caller> MasterDriver::identify(Caller caller) const {
  std::string why = caller.members.empty() ? "" : refusal_of_removed(caller, removed_members());
  if (!why.empty()) return Error{Errc::permission, std::move(why)};
  return master::identify(impl_->registry.state(), impl_->options, std::move(caller),
                          impl_->host.wall_now());
}

const std::string& MasterDriver::own_token() const { return impl_->options.own_token; }
const Endpoint& MasterDriver::own_endpoint() const { return impl_->options.own_endpoint; }
SecretBox* MasterDriver::token_keys() const { return impl_->options.secrets.get(); }
Delegations& MasterDriver::delegations() { return *impl_->options.delegations; }

std::optional<Endpoint> MasterDriver::leader() { return impl_->leader(); }

const std::vector<Peer>& MasterDriver::members() {
  impl_->update_members();
  return impl_->options.members;
}

std::map<AgentId, std::string> MasterDriver::held_back_agents() const {
  if (!impl_->core) return {};
  return impl_->core->held_back_agents(impl_->moment());
}

Metrics MasterDriver::metrics() const {
  const Counters& of = impl_->core ? impl_->core->counters() : impl_->counters;
  auto counter = [](std::string name, std::string help, std::uint64_t value) {
    return Metric{"cluster_master_" + std::move(name), std::move(help), Metric::Kind::counter,
                  static_cast<double>(value)};
  };
  Metrics metrics = {
      Metric{"cluster_master_leading", "1 while this master leads.", Metric::Kind::gauge,
             impl_->core ? 1.0 : 0.0},
      counter("offers_made_total", "Offers sent.", of.offers_made),
      counter("offers_rescinded_total", "Offers rescinded.", of.offers_rescinded),
      counter("offers_declined_total", "Offers declined.", of.offers_declined),
      counter("launches_accepted_total", "Tasks proposed for launch.", of.launches_accepted),
      counter("launches_refused_total", "Launches that the state refused.", of.launches_refused),
      counter("tasks_ended_total", "Committed ends of tasks.", of.tasks_ended),
      counter("agents_lost_total", "Agents declared lost.", of.agents_lost),
      counter("tasks_resumed_total", "Lost tasks that returned and continued.", of.tasks_resumed),
      counter("handovers_total", "Times that this master took over from a leader without agents.",
              impl_->handovers),
      counter("agent_registrations_total", "Registrations requested.", of.agent_registrations),
      counter("subscriptions_total", "Subscriptions requested.", of.subscriptions),
      counter("updates_sent_total", "Updates sent to frameworks.", of.updates_sent),
      counter("protocol_errors_total", "Sessions closed because of an invalid message.",
              of.protocol_errors),
      counter("limits_hit_total", "Requests refused because of a limit.", of.limits_hit),
      counter("permission_refused_total", "Requests refused because a permission was missing.",
              of.permission_refused),
      counter("sessions_refused_total", "Sessions over the limit.", impl_->sessions_refused),
  };
  for (Metric& metric : impl_->agents.metrics()) metrics.push_back(std::move(metric));
  if (impl_->core) {
    const Metrics living = impl_->core->metrics();
    metrics.insert(metrics.end(), living.begin(), living.end());
  }
  return metrics;
}

}  // namespace cluster::master
