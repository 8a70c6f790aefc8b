// Tests the order and the limits of slow password checks.
#include "agentlib/network/proxy/ingress/login_queue.hpp"

#include "tests/catch.hpp"

namespace cluster::proxy {

TEST_CASE("services take turns at slow password checks", "[proxy][ingress]") {
  LoginQueue queue;
  const LoginAttempt first{.service = "a", .password = "1"};
  const LoginAttempt second{.service = "a", .password = "2"};
  const LoginAttempt other{.service = "b"};
  REQUIRE((queue.add(first, 1) && queue.add(second, 2) && queue.add(first, 3)));

  CHECK(queue.start_next() == first);
  CHECK_FALSE(queue.start_next());
  REQUIRE(queue.add(other, 4));
  CHECK(queue.finish(first) == std::vector{1, 3});
  CHECK(queue.start_next() == other);
  CHECK(queue.start_next() == second);
}

TEST_CASE("waiting password checks are limited", "[proxy][ingress]") {
  LoginQueue queue;
  for (int i = 0; i < 40; ++i) {
    CHECK(queue.add({.service = "a", .password = std::to_string(i)}, i) == (i < 2));
    CHECK(queue.add({.service = "b", .client = std::to_string(i)}, i) == (i < 8));
    CHECK(queue.add({.service = "c"}, i) == (i < 32));
  }
}

TEST_CASE("a login attempt keeps its whole password", "[proxy][ingress]") {
  CHECK(parse_login_attempt("web ::1 $2b$12$h  a b ").value().password == " a b ");
  CHECK_FALSE(parse_login_attempt(std::string("web ::1 $2b$12$h a") + '\0'));
  CHECK_FALSE(parse_login_attempt("web ::1 $2b$12$h"));
  CHECK_FALSE(parse_login_attempt("web ::1 $2b$31$h a"));
}

}  // namespace cluster::proxy
