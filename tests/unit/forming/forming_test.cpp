// Tests that machines find each other and become members.
#include <algorithm>
#include <filesystem>
#include <fstream>

#include "machines.hpp"
#include "replog/forming/note_file.hpp"
#include "tests/unit/net/tls_support.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace std::chrono_literals;
using Catch::Contains;
using cluster::forming::test::Machine;
using cluster::forming::test::Machines;
using cluster::forming::test::secret;
using replog::test::comes_true;

namespace {

const MemberPolicy quick{.stable = 1s, .replace_after = 2s};

std::size_t voters(const Members& members) {
  return static_cast<std::size_t>(
      std::count_if(members.members.begin(), members.members.end(),
                    [](const MemberInfo& one) { return one.role == MemberRole::voter; }));
}

bool takes_an_entry(Machine& machine) {
  return machine.log->append(Bytes("entry")).get().has_value();
}

void found(Machines& machines, std::size_t count, MemberPolicy policy = {}) {
  for (std::size_t i = 0; i < count; ++i) machines[i].begin(machines.formation());
  for (std::size_t i = 0; i < count; ++i) machines[i].open(policy);
  for (std::size_t i = 0; i < count; ++i) REQUIRE(takes_an_entry(machines[i]));
}

Error refused(Machine& machine, Formation formation) {
  auto begun = Forming::start(machine.runtime, machine.options(), std::move(formation));
  REQUIRE_FALSE(begun.has_value());
  return begun.error();
}

}  // namespace

TEST_CASE("machines with one configuration found a cluster, and their directories say the rest",
          "[forming]") {
  Machines machines(3);
  found(machines, 3);
  CHECK(voters(machines[0].log->members()) == 3);

  // A restart needs no formation, and ignores one that is given.
  machines[1].stop();
  machines[1].begin({});
  machines[1].open();
  CHECK(takes_an_entry(machines[1]));
  machines[2].stop();
  machines[2].begin(Formation::single());
  machines[2].open();
  CHECK(takes_an_entry(machines[2]));
  CHECK(machines[2].log->members().members.size() == 3);
}

TEST_CASE("founders that are killed before their log is open go on from their directories",
          "[forming]") {
  Machines machines(3);
  // The first machine was killed after it had stored the plan. It knows nothing about the others.
  forming::Plan plan{.round = 1, .cluster = ClusterUid(7), .members = {}};
  for (std::size_t i = 0; i < 3; ++i) {
    plan.members.push_back({NodeId(i + 1), machines[i].endpoint});
  }
  std::filesystem::create_directories(machines[0].directory);
  REQUIRE(forming::write_note(machines[0].directory,
                              {.round = 1, .plan = plan, .self = NodeId(1), .secret = secret}));
  machines[0].begin({});
  machines[1].begin(machines.formation());
  machines[2].begin(machines.formation());
  CHECK(comes_true(
      [&] { return machines[2].forming->status().stage == FormingStatus::Stage::formed; }));
  // This machine was stopped after everything was settled.
  machines[2].stop();
  machines[2].begin({});
  // The others may not know it yet. They learn it from this machine's log.
  for (std::size_t i : {2, 0, 1}) machines[i].open();
  for (std::size_t i = 0; i < 3; ++i) CHECK(takes_an_entry(machines[i]));
  CHECK(voters(machines[2].log->members()) == 3);
}

TEST_CASE("a note that cannot be read is not taken for none", "[forming]") {
  Machines machines(1);
  std::filesystem::create_directories(machines[0].directory);
  const std::string note = machines[0].directory + "/formation";
  std::filesystem::create_symlink(note, note);
  CHECK_THAT(refused(machines[0], Formation::single()).context, Contains(note));
}

TEST_CASE("a member goes on though its note is damaged", "[forming]") {
  Machines machines(1);
  machines[0].begin(Formation::single());
  machines[0].open();
  REQUIRE(takes_an_entry(machines[0]));
  machines[0].stop();
  std::ofstream(machines[0].directory + "/formation", std::ios::trunc) << "not a note";
  machines[0].begin(Formation::single());
  machines[0].open();
  CHECK(takes_an_entry(machines[0]));
}

TEST_CASE("a single founder whose cluster has grown refuses an empty directory", "[forming]") {
  Machines machines(2);
  machines[0].begin(Formation::single());
  machines[0].open();
  REQUIRE(takes_an_entry(machines[0]));
  REQUIRE(machines[0].log->add_member({.endpoint = machines[1].endpoint}).get());
  const std::filesystem::path directory = machines[0].directory;
  REQUIRE(comes_true([&] {
    return std::ranges::any_of(std::filesystem::directory_iterator(directory.parent_path()),
                               [](const auto& one) { return one.path().has_extension(); });
  }));
  machines[0].stop();
  std::filesystem::remove_all(directory);

  CHECK(refused(machines[0], Formation::single()).code == Errc::already_exists);
}

TEST_CASE("one machine more joins as a learner, and votes when a voter is gone", "[forming]") {
  Machines machines(4);
  found(machines, 3, quick);
  machines[3].begin(machines.formation());
  machines[3].open(quick);
  REQUIRE(comes_true([&] { return machines[3].keeper->status().percent == 100; }));
  CHECK(machines[3].keeper->status().role == MemberRole::learner);
  CHECK(to_string(machines[3].keeper->status()) == "learner, caught up");

  machines[0].stop();
  CHECK(comes_true([&] { return machines[3].keeper->status().role == MemberRole::voter; }));
  CHECK(comes_true([&] { return voters(machines[3].log->members()) == 3; }));
  CHECK(takes_an_entry(machines[3]));
}

TEST_CASE("a machine that lost its disk comes back as a new member in the place of the old one",
          "[forming]") {
  Machines machines(3);
  found(machines, 3, quick);
  machines[1].stop();
  std::filesystem::remove_all(machines[1].directory);
  machines[1].begin(machines.formation());
  machines[1].open(quick);
  CHECK(comes_true([&] { return machines[1].keeper->status().role == MemberRole::voter; }));
  CHECK(machines[1].log->self() == NodeId(4));
  CHECK(machines[1].log->members().members.size() == 3);
}

TEST_CASE("a member that leaves is told when it is none any more, and a standby has its vote",
          "[forming]") {
  Machines machines(4);
  found(machines, 3, quick);
  machines[3].begin(machines.formation());
  machines[3].open(quick);
  REQUIRE(comes_true([&] { return machines[3].keeper->status().percent == 100; }));
  std::size_t leader = 0;
  REQUIRE(comes_true([&] {
    for (leader = 0; leader < 3; ++leader) {
      if (machines[leader].log->leadership().is_self) return true;
    }
    return false;
  }));
  auto left = machines[leader].keeper->leave({.timeout = 60s, .cancel = {}}).get();
  if (!left) FAIL(left.error().message());
  const std::size_t other = leader == 0 ? 1 : 0;
  CHECK(comes_true([&] { return machines[other].log->members().members.size() == 3; }));
  CHECK(voters(machines[other].log->members()) == 3);
  machines[leader].stop();
  CHECK(takes_an_entry(machines[other]));
}

TEST_CASE("who has another secret is told so, and founds nothing with the others", "[forming]") {
  Machines machines(3);
  machines[0].begin(machines.formation());
  machines[1].begin(machines.formation());
  Formation wrong = machines.formation();
  std::get<Formation::Expect>(wrong.way).secret = "the secret of other machines";
  machines[2].begin(wrong);
  CHECK(comes_true([&] {
    const std::string status = to_string(machines[0].forming->status());
    return status == "forming: seen 2 of 3, missing " + to_string(machines[2].endpoint) +
                         ": it has another secret; all machines of a cluster are given one";
  }));
  auto finished = machines[2].forming->finish({.timeout = 100ms, .cancel = {}}).get();
  CHECK(finished.error().code == Errc::timed_out);
  CHECK_THAT(finished.error().context, Contains("seen 1 of 3"));
}

TEST_CASE("who is missing, and why, is told while a cluster forms", "[forming]") {
  Machines machines(2);
  machines[0].begin(machines.formation(2));
  CHECK(comes_true([&] {
    return to_string(machines[0].forming->status()) == "forming: seen 1 of 2, missing " +
                                                           to_string(machines[1].endpoint) +
                                                           ": Connection refused";
  }));
}

TEST_CASE("an empty directory without a formation is refused with the ways there are",
          "[forming]") {
  Machines machines(2);
  const Error error = refused(machines[0], {});
  CHECK(error.code == Errc::invalid_argument);
  CHECK_THAT(error.context, Contains("Formation::single()") && Contains("Formation::expect(") &&
                                Contains("Formation::join("));
  CHECK_THAT(refused(machines[0], Formation::expect(3, {}, "short")).context, Contains("16"));
  CHECK_THAT(refused(machines[0], Formation::expect(1, {}, secret)).context, Contains("single"));
}

TEST_CASE("one alone forms by itself, lets another in by a token, and heeds no other cluster's",
          "[forming]") {
  Machines machines(2);
  machines[0].begin(Formation::single());
  machines[0].open();
  REQUIRE(takes_an_entry(machines[0]));
  auto token = machines[0].log->add_member({.endpoint = machines[1].endpoint}).get().value();
  machines[1].begin(Formation::join(to_string(token)));
  machines[1].open();
  CHECK(comes_true([&] { return machines[1].keeper->status().percent == 100; }));

  token.cluster = ClusterUid(token.cluster.value() + 1);
  machines[1].stop();
  CHECK(refused(machines[1], Formation::join(to_string(token))).code == Errc::wrong_cluster);
}

TEST_CASE("a taken address and a directory in use are said so", "[forming]") {
  Machines machines(2);
  machines[0].begin(machines.formation(2));
  const Error same = refused(machines[0], machines.formation(2));
  CHECK(same.code == Errc::address_in_use);
  CHECK_THAT(same.context, Contains(machines[0].directory));
  machines[1].endpoint = machines[0].endpoint;
  CHECK(refused(machines[1], machines.formation(2)).code == Errc::address_in_use);
}

TEST_CASE("with certificates founders have the numbers that these name, and so do newcomers",
          "[forming][tls]") {
  net_test::Authority authority;
  const std::vector<int> numbers{3, 1, 2, 9, 4};
  Machines machines(numbers.size(), [&](std::size_t i) {
    return net_test::with_tls(authority.member(numbers[i]));
  });
  found(machines, 3);
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(machines[i].log->self() == NodeId(static_cast<std::uint64_t>(numbers[i])));
  }
  machines[3].begin(machines.formation());
  CHECK(comes_true([&] {
    const std::string advice = machines[3].forming->status().advice;
    return advice.find("`cluster certs member --id 4`") != std::string::npos;
  }));
  machines[3].stop();
  machines[4].begin(machines.formation());
  machines[4].open();
  CHECK(comes_true([&] { return machines[4].keeper->status().percent == 100; }));
  CHECK(machines[4].log->self() == NodeId(4));
}
