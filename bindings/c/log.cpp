#include "bindings/c/log.hpp"

#include "bindings/c/followers.hpp"
#include "bindings/c/machine.hpp"
#include "bindings/c/options.hpp"
#include "bindings/c/sim.hpp"
#include "bindings/c/state.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

MemberRole role_of(std::int32_t role) { return static_cast<MemberRole>(role); }

Pending members_event(std::uint64_t tag, Members members) {
  struct Kept {
    Members members;
    std::vector<cluster_member> rows;
    std::vector<cluster_member_details> details;
  };
  auto kept = std::make_shared<Kept>();
  kept->members = std::move(members);
  for (const MemberInfo& member : kept->members.members) {
    cluster_member row{};
    row.id = member.id.value();
    row.host = member.endpoint.host.c_str();
    row.port = member.endpoint.port;
    row.role = static_cast<std::uint8_t>(member.role);
    row.has_joined = member.has_joined;
    row.is_heard = member.is_heard;
    row.chosen_end = member.chosen_end.value();
    kept->rows.push_back(row);
    kept->details.push_back({member.label.c_str(), member.priority, 0});
  }
  Pending pending = event_of(tag, CLUSTER_EVENT_MEMBERS, kept->members.since.value());
  set_items(pending, kept, kept->rows);
  pending.event.handle = kept->details.data();
  return pending;
}

std::int32_t change(cluster_log* log, MemberEdit edit, const cluster_call* given,
                    std::uint64_t tag) {
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_MEMBERS,
                log->log->change_members({edit}, call->call),
                [tag](Members members) { return members_event(tag, std::move(members)); });
}

std::int32_t end_snapshot(cluster_log* log, std::uint64_t snapshot, Result<void> status) {
  if (auto code = refusal_of(log)) return code;
  if (!log->machine) return refuse(Errc::unsupported, "this log has no state machine");
  auto ended = log->machine->end_snapshot(snapshot, std::move(status));
  return ended ? CLUSTER_OK : refuse(ended.error());
}

bool is_role(std::int32_t role) { return role >= CLUSTER_VOTER && role <= CLUSTER_LEARNER; }

std::int32_t refuse_role(std::int32_t role) {
  return refuse(Errc::invalid_argument, "there is no role " + std::to_string(role) +
                                            "; take CLUSTER_VOTER, _WITNESS or _LEARNER");
}

}  // namespace

cluster_log::~cluster_log() {
  own.reset();
  if (functions) functions->detach();
}

std::int32_t cluster::c::refusal_of(const cluster_log* log) {
  if (auto code = refusal_of<cluster_log>(log)) return code;
  if (log->log != nullptr) return CLUSTER_OK;
  return refuse(
      Errc::unsupported,
      "this registry was connected, or its copy only works: it is no member, and has no log");
}

std::int32_t cluster::c::open_log(const cluster_runtime& runtime, const cluster_log_options* given,
                                  LogOwner owner, cluster_log** out,
                                  const std::function<Result<Log>(LogOptions)>& open) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto options = taken_log_options(given, owner);
  if (!options) return refuse(options.error());
  const auto known =
      *taken(given, cluster_log_options CLUSTER_LOG_OPTIONS_INIT, "cluster_log_options");
  set_snapshots(*options, runtime);
  options->serve_clients = known.serve_clients != 0;
  auto handle = std::make_unique<cluster_log>();
  handle->queue = runtime.queue;
  if (known.has_state_machine != 0) {
    handle->machine =
        std::make_unique<Machine>(runtime.queue, known.machine_tag, handle->is_closing);
    options->state_machine = handle->machine.get();
  } else if (known.state != nullptr) {
    auto functions = StateFunctions::take(known.state);
    if (!functions) return refuse(functions.error());
    handle->functions = *std::move(functions);
    handle->state = state_calling(handle->functions);
    options->state = handle->state.get();
  }
  auto log = open(*std::move(options));
  if (!log) return refuse(log.error());
  handle->log = &handle->own.emplace(*std::move(log));
  if (!handle->machine && !handle->state) handle->followers = std::make_shared<Followers>(*handle);
  *out = handle.release();
  return CLUSTER_OK;
}

int32_t cluster_log_open(cluster_runtime* runtime, const cluster_log_options* given,
                         cluster_log** out) {
  if (auto code = refusal_of(runtime)) return code;
  return open_log(*runtime, given, LogOwner::program, out, [&](LogOptions options) {
    return Log::open(*runtime->runtime, std::move(options));
  });
}

void cluster_log_close(cluster_log* log) {
  if (!is_usable(log) || !log->own) return;
  *log->is_closing = true;
  log->queue->wake_sources();
  if (log->machine) log->machine->close();
  if (log->followers) log->followers->close();
  delete log;
}

int32_t cluster_log_append(cluster_log* log, cluster_slice data, const cluster_call* given,
                           uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(log->queue, tag, log->log->append(Bytes(view(data)), call->call));
}

int32_t cluster_log_append_all(cluster_log* log, const cluster_slice* entries, size_t count,
                               const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  if (entries == nullptr && count > 0) return refuse(Errc::invalid_argument, "`entries` is NULL");
  std::vector<Bytes> copies;
  copies.reserve(count);
  for (std::size_t i = 0; i < count; ++i) copies.emplace_back(view(entries[i]));
  return answer(log->queue, tag, CLUSTER_EVENT_POSITIONS,
                log->log->append(std::move(copies), call->call),
                [tag](const std::vector<Position>& positions) {
                  auto kept = std::make_shared<std::vector<std::uint64_t>>();
                  for (Position at : positions) kept->push_back(at.value());
                  Pending pending = event_of(tag, CLUSTER_EVENT_POSITIONS);
                  set_items(pending, kept, *kept);
                  return pending;
                });
}

int32_t cluster_log_read(cluster_log* log, uint64_t from, uint64_t to, size_t bytes_max,
                         const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_entries(log->queue, tag,
                        log->log->read(Position(from), Position(to), bytes_max, call->call));
}

int32_t cluster_log_catch_up(cluster_log* log, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_range(log->queue, tag, log->log->catch_up(call->call));
}

int32_t cluster_log_follow(cluster_log* log, uint64_t from, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  if (!log->followers) {
    return refuse(Errc::unsupported,
                  "a log with a state machine is not followed: its entries are "
                  "that state machine's");
  }
  log->followers->follow(Position(from), tag);
  return CLUSTER_OK;
}

int32_t cluster_log_wait(cluster_log* log, uint64_t from, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  if (!log->followers) {
    return refuse(Errc::unsupported,
                  "a log with a state machine has no followers: its entries are "
                  "that state machine's");
  }
  log->followers->wait(Position(from), tag);
  return CLUSTER_OK;
}

int32_t cluster_log_watch_leadership(cluster_log* log, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  log->log->watch_leadership([queue = log->queue, tag](const Leadership& leadership) {
    queue->push(leadership_event(tag, leadership));
  });
  return CLUSTER_OK;
}

int32_t cluster_log_watch_health(cluster_log* log, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  log->log->watch_health([queue = log->queue, tag](const Health& health) {
    Pending pending = event_of(tag, CLUSTER_EVENT_HEALTH);
    if (health.is_live) pending.event.flags |= CLUSTER_FLAG_LIVE;
    if (health.is_ready) pending.event.flags |= CLUSTER_FLAG_READY;
    set_text(pending, health.reason);
    queue->push(std::move(pending));
  });
  return CLUSTER_OK;
}

int32_t cluster_log_truncate(cluster_log* log, uint64_t to, const cluster_call* given,
                             uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(log->queue, tag, log->log->truncate(Position(to), call->call));
}

int32_t cluster_log_take_snapshot(cluster_log* log, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(log->queue, tag, log->log->take_snapshot(call->call));
}

int32_t cluster_log_read_barrier(cluster_log* log, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_DONE, log->log->read_barrier(call->call),
                [tag, is_closing = log->is_closing](Position end) {
                  // The machine of a closing log drops its entries.
                  if (*is_closing) return failure(tag, {Errc::closed, "the log was closed"});
                  return event_of(tag, CLUSTER_EVENT_DONE, end.value());
                });
}

int32_t cluster_log_members(cluster_log* log, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  log->queue->push(members_event(tag, log->log->members()));
  return CLUSTER_OK;
}

int32_t cluster_log_add_member(cluster_log* log, const char* host, uint16_t port, int32_t role,
                               const cluster_call* given, uint64_t tag) {
  return cluster_log_add_host(log, 0, host, port, role, given, tag);
}

int32_t cluster_log_add_host(cluster_log* log, uint64_t id, const char* host, uint16_t port,
                             int32_t role, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  if (!is_role(role)) return refuse_role(role);
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_TOKEN,
                log->log->add_member({{text(host), port}, role_of(role), NodeId(id)}, call->call),
                [tag](const JoinToken& token) {
                  Pending pending = event_of(tag, CLUSTER_EVENT_TOKEN);
                  set_text(pending, to_string(token));
                  return pending;
                });
}

int32_t cluster_log_replace_member(cluster_log* log, uint64_t from, uint64_t to,
                                   const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_MEMBERS,
                log->log->replace_member(NodeId(from), NodeId(to), call->call),
                [tag](Members members) { return members_event(tag, std::move(members)); });
}

int32_t cluster_log_set_role(cluster_log* log, uint64_t member, int32_t role,
                             const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  if (!is_role(role)) return refuse_role(role);
  return change(log, SetMemberRole{NodeId(member), role_of(role)}, given, tag);
}

int32_t cluster_log_remove_member(cluster_log* log, uint64_t member, const cluster_call* given,
                                  uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  return change(log, RemoveMember{NodeId(member)}, given, tag);
}

int32_t cluster_log_set_address(cluster_log* log, uint64_t member, const char* host, uint16_t port,
                                const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  return change(log, SetMemberEndpoint{NodeId(member), {text(host), port}}, given, tag);
}

int32_t cluster_log_set_priority(cluster_log* log, uint32_t priority) {
  if (auto code = refusal_of(log)) return code;
  log->log->set_priority(priority);
  return CLUSTER_OK;
}

int32_t cluster_log_transfer(cluster_log* log, uint64_t member, const cluster_call* given,
                             uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_LEADERSHIP,
                log->log->transfer_leadership(NodeId(member), call->call),
                [tag](const Leadership& leadership) { return leadership_event(tag, leadership); });
}

int32_t cluster_log_start_writer(cluster_log* log, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer(log->queue, tag, CLUSTER_EVENT_WRITER, log->log->start_writer(call->call),
                [tag, queue = log->queue](Log::Writer writer) {
                  Pending pending = event_of(tag, CLUSTER_EVENT_WRITER, writer.term());
                  pending.event.handle = new cluster_writer{queue, std::move(writer)};
                  pending.discard = [](void* handle) {
                    delete static_cast<cluster_writer*>(handle);
                  };
                  return pending;
                });
}

int32_t cluster_writer_append(cluster_writer* writer, cluster_slice data, const cluster_call* given,
                              uint64_t tag) {
  if (auto code = refusal_of(writer)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(writer->queue, tag, writer->writer.append(Bytes(view(data)), call->call));
}

void cluster_writer_close(cluster_writer* writer) {
  if (is_usable(writer)) delete writer;
}

int32_t cluster_log_read_status(cluster_log* log, cluster_log_status* out) {
  if (auto code = refusal_of(log)) return code;
  if (out == nullptr || out->size < sizeof out->size) {
    return refuse(Errc::invalid_argument, "`status` is NULL, or its size is not set");
  }
  const Leadership leadership = log->log->leadership();
  const LogRange range = log->log->range();
  const Health health = log->log->health();
  cluster_log_status status{};
  status.size = out->size;
  status.self = log->log->self().value();
  status.first = range.first.value();
  status.end = range.end.value();
  status.term = leadership.term;
  status.leader = leadership.leader.value();
  status.is_leader = leadership.is_self;
  status.is_live = health.is_live;
  status.is_ready = health.is_ready;
  health.reason.copy(status.reason, sizeof status.reason - 1);
  std::memcpy(out, &status, std::min(out->size, sizeof status));
  return CLUSTER_OK;
}

int32_t cluster_snapshot_write(cluster_log* log, uint64_t snapshot, cluster_slice data) {
  if (auto code = refusal_of(log)) return code;
  if (!log->machine) return refuse(Errc::unsupported, "this log has no state machine");
  auto written = log->machine->write_snapshot(snapshot, view(data));
  return written ? CLUSTER_OK : refuse(written.error());
}

int32_t cluster_snapshot_end(cluster_log* log, uint64_t snapshot, int32_t error) {
  if (error == CLUSTER_OK) return end_snapshot(log, snapshot, {});
  return end_snapshot(log, snapshot,
                      Error{taken_error(error), "the state machine gave up its snapshot"});
}

int32_t cluster_snapshot_fail(cluster_log* log, uint64_t snapshot, const char* why) {
  return end_snapshot(log, snapshot, Error{Errc::failed, text(why)});
}

size_t cluster_log_metrics(cluster_log* log, char* to, size_t capacity) {
  if (!is_usable(log)) return 0;
  return give_text(to_prometheus(log->log->metrics()), to, capacity);
}
