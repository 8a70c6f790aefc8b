// Fills values so that each member depends only on its name. Two versions therefore make the same
// values, even if one of them has more members.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/agent_messages.hpp"
#include "api/wire/executor_messages.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "api/wire/shared_shapes.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster {

// The library does not describe these types, because their codecs are written by hand.
CLUSTER_FIELDS_OF(TaskScope, task, job, project, role, submitter);
CLUSTER_FIELDS_OF(Caller, name, groups, token, from, members, workload);
CLUSTER_FIELDS_OF(Command, argv, shell, environment);
CLUSTER_FIELDS_OF(OfferSize, least, most);
CLUSTER_FIELDS_OF(TaskTotals, memory_peak_bytes, cpu_time);
CLUSTER_FIELDS_OF(TaskStatus, task, state, sequence, exit, reason, message, agent, at, healthy,
                  ready, data, totals, oom_kills);
CLUSTER_FIELDS_OF(TaskSpec, id, name, command, resources, kill_grace, labels, job, settings, data,
                  job_role);
CLUSTER_FIELDS_OF(TaskDetails, steps, reserved, volumes, unreachable_max, address);
CLUSTER_FIELDS_OF(TaskRecord, key, agent, name, job, spec, status, acknowledged, kill_requested,
                  launched_at);
CLUSTER_FIELDS_OF(JobTask, attempt, failures, losses, task, exit, ended_at, lost_runs, retired_at);
CLUSTER_FIELDS_OF(JobRecord, spec, message, submitted_at, ended_at, revision, waits_for, retried_at,
                  attempt_base);
CLUSTER_FIELDS_OF(EndTask, key, status, steps);
CLUSTER_FIELDS_OF(Audited, who, what, at, from, receipt, expected);
CLUSTER_FIELDS_OF(wire::AgentTask, framework, status);
CLUSTER_FIELDS_OF(wire::RegisterAgentRequest, agent, cluster, hostname, endpoint, total, isolation,
                  tasks, problems, features, attributes, reserved, volumes, boot, directory,
                  unreached_leader, version, certificate, network);
CLUSTER_FIELDS_OF(wire::AgentRegistered, cluster, term, ping_interval);
CLUSTER_FIELDS_OF(wire::AgentRefused, error);
CLUSTER_FIELDS_OF(wire::AgentRedirect, leader);
CLUSTER_FIELDS_OF(wire::TaskSecret, name, value);
CLUSTER_FIELDS_OF(wire::TaskToken, task, token);
CLUSTER_FIELDS_OF(wire::RunTask, framework, task, spec, secrets);
CLUSTER_FIELDS_OF(wire::KillAgentTask, framework, task, evicted);
CLUSTER_FIELDS_OF(wire::AgentUpdate, framework, status, spans);
CLUSTER_FIELDS_OF(wire::AgentUpdateAck, framework, task, sequence);
CLUSTER_FIELDS_OF(wire::AgentCondition, problems, volumes, certificate);
CLUSTER_FIELDS_OF(wire::AgentExecutorMessage, framework, executor, data);
CLUSTER_FIELDS_OF(wire::AccessQuery, id, caller, framework, task, reader, volume, job, role,
                  is_filter, stored_volume, enters_task);
CLUSTER_FIELDS_OF(wire::AccessVerdict, id, is_enforced, refusal, removed_members, masters);
CLUSTER_FIELDS_OF(wire::RemoveAgentVolume, volume);
CLUSTER_FIELDS_OF(wire::VolumeRemoval, volume, problem);
CLUSTER_FIELDS_OF(wire::OpenRelay, ticket);
CLUSTER_FIELDS_OF(wire::Subscribe, framework, name, role, failover_timeout, info, token,
                  takes_reserved, leaves_revocable, offer_size);
CLUSTER_FIELDS_OF(wire::Subscribed, framework, term, ping_interval);
CLUSTER_FIELDS_OF(wire::SchedulerRedirect, leader);
CLUSTER_FIELDS_OF(wire::SchedulerError, error, fatal);
CLUSTER_FIELDS_OF(wire::Offer, id, agent, hostname, resources, problem, features, attributes,
                  reserved, volumes);
CLUSTER_FIELDS_OF(wire::Offers, offers);
CLUSTER_FIELDS_OF(wire::Rescind, offer);
CLUSTER_FIELDS_OF(wire::Accept, offers, tasks, refuse, details, operations);
CLUSTER_FIELDS_OF(wire::Decline, offers, refuse);
CLUSTER_FIELDS_OF(wire::Kill, task);
CLUSTER_FIELDS_OF(wire::Update, status);
CLUSTER_FIELDS_OF(wire::Acknowledge, task, sequence);
CLUSTER_FIELDS_OF(wire::Reconcile, tasks);
CLUSTER_FIELDS_OF(wire::Explained, why);
CLUSTER_FIELDS_OF(wire::ExecutorMessage, agent, executor, data);
CLUSTER_FIELDS_OF(wire::OperationAcknowledgement, operation);
CLUSTER_FIELDS_OF(wire::ExecutorUpdate, id, status);
CLUSTER_FIELDS_OF(wire::SubscribeExecutor, framework, executor, tasks, updates);
CLUSTER_FIELDS_OF(wire::ExecutorSubscribed, agent, hostname, spec);
CLUSTER_FIELDS_OF(wire::ExecutorRefused, error);
CLUSTER_FIELDS_OF(wire::LaunchInExecutor, task, spec);
CLUSTER_FIELDS_OF(wire::KillInExecutor, task, grace);
CLUSTER_FIELDS_OF(wire::ExecutorUpdateStored, task, id);
CLUSTER_FIELDS_OF(wire::ExecutorData, data);
CLUSTER_FIELDS_OF(wire::ShutDownExecutor, grace);

}  // namespace cluster

namespace cluster::golden {

class SampleValues {
 public:
  std::size_t alternative = 0;       // Variants take this one, or their last.
  std::size_t alternatives_max = 1;  // Of the variants that were filled.
  bool has_settings = false;         // Settings are large, so few samples have them.
  std::map<std::string, std::span<const std::string_view>> enums;  // By the path of the member.

  template <class T>
  T make(const std::string& path = "") {
    T value{};
    fill(shape_of<T>(), &value, path);
    return value;
  }

  // `path` has the names of the enclosing members, each after a dot.
  void fill(const Shape& shape, void* to, const std::string& path) {
    using Kind = Shape::Kind;
    using shapes::as;
    std::uint32_t number = 0;
    for (const char c : path) number = (number * 31 + static_cast<unsigned char>(c)) % 241;
    number += 2;
    bool is_new = false;
    switch (shape.kind) {
      case Kind::boolean: as<bool>(to) = !as<bool>(to); break;
      case Kind::choice:
        store_number(to, shape.size, load_number(to, shape.size) == 1 || shape.last == 0 ? 0 : 1);
        if (!shape.words.empty()) enums[path] = shape.words;
        break;
      case Kind::number:
      case Kind::signed_number: store_number(to, shape.size, number); break;
      case Kind::real: as<double>(to) = number + 0.5; break;
      case Kind::duration: as<Duration>(to) = std::chrono::seconds(number); break;
      case Kind::wall_time: as<WallTime>(to) = WallTime(std::chrono::hours(number)); break;
      case Kind::amount: as<Scalar>(to) = Scalar::thousandths(number); break;
      case Kind::text:
      case Kind::bytes:
      case Kind::name: shape.set_text(to, path.substr(path.rfind('.') + 1)); break;
      case Kind::record:
        if (has_settings || !(is<TaskSettings>(shape) || is<ServiceSettings>(shape)))
          fill_members(shape.members, to, path);
        break;
      case Kind::list:
      case Kind::optional: fill(*shape.item, shape.make(to, 1), path); break;
      case Kind::map: fill(*shape.item, shape.entry(to, "key", is_new), path); break;
      case Kind::variant: {
        alternatives_max = std::max(alternatives_max, shape.members.size());
        const std::size_t chosen = std::min(alternative, shape.members.size() - 1);
        fill(*shape.members[chosen].shape, shape.make(to, chosen), path);
        break;
      }
      case Kind::custom: fill_custom(shape, to, path, number); break;
    }
  }

 private:
  template <class T>
  static bool is(const Shape& shape) {
    return &shape == &shape_of<T>();
  }

  void fill_members(const std::vector<ShapeMember>& members, void* to, const std::string& path) {
    for (const ShapeMember& member : members)
      fill(*member.shape, member.in(to), path + "." + std::string(member.key()));
  }

  // Fills the listed members of a type whose shape is custom.
  template <class Listed>
  Listed make_listed(const std::string& path) {
    Listed value{};
    std::vector<ShapeMember> members;
    shapes::MemberList list(&value, members);
    value.list_fields(list);
    fill_members(members, &value, path);
    return value;
  }

  void fill_custom(const Shape& shape, void* to, const std::string& path, std::uint32_t number) {
    using shapes::as;
    using Hash = std::array<std::uint8_t, 32>;
    if (is<Resources>(shape)) {
      as<Resources>(to).set("cpus", Scalar::whole(number));
      if (!has_settings) return;
      as<Resources>(to).set("ports", Ranges{{31000, 31010}});
      as<Resources>(to).set("racks", Items{"a", "b"});
    } else if (is<Error>(shape)) {
      as<Error>(to) = {.code = Errc::conflict, .context = "context", .outcome = Outcome::maybe};
    } else if (is<Hash>(shape)) {
      as<Hash>(to).fill('h');
    } else if (is<JoinToken>(shape)) {
      as<JoinToken>(to) = {
          .cluster = ClusterUid(1), .id = NodeId(2), .secret = 3, .members = {{"host", 4}}};
    } else if (is<TaskStatus>(shape)) {
      as<TaskStatus>(to) = make_listed<Fields<TaskStatus>>(path);
    } else if (is<EndTask>(shape)) {
      as<EndTask>(to) = make_listed<Fields<EndTask>>(path);
    } else if (is<JobSpec>(shape)) {
      as<JobSpec>(to) = make_listed<JobSpec>(path);
      as<JobSpec>(to).stages.front().instances = 1;
    } else if (is<JobRecord>(shape)) {
      as<JobRecord>(to) = make_job(path);
    } else if (is<LaunchTask>(shape)) {
      TaskRecord& task = as<LaunchTask>(to).task = make<TaskRecord>(path);
      task.resources = make<Resources>(path);
      task.details = make<TaskDetails>(path);
    } else if (is<Audited>(shape)) {
      as<Audited>(to) = make_listed<Fields<Audited>>(path);
      as<Audited>(to).command = audited("", "", {}, make<SetWeight>(path)).command;
    }
  }

  JobRecord make_job(const std::string& path) {
    JobRecord job = make_listed<Fields<JobRecord>>(path);
    auto task = make<JobTask>(path);
    task.state = JobTask::State::succeeded;
    task.output = StageOutput{AgentId("agent"), Bytes("result")};
    job.state = JobState::failed;
    job.tasks.emplace_back().push_back(task);
    job.stages.push_back({.outcome = StageRecord::Outcome::skipped,
                          .began_at = make<WallTime>("began"),
                          .ended_at = make<WallTime>("ended")});
    return job;
  }
};

}  // namespace cluster::golden
