// Generates random messages of every kind, for tests of the codecs.
#pragma once

#include <vector>

#include "api/wire/agent_messages.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "api/wire/spec_codec.hpp"
#include "tests/unit/wire/admin_generator.hpp"

namespace cluster::test {

class Generator : public AdminGenerator {
 public:
  using AdminGenerator::AdminGenerator;

  std::vector<wire::AgentMessage> agent_messages() {
    auto agent_task = [&] {
      return wire::AgentTask{.framework = id<FrameworkId>(), .status = status()};
    };
    return {wire::RegisterAgentRequest{.agent = id<AgentId>(),
                                       .cluster = ClusterUid(number()),
                                       .hostname = text(),
                                       .endpoint = endpoint(),
                                       .total = resources(),
                                       .isolation = text(),
                                       .tasks = list(agent_task),
                                       .problems = problems(),
                                       .features = features(),
                                       .attributes = labels(),
                                       .reserved = any<std::vector<Reservation>>(),
                                       .fence_after = duration()},
            wire::AgentRegistered{.cluster = ClusterUid(number()),
                                  .term = number(),
                                  .ping_interval = duration(),
                                  .is_master_too_old = coin()},
            wire::AgentRefused{.error = error()},
            wire::AgentRedirect{.leader = optional_endpoint()},
            wire::RunTask{.framework = id<FrameworkId>(),
                          .task = id<TaskId>(),
                          .spec = bytes(),
                          .secrets = list(
                              [&] { return wire::TaskSecret{.name = text(), .value = bytes()}; })},
            wire::KillAgentTask{.framework = id<FrameworkId>(), .task = id<TaskId>()},
            wire::AgentUpdate{.framework = id<FrameworkId>(), .status = status(), .spans = spans()},
            wire::AgentUpdateAck{
                .framework = id<FrameworkId>(), .task = id<TaskId>(), .sequence = number()},
            wire::AgentPing{},
            wire::AgentPong{.clock = WallTime(std::chrono::hours(7))},
            wire::AgentCondition{.problems = problems()},
            wire::AgentExecutorMessage{
                .framework = id<FrameworkId>(), .executor = id<TaskId>(), .data = bytes()},
            wire::AccessQuery{.id = number(),
                              .right = static_cast<Right>(below(right_count)),
                              .caller = {.name = text(),
                                         .groups = list([&] { return text(); }),
                                         .token = text(),
                                         .from = text()},
                              .framework = optional_id<FrameworkId>(),
                              .task = optional_id<TaskId>(),
                              .reader = optional_id<TaskId>(),
                              .volume = text(),
                              .change = text(),
                              .is_reported = below(2) == 0,
                              .only_reads = coin(),
                              .wants_image_allowance = coin()},
            wire::AccessVerdict{.id = number(),
                                .is_enforced = coin(),
                                .refusal = text(),
                                .masters = list([&] { return endpoint(); }),
                                .image_allowance = {text(), number()}},
            wire::RemoveAgentVolume{.volume = text()},
            wire::VolumeRemoval{.volume = text(), .problem = text()},
            wire::OpenRelay{.ticket = number()},
            wire::DiskWatchList{{"eng"}, {{"spark", "eng"}}, {{"sha256:00", "eng/web"}}},
            wire::DiskReport{number(), {{"eng", "db.1", number(), number(), number()}}},
            wire::DiskVerdict{number(), {{"eng", "it is over its limit"}}},
            wire::TaskToken{.task = TaskId("task"), .token = text()},
            wire::LoadReport{resources(), resources(), resources()},
            wire::LeaseRenewal{duration()},
            wire::JobFilesQuery{{id<TaskId>()}, {id<TaskId>()}},
            wire::JobFilesRelease{{id<TaskId>()}}};
  }

  std::vector<wire::SchedulerMessage> scheduler_messages() {
    auto offer_id = [&] { return OfferId(1 + below(1u << 20)); };
    auto offer = [&] {
      return wire::Offer{.id = offer_id(),
                         .agent = id<AgentId>(),
                         .hostname = text(),
                         .resources = resources(),
                         .problem = text(),
                         .features = list([&] { return id_text(); }),
                         .attributes = labels(),
                         .reserved = any<std::vector<Reservation>>(),
                         .volumes = any<std::vector<Volume>>()};
    };
    return {
        wire::Subscribe{.framework = optional_id<FrameworkId>(),
                        .name = text(),
                        .role = text(),
                        .failover_timeout = duration(),
                        .info = bytes(),
                        .token = text(),
                        .takes_reserved = coin(),
                        .leaves_revocable = coin(),
                        .offer_size = {.least = resources(), .most = resources()}},
        wire::Subscribed{
            .framework = id<FrameworkId>(), .term = number(), .ping_interval = duration()},
        wire::SchedulerRedirect{.leader = optional_endpoint()},
        wire::SchedulerError{.error = error(), .fatal = coin()},
        wire::Offers{.offers = list(offer)},
        wire::Rescind{.offer = offer_id()},
        wire::Accept{.offers = list(offer_id),
                     .tasks = list([&] { return bytes(); }),
                     .refuse = duration(),
                     .details = list([&] { return *task_record().details; }),
                     .operations = any<std::vector<wire::OfferOperation>>()},
        wire::Decline{.offers = list(offer_id), .refuse = duration()},
        wire::Suppress{},
        wire::Revive{},
        wire::Kill{.task = id<TaskId>()},
        wire::Update{.status = status()},
        wire::Acknowledge{.task = id<TaskId>(), .sequence = number()},
        wire::Reconcile{.tasks = list([&] { return id<TaskId>(); })},
        wire::Teardown{},
        wire::SchedulerPing{},
        wire::SchedulerPong{},
        wire::Explain{},
        wire::Explained{.why = text()},
        wire::ExecutorMessage{.agent = id<AgentId>(), .executor = id<TaskId>(), .data = bytes()},
        any<wire::OperationUpdate>(),
        wire::OperationAcknowledgement{.operation = id<OperationId>()}};
  }
};

}  // namespace cluster::test
