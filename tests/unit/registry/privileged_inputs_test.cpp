// Tests who may change the secrets and volumes that privileged workloads read.
#include "master/state/privileged_inputs.hpp"

#include "api/wire/spec_codec.hpp"
#include "master/state/access_control.hpp"
#include "master/state/host_policy.hpp"
#include "tests/unit/registry/world.hpp"

namespace cluster::test {
namespace {

struct PrivilegedInputWorld : World {
  PrivilegedInputWorld() {
    apply(RaiseFormat{.format = 11});
    apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
    apply(SetGrant{{.principal = "bob", .role = "web", .rights = {"developer"}}});
    apply(SetDocument{registry::host_policy_document, Bytes("{}"), 0, {}, {}});
  }

  void submit_reader(TaskSettings settings) {
    JobSpec spec = job_spec("j", {stage("main", 1)});
    spec.stages.front().settings = std::move(settings);
    apply(SubmitJob{spec, wall(1)});
    REQUIRE(state.find(spec.id) != nullptr);
  }
  bool may_set(const std::string& secret) const {
    return registry::host_needs_of_secret(state, member, secret).empty();
  }
  bool may_mount(const TaskSettings& settings, const std::string& owner = {}) const {
    return registry::host_needs_of_mounts(state, member, settings, owner).empty();
  }
  static TaskSettings mounting(const std::string& name, bool per_instance = false) {
    return {.volumes = {{.kind = VolumeKind::persistent,
                         .source = name,
                         .target = "v",
                         .per_instance = per_instance}}};
  }

  const Caller member{.name = "bob"};
  const TaskSettings with_secret{.secrets = {{.name = "web/key", .variable = "KEY"}}};
};

}  // namespace

TEST_CASE_METHOD(PrivilegedInputWorld, "a secret needs host while a privileged job reads it",
                 "[registry][host]") {
  CHECK(may_set("web/key"));
  submit_reader(with_secret);

  CHECK(may_set("web/other"));
  const auto needs = registry::host_needs_of_secret(state, member, "web/key");
  CHECK_THAT(registry::AccessControl(state).denial(member, needs).text,
             Catch::Contains("another job reads") && !Catch::Contains("job j"));

  SECTION("the job ends") { apply(end_of(launch_piece(0, 0), TaskState::finished)); }
  SECTION("a grant for that job") {
    apply(SetGrant{{.principal = "bob", .job = "j", .rights = {"host"}}});
  }
  CHECK(may_set("web/key"));
}

TEST_CASE_METHOD(PrivilegedInputWorld, "only a framework's privileged tasks protect their inputs",
                 "[registry][host]") {
  TaskSpec spec{.id = TaskId("t"), .settings = with_secret};
  spec.settings.network.mode = NetworkMode::none;
  spec.settings.confined = GENERATE(false, true);
  LaunchTask command = launch(key("f", "t"), "a1");
  command.task.spec = wire::encode(spec);

  apply(command);

  CHECK(may_set("web/key") == spec.settings.confined);
  apply(end_of(key("f", "t"), TaskState::finished));
  CHECK(may_set("web/key"));
}

TEST_CASE_METHOD(PrivilegedInputWorld, "the volumes of instances count under their own names",
                 "[registry][host]") {
  SECTION("the reader has one for each instance") {
    submit_reader(mounting("data", true));
    CHECK_FALSE(may_mount(mounting("data")));
    CHECK_FALSE(may_mount(mounting("data-7")));
    CHECK(may_mount(mounting("data-old")));
  }
  SECTION("the writer has one for each instance") {
    submit_reader(mounting("data-1"));
    CHECK_FALSE(may_mount(mounting("data", true)));
    CHECK(may_mount(mounting("data-2")));
  }
  SECTION("the writer has the name of a reader that it does not replace") {
    submit_reader(mounting("data"));
    CHECK_FALSE(may_mount(mounting("data"), "j"));
    CHECK_FALSE(registry::host_needs_of_mounts(state, member, mounting("data"), "j", JobKind::batch)
                    .empty());
  }
  SECTION("the writer is ordered") {
    submit_reader(mounting("db.3.data"));
    TaskSettings ordered = mounting("data");
    ordered.ordered = true;
    CHECK_FALSE(may_mount(ordered, "db"));
    CHECK(may_mount(ordered, "other"));
  }
}

TEST_CASE_METHOD(PrivilegedInputWorld, "entering a stage before a privileged one needs host",
                 "[registry][host]") {
  JobSpec spec = job_spec("j", {stage("build", 1), stage("install", 1)});
  spec.stages[0].settings = {.network = {.mode = NetworkMode::none}, .confined = true};
  const bool follows = GENERATE(false, true);
  if (follows) spec.stages[1].after = {"build"};
  apply(SubmitJob{spec, wall(1)});

  const TaskKey building = launch_piece(0, 0);

  CHECK(registry::host_needs_of_writer(state, member, building).empty() == !follows);
}

}  // namespace cluster::test
