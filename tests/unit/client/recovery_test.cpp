// Tests what a client does when machines are lost. tests/system/test_recovery.py has certificates.
#include "client/recovery/machine_finder.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

TEST_CASE("a quorum is recovered only if it is lost, from a stopped member", "[client][recovery]") {
  EmbeddedCluster cluster(3, 0);
  const Client client = cluster.connect();
  const std::size_t survivor = cluster.leader();
  const std::string directory = cluster.folder + "/" + std::to_string(survivor);
  value_of(client.role_api().set_weight("kept", 2));
  value_of(cluster.nodes[survivor].wait_until_serving());
  cluster.nodes[(survivor + 1) % 3].close();
  CHECK_THAT(error_of(client.master_api().recover_quorum(directory, {.force = true})).context,
             Catch::Contains("is not lost"));
  value_of(client.role_api().set_weight("kept", 3));
  cluster.nodes[(survivor + 2) % 3].close();
  CHECK(value_of(client.master_api().recover_quorum(directory, {.dry_run = true})).removed.size() ==
        2);
  CHECK(error_of(client.master_api().recover_quorum(directory)).code == Errc::address_in_use);
  cluster.nodes[survivor].close();

  CHECK(value_of(client.master_api().recover_quorum(directory)).is_needed);

  CHECK_FALSE(value_of(client.master_api().recover_quorum(directory)).is_needed);
  cluster.nodes[survivor] = value_of(Node::open(cluster.runtime, {.directory = directory}));
  value_of(client.role_api().get("kept"));
  value_of(client.role_api().set_weight("new", 2));
}

TEST_CASE("a silent agent blocks the removal of only those projects that had volumes on it",
          "[client][recovery]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  for (const std::string name : {"shop", "blog"}) {
    value_of(client.project_api().create(name));
    value_of(client.secret_api().set(name + "~key", Bytes("x")));
    const std::string volumes = name == "shop" ? "volumes = ['data:data']" : "";
    const JobSpec job = value_of(JobSpec::parse("name = 'job'\nshell = 'true'\n" + volumes));
    value_of(client.job_api().wait(value_of(client.with_project(name).job_api().submit(job))));
  }
  cluster.nodes[1].close();

  value_of(client.project_api().remove("blog", {.volumes = true}));
  CHECK(error_of(client.project_api().remove("shop", {.volumes = true})).code == Errc::unreachable);

  CHECK(error_of(client.secret_api().get("blog~key")).code == Errc::not_found);
  value_of(client.secret_api().get("shop~key"));
  CHECK(value_of(client.project_api().get("blog")).state == ProjectState::removed);
}

TEST_CASE("a master and an agent share a machine by their certificate, or alone at an address",
          "[client][recovery]") {
  calls::KnownMachines known;
  for (const std::string host : {"10.0.0.1", "10.0.0.2", "10.0.0.2"}) {
    known.members.push_back({.id = NodeId(known.members.size() + 1), .endpoint = {host, 7001}});
    AgentRecord& agent = known.agents.rows.emplace_back().record;
    agent.id = AgentId("agent-" + std::to_string(known.members.size()));
    agent.endpoint = {host, 7002};
  }
  known.authority.master_agents = {{"3", "agent-2"}};

  CHECK(value_of(find_machine(known, "agent-1")).member.value().id == NodeId(1));
  CHECK(value_of(find_machine(known, "3")).agent.value().record.id == AgentId("agent-2"));
  CHECK_FALSE(value_of(find_machine(known, "2")).agent);
  CHECK_FALSE(value_of(find_machine(known, "agent-3")).member);

  // A restored master has the id and the address of the lost one.
  known.authority.master_agents = {{"", "agent-1"}};
  CHECK_FALSE(value_of(find_machine(known, "agent-1")).member);
  CHECK_FALSE(value_of(find_machine(known, "1")).agent);
}

}  // namespace
}  // namespace cluster::test
