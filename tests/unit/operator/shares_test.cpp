// A team reaches its own share of each limit, and leaves room for other teams and administrators.
#include "api/admin/relay/hub_core.hpp"
#include "api/model/project.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/limit_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "master/controllers/notices/core.hpp"
#include "master/controllers/services/instance_share.hpp"
#include "master/operator/request_listener.hpp"
#include "master/operator/request_shares.hpp"
#include "master/state/share_ledger.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

using registry::SharedLimit;

// Each team has a member of its name.
struct SharedWorld : ToolWorld {
  SharedWorld() {
    apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
    for (const std::string team : {"shop", "blog"}) {
      apply(documents::projects.write(team, {.name = team, .role = team}, 0));
      apply(SetGrant{{.principal = team, .role = team, .rights = {"developer"}}});
    }
  }

  // Sends the requests at once, and returns how many a share has refused.
  int refused_of(std::vector<wire::AdminBody> all) {
    for (wire::AdminBody& one : all) ask(std::move(one));
    apply_requests();
    CHECK(state.problem_of_indexes().empty());
    int count = 0;
    for (const wire::AdminBody& one : std::exchange(responses, {})) {
      const auto* failed = one.get_if<wire::Failure>();
      if (failed == nullptr) continue;
      INFO(failed->error.context);
      CHECK(failed->error.reason.name == "share_exceeded");
      if (failed->error.reason.values.at("limit") == "upload_mib")
        CHECK(failed->error.context.find("after an hour") != std::string::npos);
      ++count;
    }
    return count;
  }
  void share(const std::string& limit, std::uint64_t amount) {
    REQUIRE(refused_of({wire::SetShares{{.shares = {{limit, amount}}}}}) == 0);
  }
  Result<registry::ShareHold> take(SharedLimit limit, const std::string& user, std::int64_t units) {
    return ledger.take(state, {.limit = limit,
                               .owner = registry::share_owner(state, Caller{.name = user}),
                               .amount = units * registry::limit_row(limit).unit(),
                               .now = at.wall});
  }

  registry::ShareLedger ledger;
};

JobSpec shared_job(const std::string& name, const std::string& role, JobKind kind) {
  StageSpec stage{.name = "main", .resources = resources("cpus:1;mem:1")};
  stage.command.argv = {"true"};
  stage.settings.project = project_of_name(name);
  stage.settings.role = role;
  return {.id = JobId(name), .name = name, .kind = kind, .stages = {stage}};
}

wire::AdminBody one_more_of(const std::string& limit, const std::string& name,
                            const std::string& role) {
  JobSpec batch = shared_job(name, role, JobKind::batch);
  if (limit == "job_mib") batch.stages.front().instances = 1200;  // It takes 0.24 MB.
  if (limit == "jobs" || limit == "tasks" || limit == "job_mib")
    return wire::SubmitJobRequest{batch};
  if (limit == "documents")
    return wire::DeployRequest{.job = batch, .schedule = {.times = "@daily"}};
  if (limit != "upload_mib")
    return wire::DeployRequest{.job = shared_job(name, role, JobKind::service)};
  wire::PutUploadChunk put;
  put.job = name;
  put.role = role;
  put.data = Bytes(std::string(250'000, 'x'));
  return put;
}

TEST_CASE("each limit that refuses members has a share and a reserve", "[operator][shares]") {
  SharedWorld world;
  for (const registry::SharedLimitRow& row : registry::shared_limits()) {
    CAPTURE(row.name);
    REQUIRE(&registry::limit_row(row.id) == &row);
    if (row.sharing != LimitSharing::stored && row.sharing != LimitSharing::open) continue;
    const std::int64_t share = registry::team_share(world.state, row.id, "shop");
    REQUIRE((share > 0 && share <= row.standard / 2));

    const auto own = world.take(row.id, "shop", share - 1);  // Its project is a document.
    REQUIRE(own);
    CHECK(world.take(row.id, "shop", 2).error().reason.name == "share_exceeded");
    CHECK(world.take(row.id, "blog", 2));

    const auto rest = world.take(row.id, "root", row.standard * 92 / 100 - share);
    const auto late = world.take(row.id, "blog", 1);
    REQUIRE_FALSE(late);
    CHECK(late.error().reason.name == "limit_reserved");
    CHECK(world.take(row.id, "root", 1));
  }
}

TEST_CASE("the table has the limits that other parts enforce", "[operator][shares]") {
  const std::map<SharedLimit, std::size_t> enforced{
      {SharedLimit::requests, RequestLimits().pending_max},
      {SharedLimit::connections, ListenerLimits().sessions_max},
      {SharedLimit::relays, relay::HubLimits().connections_max},
      {SharedLimit::agent_relays, relay::HubLimits().of_agent_max},
      {SharedLimit::webhooks, notices::NoticeTuning().notices_max}};
  for (const auto& [limit, amount] : enforced)
    CHECK(std::cmp_equal(registry::limit_row(limit).standard, amount));
}

TEST_CASE("neither subroles, the default project nor concurrency enlarge a share",
          "[operator][shares]") {
  const std::string limit =
      GENERATE("services", "instances", "jobs", "tasks", "job_mib", "documents", "upload_mib");
  const std::string prefix = GENERATE("shop~", "");
  CAPTURE(limit, prefix);
  SharedWorld world;
  if (limit == "job_mib") world.apply(RaiseFormat{registry::format_of_safe_defaults, "test"});
  world.share(limit, limit.ends_with("_mib") ? 1 : limit == "documents" ? 5 : 4);
  std::vector<wire::AdminBody> burst;
  for (const std::string name : {"a", "b", "c", "d", "e", "f"})
    burst.push_back(one_more_of(limit, prefix + name, "shop/" + name));

  CHECK(world.refused_of(burst) == 2);
  world.lead_again();
  CHECK(world.refused_of(burst) == 2);  // Repetitions need no room.
  CHECK(world.refused_of({one_more_of(limit, "blog~a", "blog")}) == 0);

  CHECK(world.refused_of({wire::SetShares{{.team = "shop", .shares = {{limit, 9}}}}}) == 0);
  CHECK(world.refused_of(burst) == 0);
}

TEST_CASE("a team above its share can still update its services", "[operator][shares]") {
  SharedWorld world;
  for (const char* name : {"shop~a", "shop~b"})
    CHECK(world.refused_of({one_more_of("services", name, "shop")}) == 0);
  world.apply(documents::size_limits.write({}, {.services = 4}, 0));

  wire::DeployRequest update{.job = shared_job("shop~a", "shop", JobKind::service)};
  update.job.stages.front().command.argv = {"newer"};
  update.is_forced = true;
  CHECK(world.refused_of({update}) == 0);
  CHECK(world.refused_of({one_more_of("services", "shop~c", "shop")}) == 1);
}

TEST_CASE("a service that scales itself gets what is left of the share", "[operator][shares]") {
  SharedWorld world;
  world.share("instances", 5);
  REQUIRE(world.refused_of({one_more_of("instances", "shop~a", "shop")}) == 0);
  for (std::uint32_t wanted = 0; wanted < 12; ++wanted) {
    CHECK(services::instances_within_share(world.state, {.role = "shop"}, 1, wanted) ==
          std::min(wanted, 5U));
    CHECK(services::instances_within_share(world.state, {}, 1, wanted) == wanted);
  }
}

TEST_CASE("expired tokens and removed frameworks free their share", "[operator][shares]") {
  SharedWorld world;
  world.share("tokens", 1);
  world.share("frameworks", 1);
  world.apply(AddToken{{.id = "0123456789abcdef",
                        .principal = "shop",
                        .made_at = world.at.wall,
                        .expires_at = world.at.wall + 1h}});
  world.apply(RegisterFramework{{.id = FrameworkId("f"), .name = "f", .role = "shop/etl"}});
  CHECK_FALSE(world.take(SharedLimit::tokens, "shop", 1));
  CHECK_FALSE(world.take(SharedLimit::frameworks, "shop", 1));

  world.at.wall += 2h;
  world.apply(RemoveFramework{FrameworkId("f")});

  CHECK(world.take(SharedLimit::tokens, "shop", 1));
  CHECK(world.take(SharedLimit::frameworks, "shop", 1));
}

TEST_CASE("at a full share, a framework can return but no further one subscribes",
          "[operator][shares]") {
  SharedWorld world;
  world.share("frameworks", 1);
  const auto subscribes = [&](const char* id, const char* role) {
    const SessionId session = world.open(Lane::scheduler, {.caller = {.name = "root"}});
    world.scheduler_says(session,
                         wire::Subscribe{.framework = FrameworkId(id), .name = id, .role = role});
    world.apply_all();
    return world.open_sessions.contains(session);
  };
  CHECK(subscribes("a", "shop"));
  CHECK_FALSE(subscribes("b", "shop/etl"));
  CHECK(subscribes("a", "shop"));
  CHECK(subscribes("c", "blog"));
}

TEST_CASE("waits leave room for other requests, and end with their client", "[operator][shares]") {
  SharedWorld world;
  world.share("requests", 10);
  std::stop_source client;
  std::vector<Reply> open;
  const auto admits = [&](const char* user, Duration wait) {
    const Request request{.body = wire::GetChanges{.wait = wait},
                          .cancel = client.get_token(),
                          .caller = {.name = user}};
    open.emplace_back([](const wire::AdminBody&) {});
    return hold_request_share(world.ledger, world.state, request, open.back());
  };
  for (int i = 0; i < 9; ++i) REQUIRE(admits("shop", 1s));

  CHECK_FALSE(admits("shop", 1s));
  CHECK(admits("blog", 1s));
  CHECK(admits("shop", 0s));
  client.request_stop();
  CHECK(world.ledger.held(SharedLimit::requests) == 1);
  for (const Reply& reply : open) reply(wire::Done{});
  CHECK(world.ledger.held(SharedLimit::requests) == 0);
}

TEST_CASE("a user outside teams has a share only while there are teams", "[operator][shares]") {
  SharedWorld world;
  CHECK_FALSE(world.take(SharedLimit::http_calls, "vera", 251));
  for (const DocumentRecord* row : documents::projects.rows(world.state))
    world.proposed.push_back({RemoveDocument{row->name, row->revision}});
  world.apply_all();
  CHECK(world.take(SharedLimit::http_calls, "vera", 1000));
}

TEST_CASE("the tasks of each team have an allowance of their own", "[operator][shares]") {
  const SharedWorld world;
  const auto key_of_task = [&](const char* name, const char* project) {
    return registry::allowance_key(
        world.state, {.name = name, .workload = TaskScope{.project = project, .role = project}});
  };
  CHECK(key_of_task("task 1", "shop") == key_of_task("task 2", "shop"));
  CHECK(key_of_task("task 1", "shop") != key_of_task("task 1", "blog"));
}

TEST_CASE("a team's undelivered webhooks leave room for those of others", "[operator][shares]") {
  SharedWorld world;
  world.share("webhooks", 1);
  for (const std::string name : {"blog~a", "blog~b", "shop~a"}) {
    JobSpec job = shared_job(name, name.substr(0, 4), JobKind::batch);
    job.settings.on_failure = "http://127.0.0.1/failed";
    world.apply(SubmitJob{.job = job});
    world.apply(FailJob{.job = job.id});
  }
  master::KeyQueue keys;
  const notices::NoticeCore core(world.state, keys, world.at.now, {});

  std::string called;
  keys.run_due(world.at, [&](const std::string& key) { called += key.substr(0, 6) + " "; });
  CHECK(called == "blog~a shop~a ");
}

}  // namespace
}  // namespace cluster::operators::test
