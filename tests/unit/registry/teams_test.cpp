// Tests to which team things belong, and what the removal of a team does to the state.
#include "master/state/teams.hpp"

#include "api/model/format.hpp"
#include "master/state/registry_shares.hpp"
#include "tests/unit/registry/world.hpp"

namespace cluster::test {
namespace {

// The teams shop and lab exist as release 1.0 leaves them. Bob is a member of both.
struct TeamWorld : World {
  explicit TeamWorld(std::uint32_t format = 12) {
    apply(RaiseFormat{.format = format});
    apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
    add_project("shop", "shop");
    add_project("lab", "shopping");
    add_member("alice", "shop", "shop~*");
    add_member("guest", "", "shop~*");
    add_member("bob", "shop", "");
    add_member("bob", "shopping", "lab~*");
    for (const char* user : {"alice", "bob", "root", "stranger"})
      apply(AddToken{{.id = user, .principal = user, .expires_at = wall(1000)}});
    for (const char* role : {"shop", "shopping"}) apply(SetWeight{role, Scalar::whole(2)});
  }
  void add_project(const std::string& name, const std::string& role) {
    apply(documents::projects.write(name, {.name = name, .role = role, .id = name + "-id"}, 0));
  }
  void add_member(const std::string& user, const std::string& role, const std::string& job) {
    apply(SetGrant{{.principal = user, .role = role, .job = job, .rights = {"developer"}}});
  }
  void set_shop(TeamState next) {
    apply(documents::teams.write("shop", {.name = "shop", .role = "shop", .state = next},
                                 documents::teams.find(state, "shop").revision()));
  }
};

TEST_CASE("a project with a role and members is a team, which its members cannot multiply",
          "[registry][teams]") {
  TeamWorld world(GENERATE(11U, 12U));
  world.add_project("extra", "shop/own");
  world.add_project("aaa", "shopping");
  world.add_project("open", "*");
  const auto& tables = world.state.tables();

  CHECK(registry::team_roles(tables) == std::vector<std::string>{"shop", "shopping"});
  CHECK(registry::team_record(tables, "shopping").name == "lab");
  CHECK(registry::team_of_project(tables, "extra") == "shop");
  CHECK(registry::team_of_project(tables, "open").empty());
  CHECK(registry::team_of(tables, AccessObject{.job = "lab~key"}) == "shopping");
  CHECK(registry::team_of(tables, Caller{.name = "guest"}) == "shop");
  CHECK(registry::team_of(tables, Caller{.name = "root"}).empty());
}

TEST_CASE("one entry ends a team's grants and tokens, and its quota outlasts its work",
          "[registry][teams]") {
  TeamWorld world;
  REQUIRE(world.state.tokens().size() == 4);

  world.set_shop(TeamState::removing);

  CHECK(world.state.grants().size() == 2);
  CHECK(world.state.tokens().size() == 3);
  CHECK_FALSE(world.state.tokens().contains("alice"));
  CHECK(world.state.roles().size() == 2);
  world.refusal(SetGrant{{.principal = "late", .job = "shop~*", .rights = {"view"}}});
  world.set_shop(TeamState::removed);
  CHECK(world.state.roles().size() == 1);
  world.refusal(SetWeight{"shop/a", Scalar::whole(2)});
}

TEST_CASE("teams of release 1.1 keep the images of their jobs until the logins are removed",
          "[registry][teams]") {
  TeamWorld world;
  const auto submit = [&](const std::string& name, const std::string& image) {
    JobSpec job = job_spec(name, {stage("main", 1, 1)});
    job.stages[0].settings.role = "shop";
    job.stages[0].settings.image = image;
    REQUIRE(world.kinds(SubmitJob{job, wall(1)}).front() != Kind::refused);
  };
  world.apply(SetSecret{.secret = {.name = "cluster/registry-auth", .value = {"k", Bytes("x")}}});
  submit("before", "corp/shop:1");
  CHECK(registry::team_of_pull(world.state, "shop", "shop").empty());

  world.apply(RaiseFormat{.format = registry::format_of_safe_defaults});
  submit("after", "corp/payroll:1");

  CHECK(registry::team_of_pull(world.state, "shop", "shop") == "shop");
  CHECK(registry::images_shared_with(world.state, "shop") == std::set<std::string>{"corp/shop:1"});
  CHECK(registry::images_shared_with(world.state, "shopping").empty());
  world.apply(RemoveSecret{"cluster/registry-auth"});
  CHECK(registry::images_shared_with(world.state, "shop").empty());
}

TEST_CASE("a cluster has teams until the last one is deleted", "[registry][teams]") {
  CHECK_FALSE(registry::has_teams(ClusterState()));
  TeamWorld world;
  world.set_shop(TeamState::deleted);
  CHECK(registry::has_teams(world.state));
  world.apply(documents::teams.write(
      "shopping", {.name = "lab", .role = "shopping", .state = TeamState::deleted}, 0));
  CHECK_FALSE(registry::has_teams(world.state));
  world.apply(documents::teams.write("new", {.name = "new", .role = "new"}, 0));
  CHECK(registry::has_teams(world.state));
}

TEST_CASE("a team's document has no effect before format 12", "[registry][teams]") {
  TeamWorld world(11);
  world.set_shop(TeamState::deleted);
  CHECK(world.state.grants().size() == 5);
}

}  // namespace
}  // namespace cluster::test
