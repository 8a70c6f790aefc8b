// Runs the client's core against the agents' search on real files.
#include <array>
#include <fstream>

#include "agentlib/access/output_times.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/history/output_search.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "agentlib/retention/log_archive.hpp"
#include "client/history/log_merger.hpp"
#include "scratch_agent.hpp"

namespace cluster::calls {
namespace {

using namespace std::chrono_literals;

// Agent N has the task "web.1.main.N.1", which the masters have forgotten.
struct SearchWorld {
  SearchWorld() {
    for (const char* id : {"0", "1"}) {
      wire::AgentRow& row = agents.rows.emplace_back();
      row.record.id = AgentId(id);
      row.connected = true;
    }
  }

  static TaskKey task_on(std::size_t agent) {
    return {jobs_framework(), TaskId("web.1.main." + std::to_string(agent) + ".1")};
  }
  std::string sandbox(std::size_t agent) const {
    return agentlib::sandbox_directory(disks[agent].directory, task_on(agent));
  }

  void write(std::size_t agent, std::int64_t second, const std::string& text) {
    std::filesystem::create_directories(sandbox(agent));
    const agentlib::OutputTime time{sizes[agent], second * 1000};
    std::ofstream(sandbox(agent) + "/../stdout.times", std::ios::app)
        .write(reinterpret_cast<const char*>(&time), sizeof time);
    std::ofstream(sandbox(agent) + "/stdout", std::ios::app) << text;
    sizes[agent] += text.size();
  }

  // Each call stands for another process of the agent.
  agentlib::LogArchive archive(std::size_t agent) const {
    return {disks[agent].directory, {.age_max = 1h}, 1h, [](const std::string& path) {
              std::filesystem::remove_all(path);
            }};
  }
  void remove_sandbox(std::size_t agent, WallTime ended_at) const {
    archive(agent).add(task_on(agent), ended_at, false);
    std::filesystem::remove_all(agentlib::parent_of_sandbox(sandbox(agent)));
  }

  Result<wire::AdminBody> respond(const LogMerger::Request& request) const {
    if (request.agent.id.value() == silent) return Error{Errc::timed_out, "silent"};
    const std::string& directory = disks.at(std::stoul(request.agent.id.value())).directory;
    if (const auto* list = request.body.get_if<wire::ListLoggedTasks>())
      return wire::AdminBody(wire::LoggedTasks{agentlib::list_logged_tasks(directory, *list)});
    const auto& query = request.body.get<wire::SearchLogs>();
    const std::vector rows(query.cursors.size(), wire::LogMatches{.is_open = are_tasks_open});
    return wire::AdminBody(
        agentlib::search_outputs(directory, query, rows, std::chrono::steady_clock::now() + budget)
            .value());
  }

  std::string search(const LogSearchOptions& options) {
    merger = std::make_unique<LogMerger>(options, wire::JobSelector{.job = "web"}, agents);
    merger->on_tasks({});
    return advance();
  }

  // Returns the lines that the next second brings.
  std::string advance() {
    now += 1s;
    std::string text;
    for (std::deque<LogMerger::Request> open;; open.pop_front()) {
      const LogBatch batch = merger->take_batch().value_or(LogBatch());
      for (const TaskLogLine& line : batch.lines) text += line.text + "\n";
      for (const SkippedAgent& agent : batch.skipped)
        notes.push_back(agent.agent + ": " + agent.problem);
      for (const std::string& warning : batch.warnings) notes.push_back(warning);
      for (LogMerger::Request& request : merger->take_requests(now))
        open.push_back(std::move(request));
      if (open.empty()) return text;
      merger->on_response(open.front(), respond(open.front()), now);
    }
  }

  std::array<ScratchAgent, 2> disks;
  std::array<std::uint64_t, 2> sizes{};
  wire::AgentRows agents;
  std::string silent;
  bool are_tasks_open = true;
  Duration budget = 1h;
  std::unique_ptr<LogMerger> merger;
  std::vector<std::string> notes;
  Time now{};
};

TEST_CASE("a search merges agents by time, within its range and tail", "[logs]") {
  SearchWorld world;
  world.write(1, 1, "a1\n");
  world.write(0, 2, "b2\na");
  world.write(0, 3, "3\n");
  world.write(1, 4, "a4\xff\n");
  world.write(0, 5, "b5");

  CHECK(world.search({}) == "a1\nb2\na3\na4\xef\xbf\xbd\nb5\n");
  CHECK(world.search({.pattern = "a[13]"}) == "a1\na3\n");
  CHECK(world.search({.pattern = "[1-3]", .tail = 2}) == "b2\na3\n");
  CHECK(world.search({.since = WallTime(3s), .until = WallTime(3500ms)}) == "a3\n");
  CHECK(world.search({.tail = 0}).empty());
  CHECK(world.notes.empty());
  CHECK(world.merger->result().value());
}

TEST_CASE("large outputs arrive whole and in order, however little time agents have", "[logs]") {
  SearchWorld world;
  std::string all;
  for (std::size_t i = 1; i <= 300; ++i) {
    const std::string line =
        std::to_string(i) + std::string(i == 298 ? 100'000 : i * 30, '.') + "\n";
    world.write(i % 3 % 2, static_cast<std::int64_t>(i), line);
    all += line;
  }

  CHECK((world.search({}) == all));
  CHECK((world.search({.tail = 100}) == all.substr(all.find("201."))));
  world.budget = 0s;
  CHECK((world.search({}) == all));
  CHECK(world.notes.empty());
  CHECK(world.search({.pattern = R"(^1\.)", .tail = 1}).empty());
  CHECK_THAT(world.notes.at(0), Catch::Contains("ran out of time"));
}

TEST_CASE("a line that spans two rotated files is found", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "x\ntime");
  std::filesystem::rename(world.sandbox(0) + "/stdout",
                          agentlib::output_part_path(world.sandbox(0), "stdout", 0, 6));
  world.write(0, 2, "out\ny\n");

  CHECK(world.search({.pattern = "timeout"}) == "timeout\n");
  CHECK(world.search({.tail = 2}) == "timeout\ny\n");
}

TEST_CASE("following names a silent agent once, and loses none of its lines", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "one\ntw");
  world.write(1, 1, "");
  CHECK(world.search({.follow = true}) == "one\n");

  world.silent = std::to_string(1);
  world.write(1, 2, "late\nunfinished");
  world.write(0, 3, "o\n");
  CHECK(world.advance() == "two\n");
  CHECK(world.advance().empty());
  CHECK(world.notes.size() == 1);

  world.silent.clear();
  CHECK(world.advance() == "late\n");
  world.merger->on_tasks({.is_final = true});
  CHECK(!world.merger->result());
  world.are_tasks_open = false;
  CHECK(world.advance() == "unfinished\n");
  CHECK(world.merger->result().value());
}

TEST_CASE("an unreachable agent is named and not asked, and a search without any response fails",
          "[logs]") {
  SearchWorld world;
  world.write(0, 1, "new\n");
  world.write(1, 1, "old\n");
  world.agents.rows[1].record.state = AgentRecord::State::unreachable;

  CHECK(world.search({}) == "new\n");
  CHECK_THAT(world.notes.at(0), Catch::Contains("it is unreachable"));
  CHECK(world.merger->result().value().error().code == Errc::unreachable);
  world.silent = std::to_string(0);
  CHECK(world.search({}).empty());
  CHECK(world.merger->result().value().error().code == Errc::unreachable);
}

TEST_CASE("output is read only under the role with which it was stored", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "private\n");
  const TaskKey key = SearchWorld::task_on(0);
  agentlib::store_job_role(world.disks[0].directory, key, "red");
  const auto size_as = [&](const char* role) {
    wire::SearchLogs search;
    search.cursors.push_back({.source = {key.framework, key.task, role}});
    return world.respond({{AgentId("0"), {}}, search})
        ->get<wire::LogMatchRows>()
        .rows.at(0)
        .lines.size();
  };

  CHECK(size_as("red") == 8);
  CHECK(size_as("blue") == 0);
  world.remove_sandbox(0, WallTime(1s));
  CHECK(size_as("red") == 8);
  CHECK(size_as("blue") == 0);
}

TEST_CASE("a search reads archived logs, and reports those that it would have read", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "a\n");
  world.write(1, 2, "b\n");
  world.write(0, 3, "c\n");
  world.write(1, 9, "d\n");
  world.remove_sandbox(0, WallTime(4s));
  world.archive(0).collect(WallTime(1h));
  CHECK(world.search({}) == "a\nb\nc\nd\n");

  world.archive(0).collect(WallTime(2h));
  CHECK(world.search({.since = WallTime(8s)}) == "d\n");
  CHECK(world.search({.tail = 1}) == "d\n");
  CHECK(world.notes.empty());
  CHECK(world.search({.tail = 2}) == "b\nd\n");
  REQUIRE(world.notes.size() == 1);
  CHECK_THAT(world.notes[0], Catch::Contains("the logs of 1 task of web.1 were removed"));
  CHECK(world.merger->result().value().error().code == Errc::truncated);
  // Earlier clients would take a gap for a task.
  CHECK(agentlib::list_logged_tasks(world.disks[0].directory, {}).empty());
}

TEST_CASE("an archived log with a torn record is still read, and expires", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "a\n");
  world.remove_sandbox(0, WallTime(1s));
  const std::string log =
      agentlib::archived_log_directory(world.disks[0].directory, SearchWorld::task_on(0));
  std::filesystem::resize_file(log + "/record", 3);

  CHECK(world.search({}) == "a\n");
  world.archive(0).collect(WallTime::max());
  CHECK(!std::filesystem::exists(log));
}

TEST_CASE("a search reports the beginning that rotation has removed, if it is in range", "[logs]") {
  SearchWorld world;
  world.write(0, 1, "a\n");
  std::filesystem::remove(world.sandbox(0) + "/stdout");
  world.write(0, 5, "b\n");
  std::filesystem::rename(world.sandbox(0) + "/stdout",
                          agentlib::output_part_path(world.sandbox(0), "stdout", 2, 4));
  world.write(0, 6, "c\n");

  CHECK(world.search({.since = WallTime(4s)}) == "b\nc\n");
  CHECK(world.search({.tail = 2}) == "b\nc\n");
  CHECK(world.notes.empty());
  CHECK(world.search({}) == "b\nc\n");
  CHECK(world.search({.tail = 3}) == "b\nc\n");
  CHECK(world.notes.size() == 2);
  CHECK(world.merger->result().value().error().code == Errc::truncated);
}

}  // namespace
}  // namespace cluster::calls
