// Generates random values, records and state commands, for tests of codecs and of the registry. All
// values are valid. Optional parts and list items are present at random.
#pragma once

#include <limits>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/model/commands.hpp"
#include "base/random.hpp"
#include "tests/random_settings.hpp"

namespace cluster::test {

class RandomRecords {
 public:
  explicit RandomRecords(std::uint64_t seed) : random_(seed) {}

  std::uint64_t below(std::uint64_t end) { return random_.below(end); }
  bool coin() { return random_.chance(1, 2); }

  std::string id_text() {
    static constexpr std::string_view letters = "abcXYZ019._-";
    std::string text = "i";
    for (auto n = below(20); n > 0; --n) text += letters[below(letters.size())];
    return text;
  }
  template <class T>
  T id() {
    return T(id_text());
  }
  template <class T>
  T optional_id() {
    return coin() ? id<T>() : T();
  }

  // Returns arbitrary bytes, including NUL and invalid UTF-8.
  std::string text() {
    std::string text(coin() ? 0 : below(40), '\0');
    for (char& c : text) c = static_cast<char>(below(256));
    return text;
  }
  Bytes bytes() { return Bytes(text()); }
  std::uint64_t number() { return edge(random_.next(), std::numeric_limits<std::uint64_t>::max()); }
  std::uint32_t small_number() {
    return static_cast<std::uint32_t>(
        edge(random_.next() >> 32, std::numeric_limits<std::uint32_t>::max()));
  }
  std::int32_t signed_number() { return static_cast<std::int32_t>(small_number()); }
  Duration duration() { return Duration(static_cast<std::int64_t>(edge(below(1u << 30), 1))); }
  WallTime wall_time() {
    return WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(below(1ull << 42))));
  }
  std::optional<Endpoint> optional_endpoint() {
    if (coin()) return std::nullopt;
    return endpoint();
  }
  Endpoint endpoint() { return {.host = text(), .port = static_cast<std::uint16_t>(below(65536))}; }
  Error error() {
    return {.code = static_cast<Errc>(below(static_cast<std::uint64_t>(errc_last) + 1)),
            .context = text(),
            .outcome = coin() ? Outcome::maybe : Outcome::not_applied};
  }

  template <class Make>
  auto list(Make make) {
    std::vector<decltype(make())> items;
    if (coin()) {
      for (auto n = below(5); n > 0; --n) items.push_back(make());
    }
    return items;
  }

  Resources resources() {
    Resources resources;
    if (coin()) resources.set("cpus", scalar());
    if (coin()) resources.set("mem", scalar());
    if (coin()) resources.set("ports", Ranges{{31000, 31000 + 1 + below(10)}, {32000, 32001}});
    if (coin()) resources.set("racks", Items{id_text(), "zz" + id_text()});
    if (coin()) resources.set(id_text(), scalar());
    return resources;
  }

  Command command() {
    Command command;
    if (coin()) {
      command.argv = list([&] { return text(); });
    } else {
      command.shell = text();
    }
    for (auto& name : list([&] { return text(); })) command.environment[name] = text();
    return command;
  }
  TaskSettings settings() { return coin() ? random_settings(random_) : TaskSettings{}; }
  JobRef job_ref() {
    return {.job = id<JobId>(),
            .stage = small_number(),
            .index = small_number(),
            .attempt = small_number()};
  }
  std::optional<JobRef> optional_job_ref() {
    if (coin()) return std::nullopt;
    return job_ref();
  }
  std::optional<TaskExit> optional_exit() {
    if (coin()) return std::nullopt;
    return TaskExit{.code = signed_number(), .signal = signed_number()};
  }
  TaskStatus status() {
    return {.task = id<TaskId>(),
            .state = static_cast<TaskState>(below(10)),
            .sequence = number(),
            .exit = optional_exit(),
            .reason = text(),
            .message = text(),
            .agent = optional_id<AgentId>(),
            .at = wall_time(),
            .data = bytes()};
  }
  TaskSpec task_spec() {
    TaskSpec task{.id = optional_id<TaskId>(),
                  .name = text(),
                  .command = command(),
                  .resources = resources(),
                  .kill_grace = duration(),
                  .labels = {},
                  .job = optional_job_ref(),
                  .settings = settings(),
                  .data = bytes()};
    task.labels = labels();
    return task;
  }
  std::map<std::string, std::string> labels() {
    std::map<std::string, std::string> made;
    for (auto& name : list([&] { return text(); })) made[name] = text();
    return made;
  }
  StageSpec stage() {
    return {.name = text(),
            .after = list([&] { return text(); }),
            .command = command(),
            .commands = list([&] { return command(); }),
            .instances = static_cast<std::uint32_t>(below(4)),
            .resources = resources(),
            .attempts_max = small_number(),
            .kill_grace = duration(),
            .settings = settings()};
  }
  JobSpec job_spec() {
    return {.id = optional_id<JobId>(),
            .name = text(),
            .kind = coin() ? JobKind::batch : JobKind::service,
            .stages = list([&] { return stage(); }),
            .service = text(),
            .version = small_number(),
            .settings = {.after_jobs = list([&] { return id_text(); }),
                         .job_time_max = std::chrono::seconds(below(3)),
                         .on_failure = coin() ? "" : id_text()}};
  }

  Holders holders() {
    return list([&] { return Holder{.role = text(), .is_static = coin()}; });
  }
  Reservation reservation() { return {.holders = holders(), .resources = resources()}; }
  std::vector<TaskDetails::Step> steps() {
    return list([&] {
      return TaskDetails::Step{.state = static_cast<TaskState>(below(10)), .at = wall_time()};
    });
  }
  TaskKey key() { return {.framework = id<FrameworkId>(), .task = id<TaskId>()}; }
  TaskRecord task_record() {
    return {.key = key(),
            .agent = optional_id<AgentId>(),
            .name = text(),
            .resources = resources(),
            .job = optional_job_ref(),
            .spec = bytes(),
            .status = status(),
            .acknowledged = coin(),
            .kill_requested = coin(),
            .launched_at = wall_time(),
            .details = TaskDetails{.steps = steps(),
                                   .reserved = list([&] { return reservation(); }),
                                   .volumes = list([&] { return id<VolumeId>(); }),
                                   .unreachable_max = duration()}};
  }
  JobTask job_task() {
    return {.state = static_cast<JobTask::State>(below(4)),
            .attempt = small_number(),
            .failures = small_number(),
            .losses = small_number(),
            .task = optional_id<TaskId>(),
            .exit = optional_exit(),
            .ended_at = wall_time(),
            .lost_runs = small_number(),
            .retired_at = wall_time(),
            .output =
                coin() ? StageOutput() : StageOutput{id<AgentId>(), bytes(), {AgentId("earlier")}}};
  }
  JobRecord job_record() {
    JobRecord job{.spec = job_spec(),
                  .state = static_cast<JobState>(below(5)),
                  .message = text(),
                  .tasks = {},
                  .submitted_at = wall_time(),
                  .ended_at = wall_time(),
                  .revision = number(),
                  .waits_for = list([&] { return id<JobId>(); }),
                  .retried_at = wall_time()};
    job.is_held = job.revision % 2 == 1;
    for (const StageSpec& stage : job.spec.stages) {
      auto& tasks = job.tasks.emplace_back();
      for (std::uint32_t i = 0; i < stage.instances; ++i) tasks.push_back(job_task());
    }
    if (coin()) {
      for (std::size_t i = 0; i < job.tasks.size(); ++i) {
        job.stages.push_back({.outcome = static_cast<StageRecord::Outcome>(below(4)),
                              .began_at = wall_time(),
                              .ended_at = wall_time()});
      }
    }
    return job;
  }

 protected:
  // Sometimes returns the largest value or 0, where encodings often fail.
  std::uint64_t edge(std::uint64_t value, std::uint64_t largest) {
    auto choice = below(8);
    return choice == 0 ? 0 : choice == 1 ? largest : value;
  }
  Scalar scalar() { return Scalar::thousandths(static_cast<std::int64_t>(1 + below(1u << 30))); }

 private:
  Random random_;
};

}  // namespace cluster::test
