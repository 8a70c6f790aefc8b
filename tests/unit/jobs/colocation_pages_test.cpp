// The co-location entries of a project, spread over several documents.
#include "master/jobs/colocation_pages.hpp"

#include "base/random.hpp"
#include "master/jobs/colocations.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

TaskSettings paged_member(const std::string& group, const std::string& volume = "") {
  TaskSettings settings;
  settings.colocate = group;
  if (!volume.empty())
    settings.volumes = {{.kind = VolumeKind::persistent, .source = volume, .target = "/v"}};
  return settings;
}

struct PagedWorld : JobWorld {
  PagedWorld() {
    for (const char* agent : {"a", "b"}) add_agent(agent, all_of_agent);
  }
  void record(const TaskSettings& settings, const char* agent) {
    while (const auto command = record_group_home(state, settings, AgentId(agent)))
      REQUIRE(apply(*command).front().kind == ClusterEvent::Kind::document_changed);
  }
  void fill(const std::string& prefix) {
    for (int i = 0; i < 100; ++i) record(paged_member(prefix + std::to_string(i)), "a");
  }
  std::string agent_of(const std::string& group) const {
    return find_group_home(state, paged_member(group)).value_or(GroupHome()).agent.value();
  }

  const ColocationPages pages{state, ""};
};

}  // namespace

TEST_CASE_METHOD(PagedWorld, "overlapping proposals never give a group two agents",
                 "[jobs][pages]") {
  Random random(1);
  std::vector<SetDocument> proposed;
  for (std::uint64_t i = 0; i < 1500; ++i) {
    const std::string name = std::to_string(i / 10 + random.below(3));
    if (auto command = record_group_home(state, paged_member(name, "v" + name),
                                         AgentId(i % 2 == 0 ? "a" : "b")))
      proposed.push_back(*std::move(command));
    if (!proposed.empty())
      apply(
          proposed[proposed.size() - 1 - random.below(std::min<std::size_t>(proposed.size(), 8))]);
  }

  std::size_t entries = 0;
  for (const ColocationPage& page : pages.all()) entries += page->groups.size();
  const ColocationRecord whole = pages.merged();
  CHECK(pages.all().size() > 5);
  CHECK(entries == whole.groups.size());
  for (const auto& [name, agent] : whole.groups) CHECK(whole.volumes.at("v" + name) == agent);
}

TEST_CASE_METHOD(PagedWorld, "entries in closed pages are replaced, moved and forgotten",
                 "[jobs][pages]") {
  fill("g");
  record(paged_member("g0", "data"), "a");
  fill("h");

  SECTION("the agent is gone") {
    apply(DeclareGone{.agent = AgentId("a"), .reason = "burnt", .at = wall});
    for (int i = 0; i < 3; ++i)
      apply(record_group_home(state, paged_member("g0", "data"), AgentId("b")).value());
    CHECK(agent_of("g0") == "b");
    CHECK(find_volume_agent(state, "data") == AgentId("b"));
  }
  SECTION("it is evacuated") {
    VolumeSet set;
    set.volumes = {"data"};
    set.groups = {"g0"};
    set.to = "b";
    while (const auto command = relocate_groups(state, AgentId("a"), set)) apply(*command);
    CHECK(colocations_on(state, AgentId("b")).at("default") ==
          ColocationRecord{.groups = {{"g0", "b"}}, .volumes = {{"data", "b"}}});
  }
  SECTION("its last volume is deleted") {
    for (const SetDocument& command : forget_group_volume(state, "data", "a")) apply(command);
    CHECK(pages.merged() == ColocationRecord());
  }
  CHECK(state.problem_of_indexes().empty());
}

TEST_CASE_METHOD(PagedWorld, "the pages of ended temporary groups are used again",
                 "[jobs][pages]") {
  for (int i = 0; i < 500; ++i) {
    StageSpec stage = stage_of("main", 1);
    stage.settings = paged_member("temporary." + std::to_string(i));
    submit(job_of("j" + std::to_string(i), JobKind::batch, {stage}));
    record(stage.settings, "a");
    if (i >= 40)
      apply(StopJob{.job = JobId("j" + std::to_string(i - 40)), .reason = "test", .at = wall});
  }

  CHECK(pages.all().size() <= 8);
  for (int i = 460; i < 500; ++i) CHECK(agent_of("temporary." + std::to_string(i)) == "a");
}

}  // namespace cluster::jobs
