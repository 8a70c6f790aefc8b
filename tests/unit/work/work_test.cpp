// Tests shared work as a program uses it.
#include "cluster/work.hpp"

#include <algorithm>
#include <set>

#include "cluster/op.hpp"
#include "tests/catch.hpp"
#include "tests/unit/work/copies.hpp"

namespace cluster {
namespace {

using namespace test;
using State = PieceOwner::State;

// Three copies that run one kind of work, and what they report.
struct Copies {
  explicit Copies(WorkSpec its_spec = {.count = 12}, Habits its_habits = {}, Duration ttl = 800ms)
      : spec(std::move(its_spec)), habits(its_habits) {
    sim.start_all([this, ttl](testing::Node& node) {
      auto copy = std::make_shared<Copy>(node, world);
      copy->join({.attributes = {{"rack", node.index() == 0 ? "a" : "b"}}, .ttl = ttl});
      kinds.insert_or_assign(node.index(), copy->provide("shard", spec, habits));
      return copy;
    });
  }
  ~Copies() {
    INFO(sim.report());
    CHECK_FALSE(sim.failure());
  }
  Copy& copy(std::size_t i) { return *sim.running<Copy>(i); }
  bool until(const std::function<bool()>& is_so, Duration limit = 30s) {
    return sim.run_until(is_so, limit);
  }
  bool all_ready(std::size_t asked = 0) {
    const WorkStatus status = kinds.at(asked).status();
    return status.is_known && status.ready == status.spec.count && status.stopping == 0;
  }
  std::vector<std::size_t> shares() {
    std::vector<std::size_t> shares;
    for (std::size_t i = 0; i < 3; ++i) shares.push_back(sim.running<Copy>(i) ? copy(i).has() : 0);
    return shares;
  }
  bool until_shares(const std::vector<std::size_t>& wanted) {
    return until([&] { return all_ready() && shares() == wanted; });
  }

  WorkSpec spec;
  Habits habits;
  testing::Cluster sim;
  std::shared_ptr<World> world = std::make_shared<World>(sim, true);
  std::map<std::size_t, WorkKind> kinds;
};

}  // namespace

TEST_CASE("each piece runs once, each copy has its share, and all know who has what", "[work]") {
  Copies copies;
  REQUIRE(copies.until_shares({4, 4, 4}));
  REQUIRE(copies.until([&] { return copies.all_ready(1) && copies.all_ready(2); }));

  for (std::uint32_t piece = 0; piece < 12; ++piece) {
    const PieceOwner owner = copies.kinds.at(0).owner_of(piece);
    const auto& active = copies.world->truth({"shard", piece}).active;
    REQUIRE(active.size() == 1);
    CHECK(owner.member == "host-" + std::to_string(active.begin()->first + 1));
    CHECK(owner.address == owner.member + ":80");
    CHECK(owner.token.value() == active.begin()->second);
    CHECK(owner.is_self == (active.begin()->first == 0));
    CHECK(copies.kinds.at(2).owner_of(piece).member == owner.member);
  }
  const std::string key = "a key";
  CHECK(copies.kinds.at(1).owner(key) == copies.kinds.at(1).owner_of(piece_of(key, 12)));
  const auto members = copies.copy(1).work()->members();
  REQUIRE(members.size() == 3);
  CHECK(members[0].is_coordinator);
  CHECK(std::count_if(members.begin(), members.end(), [](auto& one) { return one.is_self; }) == 1);
}

TEST_CASE("what a dead copy had runs elsewhere within a second and a half, by newer tokens",
          "[work]") {
  const std::size_t dead = GENERATE(0, 1, 2);
  Copies copies;
  REQUIRE(copies.until_shares({4, 4, 4}));
  std::map<std::uint32_t, Revision> before;
  for (const PieceOwner& one : copies.kinds.at(0).owners()) before[one.piece] = one.token;

  copies.sim.crash(dead);
  const Time at = copies.sim.now();
  const std::size_t other = (dead + 1) % 3;
  REQUIRE(copies.until([&] { return copies.copy(other).has() == 6 && copies.all_ready(other); }));
  CHECK(copies.sim.now() - at < 1500ms);
  std::size_t moved = 0;
  for (const PieceOwner& one : copies.kinds.at(other).owners()) {
    CHECK(one.token >= before[one.piece]);
    moved += one.token > before[one.piece] ? 1 : 0;
  }
  CHECK(moved == 4);

  copies.sim.restart(dead);
  CHECK(copies.until_shares({4, 4, 4}));
}

TEST_CASE("a copy that is back before its lease has ended is one member", "[work]") {
  Copies copies({.count = 12}, {}, 20s);
  REQUIRE(copies.until_shares({4, 4, 4}));
  copies.sim.crash(1);
  copies.sim.restart(1);
  auto newest = [&] { return copies.copy(0).work()->members().back().name; };
  REQUIRE(copies.until([&] { return newest() == "host-2"; }, 15s));
  CHECK(copies.copy(0).work()->members().size() == 3);
}

TEST_CASE("a copy that leaves is emptied first, and then gone", "[work]") {
  Copies copies({.count = 12}, {.start_max = 50ms, .stop_max = 50ms});
  REQUIRE(copies.until_shares({4, 4, 4}));
  REQUIRE(copies.sim.wait(copies.copy(1).work()->leave()));
  CHECK(copies.copy(1).has() == 0);
  CHECK(copies.until([&] { return copies.shares() == std::vector<std::size_t>{6, 0, 6}; }));
  const auto& reasons = copies.copy(1).reasons();
  CHECK(std::count(reasons.begin(), reasons.end(), StopReason::leaving) == 4);
  CHECK(copies.until([&] { return copies.copy(0).work()->members().size() == 2; }));
}

TEST_CASE("the last copies leave too, and nobody waits for others that are not there", "[work]") {
  Copies copies;
  REQUIRE(copies.until_shares({4, 4, 4}));
  auto first = copies.copy(0).work()->leave();
  auto second = copies.copy(1).work()->leave();
  auto third = copies.copy(2).work()->leave();
  CHECK(copies.sim.wait(std::move(first)));
  CHECK(copies.sim.wait(std::move(second)));
  CHECK(copies.sim.wait(std::move(third)));
  CHECK(copies.shares() == std::vector<std::size_t>{0, 0, 0});
}

TEST_CASE("a copy that has no majority left to tell leaves as soon as its lease is over",
          "[work]") {
  const Duration later = GENERATE(Duration(0), 300ms, 3s);
  Copies copies;
  REQUIRE(copies.until_shares({4, 4, 4}));
  copies.sim.crash(0);
  copies.sim.crash(1);
  copies.sim.run_for(later);
  const Time at = copies.sim.now();
  CHECK(copies.sim.wait(copies.copy(2).work()->leave()));
  CHECK(copies.sim.now() - at < 2s);
}

TEST_CASE("a piece that fails on one copy runs on another, and the reason is told to all",
          "[work]") {
  Copies copies({.count = 12});
  REQUIRE(copies.until_shares({4, 4, 4}));
  copies.copy(1).break_down("the disk is full");
  copies.copy(2).break_down("the disk is full");
  copies.sim.crash(0);
  REQUIRE(copies.until([&] { return !copies.kinds.at(1).status().waits.empty(); }));
  const auto waits = copies.kinds.at(1).status().waits;
  CHECK_THAT(waits[0].why, Catch::Contains("failed on host-") && Catch::Contains("disk is full"));
  copies.copy(2).break_down("");
  // Pieces that failed often wait longest, and may first be tried on the copy that is still broken.
  CHECK(copies.until([&] { return copies.all_ready(1); }, 3 * WorkSpec().retry_max));
  CHECK(copies.copy(1).has() == 4);
}

TEST_CASE("a copy that is cut off stops its pieces before others start them", "[work]") {
  Copies copies;
  REQUIRE(copies.until_shares({4, 4, 4}));
  copies.sim.isolate(1);
  REQUIRE(copies.until([&] { return copies.copy(1).has() == 0; }));
  const auto& reasons = copies.copy(1).reasons();
  CHECK(std::count(reasons.begin(), reasons.end(), StopReason::lost) == 4);
  CHECK(copies.until([&] { return copies.all_ready(0) && copies.copy(0).has() == 6; }));
  copies.sim.heal();
  CHECK(copies.until_shares({4, 4, 4}));
}

TEST_CASE("a kind that may overlap is served while it moves", "[work]") {
  Copies copies({.count = 12, .may_overlap = true, .moves_max = 12},
                {.start_max = 400ms, .stop_max = 0ms, .is_alone = false});
  REQUIRE(copies.until_shares({4, 4, 4}));
  for (std::uint32_t i = 0; i < 12; ++i) copies.world->truth({"shard", i}).longest_gap = {};
  REQUIRE(copies.sim.wait(copies.copy(2).work()->leave()));
  REQUIRE(copies.until([&] { return copies.shares() == std::vector<std::size_t>{6, 6, 0}; }));
  for (const auto& [key, truth] : copies.world->truths()) CHECK(truth.longest_gap <= 100ms);
}

TEST_CASE("how much there is can be changed while it runs", "[work]") {
  Copies copies({.count = 6});
  REQUIRE(copies.until_shares({2, 2, 2}));
  REQUIRE(copies.sim.wait(copies.kinds.at(1).declare({.count = 9})));
  REQUIRE(copies.until_shares({3, 3, 3}));
  REQUIRE(copies.sim.wait(copies.kinds.at(2).declare({.count = 3})));
  REQUIRE(copies.until([&] { return copies.shares() == std::vector<std::size_t>{1, 1, 1}; }));
  CHECK(copies.kinds.at(0).owner_of(7).state == State::waiting);
}

TEST_CASE("a copy that restarts undoes no later declaration", "[work]") {
  Copies copies({.count = 12});
  REQUIRE(copies.until_shares({4, 4, 4}));
  const auto restart_with = [&](std::size_t copy, const WorkSpec& spec) {
    copies.spec = spec;
    copies.sim.restart(copy);
    copies.sim.run_for(10s);
    return copies.kinds.at(0).status().spec;
  };
  if (GENERATE(false, true)) {
    REQUIRE(copies.sim.wait(copies.kinds.at(0).declare({.count = 24})));
  } else {
    REQUIRE(restart_with(2, {.count = 24}).count == 24);
  }

  CHECK(restart_with(1, {.count = 12}).count == 24);

  CHECK(copies.until_shares({8, 8, 8}));
}

TEST_CASE("a new build changes only what it provides differently", "[work]") {
  Copies copies({.count = 12});
  REQUIRE(copies.until_shares({4, 4, 4}));
  REQUIRE(copies.sim.wait(copies.kinds.at(0).declare({.count = 24})));

  copies.spec = {.count = 12, .moves_max = 5};
  copies.sim.restart(1);

  REQUIRE(copies.until([&] { return copies.kinds.at(0).status().spec.moves_max == 5; }));
  CHECK(copies.kinds.at(0).count() == 24);
}

TEST_CASE("a declaration right after the offer counts", "[work]") {
  Copies copies({.count = 12});
  copies.sim.run_for(Duration(GENERATE(0, 1000)));

  REQUIRE(copies.sim.wait(copies.kinds.at(0).declare({.count = 24})));

  CHECK(copies.until_shares({8, 8, 8}));
}

TEST_CASE("observers hear of all pieces, and then of each change", "[work]") {
  Copies copies({.count = 6});
  std::vector<std::size_t> told;
  std::map<std::uint32_t, PieceOwner> known;
  copies.kinds.at(0).watch([&](const std::vector<PieceOwner>& changed) {
    told.push_back(changed.size());
    for (const PieceOwner& one : changed) known[one.piece] = one;
  });
  REQUIRE(copies.until_shares({2, 2, 2}));
  copies.sim.run_for(100ms);
  REQUIRE(told.size() > 1);
  CHECK(told[0] == 6);
  for (const PieceOwner& one : copies.kinds.at(0).owners()) CHECK(known[one.piece] == one);

  // A smaller number of pieces is also reported, even if no other piece has changed.
  const std::size_t heard = told.size();
  REQUIRE(copies.sim.wait(copies.kinds.at(0).declare({.count = 3})));
  CHECK(copies.until([&] { return copies.kinds.at(0).count() == 3; }));
  CHECK(copies.until([&] { return told.size() > heard; }));
}

TEST_CASE("a piece that does not answer in time is stopped and runs elsewhere", "[work]") {
  testing::Cluster sim;
  std::vector<Registry> registries;
  std::vector<Work> works;
  std::vector<StopReason> reasons;
  std::optional<WorkKind> kind;
  int asked = 0;
  for (std::size_t i = 0; i < 3; ++i) {
    registries.push_back(Registry::open(sim.runtime(i), {.log = sim.log_options(i)}).value());
  }
  for (std::size_t i = 0; i < 3; ++i) {
    works.push_back(Work::open(registries[i], {.member = std::to_string(i)}).value());
    WorkHandlers handlers{.start = [](Piece piece) { piece.ready(); },
                          .stop =
                              [&reasons](Piece piece, StopReason reason) {
                                reasons.push_back(reason);
                                piece.stopped();
                              },
                          .health =
                              [&asked](Piece piece) {
                                if (++asked != 3) piece.healthy();
                              }};
    const WorkSpec spec{.health_interval = 1s, .health_timeout = 500ms};
    kind = works[i].provide("sweeper", spec, std::move(handlers)).value();
  }
  REQUIRE(sim.run_until([&] { return kind->status().ready == 1; }));
  const PieceOwner first = kind->owner_of(0);
  REQUIRE(sim.run_until([&] { return !reasons.empty(); }));
  CHECK(reasons == std::vector<StopReason>{StopReason::unhealthy});
  REQUIRE(sim.run_until([&] { return kind->owner_of(0).token > first.token; }));
  REQUIRE(sim.run_until([&] { return kind->status().ready == 1; }));
  CHECK(kind->owner_of(0).member != first.member);
}

TEST_CASE("a coroutine can run a piece from its start to its end", "[work]") {
  testing::Cluster sim({.nodes = 1});
  Registry registry = Registry::open(sim.runtime(0), {.log = sim.log_options(0)}).value();
  Work work = Work::open(registry).value();
  std::vector<std::string> seen;
  struct Body {
    static Op<StopReason> run(Piece piece, std::vector<std::string>& seen) {
      seen.push_back("started");
      piece.ready();
      Result<StopReason> reason = co_await piece.stopping();
      seen.push_back("stopped");
      piece.stopped();
      co_return reason;
    }
  };
  WorkHandlers handlers;
  handlers.start = [&seen](Piece piece) {
    Body::run(std::move(piece), seen).then([](const Result<StopReason>&) {});
  };
  WorkKind kind = work.provide("cron", {}, std::move(handlers)).value();
  REQUIRE(sim.run_until([&] { return kind.status().ready == 1; }));
  REQUIRE(sim.wait(work.leave()));
  CHECK(seen == std::vector<std::string>{"started", "stopped"});
}

TEST_CASE("whoever waits for a piece to stop hears that its work was destroyed", "[work]") {
  testing::Cluster sim({.nodes = 1});
  Registry registry = Registry::open(sim.runtime(0), {.log = sim.log_options(0)}).value();
  std::optional<Work> work = Work::open(registry).value();
  std::optional<Piece> held;
  WorkHandlers handlers{.start = [&held](Piece piece) { held = piece; }, .stop = {}, .health = {}};
  REQUIRE(work->provide("cron", {}, std::move(handlers)));
  REQUIRE(sim.run_until([&] { return held.has_value(); }));
  auto stopping = held->stopping();
  work.reset();
  auto ended = sim.wait(std::move(stopping));
  REQUIRE_FALSE(ended);
  CHECK(ended.error().code == Errc::closed);
  CHECK_FALSE(held->is_held());
}

TEST_CASE("a copy that is closed once its last piece has stopped gives it up at once", "[work]") {
  testing::Cluster sim;
  std::vector<Registry> registries;
  std::vector<std::optional<Work>> works(3);
  std::map<std::size_t, Piece> pieces;
  std::optional<WorkKind> kind;
  for (std::size_t i = 0; i < 3; ++i) {
    registries.push_back(Registry::open(sim.runtime(i), {.log = sim.log_options(i)}).value());
  }
  for (std::size_t i = 0; i < 3; ++i) {
    works[i] = Work::open(registries[i], {.member = std::to_string(i), .ttl = 60s}).value();
    WorkHandlers handlers;
    handlers.start = [&pieces, i](Piece piece) {
      piece.ready();
      pieces.insert_or_assign(i, std::move(piece));
    };
    kind = works[i]->provide("cron", {}, std::move(handlers)).value();
  }
  REQUIRE(sim.run_until([&] { return kind->status().ready == 1; }));
  REQUIRE(pieces.size() == 1);
  const std::size_t first = pieces.begin()->first;

  pieces.at(first).stopped();
  works[first].reset();

  CHECK(sim.run_until([&] { return pieces.size() == 2; }, 1s));
}

TEST_CASE("pieces run on while what a newer version says of them cannot be read", "[work]") {
  testing::Cluster sim({.nodes = 1});
  Registry registry = Registry::open(sim.runtime(0), {.log = sim.log_options(0)}).value();
  Work work = Work::open(registry).value();
  int asked = 0;
  int stopped = 0;
  WorkHandlers handlers{.start = [](Piece piece) { piece.ready(); },
                        .stop =
                            [&stopped](Piece piece, StopReason) {
                              ++stopped;
                              piece.stopped();
                            },
                        .health =
                            [&asked](Piece piece) {
                              ++asked;
                              piece.healthy();
                            }};
  WorkKind kind = work.provide("sweeper", {}, std::move(handlers)).value();
  REQUIRE(sim.run_until([&] { return asked == 1; }));
  REQUIRE(sim.wait(registry.put("work/spec/sweeper", Bytes("\x63 of a later day"))));
  sim.run_for(30s);
  CHECK_FALSE(kind.status().is_known);
  CHECK(asked > 3);
  CHECK(asked < 10);
  CHECK(stopped == 0);
}

TEST_CASE("what makes no sense is refused with the reason", "[work]") {
  testing::Cluster sim({.nodes = 1});
  Registry registry = Registry::open(sim.runtime(0), {.log = sim.log_options(0)}).value();
  CHECK(Work::open(registry, {.ttl = 1ms}).error().code == Errc::invalid_argument);
  Work work = Work::open(registry).value();
  WorkHandlers handlers{.start = [](Piece) {}, .stop = {}, .health = {}};
  CHECK(work.provide("", {}, handlers).error().code == Errc::invalid_argument);
  CHECK(work.provide("a", {.count = 50'001}, handlers).error().code == Errc::invalid_argument);
  CHECK(work.provide("a", {}, {}).error().code == Errc::invalid_argument);
  const WorkSpec endless{.start_timeout = Duration::max()};
  CHECK(work.provide("a", endless, handlers).error().code == Errc::invalid_argument);
  CHECK(work.provide("a", {}, handlers));
  CHECK(work.provide("a", {}, handlers).error().code == Errc::already_exists);
}

TEST_CASE("a key's piece is the same for ever, and few keys move when there are more pieces",
          "[work]") {
  CHECK(piece_of("", 0) == 0);
  CHECK(piece_of("anything", 1) == 0);
  std::vector<int> keys(65);
  int moved = 0;
  for (int i = 0; i < 65'000; ++i) {
    const std::string key = "key-" + std::to_string(i);
    const std::uint32_t before = piece_of(key, 64);
    const std::uint32_t after = piece_of(key, 65);
    ++keys[after];
    if (before == after) continue;
    CHECK(after == 64);
    ++moved;
  }
  CHECK(moved > 700);
  CHECK(moved < 1300);
  CHECK(*std::min_element(keys.begin(), keys.end()) > 800);
  CHECK(*std::max_element(keys.begin(), keys.end()) < 1200);
}

}  // namespace cluster
