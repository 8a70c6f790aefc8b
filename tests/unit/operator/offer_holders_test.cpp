#include "master/operator/queries/offer_holders.hpp"

#include "base/reasons/reasons.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

constexpr const char* no_room = "no agent has that much free at present";

// Agent a has 4 cpus, of which a task uses one. Framework f (role r) has an offer.
class OfferedCluster : public ToolWorld {
 public:
  explicit OfferedCluster(const char* offered) {
    apply(RegisterAgent{{.id = AgentId("a"), .hostname = "a", .total = resources("cpus:4")}});
    apply(RegisterFramework{{.id = FrameworkId("f"), .name = "Spark", .role = "r"}});
    apply(LaunchTask{{.key = {FrameworkId("f"), TaskId("t")},
                      .agent = AgentId("a"),
                      .resources = resources("cpus:1")}});
    view = {.state = state.view(),
            .offers = {
                {.id = OfferId(1), .grant = {FrameworkId("f"), AgentId("a"), resources(offered)}}}};
  }
  std::string why(const char* need, const std::string& known = no_room,
                  const registry::CallerRights& rights = registry::CallerRights::everything()) {
    const reasons::Statement told =
        known == "launching" ? reasons::launching.of(known) : reasons::no_free_resources.of(known);
    return OfferHolders(view, rights)
        .why({.resources = resources(need), .why = told.text, .why_typed = told.reason});
  }
  View view;
};

}  // namespace

TEST_CASE("a task that waits for offered resources hears who has the offer", "[operator]") {
  OfferedCluster cluster("cpus:3");
  CHECK(cluster.why("cpus:2") == std::string(no_room) + ": framework Spark (f) holds offers of it");
  CHECK(cluster.why("cpus:4") == no_room);  // Even without the offer, there is no room.
  CHECK(cluster.why("cpus:2", "no agent has that much free or reclaimable at present")
            .ends_with("at present: framework Spark (f) holds offers of it"));
  CHECK(cluster.why("cpus:2", "launching") == "launching");
  CHECK(OfferedCluster("cpus:1").why("cpus:2") == no_room);  // It will be launched in a moment.
}

TEST_CASE("an offer is also named behind a placement rule, a gang or a quota", "[operator]") {
  OfferedCluster cluster("cpus:3");
  cluster.apply(SetQuota{.role = "r", .guarantee = {}, .limit = {{"cpus", Scalar::whole(4)}}});
  cluster.view.state = cluster.state.view();
  const auto names_holder = [&](const reasons::Statement& known) {
    wire::TaskRow row{.resources = resources("cpus:2"), .why = "it waits"};
    row.why_typed = known.reason;
    return OfferHolders(cluster.view, registry::CallerRights::everything())
        .why(row)
        .ends_with("framework Spark (f) holds offers of it");
  };

  CHECK(names_holder(reasons::no_allowed_resources()));
  CHECK(names_holder(reasons::no_gang_resources(std::size_t{2})));
  CHECK(names_holder(reasons::quota_exceeded.of("full").with("role", "r/web")));
  CHECK_FALSE(names_holder(reasons::quota_exceeded.of("full").with("role", "other")));
}

TEST_CASE("a framework is named only to those who may see it", "[operator][access]") {
  OfferedCluster cluster("cpus:3");
  const registry::CallerRights nothing;
  CHECK(cluster.why("cpus:2", no_room, nothing) ==
        std::string(no_room) + ": another framework holds offers of it");
}

}  // namespace cluster::operators::test
