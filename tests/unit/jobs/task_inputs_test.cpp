// Tests lost outputs, failure hooks, and how long uploads are stored.
#include "master/state/task_inputs.hpp"

#include <random>

#include "api/model/failure_hook.hpp"
#include "api/model/format.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/lost_outputs.hpp"
#include "api/model/project.hpp"
#include "api/model/schedule.hpp"
#include "api/model/size_limits.hpp"
#include "api/model/task_digests.hpp"
#include "api/model/uploads.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/base64.hpp"
#include "master/jobs/upload_collector.hpp"
#include "master/state/digest.hpp"
#include "master/state/resumption.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/jobs/queued_time_limits.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

struct InputWorld : JobWorld {
  explicit InputWorld(std::uint32_t format = registry::format_oldest_served) : JobWorld(format) {
    join("a1");
  }
  void join(const std::string& id) {
    agent = id;
    add_agent(id, "cpus:1000;mem:100000");
    lead();
    set_free(id, amount("cpus:1000;mem:100000"), all_needs());
  }
  void replace_agent() {
    apply(LoseAgent{.agent = AgentId(agent), .reason = "silent", .at = wall});
    join("a2");
  }
  // Each stage comes after the one before it.
  void submit_chain(std::vector<StageSpec> stages) {
    for (std::size_t i = 1; i < stages.size(); ++i) {
      stages[i - 1].settings.outputs = {"file"};
      stages[i].after = {stages[i - 1].name};
    }
    submit(job_of("j", JobKind::batch, std::move(stages)));
  }
  Ids launch() {
    pass(std::chrono::seconds(11));
    place();
    return commit_placed(agent);
  }
  Ids run() {
    const Ids ids = launch();
    for (const std::string& id : ids) finish(id);
    return ids;
  }
  void miss(const std::string& task, const std::string& source,
            const char* cause = outputs_not_kept) {
    const TaskStatus status{
        .task = TaskId(task),
        .state = TaskState::failed,
        .reason = reason_no_inputs,
        .message = copy_failed_prefix + source + copy_failed_infix + "a:1: " + cause,
        .at = wall};
    apply(EndTask{{jobs_framework(), status.task}, status});
  }
  void succeed(const std::string& task, const TaskDigests& digests,
               const std::string& result = "") {
    const TaskStatus status{.task = TaskId(task),
                            .state = TaskState::finished,
                            .exit = TaskExit(),
                            .at = wall,
                            .data = Bytes(ByteView(result)),
                            .digests = Bytes(encode(digests))};
    apply(EndTask{{jobs_framework(), status.task}, status});
    CHECK(state.digest() == registry::recompute_digest(state));
  }
  void check_snapshot() {
    test::SnapshotText text;
    REQUIRE(state.begin_snapshot()(text));
    const auto restored = ClusterState::restore(text);
    REQUIRE(restored);
    CHECK(*restored->find(JobId("j")) == job());
  }
  const JobRecord& job() const { return *state.find(JobId("j")); }
  const TaskRecord& task(const std::string& id) const {
    return *state.find(TaskKey{jobs_framework(), TaskId(id)});
  }
  // Returns a job whose upload is stored, and takes `padding` more bytes.
  JobSpec uploaded(const std::string& id, std::size_t padding = 0,
                   const std::string& account = {}) {
    JobSpec job = job_of(id, JobKind::batch, {stage_of("s", 1)});
    for (const Bytes& chunk : split_upload(id)) {
      const std::string checksum = sha256_hex(chunk.view());
      const std::string value =
          std::string(chunk.view()) + std::string(std::exchange(padding, 0), 'x');
      apply(SetDocument{document_of_chunk("", checksum),
                        encode_stored_chunk({wall, value, account}),
                        0,
                        {},
                        wall});
      job.stages[0].settings.uploads = {{.source = id, .digest = checksum}};
    }
    return job;
  }
  std::vector<ClusterCommand> next_collection() const {
    return UploadCollector(state, now)
        .take_due({.now = now + std::chrono::minutes(1), .wall = wall});
  }
  void collect_after(Duration time) {
    pass(time);
    for (int step = 0; step < 3; ++step) {
      for (const ClusterCommand& command : next_collection()) apply(command);
    }
  }
  bool has_uploads(const JobSpec& job) const {
    return registry::check_uploads(state, job).has_value();
  }

  std::string agent;
};

// Of the readers of stage a, the first has succeeded, the second runs, and the third has missed the
// outputs. The task j.a.0.2 computes them again.
struct RecomputingWorld : InputWorld {
  explicit RecomputingWorld(std::uint64_t first_digest = 7, bool at_most_once = false)
      : InputWorld(registry::format_of_safe_defaults) {
    std::vector<StageSpec> stages{stage_of("a", 1), stage_of("b", 3)};
    stages[1].settings.at_most_once = at_most_once;
    submit_chain(stages);
    succeed(launch().at(0), {.outputs = first_digest});
    REQUIRE(launch().size() == 3);
    finish("j.b.0.1");
    miss("j.b.2.1", "j.a.0.1");
    REQUIRE(launch() == Ids{"j.a.0.2"});
  }
};

// Runs a random graph whose outputs are lost, and mostly differ when they are computed again.
class ShufflingWorld : public InputWorld {
 public:
  explicit ShufflingWorld(unsigned seed)
      : InputWorld(registry::format_of_safe_defaults), random_(seed) {
    std::vector<StageSpec> stages;
    for (std::uint32_t i = 0; i < 5; ++i) {
      StageSpec stage = stage_of("s" + std::to_string(i), 1 + below(3));
      stage.settings.outputs = {"file"};
      stage.settings.gang = below(4) == 0;
      if (!stage.settings.gang && below(3) == 0)
        stage.settings.array = "1-" + std::to_string(stage.instances);
      for (std::uint32_t before = 0; before < i; ++before) {
        if (below(2) == 0) stage.after.push_back(stages[before].name);
      }
      stages.push_back(std::move(stage));
    }
    submit(job_of("j", JobKind::batch, std::move(stages)));
  }

  void step() {
    if (below(10) == 0) {
      check_snapshot();
      lead();
      set_free(agent, amount("cpus:1000;mem:100000"), all_needs());
    }
    pass(std::chrono::minutes(2));
    place();
    for (const TaskSpec& spec : placed()) {
      REQUIRE(commit_launch(spec, agent));
      running_.push_back(spec.id.value());
      for (const StageFiles& files : spec.settings.files_from)
        inputs_[spec.id.value()].push_back(files.task);
    }
    REQUIRE_FALSE(running_.empty());
    std::swap(running_[below(running_.size())], running_.back());
    const std::string id = running_.back();
    running_.pop_back();
    const Ids& sources = inputs_[id];
    if (!sources.empty() && losses_ < 4 && below(3) == 0) {
      ++losses_;
      miss(id, sources[below(sources.size())]);
    } else if (task(id).kill_requested && below(2) == 0) {
      end(id, TaskState::killed);
    } else {
      succeed(id, {.outputs = contents_[id] = 2 + below(3)});
    }
  }

  // Each task that counts must have read what the tasks that count have made.
  void check_inputs() {
    for (std::uint32_t stage = 0; stage < job().tasks.size(); ++stage) {
      for (std::uint32_t index = 0; index < job().tasks[stage].size(); ++index) {
        for (const std::string& source : inputs_[last_attempt(stage, index)]) {
          const JobRef ref = parse_task_id(job().spec, source).value();
          CHECK(contents_.at(source) == contents_.at(last_attempt(ref.stage, ref.index)));
        }
      }
    }
  }

 private:
  std::uint32_t below(std::size_t end) { return static_cast<std::uint32_t>(random_() % end); }
  std::string last_attempt(std::uint32_t stage, std::uint32_t index) const {
    return task_id_of(job().spec, {JobId("j"), stage, index, job().tasks[stage][index].attempt})
        .value();
  }

  std::mt19937 random_;
  Ids running_;
  std::map<std::string, Ids> inputs_;
  std::map<std::string, std::uint64_t> contents_;
  int losses_ = 0;
};

const std::string first_image = "sha256:" + std::string(64, '1');
const std::string second_image = "sha256:" + std::string(64, '2');

}  // namespace

TEST_CASE("outputs of a lost agent are computed again, and so are their inputs", "[jobs][inputs]") {
  InputWorld world;
  world.submit_chain({stage_of("a", 1), stage_of("b", 2), stage_of("c", 1)});
  world.run();
  world.run();
  world.replace_agent();

  REQUIRE(world.launch() == Ids{"j.c.0.1"});
  world.miss("j.c.0.1", "j.b.0.1", outputs_unavailable);
  CHECK_THAT(world.core->pending(world.now).rows.back().why, Catch::Contains("lost outputs"));
  REQUIRE(world.launch() == Ids{"j.b.0.2", "j.b.1.2"});
  world.miss("j.b.0.2", "j.a.0.1", outputs_unavailable);
  CHECK(world.run() == Ids{"j.a.0.2"});
  world.miss("j.b.1.2", "j.a.0.1", outputs_unavailable);  // A late report repeats nothing.

  CHECK(world.run() == Ids{"j.b.0.3", "j.b.1.3"});
  CHECK(world.run() == Ids{"j.c.0.2"});
  CHECK(world.state_of("j") == JobState::succeeded);
}

TEST_CASE("readers keep their results if the new outputs are the same", "[jobs][inputs]") {
  RecomputingWorld world;

  world.succeed("j.a.0.2", {.outputs = 7});

  world.finish("j.b.1.1");
  CHECK(world.run() == Ids{"j.b.2.2"});
  CHECK(world.state_of("j") == JobState::succeeded);
}

TEST_CASE("all readers run again unless the new outputs are known to be the same",
          "[jobs][inputs]") {
  const auto [before, after, result] = GENERATE(table<std::uint64_t, std::uint64_t, std::string>(
      {{7, 8, ""}, {7, 7, "other"}, {0, 7, ""}, {7, 0, ""}, {0, 0, ""}}));
  RecomputingWorld world(before);

  world.succeed("j.a.0.2", {.outputs = after}, result);

  CHECK(world.task("j.b.1.1").kill_requested);
  world.finish("j.b.1.1");  // It has overtaken its kill.
  CHECK(world.run() == Ids{"j.b.0.2", "j.b.1.2", "j.b.2.2"});
  CHECK(world.state_of("j") == JobState::succeeded);
}

TEST_CASE("other outputs fail a job whose readers must not run again", "[jobs][inputs]") {
  RecomputingWorld world(7, true);

  for (Ids ids{"j.a.0.2"}; !ids.empty(); ids = world.launch())
    world.succeed(ids.at(0), {.outputs = 8});
  world.finish("j.b.1.1");

  CHECK(world.state_of("j") == JobState::failed);
  CHECK_THAT(world.job().message, Catch::Contains("stage b depends on those and has at_most_once"));
}

TEST_CASE("a retry mixes no outputs that were computed again during a stop", "[jobs][inputs]") {
  RecomputingWorld world;
  world.apply(StopJob{JobId("j"), "enough", world.wall});
  world.succeed("j.a.0.2", {.outputs = 8});
  world.finish("j.b.1.1");

  world.apply(RetryJob{.job = JobId("j"), .stage = "", .at = world.wall});

  CHECK(world.run() == Ids{"j.a.0.3"});
  CHECK(world.run() == Ids{"j.b.0.2", "j.b.1.2", "j.b.2.2"});
}

TEST_CASE("a lost reader of outdated outputs is not resumed", "[jobs][inputs]") {
  RecomputingWorld world;
  world.replace_agent();
  REQUIRE(registry::is_resumable(world.state, world.task("j.b.1.1")));

  world.succeed(world.launch().at(0), {.outputs = 8});

  CHECK_FALSE(registry::is_resumable(world.state, world.task("j.b.1.1")));
}

TEST_CASE("another result decides conditions again, and repeats no clean-up", "[jobs][inputs]") {
  InputWorld world(registry::format_of_safe_defaults);
  std::vector<StageSpec> stages{stage_of("a", 1), stage_of("b", 1), stage_of("c", 1)};
  stages[0].settings.outputs = {"file"};
  stages[1].after = stages[2].after = {"a"};
  const bool is_cleanup = GENERATE(false, true);
  if (is_cleanup) stages[2].settings.when = StageCondition::ended;
  if (!is_cleanup) stages[2].settings.run_if = {{"a", "yes"}};
  world.submit(job_of("j", JobKind::batch, stages));
  world.succeed(world.launch().at(0), {.outputs = 7}, "no");
  REQUIRE(world.launch().size() == (is_cleanup ? 2 : 1));
  if (is_cleanup) world.finish("j.c.0.1");
  world.miss("j.b.0.1", "j.a.0.1");

  Ids ids = world.launch();
  for (; ids.size() == 1; ids = world.launch()) world.succeed(ids[0], {.outputs = 7}, "yes");

  CHECK(ids == (is_cleanup ? Ids{} : Ids{"j.b.0.2", "j.c.0.1"}));
  CHECK(world.state_of("j") == (is_cleanup ? JobState::failed : JobState::active));
}

TEST_CASE("a job that succeeds has seen one version of each output", "[jobs][inputs]") {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    ShufflingWorld world(seed);

    while (!is_terminal(world.state_of("j"))) world.step();

    REQUIRE(world.state_of("j") == JobState::succeeded);
    world.check_inputs();
  }
}

TEST_CASE("all tasks of a batch run the image that has started first", "[jobs][inputs]") {
  InputWorld world(registry::format_of_safe_defaults);
  StageSpec stage = stage_of("a", 3);
  stage.settings.image = "app:1";
  stage.settings.at_most_once = GENERATE(false, true);
  if (stage.settings.at_most_once) stage.attempts_max = 1;
  world.submit_chain({stage});
  REQUIRE(world.launch().size() == 3);

  world.apply(ReportImages{TaskId("j.a.0.1"), {{"app:1", first_image}}});
  world.apply(ReportImages{TaskId("j.a.1.1"), {{"app:1", second_image}}});
  CHECK(world.task("j.a.1.1").kill_requested != stage.settings.at_most_once);
  world.succeed("j.a.0.1", {.images = {{"app:1", first_image}}});
  world.succeed("j.a.1.1", {.images = {{"app:1", second_image}}});
  world.succeed("j.a.2.1", {.images = {{"app:1", second_image}}});  // It has sent no report.
  if (stage.settings.at_most_once) {
    REQUIRE(world.state_of("j") == JobState::failed);
    world.apply(RetryJob{.job = JobId("j"), .stage = "", .at = world.wall});
  }

  world.check_snapshot();
  world.pass(std::chrono::minutes(1));
  world.place();
  const std::vector<TaskSpec> again = world.placed();
  REQUIRE(again.size() == 2);
  for (const TaskSpec& task : again) CHECK(task.settings.image == "app:1@" + first_image);
}

TEST_CASE("the clean-up of a stopped job never repeats its work", "[jobs][inputs]") {
  InputWorld world;
  StageSpec clean = stage_of("clean", 1);
  clean.settings.when = StageCondition::ended;
  world.submit_chain({stage_of("work", 1), clean});
  world.run();
  world.apply(StopJob{JobId("j"), "enough", world.wall});

  SECTION("the agent of its inputs is lost") {
    world.replace_agent();
    world.place();
    CHECK(world.placed().at(0).settings.files_from.empty());
  }
  SECTION("its inputs were removed") {
    REQUIRE(world.launch() == Ids{"j.clean.0.1"});
    world.miss("j.clean.0.1", "j.work.0.1");
    CHECK(world.state_of("j") == JobState::failed);
  }
}

TEST_CASE("a removed sandbox repeats its task, or its whole gang", "[jobs][inputs]") {
  InputWorld world;
  StageSpec make = stage_of("a.b", 2);
  make.settings.gang = GENERATE(false, true);
  world.submit_chain({make, stage_of("c", 1)});
  world.run();
  world.launch();

  world.miss("j.c.0.1", "j.0-a_b.1.1");

  CHECK(world.run() ==
        (make.settings.gang ? Ids{"j.0-a_b.0.2", "j.0-a_b.1.2"} : Ids{"j.0-a_b.1.2"}));
  CHECK(world.run() == Ids{"j.c.0.2"});
}

TEST_CASE("a member that was stopped after rank 0 has lost no outputs", "[jobs][inputs]") {
  InputWorld world;
  std::vector<StageSpec> stages{stage_of("a", 2), stage_of("b", 1), stage_of("c", 1)};
  stages[0].settings.gang = stages[0].settings.ends_with_rank_0 = true;
  stages[0].settings.outputs = {"file"};
  stages[1].settings.outputs = {"file"};
  stages[2].after = {"a", "b"};
  world.submit(job_of("j", JobKind::batch, stages));
  REQUIRE(world.launch().size() == 3);
  world.finish("j.a.0.1");
  world.end("j.a.1.1", TaskState::killed);
  world.finish("j.b.0.1");
  REQUIRE(world.launch() == Ids{"j.c.0.1"});

  world.miss("j.c.0.1", "j.b.0.1");

  CHECK(world.run() == Ids{"j.b.0.2"});
}

TEST_CASE("outputs that are always lost fail the job until it is retried", "[jobs][inputs]") {
  InputWorld world;
  StageSpec make = stage_of("a", 1);
  make.settings.array = "1";
  world.submit_chain({make, stage_of("b", 1)});
  for (int i = 0; i < 5; ++i) {
    const std::string source = world.run().at(0);
    world.miss(world.launch().at(0), source);
  }
  REQUIRE(world.state_of("j") == JobState::failed);

  world.apply(RetryJob{.job = JobId("j"), .stage = "", .at = world.wall});
  world.miss(world.launch().at(0), "j.a.0.5");

  CHECK(world.run() == Ids{"j.a.0.6"});
}

TEST_CASE("other failed copies, and all before format 10, are failures", "[jobs][inputs]") {
  const bool is_old = GENERATE(false, true);
  InputWorld world(is_old ? 9 : 12);
  world.submit_chain({stage_of("a", 1), stage_of("b", 1)});
  world.run();

  world.miss(world.launch().at(0), "j.a.0.1", is_old ? outputs_not_kept : "they are too large");

  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("a failure hook has the settings of the stage that names a user", "[jobs][inputs]") {
  StageSpec work = stage_of("work", 1);
  work.command.environment = {{"TO", "ops"}};
  work.settings = {.user = "ann",
                   .isolate = {LinuxNamespace::pid},
                   .processes_max = 9,
                   .volumes = {{.source = "/a", .target = "/a"}},
                   .secrets = {{.name = "a/key", .variable = "KEY"}},
                   .placement = {{.value = "a1"}},
                   .role = "a"};
  TaskSettings inherited = work.settings;
  inherited.when = StageCondition::failed;
  work.settings.outputs = {"file"};
  work.settings.array = "1";

  const StageSpec hook =
      failure_hook_of(job_of("j", JobKind::batch, {stage_of("plain", 1), work}), "true");

  CHECK(hook.settings == inherited);
  CHECK(hook.command.environment == work.command.environment);
  CHECK(hook.resources == work.resources);
}

TEST_CASE("a hook that cannot start does not keep a late job active", "[jobs][inputs]") {
  InputWorld world;
  JobSpec job = job_of("j", JobKind::batch, {stage_of("huge", 1, "cpus:5000")});
  job.settings.job_time_max = std::chrono::minutes(1);
  job.stages.push_back(failure_hook_of(job, "true"));
  world.submit(job);

  for (const int minutes : {2, 30, 31}) {
    CHECK(world.state_of("j") == JobState::active);
    world.pass(std::chrono::minutes(minutes));
    for (const FailJob& one :
         QueuedTimeLimits(world.state).take_due({.now = world.now, .wall = world.wall}))
      world.apply(one);
  }

  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("uploads stay while a job or a schedule has them", "[jobs][inputs]") {
  InputWorld world;
  const JobSpec active = world.uploaded("active");
  const JobSpec scheduled = world.uploaded("scheduled");
  const JobSpec abandoned = world.uploaded("abandoned");
  world.submit(active);
  ScheduleRecord schedule{.name = "s"};
  append_base64(wire::encode(scheduled).view(), schedule.job);
  world.apply(SetDocument{document_of_schedule("s"), Bytes(to_json(schedule)), 0, {}, world.wall});

  world.collect_after(std::chrono::minutes(30));
  CHECK(world.has_uploads(abandoned));
  world.collect_after(std::chrono::minutes(31));

  CHECK_FALSE(world.has_uploads(abandoned));
  CHECK(world.has_uploads(active));
  CHECK(world.has_uploads(scheduled));
}

TEST_CASE("a manifest that is stored again keeps its chunks", "[jobs][inputs]") {
  InputWorld world;
  const JobSpec again = world.uploaded("again");
  world.pass(std::chrono::minutes(50));
  const std::string name = document_of_chunk("", again.stages[0].settings.uploads[0].digest);
  const Bytes value = encode_stored_chunk({world.wall, split_upload("again").back().view()});
  world.apply(
      SetDocument{name, value, world.state.documents().get(name)->revision, {}, world.wall});

  world.collect_after(std::chrono::minutes(50));
  CHECK(world.has_uploads(again));
  world.collect_after(std::chrono::minutes(11));
  CHECK_FALSE(world.has_uploads(again));
}

TEST_CASE("uploads of ended jobs stay until their space is needed", "[jobs][inputs]") {
  InputWorld world;
  const JobSpec ended = world.uploaded("ended");
  world.submit(ended);
  world.run();
  world.collect_after(std::chrono::hours(2));
  CHECK(world.has_uploads(ended));

  const JobSpec large = world.uploaded("large", role_upload_size_max / 2);
  world.collect_after(std::chrono::minutes(2));

  CHECK_FALSE(world.has_uploads(ended));
  CHECK(world.has_uploads(large));
}

TEST_CASE("uploads of ended jobs give way within their team's share", "[jobs][inputs][shares]") {
  InputWorld world;
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(documents::projects.write("blog", {.name = "blog", .role = "blog"}, 0));
  world.apply(documents::shares.write("blog", {.shares = {{"upload_mib", 1}}}, 0));
  const JobSpec own = world.uploaded("own", 0, sha256_hex("blog"));
  const JobSpec other = world.uploaded("other");
  world.submit(own);
  world.submit(other);
  world.run();
  world.collect_after(std::chrono::hours(2));
  CHECK(world.has_uploads(own));

  const JobSpec large = world.uploaded("large", 1 << 20, sha256_hex("blog"));
  world.collect_after(std::chrono::minutes(2));

  CHECK_FALSE(world.has_uploads(own));
  CHECK(world.has_uploads(other));
  CHECK(world.has_uploads(large));
}

TEST_CASE("a job that is admitted during a collection keeps its upload", "[jobs][inputs]") {
  InputWorld world;
  const JobSpec job = world.uploaded("j");
  world.pass(std::chrono::hours(2));
  const int admitted_at = GENERATE(0, 1, 2);
  const bool is_before_collector = GENERATE(false, true);

  // Each step decides on the applied state, while the submission may wait in the log.
  bool is_pending = false;
  for (int step = 0; step < 5; ++step) {
    const auto commands = world.next_collection();
    const bool is_admitted = step == admitted_at && world.has_uploads(job);
    if (is_pending || (is_admitted && is_before_collector)) world.submit(job);
    is_pending = is_admitted && !is_before_collector;
    for (const ClusterCommand& command : commands) world.apply(command);
  }

  CHECK((world.state.find(job.id) != nullptr) == (admitted_at == 0));
  CHECK(world.has_uploads(job) == (admitted_at == 0));
  CHECK(documents_under(world.state, "upload").size() == (admitted_at == 0 ? 2u : 0u));
}

TEST_CASE("an upload that is sent again during its collection stays", "[jobs][inputs]") {
  InputWorld world;
  const JobSpec job = world.uploaded("j");
  world.pass(std::chrono::hours(2));
  world.apply(world.next_collection().at(0));
  REQUIRE_FALSE(world.has_uploads(job));

  for (const Bytes& chunk : split_upload("j")) {
    const std::string name = document_of_chunk("", sha256_hex(chunk.view()));
    world.apply(SetDocument{name,
                            encode_stored_chunk({world.wall, chunk.view()}),
                            world.state.documents().get(name)->revision,
                            {},
                            world.wall});
  }

  CHECK(world.has_uploads(job));
  world.collect_after(std::chrono::minutes(1));
  CHECK(world.has_uploads(job));
}

}  // namespace cluster::jobs
