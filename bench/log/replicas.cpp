#include "bench/log/replicas.hpp"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <thread>

#include "bench/log/remote.hpp"
#include "bench/log/security.hpp"
#include "bench/log/stores.hpp"
#include "replog/open.hpp"
#include "replog/protocol/types.hpp"

namespace bench {
namespace {

class StderrSink final : public cluster::LogSink {
 public:
  void write(const cluster::LogLine& line) override {
    std::lock_guard lock(mutex_);
    std::fprintf(stderr, "[%d] %s\n", static_cast<int>(::getpid()), cluster::to_text(line).c_str());
  }

 private:
  std::mutex mutex_;
};

// Answers each command with the number of commands so far.
class CommandCounter final : public cluster::ReplicatedState {
 public:
  cluster::Result<cluster::Bytes> apply(const cluster::Entry&) override {
    count_ += 1;
    return encoded();
  }
  cluster::Result<cluster::SnapshotJob> begin_snapshot() override {
    return cluster::SnapshotJob(
        [data = encoded()](cluster::SnapshotWriter& to) { return to.write(data.view()); });
  }
  cluster::Result<void> restore(cluster::SnapshotReader& from) override {
    auto data = from.read(sizeof count_);
    if (!data) return std::move(data).error();
    data->view().copy(reinterpret_cast<char*>(&count_), sizeof count_);
    return {};
  }

 private:
  cluster::Bytes encoded() const {
    return cluster::Bytes(cluster::ByteView(reinterpret_cast<const char*>(&count_), sizeof count_));
  }

  std::uint64_t count_ = 0;
};

template <class T>
T must(cluster::Result<T> result) {
  if (result) return *std::move(result);
  std::fprintf(stderr, "log_bench: %s\n", result.error().message().c_str());
  std::exit(1);
}

cluster::LogOptions log_options(const Settings& settings, std::size_t number,
                                const std::vector<std::uint16_t>& ports) {
  cluster::LogOptions options;
  for (std::size_t i = 0; i < ports.size(); ++i) {
    options.members.push_back({cluster::NodeId(i + 1), {"127.0.0.1", ports[i]}});
  }
  options.directory = settings.directory + "/log" + std::to_string(number + 1);
  options.self = cluster::NodeId(number + 1);
  options.cluster = cluster::ClusterUid(1);
  options.serve_clients = settings.remote;
  options.entry_size_max = 16u << 20;
  return options;
}

}  // namespace

Replica::Replica(const Settings& settings, std::size_t number,
                 const std::vector<std::uint16_t>& ports, ReplicaView& view) {
  cluster::RuntimeOptions runtime;
  runtime.security = security_of(settings, "cluster:member:" + std::to_string(number + 1));
  if (settings.verbose) sink_ = std::make_unique<StderrSink>();
  runtime.log_sink = sink_.get();
  runtime_ = std::make_unique<cluster::Runtime>(cluster::Runtime::threads(runtime));
  auto options = log_options(settings, number, ports);
  if (settings.propose) state_ = std::make_unique<CommandCounter>();
  options.state = state_.get();
  cluster::runtime::ListenerId listener;
  cluster::runtime::run_on_node(host(), [&] {
    listener = must(host().transport().listen({"127.0.0.1", ports[number]}));
  });
  if (settings.store == "lmdb") options.store = cluster::StoreKind::lmdb;
  auto store = open_bench_store(settings.store, options);
  auto log = store ? cluster::replog::open_on_store(host(), listener, options, std::move(store))
                   : cluster::replog::open_on(host(), listener, options);
  log_ = std::make_unique<cluster::Log>(must(std::move(log)));
  log_->watch_leadership([&view](const cluster::Leadership& leadership) {
    view.leader = leadership.leader.value();
    view.is_leading = leadership.is_self;
    view.term = leadership.term;
  });
}

void Replica::lead() { must(log_->start_writer().get()); }

void Replica::tell_groups(std::size_t number) {
  double groups = 0, changes = 0;
  for (const cluster::Metric& metric : log_->metrics()) {
    if (metric.name == "cluster_log_groups_total") groups = metric.value;
    if (metric.name == "cluster_log_changes_total") changes = metric.value;
  }
  std::fprintf(stderr, "replica %zu: %.0f groups of %.1f changes\n", number + 1, groups,
               groups > 0 ? changes / groups : 0);
}

namespace {

// Callers in this process that append again as soon as they get an answer, on the thread that
// answers.
class Load {
 public:
  Load(const Settings& settings, cluster::Log& log, int callers, std::vector<pid_t> followers = {})
      : log_(log),
        proposes_(settings.propose),
        payload_(std::string(settings.size, 'x')),
        open_(callers),
        book_(settings.seconds, ::getpid(), std::move(followers)) {
    for (int i = 0; i < callers; ++i) append(Clock::now());
  }
  LoadResult wait() {
    for (int left = open_.load(); left != 0; left = open_.load()) open_.wait(left);
    return book_.result();
  }

 private:
  // Reads the clock once for each append, as the bare path does.
  void append(Clock::time_point asked) {
    auto on_result = [this, asked](const auto& result) {
      auto now = Clock::now();
      if (result) {
        book_.done(asked, now);
      } else {
        book_.failed();
      }
      if (!book_.is_over(now)) return append(now);
      if (open_.fetch_sub(1) == 1) open_.notify_all();
    };
    proposes_ ? log_.propose(payload_).then(on_result) : log_.append(payload_).then(on_result);
  }

  cluster::Log& log_;
  const bool proposes_;
  cluster::Bytes payload_;
  std::atomic<int> open_;
  LoadBook book_;  // Used only by continuations, one at a time.
};

// Callers that are threads, and wait for each result.
LoadResult run_threads(const Settings& settings, cluster::Log& log, int callers,
                       std::vector<pid_t> followers) {
  const cluster::Bytes payload(std::string(settings.size, 'x'));
  LoadBook book(settings.seconds, ::getpid(), std::move(followers));
  std::mutex mutex;
  std::vector<std::jthread> threads;
  threads.reserve(static_cast<std::size_t>(callers));
  for (int i = 0; i < callers; ++i) {
    threads.emplace_back([&] {
      for (auto asked = Clock::now(); !book.is_over(asked);) {
        const bool is_done = log.propose(payload).get().has_value();
        const std::lock_guard lock(mutex);
        const auto now = Clock::now();
        is_done ? book.done(asked, now) : book.failed();
        asked = now;
      }
    });
  }
  threads.clear();
  return book.result();
}

// A truncation reads an old entry, which the benchmark's own stores do not keep.
bool can_truncate(const Settings& settings) {
  return settings.store != "null" && settings.store != "file";
}

// A log with a state truncates itself. This does the same for a log of plain appends.
std::jthread start_truncating(const Settings& settings, cluster::Log& log) {
  if (settings.propose || !can_truncate(settings)) return {};
  const cluster::SnapshotPolicy policy;
  const std::size_t cost = settings.size + cluster::replog::value_overhead;
  const std::uint64_t kept = policy.keep_bytes / cost;
  const std::uint64_t step = policy.after_bytes / cost;
  return std::jthread([&log, kept, step](const std::stop_token& stop) {
    for (std::uint64_t due = step; !stop.stop_requested(); ::usleep(20'000)) {
      const std::uint64_t end = log.range().end.value();
      if (end >= due && log.truncate(cluster::Position(end - kept)).get()) due = end + step;
    }
  });
}

// The journal keeps all the spares that it needs only from the third truncation on.
void load_until_truncated(Settings settings, cluster::Log& log) {
  settings.seconds = 0.2;
  for (int truncations = 0; truncations < 3; ++truncations) {
    const cluster::Position first = log.range().first;
    while (log.range().first == first) Load(settings, log, 256).wait();
  }
}

}  // namespace

std::vector<LoadResult> run_log(const Settings& settings) {
  auto& state = shared<SharedState>();
  auto ports = free_ports(replicas);
  auto follower = [&](std::size_t number) {
    return [&, number](const std::function<void()>& wait_for_end) {
      Replica replica(settings, number, ports, state.views[number]);
      wait_for_end();
      if (settings.verbose) replica.tell_groups(number);
    };
  };
  Child second(follower(1));
  Child third(follower(2));
  Child leader([&](const std::function<void()>& wait_for_end) {
    Replica replica(settings, 0, ports, state.views[0]);
    replica.lead();
    const std::jthread truncating = start_truncating(settings, replica.log());
    if (settings.warm && can_truncate(settings)) load_until_truncated(settings, replica.log());
    state.is_ready = true;
    if (settings.remote) return wait_for_end();
    for (std::size_t i = 0; i < settings.callers.size(); ++i) {
      const int callers = settings.callers[i];
      const std::vector followers{second.id(), third.id()};
      state.results.loads[i] = settings.blocks
                                   ? run_threads(settings, replica.log(), callers, followers)
                                   : Load(settings, replica.log(), callers, followers).wait();
      if (settings.verbose) replica.tell_groups(0);
    }
  });
  double patience = 40 + settings.seconds * 2 * static_cast<double>(settings.callers.size());
  if (settings.remote) {
    Child callers([&](const std::function<void()>&) {
      while (!state.is_ready) ::usleep(1000);
      for (std::size_t i = 0; i < settings.callers.size(); ++i) {
        state.results.loads[i] =
            run_remote_load(settings, ports[0], settings.callers[i], leader.id());
      }
    });
    if (!callers.wait(patience)) std::fprintf(stderr, "log_bench: the callers did not end well\n");
    leader.finish();
  } else if (!leader.wait(patience)) {
    std::fprintf(stderr, "log_bench: the leader did not end well\n");
  }
  second.finish();
  third.finish();
  for (int number : {1, 2, 3}) {
    std::filesystem::remove_all(settings.directory + "/log" + std::to_string(number));
  }
  const auto& loads = state.results.loads;
  return {loads.begin(), loads.begin() + static_cast<long>(settings.callers.size())};
}

}  // namespace bench
