// Calls to the URLs of failed jobs, decided on a real state.
#include "master/controllers/notices/core.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>

#include "base/random.hpp"
#include "master/state/totals.hpp"
#include "tests/catch.hpp"
#include "tests/unit/job_ends.hpp"

namespace cluster::notices {
namespace {

using Catch::Contains;
using services::HttpAnswer;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

struct NoticeWorld {
  explicit NoticeWorld(NoticeTuning tuned = {}) : tuning(tuned) {
    apply(state.raise_to_served());
    test::add_machine([this](const ClusterCommand& command) { apply(command); });
    lead();
  }

  // A new leader has a new core on the same state.
  void lead() {
    keys = {};
    core.emplace(state, keys, now, Logger(), tuning);
  }

  void apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    const Result<void> result = master::result_of(events);
    INFO((result ? "" : result.error().context));
    REQUIRE(result);
    if (core) core->on(now, events);
  }

  void submit(const std::string& id, const std::string& url = "https://user:word@hooks/x?key=1") {
    StageSpec stage{.name = "main"};
    stage.command.argv = {"make"};
    stage.resources.set("cpus", Scalar::whole(1));
    apply(SubmitJob{.job = {.id = JobId(id),
                            .name = id.substr(0, id.find('.')),
                            .stages = {stage},
                            .settings = {.on_failure = url}},
                    .at = wall});
  }
  void end(const std::string& id, TaskState how) {
    test::run_job(state, JobId(id), how, wall,
                  [this](const ClusterCommand& command) { apply(command); });
  }
  void fail(const std::string& id) {
    submit(id);
    end(id, TaskState::failed);
  }

  // Lets the core act until it waits for a later time or an answer.
  void settle() {
    for (int i = 0; keys.deadline() <= now; ++i) {
      REQUIRE(i < 1000);
      NoticeEffects effects;
      keys.run_due({.now = now, .wall = wall}, [&](const std::string& key) {
        core->reconcile(key, {.now = now, .wall = wall}, effects);
      });
      if (effects.command) {
        apply(*effects.command);
        core->on_result(now, {});
      }
      for (const FailureNotice& notice : effects.calls) {
        calls.push_back(notice);
        if (server) core->on_answer({.now = now, .wall = wall}, notice.id, server(notice));
      }
    }
  }
  // Passes time in steps, as the alarm of the driver does.
  void run(Duration time, Duration step = seconds(1)) {
    for (const Time end = now + time; now < end;) {
      now += step;
      wall += std::chrono::duration_cast<WallTime::duration>(step);
      settle();
    }
  }
  double metric(const std::string& name) const {
    const Metrics all = core->metrics();
    const auto found = std::ranges::find(all, name, &Metric::name);
    REQUIRE(found != all.end());
    return found->value;
  }

  const NoticeTuning tuning;
  ClusterState state;
  Time now{};
  WallTime wall{std::chrono::sys_days(std::chrono::year(2026) / 1 / 31)};
  // Without it, calls get no answer.
  std::function<Result<HttpAnswer>(const FailureNotice&)> server = [](const FailureNotice&) {
    return HttpAnswer{.status = 204};
  };
  std::vector<FailureNotice> calls;
  master::KeyQueue keys;
  std::optional<NoticeCore> core;
};

TEST_CASE("the URL of a failed job hears what has failed", "[notices]") {
  NoticeWorld world;
  world.fail("report.20260131T020000Z");
  world.settle();
  REQUIRE(world.calls.size() == 1);
  CHECK(world.calls[0].url == "https://user:word@hooks/x?key=1");
  for (const char* part :
       {R"("job":"report.20260131T020000Z")", R"("name":"report")", R"("schedule":"report")",
        R"("state":"failed")", R"("submitted_at":"2026-01-31T00:00:00.000Z")",
        R"("ended_at":"2026-01-31T00:00:00.000Z")", "\"message\":\""}) {
    CHECK_THAT(world.calls[0].body, Contains(part));
  }
  CHECK_THAT(world.calls[0].body, Contains("\"id\":\"" + world.calls[0].id + "\""));
  world.run(hours(1), minutes(1));
  world.lead();
  world.run(hours(1), minutes(1));
  CHECK(world.calls.size() == 1);
}

TEST_CASE("a skipped job is neither reported nor counted as failed", "[notices]") {
  NoticeWorld world;
  world.submit("load");
  JobSpec undo = world.state.find(JobId("load"))->spec;
  undo.id = JobId("undo");
  undo.settings.after_jobs = {"load:failed"};
  world.apply(SubmitJob{.job = undo, .at = world.wall});

  world.end("load", TaskState::finished);
  world.run(minutes(1));

  CHECK(world.calls.empty());
  CHECK(registry::count_skipped_jobs(world.state) == 1);
  CHECK(registry::count_jobs_by_state(world.state).at(JobState::failed) == 0);
}

TEST_CASE("only failed jobs with a URL are reported", "[notices]") {
  NoticeWorld world;
  world.submit("good");
  world.end("good", TaskState::finished);
  world.submit("stopped");
  world.apply(StopJob{.job = JobId("stopped"), .reason = "enough", .at = world.wall});
  world.submit("silent", "");
  world.end("silent", TaskState::failed);
  world.run(minutes(1));
  world.lead();
  world.run(minutes(1));
  CHECK(world.calls.empty());
  CHECK(world.state.documents().empty());
}

TEST_CASE("a call that fails is tried again for some hours, by the next leader too", "[notices]") {
  NoticeWorld world;
  world.server = [](const FailureNotice&) -> Result<HttpAnswer> {
    return Error{Errc::unreachable, "connection refused"};
  };
  world.fail("report");
  world.run(minutes(10));
  const std::size_t calls = world.calls.size();
  CHECK(calls >= 4);
  CHECK(calls <= 8);  // The pauses grow.
  CHECK(world.metric("cluster_failure_notices") == 1);
  world.lead();
  SECTION("until it arrives") {
    world.server = [](const FailureNotice&) { return HttpAnswer{.status = 200}; };
    world.run(minutes(1));
    CHECK(world.calls.size() == calls + 1);
    CHECK(world.calls.back().id == world.calls.front().id);
    CHECK(world.metric("cluster_failure_notices_total{result=\"delivered\"}") == 1);
  }
  SECTION("until it is given up") {
    world.server = [](const FailureNotice&) { return HttpAnswer{.status = 302}; };
    world.run(hours(8), minutes(1));
    CHECK(world.calls.size() < 60);
    CHECK(world.metric("cluster_failure_notices") == 0);
    CHECK(world.metric("cluster_failure_notices_total{result=\"given_up\"}") == 1);
  }
  const std::size_t last = world.calls.size();
  world.lead();
  world.run(hours(1), minutes(1));
  CHECK(world.calls.size() == last);
}

TEST_CASE("silent servers leave requests for others", "[notices]") {
  NoticeWorld world({.calls_max = 3});
  world.server = nullptr;
  for (int i = 0; i < 5; ++i) world.fail("job-" + std::to_string(i));
  world.run(minutes(1));
  REQUIRE(world.calls.size() == 3);
  world.core->on_answer({.now = world.now, .wall = world.wall}, world.calls[0].id,
                        HttpAnswer{.status = 200});
  world.settle();
  CHECK(world.calls.size() == 4);
}

TEST_CASE("the next leader also reports failures for which the document has no room", "[notices]") {
  NoticeWorld world({.record_size_max = 2'000});
  world.server = nullptr;
  for (int i = 0; i < 30; ++i) world.fail("job-" + std::to_string(i));
  world.settle();
  // One answer makes the leader store the others.
  world.core->on_answer({.now = world.now, .wall = world.wall}, world.calls[0].id,
                        HttpAnswer{.status = 200});
  world.run(seconds(5));
  REQUIRE(world.state.documents().size() == 1);
  CHECK(world.state.documents().begin()->second.value.view().size() < 2'100);

  std::set<std::string> arrived{world.calls[0].id};
  world.server = [&](const FailureNotice& notice) {
    arrived.insert(notice.id);
    return HttpAnswer{.status = 200};
  };
  world.lead();
  world.run(minutes(1));
  CHECK(arrived.size() == 30);
}

TEST_CASE("each failure arrives although servers fail and leaders die", "[notices]") {
  const auto seed = GENERATE(range(1, 30));
  Random random(static_cast<std::uint64_t>(seed));
  NoticeWorld world;
  std::set<std::string> arrived;
  world.server = [&](const FailureNotice& notice) {
    const bool is_taken = random.chance(1, 2);
    if (is_taken) arrived.insert(notice.id);
    // The answer may be lost.
    return HttpAnswer{.status = is_taken && random.chance(3, 4) ? 200 : 503};
  };
  constexpr std::size_t count = 50;
  for (std::size_t i = 0; i < count; ++i) {
    world.fail("job-" + std::to_string(i));
    if (random.chance(1, 2)) world.run(seconds(1 + random.below(20)));
    if (random.chance(1, 5)) world.lead();
  }
  world.server = [&](const FailureNotice& notice) {
    arrived.insert(notice.id);
    return HttpAnswer{.status = 200};
  };
  world.run(hours(1), seconds(10));
  CHECK(arrived.size() == count);
  CHECK(world.metric("cluster_failure_notices") == 0);
}

}  // namespace
}  // namespace cluster::notices
