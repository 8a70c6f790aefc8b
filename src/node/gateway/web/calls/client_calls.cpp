#include "node/gateway/web/calls/client_calls.hpp"

#include <utility>
#include "client/start.hpp"
#include "cluster/text.hpp"
#include "master/operator/service.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/calls/by_name.hpp"
#include "node/gateway/web/calls/caller_backend.hpp"
#include "node/gateway/web/calls/changes.hpp"
#include "node/gateway/web/calls/transfers.hpp"
#include "runtime/inner_host.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t unread_values_max = 1u << 20;  // In bytes.
constexpr Duration reader_poll_interval = std::chrono::milliseconds(10);
constexpr Duration default_call_timeout = std::chrono::hours(1);

}  // namespace

struct ClientCalls::Exchange {
  Caller caller;
  bool is_head = false;
  std::shared_ptr<HttpReply> reply;  // Null once the response has begun.
  std::shared_ptr<CallerClient> owner;
  Client client;
  ExecStep exec_step = ExecStep::none;
  std::string exec_session{};
  registry::ShareHold share{};
  std::optional<Stream<std::string>> values{};
  std::shared_ptr<HttpStream> out{};
  const char* empty_result = "{}";
};

ClientCalls::ClientCalls(const MasterParts& parts, bool is_secure)
    : parts_(parts),
      is_secure_(is_secure),
      host_(std::make_shared<runtime::InnerHost>(parts.runtime_host != nullptr ? *parts.runtime_host
                                                                               : parts.host)),
      exec_sessions_(parts.host),
      alarm_(parts.host.make_alarm([this] {
        for (const ExchangeId id : std::exchange(slow_, {})) read_next(id);
      })) {}

ClientCalls::~ClientCalls() {
  while (!open_.empty())
    finish(open_.begin()->first, Error{Errc::closed, "the master is stopping", Outcome::maybe});
}

void ClientCalls::start(const WebRoute& route, const WebCall& call) {
  constexpr auto limit = registry::SharedLimit::http_calls;
  if (parts_.operators.shares().held(limit) >= registry::limit_row(limit).standard) {
    return call.refuse(Errc::overloaded, "too many requests are open; try again later");
  }
  const auto share = parts_.operators.take_share(call.caller, {.limit = limit});
  if (!share) return call.refuse(share.error());
  const ExchangeId id = ++last_id_;
  const bool is_reader = route.exec_step == ExecStep::read;
  const bool has_session = is_reader || route.exec_step == ExecStep::control;
  const std::string session = has_session ? call.path[1] : "";
  const Result<std::shared_ptr<CallerClient>> owner =
      has_session ? exec_sessions_.join(session, call.sender, is_reader) : make_client(id, call);
  if (!owner) return call.refuse(owner.error());
  open_[id] = std::make_unique<Exchange>(
      Exchange{.caller = call.caller,
               .is_head = call.request.method == "HEAD",
               .reply = call.reply,
               .owner = *owner,
               .client = (*owner)->client().with_project(call.parameter("project")),
               .exec_step = route.exec_step,
               .exec_session = session,
               .share = *share});
  Exchange& exchange = *open_[id];
  if (route.handler == WebHandler::backup) {
    exchange.reply.reset();
    calls::start(exchange.client, send_backup, call).then(finisher(id));
    return;
  }
  call.reply->on_closed([done = finisher(id)] {
    done(Error{Errc::cancelled, "the client has left"});
  });
  if (route.serve != nullptr) {
    calls::start(exchange.client, route.serve, call).then(finisher(id));
  } else if (const auto started = call_method(id, route, call); !started) {
    finish(id, started.error());
  }
}

// The leader limits the changes that wait.
void ClientCalls::start(WebChange change, const WebCall& call) {
  const ExchangeId id = ++last_id_;
  const std::shared_ptr<CallerClient> owner = make_client(id, call, &change);
  open_[id] = std::make_unique<Exchange>(Exchange{
      .caller = call.caller, .reply = call.reply, .owner = owner, .client = owner->client()});
  call_change(open_[id]->client, std::move(change), finisher(id));
}

std::shared_ptr<CallerClient> ClientCalls::make_client(ExchangeId id, const WebCall& call,
                                                       const WebChange* change) {
  const auto make_backend = [&](runtime::Host&) {
    // The routes of changes also serve behind a proxy that terminates TLS.
    const CallerBackend::Options options{
        .is_plain =
            change == nullptr && !is_secure_ && !is_loopback(Endpoint{call.request.address, 0}),
        .is_change = change != nullptr,
        .is_dry_run = change != nullptr && change->only_checks};
    // The call would wait for the next leader, which only the HTTP client can reach.
    return std::make_unique<CallerBackend>(parts_, call.sender, options, finisher(id));
  };
  const std::shared_ptr<calls::Connection> connection(
      new calls::Connection(*host_, {}, make_backend, change != nullptr),
      [host = host_](const calls::Connection* ended) { delete ended; });
  return std::make_shared<CallerClient>(connection, call.sender);
}

Result<void> ClientCalls::call_method(ExchangeId id, const WebRoute& route, const WebCall& call) {
  const bool is_by_name = route.handler == WebHandler::by_name;
  const auto arguments =
      is_by_name ? arguments_of_named_method(route, call) : arguments_of(route, call);
  if (!arguments) return arguments.error();
  const bool is_stream = api_description().find(route.id)->is_stream;
  CallOptions options{.timeout = is_stream || is_by_name ? Duration() : default_call_timeout};
  if (call.request.parameters.contains("timeout")) {
    const auto timeout = parse_duration(call.parameter("timeout"));
    if (!timeout) return Error{Errc::invalid_argument, "timeout: " + timeout.error().context};
    options.timeout = *timeout;
  }
  Exchange& exchange = *open_.at(id);
  if (is_by_name) exchange.empty_result = "null";
  const Client client = exchange.client.with(options);
  if (!is_stream) {
    call_json(client, route.id, *arguments).then(finisher(id));
    return {};
  }
  auto values = stream_json(client, route.id, *arguments);
  if (!values) return std::move(values).error();
  exchange.values = *std::move(values);
  read_next(id);
  return {};
}

void ClientCalls::read_next(ExchangeId id) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  Exchange& exchange = *found->second;
  if (exchange.out && exchange.out->waiting_bytes() > unread_values_max) {
    if (slow_.empty()) alarm_->set(host_->now() + reader_poll_interval);
    return slow_.push_back(id);
  }
  exchange.values->next().then(lifeline_.guard(
      [this, id](Result<std::optional<std::string>> value) { send_value(id, std::move(value)); }));
}

void ClientCalls::send_value(ExchangeId id, Result<std::optional<std::string>> value) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  if (!value) return finisher(id)(std::move(value).error());
  Exchange& exchange = *found->second;
  // The head waits for the first value, so that an early error gets its status.
  if (const auto reply = std::exchange(exchange.reply, nullptr)) {
    HttpResponse head = json_response("");
    head.content_type = "application/x-ndjson";
    if (exchange.is_head) {
      reply->respond(std::move(head));
    } else {
      exchange.out = reply->stream(std::move(head));
    }
  }
  if (exchange.out && *value && exchange.out->write(std::move(**value) + "\n"))
    return read_next(id);
  finisher(id)(std::string());
}

void ClientCalls::finish(ExchangeId id, Result<std::string> json) {
  const auto ended = open_.extract(id);
  if (ended.empty()) return;
  const Exchange& exchange = *ended.mapped();
  update_exec_session(exchange, json);
  if (exchange.out) {
    if (!json) exchange.out->write(json_refusal(json.error(), exchange.caller).body + "\n");
    exchange.out->close();
  } else if (exchange.reply && json) {
    exchange.reply->respond(
        json_response(*json == "null" ? exchange.empty_result : *std::move(json)));
  } else if (exchange.reply) {
    exchange.reply->respond(json_refusal(json.error(), exchange.caller));
  }
}

void ClientCalls::update_exec_session(const Exchange& exchange, const Result<std::string>& json) {
  if (exchange.exec_step == ExecStep::none) return;
  if (exchange.exec_step == ExecStep::start) {
    if (json)
      exec_sessions_.add(record_from_json<ExecSession>(*json)->id, exchange.owner, exchange.share);
    return;
  }
  // Abandoned input would stay in this master's memory for as long as the command does not read.
  const bool is_abandoned =
      !json && (json.error().code == Errc::cancelled || json.error().code == Errc::timed_out);
  if (is_abandoned) exchange.owner->close();
  if (is_abandoned || exchange.exec_step == ExecStep::read)
    exec_sessions_.remove(exchange.exec_session);
}

std::function<void(Result<std::string>)> ClientCalls::finisher(ExchangeId id) {
  auto then =
      lifeline_.guard([this, id](Result<std::string> json) { finish(id, std::move(json)); });
  return [host = host_, then](Result<std::string> result) {
    host->post([done = then, json = std::move(result)]() mutable { done(std::move(json)); });
  };
}

}  // namespace cluster::gateway
