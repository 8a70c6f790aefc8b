#include "node/gateway/web/waiting_files.hpp"

#include "tests/catch.hpp"

namespace cluster::gateway {

TEST_CASE("a user's waiting job files are bounded, and leave room for other users", "[web]") {
  const std::size_t size = GENERATE(0U, 4U << 20);
  WaitingFiles files;
  int taken = 0;
  while (taken < 2000 && files.add("alice", size)) ++taken;

  CHECK(taken == (size == 0 ? 1024 : 4));
  CHECK(files.add("bob", size));
  files.remove("alice", size);
  CHECK(files.add("alice", size));
  CHECK_FALSE(files.add("alice", size));
}

TEST_CASE("the waiting job files of all users are bounded", "[web]") {
  WaitingFiles files;
  int users = 0;
  while (users < 2000 && files.add(std::to_string(users), 4U << 20)) ++users;

  CHECK(users == 32);
}

}  // namespace cluster::gateway
