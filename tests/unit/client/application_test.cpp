#include <string>
#include <utility>
#include <vector>

#include "client/applications/application_order.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

ApplicationJob job_that_follows(std::string name, std::vector<ApplicationDependency> after) {
  return {.spec = {.name = std::move(name)}, .after = std::move(after)};
}

}  // namespace

TEST_CASE("a job of an application starts when its condition is met", "[client][application]") {
  const ApplicationJob ready = job_that_follows("web", {{.name = "db"}});
  const ApplicationJob started =
      job_that_follows("web", {{.name = "db", .condition = DependencyCondition::started}});
  const ApplicationJob optional = job_that_follows("web", {{.name = "db", .is_required = false}});

  CHECK_FALSE(start_verdict(started, {{"db", JobPhase::launching}}).may_start);
  CHECK(start_verdict(started, {{"db", JobPhase::running}}).may_start);
  CHECK_FALSE(start_verdict(ready, {{"db", JobPhase::running}}).may_start);
  CHECK(start_verdict(ready, {{"db", JobPhase::done}}).may_start);
  CHECK(start_verdict(ready, {{"db", JobPhase::skipped}}).failed_dependency == "db");
  CHECK_FALSE(start_verdict(optional, {{"db", JobPhase::running}}).may_start);
  CHECK(start_verdict(optional, {{"db", JobPhase::failed}}).may_start);
}

TEST_CASE("an application that could never start is rejected", "[client][application]") {
  const ApplicationJob web = job_that_follows("web", {{.name = "db"}});

  CHECK(check_order({web, job_that_follows("db", {})}));
  CHECK_THAT(check_order({web}).error().context, Catch::Contains("db, which is no job"));
  CHECK_THAT(check_order({web, web}).error().context, Catch::Contains("two jobs"));
  CHECK_THAT(check_order({web, job_that_follows("db", {{.name = "web"}})}).error().context,
             Catch::Contains("cycle"));
}

}  // namespace cluster::calls
