// Tests peers that do not read, and peers whose machine is gone.
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/wait.h>

#include "runtime/net/sessions/ack_watch.hpp"
// Also declares ifreq. The include check would mistake <net/if.h> for one of our files.
#include "runtime/net/asio.hpp"
#include "tests/unit/net/support.hpp"

using namespace net_test;
using cluster::Duration;
using cluster::net::AckFacts;
using cluster::net::AckWatch;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

const AckWatch::Clock::time_point start{seconds(1000)};
// A machine may delay its acknowledgement by up to 200 ms.
constexpr Duration silence_max = milliseconds(400);

// Switches the loopback interface of this network namespace on or off.
bool switch_loopback(bool is_up) {
  int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq request{};
  request.ifr_name[0] = 'l';
  request.ifr_name[1] = 'o';
  request.ifr_flags = is_up ? IFF_UP | IFF_RUNNING : 0;
  bool is_done = ::ioctl(socket, SIOCSIFFLAGS, &request) == 0;
  ::close(socket);
  return is_done;
}

// Returns 0 if a session notices a cut within a minute.
int cut_a_session() {
  Recorder server;
  Recorder client;
  World world({.unanswered_max = silence_max});
  const auto id = world.dial(world.serve(Lane::admin, server), Lane::admin, client);
  if (!client.wait_open()) return 2;
  if (!switch_loopback(false)) return 3;
  world.send(id, bytes("into the void"));
  if (!client.wait_closed()) return 4;
  return client.errors[0].code == Errc::unreachable ? 0 : 5;
}

}  // namespace

TEST_CASE("what a machine leaves unanswered is counted from when it was sent", "[net][ack]") {
  AckWatch watch;
  AckFacts facts{.since_sent = seconds(1), .since_ack = seconds(30), .is_sent = true};
  CHECK(watch.look(start, facts) == seconds(1));
  // More data was sent since, and there is still no acknowledgement.
  facts = {.since_sent = milliseconds(100), .since_ack = seconds(34), .is_sent = true};
  CHECK(watch.look(start + seconds(4), facts) == seconds(5));
  // Some of the data was acknowledged.
  facts = {.since_sent = seconds(2), .since_ack = seconds(1), .is_sent = true};
  CHECK(watch.look(start + seconds(8), facts) == Duration{});
}

TEST_CASE("a full window whose probes are answered is no silence, however long it lasts",
          "[net][ack]") {
  AckWatch watch;
  AckFacts facts{.since_sent = seconds(60), .since_ack = seconds(50), .is_sent = false};
  CHECK(watch.look(start, facts) == Duration{});
  facts.probes = 1;  // A probe is on its way or lost.
  CHECK(watch.look(start + seconds(2), facts) == Duration{});
  CHECK(watch.look(start + seconds(3), facts) == Duration{});
  facts.since_ack = seconds(1);
  facts.probes = 0;
  CHECK(watch.look(start + seconds(4), facts) == Duration{});
  // The machine is gone now.
  facts = {.since_sent = seconds(70), .since_ack = seconds(9), .is_sent = false, .probes = 2};
  CHECK(watch.look(start + seconds(12), facts) == Duration{});
  facts.since_ack = seconds(20);
  CHECK(watch.look(start + seconds(23), facts) == seconds(11));
}

TEST_CASE("a peer that is paused with a full window keeps its session", "[net][ack]") {
  Recorder server;
  Recorder client;
  World world({.unanswered_max = silence_max});
  // The server does not read, because its thread waits in the first message. The other side has its
  // own world.
  World paused;
  std::promise<void> resume;
  auto resumed = resume.get_future().share();
  server.when_message = [resumed](SessionId, const Bytes&) { resumed.wait(); };
  const auto id = world.dial(paused.serve(Lane::admin, server), Lane::admin, client);
  REQUIRE(client.wait_open());
  const std::string part(1 << 20, 'x');
  for (int i = 0; i < 32; ++i) REQUIRE(world.send(id, bytes(part)));

  auto is_closed = [&client] {  // Reads it under its lock.
    bool is_over = false;
    client.wait([&] { return is_over = !client.closed.empty(), true; });
    return is_over;
  };

  // Much longer than the allowed silence of a machine.
  std::promise<void> later;
  std::unique_ptr<cluster::runtime::Alarm> alarm;
  world.on_node([&] {
    alarm = world.host.make_alarm([&] { later.set_value(); });
    alarm->set(world.host.now() + 5 * silence_max);
  });
  later.get_future().wait();
  world.on_node([&] { alarm.reset(); });
  CHECK_FALSE(is_closed());
  resume.set_value();

  CHECK(server.wait_messages(32));
  CHECK_FALSE(is_closed());
}

TEST_CASE("a session whose peer is cut off silently ends soon", "[net][ack]") {
  const pid_t child = ::fork();
  if (child == 0) {
    if (::unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0 || !switch_loopback(true)) ::_exit(1);
    ::_exit(cut_a_session());
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == 1) {
    MARK_SKIPPED("this system does not let us make a network namespace");
    return;
  }
  CHECK(WEXITSTATUS(status) == 0);
}
