// The volumes that versions of a service get from their images.
#include <string>
#include <vector>

#include "api/model/image_volumes.hpp"
#include "master/jobs/colocations.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using MountTargets = std::vector<std::string>;

struct ImageWorld : ServiceWorld {
  ImageWorld() {
    tasks.image = "app";
    tasks.image_volumes = true;
  }
  // Deploys `spec` with the result of a look-up, and returns where the service has mounts.
  MountTargets deploy_image(const std::string& volumes) {
    const auto known = find_service(state, "db");
    const auto changed =
        services::deploy(state, known ? &known->record : nullptr,
                         {.job = spec, .settings = {}, .image_volumes = volumes}, {"alice", wall});
    REQUIRE(save(changed, "db", known ? known->revision : 0) == "");
    run(30);
    MountTargets targets;
    for (const VolumeMount& mount : deployed().spec.stages[0].settings.volumes)
      targets.push_back(mount.target);
    return targets;
  }
  const JobRecord& deployed() const {
    return *state.find(JobId(service("db").versions.back().job));
  }

  JobSpec spec = job("db", "serve", 1);
  TaskSettings& tasks = spec.stages[0].settings;
};

}  // namespace

TEST_CASE_METHOD(ImageWorld, "an image without volumes ties its service to nothing", "[services]") {
  deploy_image(image_volumes_text({}));
  CHECK(deployed().spec.stages[0].settings == tasks);
}

TEST_CASE_METHOD(ImageWorld, "an image's volume is added unless a mount contains it",
                 "[services]") {
  tasks.volumes = {{.source = "/a", .target = "/store/app.conf"},
                   {.source = "/b", .target = "/srv/"}};
  CHECK(deploy_image(image_volumes_text({"store/", "/srv/www", "/srv2", "/sys/fs/cgroup"})) ==
        MountTargets{"/store", "/store/app.conf", "/srv/", "/srv2"});
  CHECK(unreachable_max_of(deployed().spec, 0) == pinned_unreachable_max);
}

TEST_CASE_METHOD(ImageWorld, "a failed look-up keeps the volumes and the version", "[services]") {
  deploy_image(image_volumes_text({"/store"}));
  CHECK(deploy_image("unknown") == MountTargets{"/store"});
  CHECK(service("db").current == 1);
}

TEST_CASE_METHOD(ImageWorld, "a database finds the volume of an earlier release", "[services]") {
  const std::string path = "/var/lib/postgresql";
  JobSpec earlier = job("db", "serve", 1);
  earlier.stages[0].settings.volumes = {
      {.kind = VolumeKind::persistent, .source = anonymous_volume("db", path), .target = path}};
  REQUIRE(deploy(earlier) == "");
  run(30);
  const std::vector<std::string> volumes = volumes_of(deployed().spec, 0);
  if (GENERATE(false, true)) REQUIRE(change("db", wire::ServiceAction::remove) == "");
  run(30);

  CHECK(deploy_image(image_volumes_text({path + "/data"})) == MountTargets{path});
  CHECK(volumes_of(deployed().spec, 0) == volumes);
}

TEST_CASE_METHOD(ImageWorld, "scaling down keeps the volumes of the lowest numbers", "[services]") {
  spec.stages[0].instances = 2;
  deploy_image(image_volumes_text({"/store"}));
  end(deployed().tasks[0][0].task, TaskState::failed);
  run(30);

  REQUIRE(change("db", wire::ServiceAction::scale, 1) == "");
  run(30);

  CHECK(is_wanted(deployed().tasks[0][0]));
  CHECK_FALSE(is_wanted(deployed().tasks[0][1]));
  CHECK(volumes_of(deployed().spec, 0) != volumes_of(deployed().spec, 1));
}

TEST_CASE_METHOD(ImageWorld, "a version cannot add a volume of another agent", "[services]") {
  deploy_image(image_volumes_text({"/store"}));
  add_agent("other");
  apply(*jobs::record_volume_agents(state, "", {{"logs", AgentId("other")}}));

  tasks.colocate = "group";
  tasks.volumes = {{.kind = VolumeKind::persistent, .source = "logs", .target = "/logs"}};

  CHECK_THAT(deploy(spec), Catch::Contains("cannot mount logs, which is on agent other"));
}

TEST_CASE_METHOD(ImageWorld, "a drain does not replace an instance by a completed one",
                 "[services]") {
  tasks.restart_when = RestartCondition::on_failure;
  spec.stages[0].instances = 2;
  deploy_image(image_volumes_text({}));
  const TaskKey ended{jobs_framework(), deployed().tasks[0][1].task};
  apply(EndTask{
      .key = ended,
      .status = {.state = TaskState::finished, .sequence = 9, .exit = TaskExit{}, .at = wall}});
  apply(scale_job(deployed(), 1, wall));
  REQUIRE(change("db", wire::ServiceAction::scale, 1) == "");

  drain(running.at(deployed().tasks[0][0].task).agent.value());
  run(30);

  CHECK_FALSE(is_wanted(deployed().tasks[0][1]));
  CHECK(ready("db") == 1);
}

}  // namespace cluster::services
