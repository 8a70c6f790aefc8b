// The calls of Mesos' operator API v1 of agents.
#include <algorithm>
#include <optional>
#include <utility>

#include "adapters/operator_api/agent/agent_endpoints.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_facts.hpp"

namespace cluster::gateway {
namespace {

using AgentCall = mesos::agent::Call;

constexpr std::size_t file_part_max = 16 * 4096;

void send_response(const AgentResponse& response, mesos::Format format, HttpReply& reply) {
  reply.respond({.content_type = std::string(mesos::media_type(format)),
                 .body = mesos::encode(response, format)});
}

// Answers what needs no list of tasks. Returns false for other calls.
bool answer_about_agent(const AgentCall& call, const AgentFacts& agent, AgentResponse& response) {
  switch (call.type()) {
    case AgentCall::GET_HEALTH:
      response.set_type(AgentResponse::GET_HEALTH);
      response.mutable_get_health()->set_healthy(true);
      return true;
    case AgentCall::GET_VERSION:
      response.set_type(AgentResponse::GET_VERSION);
      response.mutable_get_version()->mutable_version_info()->set_version(mesos_version);
      return true;
    case AgentCall::GET_FLAGS:
      response.set_type(AgentResponse::GET_FLAGS);
      response.mutable_get_flags();
      for (const auto& [name, value] : agent.flags) {
        mesos::Flag& flag = *response.mutable_get_flags()->add_flags();
        flag.set_name(name);
        flag.set_value(value);
      }
      return true;
    case AgentCall::GET_LOGGING_LEVEL:
      response.set_type(AgentResponse::GET_LOGGING_LEVEL);
      response.mutable_get_logging_level()->set_level(0);
      return true;
    case AgentCall::GET_AGENT:
      response.set_type(AgentResponse::GET_AGENT);
      write(agent.record, *response.mutable_get_agent()->mutable_agent_info());
      return true;
    case AgentCall::GET_OPERATIONS:
      response.set_type(AgentResponse::GET_OPERATIONS);
      response.mutable_get_operations();
      return true;
    case AgentCall::GET_RESOURCE_PROVIDERS:
      response.set_type(AgentResponse::GET_RESOURCE_PROVIDERS);
      response.mutable_get_resource_providers();
      return true;
    default: return false;
  }
}

bool is_about_tasks(const AgentCall& call) {
  switch (call.type()) {
    case AgentCall::GET_STATE:
    case AgentCall::GET_CONTAINERS:
    case AgentCall::GET_FRAMEWORKS:
    case AgentCall::GET_EXECUTORS:
    case AgentCall::GET_TASKS: return true;
    default: return false;
  }
}

void fill_from(const AgentView& view, const AgentCall& call, AgentResponse& response) {
  const auto fill = [&](AgentResponse::Type type, auto* part) {
    response.set_type(type);
    write(view, *part);
  };
  switch (call.type()) {
    case AgentCall::GET_STATE: return fill(AgentResponse::GET_STATE, response.mutable_get_state());
    case AgentCall::GET_CONTAINERS:
      return fill(AgentResponse::GET_CONTAINERS, response.mutable_get_containers());
    case AgentCall::GET_FRAMEWORKS:
      return fill(AgentResponse::GET_FRAMEWORKS, response.mutable_get_frameworks());
    case AgentCall::GET_EXECUTORS:
      return fill(AgentResponse::GET_EXECUTORS, response.mutable_get_executors());
    default: return fill(AgentResponse::GET_TASKS, response.mutable_get_tasks());
  }
}

}  // namespace

void AgentEndpoints::handle_api(const Caller& sender, const HttpRequest& request,
                                const Reply& reply) {
  if (request.incoming) return handle_input(sender, request, reply);
  const auto call = std::make_shared<AgentCall>();
  if (auto refused = read_call(request, *call)) return reply->respond(*std::move(refused));
  const std::string problem = problem_of_parts(*call, {"GET_CONTAINERS", "PRUNE_IMAGES"});
  if (!problem.empty()) {
    return reply->respond(refusal(400, "Failed to validate agent::Call: " + problem));
  }
  const bool is_stream = call->type() == AgentCall::LAUNCH_NESTED_CONTAINER_SESSION ||
                         call->type() == AgentCall::ATTACH_CONTAINER_OUTPUT;
  const std::optional<AnswerFormat> format = answer_format(request, is_stream);
  if (!format) return reply->respond(not_acceptable());
  host_.post(lifeline_.guard(
      [this, call, format = *format, reply, sender] { answer(sender, *call, format, reply); }));
}

void AgentEndpoints::answer(const Caller& sender, const AgentCall& call, const AnswerFormat& how,
                            const Reply& reply) {
  const mesos::Format format = how.format;
  if (call.type() == AgentCall::GET_AGENT) {
    return read_facts(sender, reply, [call, format, reply](const AgentFacts& visible) {
      AgentResponse described;
      answer_about_agent(call, visible, described);
      send_response(described, format, *reply);
    });
  }
  AgentResponse response;
  if (answer_about_agent(call, facts(), response)) return send_response(response, format, *reply);
  if (call.type() == AgentCall::LIST_FILES || call.type() == AgentCall::READ_FILE) {
    const std::string& path =
        call.type() == AgentCall::LIST_FILES ? call.list_files().path() : call.read_file().path();
    return require_file(sender, path, reply, [this, call, format](const Reply& to) {
      answer_file_call(call, format, to);
    });
  }
  if (call.type() == AgentCall::GET_METRICS) {
    return read_metrics(sender, reply, [format, reply](const NamedValues& values) {
      AgentResponse answer;
      answer.set_type(AgentResponse::GET_METRICS);
      write(values, *answer.mutable_get_metrics()->mutable_metrics());
      send_response(answer, format, *reply);
    });
  }
  if (admit_container_call(sender, call, how, reply)) return;
  if (!is_about_tasks(call)) {
    return reply->respond(refusal(501, AgentCall::Type_Name(call.type()) + " is not supported"));
  }
  read(sender, call.type() == AgentCall::GET_CONTAINERS, reply,
       [call, format, reply](const AgentView& view) {
         AgentResponse answer;
         fill_from(view, call, answer);
         send_response(answer, format, *reply);
       });
}

void AgentEndpoints::answer_file_call(const AgentCall& call, mesos::Format format,
                                      const Reply& reply) {
  host_.post_disk([files = files_, call, format, reply] {
    AgentResponse response;
    const auto refuse = [&](const Error& error) {
      reply->respond(refusal(status_of_file(error.code), error.context));
    };
    if (call.type() == AgentCall::LIST_FILES) {
      const auto found = files.list(call.list_files().path());
      if (!found) return refuse(found.error());
      response.set_type(AgentResponse::LIST_FILES);
      response.mutable_list_files();
      for (const agentlib::SandboxFile& file : *found) {
        write(file, *response.mutable_list_files()->add_file_infos());
      }
    } else {
      const auto& wanted = call.read_file();
      const std::size_t size = wanted.has_length()
                                   ? std::min<std::size_t>(wanted.length(), file_part_max)
                                   : file_part_max;
      const auto part = files.read(wanted.path(), wanted.offset(), size);
      if (!part) return refuse(part.error());
      response.set_type(AgentResponse::READ_FILE);
      response.mutable_read_file()->set_size(part->size);
      response.mutable_read_file()->set_data(part->data);
    }
    send_response(response, format, *reply);
  });
}

}  // namespace cluster::gateway
