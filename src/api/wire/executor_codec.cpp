#include "api/wire/common_codec.hpp"
#include "api/wire/executor_messages.hpp"
#include "schema/executor.capnp.h"

namespace cluster::wire {
namespace {

namespace socket = schema::executor;
using SocketMessage = socket::ExecutorSocketMessage;

void write_executor_update(socket::ExecutorUpdate::Builder out, const ExecutorUpdate& update) {
  out.setId(to_text(update.id));
  write(out.initStatus(), update.status);
}

ExecutorUpdate read_executor_update(Decoding& decoding, socket::ExecutorUpdate::Reader in) {
  ExecutorUpdate update{.id = from_text(in.getId()), .status = read(decoding, in.getStatus())};
  if (!update.status.task) decoding.fail("a task's status does not name its task");
  return update;
}

// There is one overload per message; each sets its member of the union.
void write_message(SocketMessage::Builder out, const SubscribeExecutor& message) {
  auto body = out.initSubscribe();
  body.setFramework(to_text(message.framework.value()));
  body.setExecutor(to_text(message.executor.value()));
  auto tasks = body.initTasks(list_size(message.tasks));
  for (unsigned i = 0; i < tasks.size(); ++i) tasks.set(i, to_text(message.tasks[i].value()));
  auto updates = body.initUpdates(list_size(message.updates));
  for (unsigned i = 0; i < updates.size(); ++i) {
    write_executor_update(updates[i], message.updates[i]);
  }
}
void write_message(SocketMessage::Builder out, const ExecutorSubscribed& message) {
  auto body = out.initSubscribed();
  body.setAgent(to_text(message.agent.value()));
  body.setHostname(to_text(message.hostname));
  body.setSpec(to_data(message.spec.view()));
}
void write_message(SocketMessage::Builder out, const ExecutorRefused& message) {
  write(out.initRefused(), message.error);
}
void write_message(SocketMessage::Builder out, const LaunchInExecutor& message) {
  auto body = out.initLaunch();
  body.setTask(to_text(message.task.value()));
  body.setSpec(to_data(message.spec.view()));
}
void write_message(SocketMessage::Builder out, const KillInExecutor& message) {
  auto body = out.initKill();
  body.setTask(to_text(message.task.value()));
  body.setGrace(to_wire(message.grace));
}
void write_message(SocketMessage::Builder out, const ExecutorUpdate& message) {
  write_executor_update(out.initUpdate(), message);
}
void write_message(SocketMessage::Builder out, const ExecutorUpdateStored& message) {
  auto body = out.initUpdateStored();
  body.setTask(to_text(message.task.value()));
  body.setId(to_text(message.id));
}
void write_message(SocketMessage::Builder out, const ExecutorData& message) {
  out.setData(to_data(message.data.view()));
}
void write_message(SocketMessage::Builder out, const ShutDownExecutor& message) {
  out.setShutDown(to_wire(message.grace));
}

SubscribeExecutor read_subscribe_executor(Decoding& decoding,
                                          socket::SubscribeExecutor::Reader in) {
  SubscribeExecutor request{
      .framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
      .executor = read_id<TaskId>(decoding, in.getExecutor(), "executor")};
  for (auto task : in.getTasks()) {
    request.tasks.push_back(read_id<TaskId>(decoding, task, "task"));
  }
  for (auto update : in.getUpdates()) {
    request.updates.push_back(read_executor_update(decoding, update));
  }
  return request;
}

ExecutorSocketMessage read_executor_socket_message(SocketMessage::Reader in, Decoding& decoding) {
  switch (in.which()) {
    case SocketMessage::NONE: break;
    case SocketMessage::SUBSCRIBE: return read_subscribe_executor(decoding, in.getSubscribe());
    case SocketMessage::SUBSCRIBED: {
      auto body = in.getSubscribed();
      return ExecutorSubscribed{.agent = read_id<AgentId>(decoding, body.getAgent(), "agent"),
                                .hostname = from_text(body.getHostname()),
                                .spec = from_data(body.getSpec())};
    }
    case SocketMessage::REFUSED: return ExecutorRefused{.error = read(decoding, in.getRefused())};
    case SocketMessage::LAUNCH:
      return LaunchInExecutor{.task = read_id<TaskId>(decoding, in.getLaunch().getTask(), "task"),
                              .spec = from_data(in.getLaunch().getSpec())};
    case SocketMessage::KILL:
      return KillInExecutor{
          .task = read_id<TaskId>(decoding, in.getKill().getTask(), "task"),
          .grace = read_duration(decoding, in.getKill().getGrace(), "grace period")};
    case SocketMessage::UPDATE: return read_executor_update(decoding, in.getUpdate());
    case SocketMessage::UPDATE_STORED:
      return ExecutorUpdateStored{
          .task = read_id<TaskId>(decoding, in.getUpdateStored().getTask(), "task"),
          .id = from_text(in.getUpdateStored().getId())};
    case SocketMessage::DATA: return ExecutorData{.data = from_data(in.getData())};
    case SocketMessage::SHUT_DOWN:
      return ShutDownExecutor{.grace = read_duration(decoding, in.getShutDown(), "grace period")};
  }
  decoding.fail("its kind is not known here");
  return {};
}

}  // namespace

Bytes encode(const ExecutorSocketMessage& message) {
  return encode_as<SocketMessage>([&](SocketMessage::Builder root) {
    std::visit([&](const auto& body) { write_message(root, body); }, message);
  });
}

Result<ExecutorSocketMessage> decode_executor_message(ByteView bytes) {
  return decode_as<SocketMessage>(bytes, Errc::protocol, "message on an executor's socket",
                                  read_executor_socket_message);
}

}  // namespace cluster::wire
