#include "runtime/net/threads/threads_host.hpp"

#include <fcntl.h>
#include <openssl/rand.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "base/check.hpp"
#include "base/random.hpp"
#include "runtime/net/sessions/host_port.hpp"
#include "runtime/net/threads/alarm.hpp"
#include "runtime/net/threads/thread.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster {

Runtime Runtime::threads(RuntimeOptions options) {
  return Runtime(std::make_unique<net::ThreadsHost>(options));
}

namespace net {
namespace {

// How much the priority is lowered. Next to one thread of normal priority on the same processor, a
// tenth of the processor remains; if nobody else has work, all of it.
constexpr int steps_aside = 10;
// A callback may pass an object between the node and delivery threads a few times.
constexpr int flushes_max = 4;

// A new access time is a write that needs no free space and leaves no file. Returns 0 or an errno.
int touch_and_sync(const std::string& directory) {
  const int file = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0) return errno;
  const std::array<timespec, 2> times{timespec{0, UTIME_NOW}, timespec{0, UTIME_OMIT}};
  int error = ::futimens(file, times.data()) == 0 ? 0 : errno;
  if (::fsync(file) != 0 && error != EROFS) error = errno;
  ::close(file);
  return error;
}

}  // namespace

ThreadsHost::ThreadsHost(const RuntimeOptions& options, TcpOptions tcp)
    : sink_(options.log_sink),
      logger_(options.log_sink == nullptr ? Logger() : Logger(sink_, "runtime", options.log_level)),
      disk_("cluster-disk"),
      queues_(options, loop_),
      host_port_(options.connections
                     ? std::make_unique<HostPort>(options.connections, loop_.executor())
                     : nullptr),
      transport_(
          std::make_unique<TcpTransport>(loop_, logger_, options.security, tcp, host_port_.get())) {
  const auto owner = std::make_shared<Owner>();
  // `running_` keeps the deleter, which therefore must let go of the owner.
  own_hold_ = {owner, std::shared_ptr<void>(this, [held = owner](void*) mutable {
                 on_last_release(std::exchange(held, nullptr));
               })};
  owner_ = owner;
  running_ = own_hold_.threads;
  if (options.deliver_on_node_thread) {
    delivery_ = loop_.executor();
  } else if (options.deliver_on) {
    lent_delivery_ = std::make_shared<LentDelivery>(options.deliver_on, owner);
    delivery_ = lent_delivery_;
  } else {
    own_delivery_ = std::make_shared<Worker>("cluster-deliver", loop_);
    delivery_ = own_delivery_;
  }
  if (options.background_on) {
    lent_background_ = queues_.make(runtime::WorkKind::background);
  }
  loop_.start();
}

ThreadsHost::~ThreadsHost() { stop(); }

void ThreadsHost::on_runtime_destroyed(std::unique_ptr<runtime::Host> self) {
  runtime::HostHold last = std::move(own_hold_);
  owner_.lock()->reset(static_cast<ThreadsHost*>(self.release()));
  // Objects that only queued callbacks keep open must not let the threads outlive this call.
  for (int round = 0; round < flushes_max; ++round) {
    if (last.threads.use_count() > 1 && !on_own_thread()) flush();
  }
  last.threads.reset();
  sink_.detach();
}

void ThreadsHost::on_last_release(const std::shared_ptr<Owner>& owner) {
  ThreadsHost* host = owner->get();
  if (host == nullptr) return;
  if (!host->is_forked()) {
    if (!host->on_own_thread()) return host->stop();
    if (start_detached_thread("cluster-stop", [owner] { (*owner)->stop(); })) return;
  }
  static_cast<void>(owner->release());  // Nobody can join the threads.
}

bool ThreadsHost::on_own_thread() {
  const auto is_current = [](const Worker* worker) { return worker && worker->is_current(); };
  return loop_.is_current() || disk_.is_current() || queues_.is_current() ||
         is_current(background()) || is_current(own_delivery_.get());
}

Worker* ThreadsHost::background() {
  const std::lock_guard lock(background_mutex_);
  return background_.get();
}

void ThreadsHost::flush() {
  runtime::run_on_node(*this, [] {});
  if (own_delivery_) own_delivery_->flush();
  if (lent_delivery_) lent_delivery_->flush();
}

void ThreadsHost::stop() {
  if (std::exchange(is_stopped_, true)) return;
  CLUSTER_CHECK(!on_own_thread(), "a runtime is not stopped on one of its threads");
  queues_.stop();
  if (Worker* worker = background()) worker->stop();
  disk_.stop();
  loop_.stop([this] { transport_.reset(); });
  if (own_delivery_) own_delivery_->stop();
  if (lent_delivery_) lent_delivery_->finish();
  host_port_.reset();
}

void ThreadsHost::post_gathered(Callback callback) {
  if (is_forked()) return;
  const bool is_continuation = own_delivery_ && own_delivery_->is_current();
  is_continuation ? loop_.post_held(std::move(callback)) : loop_.post(std::move(callback));
}

// The thread is detached, because it may never return.
void ThreadsHost::probe_disk(const std::string& directory,
                             const std::shared_ptr<std::atomic<int>>& result) {
  const auto probe = [directory, result] { *result = touch_and_sync(directory); };
  if (!start_detached_thread("cluster-probe", probe)) *result = EAGAIN;
}

void ThreadsHost::post_group(Callback group) {
  CLUSTER_CHECK(on_node_thread(), "groups come from the node thread");
  // Earlier groups that wait on the node thread must be written first.
  if (place_.is_inline() || loop_.has_late()) {
    return loop_.post_late([this, group = std::move(group)]() mutable {
      wait_for_disk();
      Time begin = steady_now();
      group();
      place_.took(steady_now() - begin);
    });
  }
  groups_to_disk_ += 1;
  disk_.execute([this, group = std::move(group)]() mutable {
    Time begin = steady_now();
    group();
    Duration time = steady_now() - begin;
    groups_off_disk_ += 1;
    groups_off_disk_.notify_one();
    loop_.post([this, time] { place_.took(time); });
  });
}

// Keeps groups in order. Usually the disk thread has already written and reported its last group,
// and is about to return from it.
void ThreadsHost::wait_for_disk() {
  for (std::uint64_t off = groups_off_disk_; off != groups_to_disk_; off = groups_off_disk_) {
    groups_off_disk_.wait(off);
  }
}

void ThreadsHost::finish_groups() {
  while (loop_.run_late()) {
  }
  runtime::Host::finish_groups();
}

Time ThreadsHost::now() const { return steady_now(); }

WallTime ThreadsHost::wall_now() const {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

std::unique_ptr<runtime::Alarm> ThreadsHost::make_alarm(std::function<void()> on_wake) {
  return loop_.alarms().make_alarm(std::move(on_wake));
}

void ThreadsHost::post_background(Callback callback) {
  if (lent_background_) return lent_background_->post(std::move(callback));
  std::lock_guard lock(background_mutex_);
  if (!background_) background_ = std::make_unique<Worker>("cluster-back");
  background_->execute(std::move(callback));
}

// Runs `part` on a separate thread that ends afterwards, because a thread that has lowered its
// priority may not raise it again.
void ThreadsHost::do_aside(const std::function<void()>& part) {
  if (lent_background_) return part();
  start_thread("cluster-aside", [&part] {
    // On Linux, 0 means the calling thread. If the call is refused, the work is still done.
    static_cast<void>(::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + steps_aside));
    part();
  }).join();
}

void ThreadsHost::finish_background() {
  if (lent_background_) return lent_background_->finish();
  if (Worker* worker = background()) worker->flush();
}

// Tokens are made of these numbers, so they come from the generator that makes keys.
std::uint64_t ThreadsHost::random_seed() {
  std::uint64_t seed = 0;
  const OpensslUse use;
  const bool is_made = use && RAND_bytes(reinterpret_cast<unsigned char*>(&seed), sizeof seed) == 1;
  return is_made ? seed : system_random();
}

}  // namespace net
}  // namespace cluster
