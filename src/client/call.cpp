#include "client/call.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "api/admin/request_policy.hpp"
#include "api/model/project.hpp"
#include "api/model/task_token.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/search_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/connection.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/transport.hpp"

namespace cluster::calls {
namespace {

constexpr Duration format_poll_interval = std::chrono::milliseconds(200);
constexpr Duration token_poll_interval = std::chrono::milliseconds(100);
// Longer times could overflow the clock.
constexpr Duration call_time_max = std::chrono::hours(24 * 3650);

// A healthy leader may need seconds for a page of a long list.
Duration waiting_notice_delay(const wire::AdminBody& request) {
  const auto* jobs = request.get_if<wire::SearchJobs>();
  const bool may_be_long =
      request.is<wire::SearchTasks>() || (jobs != nullptr && !jobs->first.empty());
  return std::chrono::seconds(may_be_long ? 5 : 1);
}

// One status tells the connection both the masters' release and the format of their state.
Result<void> note_status(Connection& connection, const wire::MasterStatus& status,
                         const std::optional<Endpoint>& socket) {
  if (connection.must_check_release()) {
    if (auto supported = check_master_release(status, socket); !supported) return supported;
  }
  if (status.format > connection.format()) connection.format() = status.format;
  connection.must_check_release() = false;
  return {};
}

struct ForwardStop {
  std::stop_source* to;
  void operator()() const { to->request_stop(); }
};

template <class F>
void on_node_thread(runtime::Host& host, F work) {
  if (host.on_node_thread()) return work();
  host.post(std::move(work));
}

}  // namespace

struct Call::State {
  State(std::shared_ptr<Connection> its_connection, std::stop_token first, std::stop_token second)
      : connection(std::move(its_connection)),
        on_first(std::move(first), ForwardStop{&stop}),
        on_second(std::move(second), ForwardStop{&stop}) {}

  std::shared_ptr<Connection> connection;
  std::shared_ptr<State> parent;  // Keeps the stop callbacks of the parent call registered.
  std::string token;
  std::string project;
  Time deadline = time_never;
  std::stop_source stop;
  std::stop_callback<ForwardStop> on_first;
  std::stop_callback<ForwardStop> on_second;
};

// An operation that fails as soon as its call ends. It owns itself until `finish`, and is used on
// the node thread.
struct Call::Pending {
  static std::shared_ptr<Pending> start(const Call& call, Promise<wire::AdminBody> promise,
                                        Outcome outcome) {
    auto pending = std::make_shared<Pending>();
    pending->self = pending;
    pending->promise = std::move(promise);
    const auto abort = [call, outcome, weak = std::weak_ptr(pending)] {
      call.host().post([call, outcome, weak] {
        const auto open = weak.lock();
        Error why = call.ended().value_or(Error{.code = Errc::timed_out, .context = {}});
        why.outcome = outcome;
        if (open) open->finish(std::move(why));
      });
    };
    pending->on_stop.emplace(call.state_->stop.get_token(), abort);
    if (call.state_->deadline != time_never) pending->at(call, call.state_->deadline, abort);
    return pending;
  }

  void at(const Call& call, Time time, std::function<void()> wake) {
    alarms.emplace_back(call.host().make_alarm(std::move(wake)))->set(time);
  }

  void finish(Result<wire::AdminBody> result) {
    const auto kept = std::exchange(self, nullptr);
    if (!kept) return;
    on_stop.reset();
    alarms.clear();
    finished.request_stop();
    promise.complete(std::move(result));
  }

  std::shared_ptr<Pending> self;
  Promise<wire::AdminBody> promise = Promise<wire::AdminBody>::none();
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
  std::vector<std::unique_ptr<runtime::Alarm>> alarms;
  std::stop_source finished;
};

Call::Call(std::shared_ptr<Connection> connection, const CallOptions& options, std::string token,
           std::string project) {
  std::stop_token closing = connection->closing();
  state_ = std::make_shared<State>(std::move(connection), std::move(closing), options.cancel);
  state_->token = std::move(token);
  state_->project = std::move(project);
  if (options.timeout != Duration{} && options.timeout < call_time_max) {
    state_->deadline = host().now() + options.timeout;
  }
}

Call Call::detached() const { return {state_->connection, {}, state_->token, state_->project}; }

Call Call::until(std::stop_token stop) const {
  Call child = *this;
  child.state_ =
      std::make_shared<State>(state_->connection, state_->stop.get_token(), std::move(stop));
  child.state_->parent = state_;
  child.state_->token = state_->token;
  child.state_->project = state_->project;
  child.state_->deadline = state_->deadline;
  return child;
}

Call Call::with_project(std::string project) const {
  Call child = until({});
  child.state_->project = std::move(project);
  return child;
}

const std::string& Call::project() const { return state_->project; }

bool Call::shows(std::string_view name) const {
  return project().empty() || is_in_project(project(), name);
}

std::optional<Error> Call::ended() const {
  if (state_->connection->closing().stop_requested())
    return Error{Errc::closed, "the client was closed"};
  if (state_->stop.stop_requested()) return Error{Errc::cancelled, "the call was cancelled"};
  if (state_->deadline != time_never && host().now() >= state_->deadline) {
    return Error{Errc::timed_out, "the call did not finish within its timeout"};
  }
  return std::nullopt;
}

Duration Call::timeout() const {
  return std::min(state_->connection->options().timeout, call_time_max);
}
const std::string& Call::token() const { return state_->token; }
const std::string& Call::token_file() const { return state_->connection->options().token_file; }
bool Call::is_literal() const { return state_->connection->is_literal(); }
std::shared_ptr<void>& Call::exec_sessions() const { return state_->connection->exec_sessions(); }
runtime::Host& Call::host() const { return state_->connection->host(); }

std::vector<Endpoint> Call::masters() const {
  std::vector<Endpoint> masters;
  runtime::run_on_node(host(), [&] {
    if (const Backend* backend = state_->connection->backend()) masters = backend->masters();
  });
  return masters;
}

std::optional<Endpoint> Call::socket() const {
  std::optional<Endpoint> socket;
  runtime::run_on_node(host(), [&] {
    if (const Backend* backend = state_->connection->backend()) socket = backend->socket();
  });
  return socket;
}

Result<void> Call::check_privacy(const std::string& what) const {
  bool uses_tls = false;
  runtime::run_on_node(host(), [&] { uses_tls = host().transport().uses_tls(); });
  if (uses_tls) return {};
  for (const Endpoint& master : state_->connection->options().masters) {
    if (is_loopback(master)) continue;
    return Error{Errc::invalid_argument,
                 fmt::format("{} would go to {} in plain text; use masters with TLS, or run this "
                             "on a master's machine with --socket DIR",
                             what, to_string(master))};
  }
  return {};
}

Op<void> Call::sleep(Duration duration) const {
  if (auto why = ended()) return Op<void>::ready(*std::move(why));
  Promise<void> done;
  Op<void> op = done.op();
  Promise<wire::AdminBody> promise;
  promise.op().then([done = std::move(done)](const Result<wire::AdminBody>& result) mutable {
    done.complete(result ? Result<void>() : result.error());
  });
  on_node_thread(host(), [call = *this, duration, promise = std::move(promise)]() mutable {
    const auto pending = Pending::start(call, std::move(promise), Outcome::not_applied);
    // An alarm must not be destroyed inside its own callback.
    pending->at(call, call.host().now() + std::min(duration, call_time_max), [call, pending] {
      call.host().post([pending] { pending->finish(wire::AdminBody(wire::Done{})); });
    });
  });
  return op;
}

Op<void> Call::blocking(std::function<Result<void>()> work) const {
  Promise<void> promise;
  Op<void> op = promise.op();
  on_node_thread(host(),
                 [call = *this, work = std::move(work), promise = std::move(promise)]() mutable {
                   if (auto why = call.ended()) return promise.complete(*std::move(why));
                   call.state_->connection->run_on_thread(std::move(work), std::move(promise));
                 });
  return op;
}

Op<wire::AdminBody> Call::ask_leader(wire::AdminBody request, Duration timeout) const {
  return send_when_supported(*this, {.body = std::move(request), .timeout = timeout});
}

Op<void> Call::check_release(Call call, Duration timeout) {
  admin::Envelope envelope{.body = wire::GetStatus(), .timeout = timeout};
  Response<wire::MasterStatus> asked(call.send(std::move(envelope)));
  const auto status = co_await asked;
  if (!status) {
    // After a refusal, the request is sent too, so that the error and the audit log name it.
    co_return admin::is_transient(status.error().code) ? status.error() : Result<void>();
  }
  co_return note_status(*call.state_->connection, *status, call.socket());
}

Op<std::uint32_t> Call::read_format(Call call, std::uint32_t wanted) {
  const std::uint32_t known = call.state_->connection->format();
  if (known >= wanted) co_return known;
  admin::Envelope envelope{.body = wire::GetStatus()};
  Response<wire::MasterStatus> asked(call.send(std::move(envelope)));
  const auto status = co_await asked;
  if (!status) co_return status.error();
  const auto noted = note_status(*call.state_->connection, *status, call.socket());
  if (!noted) co_return noted.error();
  co_return status->format;
}

// Masters report their clock since release 1.1.0, and the socket of an older node drops it. The
// text of the version cannot tell, because a program that embeds a node reports its own.
Result<void> check_master_release(const wire::MasterStatus& status,
                                  const std::optional<Endpoint>& socket) {
  if (status.now != WallTime()) return {};
  const auto self = std::ranges::find(status.members, status.self, &wire::MasterRow::id);
  const std::string at = self == status.members.end() ? "" : " at " + to_string(self->endpoint);
  const std::string or_node = socket ? ", or the node at " + to_string(*socket) + "," : "";
  return Error{
      Errc::unsupported,
      fmt::format("the master{} (version {}){} is older than release 1.1.0, the oldest that "
                  "this client supports; upgrade the cluster to 1.1.0 first, or stop all "
                  "masters and upgrade them together",
                  at, for_terminal(status.version), or_node)};
}

Op<bool> masters_know(Call call, wire::AdminBody request) {
  const std::uint32_t wanted = wire::describe_request(request).format;
  const auto format = co_await Call::read_format(call, wanted);
  if (!format) co_return format.error();
  co_return *format >= wanted;
}

Op<void> await_format(Call call, std::uint32_t wanted) {
  const Time deadline = call.host().now() + call.timeout() / 2;
  for (;;) {
    const auto format = co_await Call::read_format(call, wanted);
    if (!format) co_return format.error();
    if (*format >= wanted) co_return Result<void>();
    if (call.is_literal() || call.host().now() >= deadline) co_return wire::old_format_error();
    const auto slept = co_await call.sleep(format_poll_interval);
    if (!slept) co_return slept;
  }
}

Op<wire::AdminBody> Call::send_to(const Endpoint& at, wire::AdminBody request,
                                  Duration timeout) const {
  return send({.body = std::move(request), .timeout = timeout, .at = at});
}

Op<wire::AdminBody> Call::send_to(const admin::AgentTarget& agent, wire::AdminBody request,
                                  Duration timeout) const {
  return send({.body = std::move(request), .timeout = timeout, .agent = agent});
}

Op<wire::AdminBody> Call::send(admin::Envelope envelope) const {
  if (token().empty() && !state_->connection->options().token_file.empty())
    return send_with_token_file(*this, std::move(envelope));
  envelope.token = token();
  return send_once(std::move(envelope));
}

// After an outage or a new key, a task may reach the leader before its agent has the next token.
Op<wire::AdminBody> Call::send_with_token_file(Call call, admin::Envelope envelope) {
  const std::string path = call.state_->connection->options().token_file;
  std::optional<Time> deadline;
  for (;;) {
    auto text = net::read_file(path);
    if (!text) co_return text.error();
    text->erase(text->find_last_not_of(" \t\r\n") + 1);
    if (text->empty()) co_return Error{Errc::invalid_argument, path + " has no token"};
    if (*text != envelope.token) {
      envelope.token = *text;
      Op<wire::AdminBody> sent = call.send_once(envelope);
      auto response = co_await sent;
      if (response || response.error().reason != reasons::task_token_stale) co_return response;
    }
    if (!deadline) deadline = call.host().now() + call.timeout();
    if (call.host().now() >= *deadline)
      co_return reasons::task_token_stale.of(task_token_is_stale).as(Errc::permission);
    const auto slept = co_await call.sleep(token_poll_interval);
    if (!slept) co_return slept.error();
  }
}

Op<wire::AdminBody> Call::send_once(admin::Envelope envelope) const {
  Promise<wire::AdminBody> promise;
  Op<wire::AdminBody> op = promise.op();
  on_node_thread(host(), [call = *this, request = std::move(envelope),
                          done = std::move(promise)]() mutable {
    if (auto why = call.ended()) return done.complete(*std::move(why));
    if (!call.project().empty() && !is_project_name(call.project()))
      return done.complete(Error{Errc::invalid_argument, problem_of_project_name(call.project())});
    if (!request.token.empty()) {
      if (auto checked = call.check_privacy("the token"); !checked)
        return done.complete(checked.error());
    }
    const Duration wait = std::min(admin::requested_wait(request.body), call_time_max);
    if (request.timeout == Duration{}) request.timeout = call.timeout() + wait;
    const Outcome outcome =
        wire::is_read_only(request.body) ? Outcome::not_applied : Outcome::maybe;
    const auto pending = Pending::start(call, std::move(done), outcome);
    const std::shared_ptr<Connection>& connection = call.state_->connection;
    if (connection->options().on_waiting && !request.at && !request.agent) {
      pending->at(call, call.host().now() + wait + waiting_notice_delay(request.body),
                  [connection] {
                    connection->outer().delivery()->execute(connection->options().on_waiting);
                  });
    }
    request.cancel = pending->finished.get_token();
    connection->backend()->send(std::move(request)).then([pending](Result<wire::AdminBody> result) {
      pending->finish(std::move(result));
    });
  });
  return op;
}

Op<wire::AdminBody> Call::send_change(wire::AdminBody request, const ChangeOptions& options,
                                      std::optional<wire::ReceiptWish> wish) const {
  wire::ChangeGuard guard{.key = options.idempotency_key,
                          .is_users_key = !options.idempotency_key.empty(),
                          .has_revision = options.expected_revision.has_value(),
                          .revision = options.expected_revision.value_or(0),
                          .wish = std::move(wish)};
  if (guard.key.empty())
    guard.key = fmt::format("{:x}-{:x}", host().random_seed(), host().random_seed());
  return send_when_supported(*this, {.body = std::move(request), .guard = std::move(guard)});
}

Op<wire::AdminBody> Call::send_when_supported(Call call, admin::Envelope envelope) {
  // A node describes itself also while it reaches no master.
  if (call.state_->connection->must_check_release() && !envelope.body.is<wire::GetNode>()) {
    const auto checked = co_await check_release(call, envelope.timeout);
    if (!checked) co_return checked.error();
  }
  const std::uint32_t wanted = wire::describe_request(envelope.body).format;
  std::optional<Time> deadline;
  for (;;) {
    const auto format = co_await read_format(call, wanted);
    if (!format) co_return format.error();
    if (*format >= wanted) {
      // A literal call runs in the leader, which a copy of a large job would delay.
      if (call.is_literal()) {
        Op<wire::AdminBody> only = call.send(std::move(envelope));
        co_return co_await only;
      }
      Op<wire::AdminBody> sent = call.send(envelope);
      auto response = co_await sent;
      if (response || response.error().reason != reasons::format_too_old) co_return response;
    }
    if (!deadline) deadline = call.host().now() + call.timeout();
    if (call.is_literal() || call.host().now() >= *deadline) co_return wire::old_format_error();
    const auto slept = co_await call.sleep(format_poll_interval);
    if (!slept) co_return slept.error();
  }
}

}  // namespace cluster::calls
