#include "api/pki/holder/channel.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::pki {
namespace {

constexpr Duration dial_stagger = std::chrono::milliseconds(250);
constexpr Duration retry_pause = std::chrono::milliseconds(250);
constexpr std::size_t events_max = 256;
constexpr std::size_t shown_roots_max = 256;

Error error_in(const Response& response) {
  const bool is_known = response.code <= static_cast<std::uint16_t>(errc_last);
  return {is_known ? static_cast<Errc>(response.code) : Errc::failed,
          for_terminal(response.problem)};
}

// Keeps the problem that says most: any answer says more than a failed connection.
void note_problem(std::optional<Error>& kept, const Error& next) {
  if (!kept || next.code == Errc::no_leader ||
      (kept->code == Errc::unreachable && next.code != Errc::unreachable)) {
    kept = next;
  } else if (kept->context.find(next.context) == std::string::npos) {
    kept->context += "; " + next.context;
  }
}

}  // namespace

void SharedCertificates::set(Certificates next) {
  const std::lock_guard lock(mutex_);
  if (!current_ || *current_ != next)
    current_ = std::make_shared<const Certificates>(std::move(next));
}

Result<std::shared_ptr<const Certificates>> SharedCertificates::certificates() {
  const std::lock_guard lock(mutex_);
  return current_;
}

Channel::~Channel() { close(session_); }

void Channel::disconnect() { close(std::exchange(session_, {})); }

Result<Response> Channel::ask(const Exchange& exchange, const std::stop_token& stop) {
  if (session_ && !exchange.verify(greeting_)) disconnect();
  std::vector<Endpoint> untried = exchange.masters;
  std::set<Endpoint> leaders;
  std::optional<Error> problem;
  Outcome outcome = Outcome::not_applied;
  while (!stop.stop_requested() && host_.now() < exchange.deadline) {
    if (!session_ && untried.empty()) {
      if (!exchange.waits_for_leader || !problem || problem->code != Errc::no_leader) break;
      const Time until = std::min(exchange.deadline, host_.now() + retry_pause);
      while (next_event(until, stop)) {
      }
      untried = exchange.masters;
      leaders.clear();
      continue;
    }
    if (auto connected = connect(exchange, untried, stop); !connected) {
      note_problem(problem, connected.error());
      continue;
    }
    Request request = exchange.request(greeting_);
    if (!leaders.empty()) request.wants_forwarding = true;
    auto response = send(request, exchange.deadline, stop);
    if (response && response->code == 0) return response;
    disconnect();
    Error error = response ? error_in(*response) : Error{Errc::no_leader, response.error().context};
    error.outcome = outcome;
    if (error.code != Errc::no_leader) return error;
    note_problem(problem, error);
    const auto leader = parse_endpoint(response ? response->leader : "");
    if (!leader) outcome = Outcome::maybe;
    // If the leader is out of reach, this master is asked again, and forwards the request.
    if (leader && leaders.insert(*leader).second)
      untried.insert(untried.begin(), {*leader, greeting_.endpoint});
  }
  Error error = problem.value_or(Error{Errc::unreachable, "no master has been reached"});
  if (error.code == Errc::unreachable)
    error.context += "; check that a master runs there, and that no firewall blocks its port";
  error.outcome = outcome;
  return error;
}

// Dials the masters in their order, without waiting long for any of them.
Result<void> Channel::connect(const Exchange& exchange, std::vector<Endpoint>& untried,
                              const std::stop_token& stop) {
  std::map<SessionId, Endpoint> dialing;
  std::optional<Error> problem;
  while (!session_ && !(untried.empty() && dialing.empty()) && !stop.stop_requested() &&
         host_.now() < exchange.deadline) {
    if (!untried.empty()) {
      const Endpoint next = untried.front();
      std::erase(untried, next);
      runtime::run_on_node(host_, [&] {
        dialing[host_.transport().dial(next, runtime::Lane::enrollment, *this)] = next;
      });
    }
    auto event = next_event(std::min(exchange.deadline, host_.now() + dial_stagger), stop);
    if (!event || !dialing.contains(event->session)) continue;
    const Endpoint peer = dialing.extract(event->session).mapped();
    if (event->response) greeting_ = {peer, event->certificate, *event->response};
    const Result<void> verified =
        event->response ? exchange.verify(greeting_) : event->response.error();
    if (verified) {
      session_ = event->session;
    } else {
      close(event->session);
      note_problem(problem, verified.error());
    }
  }
  for (const auto& [session, peer] : dialing) {
    close(session);
    untried.push_back(peer);
    note_problem(problem, {Errc::unreachable, to_string(peer) + " does not answer"});
  }
  if (session_) return {};
  return problem.value_or(Error{Errc::unreachable, "no master has been reached"});
}

Result<Response> Channel::send(const Request& request, Time deadline, const std::stop_token& stop) {
  runtime::run_on_node(host_,
                       [&] { host_.transport().send(session_, Bytes(encode_record(request))); });
  while (auto event = next_event(deadline, stop)) {
    if (event->session == session_) return std::move(event->response);
  }
  return Error{Errc::timed_out, "master " + to_string(greeting_.endpoint) + " does not answer"};
}

std::optional<Channel::Event> Channel::next_event(Time deadline, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, stop, deadline - host_.now(), [this] { return !events_.empty(); }))
    return std::nullopt;
  Event event = std::move(events_.front());
  events_.pop_front();
  return event;
}

void Channel::close(SessionId session) {
  runtime::run_on_node(host_, [&] { host_.transport().close(session); });
}

void Channel::on_open(SessionId session, const Endpoint&) {
  host_.transport().send(session, Bytes(encode_record(Request())));
}

void Channel::on_message(SessionId session, Bytes bytes) {
  auto response = decode_record<Response>(bytes.view());
  if (!response || response->roots.size() > shown_roots_max)
    return push({session, Error{Errc::protocol, "the response is malformed"}});
  push({session, std::move(response), host_.transport().peer(session).unverified});
}

void Channel::on_close(SessionId session, const Error& why) {
  if (why.code == Errc::unsupported || why.code == Errc::permission) {
    return push({session, Error{Errc::unreachable,
                                why.context + ", so it is an agent, a copy that is no member, or a "
                                              "master of an earlier version"}});
  }
  // A master that has too many newcomers closes the session.
  push({session,
        Error{why.code == Errc::closed ? Errc::no_leader : Errc::unreachable, why.context}});
}

void Channel::push(Event event) {
  const std::lock_guard lock(mutex_);
  if (events_.size() < events_max) events_.push_back(std::move(event));
  changed_.notify_all();
}

}  // namespace cluster::pki
