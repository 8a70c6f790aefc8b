#include "lease_watchdog.hpp"

#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <new>

#include "agentlib/process/process_mark.hpp"

using namespace cluster::agentlib;

namespace {

using cluster::Duration;
using cluster::Time;

constexpr Duration watchdog_pause_min = std::chrono::milliseconds(5);
constexpr Duration watchdog_pause_max = std::chrono::seconds(1);
// A watchdog that wakes up later than this was paused itself, and has missed renewals.
constexpr Duration oversleep_max = std::chrono::milliseconds(50);
constexpr Duration catch_up_time = std::chrono::milliseconds(100);

struct KnownLease {
  std::string path;
  std::atomic<Time> kill_at;
};

void sleep_until_boot_time(Time time) {
  const auto since_boot = std::chrono::nanoseconds(time.time_since_epoch());
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
  const timespec until{.tv_sec = seconds.count(), .tv_nsec = (since_boot - seconds).count()};
  while (::clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &until, nullptr) == EINTR) {
  }
}

// Reads more often as the deadline approaches, so that a late renewal still counts.
void* follow_lease(void* argument) {
  KnownLease& known = *static_cast<KnownLease*>(argument);
  for (;;) {
    if (const auto lease = read_lease(known.path)) known.kill_at = lease->kill_at;
    const Time now = time_since_boot();
    const Duration left = known.kill_at.load() - now;
    const bool is_over = left < -watchdog_pause_max;
    sleep_until_boot_time(now +
                          (is_over ? watchdog_pause_max
                                   : std::clamp(left / 4, watchdog_pause_min, watchdog_pause_max)));
  }
}

void wait_for_end_of(const KnownLease& known) {
  do {
    const Time now = time_since_boot();
    const Time wake_at = std::clamp(known.kill_at.load(), now, now + watchdog_pause_max);
    sleep_until_boot_time(wake_at);
    if (const Time woke_at = time_since_boot(); woke_at > wake_at + oversleep_max)
      sleep_until_boot_time(woke_at + catch_up_time);
  } while (time_since_boot() < known.kill_at.load());
}

[[noreturn]] void run_watchdog(pid_t supervisor, KnownLease& known,
                               const std::vector<std::string>& cgroups,
                               std::atomic<bool>& has_killed) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != supervisor) ::_exit(0);
  ::syscall(SYS_close_range, 0u, ~0u, 0u);
  ::mlockall(MCL_CURRENT);  // The program's file may be on the disk that hangs. Best effort.
  pthread_t reader{};
  if (::pthread_create(&reader, nullptr, follow_lease, &known) != 0) ::_exit(1);
  wait_for_end_of(known);
  has_killed = true;
  // Processes may fork while they are being killed.
  for (Duration pause = watchdog_pause_min;; pause = std::min(2 * pause, watchdog_pause_max)) {
    kill_cgroups(cgroups);
    kill_descendants(supervisor);
    sleep_until_boot_time(time_since_boot() + pause);
  }
}

}  // namespace

LeaseWatchdog::~LeaseWatchdog() {
  if (has_killed_ != nullptr) ::munmap(has_killed_, sizeof *has_killed_);
}

void LeaseWatchdog::start(const std::string& lease_path, Time kill_at,
                          const std::vector<std::string>& cgroups) {
  if (process_ > 0) return;
  if (has_killed_ == nullptr) {
    void* const shared = ::mmap(nullptr, sizeof *has_killed_, PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return;
    has_killed_ = new (shared) std::atomic<bool>(false);
  }
  const pid_t supervisor = ::getpid();
  process_ = ::fork();
  if (process_ != 0) return;
  KnownLease known{.path = lease_path, .kill_at = kill_at};
  run_watchdog(supervisor, known, cgroups, *has_killed_);
}
