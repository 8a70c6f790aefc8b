// The calls of Mesos' operator API v1 of masters.
#include <google/protobuf/arena.h>

#include <utility>
#include <vector>

#include "adapters/mesos/arena.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/call_rights.hpp"
#include "adapters/operator_api/master/maintenance_calls.hpp"
#include "adapters/operator_api/master/master_changes.hpp"
#include "adapters/operator_api/master/master_endpoints.hpp"
#include "adapters/operator_api/master/master_messages.hpp"
#include "adapters/operator_api/master/master_metrics.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

using MasterCall = mesos::master::Call;

// Answers what each process knows about itself. Returns false for other calls.
bool answer_about_self(const MasterCall& call, const MasterFacts& master,
                       MasterResponse& response) {
  switch (call.type()) {
    case MasterCall::GET_HEALTH:
      response.set_type(MasterResponse::GET_HEALTH);
      response.mutable_get_health()->set_healthy(true);
      return true;
    case MasterCall::GET_FLAGS:
      response.set_type(MasterResponse::GET_FLAGS);
      response.mutable_get_flags();
      for (const auto& [name, value] : master.flags) {
        mesos::Flag& flag = *response.mutable_get_flags()->add_flags();
        flag.set_name(name);
        flag.set_value(value);
      }
      return true;
    case MasterCall::GET_VERSION:
      response.set_type(MasterResponse::GET_VERSION);
      response.mutable_get_version()->mutable_version_info()->set_version(mesos_version);
      return true;
    case MasterCall::GET_LOGGING_LEVEL:
      response.set_type(MasterResponse::GET_LOGGING_LEVEL);
      response.mutable_get_logging_level()->set_level(0);
      return true;
    case MasterCall::GET_MASTER:
      response.set_type(MasterResponse::GET_MASTER);
      write(master, *response.mutable_get_master()->mutable_master_info());
      response.mutable_get_master()->set_start_time(seconds_of(master.started));
      response.mutable_get_master()->set_elected_time(seconds_of(master.elected));
      return true;
    default: return false;
  }
}

// Answers from a view of the cluster. Returns false for other calls.
bool answer_from(const MasterCall& call, const ClusterIndex& cluster, MasterResponse& response) {
  const auto fill = [&](MasterResponse::Type type, auto* part) {
    response.set_type(type);
    write(cluster, *part);
    return true;
  };
  switch (call.type()) {
    case MasterCall::GET_STATE:
      return fill(MasterResponse::GET_STATE, response.mutable_get_state());
    case MasterCall::GET_AGENTS:
      return fill(MasterResponse::GET_AGENTS, response.mutable_get_agents());
    case MasterCall::GET_FRAMEWORKS:
      return fill(MasterResponse::GET_FRAMEWORKS, response.mutable_get_frameworks());
    case MasterCall::GET_ROLES:
      return fill(MasterResponse::GET_ROLES, response.mutable_get_roles());
    case MasterCall::GET_WEIGHTS:
      return fill(MasterResponse::GET_WEIGHTS, response.mutable_get_weights());
    case MasterCall::GET_QUOTA:
      return fill(MasterResponse::GET_QUOTA, response.mutable_get_quota());
    case MasterCall::GET_OPERATIONS:
      return fill(MasterResponse::GET_OPERATIONS, response.mutable_get_operations());
    case MasterCall::GET_TASKS: {
      MasterResponse::GetExecutors executors;
      response.set_type(MasterResponse::GET_TASKS);
      write(cluster, *response.mutable_get_tasks(), executors);
      return true;
    }
    case MasterCall::GET_EXECUTORS: {
      MasterResponse::GetTasks tasks;
      response.set_type(MasterResponse::GET_EXECUTORS);
      write(cluster, tasks, *response.mutable_get_executors());
      return true;
    }
    default: return false;
  }
}

bool is_read(const MasterCall& call) {
  switch (call.type()) {
    case MasterCall::GET_METRICS:
    case MasterCall::GET_STATE:
    case MasterCall::GET_AGENTS:
    case MasterCall::GET_FRAMEWORKS:
    case MasterCall::GET_ROLES:
    case MasterCall::GET_WEIGHTS:
    case MasterCall::GET_QUOTA:
    case MasterCall::GET_OPERATIONS:
    case MasterCall::GET_TASKS:
    case MasterCall::GET_EXECUTORS: return true;
    default: return false;
  }
}

int status_of(Errc code) {
  switch (code) {
    case Errc::invalid_argument:
    case Errc::not_found:
    case Errc::failed: return 400;
    case Errc::permission: return 403;
    case Errc::already_exists: return 409;
    default: return 503;  // Among them `unsupported`: not all masters can store it yet.
  }
}

}  // namespace

MasterEndpoints::Asked MasterEndpoints::asked_by(const HttpRequest& request,
                                                 std::shared_ptr<HttpReply> reply) {
  return {request.target, request.peer, caller_of(request), std::move(reply)};
}

void MasterEndpoints::handle_api(const HttpRequest& request,
                                 const std::shared_ptr<HttpReply>& reply) {
  const auto call = std::make_shared<MasterCall>();
  std::optional<HttpResponse> refused = read_call(request, *call);
  if (!refused) {
    const std::string problem = problem_of_parts(*call);
    if (!problem.empty()) refused = refusal(400, "Failed to validate master::Call: " + problem);
  }
  const bool is_stream = call->type() == MasterCall::SUBSCRIBE;
  const std::optional<AnswerFormat> format = answer_format(request, is_stream);
  if (!refused && !format) refused = not_acceptable();
  parts_.host.post(lifeline_.guard(
      [this, call, format, refused = std::move(refused), asked = asked_by(request, reply)] {
        if (is_redirected(asked)) return;
        if (refused) return asked.reply->respond(*refused);
        if (call->type() == MasterCall::SUBSCRIBE) {
          return events_.subscribe(*format, rights_of(asked.caller),
                                   asked.reply->stream(format->head()));
        }
        run(*call, asked,
            [to = asked.reply, format = format->format](int status, const std::string& problem,
                                                        const MasterResponse* response) {
              if (response == nullptr) return to->respond(refusal(status, problem));
              to->respond({.content_type = std::string(mesos::media_type(format)),
                           .body = mesos::encode(*response, format)});
            });
      }));
}

void MasterEndpoints::run(const MasterCall& call, const Asked& asked, OnAnswer on_answer) {
  update_facts();
  MasterResponse about_self;
  if (answer_about_self(call, facts_, about_self)) return on_answer(200, {}, &about_self);
  if (call.type() == MasterCall::LIST_FILES || call.type() == MasterCall::READ_FILE) {
    return on_answer(404, "A master has no files; ask the agent of the task", nullptr);
  }
  if (reads_maintenance(call)) {
    const auto caller = parts_.master.identify(asked.caller);
    if (!caller) return on_answer(403, caller.error().context, nullptr);
    const auto read = read_maintenance(call, parts_.registry.state(), *caller);
    return read ? on_answer(200, {}, &*read) : on_answer(403, read.error().context, nullptr);
  }
  if (!is_read(call)) return change(call, asked, on_answer);
  Metrics own;
  const registry::CallerRights rights = rights_of(asked.caller);
  if (call.type() == MasterCall::GET_METRICS) {
    if (auto why = refusal_of_metrics(parts_.registry.state(), rights); !why.empty())
      return on_answer(403, why, nullptr);
    own = parts_.metrics();
  }
  reader_.read(rights, [call, on_answer = std::move(on_answer), master = facts_,
                        own = std::move(own), now = parts_.host.wall_now()](Reading* reading) {
    if (reading == nullptr) return on_answer(503, "This master has stopped leading", nullptr);
    // Without an arena, most of the time would go into allocating and freeing the parts.
    google::protobuf::Arena arena;
    auto& response = mesos::create_in<MasterResponse>(arena);
    if (!answer_from(call, reading->cluster(), response)) {
      response.set_type(MasterResponse::GET_METRICS);
      write(master_metrics(&reading->cluster(), master, own, now),
            *response.mutable_get_metrics()->mutable_metrics());
    }
    on_answer(200, {}, &response);
  });
}

void MasterEndpoints::change(const MasterCall& call, const Asked& asked,
                             const OnAnswer& on_answer) {
  const registry::CallerRights rights = rights_of(asked.caller);
  Changes changes = changes_of(with_callers_framework(parts_.registry.state(), rights, call),
                               parts_.registry.state());
  // A request checks and audits its own permission. But a call may need no request, and whether it
  // does can reveal hidden rows.
  if (changes.requests.empty() || !rights.allows(Right::view, {})) {
    if (auto why = refusal_of_change(parts_.registry.state(), rights, call); !why.empty())
      return on_answer(403, why, nullptr);
  }
  if (changes.status >= 400) return on_answer(changes.status, changes.problem, nullptr);
  auto conclude = lifeline_.guard([this, asked, last = std::move(changes.consequences)] {
    for (const wire::AdminBody& one : last) apply(asked, {one}, [](const Error*) {});
  });
  apply(asked, std::move(changes.requests),
        [&host = parts_.host, on_answer, conclude, status = changes.status,
         refused_as = changes.refused_as](const Error* error) {
          if (error != nullptr) {
            const bool is_refused = error->code == Errc::invalid_argument;
            return on_answer(is_refused ? refused_as : status_of(error->code), error->context,
                             nullptr);
          }
          host.post(conclude);
          on_answer(status, {}, nullptr);
        });
}

void MasterEndpoints::apply(const Asked& asked, std::vector<wire::AdminBody> requests,
                            OnApplied on_applied) {
  if (requests.empty()) return on_applied(nullptr);
  wire::AdminBody next = std::move(requests.front());
  requests.erase(requests.begin());
  auto go_on = lifeline_.guard([this, asked, requests = std::move(requests), on_applied] {
    apply(asked, requests, on_applied);
  });
  parts_.operators.handle(
      {.body = std::move(next), .who = asked.who, .cancel = {}, .caller = asked.caller},
      [&host = parts_.host, go_on = std::move(go_on), on_applied](const wire::AdminBody& answer) {
        if (answer.is<wire::Done>()) return host.post(go_on);
        const auto* failure = answer.get_if<wire::Failure>();
        const Error error = failure != nullptr
                                ? failure->error
                                : Error{Errc::no_leader, "This master has stopped leading"};
        on_applied(&error);
      });
}

}  // namespace cluster::gateway
