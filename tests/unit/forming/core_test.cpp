// Tests that founders agree, whatever happens meanwhile.
#include "replog/forming/core.hpp"

#include <functional>

#include "founders.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::forming;
using namespace std::chrono_literals;
using test::Founders;

namespace {

// Runs until all founders are in the same cluster. Returns none if they are not after `patience`.
ClusterUid run_until_common(Founders& founders, Duration patience) {
  const Time end = founders.world.now() + patience;
  while (founders.world.step(end)) {
    if (ClusterUid common = founders.common()) return common;
  }
  return founders.common();
}

// Causes a random failure of a machine or the network.
void harm(Founders& founders) {
  Random& random = founders.world.random();
  std::size_t one = random.below(founders.size());
  switch (random.below(6)) {
    case 0:
    case 1: return founders.is_up(one) ? founders.kill(one) : founders.start(one);
    case 2: return founders.is_up(one) ? void() : founders.start(one);
    case 3: return founders.cut_some();
    case 4: return founders.heal();
    case 5: founders.loss_permille = random.below(600); return;
  }
}

const Endpoint place_a{"10.0.0.1", 7400};
const Endpoint place_b{"10.0.0.2", 7400};
const Endpoint place_c{"10.0.0.3", 7400};

Here seeker(const Endpoint& endpoint, std::uint32_t founders = 2) {
  return {.endpoint = endpoint, .life = 77, .founders = founders, .plan = {}, .known = {}};
}

// A single core, and the answers from the addresses that it asks.
class Seeker {
 public:
  using At = std::function<std::optional<Here>(const Endpoint&)>;

  explicit Seeker(std::size_t founders = 2)
      : core({.endpoint = place_a, .founders = founders, .life = 5, .seed = 1}, {}, Logger{}, now) {
  }

  // Returns the note that the core wants to store within some seconds.
  std::optional<Note> run(const std::vector<Endpoint>& discovered, const At& at) {
    Effects effects;
    for (const Time end = now + 5s; now < end && !effects.store; now += 100ms) {
      core.on_addresses(now, discovered);
      core.on_time(now, effects);
      for (const Ask& ask : std::exchange(effects.asks, {})) {
        if (std::holds_alternative<LetIn>(ask.request)) asked_to_be_let_in = true;
        if (ask.to == place_a) continue;
        if (auto here = at(ask.to)) {
          core.on_response(now, ask.to, *here, {}, effects);
        } else {
          core.on_unreachable(ask.to, Error{Errc::unreachable, "refused"});
        }
      }
    }
    return effects.store;
  }

  Time now{1s};
  Core core;
  bool asked_to_be_let_in = false;
};

}  // namespace

TEST_CASE("two founders with one address are no two founders, and are told so", "[forming][core]") {
  Seeker seeker;
  auto twin = [](const Endpoint&) { return std::optional(::seeker(place_a)); };
  CHECK_FALSE(seeker.run({place_b}, twin));
  CHECK_THAT(seeker.core.status(seeker.now).advice, Catch::Contains("another machine says too"));
}

TEST_CASE("one that is not reached at the address that it gives itself founds nothing",
          "[forming][core]") {
  Seeker seeker;
  auto is_elsewhere = [](const Endpoint& at) {
    return at == place_b ? std::optional(::seeker(place_c)) : std::nullopt;
  };
  CHECK_FALSE(seeker.run({place_b}, is_elsewhere));
  const std::string why = "says that it is reached at 10.0.0.3:7400: refused";
  CHECK(seeker.core.status(seeker.now).missing ==
        std::vector<FormingStatus::Missing>{{place_b, why}});
}

TEST_CASE("one that does not answer any more is on no new plan", "[forming][core]") {
  Seeker seeker(3);
  int answers = 0;
  auto at = [&](const Endpoint& asked) {
    const bool is_gone = asked == place_c && ++answers > 1;
    return is_gone ? std::nullopt : std::optional(::seeker(asked, 3));
  };
  CHECK_FALSE(seeker.run({place_b, place_c}, at));
  CHECK(answers > 1);
}

TEST_CASE("machines that came and went under ever new addresses keep nobody out",
          "[forming][core]") {
  Seeker seeker;
  Effects effects;
  for (int i = 0; i < 1000; ++i) {
    const Endpoint once{"10.1." + std::to_string(i / 250) + "." + std::to_string(i % 250), 7400};
    seeker.core.on_request(seeker.now, ::seeker(once), effects);
    seeker.now += 10s;
  }
  auto at = [](const Endpoint& asked) {
    return asked == place_b ? std::optional(::seeker(place_b)) : std::nullopt;
  };
  CHECK(seeker.run({place_b}, at));
}

TEST_CASE("a founder with another disk is let in where its cluster has formed with the old one",
          "[forming][core]") {
  Seeker seeker(3);
  const ClusterUid cluster(9);
  const Plan plan{.round = 1,
                  .cluster = cluster,
                  .members = {{NodeId(1), place_a}, {NodeId(2), place_b}, {NodeId(3), place_c}}};
  auto at = [&](const Endpoint& asked) {
    // Only one of the two members knows the whole plan.
    Here here{.endpoint = asked, .life = 77, .plan = {.cluster = cluster}, .known = {}};
    here.stage = asked == place_b ? Stage::settled : Stage::member;
    if (asked == place_b) here.plan = plan;
    return std::optional(here);
  };
  Effects effects;
  seeker.core.on_response(seeker.now, place_c, *at(place_c), {}, effects);
  CHECK_FALSE(seeker.run({place_b, place_c}, at));
  CHECK(seeker.asked_to_be_let_in);
}

TEST_CASE("as many empty directories as expected found one cluster", "[forming][core]") {
  Founders founders(1, 3, 3);
  for (std::size_t i = 0; i < 3; ++i) founders.start(i);
  REQUIRE(run_until_common(founders, 5s));
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(founders.disk(i).plan.members.size() == 3);
    CHECK(founders.disk(i).self == NodeId(i + 1));
  }
}

TEST_CASE("fewer than expected found nothing, however long they wait", "[forming][core]") {
  Founders founders(1, 3, 3);
  founders.start(0);
  founders.start(2);
  CHECK_FALSE(run_until_common(founders, 600s));
  CHECK(founders.disk(0) == Note{});
}

TEST_CASE("one more than expected joins the cluster of the others", "[forming][core]") {
  Founders founders(4, 4, 3);
  for (std::size_t i = 0; i < 4; ++i) founders.start(i);
  REQUIRE(run_until_common(founders, 10s));
  std::size_t joined = 0;
  for (std::size_t i = 0; i < 4; ++i) joined += founders.disk(i).token.empty() ? 0 : 1;
  CHECK(joined == 1);
}

TEST_CASE("a founder that comes back with an empty disk joins the cluster", "[forming][core]") {
  Founders founders(2, 3, 3);
  for (std::size_t i = 0; i < 3; ++i) founders.start(i);
  const ClusterUid cluster = run_until_common(founders, 5s);
  REQUIRE(cluster);
  founders.kill(1);
  founders.wipe(1);
  founders.start(1);
  CHECK(run_until_common(founders, 5s) == cluster);
  CHECK_FALSE(founders.disk(1).token.empty());
}

TEST_CASE("killed, cut off and unheard, founders never make two clusters, and one in the end",
          "[forming][core]") {
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    INFO("seed " << seed);
    Random choice(seed);
    const std::size_t expected = choice.between(2, 6);
    const std::size_t machines = choice.between(expected, 2 * expected);
    Founders founders(seed, machines, expected);
    founders.delay_max = Duration(choice.between(1000, 300'000));
    if (choice.chance(2, 3)) founders.entangle();
    founders.cut_some();
    for (std::size_t i = 0; i < machines; ++i) {
      if (choice.chance(3, 4)) founders.start(i);
    }
    const Time end = founders.world.now() + 20s;
    Time next_harm = founders.world.now();
    while (founders.world.step(end)) {
      REQUIRE(founders.settled().size() <= 1);
      if (founders.world.now() < next_harm) continue;
      harm(founders);
      next_harm = founders.world.now() + Duration(choice.between(1000, 1'000'000));
    }
    founders.heal();
    founders.loss_permille = 0;
    for (std::size_t i = 0; i < machines; ++i) {
      if (!founders.is_up(i)) founders.start(i);
    }
    REQUIRE(run_until_common(founders, 120s));
    REQUIRE(founders.settled().size() == 1);
  }
}
