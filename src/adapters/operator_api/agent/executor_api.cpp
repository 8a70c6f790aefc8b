#include "adapters/operator_api/agent/executor_api.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "adapters/operator_api/agent/executor_messages.hpp"
#include "adapters/operator_api/compressed_body.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/paths.hpp"
#include "agentlib/agent_parts.hpp"
#include "agentlib/core.hpp"
#include "agentlib/executor/relay_files.hpp"
#include "api/model/caller.hpp"
#include "base/text/hex.hpp"
#include "cluster/text.hpp"
#include "node/gateway/agent_address.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

using ExecutorCall = mesos::executor::Call;
using ExecutorApiEvent = mesos::executor::Event;

constexpr std::string_view executor_endpoint = "/api/v1/executor";
// As long as Mesos' default. Some executors end when they get a heartbeat, so the first one comes
// after this time too.
constexpr Duration executor_heartbeat_interval = std::chrono::minutes(30);
constexpr std::size_t relayed_call_size_max = 8u << 20;

int status_of_call(Errc code) {
  switch (code) {
    case Errc::permission: return 403;  // It is not subscribed.
    case Errc::unreachable: return 503;
    default: return 400;
  }
}

bool is_executor_call(const HttpRequest& request) {
  static constexpr std::array endpoints = {executor_endpoint};
  return !find_endpoint(request.path, "/slave(1)", endpoints).empty();
}

}  // namespace

class ExecutorApi::Connection final : public agentlib::ExecutorLink {
 public:
  Connection(ExecutorApi& api, std::uint64_t id, TaskKey executor, AnswerFormat format)
      : api_(api), id_(id), executor_(std::move(executor)), format_(format) {}

  void begin(HttpReply& reply) {
    stream_ = reply.stream(format_.head());
    heartbeat_at_ = api_.host_.now() + executor_heartbeat_interval;
    auto on_gone = api_.lifeline_.guard([&api = api_, id = id_] {
      const auto known = api.connections_.find(id);
      if (known == api.connections_.end()) return;
      api.port_.unsubscribe(*known->second);
      api.connections_.erase(known);
    });
    stream_->on_closed([&host = api_.host_, on_gone = std::move(on_gone)] { host.post(on_gone); });
  }

  void send(const ExecutorApiEvent& event) {
    stream_->write(mesos::to_record(event, format_.format));
  }

  void on_event(const agentlib::ExecutorEvent& event) override {
    if (auto message = event_of(event, executor_, api_.agent_info_)) send(*message);
  }
  void on_closed(const Error&) override {
    stream_->close();
    api_.forget(id_);
  }

  const TaskKey& executor() const { return executor_; }
  Time heartbeat_at() const { return heartbeat_at_; }
  void beat(Time now) {
    heartbeat_at_ = now + executor_heartbeat_interval;
    ExecutorApiEvent event;
    event.set_type(ExecutorApiEvent::HEARTBEAT);
    send(event);
  }

 private:
  ExecutorApi& api_;
  const std::uint64_t id_;
  const TaskKey executor_;
  const AnswerFormat format_;
  std::shared_ptr<HttpStream> stream_;
  Time heartbeat_at_ = time_never;
};

ExecutorApi::ExecutorApi(Agent& agent, const AgentRecord& record, bool has_relays)
    : agent_(agent),
      port_(agentlib::AgentParts::executors(agent)),
      host_(agentlib::AgentParts::host(agent)),
      credentials_(agent),
      alarm_(host_.make_alarm([this] { beat(); })) {
  write(record, agent_info_);
  const Endpoint http = http_address(record);
  if (http.port != 0) port_.set_variable("http", to_string(http));
  port_.set_variable("http_host", http.host);
  std::string secret;
  for (int i = 0; i < 4; ++i) secret += hex_of(host_.random_seed());
  port_.set_variable("token_secret", std::move(secret));
  if (has_relays) serve_relays();
}

void ExecutorApi::serve_relays() {
  auto server = http::HttpServer::start(
      {.listen = unix_endpoint(agentlib::relay_socket(agentlib::AgentParts::directory(agent_))),
       .limits = {.body_size_max = relayed_call_size_max},
       .logger = host_.logger()},
      [this](HttpRequest request, const Reply& reply) {
        if (is_executor_call(request))
          return make_parser({.relay = request.address}, reply)(request);
        reply->respond(refusal(404, "This address serves only /api/v1/executor"));
      });
  if (!server) {
    return host_.logger().with_part("gateway").warning("no relays for Mesos' executors", "why",
                                                       server.error().context);
  }
  relays_ = *std::move(server);
  port_.set_variable("http_relay", agentlib::relay_address());
}

ExecutorApi::~ExecutorApi() {
  for (const auto& [id, connection] : connections_) port_.unsubscribe(*connection);
}

bool ExecutorApi::handle(const Caller& sender, HttpRequest& request, const Reply& reply) {
  if (!is_executor_call(request)) return false;
  const ExecutorSender shown{.token = sender.token};
  auto parse = make_parser(shown, reply);
  const bool is_nobody = sender.name == anonymous_peer && shown.token.empty();
  if (!is_nobody && request.body.size() <= strangers_body_max && !is_compressed(request)) {
    parse(request);
    return true;
  }
  const auto kept = std::make_shared<HttpRequest>(std::move(request));
  host_.post(lifeline_.guard([this, shown, parse, kept, reply] {
    if (auto refused = credentials_.refuse_stranger(shown))
      return reply->respond(*std::move(refused));
    host_.post_background([parse, kept] { parse(*kept); });
  }));
  return true;
}

std::function<void(HttpRequest&)> ExecutorApi::make_parser(const ExecutorSender& sender,
                                                           const Reply& reply) {
  auto on_call =
      lifeline_.guard([this, sender, reply](const ExecutorCall& call, const AnswerFormat& format) {
        answer(sender, call, format, reply);
      });
  return [&host = host_, on_call, reply](HttpRequest& request) {
    const auto call = std::make_shared<ExecutorCall>();
    auto refused = decompress_body(request);
    if (!refused) refused = read_call(request, *call);
    if (refused) return reply->respond(*std::move(refused));
    if (const std::string problem = problem_of_parts(*call); !problem.empty())
      return reply->respond(refusal(400, "Failed to validate Executor::Call: " + problem));
    const bool is_stream = call->type() == ExecutorCall::SUBSCRIBE;
    const auto format = is_stream ? answer_format(request, true) : AnswerFormat();
    if (!format) return reply->respond(not_acceptable());
    host.post([next = on_call, call, how = *format]() mutable { next(*call, how); });
  };
}

void ExecutorApi::answer(const ExecutorSender& sender, const ExecutorCall& call,
                         const AnswerFormat& format, const Reply& reply) {
  if (call.type() == ExecutorCall::HEARTBEAT) return reply->respond({.status = 202});
  const TaskKey executor = find_executor(call);
  if (auto refused = credentials_.refuse(sender, executor))
    return reply->respond(*std::move(refused));
  if (executor.task.empty()) {
    return reply->respond(refusal(400, "Executor '" + call.executor_id().value() +
                                           "' of framework '" + call.framework_id().value() +
                                           "' is not known to this agent"));
  }
  if (call.type() == ExecutorCall::SUBSCRIBE) return subscribe(executor, call, format, reply);
  Result<void> done;
  if (call.type() == ExecutorCall::UPDATE) {
    done = update(executor, call);
  } else if (call.type() == ExecutorCall::MESSAGE) {
    done = port_.send(executor, Bytes(ByteView(call.message().data())));
  } else {
    return reply->respond(refusal(501, ExecutorCall::Type_Name(call.type()) + " is not supported"));
  }
  if (done) return reply->respond({.status = 202});
  reply->respond(refusal(status_of_call(done.error().code), done.error().context));
}

Result<void> ExecutorApi::update(const TaskKey& executor, const ExecutorCall& call) {
  const mesos::TaskStatus& status = call.update().status();
  if (std::string problem = problem_of_update(call, status); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  return port_.update(executor, update_of(call, status, agent_info_));
}

void ExecutorApi::subscribe(const TaskKey& executor, const ExecutorCall& call,
                            const AnswerFormat& format, const Reply& reply) {
  for (const ExecutorCall::Update& update : call.subscribe().unacknowledged_updates()) {
    const std::string problem = problem_of_update(call, update.status());
    if (!problem.empty()) return reply->respond(refusal(400, problem));
  }
  const std::uint64_t id = ++last_connection_;
  auto connection = std::make_unique<Connection>(*this, id, executor, format);
  const auto done = port_.subscribe(*connection, subscription_of(executor, call, agent_info_));
  if (!done) {
    return reply->respond(refusal(status_of_call(done.error().code), done.error().context));
  }
  // Its first event follows after this call.
  connection->begin(*reply);
  if (connections_.empty()) alarm_->set(connection->heartbeat_at());
  connections_.emplace(id, std::move(connection));
}

TaskKey ExecutorApi::find_executor(const ExecutorCall& call) const {
  const FrameworkId framework(mesos::to_cluster_id(call.framework_id().value()));
  const std::string& id = call.executor_id().value();
  const std::string prefix = mesos::executor_task_prefix(id);
  const auto is_it = [&](const TaskKey& key) {
    return whole_framework(key.framework) == framework &&
           (key.task.value().starts_with(prefix) || key.task.value() == mesos::to_cluster_id(id));
  };
  for (const auto& [number, connection] : connections_) {
    if (is_it(connection->executor())) return connection->executor();
  }
  for (const wire::AgentTask& task : agentlib::AgentParts::core(agent_).tasks().known()) {
    TaskKey key{task.framework, task.status.task};
    if (!is_terminal(task.status.state) && is_it(key)) return key;
  }
  return {};
}

void ExecutorApi::forget(std::uint64_t connection) { connections_.erase(connection); }

void ExecutorApi::beat() {
  const Time now = host_.now();
  Time next = time_never;
  for (const auto& [id, connection] : connections_) {
    if (connection->heartbeat_at() <= now) connection->beat(now);
    next = std::min(next, connection->heartbeat_at());
  }
  alarm_->set(next);
}

}  // namespace cluster::gateway
