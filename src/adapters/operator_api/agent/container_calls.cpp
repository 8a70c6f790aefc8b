// Authorises and audits the container calls of Mesos' agent API. Each needs the right `exec` for
// the task that the container is, or that its session runs in.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "adapters/operator_api/agent/agent_endpoints.hpp"
#include "adapters/operator_api/agent/agent_index.hpp"
#include "adapters/operator_api/agent/container_input.hpp"
#include "agentlib/access_gate.hpp"
#include "agentlib/agent_parts.hpp"

namespace cluster::gateway {
namespace {

using AgentCall = mesos::agent::Call;

struct NamedContainer {
  std::string id;
  bool is_session = false;
};

std::optional<NamedContainer> container_in(const AgentCall& call) {
  switch (call.type()) {
    case AgentCall::LAUNCH_NESTED_CONTAINER_SESSION:
      return NamedContainer{call.launch_nested_container_session().container_id().parent().value()};
    case AgentCall::ATTACH_CONTAINER_OUTPUT:
      return NamedContainer{call.attach_container_output().container_id().value()};
    case AgentCall::WAIT_CONTAINER:
      return NamedContainer{call.wait_container().container_id().value(), true};
    case AgentCall::KILL_CONTAINER:
      return NamedContainer{call.kill_container().container_id().value(), true};
    case AgentCall::REMOVE_CONTAINER:
      return NamedContainer{call.remove_container().container_id().value(), true};
    default: return std::nullopt;
  }
}

wire::AccessQuery entry_into(const Caller& sender, const TaskKey& task) {
  wire::AccessQuery query = access_to(sender, Right::exec, task);
  query.is_reported = true;
  return query;
}

// Reports the calls that run or signal a command to the audit trail.
void audit_call(Agent& agent, const Caller& sender, const AgentCall& call) {
  if (call.type() == AgentCall::LAUNCH_NESTED_CONTAINER_SESSION) {
    const auto& launch = call.launch_nested_container_session();
    std::vector<std::string> words{launch.command().value()};
    words.insert(words.end(), launch.command().arguments().begin(),
                 launch.command().arguments().end());
    agentlib::AgentParts::report(agent, sender,
                                 task_of_container(launch.container_id().parent().value()), words);
  } else if (call.type() == AgentCall::KILL_CONTAINER) {
    agentlib::AgentParts::report(
        agent, sender, {}, {"signal", "container", call.kill_container().container_id().value()});
  }
}

}  // namespace

// The permission of one stream of input.
struct AgentEndpoints::InputGrant {
  TaskKey task{};  // Empty until the stream is admitted.
  bool is_revoked = false;
};

void AgentEndpoints::handle_input(const Caller& sender, const HttpRequest& request,
                                  const Reply& reply) {
  mesos::Format format{};
  if (auto refused = read_record_format(request, format))
    return reply->respond(*std::move(refused));
  auto write = lifeline_.guard([this, sender, reply, grant = std::make_shared<InputGrant>()](
                                   const std::string& container, std::vector<AgentCall> calls,
                                   ContainerInput::OnWritten on_written) {
    admit_input(
        sender, container, grant, reply,
        [this, container, input = std::move(calls), done = std::move(on_written)]() mutable {
          sessions_.write_input(container, std::move(input), std::move(done));
        });
  });
  std::make_shared<ContainerInput>(
      request.incoming, format, reply,
      [&host = host_, write](const std::string& container, std::vector<AgentCall> calls,
                             ContainerInput::OnWritten on_written) {
        host.post([write, container, calls = std::move(calls),
                   on_written = std::move(on_written)]() mutable {
          write(container, std::move(calls), std::move(on_written));
        });
      })
      ->read();
}

void AgentEndpoints::admit_input(const Caller& sender, const std::string& container,
                                 const std::shared_ptr<InputGrant>& grant, const Reply& reply,
                                 std::function<void()> write) {
  auto proceed = [this, container, grant, reply, then = std::move(write)] {
    if (grant->is_revoked)
      return reply->respond(
          refusal(403, "The permission for container " + container + " has ended"));
    if (sessions_.task_of(container) != grant->task)
      return reply->respond(refusal(404, missing_container(container)));
    then();
  };
  if (!grant->task.task.empty()) return proceed();
  const wire::AccessQuery query = entry_into(sender, sessions_.task_of(container));
  auto on_admitted = [this, query, container, grant, proceed](const Reply&) {
    grant->task = {query.framework, query.task};
    agentlib::AgentParts::report(agent_, query.caller, {},
                                 {"attach", "input", "to", "container", container});
    access_.end_on_refusal(query, grant, [weak = std::weak_ptr(grant)] {
      if (const auto open = weak.lock()) open->is_revoked = true;
    });
    proceed();
  };
  access_.require_task(query, missing_container(container), reply, std::move(on_admitted));
}

bool AgentEndpoints::admit_container_call(const Caller& sender, const AgentCall& call,
                                          const AnswerFormat& format, const Reply& reply) {
  const auto named = container_in(call);
  if (!named) return false;
  const TaskKey task =
      named->is_session ? sessions_.task_of(named->id) : task_of_container(named->id);
  auto on_admitted = [this, sender, call, format, container = *named, task](const Reply& to) {
    // A session in another task may have taken the id meanwhile.
    if (container.is_session && sessions_.task_of(container.id) != task)
      return to->respond(refusal(404, missing_container(container.id)));
    audit_call(agent_, sender, call);
    answer_container_call(call, format, to);
  };
  if (task.task.empty()) {
    on_admitted(reply);  // The call concerns no task, so it only gets its error.
    return true;
  }
  auto require = lifeline_.guard([this, missing = missing_container(named->id), reply,
                                  on_admitted](const wire::AccessQuery& query) {
    access_.require_task(query, missing, reply, on_admitted);
  });
  const wire::AccessQuery entry = entry_into(sender, task);
  if (call.type() != AgentCall::ATTACH_CONTAINER_OUTPUT) {
    require(entry);
    return true;
  }
  // The permission to enter a confined task ends with the task, but that to read its output lasts.
  wire::AccessQuery output = access_to(sender, Right::output, task);
  output.is_filter = true;
  agentlib::AgentParts::gate(agent_).check(
      output, [require, output, entry](const agentlib::AccessGate::Verdict& verdict) mutable {
        require(verdict.is_allowed() ? output : entry);
      });
  return true;
}

void AgentEndpoints::answer_container_call(const AgentCall& call, const AnswerFormat& format,
                                           const Reply& reply) {
  switch (call.type()) {
    case AgentCall::LAUNCH_NESTED_CONTAINER_SESSION:
      return sessions_.launch(call.launch_nested_container_session(), format, reply);
    case AgentCall::ATTACH_CONTAINER_OUTPUT:
      return sessions_.attach_output(call.attach_container_output().container_id(), format, reply);
    case AgentCall::WAIT_CONTAINER:
      return sessions_.wait(call.wait_container().container_id(), format.format, reply);
    case AgentCall::KILL_CONTAINER:
      return sessions_.kill(call.kill_container().container_id(), call.kill_container().signal(),
                            reply);
    default: return sessions_.remove(call.remove_container().container_id(), reply);
  }
}

}  // namespace cluster::gateway
