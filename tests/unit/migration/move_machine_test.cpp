// Runs `MoveMachine` against two modelled agents. A volume is the number of its writes.
#include "api/admin/moves/move_machine.hpp"

#include <algorithm>
#include <vector>

#include "base/random.hpp"
#include "tests/catch.hpp"

namespace cluster::admin {
namespace {

using wire::VolumeAction;

struct ModelledMove final : MoveOwner {
  struct Copy {
    std::uint64_t move = 0;
    VolumeAction reached = VolumeAction::fetch;
    int incoming = -1;
    int adopted = -1;
    bool is_identified = false;
    bool is_source_stale = false;
  };

  explicit ModelledMove(MovePhase phase, bool commits_early = false)
      : stored{.number = 1, .phase = phase, .commits_before_adoption = commits_early} {
    for (const char* name : {"a", "b", "c"}) {
      stored.volumes.push_back({.name = name,
                                .from = AgentId("old"),
                                .to = AgentId("new"),
                                .identity = VolumeIdentity(),
                                .generation = 2});
      copies[name] = {};
    }
  }

  Move describe() const override { return stored; }
  bool prepare(MovePhase) override { return true; }
  StopPermission may_stop() override { return StopPermission::after_small_pass; }
  bool stop_tasks() override {
    is_killed = runs;
    return !runs;
  }
  bool switch_homes() override {
    for (const auto& [name, copy] : copies) {
      REQUIRE(copy.adopted == writes);
      REQUIRE(copy.is_identified);
    }
    return has_switched = true;
  }
  bool enter(MovePhase phase) override {
    proposed = phase;
    return false;
  }
  void give_up(std::string) override {
    REQUIRE_FALSE(has_switched);
    proposed = MovePhase::discarding;
  }
  void send(const std::vector<MoveRequest>& requests) override {
    for (const MoveRequest& request : requests) network.emplace_back(request, true);
  }

  // Unlike a real source, this one also serves the last pass while the task writes.
  Result<wire::VolumeProgress> serve(const MoveRequest& request) {
    using enum VolumeAction;
    const wire::ChangeVolume& asked = request.change;
    const wire::VolumeProgress done{.is_done = true};
    Copy& copy = copies.at(asked.name);
    if (asked.action == VolumeAction::supersede) {
      copy.is_source_stale |= request.agent == AgentId("old");
      REQUIRE((has_switched || !copy.is_source_stale));
      return done;
    }
    if (asked.move > copy.move) copy = {.move = asked.move, .adopted = copy.adopted};
    if (asked.move < copy.move || (copy.reached == discard && asked.action != discard))
      return Error{Errc::cancelled, "the move is over"};
    if (asked.action == VolumeAction::identify) {
      copy.is_identified = copy.reached == adopt;
      return done;
    }
    if (asked.action < adopt && copy.reached == fetch) copy.incoming = writes;
    if (asked.action == adopt && copy.reached == fetch_rest) copy.adopted = copy.incoming;
    copy.reached = std::max(copy.reached, asked.action);
    return done;
  }

  void advance() { machine.advance(*this, {.open_requests_max = 2}, now); }
  void respond(const Result<wire::VolumeProgress>& response) {
    for (const auto& one : std::exchange(network, {}))
      machine.on_response(now, one.first, response);
  }

  // A request that has timed out may arrive much later, and more than once.
  void deliver(Random& random, bool has_faults) {
    for (auto [request, is_awaited] : std::exchange(network, {})) {
      if (is_awaited && has_faults && random.chance(1, 8)) {
        const Errc code = random.chance(1, 10) ? Errc::disk_full : Errc::timed_out;
        machine.on_response(now, request, Error{code, "a fault"});
        is_awaited = false;
      }
      const bool arrives = random.chance(1, is_awaited ? 2 : 15);
      if (!arrives || random.chance(1, 5)) network.emplace_back(request, is_awaited && !arrives);
      if (!arrives) continue;
      const auto response = serve(request);
      if (is_awaited) machine.on_response(now, request, response);
    }
  }

  void tick(Random& random, bool has_faults) {
    now += std::chrono::seconds(1);
    stored.obstacle = has_faults && random.chance(1, 40) ? "it was cancelled" : "";
    if (!proposed) advance();
    if (has_faults && random.chance(1, 12)) {  // Another leader takes over.
      machine = {};
      for (auto& one : network) one.second = false;
      if (random.chance(1, 2)) proposed.reset();
    }
    if (proposed && random.chance(1, 2)) {
      // A launch may have been proposed before the tasks were held back.
      if (proposed == MovePhase::finishing && random.chance(1, 3)) runs = true;
      stored.phase = *std::exchange(proposed, std::nullopt);
    }
    deliver(random, has_faults);
    if (runs) ++writes;
    if (is_killed && random.chance(1, 3)) runs = is_killed = false;
    if (stored.phase != MovePhase::ended || has_switched) return;
    for (const auto& [name, copy] : copies)
      REQUIRE((!stored.commits_before_adoption || copy.adopted < 0));
    stored.number += 1;
    stored.phase = MovePhase::copying;
    runs = true;
  }

  Move stored;
  std::optional<MovePhase> proposed;
  MoveMachine machine;
  Time now{};
  std::vector<std::pair<MoveRequest, bool>> network;  // False: nobody awaits the response.
  std::map<std::string, Copy> copies;
  int writes = 0;
  bool runs = false;
  bool is_killed = false;
  bool has_switched = false;
};

TEST_CASE("a move ends with all writes despite failovers, cancellations and lost responses",
          "[moves]") {
  const bool commits_early = GENERATE(false, true);
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed, commits_early);
    Random random(seed);
    ModelledMove move(MovePhase::copying, commits_early);
    move.runs = true;

    for (int i = 0; i < 1000 && (move.stored.phase != MovePhase::ended || !move.network.empty());
         ++i)
      move.tick(random, i < 300);

    REQUIRE(move.stored.phase == MovePhase::ended);
    for (const auto& [name, copy] : move.copies) {
      REQUIRE(copy.adopted == move.writes);
      REQUIRE(copy.is_source_stale);
    }
  }
}

TEST_CASE("a committed move is given up only if its copy is lost", "[moves]") {
  const bool commits_early = GENERATE(false, true);
  const Errc code = GENERATE(Errc::storage, Errc::not_found, Errc::cancelled);
  ModelledMove move(MovePhase::adopting, commits_early);
  move.advance();

  move.respond(Error{code, "no"});
  move.advance();

  CHECK((move.proposed == MovePhase::discarding) == (!commits_early || code != Errc::storage));
}

TEST_CASE("a copy is kept while its source is away", "[moves]") {
  ModelledMove move(MovePhase::discarding);
  move.stored.has_both_agents = GENERATE(false, true);

  move.advance();

  CHECK(move.network.size() == (move.stored.has_both_agents ? 2 : 0));
}

TEST_CASE("a response to an earlier move does not count", "[moves]") {
  ModelledMove move(MovePhase::finishing);
  move.advance();
  move.stored.number += 1;
  move.advance();

  const wire::VolumeProgress done{.is_done = true};
  CHECK_FALSE(move.machine.on_response({}, move.network.front().first, done));
  CHECK(move.machine.on_response({}, move.network.back().first, done));
}

TEST_CASE("passes are repeated while they shrink, up to a limit", "[moves]") {
  using Megabytes = std::vector<std::uint64_t>;
  const auto passes = GENERATE(Megabytes{0, 0}, Megabytes{900, 800}, Megabytes{900, 90, 1},
                               Megabytes{900, 400, 200, 100});
  ModelledMove move(MovePhase::copying);
  move.stored.volumes.resize(1);
  move.advance();

  for (const std::uint64_t size : passes) {
    REQUIRE(move.network.size() == 1);
    move.machine.on_pass(size << 20);
    move.respond(wire::VolumeProgress{.is_done = true});
    move.advance();
  }

  CHECK((move.proposed == MovePhase::stopping));
}

}  // namespace
}  // namespace cluster::admin
