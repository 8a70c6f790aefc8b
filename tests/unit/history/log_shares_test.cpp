// Tests whose logs an agent removes first, and what it remembers of them.
#include "agentlib/retention/log_shares.hpp"

#include "agentlib/retention/log_gaps.hpp"
#include "api/model/job_task_ids.hpp"
#include "tests/catch.hpp"

namespace cluster::agentlib {
namespace {

struct SharedLogs {
  void add(const std::string& job, std::uint64_t bytes, const std::string& role = "*",
           bool is_tail = false) {
    now += std::chrono::seconds(1);
    shares.put({{jobs_framework(), TaskId(job + ".main.0.1")}, role, now, bytes, is_tail, is_tail});
  }
  std::string victims() {
    std::string jobs;
    while (const ArchivedLog* log = shares.next_victim()) {
      jobs += job_of_task_id(log->key.task.value()).value() + " ";
      shares.erase(log->key);
    }
    CHECK(shares.bytes() == 0);
    return jobs;
  }

  LogShares shares;
  WallTime now;
};

TEST_CASE("the largest job loses its oldest log, over all its runs", "[logs]") {
  SharedLogs logs;
  logs.add("web.1", 15);
  for (const char* job : {"a-1f0c9a3b", "a.20260101T000000Z", "a.7"}) logs.add(job, 10);
  CHECK(logs.victims() == "a-1f0c9a3b a.20260101T000000Z web.1 a.7 ");
}

TEST_CASE("a role gets no more space for logs by using many names", "[logs]") {
  SharedLogs logs;
  logs.add("web.1", 15, "red");
  for (const char* job : {"b", "a", "c"}) logs.add(job, 10, "blue");
  CHECK(logs.victims() == "b a web.1 c ");
}

TEST_CASE("a role gets no more space for logs by using many subroles", "[logs]") {
  SharedLogs logs;
  logs.add("web.1", 15, "red");
  for (const std::string job : {"a", "b", "c"}) logs.add(job, 10, "blue/" + job);
  CHECK(logs.victims() == "a b web.1 c ");
}

TEST_CASE("the tails of failures keep up to half of a job's space", "[logs]") {
  SharedLogs logs;
  for (const char* job : {"a.1", "a.2"}) logs.add(job, 10, "*", true);
  for (const char* job : {"a.3", "a.4"}) logs.add(job, 10);
  CHECK(logs.victims() == "a.3 a.1 a.4 a.2 ");
}

TEST_CASE("the gaps of many runs are merged, and displace no other job's", "[logs]") {
  LogGaps gaps;
  gaps.add({"web.1", "red"}, {1, WallTime()});
  for (int run = 1; run <= 3000; ++run)
    gaps.add({"cron." + std::to_string(run), "*"}, {1, WallTime(std::chrono::seconds(run))});

  std::uint64_t tasks = 0;
  for (const auto& [owner, gap] : gaps.all()) tasks += gap.tasks;
  CHECK(tasks == 3001);
  CHECK(gaps.all().size() <= LogGaps::jobs_max);
  CHECK(gaps.all().contains({"web", "red"}));
  CHECK((LogGaps::decode(gaps.encode()).all() == gaps.all()));
}

}  // namespace
}  // namespace cluster::agentlib
