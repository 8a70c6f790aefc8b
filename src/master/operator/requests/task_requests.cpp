// Requests about single tasks and frameworks.
#include <utility>

#include "api/model/caller.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/framework_names.hpp"
#include "master/operator/changes/instance_waits.hpp"
#include "master/operator/queries/task_query.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

std::string name_of(const TaskKey& key) {
  return (key.framework.empty() ? "" : key.framework.value() + "/") + key.task.value();
}

// Something that the caller may not see is answered like something that does not exist: the
// request is admitted with the right for anything at all, and its action finds nothing.
RequestNeeds needs_if_seen(const Context& context, std::string what, Right right, bool exists,
                           AccessObject object) {
  const registry::AccessControl access(context.state);
  const bool is_seen = exists && access.allows(context.request.caller, Right::view, object);
  return is_seen ? needs(std::move(what), right, std::move(object))
                 : needs_some(std::move(what), right);
}

RequestNeeds needs_for(const Context&, const wire::GetTask& get) {
  return needs_some("see task " + name_of(get.task), Right::view);
}

void get_task(const Call& call, const wire::GetTask& get) {
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  const auto key = find_task(call.state, rights, get.task);
  // Perhaps it waits for its launch.
  if (!key && key.error().code == Errc::not_found) return call.query();
  if (!key) return call.reply(wire::Failure{key.error()});
  call.reply(answer(call.state, call.core, rights, *key));
}

// `kill_task` finds the task, and takes none that the caller may not kill.
RequestNeeds needs_for(const Context& context, const wire::KillTaskRequest& kill) {
  const TaskKey key{kill.framework, kill.task};
  // Looking for others would read the history.
  const bool exists = context.state.find(key) != nullptr;
  return needs_if_seen(context, "kill task " + name_of(key), Right::kill, exists,
                       exists ? registry::object_of(context.state, key) : AccessObject());
}

void kill_task(const Call& call, const wire::KillTaskRequest& kill) {
  const registry::AccessControl access(call.state);
  const Caller& caller = call.request.caller;
  std::vector<TaskKey> found;
  reasons::Statement refusal;  // For a task that the caller may see, but not kill.
  for (const auto& [framework, record] : call.state.frameworks()) {
    const TaskKey key{framework,
                      TaskId(std::string(id_in_framework(framework.value(), kill.task.value())))};
    const bool is_named = kill.framework.empty() || kill.framework == framework;
    if (!is_named || !call.core.is_alive(key)) continue;
    // Until its launch is committed, nobody knows the job of a task.
    const AccessObject object =
        call.state.find(key) ? registry::object_of(call.state, key) : registry::object_of(record);
    if (access.allows(caller, Right::kill, object)) {
      found.push_back(key);
    } else if (access.allows(caller, Right::view, object)) {
      refusal = access.denial(caller, Right::kill, object);
    }
  }
  if (found.empty() && !refusal.empty()) return call.fail(refusal.as(Errc::permission));
  if (found.empty()) {
    return call.fail(
        (reasons::no_such_object("task", kill.task.value()) + " is running or about to")
            .as(Errc::not_found));
  }
  if (found.size() > 1) {
    std::string frameworks;
    for (const TaskKey& key : found) frameworks += " " + key.framework.value();
    return call.fail(Errc::invalid_argument, "several frameworks have a task " + kill.task.value() +
                                                 "; name one of" + frameworks);
  }
  const TaskKey& key = found.front();
  if (const TaskRecord* record = call.state.find(key); record && record->kill_requested) {
    call.core.repeat_kill(key, call.effects);
    return call.reply(wire::Done{});
  }
  // If the task is just being launched, its launch is applied before this command.
  call.propose("kill task " + key.framework.value() + "/" + key.task.value(), KillTask{key},
               // The task has ended in the meantime, or could not be launched.
               refusal_is_done);
}

RequestNeeds needs_for(const Context& context, const wire::RemoveFrameworkRequest& remove) {
  return needs_if_seen(context, "remove framework " + remove.framework.value(), Right::framework,
                       context.state.find(remove.framework) != nullptr,
                       registry::object_of(context.state, remove.framework));
}

void remove_framework(const Call& call, const wire::RemoveFrameworkRequest& remove) {
  const FrameworkId& id = remove.framework;
  if (id == jobs_framework()) {
    return call.fail(Errc::permission,
                     "the cluster's own framework can't be removed; stop its jobs");
  }
  const FrameworkRecord* framework = call.state.find(id);
  const bool is_found =
      framework != nullptr && framework->state != FrameworkRecord::State::removed &&
      registry::AccessControl(call.state)
          .allows(call.request.caller, Right::framework, registry::object_of(*framework));
  if (!is_found) return call.fail(reasons::not_found("framework", id.value()));
  call.propose("remove framework " + id.value(),
               RemoveFramework{.framework = id, .at = call.at.wall},
               // It was removed in the meantime.
               refusal_is_done);
}

wire::AdminBody answer_task_query(const View& view, const wire::GetTask& request,
                                  const registry::CallerRights& rights) {
  return answer(request, view, rights);
}

RequestNeeds needs_for(const Context& context, const wire::GetInstances& get) {
  if (needs_no_view(context.state, context.request.caller, get)) return {};
  // The denial advises the narrower of the two rights that would do.
  if (get.exposed && !get.addressed && is_agent(context.request.caller) &&
      !registry::AccessControl(context.state)
           .rights_of(context.request.caller)
           .allows_some(Right::view))
    return needs("see routes", Right::ingress);
  return needs_some("see services", Right::view);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetTask> handler) {
  return handler.needs<needs_for>().performs<get_task>().answers<answer_task_query>();
}
RequestKind handle_with(Handler<wire::KillTaskRequest> handler) {
  return handler.needs<needs_for>().performs<kill_task>();
}
RequestKind handle_with(Handler<wire::RemoveFrameworkRequest> handler) {
  return handler.needs<needs_for>().performs<remove_framework>();
}
RequestKind handle_with(Handler<wire::GetChanges> handler) {
  return handler.by(AnsweredBy::service);
}
RequestKind handle_with(Handler<wire::GetInstances> handler) {
  return handler.needs<needs_for>().by(AnsweredBy::service);
}

}  // namespace cluster::operators
