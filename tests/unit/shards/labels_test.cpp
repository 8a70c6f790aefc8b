// Tests labels, and the upgrade of commands that docs/concepts/members.md describes.
#include <algorithm>

#include "tests/unit/shards/steered_members.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

// Version 2 of this program adds the command "new".
class UpgradedState final : public ReplicatedState {
 public:
  explicit UpgradedState(int version) : version_(version) {}

  Result<Bytes> apply(const Entry& entry) override {
    const std::string command(entry.data.view());
    if (command.starts_with("enable ")) {
      if (auto done = enable(std::stoi(command.substr(7))); !done) return done.error();
      return Bytes(ByteView("enabled"));
    }
    return Bytes(ByteView(command == "new" && enabled_ >= 2 ? "done" : "unknown command"));
  }
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob(
        [now = enabled_](SnapshotWriter& to) { return to.write(std::to_string(now)); });
  }
  Result<void> restore(SnapshotReader& from) override {
    return enable(std::stoi(std::string(must(from.read(32)).view())));
  }

 private:
  Result<void> enable(int wanted) {
    if (wanted > version_) return Error{Errc::unsupported, "upgrade this member"};
    enabled_ = std::max(enabled_, wanted);
    return {};
  }

  int version_;
  int enabled_ = 1;
};

bool all_run_version_2(const Log& log) {
  return std::ranges::all_of(log.members().members, [](const MemberInfo& member) {
    return member.role == MemberRole::witness || member.label == "2";
  });
}

}  // namespace

TEST_CASE("labels reach all members without entries, and follow each restart", "[labels]") {
  const bool is_hosted = GENERATE(false, true);
  SteeredMembers members(is_hosted, {1, 1, 1});
  const Position end = members.log(1).range().end;

  for (const std::string label : {"-2, \"[b]\"\n", "1", ""}) {
    members.options[3].label = label;
    members.restart({3});
    for (std::size_t id : {1u, 2u, 3u}) CHECK(members.info(id, 3).label == label);
  }

  CHECK(members.log(1).range().end == end);
  CHECK(members.metric(1, "cluster_log_resting") == (is_hosted ? 1u : 0u));
}

TEST_CASE("a host enables a new command once all labels allow it", "[labels]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1},
                         [](const LogOptions& options) -> std::unique_ptr<ReplicatedState> {
                           return std::make_unique<UpgradedState>(options.label == "2" ? 2 : 1);
                         });
  const auto run = [&](std::size_t via, ByteView command) {
    return std::string(must(members.sim.wait(members.log(via).propose(Bytes(command)))).view());
  };

  for (std::size_t id : {1u, 2u, 3u}) {
    CHECK_FALSE(all_run_version_2(members.log(1)));
    members.options[id].label = "2";
    members.restart({id});
    CHECK(run(id, "new") == "unknown command");
  }
  REQUIRE(all_run_version_2(members.log(1)));
  CHECK(run(1, "enable 2") == "enabled");
  for (std::size_t id : {1u, 2u, 3u}) CHECK(run(id, "new") == "done");

  members.options[3].label = "1";
  members.restart({3});
  CHECK_FALSE(members.log(3).health().is_live);
  CHECK(run(1, "new") == "done");
}
