#include <fstream>
#include <random>

#include "agentlib/history/usage_file.hpp"
#include "agentlib/history/usage_meter.hpp"
#include "api/model/job.hpp"
#include "api/wire/spec_codec.hpp"
#include "client/history/size_advice.hpp"
#include "scratch_agent.hpp"

namespace cluster::agentlib {
namespace {

using namespace std::chrono_literals;

constexpr WallTime midnight(24h * 20'000);

UsageFrame busy_sample(WallTime at, const std::string& job = "web.1") {
  UsageFrame frame{.at = at, .observed_ms = 10'000};
  frame.jobs[{job, "*"}] = {.task_ms = 10'000, .cpu_us = 5'000'000};
  return frame;
}

std::vector<wire::UsageHistoryRow> rows_in(const ScratchAgent& agent,
                                           const wire::GetUsageHistory& query) {
  return UsageFile(agent.directory).query(query, [](const JobOwner&) { return true; }).rows;
}

TEST_CASE("the usage file keeps a week and never grows", "[usage]") {
  ScratchAgent agent;
  UsageFile file(agent.directory);
  REQUIRE(file.add(busy_sample(midnight - 240h)));
  const auto size = std::filesystem::file_size(agent.directory + "/usage");

  for (WallTime at = midnight - 239h; at <= midnight; at += 1h) REQUIRE(file.add(busy_sample(at)));

  CHECK(std::filesystem::file_size(agent.directory + "/usage") == size);
  CHECK(size < 24'000'000);
  const auto week = rows_in(agent, {.until = midnight, .step = 1h});
  REQUIRE(week.size() == 169);
  CHECK(week.front().point == UsagePoint{.at = midnight - 168h, .tasks = 1, .cpus = 0.5});
  CHECK(rows_in(agent, {.until = midnight - 169h, .step = 1h}).empty());
}

TEST_CASE("versions of a service add up, and other jobs and projects stay apart", "[usage]") {
  ScratchAgent agent;
  WallTime at = midnight;
  for (const char* job : {"web.1", "web.2", "web.api.1", "shop~web.1"})
    REQUIRE(UsageFile(agent.directory).add(busy_sample(at += 10s, job)));
  const auto tasks = [&](const wire::JobSelector& jobs) {
    return rows_in(agent, {.jobs = jobs, .until = at, .step = 5min}).at(0).point.tasks;
  };

  CHECK(tasks({}) == 1);
  CHECK(tasks({.job = "web"}) == 0.5);
  CHECK(tasks({.project = "shop"}) == 0.25);
  CHECK(tasks({.project = "default"}) == 0.75);
}

TEST_CASE("damage to the usage file loses only the slot that it hits", "[usage]") {
  ScratchAgent agent;
  const WallTime first(wire::usage_fine_age * 200'000);
  for (const auto later : {0s, 10s})
    REQUIRE(UsageFile(agent.directory).add(busy_sample(first + later)));

  std::fstream(agent.directory + "/usage").seekp(18).put('!');

  const auto rows = rows_in(agent, {.until = first + 1min, .step = 10s});
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].point.at == first + 10s);
}

TEST_CASE("a slot holds 200 services, and keeps the totals of any number of jobs", "[usage]") {
  std::mt19937_64 random(1);
  UsageFrame frame{.at = midnight, .observed_ms = 300'000};
  for (int i = 0; i < 200; ++i) {
    frame.jobs[{"project~service-" + std::to_string(random() % 100'000'000) + ".12",
                "team/backend"}] = {
        300'000,    random() % 300'000'000, 150'000'000,         random() % (1ull << 38),
        1ull << 38, random() % 1000,        random() % 1'000'000};
  }
  CHECK(decode_usage_slot(encode_usage_slot(frame)) == frame);

  for (int i = 0; i < 2000; ++i) frame.jobs[{std::to_string(random()), "*"}] = {.task_ms = 1};
  const std::string slot = encode_usage_slot(frame);

  CHECK(slot.size() <= usage_slot_size);
  const UsageFrame stored = decode_usage_slot(slot).value();
  UsageSums total;
  for (const auto& [owner, sums] : stored.jobs) total.add(sums);
  CHECK(total.task_ms == 200 * 300'000 + 2000);
}

TEST_CASE("CPU time is counted once across restarts of the agent and the task", "[usage]") {
  const TaskSpec spec{.id = TaskId("t"), .job = JobRef{JobId("web.1")}, .job_role = "team"};
  const OpenTask task{{jobs_framework(), spec.id}, wire::encode(spec)};
  UsageMeter meter({task});
  const auto sample = [&](Duration cpu, const std::vector<UsageSample::Ended>& ended) {
    const TaskUsage usage{.framework = jobs_framework(), .task = spec.id, .cpu_user = cpu};
    return meter.on_sample({.elapsed = 10s, .open = {task}, .usage = {usage}, .ended = ended})
        .jobs.at({"web.1", "team"});
  };

  CHECK(sample(100s, {}).cpu_us == 0);
  CHECK(sample(103s, {}).millicpus_peak == 300);
  const UsageSums killed = sample(104s, {{task, {64 << 20, 105s}}});
  CHECK(killed.cpu_us == 2'000'000);
  CHECK(killed.memory_peak_kib == 64 << 10);
  CHECK(sample(1s, {}).cpu_us == 1'000'000);
}

TEST_CASE("size advice needs enough evidence", "[usage]") {
  calls::ServiceSize size{
      .service = "web", .job = "web.2", .reserved = Resources::parse("cpus:2;mem:1024").value()};
  const auto advice = [&](const char* job, Duration observed, double cpus,
                          std::uint64_t mebibytes) {
    size.usage = {{job,
                   observed,
                   {.tasks = 1,
                    .cpus = cpus,
                    .task_cpus_peak = cpus,
                    .task_memory_peak_bytes = mebibytes << 20}}};
    std::string text;
    for (const Finding& finding : calls::size_advice(size)) text += finding.todo.back();
    return text;
  };

  CHECK(advice("web.2", 48h, 1, 600).empty());
  CHECK(advice("web.2", 1min, 2, 1024) ==
        "Consider `mem = 1536` in its job file. Give it at least that, because its limit hides the "
        "real need.");
  CHECK(advice("web.2", 1h, 2, 600) == "Consider `cpus = 3` in its job file.");
  CHECK(advice("web.1", 1h, 2, 1024).empty());
  CHECK(advice("web.2", 1h, 0.25, 100).empty());
  CHECK(advice("web.2", 48h, 0.25, 100) ==
        "Consider `mem = 160` in its job file.Consider `cpus = 0.4` in its job file.");
  size.is_complete = false;
  CHECK(advice("web.2", 48h, 0.25, 100).empty());
  size.mem_max = 2048;
  CHECK(advice("web.2", 1min, 1, 1024).empty());
  CHECK(advice("web.2", 1min, 1, 2048).starts_with("Consider `mem_max = 3072`"));
}

}  // namespace
}  // namespace cluster::agentlib
