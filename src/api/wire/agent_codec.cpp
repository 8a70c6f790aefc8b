#include <utility>

#include "api/wire/agent_messages.hpp"
#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "schema/agent.capnp.h"

namespace cluster::wire {
namespace {

namespace agent = schema::agent;

constexpr std::size_t holder_size_max = 256;

void write_agent_task(agent::AgentTask::Builder out, const FrameworkId& framework,
                      const TaskStatus& status) {
  out.setFramework(to_text(framework.value()));
  write(out.initStatus(), status);
}

template <class Reader>
std::optional<CertificateExpiry> read_certificate_expiry(Decoding& decoding, Reader in) {
  if (!in.hasCertificate()) return std::nullopt;
  return read_fields<CertificateExpiry>(decoding, in.getCertificate());
}

AgentTask read_agent_task(Decoding& decoding, agent::AgentTask::Reader in) {
  const bool is_of_job = in.getFramework() == to_text(jobs_framework().value());
  AgentTask task{.framework = is_of_job
                                  ? jobs_framework()
                                  : read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
                 .status = read(decoding, in.getStatus())};
  if (!task.status.task) decoding.fail("a task's status does not name its task");
  return task;
}

// There is one overload per message; each sets its member of the union.
void write_message(agent::AgentMessage::Builder out, const RegisterAgentRequest& message) {
  auto body = out.initRegisterAgent();
  body.setAgent(to_text(message.agent.value()));
  body.setCluster(message.cluster.value());
  body.setHostname(to_text(message.hostname));
  write(body.initEndpoint(), message.endpoint);
  write_resources(message.total, [&](unsigned n) { return body.initTotal(n); });
  body.setIsolation(to_text(message.isolation));
  auto tasks = body.initTasks(list_size(message.tasks));
  for (unsigned i = 0; i < tasks.size(); ++i) {
    write_agent_task(tasks[i], message.tasks[i].framework, message.tasks[i].status);
  }
  if (!message.problems.empty()) {
    write(body.initProblems(list_size(message.problems)), message.problems);
  }
  if (!message.features.empty()) {
    write(body.initFeatures(list_size(message.features)), message.features);
  }
  if (!message.attributes.empty()) {
    write(body.initAttributes(list_size(message.attributes)), message.attributes);
  }
  if (!message.volumes.empty()) body.setVolumes(to_text(message.volumes));
  if (!message.boot.empty()) body.setBoot(to_text(message.boot));
  if (!message.directory.empty()) body.setDirectory(to_text(message.directory));
  if (message.unreached_leader) write(body.initUnreachedLeader(), *message.unreached_leader);
  if (!message.version.empty()) body.setVersion(to_text(message.version));
  if (message.certificate) write_fields(body.initCertificate(), *message.certificate);
  if (message.network != AgentNetwork()) {
    write_fields(is_local_network(message.network) ? body.initLocalNetwork() : body.initNetwork(),
                 message.network);
  }
  body.setFenceAfter(to_wire(message.fence_after));
  out.setClock(message.clock.time_since_epoch().count());
  body.setAcceptsHome(message.accepts_home);
  body.setIsMoving(message.is_moving);
  body.setRemovesVolumes(true);  // Only for 1.1.0: delete this line.
  write_items([&](unsigned n) { return body.initReserved(n); }, message.reserved);
}
void write_message(agent::AgentMessage::Builder out, const AgentRegistered& message) {
  auto body = out.initRegistered();
  body.setCluster(message.cluster.value());
  body.setTerm(message.term);
  body.setPingInterval(to_wire(message.ping_interval));
  body.setHearsLease(!message.is_master_too_old);
  // Only for 1.1.0: its agents send these messages only if the bits are set. Delete the five lines.
  body.setHearsCondition(true);
  body.setHearsExecutors(true);
  body.setHearsAccess(true);
  body.setHearsLoad(true);
  body.setHearsJobFiles(true);
}
void write_message(agent::AgentMessage::Builder out, const AgentRefused& message) {
  write(out.initRefused(), message.error);
}
void write_message(agent::AgentMessage::Builder out, const AgentRedirect& message) {
  auto body = out.initRedirect();
  if (message.leader) write(body.initLeader(), *message.leader);
}
void write_message(agent::AgentMessage::Builder out, const RunTask& message) {
  auto body = out.initRunTask();
  body.setFramework(to_text(message.framework.value()));
  body.setTask(to_text(message.task.value()));
  body.setSpec(to_data(message.spec.view()));
  if (message.secrets.empty()) return;
  auto secrets = body.initSecrets(list_size(message.secrets));
  for (unsigned i = 0; i < secrets.size(); ++i) {
    secrets[i].setName(to_text(message.secrets[i].name));
    secrets[i].setValue(to_data(message.secrets[i].value.view()));
  }
}
void write_message(agent::AgentMessage::Builder out, const KillAgentTask& message) {
  auto body = out.initKillTask();
  body.setFramework(to_text(message.framework.value()));
  body.setTask(to_text(message.task.value()));
  if (!message.evicted.empty()) body.setEvicted(to_text(message.evicted));
}
void write_message(agent::AgentMessage::Builder out, const AgentUpdate& message) {
  auto update = out.initUpdate();
  write_agent_task(update, message.framework, message.status);
  if (!message.spans.empty()) write(update.initSpans(list_size(message.spans)), message.spans);
}
void write_message(agent::AgentMessage::Builder out, const AgentUpdateAck& message) {
  auto body = out.initUpdateAck();
  body.setFramework(to_text(message.framework.value()));
  body.setTask(to_text(message.task.value()));
  body.setSequence(message.sequence);
}
void write_message(agent::AgentMessage::Builder out, const AgentPing&) { out.setPing(); }
void write_message(agent::AgentMessage::Builder out, const AgentPong& message) {
  out.setPong();
  out.setClock(message.clock.time_since_epoch().count());
}
void write_message(agent::AgentMessage::Builder out, const AgentCondition& message) {
  auto body = out.initCondition();
  if (message.certificate) write_fields(body.initCertificate(), *message.certificate);
  if (!message.volumes.empty()) body.setVolumes(to_text(message.volumes));
  write(body.initProblems(list_size(message.problems)), message.problems);
}
void write_message(agent::AgentMessage::Builder out, const AgentExecutorMessage& message) {
  auto body = out.initExecutorMessage();
  body.setFramework(to_text(message.framework.value()));
  body.setExecutor(to_text(message.executor.value()));
  body.setData(to_data(message.data.view()));
}

void write_message(agent::AgentMessage::Builder out, const AccessQuery& message) {
  auto body = out.initAccessQuestion();
  body.setId(message.id);
  body.setRight(static_cast<std::uint8_t>(message.right));
  body.setPrincipal(to_text(message.caller.name));
  write_texts(body.initGroups(list_size(message.caller.groups)), message.caller.groups);
  body.setToken(to_text(message.caller.token));
  body.setFrom(to_text(message.caller.from));
  body.setFramework(to_text(message.framework.value()));
  body.setTask(to_text(message.task.value()));
  body.setReader(to_text(message.reader.value()));
  body.setJob(to_text(message.job));
  body.setRole(to_text(message.role));
  body.setIsFilter(message.is_filter);
  body.setStoredVolume(to_text(message.stored_volume));
  body.setEntersTask(message.enters_task);
  body.setVolume(to_text(message.volume));
  if (!message.change.empty()) body.setChange(to_text(message.change));
  body.setIsReported(message.is_reported);
  body.setOnlyReads(message.only_reads);
  body.setWantsImageAllowance(message.wants_image_allowance);
}
void write_message(agent::AgentMessage::Builder out, const AccessVerdict& message) {
  auto body = out.initAccessVerdict();
  body.setId(message.id);
  body.setIsEnforced(message.is_enforced);
  body.setIsVerified(true);  // Only for 1.1.0: delete this line.
  body.setRefusal(to_text(message.refusal));
  if (const std::string& team = message.image_allowance.team; !team.empty())
    body.setImageTeam(to_text(team));
  body.setImageBytes(message.image_allowance.bytes);
  auto removed = body.initRemovedMembers(list_size(message.removed_members));
  for (unsigned i = 0; i < removed.size(); ++i) removed.set(i, message.removed_members[i].value());
  auto masters = body.initMasters(list_size(message.masters));
  for (unsigned i = 0; i < masters.size(); ++i) write(masters[i], message.masters[i]);
}

void write_message(agent::AgentMessage::Builder out, const RemoveAgentVolume& message) {
  out.setRemoveVolume(to_text(message.volume));
}
void write_message(agent::AgentMessage::Builder out, const VolumeRemoval& message) {
  auto body = out.initVolumeRemoval();
  body.setVolume(to_text(message.volume));
  body.setProblem(to_text(message.problem));
}
void write_message(agent::AgentMessage::Builder out, const DiskWatchList& message) {
  write_fields(out.initDiskWatchList(), message);
}
void write_message(agent::AgentMessage::Builder out, const LoadReport& message) {
  write_fields(out.initLoadReport(), message);
}
void write_message(agent::AgentMessage::Builder out, const DiskReport& message) {
  write_fields(out.initDiskReport(), message);
}
void write_message(agent::AgentMessage::Builder out, const DiskVerdict& message) {
  write_fields(out.initDiskVerdict(), message);
}
void write_message(agent::AgentMessage::Builder out, const JobFilesQuery& message) {
  write_fields(out.initJobFilesQuery(), message);
}
void write_message(agent::AgentMessage::Builder out, const JobFilesRelease& message) {
  write_fields(out.initJobFilesRelease(), message);
}
void write_message(agent::AgentMessage::Builder out, const OpenRelay& message) {
  out.setOpenRelay(message.ticket);
}
void write_message(agent::AgentMessage::Builder out, const LeaseRenewal& message) {
  out.setLeaseRenewal(to_wire(message.asked_at));
}
void write_message(agent::AgentMessage::Builder out, const TaskToken& message) {
  auto body = out.initTaskToken();
  body.setTask(to_text(message.task.value()));
  body.setToken(to_text(message.token));
}

RegisterAgentRequest read_register(Decoding& decoding, agent::RegisterAgentRequest::Reader in) {
  RegisterAgentRequest request{.agent = read_id<AgentId>(decoding, in.getAgent(), "agent"),
                               .cluster = ClusterUid(in.getCluster()),
                               .hostname = from_text(in.getHostname()),
                               .endpoint = read(decoding, in.getEndpoint()),
                               .total = read(decoding, in.getTotal()),
                               .isolation = from_text(in.getIsolation()),
                               .tasks = {},
                               .problems = read(decoding, in.getProblems()),
                               .features = read(decoding, in.getFeatures()),
                               .attributes = read(decoding, in.getAttributes()),
                               .reserved = read_items<Reservation>(decoding, in.getReserved())};
  request.volumes = from_text(in.getVolumes());
  request.boot = from_text(in.getBoot());
  request.directory = from_text(in.getDirectory());
  if (request.boot.size() + request.directory.size() > holder_size_max) {
    decoding.fail("the ids of the agent's boot and directory are too long");
  }
  if (in.hasUnreachedLeader()) request.unreached_leader = read(decoding, in.getUnreachedLeader());
  request.version = from_text(in.getVersion());
  if (in.hasNetwork()) request.network = read_fields<AgentNetwork>(decoding, in.getNetwork());
  if (in.hasLocalNetwork())
    request.network = read_fields<AgentNetwork>(decoding, in.getLocalNetwork());
  request.certificate = read_certificate_expiry(decoding, in);
  request.fence_after = read_duration(decoding, in.getFenceAfter(), "fence_after");
  request.accepts_home = in.getAcceptsHome();
  request.is_moving = in.getIsMoving();
  request.tasks.reserve(in.getTasks().size());
  for (auto task : in.getTasks()) request.tasks.push_back(read_agent_task(decoding, task));
  return request;
}

AgentRegistered read_registered(Decoding& decoding, agent::AgentRegistered::Reader in) {
  return {.cluster = ClusterUid(in.getCluster()),
          .term = in.getTerm(),
          .ping_interval = read_duration(decoding, in.getPingInterval(), "ping interval"),
          .is_master_too_old = !in.getHearsLease()};
}

AgentRedirect read_redirect(Decoding& decoding, agent::AgentRedirect::Reader in) {
  AgentRedirect redirect;
  if (in.hasLeader()) redirect.leader = read(decoding, in.getLeader());
  return redirect;
}

RunTask read_run_task(Decoding& decoding, agent::RunTask::Reader in) {
  RunTask run{.framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
              .task = read_id<TaskId>(decoding, in.getTask(), "task"),
              .spec = from_data(in.getSpec())};
  for (auto secret : in.getSecrets()) {
    run.secrets.push_back({from_text(secret.getName()), from_data(secret.getValue())});
  }
  return run;
}

KillAgentTask read_kill_task(Decoding& decoding, agent::KillAgentTask::Reader in) {
  return {.framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .task = read_id<TaskId>(decoding, in.getTask(), "task"),
          .evicted = from_text(in.getEvicted())};
}

AgentUpdate read_update(Decoding& decoding, agent::AgentTask::Reader in) {
  AgentTask task = read_agent_task(decoding, in);
  return {.framework = std::move(task.framework),
          .status = std::move(task.status),
          .spans = read(decoding, in.getSpans())};
}

AgentUpdateAck read_update_ack(Decoding& decoding, agent::AgentUpdateAck::Reader in) {
  return {.framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .task = read_id<TaskId>(decoding, in.getTask(), "task"),
          .sequence = in.getSequence()};
}

// An agent cannot vouch for a caller: `is_trusted` is not sent.
AccessQuery read_access_query(Decoding& decoding, agent::AccessQuestion::Reader in) {
  // Inside the braces below, gcc 12 would destroy the caller twice if a later member throws.
  Caller caller{.name = from_text(in.getPrincipal()),
                .groups = read_texts(in.getGroups()),
                .token = from_text(in.getToken()),
                .from = from_text(in.getFrom())};
  return {.id = in.getId(),
          .right = read_right(decoding, in.getRight()),
          .caller = std::move(caller),
          .framework = read_optional_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .task = read_optional_id<TaskId>(decoding, in.getTask(), "task"),
          .reader = read_optional_id<TaskId>(decoding, in.getReader(), "task"),
          .volume = from_text(in.getVolume()),
          .job = from_text(in.getJob()),
          .role = from_text(in.getRole()),
          .is_filter = in.getIsFilter(),
          .stored_volume = from_text(in.getStoredVolume()),
          .enters_task = in.getEntersTask(),
          .change = from_text(in.getChange()),
          .is_reported = in.getIsReported(),
          .only_reads = in.getOnlyReads(),
          .wants_image_allowance = in.getWantsImageAllowance()};
}

AgentExecutorMessage read_executor_message(Decoding& decoding,
                                           agent::AgentExecutorMessage::Reader in) {
  return {.framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .executor = read_id<TaskId>(decoding, in.getExecutor(), "executor"),
          .data = from_data(in.getData())};
}

AgentMessage read_agent_message(agent::AgentMessage::Reader in, Decoding& decoding) {
  using Wire = agent::AgentMessage;
  switch (in.which()) {
    case Wire::NONE: break;
    case Wire::REGISTER_AGENT: {
      RegisterAgentRequest request = read_register(decoding, in.getRegisterAgent());
      request.clock = read_wall_time(decoding, in.getClock());
      return request;
    }
    case Wire::REGISTERED: return read_registered(decoding, in.getRegistered());
    case Wire::REFUSED: return AgentRefused{.error = read(decoding, in.getRefused())};
    case Wire::REDIRECT: return read_redirect(decoding, in.getRedirect());
    case Wire::RUN_TASK: return read_run_task(decoding, in.getRunTask());
    case Wire::KILL_TASK: return read_kill_task(decoding, in.getKillTask());
    case Wire::UPDATE: return read_update(decoding, in.getUpdate());
    case Wire::UPDATE_ACK: return read_update_ack(decoding, in.getUpdateAck());
    case Wire::PING: return AgentPing{};
    case Wire::PONG: return AgentPong{.clock = read_wall_time(decoding, in.getClock())};
    case Wire::CONDITION:
      return AgentCondition{.problems = read(decoding, in.getCondition().getProblems()),
                            .volumes = from_text(in.getCondition().getVolumes()),
                            .certificate = read_certificate_expiry(decoding, in.getCondition())};
    case Wire::EXECUTOR_MESSAGE: return read_executor_message(decoding, in.getExecutorMessage());
    case Wire::ACCESS_QUESTION: return read_access_query(decoding, in.getAccessQuestion());
    case Wire::ACCESS_VERDICT: {
      AccessVerdict verdict{.id = in.getAccessVerdict().getId(),
                            .is_enforced = in.getAccessVerdict().getIsEnforced(),
                            .refusal = from_text(in.getAccessVerdict().getRefusal())};
      verdict.image_allowance.team = from_text(in.getAccessVerdict().getImageTeam());
      verdict.image_allowance.bytes = in.getAccessVerdict().getImageBytes();
      for (const std::uint64_t id : in.getAccessVerdict().getRemovedMembers()) {
        verdict.removed_members.emplace_back(id);
      }
      for (const auto master : in.getAccessVerdict().getMasters()) {
        verdict.masters.push_back(read(decoding, master));
      }
      return verdict;
    }
    case Wire::DISK_WATCH_LIST: return read_fields<DiskWatchList>(decoding, in.getDiskWatchList());
    case Wire::LOAD_REPORT: return read_fields<LoadReport>(decoding, in.getLoadReport());
    case Wire::DISK_REPORT: return read_fields<DiskReport>(decoding, in.getDiskReport());
    case Wire::DISK_VERDICT: return read_fields<DiskVerdict>(decoding, in.getDiskVerdict());
    case Wire::JOB_FILES_QUERY: return read_fields<JobFilesQuery>(decoding, in.getJobFilesQuery());
    case Wire::JOB_FILES_RELEASE:
      return read_fields<JobFilesRelease>(decoding, in.getJobFilesRelease());
    case Wire::TASK_TOKEN:
      return TaskToken{.task = read_id<TaskId>(decoding, in.getTaskToken().getTask(), "task"),
                       .token = from_text(in.getTaskToken().getToken())};
    case Wire::LEASE_RENEWAL: return LeaseRenewal{.asked_at = Duration(in.getLeaseRenewal())};
    case Wire::OPEN_RELAY: return OpenRelay{.ticket = in.getOpenRelay()};
    case Wire::REMOVE_VOLUME: return RemoveAgentVolume{.volume = from_text(in.getRemoveVolume())};
    case Wire::VOLUME_REMOVAL:
      return VolumeRemoval{.volume = from_text(in.getVolumeRemoval().getVolume()),
                           .problem = from_text(in.getVolumeRemoval().getProblem())};
  }
  decoding.fail("its kind is not known here");
  return {};
}

}  // namespace

Bytes encode(const AgentMessage& message) {
  return encode_as<agent::AgentMessage>([&](agent::AgentMessage::Builder root) {
    message.visit([&](const auto& body) { write_message(root, body); });
  });
}

Result<AgentMessage> decode_agent_message(ByteView bytes) {
  return decode_as<agent::AgentMessage>(bytes, Errc::protocol, "message on the agent lane",
                                        read_agent_message);
}

VariantKinds AgentMessageTypes::kinds() { return kinds_of(AgentMessageTypes()); }

}  // namespace cluster::wire
