// The controller host on simulated masters.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "master/controllers/backups/backup_schedule.hpp"
#include "master/controllers/images/image_resolver.hpp"
#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// Records its keys, and removes their documents. It is refused if the document says so.
class NoteRemover final : public master::Controller {
 public:
  NoteRemover(master::ControllerContext& context, const std::string& prefix, std::string& seen)
      : context_(context), prefix_(prefix), seen_(seen) {
    context.follow(prefix);
  }

  void reconcile(const std::string& key, const master::ControllerTurn&) override {
    const DocumentRecord* note = context_.state.documents().get(prefix_ + key);
    if (note == nullptr) return;
    seen_ += key;
    context_.commit(
        key, RemoveDocument{note->name, note->value.view() == "refused" ? 1 : note->revision});
  }
  std::string broken_invariant() const override { return seen_.empty() ? "" : "has seen " + seen_; }

 private:
  master::ControllerContext& context_;
  const std::string prefix_;
  std::string& seen_;
};

struct HostedControllers {
  HostedControllers() {
    cluster.start_all();
    pass(4s);
    REQUIRE(cluster.leader() != nullptr);
  }
  ~HostedControllers() {
    hosts.clear();
    cluster.crash_all();
    world.end();
  }

  TaskClusterOptions options() {
    TaskClusterOptions chosen;
    chosen.agents = 0;
    chosen.surround = [this](SimMaster&, master::Surroundings& outside) {
      outside.write_backup = [this](const master::BackupOrder& order, auto done) {
        backups.emplace_back(order, std::move(done));
      };
    };
    return chosen;
  }
  void add_hosts(master::TurnBudget budget = {}) {
    std::vector<master::ControllerKind> kinds;
    for (const char* prefix : {"letter/", "digit/"}) {
      kinds.push_back({"notes", [this, prefix](master::ControllerContext& context) {
                         return std::make_unique<NoteRemover>(context, prefix, seen);
                       }});
    }
    for (SimMaster& one : cluster.masters()) {
      hosts.push_back(std::make_unique<master::ControllerHost>(
          master::ControllerParts{*one.host, *one.log, *one.registry, *one.driver},
          master::Surroundings(), kinds, budget));
    }
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
  }
  const DocumentRecord* find(const std::string& name) {
    return cluster.leader()->registry->state().documents().get(name);
  }
  void write(const std::string& name, const Bytes& value = Bytes(std::string("text"))) {
    const DocumentRecord* known = find(name);
    REQUIRE(cluster.propose(SetDocument{
        .name = name, .value = value, .replaces = known == nullptr ? 0 : known->revision}));
    pass(500ms);
  }
  void schedule_backup(const std::string& place) {
    write(operators::backup_schedule_document,
          Bytes(operators::encode_backup_schedule(
              {.place = place, .next_at = cluster.leader()->host->wall_now() + 1s})));
    pass(1s);
  }
  void change_leader() {
    SimMaster* before = cluster.leader();
    const NodeId next(before->peer.id.value() % 3 + 1);
    before->log->transfer_leadership(next).then([](const Result<Leadership>&) {});
    pass(3s);
    REQUIRE(cluster.leader() != nullptr);
    REQUIRE(cluster.leader() != before);
  }

  std::string seen;
  std::vector<std::pair<master::BackupOrder, master::Surroundings::Done<BackupSchedule>>> backups;
  World world{1};
  Network network{world};
  TaskCluster cluster{world, network, options()};
  std::vector<std::unique_ptr<master::ControllerHost>> hosts;
};

TEST_CASE_METHOD(HostedControllers, "a controller reconciles old and new documents",
                 "[controllers]") {
  write("letter/a");
  add_hosts();
  write("letter/b");
  write("letters/c");

  CHECK(seen == "ab");
  CHECK(find("letter/a") == nullptr);
  CHECK(find("letter/b") == nullptr);
  CHECK(hosts.at(cluster.leader()->peer.id.value() - 1)->broken_invariant() ==
        "notes: has seen ab");
}

TEST_CASE_METHOD(HostedControllers, "controllers take turns within the budget", "[controllers]") {
  for (const char* name : {"letter/a", "letter/b", "letter/c", "digit/1"}) write(name);

  SECTION("of keys") {
    add_hosts({.keys_max = 2});
    pass(1s);
    CHECK(seen == "ab1c");
  }
  SECTION("of time") {
    add_hosts({.time_max = 0s});
    pass(1s);
    CHECK(seen == "a1bc");
  }
}

TEST_CASE_METHOD(HostedControllers, "a refused key is retried, also by the next leader",
                 "[controllers]") {
  add_hosts();
  write("letter/a", Bytes(std::string("refused")));
  CHECK(seen == "a");
  pass(1s);
  CHECK(seen == "aa");

  change_leader();
  seen.clear();
  pass(2s);

  CHECK(!seen.empty());
  for (const SimMaster& one : cluster.masters()) {
    const bool runs = hosts.at(one.peer.id.value() - 1)->find<NoteRemover>() != nullptr;
    CHECK(runs == (&one == cluster.leader()));
  }
}

TEST_CASE_METHOD(HostedControllers, "a new schedule or leader cancels a backup", "[controllers]") {
  schedule_backup("/first");
  schedule_backup("/second");
  REQUIRE(backups.size() == 2);
  CHECK(backups[0].first.stop.stop_requested());
  backups[0].second(Error{Errc::closed, "cancelled"});
  change_leader();
  REQUIRE(backups.size() == 3);
  CHECK(backups[1].first.stop.stop_requested());
  backups[1].second(Error{Errc::closed, "cancelled"});

  BackupSchedule written = backups[2].first.schedule;
  written.file = "backup";
  backups[2].second(written);
  pass(1s);

  const auto stored = documents::backup_schedule.read(find(operators::backup_schedule_document));
  REQUIRE(stored);
  CHECK(stored->place == "/second");
  CHECK(stored->file == "backup");
  CHECK(stored->problem.empty());
  CHECK(backups.size() == 3);
}

TEST_CASE_METHOD(HostedControllers, "a deployment's wait for images ends with the controller",
                 "[controllers]") {
  SimMaster& leader = *cluster.leader();
  wire::DeployRequest deploy;
  deploy.job.stages.emplace_back().settings.image = "nginx";
  int answers = 0;
  leader.controllers->find<services::ImageResolver>()->resolve(
      deploy, *leader.core, [&](const wire::AdminBody&) { ++answers; });

  leader.controllers.reset();
  const Time until = world.now() + 1s;
  while (world.step(until)) {
  }

  CHECK(answers == 1);
}

}  // namespace
}  // namespace cluster::sim
