// When masters compare their states for the first time, which is how they agree on a format.
#include "cluster/testing.hpp"
#include "registry/digests/digest_watch.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace std::chrono_literals;

namespace {

struct Comparer {
  Comparer(testing::Node& node, bool is_urgent)
      : log(Log::open(node.runtime(), node.log_options()).value()),
        watch(node.runtime().host(), log,
              {.directory = "",
               .has_news = [](Position) { return true; },
               .is_urgent = [is_urgent] { return is_urgent; },
               .difference = nullptr}) {
    log.follow(Position(1), [this](const std::vector<Entry>& entries) { seen += entries.size(); });
  }
  Log log;
  registry::DigestWatch watch;
  std::size_t seen = 0;
};

}  // namespace

TEST_CASE("a new leader compares at once if the format waits for that", "[node][format]") {
  const bool is_urgent = GENERATE(true, false);
  testing::Cluster sim({.seed = 1, .nodes = 3});
  const auto start = [&](std::size_t i) {
    sim.start(i, [=](testing::Node& node) { return std::make_unique<Comparer>(node, is_urgent); });
  };
  // The pauses between comparisons have grown when the other masters arrive.
  start(0);
  sim.run_for(35s);
  start(1);
  start(2);
  Comparer& first = *sim.running<Comparer>(0);
  REQUIRE(sim.run_until([&] { return first.log.leadership().leader.value() != 0; }));

  sim.run_for(500ms);

  CHECK((first.seen > 0) == is_urgent);
}
