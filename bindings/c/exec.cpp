// The input and output of commands in tasks, as plain bytes.
#include "bindings/c/client.hpp"
#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

Pending exec_output_event(std::uint64_t tag, ExecEvent given) {
  struct Kept {
    ExecEvent event;
    cluster_exec_output row{};
  };
  auto kept = std::make_shared<Kept>();
  const ExecEvent& event = kept->event = std::move(given);
  const TaskExit exit = event.exit.value_or(TaskExit());
  kept->row = {.output = slice(event.output.view()),
               .error = slice(event.error.view()),
               .message = event.message.c_str(),
               .has_exit = event.exit ? 1 : 0,
               .exit_code = exit.code,
               .exit_signal = exit.signal};
  Pending pending = event_of(tag, CLUSTER_EVENT_DONE);
  if (event.has_ended) pending.event.flags = CLUSTER_FLAG_ENDED;
  set_item(pending, kept, kept->row);
  return pending;
}

}  // namespace

int32_t cluster_exec_write(cluster_client* client, const char* session, cluster_slice data,
                           uint64_t tag) {
  return start_raw_call(client, tag, [&](const RawCall& call) {
    call.client.exec_api()
        .write({.id = text(session)}, Bytes(view(data)))
        .then([end = call.end, tag](const Result<void>& done) {
          end(done ? event_of(tag, CLUSTER_EVENT_DONE) : failure(tag, done.error()));
        });
  });
}

int32_t cluster_exec_read(cluster_client* client, const char* session, uint64_t tag) {
  return start_raw_call(client, tag, [&](const RawCall& call) {
    // The session has the position, so each read can have a stream of its own.
    const auto stream =
        std::make_shared<Stream<ExecEvent>>(call.client.exec_api().output({.id = text(session)}));
    stream->next().then(
        [stream, end = call.end, tag](const Result<std::optional<ExecEvent>>& event) {
          if (!event) return end(failure(tag, event.error()));
          end(exec_output_event(tag, event->value_or(ExecEvent{.has_ended = true})));
        });
  });
}
