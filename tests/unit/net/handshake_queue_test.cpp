#include "runtime/net/sessions/handshake_queue.hpp"

#include <string>

#include "tests/catch.hpp"

namespace cluster::net {

TEST_CASE("handshakes run in short turns, begun ones first and then the newest", "[net][tls]") {
  HandshakeQueue queue;
  Time now{};
  std::string done;
  const auto add = [&](const std::string& names) {
    for (const char name : names) {
      queue.add(now, HandshakePriority::normal, [&, name](bool) {
        now += HandshakeQueue::turn_max / 2;
        done += name;
      });
    }
  };
  const auto turn = [&] {
    queue.run_turn([&] { return now; });
    return std::exchange(done, "");
  };

  add("abcd");
  CHECK(turn() == "dc");
  add("e");
  CHECK(turn() == "eb");
  now += HandshakeQueue::age_max;
  add("fg");
  CHECK(turn() == "ag");
  CHECK(turn() == "f");
  queue.add_continuation([&] { done += '1'; });
  CHECK_FALSE(queue.empty());
  add("hi");
  queue.add_continuation([&] { done += '2'; });
  CHECK(turn() == "12ih");
  CHECK(queue.empty());
}

TEST_CASE("handshakes run by priority, and none starves", "[net][tls]") {
  HandshakeQueue queue;
  std::string done;
  const auto add = [&](HandshakePriority priority, char name) {
    queue.add(Time(), priority, [&, name](bool) { done += name; });
  };
  add(HandshakePriority::member, 'm');
  add(HandshakePriority::normal, 'n');
  add(HandshakePriority::background, 'b');
  for (int i = 0; i < 23; ++i) add(HandshakePriority::agent, 'a');

  queue.run_turn([] { return Time(); });

  CHECK(done == "mn" + std::string(22, 'a') + "ba");
}

}  // namespace cluster::net
