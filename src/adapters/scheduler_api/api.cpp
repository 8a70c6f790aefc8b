#include "adapters/scheduler_api/api.hpp"

#include <google/protobuf/arena.h>

#include <utility>

#include "adapters/mesos/arena.hpp"
#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "api/model/project.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

constexpr std::string_view stream_header = "mesos-stream-id";

// The rules beyond the parts that the type of a call requires.
std::string problem_of_call(const SchedulerCall& call) {
  if (call.type() == SchedulerCall::SUBSCRIBE) {
    const std::string& id = call.subscribe().framework_info().id().value();
    return call.framework_id().value() == id
               ? ""
               : "'framework_id' differs from 'subscribe.framework_info.id'";
  }
  if (call.framework_id().value().empty()) return "Expecting 'framework_id' to be present";
  if (call.type() == SchedulerCall::UPDATE_FRAMEWORK &&
      call.framework_id().value() != call.update_framework().framework_info().id().value()) {
    return "'framework_id' differs from 'update_framework.framework_info.id'";
  }
  constexpr std::size_t uuid_size = 16;
  const bool is_acknowledgement = call.has_acknowledge() || call.has_acknowledge_operation_status();
  const std::string& uuid = call.has_acknowledge() ? call.acknowledge().uuid()
                                                   : call.acknowledge_operation_status().uuid();
  if (is_acknowledgement && uuid.size() != uuid_size) {
    return "Not a valid UUID: it has " + std::to_string(uuid.size()) + " bytes instead of 16";
  }
  return {};
}

}  // namespace

SchedulerApi::SchedulerApi(Parts parts)
    : parts_(std::move(parts)),
      environment_{.node = parts_.node,
                   .loop = parts_.loop,
                   .is_private = parts_.is_private,
                   .make_alarm = parts_.make_alarm,
                   .facts = parts_.facts,
                   .maintenance = [this] { return maintenance_; },
                   .on_subscribed =
                       [this](const auto& session) {
                         subscribed_[{session->framework_id(), session->cluster_id()}] = session;
                       },
                   .on_end =
                       [this](const auto& session) {
                         const auto known =
                             subscribed_.find({session->framework_id(), session->cluster_id()});
                         if (known != subscribed_.end() && known->second == session) {
                           subscribed_.erase(known);
                         }
                         sessions_.erase(session);
                       }} {}

SchedulerApi::~SchedulerApi() {
  for (const auto& session : std::set(sessions_)) session->end();
}

void SchedulerApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  if (auto elsewhere = parts_.redirect(request)) return reply->respond(*std::move(elsewhere));
  google::protobuf::Arena arena;  // A call may launch many tasks, each with dozens of parts.
  auto& call = mesos::create_in<SchedulerCall>(arena);
  if (auto refused = read_call(request, call)) return reply->respond(*std::move(refused));
  std::string problem = problem_of_parts(call, {"REVIVE", "SUPPRESS"});
  if (problem.empty()) problem = problem_of_call(call);
  if (!problem.empty()) {
    return reply->respond(refusal(400, "Failed to validate scheduler::Call: " + problem));
  }
  if (call.type() == SchedulerCall::SUBSCRIBE) return subscribe(request, call, std::move(reply));
  if (call.type() == SchedulerCall::UNKNOWN) return reply->respond(refusal(501, "Unknown call"));

  const std::string& id = call.framework_id().value();
  std::shared_ptr<SchedulerSession> session;  // The call may end it.
  for (auto known = subscribed_.lower_bound({id, FrameworkId()});
       known != subscribed_.end() && known->first.first == id; ++known) {
    session = known->second;
    if (session->stream_id() == request.header(stream_header)) break;
  }
  if (!session) return refuse_unsubscribed(id, std::move(reply));
  if (!request.has_header(stream_header)) {
    return reply->respond(
        refusal(400, "All non-subscribe calls should include the 'Mesos-Stream-Id' header"));
  }
  if (request.header(stream_header) != session->stream_id()) {
    return reply->respond(refusal(
        400, "The stream ID '" + std::string(request.header(stream_header)) +
                 "' included in this request didn't match the stream ID currently associated with "
                 "framework ID " +
                 id));
  }
  reply->respond(session->call(call));
}

void SchedulerApi::subscribe(const HttpRequest& request, const SchedulerCall& call,
                             std::shared_ptr<HttpReply> reply) {
  const auto format = answer_format(request, true);
  if (!format) return reply->respond(not_acceptable());
  if (request.has_header(stream_header)) {
    return reply->respond(
        refusal(400, "Subscribe calls should not include the 'Mesos-Stream-Id' header"));
  }
  const std::string project(request.header("cluster-project"));
  if (auto problem = project.empty() ? "" : problem_of_project_name(project); !problem.empty()) {
    return reply->respond(refusal(400, "The header 'Cluster-Project' is invalid: " + problem));
  }
  auto session = std::make_shared<SchedulerSession>(environment_, format->format,
                                                    caller_of(request), std::move(reply));
  sessions_.insert(session);
  session->subscribe(call.subscribe(), project);
}

void SchedulerApi::on_agent_lost(const AgentId& agent) {
  for (const auto& [id, session] : std::map(subscribed_)) session->tell_lost(agent);
}

void SchedulerApi::on_maintenance(std::shared_ptr<const MaintenancePlan> plan) {
  maintenance_ = std::move(plan);
  for (const auto& [id, session] : std::map(subscribed_)) session->follow(maintenance_);
}

void SchedulerApi::refuse_unsubscribed(const std::string& framework_id,
                                       std::shared_ptr<HttpReply> reply) {
  const FrameworkId id(mesos::to_cluster_id(framework_id));
  parts_.node->run([id, reply = std::move(reply)](const MasterParts* parts) {
    const FrameworkRecord* record = parts == nullptr ? nullptr : parts->registry.state().find(id);
    const bool is_known = record != nullptr && record->state != FrameworkRecord::State::removed;
    reply->respond(is_known ? refusal(403, "Framework is not subscribed")
                            : refusal(400, "Framework cannot be found"));
  });
}

}  // namespace cluster::gateway
