// Tests truncation: how a member behaves if the beginning of the log is removed, here or elsewhere.
#include "tests/unit/replog/replica.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

const Time start{std::chrono::seconds(1)};

LogEntry truncation(std::uint64_t at, std::uint64_t to) {
  return {Position(at), ballot(1), Value{Kind::truncate, encode_position(Position(to)), 65537}};
}

}  // namespace

TEST_CASE("a truncation that a crash kept from being carried out is carried out at the start",
          "[replog][core]") {
  Recovered recovered{
      .promised = ballot(1),
      .chosen_end = Position(4),
      .entries = {entry(1, ballot(1), "a"), entry(2, ballot(1), "b"), truncation(3, 2)}};
  Core core(Replica::options(), with_members(std::move(recovered)), 1, Logger(), start);

  Effects effects;
  core.on_time(start, effects);

  CHECK(effects.then == std::vector<Action>{ForgetBefore{Position(2)}});
}

TEST_CASE("a base is never beyond what is chosen, and never goes back", "[replog][core]") {
  Recovered recovered{
      .promised = ballot(1),
      .chosen_end = Position(3),
      .entries = {entry(1, ballot(1), "a"), entry(2, ballot(1), "b"), entry(3, ballot(1), "open")}};
  Core core(Replica::options(), with_members(std::move(recovered)), 1, Logger(), start);

  Effects effects;
  core.on_base(Position(9), 65537, effects);
  core.on_base(Position(2), 65537, effects);

  CHECK(core.kept_from() == Position(3));
  REQUIRE(effects.changes.size() == 1);
  CHECK(effects.changes.front() == Change{TruncatePrefix{Position(3), 65537}});
}

TEST_CASE("with a state machine a log is not shortened by a truncation", "[replog][core]") {
  CoreOptions options = Replica::options();
  options.has_state_machine = true;
  Recovered recovered{.promised = ballot(1),
                      .chosen_end = Position(3),
                      .entries = {entry(1, ballot(1), "a"), truncation(2, 2)}};
  Core core(options, with_members(std::move(recovered)), 1, Logger(), start);

  Effects effects;
  core.on_time(start, effects);

  CHECK(effects.then.empty());
}

TEST_CASE("what a member accepted beyond an offered base it keeps", "[replog][core]") {
  Recovered recovered{
      .promised = ballot(1),
      .entries = {entry(1, ballot(1), "a"), entry(9, ballot(1), "accepted beyond")}};
  Core core(Replica::options(), with_members(std::move(recovered)), 1, Logger(), start);

  Effects effects;
  Message offered = SnapshotOffered{.end = Position(5),
                                    .term = 65537,
                                    .configuration = Configuration::of_voters({one, two, three})};
  core.on(start, sender(two), offered, effects);

  CHECK(core.chosen_end() == Position(5));
  CHECK_FALSE(core.acceptor().window().find(Position(1)));
  REQUIRE(core.acceptor().window().find(Position(9)));
  CHECK(effects.changes ==
        std::vector<Change>{TruncatePrefix{Position(5), 65537}, SetChosenEnd{Position(5), 65537}});
}

TEST_CASE("a leader steps down if the members after a change have forgotten what it asks for",
          "[replog][core]") {
  const bool has_state_machine = GENERATE(false, true);
  CoreOptions options = Replica::options();
  options.has_state_machine = has_state_machine;
  const NodeId four(4);
  const Configuration later = Configuration::of_voters({one, two, four});
  const Message offered = SnapshotOffered{.end = Position(9),
                                          .term = 65537,
                                          .configuration = later,
                                          .id = has_state_machine ? 7u : 0u,
                                          .size = has_state_machine ? 100u : 0u};
  // It has only the change that removes member 3, which does not know of it.
  const LogEntry change{Position(1), ballot(1), Value{Kind::config, encode(later), 65537}};
  Replica replica(Recovered{.promised = ballot(1), .entries = {change}}, options);
  replica.step([&](Effects& effects) { replica.core.on_campaign(replica.now, effects); });
  replica.hear(three, Promised{.ballot = ballot(2),
                               .granted = true,
                               .promised = ballot(2),
                               .chosen_end = Position(1),
                               .first = Position(1),
                               .next = Position(1),
                               .end = Position(1),
                               .entries = {}});
  replica.hear(two, offered);  // A late answer to its candidacy deposes no leader.
  REQUIRE(replica.core.role() == Role::leader);
  REQUIRE(sent<Prepare>(replica.hear(three, Replica::accepted(ballot(2), 1, 2)).now).size() == 2);

  const Effects effects = replica.hear(two, offered);

  CHECK(replica.core.role() == Role::follower);
  CHECK(sent<SnapshotFetch>(effects.now).size() == (has_state_machine ? 1 : 0));
  CHECK(replica.core.chosen_end() == Position(has_state_machine ? 2 : 9));
}
