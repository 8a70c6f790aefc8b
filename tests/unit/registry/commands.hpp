// Generates commands for few agents, frameworks, tasks and jobs, so that most of them affect each
// other. Tests apply many of them and check the invariants after each.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/check.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/command_codec.hpp"
#include "tests/unit/registry/invariants.hpp"

namespace cluster::test {

inline WallTime wall(std::int64_t milliseconds) {
  return WallTime(std::chrono::milliseconds(milliseconds));
}

inline AgentRecord agent_record(std::string id, WallTime since = wall(1)) {
  return {.id = AgentId(std::move(id)), .hostname = "host", .since = since};
}

inline FrameworkRecord framework_record(std::string id) {
  return {.id = FrameworkId(std::move(id)), .name = "a framework", .since = wall(1)};
}

inline TaskKey key(std::string framework, std::string task) {
  return {.framework = FrameworkId(std::move(framework)), .task = TaskId(std::move(task))};
}

inline LaunchTask launch(TaskKey key, std::string agent, std::optional<JobRef> job = {}) {
  return {.task = {.key = std::move(key),
                   .agent = AgentId(std::move(agent)),
                   .job = std::move(job),
                   .spec = Bytes(ByteView("spec")),
                   .launched_at = wall(5)}};
}

inline EndTask end_of(TaskKey key, TaskState state, std::int64_t at = 9) {
  TaskStatus status{.state = state, .sequence = 3, .at = wall(at)};
  if (state == TaskState::finished) status.exit = TaskExit{};
  if (state == TaskState::failed) status.exit = TaskExit{.code = 7};
  return {.key = std::move(key), .status = status};
}

inline StageSpec stage(std::string name, std::uint32_t instances, std::uint32_t attempts_max = 1) {
  StageSpec stage{.name = std::move(name), .instances = instances, .attempts_max = attempts_max};
  stage.command.argv = {"true"};
  stage.resources.set("cpus", Scalar::whole(1));
  return stage;
}

inline JobSpec job_spec(std::string id, std::vector<StageSpec> stages,
                        JobKind kind = JobKind::batch) {
  return {.id = JobId(id), .name = id, .kind = kind, .stages = std::move(stages)};
}

inline Holders holders(const std::string& roles, bool is_static = false) {
  Holders made;
  for (std::size_t end = roles.find('/');; end = roles.find('/', end + 1)) {
    made.push_back({.role = roles.substr(0, end), .is_static = is_static && made.empty()});
    if (end == std::string::npos) return made;
  }
}

inline Resources disk(std::int64_t mebibytes) {
  Resources disk;
  disk.set("disk", Scalar::whole(mebibytes));
  return disk;
}

// Makes a change of reservations and volumes on agents, usually a valid one.
template <class Below>
ClusterCommand make_operation(const ClusterState& state, Below below, WallTime at) {
  static const std::string roles[] = {"eng", "eng/prod", "ops"};
  if (!state.operations().empty() && below(2) == 0) {
    const OperationRecord& one =
        std::next(state.operations().begin(),
                  static_cast<std::ptrdiff_t>(below(state.operations().size())))
            ->second;
    if (one.state != OperationRecord::State::pending) return AcknowledgeOperation{one.id};
    return EndOperation{
        .operation = one.id, .has_failed = below(3) == 0, .message = "said", .at = at};
  }
  // Usually chooses an existing agent and framework.
  AgentId on("a" + std::to_string(below(4)));
  FrameworkId by("f" + std::to_string(below(3)));
  if (below(4) != 0) {
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state == AgentRecord::State::registered) on = id;
    }
    for (const auto& [id, framework] : state.frameworks()) {
      if (framework.state != FrameworkRecord::State::removed) by = id;
    }
  }
  OperationRecord operation{.id = OperationId("o" + std::to_string(below(50))),
                            .agent = on,
                            .kind = static_cast<OperationRecord::Kind>(below(6)),
                            .since = at};
  if (below(2) == 0) operation.framework = by;
  operation.reservation = {.holders = holders(roles[below(3)], below(4) == 0),
                           .resources = disk(static_cast<std::int64_t>(1 + below(6)))};
  // A volume usually belongs to an existing reservation.
  const AgentRecord* agent = state.find(operation.agent);
  const bool has_place = agent != nullptr && !agent->reservations.empty() && below(4) != 0;
  operation.volume = {
      .id = VolumeId("v" + std::to_string(below(2))),
      .holders = has_place ? agent->reservations[below(agent->reservations.size())].holders
                           : operation.reservation.holders,
      .disk = Scalar::whole(1),
      .is_shared = below(2) == 0};
  const Volume* known =
      agent == nullptr ? nullptr : registry::find_volume(*agent, operation.volume.id);
  if (known != nullptr) operation.volume.disk = known->disk;  // It can get another size.
  return StartOperation{std::move(operation)};
}

// Makes a change of a secret, usually a valid one.
template <class Below>
ClusterCommand make_secret_command(const ClusterState& state, Below below, WallTime at) {
  static const std::string names[] = {"token", "web/key", "web//key"};
  const std::string& name = names[below(3)];
  if (below(3) == 0) return RemoveSecret{name};
  SecretRecord secret{.name = name,
                      .value = {.key = "k" + std::to_string(below(2)), .data = Bytes("sealed")},
                      .size = static_cast<std::uint32_t>(below(9)),
                      .set_at = at,
                      .set_by = "alice"};
  const SecretRecord* known = state.secrets().get(name);
  const bool is_resealed = known != nullptr && below(2) == 0;
  if (is_resealed) secret.revision = known->revision + below(2);
  return SetSecret{.secret = std::move(secret), .is_resealed = is_resealed};
}

// Makes a change of permissions, or records what was refused.
template <class Below>
ClusterCommand make_access_command(Below below, WallTime at) {
  static const std::string principals[] = {"alice", "bob", "group:ops", "*"};
  static const std::string roles[] = {"", "", "eng"};
  static const std::string rights[] = {"admin", "admin", "viewer", "kill", "fly"};
  GrantRecord grant{.principal = principals[below(4)],
                    .role = roles[below(3)],
                    .rights = {rights[below(5)]},
                    .set_at = at,
                    .set_by = "alice"};
  switch (below(6)) {
    case 0:
    case 1: return SetGrant{std::move(grant)};
    case 2: return RemoveGrant{grant_id(grant)};
    case 3: return RemoveToken{"t" + std::to_string(below(3))};
    case 4:
      return RecordRefusal{.row = {.at = at,
                                   .who = "bob",
                                   .what = "kill task",
                                   .from = "10.0.0.9",
                                   .refused = below(3) == 0 ? "" : "bob lacks the right"}};
    default: break;
  }
  TokenRecord token{.id = "t" + std::to_string(below(3)),
                    .principal = principals[below(3)],
                    .groups = {"ops"},
                    .expires_at = at + std::chrono::seconds(below(9)),
                    .made_by = "alice"};
  token.hash[below(32)] = 1;
  return AddToken{std::move(token)};
}

// Makes a batch whose stages have conditions, and which may follow another job.
template <class Below>
JobSpec make_graph(std::string id, Below below) {
  std::vector<StageSpec> stages;
  for (std::size_t i = 0; i < 2 + below(3); ++i) {
    stages.push_back(stage("s" + std::to_string(i), static_cast<std::uint32_t>(1 + below(3)),
                           static_cast<std::uint32_t>(1 + below(2))));
    StageSpec& one = stages.back();
    if (below(3) == 0) {
      one.settings.inputs.resize(one.instances, "in");
    }
    one.settings.keep_going = below(3) == 0;
    if (below(4) == 0) one.settings.retry_on = {"exit 3"};
    if (i == 0 || below(4) == 0) continue;
    one.after = {"s" + std::to_string(below(i))};
    one.settings.when = static_cast<StageCondition>(below(3));
    if (below(5) == 0) one.settings.run_if = {{one.after.front(), "result"}};
  }
  JobSpec job = job_spec(std::move(id), std::move(stages));
  static constexpr std::string_view conditions[] = {"", ":failed", ":ended"};
  if (below(4) == 0) {
    job.settings.after_jobs = {"j" + std::to_string(below(4)) + std::string(conditions[below(3)])};
  }
  return job;
}

// Changes documents, and instances of services.
template <class Below>
ClusterCommand make_document_command(const ClusterState& state, Below below, WallTime at) {
  const std::string name = "service/s" + std::to_string(below(2));
  const DocumentRecord* known = state.documents().get(name);
  const std::uint64_t replaces = known == nullptr ? below(2) : known->revision + below(2);
  switch (below(5)) {
    case 0: return RemoveDocument{.name = name, .replaces = replaces};
    case 1:
    case 2: {
      SetDocument command{
          .name = name, .value = Bytes("{}"), .replaces = replaces, .jobs = {}, .at = at};
      if (below(2) == 0) {
        command.jobs.push_back(
            job_spec("j" + std::to_string(below(6)), {stage("main", 2)}, JobKind::service));
        command.jobs.back().service = "s0";
      }
      return command;
    }
    default: break;
  }
  SetInstances command{.job = JobId("j" + std::to_string(below(6))), .ranges = {}, .at = at};
  for (const auto& [id, job] : state.jobs()) {  // Usually chooses a job that can be scaled.
    if (job.spec.kind == JobKind::service && below(3) != 0) command.job = id;
  }
  command.ranges.push_back({.first = static_cast<std::uint32_t>(below(3)),
                            .count = static_cast<std::uint32_t>(below(3)),
                            .is_wanted = below(2) == 0});
  return command;
}

// Makes commands that are rarer than those of `make_plain_command`.
template <class Below>
ClusterCommand make_newer_command(const ClusterState& state, Below below, WallTime at) {
  auto agent = [&] { return AgentId("a" + std::to_string(below(4))); };
  auto amounts = [&] {
    std::map<std::string, Scalar> some;
    if (below(2) == 0) some["cpus"] = Scalar::whole(static_cast<std::int64_t>(below(3)));
    return some;
  };
  static const std::string roles[] = {"*", "eng", "eng/prod", "eng//", ""};
  switch (below(18)) {
    case 17: return make_document_command(state, below, at);
    case 12:
    case 13: return make_secret_command(state, below, at);
    case 14:
    case 15:
    case 16: return make_access_command(below, at);
    case 0:
    case 1:
    case 2:
    case 3: {
      const bool is_back = below(2) == 0;  // Otherwise hardly any agent would stay in service.
      return SetService{
          agent(), is_back ? AgentRecord::Service::active : AgentRecord::Service(below(4)), at};
    }
    case 4:
      if (below(4) == 0) return DeclareGone{.agent = agent(), .reason = "scrapped", .at = at};
      return SetWeight{roles[below(5)],
                       Scalar::thousandths(static_cast<std::int64_t>(below(3)) * 500)};
    case 5: {
      ScheduleMaintenance command{.agent = agent()};
      if (below(3) != 0)
        command.window = {.begins = at, .ends = at + std::chrono::seconds(below(3))};
      return command;
    }
    case 6: return DisconnectFramework{FrameworkId("f" + std::to_string(below(4))), at};
    case 7:
      return SetQuota{.role = roles[below(5)],
                      .guarantee = amounts(),
                      .limit = amounts(),
                      .importance = {.has_priority = below(2) == 0}};
    default: return make_operation(state, below, at);
  }
}

template <class Below>
ClusterCommand make_plain_command(const ClusterState& state, Below below);

// `below(n)` returns a number in [0, n) from a seeded generator or from a fuzzer's bytes.
template <class Below>
ClusterCommand make_command(const ClusterState& state, Below below) {
  ClusterCommand command = make_plain_command(state, below);
  const bool is_leaders =
      std::holds_alternative<BeginTerm>(command) || std::holds_alternative<RaiseFormat>(command);
  return is_leaders || below(5) != 0
             ? command
             : audited("cluster:client:alice", "change it", wall(7), std::move(command));
}

template <class Below>
ClusterCommand make_plain_command(const ClusterState& state, Below below) {
  auto name = [&](const char* prefix, std::uint64_t end) {
    return prefix + std::to_string(below(end));
  };
  auto at = wall(static_cast<std::int64_t>(state.applied().value() + below(3)));
  auto any_key = [&] {
    // Usually chooses an existing task, so that commands find something to change.
    if (!state.tasks().empty() && below(4) != 0) {
      return std::next(state.tasks().begin(),
                       static_cast<std::ptrdiff_t>(below(state.tasks().size())))
          ->first;
    }
    return key(name("f", 3), name("t", 6));
  };
  // Returns a waiting instance of a job with its next attempt, or a wrong one.
  auto any_piece = [&]() -> std::optional<JobRef> {
    auto job = state.find(JobId(name("j", 4)));
    if (job == nullptr || below(4) == 0) return std::nullopt;
    JobRef ref{.job = job->spec.id,
               .stage = static_cast<std::uint32_t>(below(job->tasks.size())),
               .index = static_cast<std::uint32_t>(below(3))};
    if (ref.index < job->tasks[ref.stage].size()) {
      ref.attempt = job->tasks[ref.stage][ref.index].attempt + 1;
    }
    if (below(10) == 0) ++ref.attempt;
    return ref;
  };
  static constexpr TaskState ends[] = {TaskState::finished, TaskState::finished, TaskState::failed,
                                       TaskState::killed,   TaskState::lost,     TaskState::error,
                                       TaskState::dropped,  TaskState::running};
  auto described = [&] {
    AgentRecord agent = agent_record(name("a", 4), at);
    agent.total = disk(static_cast<std::int64_t>(10 + below(3)));
    agent.total.set("cpus", Scalar::whole(100));
    if (below(4) == 0) agent.reservations = {{holders("ops", true), disk(4)}};
    if (below(2) == 0) agent.attributes = {{"rack", name("r", 2)}};
    return agent;
  };
  switch (below(30)) {
    case 27: return SubmitJob{.job = make_graph(name("j", 4), below), .at = at};
    case 28: return RetryJob{.job = JobId(name("j", 4)), .stage = name("s", 2), .at = at};
    case 29: {
      const bool is_whole = below(2) == 0;
      if (below(3) != 0) return RetryJob{.job = JobId(name("j", 4)), .stage = {}, .at = at};
      return FailJob{.job = JobId(name("j", 4)),
                     .stage = is_whole ? "" : name("s", 2),
                     .reason = "it took too long",
                     .at = at};
    }
    case 0: return RegisterAgent{.agent = described()};
    case 1: return LoseAgent{.agent = AgentId(name("a", 4)), .reason = "silent", .at = at};
    case 2: {
      FrameworkRecord framework = framework_record(name("f", 4));
      if (below(2) == 0) framework.info = Bytes(name("info", 3));
      return RegisterFramework{std::move(framework)};
    }
    case 3:
      return below(3) == 0 ? ClusterCommand(RemoveFramework{FrameworkId(name("f", 4)), at})
                           : ClusterCommand(RegisterFramework{framework_record(name("f", 4))});
    case 4: return KillTask{.key = any_key()};
    case 5: {
      auto instances = static_cast<std::uint32_t>(1 + below(2));
      bool is_service = below(3) == 0;
      std::vector<StageSpec> stages = {stage("s", instances, instances)};
      if (!is_service && below(2) == 0) stages.push_back(stage("s2", 1));
      if (below(4) == 0) stages.front().settings.user = name("u", 2);
      return SubmitJob{.job = job_spec(name("j", 4), std::move(stages),
                                       is_service ? JobKind::service : JobKind::batch),
                       .at = at};
    }
    case 6: return StopJob{.job = JobId(name("j", 4)), .reason = "told to", .at = at};
    case 7: return RegisterAgent{.agent = described()};
    case 8:
      if (below(4) == 0) return RaiseFormat{.format = below(2) == 0 ? 8u : 9u, .by = "2"};
      return BeginTerm{.term = 1 + below(9),
                       .leader = NodeId(1 + below(3)),
                       .cluster = ClusterUid(1 + below(3))};
    case 9:
    case 10:
    case 11:
    case 12:
    case 13:
    case 14: return make_newer_command(state, below, at);
    default: break;
  }
  switch (below(4)) {
    case 0:
    case 1: {
      LaunchTask command = launch(key(name("f", 3), name("t", 6)), name("a", 4), any_piece());
      const AgentRecord* agent = state.find(command.task.agent);
      Resources asked;
      asked.set("cpus", Scalar::whole(static_cast<std::int64_t>(below(3))));
      command.task.resources = std::move(asked);
      if (agent == nullptr || below(2) == 0) return command;
      TaskDetails details;
      if (!agent->reservations.empty()) {
        details.reserved = {{agent->reservations.front().holders, disk(1)}};
        command.task.resources = disk(static_cast<std::int64_t>(1 + below(2)));
      }
      if (!agent->volumes.empty() && below(2) == 0) {
        details.volumes = {agent->volumes.front().id};
      }
      command.task.details = std::move(details);
      return command;
    }
    case 2: {
      EndTask command = end_of(any_key(), ends[below(8)], at.time_since_epoch().count());
      for (auto n = below(5); n > 0; --n) command.steps.push_back({TaskState::running, at});
      if (below(2) == 0) command.status.data = Bytes("result");
      return command;
    }
    default: return AcknowledgeTask{.key = any_key()};
  }
}

// Applies `steps` commands to two replicas, and to the second one in the encoding of the log.
// Returns how many commands changed something.
template <class Below>
std::size_t run_commands(std::size_t steps, Below below) {
  RegistryLimits limits{.ended_tasks_kept = 5,
                        .ended_jobs_kept = 2,
                        .unreachable_agents_kept = 1,
                        .gone_agents_kept = 1,
                        .removed_frameworks_kept = 1,
                        .roles_max = 2,
                        .audit_kept = 5,
                        .task_steps_max = 2,
                        .secrets_max = 1,
                        .grants_max = 3,
                        .tokens_max = 1};
  ClusterState state(limits), replica(limits);
  std::size_t accepted = 0;
  Position at;
  for (std::size_t i = 0; i < steps; ++i) {
    ClusterCommand command = make_command(state, below);
    auto decoded = decode_registry_command(encode(command).view());
    CLUSTER_CHECK(decoded.has_value(), "a command can be read back");
    at = at.plus(1 + below(2));
    ClusterState before = state;
    auto events = state.apply(at, command);
    auto replica_events = replica.apply(at, *decoded);
    CLUSTER_CHECK(events == replica_events, "replicas tell the same");
    CLUSTER_CHECK(same_tables(state, replica) && state.applied() == replica.applied(),
                  "replicas are equal");
    bool is_barrier = std::holds_alternative<BeginTerm>(command);
    CLUSTER_CHECK(events.empty() == is_barrier, "every command tells what it changed");
    if (is_barrier) {
      CLUSTER_CHECK(same_tables(before, state), "the begin of a term changes nothing");
      continue;
    }
    bool is_refused = events.front().kind == ClusterEvent::Kind::refused;
    if (is_refused) {
      CLUSTER_CHECK(events.size() == 1 && !events.front().message.empty(), "a refusal says why");
      CLUSTER_CHECK(before.digest() == state.digest() && before.tasks() == state.tasks() &&
                        before.jobs() == state.jobs() && before.agents() == state.agents() &&
                        before.audit() == state.audit(),
                    "a refused command changes nothing");
    }
    accepted += !is_refused;
    check_invariants(state, limits);
  }
  return accepted;
}

}  // namespace cluster::test
