// Tests that the node's clock includes the time during which the machine was suspended.
#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>

#include <ctime>
#include <future>
#include <string>

#include "runtime/net/threads/alarm.hpp"
#include "tests/unit/net/support.hpp"

using namespace net_test;
using cluster::Duration;
using cluster::Time;
using cluster::net::PauseWatch;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

bool write_file(const char* path, const std::string& text) {
  int file = ::open(path, O_WRONLY | O_CLOEXEC);
  bool is_written = ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  ::close(file);
  return is_written;
}

Duration since(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return seconds(time.tv_sec);
}

// Runs on a machine that seems to have been suspended for a day. Returns 0 if the clock includes
// that time and alarms wake in time.
int look_at_clock() {
  if (since(CLOCK_BOOTTIME) - since(CLOCK_MONOTONIC) < hours(23)) return 2;
  World world;
  if (world.host.now().time_since_epoch() < since(CLOCK_BOOTTIME)) return 3;
  std::promise<Time> woken;
  std::unique_ptr<cluster::runtime::Alarm> alarm;
  Time target{};
  world.on_node([&] {
    alarm = world.host.make_alarm([&] { woken.set_value(world.host.now()); });
    target = world.host.now() + milliseconds(5);
    alarm->set(target);
  });
  auto waiting = woken.get_future();
  if (waiting.wait_for(seconds(60)) != std::future_status::ready) return 4;
  world.on_node([&] { alarm.reset(); });
  return waiting.get() >= target ? 0 : 5;
}

}  // namespace

TEST_CASE("the clock and its alarms count the time of a suspended machine", "[net][clock]") {
  // Creates a time namespace in which the machine seems to have been suspended for a day.
  const pid_t maker = ::fork();
  if (maker == 0) {
    if (::unshare(CLONE_NEWUSER | CLONE_NEWTIME) != 0 ||
        !write_file("/proc/self/timens_offsets", "boottime 86400 0\n")) {
      ::_exit(1);
    }
    const pid_t inside = ::fork();
    if (inside == 0) ::_exit(look_at_clock());
    int status = 0;
    ::waitpid(inside, &status, 0);
    ::_exit(WIFEXITED(status) ? WEXITSTATUS(status) : 9);
  }
  int status = 0;
  ::waitpid(maker, &status, 0);
  REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == 1) {
    MARK_SKIPPED("this system does not let us make a time namespace");
    return;
  }
  CHECK(WEXITSTATUS(status) == 0);
}

TEST_CASE("a pause is noticed by an alarm that is late, or by the time suspended", "[net][clock]") {
  const Time start{hours(5)};
  PauseWatch watch;
  CHECK(watch.look(start, hours(1), start + milliseconds(10)) == Time::min());
  CHECK(watch.look(start + seconds(1), hours(1), start + milliseconds(900)) == Time::min());

  SECTION("stopped") {
    const Time resumed = start + seconds(9);
    CHECK(watch.look(resumed, hours(1), start + seconds(2)) == resumed);
    CHECK(watch.look(resumed + seconds(1), hours(1), cluster::time_never) == resumed);
  }
  SECTION("suspended, with no alarm set") {
    const Time resumed = start + hours(8);
    CHECK(watch.look(resumed, hours(8), cluster::time_never) == resumed);
    CHECK(watch.look(resumed + seconds(1), hours(8), cluster::time_never) == resumed);
  }
}

TEST_CASE("an alarm that was set to the past is no sign of a pause", "[net][clock]") {
  World world;
  std::promise<void> done;
  std::unique_ptr<cluster::runtime::Alarm> alarm;
  bool has_paused = true;
  world.on_node([&] {
    alarm = world.host.make_alarm([&] { done.set_value(); });
    const Time start = world.host.now();
    const Time before = world.host.resumed_at();
    alarm->set(Time{});
    has_paused = world.host.resumed_at() != before;
    // The test itself may have got no processor time.
    if (world.host.now() - start >= PauseWatch::pause_min) has_paused = false;
  });
  done.get_future().wait();
  world.on_node([&] { alarm.reset(); });
  CHECK_FALSE(has_paused);
}
