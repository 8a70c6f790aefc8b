#include "adapters/import/application_volumes.hpp"

#include "tests/catch.hpp"

namespace cluster::importing {
namespace {

JobSpec service_mounting(const std::vector<std::string>& volumes) {
  JobSpec job{.name = "db", .kind = JobKind::service, .stages = {{.settings = {.image = "app"}}}};
  for (const std::string& one : volumes)
    job.stages[0].settings.volumes.push_back(
        {.kind = VolumeKind::persistent, .source = one, .target = "/" + one});
  return job;
}

}  // namespace

TEST_CASE("jobs that share volumes through others form one group with the rules of all",
          "[import]") {
  JobSpec first = service_mounting({"c"});
  JobSpec second = service_mounting({"b"});
  JobSpec link = service_mounting({"b", "c"});
  JobSpec other = service_mounting({"a"});
  JobSpec stateless = service_mounting({});
  second.stages[0].settings.placement = {{.attribute = "disk", .value = "ssd"}};

  colocate_volume_users({&first, &second, &link, &other, &stateless});

  for (const JobSpec* member : {&first, &second, &link})
    CHECK(member->stages[0].settings.colocate == "b");
  CHECK(first.stages[0].settings.placement == second.stages[0].settings.placement);
  CHECK(other.stages[0].settings.colocate == "a");
  CHECK(stateless == service_mounting({}));
}

TEST_CASE("the names of anonymous volumes are stable", "[import]") {
  CHECK(anonymous_volume("db", "/data") == "db-data-f3a7f6");
  CHECK(anonymous_volume("db", "/a/b") != anonymous_volume("db", "/a-b"));
}

}  // namespace cluster::importing
