#include "client/tasks/log_reader.hpp"

#include "base/reasons/reasons.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

using namespace std::chrono_literals;

wire::TaskRow logged_task(std::uint32_t index, std::uint32_t attempt, TaskState state) {
  return {.key = {jobs_framework(), TaskId(std::to_string(index) + "." + std::to_string(attempt))},
          .agent = AgentId("a"),
          .status = {.state = state},
          .job = JobRef{JobId("j"), 0, index, attempt}};
}

struct LogDialogue {
  explicit LogDialogue(bool follow, std::optional<std::uint32_t> tail = {})
      : reader({.follow = follow, .standard_error = false, .tail = tail}) {}

  // Responds to the only request, and returns it.
  wire::ReadTaskLog respond(const Result<wire::LogChunk>& chunk, Duration delay = 1s) {
    now += delay;
    const auto reads = reader.take_reads(now);
    REQUIRE(reads.size() == 1);
    reader.on_response(reads.front(), chunk, now);
    return reads.front().request;
  }
  std::string events() {
    std::string text;
    while (const auto event = reader.take_event()) {
      text.append(event->data.empty() ? word_of(event->kind) : event->data.view()).append(" ");
    }
    return text;
  }
  Errc result() const {
    const auto done = reader.result();
    REQUIRE(done.has_value());
    return *done ? Errc::ok : done->error().code;
  }

  LogReader reader;
  Time now{};
  const Error silence{Errc::unreachable, "no route"};
};

TEST_CASE("a retry is read from its beginning, after the attempt before it", "[logs]") {
  LogDialogue logs(true, 5);
  logs.reader.on_tasks(
      {.rows = {logged_task(0, 1, TaskState::failed), logged_task(0, 2, TaskState::running)}},
      logs.now);
  CHECK(logs.respond(wire::LogChunk{Bytes("a"), 40}).lines == 5);

  logs.reader.on_tasks(
      {.rows = {logged_task(0, 3, TaskState::finished), logged_task(0, 2, TaskState::failed)},
       .is_final = true},
      logs.now);
  logs.events();
  CHECK(logs.respond(wire::LogChunk{Bytes("b"), 41, true}).offset == 41);
  CHECK(logs.respond(wire::LogChunk{Bytes("c"), 0, true}).lines == 0);

  CHECK(logs.events() == "b closed c closed ");
  CHECK(logs.result() == Errc::ok);
}

TEST_CASE("a lossless reader renews its hold without reading, and fails after a gap", "[logs]") {
  LogReader reader({.follow = true, .standard_error = false, .lossless = true}, 7);
  const Time now{};
  reader.on_tasks({.rows = {logged_task(0, 1, TaskState::running)}, .is_final = true}, now);
  reader.on_response(reader.take_reads(now).at(0), wire::LogChunk{Bytes("abc")}, now);

  CHECK(reader.take_holds(now).at(0).request.offset == 3);
  CHECK(reader.take_holds(now + 1s).empty());
  CHECK(reader.take_holds(now + 10s).at(0).request.reader == 7);

  reader.on_response(reader.take_reads(now).at(0), wire::LogChunk{Bytes("z"), 25, true}, now);
  std::string text;
  while (const auto event = reader.take_event()) text += event->is_gap ? "?" : event->data.view();
  CHECK(text == "abc?z");
  CHECK(reader.result().value().error().code == Errc::truncated);
}

TEST_CASE("any reader fails at its end if the beginning that it wants is gone", "[logs]") {
  const bool has_tail = GENERATE(false, true);
  LogDialogue logs(false, has_tail ? std::optional<std::uint32_t>(5) : std::nullopt);
  logs.reader.on_tasks({.rows = {logged_task(0, 1, TaskState::finished)}}, logs.now);

  logs.respond(
      wire::LogChunk{.data = Bytes("z"), .offset = 40, .ended = true, .lacks_start = has_tail});

  CHECK(logs.events() == "opened warning z closed ");
  CHECK(logs.result() == Errc::truncated);
}

TEST_CASE("logs of an unreachable agent fail after one timeout for all its tasks", "[logs]") {
  LogDialogue logs(false);
  logs.reader.on_tasks(
      {.rows = {logged_task(0, 1, TaskState::running), logged_task(1, 1, TaskState::running)}},
      logs.now);

  logs.respond(logs.silence);
  logs.respond(logs.silence, 11s);

  CHECK(logs.reader.take_reads(logs.now).empty());
  CHECK(logs.events() == "opened opened closed closed ");
  CHECK(logs.result() == Errc::unreachable);
}

TEST_CASE("a followed stream that was given up continues when its agent responds again", "[logs]") {
  LogDialogue logs(true);
  logs.reader.on_tasks({.rows = {logged_task(0, 1, TaskState::running)}}, logs.now);
  logs.respond(wire::LogChunk{Bytes("a")});
  logs.respond(logs.silence);
  logs.respond(logs.silence, 1min);
  CHECK(logs.events() == "opened a warning ");
  logs.respond(logs.silence, 2min);
  CHECK(logs.events() == "closed ");

  CHECK(logs.respond(wire::LogChunk{Bytes("b"), 1}, 5s).offset == 1);

  CHECK(logs.events() == "warning b ");
}

TEST_CASE("lost output is a failure unless a retry has replaced it", "[logs]") {
  const bool is_retried = GENERATE(false, true);
  LogDialogue logs(true);
  logs.reader.on_tasks({.rows = {logged_task(0, 1, TaskState::lost)}, .is_final = !is_retried},
                       logs.now);
  logs.respond(logs.silence);

  if (is_retried) {
    logs.reader.on_tasks({.rows = {logged_task(0, 2, TaskState::finished)}, .is_final = true},
                         logs.now);
    logs.respond(wire::LogChunk{Bytes("a"), 0, true});
  }

  logs.events();
  CHECK(logs.result() == (is_retried ? Errc::ok : Errc::unreachable));
}

TEST_CASE("tasks that the masters have forgotten make the logs incomplete", "[logs]") {
  LogDialogue logs(false);
  logs.reader.on_tasks({.launched = 2}, logs.now);
  CHECK(logs.result() == Errc::truncated);
}

TEST_CASE("unread output stops further requests", "[logs]") {
  LogDialogue logs(true);
  logs.reader.on_tasks({.rows = {logged_task(0, 1, TaskState::running)}}, logs.now);
  logs.respond(wire::LogChunk{Bytes(std::string(2 << 20, 'x'))});

  CHECK(logs.reader.take_reads(logs.now).empty());
  logs.events();
  CHECK(logs.reader.take_reads(logs.now).size() == 1);
}

TEST_CASE("output is split where its time changes", "[logs]") {
  LogDialogue logs(true);
  logs.reader.on_tasks({.rows = {logged_task(0, 1, TaskState::running)}}, logs.now);
  logs.respond(wire::LogChunk{.data = Bytes("abcd"),
                              .times = {{1, WallTime(1s)}, {3, WallTime(2s)}, {9, WallTime(3s)}}});
  CHECK(logs.events() == "opened a bc d ");
}

TEST_CASE("a reason for waiting is reported once, whatever its countdown says", "[logs]") {
  LogDialogue logs(true);
  for (const reasons::Statement& why :
       {reasons::launching(), reasons::restart_delay("3.5", "exit code 1"),
        reasons::restart_delay("1", "exit code 1"),
        reasons::no_agent_fits.of("no room in zone a")}) {
    logs.reader.on_tasks({.rows = {{.why = why.text, .why_typed = why.reason}}}, logs.now += 2s);
  }
  CHECK(logs.events() == "waiting waiting ");
}

}  // namespace
}  // namespace cluster::calls
