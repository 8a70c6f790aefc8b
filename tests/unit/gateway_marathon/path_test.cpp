#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/request_path.hpp"
#include "runtime/http/target.hpp"
#include "tests/catch.hpp"

namespace cluster::marathon {

TEST_CASE("ids and names of services translate both ways", "[gateway][marathon]") {
  for (const char* id : {"/web", "/shop/web", "/a.b/c-d/e1"}) {
    CHECK(problem_of_id(id).empty());
    CHECK(id_of(service_of(id)) == id);
  }
  CHECK(service_of("/shop/web") == "shop_web");
  for (const char* name : {"Web", "a__b", "_a", "a_", "-a", "a..b", ""}) {
    INFO(name);
    CHECK_FALSE(id_of(name));
  }
  for (const char* id : {"/", "web", "/a_b", "/A", "/a//b", "/a/"}) {
    INFO(id);
    CHECK_FALSE(problem_of_id(id).empty());
  }
}

TEST_CASE("relative ids belong to their group", "[gateway][marathon]") {
  CHECK(absolute_id("web", "/shop") == "/shop/web");
  CHECK(absolute_id("../db", "/shop") == "/db");
  CHECK(absolute_id("/db", "/shop") == "/db");
  CHECK(absolute_id("../../..", "/shop") == "/");
  CHECK(is_within("/shop/web", "/shop"));
  CHECK_FALSE(is_within("/shopping", "/shop"));
}

TEST_CASE("paths of requests have an id, a part and a name", "[gateway][marathon]") {
  const auto parts = [](const char* path) {
    const RequestPath read = read_path(path);
    return read.kind + " " + read.id + " " + read.part + " " + read.name;
  };
  CHECK(parts("/v2/apps") == "apps /  ");
  CHECK(parts("/v2/apps//shop/web") == "apps /shop/web  ");
  CHECK(parts("/v2/apps/shop/web/tasks/a.1") == "apps /shop/web tasks a.1");
  CHECK(parts("/v2/apps/tasks") == "apps /tasks  ");
  CHECK(parts("/v2/apps/web/restart") == "apps /web restart ");
  CHECK(parts("/v2/groups/shop/versions/2026") == "groups /shop versions 2026");
  CHECK(parts("/v2/groups/versions") == "groups / versions ");
  CHECK(parts("/v2/pods/shop/web::status") == "pods /shop/web status ");
  CHECK(parts("/v2/pods/web::versions/2026") == "pods /web versions 2026");
  CHECK(parts("/v2/pods/::status") == "pods / status ");
  CHECK(parts("/v2/deployments/2026") == "deployments /  2026");
  CHECK(parts("/v2/tasks/delete") == "tasks / delete ");
  CHECK(parts("/v2/queue/shop/web/delay") == "queue /shop/web delay ");
  CHECK(read_path("/v2/apps/shop/*").is_group);
}

TEST_CASE("a parameter may be repeated", "[gateway][marathon]") {
  HttpRequest request{.target = "/v2/apps?embed=apps.tasks&force&embed=apps%2Ecounts&scale=True"};
  http::split_target(request);
  CHECK(values_of(request, "embed") == std::vector<std::string>{"apps.tasks", "apps.counts"});
  CHECK(is_set(request, "force"));
  CHECK(is_set(request, "scale"));
  CHECK_FALSE(is_set(request, "wipe"));
}

TEST_CASE("selectors of labels have all of Marathon's forms", "[gateway][marathon]") {
  std::vector<LabelRule> rules;
  REQUIRE(
      read_selector("tier==web, env != test, region in (eu, us), zone notin (a), owner", rules));
  REQUIRE(rules.size() == 5);
  CHECK(rules[0].values == std::vector<std::string>{"web"});
  CHECK(rules[1].label == "env");
  CHECK(rules[1].is_negated);
  CHECK(rules[2].values == std::vector<std::string>{"eu", "us"});
  CHECK(rules[3].is_negated);
  CHECK(rules[3].label == "zone");
  CHECK(rules[4].values.empty());
  CHECK_FALSE(read_selector("a==b,,c", rules));
}

}  // namespace cluster::marathon
