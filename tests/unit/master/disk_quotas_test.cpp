// Tests how the leader adds up the data that agents report for roles.
#include "master/parts/disk_quotas.hpp"
#include "api/model/format.hpp"
#include "master/state/disk_quota.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

struct DiskQuotaWorld : World {
  DiskQuotaWorld() { apply(SetQuota{.role = "eng", .limit = {{"disk", Scalar::whole(10)}}}); }
  void enforce() {
    apply(SetDocument{.name = "disk-quota/eng", .value = Bytes(registry::disk_quota_within)});
  }
  SessionId reporter(std::string id) {
    const SessionId session = open(Lane::agent);
    auto request = description(std::move(id), "cpus:1");
    agent_says(session, request);
    apply_all();
    REQUIRE(heard<wire::DiskWatchList>(session).size() == 1);
    return session;
  }
  // Returns true if the verdict names a role.
  bool report(SessionId session, const char* role, std::uint64_t mebibytes) {
    agent_says(session, wire::DiskReport{1, {{.role = role, .volumes = mebibytes << 20}}});
    return !heard<wire::DiskVerdict>(session).at(0).exceeded.empty();
  }
  bool is_stored_as_over() {
    apply_all();
    return registry::role_over_disk_limit(state.tables(), "eng/web") == "eng";
  }
};

}  // namespace

TEST_CASE("data on all agents and in sub-roles counts, and only a crossing is logged",
          "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  const SessionId b = world.reporter("b");

  CHECK_FALSE(world.report(a, "eng", 5));
  CHECK_FALSE(world.report(a, "eng", 6));
  CHECK(world.proposed.empty());
  CHECK(world.report(b, "eng/web", 6));
  CHECK(world.is_stored_as_over());
  CHECK(world.report(b, "eng/web", 7));
  CHECK(world.proposed.empty());
  CHECK_FALSE(world.report(a, "eng", 3));
  CHECK_FALSE(world.is_stored_as_over());
}

TEST_CASE("a changed disk limit applies to the data that was reported before", "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  REQUIRE_FALSE(world.report(a, "eng/web", 6));

  world.apply(SetQuota{.role = "eng", .limit = {{"disk", Scalar::whole(5)}}});
  CHECK(world.is_stored_as_over());
  CHECK(world.report(a, "eng/web", 6));

  world.apply(SetQuota{.role = "eng", .limit = {{"disk", Scalar::whole(7)}}});
  CHECK_FALSE(world.is_stored_as_over());
  CHECK_FALSE(world.report(a, "eng/web", 6));
}

TEST_CASE("a role is within its disk limit once no report names it", "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  REQUIRE(world.report(a, "eng", 11));
  REQUIRE(world.is_stored_as_over());
  world.advance(1s);

  world.report(a, "sales", 11);
  world.advance(1s);

  CHECK_FALSE(world.is_stored_as_over());
  CHECK(world.core->view(world.at).stored.at("eng").volume_bytes == 0);
}

TEST_CASE("a report within the disk limits reads no rows of the state", "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  world.report(a, "eng/web", 1);
  world.advance(1s);
  const std::uint64_t before = StateReadCounts::of_this_thread().rows;

  Effects effects;
  world.core->disk_quotas().on(world.at, AgentId("a"), {2, {{.role = "eng/web", .volumes = 5}}},
                               effects);

  CHECK(StateReadCounts::of_this_thread().rows == before);
  CHECK(world.core->view(world.at).stored.at("eng").volume_bytes == 5);
}

TEST_CASE("a new leader keeps a role over its limit until all agents have reported",
          "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  world.report(world.reporter("a"), "eng", 6);
  world.report(world.reporter("b"), "eng", 6);
  REQUIRE(world.is_stored_as_over());

  world.lead();

  world.report(world.reporter("a"), "eng", 6);
  CHECK(world.is_stored_as_over());
  world.report(world.reporter("b"), "eng", 1);
  CHECK_FALSE(world.is_stored_as_over());
}

TEST_CASE("backups give way to a disk limit, and stop no task", "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  DiskQuotas& quotas = world.core->disk_quotas();
  const auto pressure_with = [&](std::uint64_t mebibytes) {
    quotas.set_backups("data", {{"eng/web", mebibytes << 20}});
    CHECK_FALSE(world.report(a, "eng", 6));
    return quotas.pressure_on_backups("eng/web");
  };

  CHECK(pressure_with(5).role == "eng");
  CHECK(pressure_with(30).pause.empty());
  CHECK_FALSE(pressure_with(31).pause.empty());
  CHECK(quotas.pressure_on_backups("sales").role.empty());
  CHECK(pressure_with(4).role.empty());
  CHECK(quotas.check_new_volume("eng/web", 4 << 20));
  CHECK_FALSE(quotas.check_new_volume("eng/web", 5 << 20));
}

TEST_CASE("copies that are set aside stop further restores before any task", "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  const std::uint64_t aside = GENERATE(10u, 20u, 22u);

  world.agent_says(
      a, wire::DiskReport{
             1, {{.role = "eng", .volumes = (9 + aside) << 20, .set_aside = aside << 20}}});

  const wire::DiskVerdict verdict = world.heard<wire::DiskVerdict>(a).at(0);
  CHECK(verdict.exceeded.empty() == (aside <= 20));
  CHECK(verdict.cluttered.empty() == (aside <= 10));
  CHECK(world.core->disk_quotas().check_set_aside("eng/web").has_value() == (aside <= 10));
}

TEST_CASE("a disk limit of an earlier version is measured but stops nothing", "[master][quota]") {
  DiskQuotaWorld world;

  CHECK_FALSE(world.report(world.reporter("a"), "eng", 50));

  CHECK_FALSE(world.is_stored_as_over());
  CHECK(world.core->view(world.at).stored.at("eng") == StoredData{.volume_bytes = 50 << 20});
}

TEST_CASE("restores on all agents and in all sub-roles share the room, and stop no task",
          "[master][quota]") {
  DiskQuotaWorld world;
  world.enforce();
  const SessionId a = world.reporter("a");
  const SessionId b = world.reporter("b");
  const auto fits = [&](SessionId agent, const char* role, std::uint64_t mebibytes) {
    world.agent_says(agent, wire::DiskReport{1, {{.role = role, .arriving = mebibytes << 20}}});
    const wire::DiskVerdict verdict = world.heard<wire::DiskVerdict>(agent).at(0);
    CHECK(verdict.exceeded.empty());
    return verdict.overbooked.empty();
  };

  CHECK(fits(a, "eng/db", 6));
  CHECK_FALSE(fits(b, "eng/web", 6));
  CHECK(fits(a, "eng/db", 0));
  CHECK(fits(b, "eng/web", 6));

  const DiskQuotas& quotas = world.core->disk_quotas();
  CHECK(quotas.check_new_volume("eng/web", 3 << 20, {{"sales", 3 << 20}}));
  CHECK_FALSE(quotas.check_new_volume("eng/web", 3 << 20, {{"eng/db", 3 << 20}}));
  CHECK(quotas.is_limited("eng/web"));
  CHECK_FALSE(quotas.is_limited("sales"));
}

}  // namespace cluster::master::test
