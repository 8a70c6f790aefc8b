// Tests what calls of Mesos' operator API change.
#include "adapters/operator_api/master/master_changes.hpp"

#include "adapters/mesos/codec.hpp"
#include "api/wire/resource_messages.hpp"
#include "master/operator/requests/maintenance_rules.hpp"
#include "node/gateway/agent_address.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::gateway::test {
namespace {

using MasterCall = mesos::master::Call;
using AgentChange = wire::ChangeAgentRequest;

class Machines : public master::test::World {
 public:
  Machines() {
    agent("a");
    agent("b");
  }
  Changes changes(const MasterCall& call) const { return changes_of(call, state); }

  // Carries out a call about maintenance as the leader does. Returns why it is refused.
  std::string maintain(const MasterCall& call) {
    const auto request = changes(call).requests.at(0).get<wire::ChangeMaintenance>();
    const auto before = documents::maintenance.find(state);
    const WallTime early(std::chrono::seconds(1));
    const auto windows = operators::windows_after(state, request, early);
    if (!windows) return windows.error().context;
    apply(documents::maintenance.write("", {.windows = *windows}, before.revision()));
    for (const auto& one :
         operators::agent_commands_after(state, request, before.or_empty(), early))
      apply(one);
    return {};
  }
};

MasterCall schedule_of(const char* hostname, std::int64_t begins, std::int64_t length) {
  MasterCall call;
  call.set_type(MasterCall::UPDATE_MAINTENANCE_SCHEDULE);
  mesos::Window& window =
      *call.mutable_update_maintenance_schedule()->mutable_schedule()->add_windows();
  window.add_machine_ids()->set_hostname(hostname);
  window.mutable_unavailability()->mutable_start()->set_nanoseconds(begins);
  window.mutable_unavailability()->mutable_duration()->set_nanoseconds(length);
  return call;
}

}  // namespace

TEST_CASE("a maintenance schedule concerns all agents of a machine, and replaces the last one",
          "[gateway][operator]") {
  Machines world;
  REQUIRE(world.maintain(schedule_of("HOST", 2'000'000'000, 1'000'000'000)).empty());
  const MaintenanceWindow expected{WallTime(std::chrono::seconds(2)),
                                   WallTime(std::chrono::seconds(3))};
  for (const char* id : {"a", "b"}) CHECK(world.state.find(AgentId(id))->maintenance == expected);

  MasterCall empty;
  empty.set_type(MasterCall::UPDATE_MAINTENANCE_SCHEDULE);
  empty.mutable_update_maintenance_schedule()->mutable_schedule();
  REQUIRE(world.maintain(empty).empty());
  CHECK(world.state.agents_in_maintenance().empty());
}

TEST_CASE("either address of an agent selects it for maintenance", "[gateway][operator]") {
  Machines world;
  AgentRecord agent = *world.state.find(AgentId("a"));
  agent.id = AgentId("c");
  agent.endpoint.host = "10.7.0.1";
  agent.attributes[http_attribute] = "10.8.0.1:5051";
  world.apply(RegisterAgent{agent});
  for (const char* address : {"10.7.0.1", "10.8.0.1"}) {
    REQUIRE(world.maintain(schedule_of(address, 1, 2'000'000'000)).empty());
    CHECK(world.state.agents_in_maintenance().size() == 1);
    MasterCall call = schedule_of("host", 1, 2'000'000'000);
    auto& schedule = *call.mutable_update_maintenance_schedule()->mutable_schedule();
    schedule.mutable_windows(0)->mutable_machine_ids(0)->set_ip(address);
    REQUIRE(world.maintain(call).empty());
    CHECK(world.state.agents_in_maintenance().size() == 1);
  }
}

TEST_CASE("invalid maintenance is refused with a reason", "[gateway][operator]") {
  Machines world;
  CHECK(world.maintain(schedule_of("", 1, 1)) == "A machine needs a hostname or an ip");
  CHECK_FALSE(world.maintain(schedule_of("host", -1, 1)).empty());
  MasterCall start;
  start.set_type(MasterCall::START_MAINTENANCE);
  start.mutable_start_maintenance()->add_machines()->set_hostname("host");
  CHECK(world.maintain(start) == "The machine 'host' is not part of a maintenance schedule");
}

TEST_CASE("agents are drained, deactivated and declared gone", "[gateway][operator]") {
  Machines world;
  MasterCall call;
  call.set_type(MasterCall::DRAIN_AGENT);
  call.mutable_drain_agent()->mutable_agent_id()->set_value("a");
  CHECK(world.changes(call).requests.at(0).get<AgentChange>() ==
        AgentChange{.agent = AgentId("a"), .to = AgentRecord::Service::draining});
  call.set_type(MasterCall::MARK_AGENT_GONE);
  call.mutable_mark_agent_gone()->mutable_agent_id()->set_value("b");
  CHECK(world.changes(call).requests.at(0).get<AgentChange>() ==
        AgentChange{.agent = AgentId("b"), .to = AgentChange::Gone{}});
}

TEST_CASE("weights must be positive and have a role", "[gateway][operator]") {
  Machines world;
  MasterCall call;
  call.set_type(MasterCall::UPDATE_WEIGHTS);
  mesos::WeightInfo& weight = *call.mutable_update_weights()->add_weight_infos();
  weight.set_weight(2.5);
  CHECK(world.changes(call).status == 400);
  weight.set_role("eng");
  CHECK(world.changes(call).requests.at(0).get<wire::SetWeightRequest>() ==
        wire::SetWeightRequest{"eng", Scalar::thousandths(2500)});
  weight.set_weight(0);
  CHECK(world.changes(call).status == 400);
}

TEST_CASE("quotas are set, replaced and removed", "[gateway][operator]") {
  Machines world;
  MasterCall call;
  call.set_type(MasterCall::UPDATE_QUOTA);
  call.mutable_update_quota()->set_force(true);
  mesos::QuotaConfig& quota = *call.mutable_update_quota()->add_quota_configs();
  quota.set_role("eng");
  (*quota.mutable_guarantees())["cpus"].set_value(2);
  (*quota.mutable_limits())["gpus"].set_value(0);
  CHECK(world.changes(call).requests.at(0).get<wire::SetQuotaRequest>() ==
        wire::SetQuotaRequest{.role = "eng",
                              .guarantee = {{"cpus", Scalar::whole(2)}},
                              .limit = {{"gpus", Scalar()}},
                              .is_forced = true});
  (*quota.mutable_limits())["gpus"].set_value(-1);
  CHECK(world.changes(call).status == 400);

  // The older calls: a role has one guarantee, which is also its limit.
  MasterCall set;
  set.set_type(MasterCall::SET_QUOTA);
  mesos::QuotaRequest& request = *set.mutable_set_quota()->mutable_quota_request();
  request.set_role("eng");
  CHECK(world.changes(set).status == 400);
  mesos::Resource& cpus = *request.add_guarantee();
  cpus.set_name("cpus");
  cpus.set_type(mesos::Value::SCALAR);
  cpus.mutable_scalar()->set_value(3);
  const auto older = world.changes(set).requests.at(0).get<wire::SetQuotaRequest>();
  CHECK(older.guarantee == std::map<std::string, Scalar>{{"cpus", Scalar::whole(3)}});
  CHECK(older.limit == older.guarantee);

  MasterCall remove;
  remove.set_type(MasterCall::REMOVE_QUOTA);
  remove.mutable_remove_quota()->set_role("eng");
  CHECK(world.changes(remove).status == 400);
  world.apply(SetQuota{.role = "eng", .guarantee = older.guarantee, .limit = {}});
  CHECK(world.changes(set).status == 400);
  CHECK(world.changes(remove).requests.at(0).get<wire::SetQuotaRequest>() ==
        wire::SetQuotaRequest{.role = "eng"});
}

TEST_CASE("a limit below what the role uses must be forced", "[gateway][operator]") {
  Machines world;
  const auto session = world.open(runtime::Lane::scheduler);
  world.scheduler_says(session, wire::Subscribe{.framework = FrameworkId("f"),
                                                .name = "test",
                                                .role = "eng/web",
                                                .failover_timeout = std::chrono::minutes(1)});
  world.apply_all();
  world.accept(session, world.offers(session).at(0).id, {master::test::task_spec("t")});
  world.apply_all();
  MasterCall call;
  call.set_type(MasterCall::UPDATE_QUOTA);
  mesos::QuotaConfig& quota = *call.mutable_update_quota()->add_quota_configs();
  (*quota.mutable_limits())["cpus"].set_value(0);
  quota.set_role("ops");
  CHECK(world.changes(call).status == 200);
  quota.set_role("eng");
  CHECK(world.changes(call).status == 400);
  call.mutable_update_quota()->set_force(true);
  CHECK(world.changes(call).status == 200);
}

TEST_CASE("operators reserve each kind of resources for a role, and create volumes there",
          "[gateway][operator]") {
  Machines world;
  const auto call_of = [](const std::string& json, MasterCall::Type type) {
    MasterCall call;
    REQUIRE(mesos::decode(json, mesos::Format::json, call));
    call.set_type(type);
    return call;
  };
  const std::string reservation =
      R"("reservations":[{"type":"DYNAMIC","role":"eng","principal":"ops",)"
      R"("labels":{"labels":[{"key":"for","value":"db"}]}}])";
  const Holders holders{{.role = "eng", .principal = "ops", .labels = {{"for", "db"}}}};

  const Changes reserved = world.changes(
      call_of(R"({"reserve_resources":{"agent_id":{"value":"a"},"resources":[)"
              R"({"name":"cpus","type":"SCALAR","scalar":{"value":1},)" +
                  reservation + R"(},{"name":"disk","type":"SCALAR","scalar":{"value":9},)" +
                  reservation + "}]}}",
              MasterCall::RESERVE_RESOURCES));
  CHECK(reserved.status == 202);
  REQUIRE(reserved.requests.size() == 1);
  CHECK(reserved.requests[0].get<wire::ChangeReservationRequest>() ==
        wire::ChangeReservationRequest{.agent = AgentId("a"),
                                       .reservation = {holders, *Resources::parse("cpus:1;disk:9")},
                                       .volume = {}});

  const std::string volume = R"({"name":"disk","type":"SCALAR","scalar":{"value":5},)" +
                             reservation + R"(,"disk":{"persistence":{"id":"data"},)" +
                             R"("volume":{"container_path":"d","mode":"RW"}}})";
  const Changes created = world.changes(
      call_of(R"({"create_volumes":{"agent_id":{"value":"a"},"volumes":[)" + volume + "]}}",
              MasterCall::CREATE_VOLUMES));
  REQUIRE(created.requests.size() == 1);
  CHECK(created.requests[0].get<wire::ChangeReservationRequest>().volume ==
        Volume{.id = VolumeId("eng_x00data"),
               .holders = holders,
               .disk = Scalar::whole(5),
               .target = "d"});

  const Changes grown = world.changes(
      call_of(R"({"grow_volume":{"agent_id":{"value":"a"},"volume":)" + volume +
                  R"(,"addition":{"name":"disk","type":"SCALAR","scalar":{"value":2},)" +
                  reservation + "}}}",
              MasterCall::GROW_VOLUME));
  REQUIRE(grown.requests.size() == 1);
  const auto& growth = grown.requests[0].get<wire::ChangeReservationRequest>();
  CHECK(growth.kind == OperationRecord::Kind::grow_volume);
  CHECK(growth.volume.disk == Scalar::whole(5));
  CHECK(growth.reservation == Reservation{holders, *Resources::parse("disk:2")});
  const Changes shrunk =
      world.changes(call_of(R"({"shrink_volume":{"agent_id":{"value":"a"},"volume":)" + volume +
                                R"(,"subtract":{"value":2}}})",
                            MasterCall::SHRINK_VOLUME));
  CHECK(shrunk.requests.at(0).get<wire::ChangeReservationRequest>().kind ==
        OperationRecord::Kind::shrink_volume);

  // With a source, the resources leave their reservation first.
  const std::string one_cpu = R"({"name":"cpus","type":"SCALAR","scalar":{"value":1},)";
  const Changes moved =
      world.changes(call_of(R"({"reserve_resources":{"agent_id":{"value":"a"},"source":[)" +
                                one_cpu + reservation + R"(}],"resources":[)" + one_cpu +
                                R"("reservations":[{"type":"DYNAMIC","role":"ops"}]}]}})",
                            MasterCall::RESERVE_RESOURCES));
  REQUIRE(moved.requests.size() == 2);
  const auto& left = moved.requests[0].get<wire::ChangeReservationRequest>();
  CHECK(left.kind == OperationRecord::Kind::unreserve);
  CHECK(left.reservation == Reservation{holders, *Resources::parse("cpus:1")});
  const auto& taken = moved.requests[1].get<wire::ChangeReservationRequest>();
  CHECK(taken.kind == OperationRecord::Kind::reserve);
  CHECK(taken.reservation.holders == Holders{{.role = "ops"}});

  const MasterCall returned =
      call_of(R"({"reserve_resources":{"agent_id":{"value":"a"},"source":[)" + one_cpu +
                  reservation + R"(}],"resources":[)" + one_cpu + R"("role":"*"}]}})",
              MasterCall::RESERVE_RESOURCES);
  CHECK(world.changes(returned).problem ==
        "Invalid resources: cpus:1 is not reserved; use UNRESERVE to return it");

  const MasterCall fixed = call_of(R"({"unreserve_resources":{"agent_id":{"value":"a"},)"
                                   R"("resources":[)" +
                                       one_cpu + R"("role":"eng"}]}})",
                                   MasterCall::UNRESERVE_RESOURCES);
  CHECK(world.changes(fixed).status == 400);  // Static, as the agent itself says.

  const MasterCall unreserved =
      call_of(R"({"reserve_resources":{"agent_id":{"value":"a"},"resources":[)"
              R"({"name":"cpus","type":"SCALAR","scalar":{"value":1}}]}})",
              MasterCall::RESERVE_RESOURCES);
  CHECK(world.changes(unreserved).status == 400);
}

}  // namespace cluster::gateway::test
