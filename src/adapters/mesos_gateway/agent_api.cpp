#include "adapters/mesos_gateway/agent_api.hpp"

#include <optional>
#include <string>
#include <utility>

#include "adapters/operator_api/agent/agent_endpoints.hpp"
#include "adapters/operator_api/agent/executor_api.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "adapters/operator_api/compressed_body.hpp"
#include "agentlib/address_attributes.hpp"
#include "agentlib/agent_parts.hpp"
#include "agentlib/limits/machine.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

// Returns the right that a request needs. `AgentEndpoints` checks it again for each task.
Right right_for(const HttpRequest& request) {
  using Call = mesos::agent::Call;
  const std::string_view endpoint = AgentEndpoints::endpoint_of(request.path);
  if (endpoint.starts_with("/files/")) return Right::output;
  if (endpoint != "/api/v1") return Right::view;
  if (is_compressed(request)) return Right::view;  // `answer` asks again when it knows the call.
  Call call;
  if (request.incoming || read_call(request, call)) return Right::exec;
  const std::string& name = Call::Type_Name(call.type());
  if (name == "READ_FILE" || name == "LIST_FILES") return Right::output;
  return name.starts_with("GET_") ? Right::view : Right::exec;
}

class MesosAgentApi final : public AgentApi {
 public:
  void serve(const AgentApiContext& context) override {
    Agent& agent = context.agent;
    AgentFacts facts{.record = {.id = agent.id(),
                                .hostname = context.options.hostname,
                                .endpoint = agent.endpoint(),
                                .total = agent.resources(),
                                .isolation = agent.isolation(),
                                .attributes = context.options.attributes},
                     .directory = agentlib::AgentParts::directory(agent),
                     .started = context.host.wall_now()};
    if (facts.record.hostname.empty()) facts.record.hostname = agentlib::system_hostname();
    for (const auto& [role, resources] : context.options.reserved)
      facts.record.reservations.push_back(
          {.holders = {{.role = role, .is_static = true}}, .resources = resources});
    check_ = context.check;
    sender_of_ = context.sender_of;
    AgentRecord initial = facts.record;
    initial.attributes = agentlib::with_advertised_host(initial.attributes, initial.endpoint.host);
    executors_ = std::make_unique<ExecutorApi>(agent, initial, !context.options.launcher);
    if (context.http.port != 0) tools_ = std::make_unique<AgentEndpoints>(agent, std::move(facts));
  }

  void leave() override {
    tools_.reset();
    executors_.reset();
  }

  bool is_streamed(const HttpRequest& head) const override {
    return head.header("content-type") == "application/recordio";
  }

  void handle(HttpRequest request, const std::shared_ptr<HttpReply>& reply) override {
    const std::string_view endpoint = AgentEndpoints::endpoint_of(request.path);
    const bool is_open = endpoint == "/health" || endpoint == "/version";
    const Caller sender = sender_of_(request);
    if (executors_->handle(sender, request, reply)) return;
    if (is_open && tools_->handle(sender, request, reply)) return;
    ask(std::move(request), reply);
  }

 private:
  // Only commands and their input are large, so such a body is parsed only for those who may run
  // commands.
  void ask(HttpRequest request, const std::shared_ptr<HttpReply>& reply) {
    if (request.body.size() <= strangers_body_max) return ask_for_call(std::move(request), reply);
    check_(Right::exec, std::move(request), reply,
           [this](HttpRequest large, const std::shared_ptr<HttpReply>& to) {
             ask_for_call(std::move(large), to);
           });
  }

  void ask_for_call(HttpRequest request, const std::shared_ptr<HttpReply>& reply) {
    const Right right = right_for(request);
    check_(right, std::move(request), reply,
           [this](HttpRequest admitted, const std::shared_ptr<HttpReply>& to) {
             answer(std::move(admitted), to);
           });
  }

  // The sender has the right for the request.
  void answer(HttpRequest request, const std::shared_ptr<HttpReply>& reply) {
    if (is_compressed(request)) {
      if (auto refused = decompress_body(request)) return reply->respond(*std::move(refused));
      return ask(std::move(request), reply);  // The call may need another right.
    }
    if (!tools_->handle(sender_of_(request), request, reply))
      reply->respond(refusal(404, "No such endpoint"));
  }

  // They belong to the node thread. The server's thread uses them between `serve` and `leave`.
  std::unique_ptr<ExecutorApi> executors_;
  std::unique_ptr<AgentEndpoints> tools_;
  decltype(AgentApiContext::check) check_;
  decltype(AgentApiContext::sender_of) sender_of_;
};

}  // namespace

std::unique_ptr<AgentApi> make_mesos_agent_api() { return std::make_unique<MesosAgentApi>(); }

}  // namespace cluster::gateway
