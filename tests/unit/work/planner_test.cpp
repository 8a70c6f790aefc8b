// Tests the constraints that each plan for the distribution of work must satisfy.
#include "registry/work/planner.hpp"

#include <algorithm>
#include <chrono>
#include <set>

#include "base/random.hpp"
#include "tests/catch.hpp"

namespace cluster::work {
namespace {

using Phase = PlanPiece::Phase;

std::vector<PlanMember> copies(std::size_t count) { return std::vector<PlanMember>(count); }

PlanKind kind_of(std::uint32_t count, std::size_t members, WorkSpec spec = {}) {
  spec.count = count;
  return {.name = "shard",
          .spec = spec,
          .offers = std::vector<bool>(members, true),
          .pieces = std::vector<PlanPiece>(count)};
}

// Applies all planned changes.
void carry_out(const Plan::Kind& plan, PlanKind& kind) {
  for (const auto& steps : {plan.starts, plan.moves}) {
    for (const Plan::Step& step : steps) {
      const bool has_owner = step.to != nobody;
      kind.pieces[step.piece] = {.phase = has_owner ? Phase::settled : Phase::waiting,
                                 .owner = step.to};
    }
  }
}

// Plans until nothing is left to change. Returns the number of pieces that moved.
std::size_t settle(const std::vector<PlanMember>& members, PlanKind& kind) {
  std::size_t moved = 0;
  for (int round = 0; round < 1000; ++round) {
    const Plan plan = make_plan(members, {kind});
    if (plan.kinds[0].starts.empty() && plan.kinds[0].moves.empty()) return moved;
    moved += plan.kinds[0].moves.size();
    carry_out(plan.kinds[0], kind);
  }
  FAIL("the plan never comes to an end");
  return moved;
}

std::vector<std::size_t> shares(const PlanKind& kind, std::size_t members) {
  std::vector<std::size_t> shares(members);
  for (const PlanPiece& piece : kind.pieces) {
    if (piece.owner != nobody) ++shares[static_cast<std::size_t>(piece.owner)];
  }
  return shares;
}

}  // namespace

TEST_CASE("pieces are shared evenly, and a copy that joins is given its share and no more",
          "[work][planner]") {
  PlanKind kind = kind_of(100, 4);
  settle(copies(4), kind);
  CHECK(shares(kind, 4) == std::vector<std::size_t>{25, 25, 25, 25});

  kind.offers.push_back(true);
  CHECK(settle(copies(5), kind) == 20);
  CHECK(shares(kind, 5) == std::vector<std::size_t>{20, 20, 20, 20, 20});
}

TEST_CASE("what a lost copy had goes to the others, and nothing else moves", "[work][planner]") {
  PlanKind kind = kind_of(90, 3);
  settle(copies(3), kind);
  const auto before = kind.pieces;
  for (PlanPiece& piece : kind.pieces) {
    if (piece.owner == 2) piece = {};
  }
  kind.offers[2] = false;

  CHECK(settle(copies(3), kind) == 0);
  CHECK(shares(kind, 3) == std::vector<std::size_t>{45, 45, 0});
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i].owner != 2) CHECK(kind.pieces[i].owner == before[i].owner);
  }
}

TEST_CASE("no more than so many are on their way for balance", "[work][planner]") {
  PlanKind kind = kind_of(100, 2, {.moves_max = 7});
  for (PlanPiece& piece : kind.pieces) piece = {.phase = Phase::settled, .owner = 0};
  CHECK(make_plan(copies(2), {kind}).kinds[0].moves.size() == 7);
  for (std::size_t i = 0; i < 5; ++i) kind.pieces[i].phase = Phase::starting;
  CHECK(make_plan(copies(2), {kind}).kinds[0].moves.size() == 2);
  kind.spec.is_sticky = true;
  CHECK(make_plan(copies(2), {kind}).kinds[0].moves.empty());
}

TEST_CASE("a copy that leaves is emptied even of sticky pieces, and of all where nobody else is",
          "[work][planner]") {
  PlanKind kind = kind_of(4, 2, {.is_sticky = true, .moves_max = 10});
  for (PlanPiece& piece : kind.pieces) piece = {.phase = Phase::settled, .owner = 0};
  auto members = copies(2);
  members[0].is_leaving = true;
  auto moves = make_plan(members, {kind}).kinds[0].moves;
  CHECK(moves == std::vector<Plan::Step>{{0, 1}, {1, 1}, {2, 1}, {3, 1}});
  members[1].is_leaving = true;
  moves = make_plan(members, {kind}).kinds[0].moves;
  CHECK(moves == std::vector<Plan::Step>{{0, nobody}, {1, nobody}, {2, nobody}, {3, nobody}});
}

TEST_CASE(
    "what a copy may have, and what it has room for, is never exceeded, and why pieces wait "
    "is said",
    "[work][planner]") {
  auto members = copies(3);
  for (PlanMember& member : members) member.capacity = Resources::parse("mem:1000").value();
  members[0].capacity = Resources::parse("mem:300").value();
  PlanKind kind =
      kind_of(20, 3, {.per_member_max = 6, .each = Resources::parse("mem:100").value()});
  settle(members, kind);
  CHECK(shares(kind, 3) == std::vector<std::size_t>{3, 6, 6});
  const auto waits = make_plan(members, {kind}).kinds[0].waits;
  REQUIRE(waits.size() == 1);
  CHECK(waits[0] == WorkStatus::Wait{5,
                                     "no room: of 3 copies that offer to run it 2 may have no "
                                     "more than 6, 1 lack mem:100"});
}

TEST_CASE("pieces are spread over racks before they are spread over copies", "[work][planner]") {
  auto members = copies(4);
  for (std::size_t i = 0; i < 4; ++i) members[i].attributes["rack"] = i == 0 ? "a" : "b";
  PlanKind kind = kind_of(12, 4, {.spread_over = "rack"});
  settle(members, kind);
  CHECK(shares(kind, 4) == std::vector<std::size_t>{6, 2, 2, 2});

  for (PlanPiece& piece : kind.pieces) piece = {.phase = Phase::settled, .owner = 1};
  settle(members, kind);
  CHECK(shares(kind, 4) == std::vector<std::size_t>{6, 2, 2, 2});
}

TEST_CASE("kinds of one piece each are shared among the copies too", "[work][planner]") {
  std::vector<PlanKind> kinds;
  for (int i = 0; i < 9; ++i) {
    kinds.push_back(kind_of(1, 3));
    kinds.back().pieces[0] = {.phase = Phase::settled, .owner = 0};
  }
  std::size_t moved = 0;
  for (int round = 0; round < 20; ++round) {
    const Plan plan = make_plan(copies(3), kinds);
    for (std::size_t i = 0; i < kinds.size(); ++i) {
      moved += plan.kinds[i].moves.size();
      carry_out(plan.kinds[i], kinds[i]);
    }
  }
  CHECK(moved == 6);
  std::vector<int> has(3);
  for (const PlanKind& kind : kinds) ++has[static_cast<std::size_t>(kind.pieces[0].owner)];
  CHECK(has == std::vector<int>{3, 3, 3});
}

TEST_CASE("a single piece stays where it is while another kind can restore the balance",
          "[work][planner]") {
  const std::uint32_t count = GENERATE(4U, 6U, 30U);
  std::vector<PlanKind> kinds{kind_of(1, 3), kind_of(count, 3)};
  kinds[0].pieces[0] = {.phase = Phase::settled, .owner = 0};
  for (std::uint32_t i = 0; i < count; ++i)
    kinds[1].pieces[i] = {.phase = Phase::settled, .owner = static_cast<int>(i % 2)};

  for (int round = 0; round < 20; ++round) {
    const Plan plan = make_plan(copies(3), kinds);
    CHECK(plan.kinds[0].moves.empty());
    carry_out(plan.kinds[1], kinds[1]);
  }

  std::vector<std::size_t> totals = shares(kinds[1], 3);
  totals[0] += 1;
  CHECK(std::ranges::max(totals) - std::ranges::min(totals) == 1);
}

TEST_CASE("a piece that failed is started elsewhere, and where it failed if there is no other",
          "[work][planner]") {
  PlanKind kind = kind_of(1, 2);
  kind.pieces[0].avoided = 0;
  CHECK(make_plan(copies(2), {kind}).kinds[0].starts == std::vector<Plan::Step>{{0, 1}});
  kind.offers[1] = false;
  CHECK(make_plan(copies(2), {kind}).kinds[0].starts == std::vector<Plan::Step>{{0, 0}});
}

TEST_CASE("a piece is not moved for balance to where it has just failed", "[work][planner]") {
  PlanKind kind = kind_of(4, 2);
  for (PlanPiece& piece : kind.pieces) piece = {.phase = Phase::settled, .owner = 1, .avoided = 0};
  CHECK(make_plan(copies(2), {kind}).kinds[0].moves.empty());
  kind.pieces[1].avoided = nobody;
  CHECK(make_plan(copies(2), {kind}).kinds[0].moves == std::vector<Plan::Step>{{1, 0}});
}

TEST_CASE("none is started before enough copies offer to run it", "[work][planner]") {
  PlanKind kind = kind_of(3, 2, {.members_min = 3});
  const Plan plan = make_plan(copies(2), {kind});
  CHECK(plan.kinds[0].starts.empty());
  REQUIRE(plan.kinds[0].waits.size() == 1);
  CHECK(plan.kinds[0].waits[0].pieces == 3);
  kind.offers.push_back(true);
  CHECK(make_plan(copies(3), {kind}).kinds[0].starts.size() == 3);
}

TEST_CASE("random plans come to an end, are the same when asked again, and keep every limit",
          "[work][planner]") {
  const std::uint64_t seed = GENERATE(range(1, 60));
  CAPTURE(seed);
  Random random(static_cast<std::uint64_t>(seed));
  const std::size_t count = random.between(1, 9);
  auto members = copies(count);
  for (PlanMember& member : members) {
    member.attributes["rack"] = std::string(1, static_cast<char>('a' + random.below(3)));
    member.capacity.set("mem", Scalar::whole(static_cast<std::int64_t>(random.below(60))));
    member.is_leaving = random.chance(1, 8);
  }
  WorkSpec spec{.per_member_max = static_cast<std::uint32_t>(random.below(20)),
                .moves_max = static_cast<std::uint32_t>(random.below(5))};
  if (random.chance(1, 2)) spec.spread_over = "rack";
  if (random.chance(1, 2)) spec.each.set("mem", Scalar::whole(2));
  PlanKind kind = kind_of(static_cast<std::uint32_t>(random.between(1, 80)), count, spec);
  for (std::size_t i = 0; i < count; ++i) kind.offers[i] = random.chance(4, 5);
  const Plan once = make_plan(members, {kind});
  CHECK(once.kinds[0].starts == make_plan(members, {kind}).kinds[0].starts);
  settle(members, kind);

  const auto has = shares(kind, count);
  std::size_t placed = 0;
  for (std::size_t i = 0; i < count; ++i) {
    placed += has[i];
    if (has[i] == 0) continue;
    CHECK(kind.offers[i]);
    CHECK_FALSE(members[i].is_leaving);
    if (spec.per_member_max > 0) CHECK(has[i] <= spec.per_member_max);
    if (!spec.each.empty()) {
      const auto used = static_cast<std::int64_t>(has[i]) * 2;
      CHECK(Scalar::whole(used) <= members[i].capacity.scalar("mem"));
    }
  }
  // Every waiting piece has a reason.
  std::size_t explained = 0;
  const Plan last = make_plan(members, {kind});
  for (const auto& wait : last.kinds[0].waits) explained += wait.pieces;
  CHECK(placed + explained == kind.pieces.size());
}

}  // namespace cluster::work
