// Tests how an agent asks the leader for the room of a restore.
#include <memory>
#include <optional>
#include <vector>

#include "agentlib/monitor/disk_accounting.hpp"
#include "cluster/runtime.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

TEST_CASE("a refused claim gives its room back at once", "[agentlib][quota]") {
  TestDirectory directory;
  Runtime threads = Runtime::threads({.security = cluster::Insecure{}});
  std::optional<DiskAccounting> disks;
  wire::DiskReport latest;
  bool is_refused = false;
  const auto claim = std::make_shared<DiskClaim>();
  claim->bytes["shop"] = 60;
  claim->on_verdict = [&](const Result<void>& result) { is_refused = !result; };
  runtime::run_on_node(threads.host(), [&] {
    disks.emplace(
        threads.host(), directory.path(), AgentModules(),
        DiskAccounting::Hooks{.open_tasks = [] { return std::vector<OpenTask>(); },
                              .report = [&](const wire::DiskReport& sent) { latest = sent; },
                              .stop = {}});
    disks->on(wire::DiskWatchList{.roles = {"shop"}});
    disks->claim(claim);
  });

  CHECK(eventually([&] {
    runtime::run_on_node(threads.host(), [&] {
      if (latest.uses.empty()) return;
      disks->on(wire::DiskVerdict{.number = latest.number, .overbooked = {{"shop", "no room"}}});
      disks.reset();
    });
    return !disks;
  }));

  runtime::run_on_node(threads.host(), [&] { disks.reset(); });
  CHECK(is_refused);
  CHECK(latest.uses.empty());
}
