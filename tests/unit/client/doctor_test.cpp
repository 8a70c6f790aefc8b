#include "client/advice/diagnosis.hpp"

#include <algorithm>

#include "base/task/task_needs.hpp"
#include "cluster/client/listings.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

using Catch::Contains;

SeenMember seen_member(std::uint64_t id, bool is_up) {
  return {.id = NodeId(id),
          .endpoint = {"10.0.0." + std::to_string(id), 5050},
          .is_up = is_up,
          .version = is_up ? "1" : ""};
}

TEST_CASE("a healthy cluster is told so", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, true)},
                .leader = NodeId(1)};
  CHECK(diagnose(seen).empty());
  CHECK(findings_text(std::vector<Finding>()) == "Nothing is wrong.\n");
}

TEST_CASE("an agent of an earlier release is a problem", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true)}, .leader = NodeId(1)};
  wire::AgentRow& agent = seen.agent_list.rows.emplace_back();
  agent.record.id = AgentId("a1");
  agent.connected = true;
  agent.version = "1";
  for (const std::string& need : all_needs()) agent.features.push_back({.name = need});
  const auto is_reported = [&] {
    return std::ranges::any_of(diagnose(seen), [](const Finding& one) {
      return one.severity != FindingSeverity::advice &&
             one.what.find("still runs as agent a1") != std::string::npos;
    });
  };
  CHECK_FALSE(is_reported());

  std::erase_if(agent.features, [](const auto& one) { return one.name == "volumes.must_exist"; });

  CHECK(is_reported());
}

TEST_CASE("a master that answers may still be cut off or behind", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, true)},
                .leader = NodeId(1)};
  seen.members[1].behind = 5;
  seen.members[2].behind = 40;
  seen.members[2].is_cut_off = true;

  const auto findings = diagnose(seen);

  REQUIRE(findings.size() == 2);
  CHECK_THAT(findings[0].what,
             Contains("Member 3") && Contains("cut off") && Contains("40 entries"));
  CHECK_THAT(findings[1].what, Contains("5 entries behind"));
  CHECK(findings[1].severity != FindingSeverity::advice);
}

TEST_CASE("whoever may not see everything is not told that nothing is wrong", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, true)},
                .leader = NodeId(1),
                .refusal = "alice lacks the right \"view\""};
  const auto findings = diagnose(seen);
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].severity != FindingSeverity::advice);  // The exit code is not 0.
  CHECK(findings[0].todo == std::vector<std::string>{seen.refusal});
}

TEST_CASE("a lost quorum is first brought back, then looked at, and only then given up",
          "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, false), seen_member(3, false)}};
  seen.directories = {{.path = "/a",
                       .is_in_use = true,
                       .member = NodeId(1),
                       .chosen_end = Position(5),
                       .members = {{.id = NodeId(1)}}},
                      {.path = "/b",
                       .member = NodeId(2),
                       .chosen_end = Position(9),
                       .members = {{.id = NodeId(1)}}}};
  // Advice to give members up needs more evidence than what this program alone has seen.
  const auto unconfirmed = diagnose(seen);
  for (const std::string& step : unconfirmed.front().todo) CHECK_THAT(step, !Contains("recover"));

  seen.is_loss_confirmed = true;
  const auto findings = diagnose(seen);
  REQUIRE_FALSE(findings.empty());
  const Finding& first = findings.front();
  CHECK(first.severity == FindingSeverity::stopped);
  CHECK_THAT(first.what, Contains("1 of 3 voters answers, and 2 are needed"));
  REQUIRE(first.todo.size() == 3);
  CHECK_THAT(first.todo[0],
             Contains("any 1 of member 2 (10.0.0.2:5050), member 3 (10.0.0.3:5050)"));
  CHECK_THAT(first.todo[1], Contains("`cluster recover /b`"));  // Its data is more recent.
  CHECK_THAT(first.todo[2], Contains("--force-new-cluster"));
}

TEST_CASE("a cluster from create is recovered on its best survivor", "[client][doctor]") {
  Evidence seen{.is_loss_confirmed = true, .is_joined = true};
  for (std::uint64_t id = 1; id <= 5; ++id) seen.members.push_back(seen_member(id, id > 3));
  seen.members[4].log_end = 9;
  CHECK_THAT(diagnose(seen).at(0).todo.at(1),
             Contains("member 5 (10.0.0.5:5050): `sudo cluster recover --in-place`"));
}

TEST_CASE("a cluster whose agents run no images is told why", "[client][doctor]") {
  const Evidence seen{.is_joined = true, .why_no_images = "skopeo is not installed"};
  CHECK(diagnose(seen).at(0).what == "No agent can run images: skopeo is not installed.");
}

TEST_CASE("the last member that can be missed weighs more than one of many", "[client][doctor]") {
  Evidence three{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, false)},
                 .leader = NodeId(1)};
  Evidence five{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, true),
                            seen_member(4, true), seen_member(5, false)},
                .leader = NodeId(1)};
  REQUIRE(diagnose(three).size() == 1);
  CHECK(diagnose(three)[0].severity == FindingSeverity::broken);
  CHECK_THAT(diagnose(three)[0].what, Contains("one more stops the cluster"));
  REQUIRE(diagnose(five).size() == 1);
  CHECK(diagnose(five)[0].severity == FindingSeverity::soon);
}

TEST_CASE("a node that forms says itself what it waits for", "[client][doctor]") {
  Evidence seen{.unreachable = Error{Errc::no_leader, "nobody"}};
  seen.directories = {
      {.path = "/new",
       .problem = Error{Errc::not_found, ""},
       .node = NodeStatus{.reason = "seen 1 of 3", .advice = "start the node at 10.0.0.2:7400"}}};
  const auto findings = diagnose(seen);
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].what == "The node in /new is forming: seen 1 of 3.");
  CHECK(findings[0].todo == std::vector<std::string>{"start the node at 10.0.0.2:7400."});
}

TEST_CASE("what agents and nodes say cannot control the doctor's terminal", "[client][doctor]") {
  Evidence seen{.unreachable = Error{Errc::no_leader, "nobody"}};
  seen.directories = {{.path = "/new",
                       .problem = Error{Errc::not_found, ""},
                       .node = NodeStatus{.reason = "\x1b[2Jfine", .advice = "see\x1b]0;x\a"}}};
  const std::string text = findings_text(diagnose(seen));
  CHECK_THAT(text, Contains(" [2Jfine.\n") && Contains("1. see ]0;x "));
  CHECK_THAT(text, !Contains("\x1b") && !Contains("\a"));
}

TEST_CASE("certificates that are due share a finding, which begins with the first",
          "[client][doctor]") {
  Evidence seen{.certificates = {{"member 1", {.expires_at = WallTime(std::chrono::days(99))}}}};
  for (int day = 7; day > 0; --day) {
    seen.certificates.push_back({"agent " + std::to_string(day),
                                 {.expires_at = WallTime(std::chrono::days(day)), .is_due = true}});
  }
  const auto findings = diagnose(seen);
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].severity == FindingSeverity::soon);
  CHECK_THAT(findings[0].what, Contains("agent 1, the certificate expires at 1970-01-02") &&
                                   Contains("agent 5 and 2 more."));

  seen.now = WallTime(std::chrono::days(1));
  CHECK(diagnose(seen).at(0).severity == FindingSeverity::broken);
}

TEST_CASE("what stops a cluster comes before what can wait", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, false)},
                .silent_agents = {"agent-1"}};
  seen.directories = {{.path = "/full", .is_in_use = true, .member = NodeId(1), .bytes_free = 0}};
  const auto findings = diagnose(seen);
  REQUIRE(findings.size() == 3);
  CHECK(findings[0].severity == FindingSeverity::stopped);
  CHECK_THAT(findings[1].what, Contains("The disk of /full"));
  CHECK_THAT(findings[2].what, Contains("agent-1"));
}

TEST_CASE("an agent's own problems are told, the one that stops tasks first", "[client][doctor]") {
  Evidence seen{.members = {seen_member(1, true), seen_member(2, true), seen_member(3, true)},
                .leader = NodeId(1)};
  seen.agent_problems = {
      {"agent-1", {.kind = "memory", .message = "5 % is free"}},
      {"agent-2", {.kind = "disk", .message = "no room", .blocks_launches = true}}};
  const auto findings = diagnose(seen);
  REQUIRE(findings.size() == 2);
  CHECK(findings[0].what == "Agent agent-2 gets no tasks: no room.");
  CHECK(findings[1].what == "Agent agent-1 gets tasks only when no other has room: 5 % is free.");
}

}  // namespace
}  // namespace cluster::calls
