#include "replog/client_service.hpp"

#include <algorithm>

#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {
namespace {

using runtime::SessionId;

// Limit of one response to a read, whatever the client asked for. A single larger entry is sent all
// the same.
constexpr std::uint64_t client_read_bytes_max = 16u << 20;
constexpr std::size_t client_outcome_bytes = 1u << 20;  // A message is sent once it has this much.

bool has_sound_commands(const SessionEntry& entry, const Bytes& data, std::size_t size_max) {
  if (entry.verb != SessionVerb::run) return entry.command.size() <= size_max;
  const auto run = ValueGroup::of_run({Kind::proposal, data});
  const auto fits = [&](const ValueView& value) { return value.data.size() <= size_max; };
  return run && std::ranges::all_of(run->views(), fits);
}

}  // namespace

ClientService::ClientService(runtime::Host& host, runtime::ListenerId listener,
                             const SharedPlace& place, Driver& driver)
    : host_(host),
      log_(place.log),
      driver_(driver),
      own_router_(place.clients != nullptr ? nullptr
                                           : std::make_unique<ClientRouter>(host, listener)),
      router_(own_router_ ? *own_router_ : *place.clients) {
  router_.add(log_, *this);
  driver_.proposals().observe(this);
  // When the leader changes, tell connected clients, so that they move to the new one.
  driver_.watch_leadership([&host = host_, tell = lifeline_.guard([this] {
    for (const auto& [session, proposer] : sessions_) welcome(session);
  })](const Leadership&) { host.post(tell); });
}

ClientService::~ClientService() {
  driver_.proposals().observe(nullptr);
  router_.remove(log_);
}

void ClientService::on_message(SessionId session, ClientMessage message) {
  if (is_removed_member(session)) {
    return router_.refuse(session,
                          Error{Errc::permission, "this is the certificate of a removed member"});
  }
  const std::uint64_t tag = message.tag;
  const CallOptions options{.timeout = std::chrono::milliseconds(message.timeout_ms)};
  if (const auto* hello = std::get_if<ClientHello>(&message.body)) {
    if (hello->cluster != driver_.identity().cluster) {
      return router_.refuse(session,
                            Error{Errc::wrong_cluster, "this is a member of another cluster"});
    }
    sessions_.try_emplace(session);
    welcome(session);
  } else if (auto* proposed = std::get_if<ClientPropose>(&message.body)) {
    propose(session, tag, std::move(proposed->entries));
  } else if (auto* query = std::get_if<ClientQuery>(&message.body)) {
    driver_.answer_query(std::move(query->request), respond<QueryAnswer>(session, tag), options);
  } else if (auto* call = std::get_if<ClientAppend>(&message.body)) {
    append({.data = std::move(call->data),
            .promise = respond<Position>(session, tag),
            .options = options});
  } else if (const auto* read = std::get_if<ClientRead>(&message.body)) {
    driver_.read_after_repair(read->from, read->to,
                              std::min(read->bytes_max, client_read_bytes_max),
                              respond<std::vector<Entry>>(session, tag), options);
  } else if (std::holds_alternative<ClientCatchUp>(message.body)) {
    driver_.catch_up(respond<LogRange>(session, tag), options);
  } else {
    router_.refuse(session, Error{Errc::protocol, "only members send such messages"});
  }
}

void ClientService::on_close(SessionId session) {
  subscribe(session, std::nullopt);
  sessions_.erase(session);
}

bool ClientService::is_removed_member(SessionId session) const {
  if (log_) return false;  // A host is a client of the logs that it has no replica of.
  const std::vector<NodeId>& members = host_.transport().peer(session).members;
  const Configuration& configuration = driver_.core().configuration();
  const auto is_removed = [&](NodeId id) {
    return id < configuration.ids_end() && configuration.find(id) == nullptr;
  };
  return !members.empty() && std::ranges::all_of(members, is_removed);
}

void ClientService::propose(SessionId session, std::uint64_t round, std::vector<Bytes> entries) {
  Proposals& proposals = driver_.proposals();
  if (auto refused = proposals.refusal()) return router_.disconnect(session, *refused);
  if (entries.empty()) return;
  for (const Bytes& data : entries) {
    // An entry that cannot be decoded or decompressed would stop every replica.
    const auto entry = decode_session_entry(data.view());
    if (!entry || entry->verb == SessionVerb::packed_command || entry->time_ms != 0 ||
        !has_sound_commands(*entry, data, proposals.command_bytes_max())) {
      return router_.refuse(session, {Errc::protocol, "a proposal is malformed or too large"});
    }
    subscribe(session, entry->session);
  }
  proposals.append(std::move(entries), lifeline_.guard([this, session, round](const Error& why) {
    send(session, round, why);
  }));
}

void ClientService::subscribe(SessionId session, std::optional<std::uint64_t> proposer) {
  std::optional<std::uint64_t>& current = sessions_[session];
  if (current == proposer) return;
  if (current) subscribers_.erase({*current, session});
  if (proposer) subscribers_.emplace(*proposer, session);
  current = proposer;
}

void ClientService::on_outcomes(std::span<const ProposalOutcome> outcomes) {
  if (subscribers_.empty()) return;
  struct Report {
    std::vector<ProposalOutcome> outcomes;
    std::size_t bytes = 0;
  };
  std::map<SessionId, Report> reports;
  for (const ProposalOutcome& outcome : outcomes) {
    for (auto at = subscribers_.lower_bound({outcome.session, SessionId{}});
         at != subscribers_.end() && at->first == outcome.session; ++at) {
      Report& report = reports[at->second];
      if (report.bytes >= client_outcome_bytes)
        send(at->second, 0, std::exchange(report, {}).outcomes);
      const ProposalOutcome lost{ProposalStatus::result_lost, outcome.session, outcome.number};
      report.outcomes.push_back(outcome.result.size() <= entry_size_limit ? outcome : lost);
      report.bytes += sizeof(outcome) + outcome.result.size();
    }
  }
  for (auto& [session, report] : reports) send(session, 0, std::move(report.outcomes));
}

void ClientService::on_gap(const Error& why) {
  while (!subscribers_.empty()) router_.disconnect(subscribers_.begin()->second, why);
}

void ClientService::on_members_changed() {
  for (const auto& [session, proposer] : sessions_) welcome(session);
}

template <class T>
Promise<T> ClientService::respond(SessionId session, std::uint64_t tag) {
  Promise<T> promise;
  promise.op().then(lifeline_.guard([this, session, tag](Result<T> result) {
    send(session, tag,
         result ? ClientBody(*std::move(result)) : ClientBody(std::move(result).error()));
  }));
  return promise;
}

void ClientService::append(AppendCall call) {
  appends_.push_back(std::move(call));
  if (appends_.size() > 1) return;
  host_.post(lifeline_.guard([this] { driver_.append(std::exchange(appends_, {})); }));
}

void ClientService::welcome(SessionId session) {
  const Leadership& leadership = driver_.status().leadership;
  ClientWelcome welcome{
      .leader = {}, .leads = leadership.is_self && !driver_.core().is_removed(), .log = log_};
  welcome.generation =
      1 + std::max(driver_.core().acceptor().promised(), ballot_of(leadership.term)).round /
              rounds_skipped;
  for (const Member& member : driver_.core().configuration().all()) {
    if (member.role != MemberRole::witness && member.incarnation != 0)
      welcome.members.push_back(to_string(member.endpoint));
  }
  // A leader takes proposals even while it lags, or an overloaded log would take none at all.
  if (!driver_.proposals().refusal() && (welcome.leads || driver_.status().health->is_ready)) {
    welcome.command_bytes_max = driver_.proposals().command_bytes_max();
  }
  const Member* leader = driver_.core().configuration().find(leadership.leader);
  if (!welcome.leads && leader != nullptr) welcome.leader = leader->endpoint;
  send(session, 0, std::move(welcome));
}

void ClientService::send(SessionId session, std::uint64_t tag, ClientBody body) {
  if (!sessions_.contains(session)) return;
  host_.transport().send(session, encode(ClientMessage{tag, std::move(body)}));
}

}  // namespace cluster::replog
