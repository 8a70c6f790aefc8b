#include "node/gateway/web/event_stream.hpp"

#include <algorithm>
#include <utility>

#include "base/text/parse.hpp"
#include "cluster/client/json.hpp"
#include "master/operator/service.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {
namespace {

constexpr int change_wait_max = 60;                       // Seconds.
constexpr Duration heartbeat = std::chrono::seconds(15);  // Proxies close silent connections.
constexpr Duration client_pause = std::chrono::milliseconds(100);
constexpr std::size_t events_waiting_max = 4u
                                           << 20;  // No further changes are read for a slow client.

const FieldTable<wire::ChangedRow>& changed_row_table() {
  using Row = wire::ChangedRow;
  static const auto& table = *new FieldTable<Row>(
      "ChangedRow", "The new row of a list; null if it was removed.",
      {{"table", &Row::table},
       {"key", &Row::key},
       {"row", [](const Row& row) { return RawJson{row.row.empty() ? "null" : row.row}; },
        SchemaType{"AgentRow|FrameworkRow|RoleRow|JobRow|TaskRow|ServiceRow|null"}}});
  return table;
}

}  // namespace

const FieldTable<wire::ChangesAnswer>& changes_table() {
  using Row = wire::ChangesAnswer;
  static const auto& table = *new FieldTable<Row>(
      "Changes",
      "With `is_reset`, forget all rows first. With `is_partial`, more rows follow at once.",
      {{"cursor", &Row::cursor},
       {"position", &Row::position},
       {"is_reset", &Row::is_reset},
       {"is_partial", &Row::is_partial},
       {"rows", &Row::rows, changed_row_table()}});
  return table;
}

EventStreams::EventStreams(const MasterParts& parts)
    : parts_(parts), alarm_(parts.host.make_alarm([this] { look_at_slow(); })) {}

std::string changes_json(const wire::ChangesAnswer& changes) {
  return changes_table().json(changes);
}

void EventStreams::respond(const WebCall& call) const {
  const std::string wait = call.parameter("wait");
  const std::optional<int> seconds = wait.empty() ? 0 : to_number<int>(wait);
  if (!seconds) return call.refuse(Errc::invalid_argument, "wait is a number of seconds");
  parts_.operators.handle(
      call.request_for(
          wire::GetChanges{.cursor = call.parameter("cursor"),
                           .wait = std::chrono::seconds(std::clamp(*seconds, 0, change_wait_max))}),
      [call](const wire::AdminBody& answer) {
        if (const auto* changes = answer.get_if<wire::ChangesAnswer>()) {
          return call.respond(changes_json(*changes));
        }
        const auto* failed = answer.get_if<wire::Failure>();
        call.refuse(failed ? failed->error
                           : Error{Errc::no_leader, "this master has stopped leading"});
      });
}

void EventStreams::open(const WebCall& call) {
  std::string cursor(call.request.header("last-event-id"));
  if (cursor.empty()) cursor = call.parameter("cursor");
  const auto stream = std::make_shared<Stream>();
  stream->call = call;
  stream->call.reply.reset();
  stream->cursor = std::move(cursor);
  stream->http = call.reply->stream(
      {.content_type = "text/event-stream", .headers = {{"Cache-Control", "no-store"}}});
  stream->http->on_closed([gone = stream->gone]() mutable { gone.request_stop(); });
  read_next(stream);
}

void EventStreams::read_next(const std::shared_ptr<Stream>& stream) {
  if (stream->gone.stop_requested()) return;
  operators::Request request = stream->call.request_for(
      wire::GetChanges{.cursor = stream->cursor, .wait = heartbeat}, stream->gone.get_token());
  parts_.operators.handle(
      std::move(request), [&host = parts_.host, on_answer = lifeline_.guard(
                                                    [this, stream](const wire::AdminBody& answer) {
                                                      send(stream, answer);
                                                    })](wire::AdminBody answer) {
        host.post([on_answer, answer = std::move(answer)]() mutable { on_answer(answer); });
      });
}

void EventStreams::send(const std::shared_ptr<Stream>& stream, const wire::AdminBody& answer) {
  const auto* changes = answer.get_if<wire::ChangesAnswer>();
  if (changes == nullptr) {  // Another master leads now, or the caller has lost its rights.
    const auto* failed = answer.get_if<wire::Failure>();
    if (failed != nullptr) {
      stream->http->write("event: failure\ndata: " + error_to_json(failed->error) + "\n\n");
    }
    return stream->http->close();
  }
  stream->cursor = changes->cursor;
  const bool is_news = !changes->rows.empty() || changes->is_reset;
  const bool is_open =
      stream->http->write(is_news ? "id: " + changes->cursor +
                                        "\nevent: changes\ndata: " + changes_json(*changes) + "\n\n"
                                  : ":\n\n");
  if (!is_open) return;
  if (stream->http->waiting_bytes() <= events_waiting_max) return read_next(stream);
  wait_for(stream);
}

// Looks again until the client has read most of what was sent.
void EventStreams::wait_for(const std::shared_ptr<Stream>& stream) {
  slow_.push_back(stream);
  alarm_->set(parts_.host.now() + client_pause);
}

void EventStreams::look_at_slow() {
  for (const std::shared_ptr<Stream>& stream : std::exchange(slow_, {})) {
    stream->http->waiting_bytes() > events_waiting_max && !stream->gone.stop_requested()
        ? wait_for(stream)
        : read_next(stream);
  }
}

}  // namespace cluster::gateway
