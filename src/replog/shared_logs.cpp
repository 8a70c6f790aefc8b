#include "replog/shared_logs.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

constexpr std::size_t unknown_logs_max = 1u << 18;   // Limits how many missing logs are remembered,
constexpr std::size_t unknown_logs_told_max = 4096;  // and how many of them are logged.
constexpr std::size_t space_check_bytes = 256u << 10;

}  // namespace

class SharedLogs::HostedLogPorts final : public Ports {
 public:
  HostedLogPorts(SharedLogs& logs, std::shared_ptr<HostedLog> hosted)
      : logs_(logs), hosted_(std::move(hosted)) {}
  ~HostedLogPorts() override { logs_.close(hosted_); }

  void set_members(const std::vector<Peer>& members) override {
    logs_.set_members(*hosted_, members);
  }
  void answer_on(runtime::SessionId session, NodeId peer) override {
    logs_.links_->answer_on(session, peer);
  }
  std::uint64_t send(NodeId to, SplitBytes message) override {
    return logs_.links_->send(host_of(to), std::move(message));
  }
  std::uint64_t departed_bytes(NodeId to) const override {
    return logs_.links_->departed_bytes(host_of(to));
  }
  bool is_connected(NodeId peer) const override {
    return logs_.links_->is_connected(host_of(peer));
  }
  std::size_t queued_bytes(NodeId to) const override {
    return logs_.links_->queued_bytes(host_of(to));
  }

  void submit(std::vector<Change> changes, std::vector<Action> then) override {
    std::vector<Submission> submitted;
    if (!changes.empty()) {
      std::size_t bytes = 0;
      for (const Change& change : changes) bytes += bytes_of(change);
      logs_.note_submitted(bytes);
      hosted_->open_bytes += bytes;
      submitted.push_back({hosted_, std::move(changes), bytes});
    }
    std::vector<Due> due;
    if (!then.empty()) due.push_back({hosted_, std::move(then)});
    logs_.committer_.submit(std::move(submitted), std::move(due));
  }
  std::size_t open_bytes() const override { return logs_.committer_.open_bytes(); }
  std::size_t own_open_bytes() const override { return hosted_->open_bytes; }
  bool waits_for_space() const override { return logs_.is_throttled_ && hosted_->user->compacts(); }
  Time writing_since() const override { return logs_.committer_.writing_since(); }

  Metrics metrics() const override { return {}; }  // `SharedLogs::metrics` lists what is shared.
  std::uint64_t garbage() const override { return 0; }
  const std::set<NodeId>& outdated() const override { return logs_.authenticator_.outdated(); }

 private:
  NodeId host_of(NodeId peer) const {
    auto at = hosted_->placeholders.find(peer);
    return at == hosted_->placeholders.end() ? peer : at->second;
  }

  SharedLogs& logs_;
  std::shared_ptr<HostedLog> hosted_;
};

SharedLogs::SharedLogs(runtime::Host& host, runtime::ListenerId listener, SharedLogsOptions options,
                       Write write)
    : host_(host),
      options_(std::move(options)),
      log_(host.logger().with_part("logs")),
      authenticator_(options_.identity, log_),
      run_(host.random_seed() | 1),
      committer_(
          host,
          [write = std::move(write)](const std::vector<Submission>& submissions) {
            return SharedLogs::write(write, submissions);
          },
          [](Due due) {
            for (Action& action : due.actions) {
              if (due.hosted->user == nullptr) return;
              due.hosted->user->perform(std::move(action));
            }
          },
          [this](const Error& why) {
            for (const auto& [log, hosted] : std::map(hosted_logs_)) {
              if (hosted->user != nullptr) hosted->user->on_disk_failed(why);
            }
          },
          {[](const Submission& one) { return one.bytes; }, options_.group_bytes_max}),
      alarm_(host.make_alarm([this] { on_wake(); })) {
  runtime::PeerLinksOptions links;
  links.self = options_.identity.member;
  links.addresses = options_.addresses;
  connected_at_ = host.now() + links.redial_max;
  links.on_lost = [this](NodeId peer) { lose(peer, "its session ended"); };
  links.on_slow_message = [this](NodeId peer) {
    note_heard(peer);
    notify_all(&PortUser::on_slow_message, peer);
  };
  links_ = std::make_unique<runtime::PeerLinks>(
      host, listener, runtime::Lane::logs, std::move(links),
      [this](runtime::SessionId session, const runtime::PeerIdentity& sender, Bytes bytes) {
        return on_message(session, sender, bytes);
      });
  alarm_->set(host.now() + options_.beat_interval);
}

SharedLogs::~SharedLogs() = default;

Result<void> SharedLogs::write(const Write& write, const std::vector<Submission>& submissions) {
  std::vector<LogChanges> changes;
  for (const Submission& one : submissions) {
    if (one.hosted && !one.hosted->is_closed) changes.push_back({one.hosted->log, &one.changes});
  }
  auto written = changes.empty() && submissions.front().hosted ? Result<void>{} : write(changes);
  for (const Submission& one : submissions) {
    if (one.hosted) one.hosted->open_bytes -= one.bytes;
  }
  return written;
}

std::unique_ptr<Ports> SharedLogs::open(LogId log, std::vector<Peer> members, HostedReplica& user) {
  CLUSTER_CHECK(log && !hosted_logs_.contains(log), "a log is opened once", log);
  auto hosted = std::make_shared<HostedLog>();
  hosted->log = log;
  hosted->user = &user;
  hosted_logs_.emplace(log, hosted);
  balancer_.add(log, user);
  if (auto asked = unknown_logs_.extract(log)) {
    for (NodeId peer : asked.mapped()) missed_[peer].insert(log);
  }
  set_members(*hosted, std::move(members));
  // Posted, because a port must not call its user inside a call.
  host_.post(lifeline_.guard([this, hosted] {
    for (const auto& [peer, host] : peers_) {
      if (host.is_reached && hosted->user != nullptr) hosted->user->on_reached(peer);
    }
    for (const auto& [peer, logs] : missed_) {
      if (logs.contains(hosted->log) && hosted->user != nullptr)
        hosted->user->ask_for_members(peer);
    }
  }));
  return std::make_unique<HostedLogPorts>(*this, std::move(hosted));
}

// Tells the other members, so that they need not wait for a timeout. To them it is as if this
// member's process had ended.
void SharedLogs::close(const std::shared_ptr<HostedLog>& hosted) {
  for (const auto& [member, endpoint] : hosted->members) {
    bool is_notified = member != options_.identity.member && !is_ending_;
    if (is_notified) send(member, hosted->log, NoSuchLog{});
  }
  hosted->user = nullptr;
  hosted->is_closed = !is_ending_;
  hosted_logs_.erase(hosted->log);
  balancer_.remove(hosted->log);
  dial_members();
}

void SharedLogs::set_members(HostedLog& hosted, std::vector<Peer> members) {
  const std::map<NodeId, Endpoint> before = std::exchange(hosted.members, {});
  hosted.placeholders.clear();
  for (Peer& peer : members) {
    if (peer.id < runtime::unknown_peers) {
      hosted.members[peer.id] = std::move(peer.endpoint);
      continue;
    }
    // Logs use different placeholder ids for one endpoint. Here each endpoint has one.
    NodeId next(runtime::unknown_peers.value() + placeholders_.size());
    NodeId name = placeholders_.try_emplace(peer.endpoint, next).first->second;
    hosted.placeholders[peer.id] = name;
    hosted.members[name] = std::move(peer.endpoint);
  }
  // If logs disagree about a host's endpoint, the latest one is right. But only an explicit change
  // ends a link that works: a newcomer's wrong endpoint must not cut off the other logs.
  for (const auto& [id, endpoint] : hosted.members) {
    if (id == options_.identity.member || endpoint.host.empty()) continue;
    PeerHost& peer = peers_[id];
    const bool is_changed = before.contains(id) && before.at(id) != endpoint;
    if (is_changed || !peer.is_reached || !links_->is_connected(id)) peer.endpoint = endpoint;
  }
  dial_members();
}

// Posted, so that many logs that change at the same time cause one update.
void SharedLogs::dial_members() {
  if (std::exchange(is_dialing_due_, true)) return;
  host_.post(lifeline_.guard([this] {
    is_dialing_due_ = false;
    std::set<NodeId> wanted;
    for (const auto& [log, hosted] : hosted_logs_) {
      for (const auto& [id, endpoint] : hosted->members) wanted.insert(id);
    }
    for (const auto& [id, peer] : peers_) {
      if (!wanted.contains(id)) balancer_.on_lost(id);
    }
    std::erase_if(peers_, [&](const auto& one) { return !wanted.contains(one.first); });
    std::vector<Peer> peers;
    for (const auto& [id, host] : peers_) peers.push_back({id, host.endpoint});
    links_->set_members(peers);
  }));
}

bool SharedLogs::on_message(runtime::SessionId session, const runtime::PeerIdentity& sender,
                            const Bytes& bytes) {
  auto envelope = authenticator_.admit(sender, bytes);
  if (!envelope) return false;
  if (!authenticator_.check_version(*envelope)) return true;
  links_->answer_on(session, envelope->from);
  if (const auto* beat = std::get_if<HostBeat>(&envelope->message)) {
    on_beat(envelope->from, *beat);
  } else {
    note_heard(envelope->from);
    on_envelope(session, *std::move(envelope));
  }
  return true;
}

void SharedLogs::on_envelope(runtime::SessionId session, Envelope envelope) {
  auto at = hosted_logs_.find(envelope.log);
  bool is_missing = std::holds_alternative<NoSuchLog>(envelope.message);
  if (at == hosted_logs_.end()) {
    if (is_missing) return;
    const bool is_news = !unknown_logs_.contains(envelope.log);
    if (is_news && unknown_logs_.size() < unknown_logs_told_max) {
      log_.info("was asked for a log that is not open here", "log", envelope.log, "by",
                envelope.from);
    }
    if (!is_news || unknown_logs_.size() < unknown_logs_max) {
      unknown_logs_[envelope.log].insert(envelope.from);
    }
    return send(envelope.from, envelope.log, NoSuchLog{});
  }
  std::shared_ptr<HostedLog> hosted = at->second;
  NodeId from = envelope.from;
  if (auto missed = missed_.find(from); missed != missed_.end()) missed->second.erase(hosted->log);
  if (is_missing) return on_no_such_log(*hosted, from);
  bool is_back = !hosted->lacking.empty() && hosted->lacking.erase(from) != 0;
  hosted->user->on_envelope(session, std::move(envelope));
  auto peer = peers_.find(from);
  bool is_reached = peer != peers_.end() && peer->second.is_reached;
  if (is_back && is_reached && hosted->user != nullptr) hosted->user->on_reached(from);
}

void SharedLogs::on_no_such_log(HostedLog& hosted, NodeId from) {
  if (!hosted.members.contains(from) || !hosted.lacking.insert(from).second) return;
  log_.warning("a member has not opened a log that it belongs to", "member", from, "log",
               hosted.log, "remedy", "open the log there, or remove the member from it");
  hosted.user->on_lost(from);
}

void SharedLogs::on_beat(NodeId from, const HostBeat& beat) {
  ask_back(from);
  auto at = peers_.find(from);
  // Its logs may have members here that were lost with a disk. The answer wakes those logs.
  if (at == peers_.end()) return static_cast<void>(callers_.insert(from));
  std::uint64_t before = std::exchange(at->second.run, beat.life);
  if (before != 0 && before != beat.life) {
    lose(from, "it was started again");
    for (const auto& [log, hosted] : hosted_logs_) hosted->lacking.erase(from);
  }
  note_heard(from);
  if (options_.balance_leaders) balancer_.on_beat(host_.now(), from, beat);
}

// A log that was told `NoSuchLog` may rest for good, and would never meet one that is founded here
// under its id.
void SharedLogs::ask_back(NodeId peer) {
  auto missed = missed_.find(peer);
  if (missed == missed_.end()) return;
  for (LogId log : std::set(missed->second)) {
    auto at = hosted_logs_.find(log);
    const bool is_open = at != hosted_logs_.end();
    if (!is_open) unknown_logs_[log].insert(peer);
    if (!is_open || !at->second->user->ask_for_members(peer)) missed->second.erase(log);
  }
  if (missed->second.empty()) missed_.erase(missed);
}

void SharedLogs::note_heard(NodeId from) {
  auto at = peers_.find(from);
  if (at == peers_.end()) return;
  at->second.heard_at = host_.now();
  if (std::exchange(at->second.is_reached, true)) return;
  log_.debug("hears a host", "member", from);
  notify_all(&PortUser::on_reached, from);
}

void SharedLogs::lose(NodeId peer, std::string_view why) {
  auto at = peers_.find(peer);
  bool was_reached = at != peers_.end() && std::exchange(at->second.is_reached, false);
  if (was_reached) log_.info("does not hear a host", "member", peer, "why", why);
  balancer_.on_lost(peer);
  notify_all(&PortUser::on_lost, peer);
}

void SharedLogs::notify_all(void (PortUser::*notice)(NodeId), NodeId peer) {
  std::vector<std::shared_ptr<HostedLog>> receivers;
  for (const auto& [log, hosted] : hosted_logs_) receivers.push_back(hosted);
  for (const auto& hosted : receivers) {
    bool is_away = notice != &PortUser::on_lost && hosted->lacking.contains(peer);
    if (hosted->user != nullptr && !is_away) (hosted->user->*notice)(peer);
  }
}

void SharedLogs::on_wake() {
  Time now = host_.now();
  relieve_store();
  if (options_.balance_leaders) balancer_.on_time(now);
  std::vector<NodeId> silent;
  for (const auto& [id, peer] : peers_) {
    HostBeat beat = options_.balance_leaders ? balancer_.take_beat(id) : HostBeat{};
    beat.life = run_;
    send(id, LogId{}, std::move(beat));
    if (peer.is_reached && peer.heard_at + options_.silence_max <= now) silent.push_back(id);
  }
  for (NodeId id : std::exchange(callers_, {})) send(id, LogId{}, HostBeat{.life = run_});
  for (NodeId id : silent) lose(id, "it is silent");
  alarm_->set(now + options_.beat_interval);
}

// A fast disk can fill a small store between two beats.
void SharedLogs::note_submitted(std::size_t bytes) {
  unchecked_bytes_ += bytes;
  if (unchecked_bytes_ < space_check_bytes || !options_.space_needs) return;
  unchecked_bytes_ = 0;
  host_.post(lifeline_.guard([this] { relieve_store(); }));
}

void SharedLogs::relieve_store() {
  if (!options_.space_needs) return;
  const SpaceNeeds needs = options_.space_needs();
  bool is_freeing = needs.wants_commit;
  for (LogId log : needs.holders) {
    auto at = hosted_logs_.find(log);
    if (at != hosted_logs_.end() && at->second->user->release_space(needs.is_nearly_full))
      is_freeing = true;
  }
  if (needs.wants_commit && committer_.is_idle()) committer_.submit({Submission{}}, {});
  // The last truncation frees nothing until it is durable.
  const bool throttles =
      needs.is_nearly_full && (is_freeing || (is_throttled_ && !committer_.is_idle()));
  if (std::exchange(is_throttled_, throttles) == throttles) return;
  if (throttles) return log_.warning("the store is nearly full; writes wait for snapshots");
  for (const auto& [log, hosted] : std::map(hosted_logs_)) {
    if (hosted->user != nullptr) hosted->user->on_space_freed();
  }
}

void SharedLogs::send(NodeId to, LogId log, Message message) {
  links_->send(to, encode_split(Envelope{.cluster = options_.identity.cluster,
                                         .from = options_.identity.member,
                                         .incarnation = options_.identity.incarnation,
                                         .message = std::move(message),
                                         .log = log}));
}

Duration SharedLogs::connect_delay() const {
  return std::max(connected_at_ - host_.now(), Duration::zero());
}

Metrics SharedLogs::metrics() const {
  Metrics metrics = links_->metrics();
  list_commits(committer_, metrics);
  metrics.push_back(gauge("cluster_log_host_logs", "Logs that are open.", hosted_logs_.size()));
  metrics.push_back(counter("cluster_log_garbage_total", "Messages that made no sense.",
                            authenticator_.refused()));
  return metrics;
}

}  // namespace cluster::replog
