#include "sim/proposals/proposal_clients.hpp"

#include <algorithm>
#include <stop_token>

namespace cluster::sim {

using std::chrono::milliseconds;

ProposalClients::ProposalClients(LogCluster& cluster, ProposalHosts& hosts,
                                 const ProposalPlan& plan)
    : cluster_(cluster), hosts_(hosts), plan_(plan) {
  LogClientOptions options{.cluster = ClusterUid(7)};
  for (LogMember& member : cluster_.members()) {
    callers_.emplace_back().member = &member;
    options.members.push_back(member.peer.endpoint);
  }
  for (const ProcessId id : {ProcessId(101), ProcessId(102)}) {
    Caller& caller = callers_.emplace_back();
    caller.process = &cluster_.add_process({.id = id});
    caller.known = {options};
    caller.client = std::make_unique<replog::ClientProposals>(*caller.process, caller.known);
    caller.queries = std::make_unique<replog::ClientQueries>(*caller.process, caller.known);
  }
  for (Caller& caller : callers_) act(caller);
}

void ProposalClients::act(Caller& caller) {
  if (is_stopped_) return;
  Random& random = cluster_.random();
  if (is_up(caller) && caller.open < 8) propose(caller, 1 + random.below(3), random.chance(3, 4));
  if (is_up(caller) && caller.open < 8) {
    if (plan_.has_keys && random.chance(1, 4)) propose_once(caller);
    if (random.chance(1, 4)) query(caller);
  }
  // A long pause makes the proposer close its session.
  const Duration pause_max = random.chance(1, 100) ? milliseconds(8000) : plan_.think_max;
  cluster_.world().after(between(random, milliseconds(1), pause_max),
                         [this, &caller] { act(caller); });
}

// Also forgets the calls of a process that has died.
bool ProposalClients::is_up(Caller& caller) {
  if (caller.member == nullptr) return true;
  if (std::exchange(caller.process, caller.member->host) != caller.member->host) caller.open = 0;
  return !caller.member->is_down;
}

void ProposalClients::propose(Caller& caller, std::size_t count, bool is_patient) {
  std::vector<replog::ProposeCall> calls;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string command = "command " + std::to_string(++commands_);
    CallOptions options{.timeout = Duration::max()};
    const Duration patience = between(cluster_.random(), Duration(1), milliseconds(300));
    if (!is_patient && cluster_.random().chance(1, 2)) {
      options.timeout = patience;
    } else if (!is_patient) {
      std::stop_source source;
      options.cancel = source.get_token();
      cluster_.world().after(patience, [source]() mutable { source.request_stop(); });
    }
    Promise<Bytes> promise(caller.process->delivery());
    promise.op().then([this, &caller, process = caller.process, command,
                       is_patient](const Result<Bytes>& result) {
      if (process->is_alive()) on_result(caller, command, is_patient, result);
    });
    calls.push_back(
        {.command = Bytes(ByteView(command)), .promise = std::move(promise), .options = options});
  }
  submit(caller, std::move(calls));
}

// Any caller repeats any key, whatever has become of the first call.
void ProposalClients::propose_once(Caller& caller) {
  Random& random = cluster_.random();
  if (keyed_.empty() || random.chance(1, 2)) {
    keyed_.push_back({"command " + std::to_string(++commands_), caller.process});
  }
  const KeyedCommand keyed =
      random.chance(2, 3) ? keyed_.back() : keyed_[random.below(keyed_.size())];
  const bool is_reuse = hosts_.history().has(keyed.command) && random.chance(1, 5);
  const Bytes command(keyed.command + (is_reuse ? " changed" : ""));
  Promise<Bytes> promise(caller.process->delivery());
  promise.op().then(
      [this, &caller, process = caller.process, keyed, is_reuse](const Result<Bytes>& result) {
        if (!process->is_alive()) return;
        caller.open -= 1;
        on_keyed_result(keyed, is_reuse, result);
      });
  std::vector<replog::ProposeCall> calls;
  calls.push_back({.command = command,
                   .promise = std::move(promise),
                   .options = {.timeout = between(random, Duration(1), milliseconds(3000))},
                   .key = replog::make_command_key(keyed.command, command.view()).value()});
  submit(caller, std::move(calls));
}

void ProposalClients::on_keyed_result(const KeyedCommand& keyed, bool is_reuse,
                                      const Result<Bytes>& result) {
  const Errc code = result ? Errc::ok : result.error().code;
  if (code != Errc::ok && code != Errc::result_lost && code != Errc::already_exists) return;
  if (is_reuse != (code == Errc::already_exists) ||
      (code == Errc::result_lost && !plan_.has_small_table)) {
    return hosts_.history().violated("the key of " + keyed.command +
                                     " yielded: " + std::string(to_string(code)));
  }
  if (is_reuse) return cluster_.coverage().count("a key was reused");
  observe(keyed.command, result);
  if (!keyed.first_proposer->is_alive())
    cluster_.coverage().count("a key was repeated after a crash");
}

// The state is a counter, so an answer is linearizable unless it is below an earlier observation.
void ProposalClients::query(Caller& caller) {
  const Bytes request(" for query " + std::to_string(++commands_));
  Promise<Bytes> promise(caller.process->delivery());
  promise.op().then([this, &caller, process = caller.process, request,
                     least = observed_](const Result<Bytes>& answer) {
    if (!process->is_alive()) return;
    caller.open -= 1;
    if (!answer) {
      if (caller.client) hosts_.history().violated("a query failed: " + answer.error().message());
      return;
    }
    const std::size_t count = std::stoul(std::string(answer->view()));
    if (count < least || !answer->view().ends_with(request.view())) {
      hosts_.history().violated("a stale or wrong answer came" + std::string(request.view()));
    }
    observed_ = std::max(observed_, count);
    cluster_.coverage().count("a query was answered");
  });
  caller.open += 1;
  caller.process->post([&caller, request, promise = std::move(promise)]() mutable {
    const CallOptions patient{.timeout = Duration::max()};
    if (!caller.client) return caller.member->driver->query(request, std::move(promise), patient);
    std::vector<replog::StateQueryCall> calls;
    calls.push_back({request, std::move(promise), patient});
    caller.queries->query(std::move(calls));
  });
}

void ProposalClients::observe(const std::string& command, const Result<Bytes>& result) {
  CommandHistory& history = hosts_.history();
  history.on_result(command, result);
  if (result && history.has(command)) observed_ = std::max(observed_, history.count_after(command));
}

void ProposalClients::submit(Caller& caller, std::vector<replog::ProposeCall> calls) {
  caller.open += calls.size();
  caller.process->post([&caller, calls = std::move(calls)]() mutable {
    if (caller.client) return caller.client->propose(std::move(calls));
    caller.member->driver->proposals().propose(std::move(calls));
  });
}

void ProposalClients::on_result(Caller& caller, const std::string& command, bool is_patient,
                                const Result<Bytes>& result) {
  caller.open -= 1;
  observe(command, result);
  if (result) {
    caller.has_result = is_stopped_;
    return cluster_.coverage().count(caller.client ? "a client got a result"
                                                   : "a member got a result");
  }
  const Error& error = result.error();
  const bool has_expired = is_patient && error.code == Errc::timed_out;
  const bool is_refused = caller.member != nullptr && caller.member->driver->proposals().refusal();
  const bool is_excused = has_expired || error.code == Errc::result_lost
                              ? plan_.has_small_table
                              : !is_patient || is_refused;
  if (!is_excused) hosts_.history().violated(command + " failed: " + error.message());
  if (has_expired) return cluster_.coverage().count("a session expired with unknown outcomes");
  cluster_.coverage().count("a proposal failed: " + std::string(to_string(error.code)) +
                            (error.outcome == Outcome::maybe ? "" : ", not applied"));
}

ProposalClients::Caller* ProposalClients::unfinished_caller() {
  for (Caller& caller : callers_) {
    if (!is_up(caller) || (caller.member != nullptr && !has_state(*caller.member))) continue;
    if (caller.open != 0 || !caller.has_result) return &caller;
  }
  return nullptr;
}

const LogMember* ProposalClients::lagging_member() {
  for (const LogMember& member : cluster_.members()) {
    if (has_state(member) && hosts_.applied_by(member) != hosts_.history().size()) return &member;
  }
  return nullptr;
}

Position ProposalClients::unapplied_append() {
  for (Position at(1); at < cluster_.checker().chosen_end(); at = at.next()) {
    const replog::Value& value = *cluster_.checker().chosen(at);
    if (value.kind != replog::Kind::data) continue;
    if (!hosts_.history().has(std::string(value.data.view()))) return at;
  }
  return {};
}

bool ProposalClients::has_state(const LogMember& member) {
  return cluster_.is_member(member) &&
         !cluster_.checker().configuration().is_witness(member.peer.id);
}

bool ProposalClients::is_settled() {
  Caller* caller = unfinished_caller();
  if (caller == nullptr) return lagging_member() == nullptr && !unapplied_append();
  if (caller->open == 0 && cluster_.world().now() >= next_attempt_at_) {
    next_attempt_at_ = cluster_.world().now() + milliseconds(10);
    propose(*caller, 1, true);
  }
  return false;
}

std::string ProposalClients::check() {
  const CommandHistory& history = hosts_.history();
  if (!history.violation().empty()) return history.violation();
  if (const Caller* caller = unfinished_caller()) {
    return (caller->client ? "a client" : name_of(*caller->member)) +
           " gets no result although the faults ended long ago";
  }
  if (const LogMember* member = lagging_member()) return name_of(*member) + " lacks commands";
  if (const Position at = unapplied_append())
    return "the append at " + to_field(at) + " was not applied";
  std::set<ByteView> seen;
  for (Position at(1); at < cluster_.checker().chosen_end(); at = at.next()) {
    const replog::Value& value = *cluster_.checker().chosen(at);
    if (value.kind != replog::Kind::proposal) continue;
    const replog::SessionEntry entry = replog::decode_session_entry(value.data.view()).value();
    if (entry.verb == replog::SessionVerb::skip) cluster_.coverage().count("a command was skipped");
    if (entry.verb == replog::SessionVerb::close) cluster_.coverage().count("a session was closed");
    if (entry.verb == replog::SessionVerb::command && !entry.key &&
        !seen.insert(entry.command).second) {
      cluster_.coverage().count("a command is in the log twice");
    }
  }
  return "";
}

}  // namespace cluster::sim
