#include "agentlib/preparation/host_mounts.hpp"

#include <filesystem>

#include "tests/catch.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace cluster::agentlib {

TEST_CASE("a granted path is only for its project, and a symlink does not widen it", "[mounts]") {
  const agent_test::TestDirectory folder;
  const std::string base = real_host_path(folder.path());
  const auto find = [&](const std::string& path, const std::string& project) {
    return find_host_mount({.source = base + path, .target = "/data", .create = true}, {}, base,
                           {project, "web"});
  };
  mark_agent_directory(base, AgentId("a1"));
  CHECK(may_grant_host_paths(base, AgentId("a1")));
  CHECK_FALSE(may_grant_host_paths(base, AgentId("a2")));
  REQUIRE(grant_host_paths(base, {"shop", "web"}, {base + "/app/data", base + "/app/logs"}));

  CHECK_FALSE(find("/app/data", "blog"));
  CHECK_FALSE(find("/app/data", ""));
  CHECK_FALSE(find("/app/data2", "shop"));
  CHECK_FALSE(std::filesystem::exists(base + "/app"));
  CHECK(find("/app/data/new", "shop").value() == base + "/app/data/new");

  std::filesystem::create_symlink(base, base + "/app/logs");
  CHECK(find("/app/logs/other", "shop").error().code == Errc::permission);
  CHECK_FALSE(std::filesystem::exists(base + "/other"));
  std::filesystem::create_symlink(base, base + "/app/data/link");
  REQUIRE(grant_host_paths(base, {"shop", "web"}, {base + "/app/data/link"}));
  CHECK_FALSE(find("/app/data/link", "shop"));
  CHECK(granted_host_paths(base, {"shop", "other"}).empty());
  revoke_host_paths(base, "shop");
  CHECK_FALSE(find("/app/data", "shop"));
}

}  // namespace cluster::agentlib
