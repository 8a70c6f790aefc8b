// How much processor time a check of permissions takes, with many grants: access_bench [GRANTS]
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>

#include "master/state/access_control.hpp"

using namespace cluster;

namespace {

constexpr int checks = 2'000'000;

ClusterState state_with(int grants) {
  ClusterState state;
  const auto apply = [&](GrantRecord grant) {
    const auto events = state.apply(state.applied().next(), SetGrant{std::move(grant)});
    if (events.front().kind == ClusterEvent::Kind::access_changed) return;
    std::fprintf(stderr, "refused: %s\n", events.front().message.c_str());
    std::exit(1);
  };
  apply({.principal = "admin", .rights = {"admin"}});
  apply({.principal = "group:web-team", .role = "web", .rights = {"developer"}});
  apply({.principal = "*", .rights = {"viewer"}});
  for (int i = 3; i < grants; ++i) {
    apply({.principal = "user-" + std::to_string(i), .role = "web", .rights = {"developer"}});
  }
  return state;
}

void measure(const char* what, const registry::AccessControl& access, const Caller& caller,
             bool is_allowed) {
  const AccessObject object{.role = "web/front", .job = "framework-000001"};
  int allowed = 0;
  const std::clock_t begin = std::clock();
  for (int i = 0; i < checks; ++i) allowed += access.allows(caller, Right::kill, object) ? 1 : 0;
  const double seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
  if (allowed != (is_allowed ? checks : 0)) {
    std::fprintf(stderr, "%s: the answer is wrong\n", what);
    std::exit(1);
  }
  std::printf("%-32s %6.0f ns\n", what, seconds * 1e9 / checks);
}

}  // namespace

int main(int argc, char** argv) {
  const int grants = std::max(argc > 1 ? std::atoi(argv[1]) : 10'000, 10);
  const ClusterState state = state_with(grants);
  const registry::AccessControl access(state);
  std::printf("%zu grants, %d checks each\n", state.grants().size(), checks);
  measure("a user with a grant", access, {.name = "user-" + std::to_string(grants / 2)}, true);
  measure("a member of three groups", access,
          {.name = "alice", .groups = {"ops", "db", "web-team"}}, true);
  measure("refused", access, {.name = "alice", .groups = {"ops", "db"}}, false);
  return 0;
}
