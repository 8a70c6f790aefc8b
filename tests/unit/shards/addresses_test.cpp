// Tests members that restart at other addresses.
#include "tests/unit/shards/steered_members.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

std::vector<Peer> addresses_on(const std::string& host) {
  return {{NodeId(1), {host, 1}}, {NodeId(2), {host, 2}}, {NodeId(3), {host, 3}}};
}

std::vector<Peer> recorded_addresses(const Log& log) {
  std::vector<Peer> peers;
  for (const MemberInfo& one : log.members().members) peers.push_back({one.id, one.endpoint});
  return peers;
}

void restart_all_at(SteeredMembers& members, const std::vector<Peer>& addresses) {
  for (const Peer& peer : addresses) {
    members.options[peer.id.value()].listen = peer.endpoint;
    members.options[peer.id.value()].addresses = addresses;
  }
  members.restart({1, 2, 3});
}

void check_serves_at(SteeredMembers& members, const std::vector<Peer>& addresses) {
  for (std::size_t id : {1u, 2u, 3u}) {
    members.write(id);
    CHECK(recorded_addresses(members.log(id)) == addresses);
  }
}

}  // namespace

TEST_CASE("all members move without a quorum, and then need the option no more", "[addresses]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1});

  restart_all_at(members, addresses_on("new"));
  check_serves_at(members, addresses_on("new"));

  for (auto& [id, options] : members.options) options.addresses.clear();
  members.restart({1, 2, 3});
  check_serves_at(members, addresses_on("new"));
  const auto token = must(members.sim.wait(members.log(1).add_member({.endpoint = {"more", 4}})));
  CHECK(token.members == std::vector<Endpoint>{{"new", 1}, {"new", 2}, {"new", 3}});
}

TEST_CASE("members exchange their addresses, and move back", "[addresses]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1});
  const std::vector<Peer> first = recorded_addresses(members.log(1));
  std::vector<Peer> rotated = first;
  for (std::size_t i = 0; i < 3; ++i) rotated[i].endpoint = first[(i + 1) % 3].endpoint;

  for (const auto& addresses : {rotated, first}) {
    restart_all_at(members, addresses);
    check_serves_at(members, addresses);
  }
}

TEST_CASE("a member is not recorded at the endpoint of an absent one", "[addresses]") {
  SteeredMembers members(false, {1, 1, 1});
  const std::vector<Peer> first = recorded_addresses(members.log(1));
  members.crash(3);

  members.options[2].listen = first[2].endpoint;
  members.options[2].addresses = {{NodeId(2), first[2].endpoint}};
  members.restart({2});

  members.write(2);
  CHECK(recorded_addresses(members.log(1)) == first);
}

TEST_CASE("a stale option does not undo a later move", "[addresses]") {
  const bool is_hosted = GENERATE(false, true);
  SteeredMembers members(is_hosted, {1, 1, 1});
  restart_all_at(members, addresses_on("new"));
  std::vector<Peer> later = addresses_on("new");
  later[1].endpoint = {"later", 2};
  const auto changed = must(members.sim.wait(
      members.log(1).change_members({SetMemberEndpoint{NodeId(2), later[1].endpoint}})));
  members.sim.run_for(2s);

  members.restart({1, 2, 3});
  check_serves_at(members, later);
  members.options[2].listen = is_hosted ? later[1].endpoint : Endpoint{};
  members.restart({1, 2, 3});
  check_serves_at(members, later);
  CHECK(members.log(1).members().since == changed.since);
}

TEST_CASE("a recovered shard has its host's new address", "[addresses]") {
  SteeredMembers members(true, {1, 1, 1});
  const Peer moved{NodeId(1), {"new", 1}};
  members.options[1].listen = moved.endpoint;
  members.options[1].addresses = {moved};
  members.crash(2);
  members.crash(3);
  members.restart({1});
  members.close(1);

  const Log log = must(members.host(1).recover_log(shard, {}));
  members.sim.run_for(1s);

  CHECK(recorded_addresses(log) == std::vector{moved});
}

TEST_CASE("wrong and contradicting addresses change nothing", "[addresses]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1});
  const std::vector<Peer> first = recorded_addresses(members.log(1));
  members.options[1].addresses = addresses_on("nowhere");
  members.options[2].addresses = {{NodeId(1), first[2].endpoint}, {NodeId(3), first[1].endpoint}};

  members.restart({1, 2, 3});

  check_serves_at(members, first);
}

TEST_CASE("a member listens at its own entry by default", "[addresses]") {
  SteeredMembers members(false, {1, 1, 1});
  for (auto& [id, options] : members.options) {
    options.listen = {};
    options.addresses = addresses_on("new");
  }
  members.restart({1, 2, 3});

  members.options[1].addresses.clear();
  members.restart({1});

  check_serves_at(members, addresses_on("new"));
}

TEST_CASE("members that moved unannounced are answered on their own connections", "[addresses]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1});
  members.options[2].listen = {"new", 2};
  members.options[3].listen = {"new", 3};

  members.restart({1, 2, 3});

  members.write(1);
}

TEST_CASE("unusable addresses and labels are refused", "[addresses]") {
  testing::Cluster sim({.nodes = 1});
  for (const auto& wrong :
       std::vector<std::vector<Peer>>{{{NodeId(0), {"a", 1}}},
                                      {{NodeId(1), {"a", 0}}},
                                      {{NodeId(1), {"0.0.0.0", 1}}},
                                      {{NodeId(1), {"a", 1}}, {NodeId(1), {"b", 1}}},
                                      {{NodeId(1), {"a", 1}}, {NodeId(2), {"a", 1}}}}) {
    LogOptions options = sim.log_options(0);
    LogHostOptions of_host = sim.node(0).host_options();
    options.addresses = of_host.addresses = wrong;
    CHECK(code_of(Log::open(sim.runtime(0), options)) == Errc::invalid_argument);
    CHECK(code_of(LogHost::open(sim.runtime(0), of_host)) == Errc::invalid_argument);
  }
  for (const std::string& wrong :
       {std::string(257, 'x'), std::string("\xff"), std::string(1, '\0')}) {
    LogOptions options = sim.log_options(0);
    options.label = wrong;
    CHECK(code_of(Log::open(sim.runtime(0), options)) == Errc::invalid_argument);
  }
}
