// Leases of the registry under known kinds of network failures.
#include <chrono>
#include <functional>
#include <optional>

#include "sim/keys/key_hosts.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// A cluster without faults, and a follower whose registry keeps a lease of three seconds.
struct Holding {
  explicit Holding(std::uint64_t seed)
      : cluster({.seed = seed, .has_state_machine = true, .tenant = &hosts}) {
    hosts.attach(cluster);
    cluster.start_all();
    run(seconds(5));
    REQUIRE(cluster.leader() != nullptr);
    holder = &cluster.member(cluster.leader() == &cluster.member(0) ? 1 : 0);
    holder->host->post([this] {
      hosts.registry(*holder)
          ->open_session(seconds(3))
          .then([this](Result<Registry::Session> opened) { hold(*std::move(opened)); });
    });
    REQUIRE(cluster.step_until(cluster.world().now() + seconds(1), [this] { return !!session; }));
    hosts.truth().on_expiry([this](LeaseId) { was_told_in_time = is_told; });
  }
  ~Holding() { hosts.truth().on_expiry(nullptr); }

  void hold(Registry::Session opened) {
    session = std::move(opened);
    hosts.registry(*holder)->lease_loss(session->lease()).then([this](const auto&) {
      is_told = true;
    });
  }
  void run(Duration time) { cluster.step_until(cluster.world().now() + time); }
  // Decides which messages of the holder and the other members arrive.
  void connect(bool from_others, bool to_others) {
    cluster.network().heal();
    for (LogMember& other : cluster.members()) {
      if (&other == holder) continue;
      if (!from_others) cluster.cut_one_way(other, *holder);
      if (!to_others) cluster.cut_one_way(*holder, other);
    }
  }

  KeyHosts hosts;
  LogCluster cluster;
  LogMember* holder = nullptr;
  std::optional<Registry::Session> session;
  bool is_told = false;
  std::optional<bool> was_told_in_time;  // Set when the lease ends.
};

}  // namespace

TEST_CASE("a late answer to a renewal does not make a lease longer for its holder", "[sim][keys]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    Holding world(seed);

    world.run(milliseconds(900));
    world.connect(false, true);
    world.run(milliseconds(200));  // The holder sends a renewal after a third of the time.
    world.connect(false, false);
    world.run(milliseconds(300));
    world.connect(true, true);
    world.run(milliseconds(500));  // It hears the answer, and then nothing more.
    world.connect(false, false);
    world.run(seconds(10));

    REQUIRE(world.was_told_in_time.has_value());
    CHECK(*world.was_told_in_time);
  }
}

TEST_CASE("a holder that asks when its lease could have ended hears of the loss at once",
          "[sim][keys]") {
  Holding world(1);
  world.connect(false, false);
  world.run(seconds(10));
  std::optional<Result<LeaseLoss>> loss;

  world.holder->host->post([&] {
    world.hosts.registry(*world.holder)->lease_loss(world.session->lease()).then([&](auto heard) {
      loss = std::move(heard);
    });
  });
  world.run(milliseconds(1));

  REQUIRE(loss.has_value());
  CHECK(loss->value() == LeaseLoss{.lease = world.session->lease(), .has_ended = false});
}

TEST_CASE("many leases end at once although the leader's queue has little room", "[sim][keys]") {
  constexpr std::size_t count = 200;
  LogClusterOptions options{.seed = 3, .has_state_machine = true};
  options.limits.pipeline.queue_bytes_max = 200;
  options.limits.pipeline.flight_entries_max = 2;
  KeyHosts hosts;
  options.tenant = &hosts;
  LogCluster cluster(options);
  hosts.attach(cluster);
  cluster.start_all();
  auto run_until = [&](Duration limit, const std::function<bool()>& is_done) {
    cluster.step_until(cluster.world().now() + limit, is_done);
    return is_done();
  };
  REQUIRE(run_until(seconds(10), [&] { return cluster.leader() != nullptr; }));
  LogMember& leader = *cluster.leader();
  std::size_t granted = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t before = granted;
    leader.host->post([&] {
      hosts.registry(leader)->grant_lease(seconds(5), false).then([&](const auto& lease) {
        granted += lease ? 1 : 0;
      });
    });
    REQUIRE(run_until(seconds(1), [&] { return granted > before; }));
  }
  REQUIRE(hosts.truth().state().leases().size() == count);
  // In a new term each lease gets its full time again, so all of them end at the same moment.
  cluster.start_writer(leader, [](const Result<std::uint64_t>&) {});

  CHECK(run_until(seconds(8), [&] { return hosts.truth().state().leases().empty(); }));
}
