// Measures masters with a very large number of open tasks: the time for a restart, for a new
// member, and for a failover. Each master is a process on this machine, with real syncs.
//
//   master_bench [--tasks N] [--kills N] [--callers N] [--nice N] [--dir DIR]
//
// It prepares a directory with the state, starts one master on it, and lets a second and a third
// one join. Then it kills the leader repeatedly. It prints one JSON line for each figure:
//
//   master_restart    from the start of the process to the first command that it commits
//   master_joined     from the start of a new member's process until it has applied everything that
//                     the leader had then; also the leader's commit rate before, during and after
//                     this time, and the longest time without a commit
//   master_failover   from SIGKILL of the leader to the first command that another master commits
//   master_back       from the restart of the killed master until it has caught up
//
// All masters share this machine's processors. With --nice, a new member gets only the time that
// the others leave until it has joined, as if it had its own machine. The commit rate then shows
// what the new member costs the leader. Restoring the priority requires the right to raise
// priorities.
//
// The same figures with a thousand tasks, from the same run, show the costs without a large state.
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "api/admin/client.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "bench/run_directory.hpp"
#include "bench/state/masters.hpp"
#include "bench/state/open_tasks.hpp"

using namespace cluster;
using namespace bench;
using namespace std::chrono_literals;

namespace {

struct Settings {
  std::uint32_t tasks = 1'000'000;
  int kills = 9;
  int callers = 64;
  int nice = 0;
  std::string directory = "/tmp";
};

double since(Clock::time_point then) {
  return std::chrono::duration<double>(Clock::now() - then).count();
}

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "master_bench: %s\n", why.c_str());
  std::exit(1);
}

// Changes the priority of all threads of the process and of those that they start.
void set_nice(pid_t process, int nice) {
  const std::string threads = "/proc/" + std::to_string(process) + "/task";
  std::error_code gone;
  for (const auto& thread : std::filesystem::directory_iterator(threads, gone)) {
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(std::stoi(thread.path().filename())), nice);
  }
}

// The figures for one size of the state.
struct Figures {
  double restart = 0;
  std::vector<double> joined;
  std::vector<double> commits_before;
  std::vector<double> commits_meanwhile;
  std::vector<double> commits_after;
  std::vector<double> pauses;  // The longest time between two commits while a member joined.
  std::vector<double> failovers;
  std::vector<double> back;
};

class Cluster {
 public:
  Cluster(const Settings& settings, std::uint32_t tasks)
      : settings_(settings),
        tasks_(tasks),
        base_(settings.directory + "/" + std::to_string(tasks)),
        runtime_(Runtime::threads({.security = Insecure{}})),
        client_(runtime_.host(), {}) {
    for (std::uint16_t port : free_ports(3)) endpoints_.push_back({"127.0.0.1", port});
    masters_.resize(3);
    std::filesystem::create_directories(base_);
  }

  Figures run() {
    if (!prepare_master(directory(0), endpoints_[0], tasks_)) give_up("cannot prepare a directory");
    const auto begun = Clock::now();
    start(0);
    figures_.restart = first_commit({0}, begun);
    for (std::size_t i : {1u, 2u}) join(i);
    for (int i = 0; i < settings_.kills; ++i) kill_leader(i);
    return std::move(figures_);
  }

 private:
  std::string directory(std::size_t i) const { return base_ + "/" + std::to_string(i + 1); }

  void start(std::size_t i, const std::string& token = "-") {
    masters_[i] = std::make_unique<Process>(master_words(directory(i), endpoints_[i], token));
  }

  template <class Answer>
  Result<Answer> ask(std::size_t i, wire::AdminBody question, Duration timeout = 60s) {
    return admin::expect<Answer>(client_.ask_at(endpoints_[i], std::move(question), timeout).get());
  }

  // Repeats the request until the answer is as wanted.
  template <class Answer, class Is>
  Answer wait_for(std::size_t i, const wire::AdminBody& question, const char* what, Is is) {
    for (const auto end = Clock::now() + 120s; Clock::now() < end; ::usleep(2000)) {
      auto answer = ask<Answer>(i, question);
      if (answer && is(*answer)) return *std::move(answer);
    }
    give_up(std::string("waited too long: ") + what);
  }

  wire::SubmitJobRequest next_job() {
    StageSpec stage{.name = "s", .instances = 1};
    stage.command.argv = {"true"};
    stage.resources = *Resources::parse("cpus:0.1;mem:32");
    return {.job = {.id = JobId("probe-" + std::to_string(++jobs_)), .stages = {stage}}};
  }

  // Returns when one of these masters has committed a job, in seconds since `begun`.
  double first_commit(const std::vector<std::size_t>& masters, Clock::time_point begun) {
    struct Shared {
      std::atomic<std::int64_t> done_ns{0};
      std::array<std::atomic<bool>, 3> is_asked{};
    };
    auto shared = std::make_shared<Shared>();
    for (; shared->done_ns == 0; ::usleep(500)) {
      if (since(begun) > 120) give_up("nobody committed anything");
      for (std::size_t i : masters) {
        if (shared->is_asked[i].exchange(true)) continue;
        client_.ask_at(endpoints_[i], next_job(), 60s)
            .then([shared, i, begun](const Result<wire::AdminBody>& answer) {
              if (answer && answer->is<wire::Done>()) {
                std::int64_t none = 0;
                shared->done_ns.compare_exchange_strong(none, (Clock::now() - begun).count());
              }
              shared->is_asked[i] = false;
            });
      }
    }
    return static_cast<double>(shared->done_ns) / 1e9;
  }

  std::size_t leader() {
    for (const auto end = Clock::now() + 60s; Clock::now() < end; ::usleep(2000)) {
      for (std::size_t i = 0; i < 3; ++i) {
        if (!masters_[i]) continue;
        auto status = ask<wire::MasterStatus>(i, wire::GetStatus{});
        if (status && status->leader == status->self) return i;
      }
    }
    give_up("nobody leads");
  }

  // Returns a change for the leader to commit: the kill of each task once, and then maintenance.
  wire::AdminBody next_change() {
    const std::uint32_t i = changes_++;
    if (i < tasks_) return wire::KillTaskRequest{task_of(i).framework, task_of(i).task};
    const WallTime begins{std::chrono::hours(24 * 365 * 100) + std::chrono::seconds(i)};
    return wire::ChangeAgentRequest{agent_of(i % state_agents),
                                    MaintenanceWindow{begins, begins + std::chrono::hours(1)}};
  }

  std::vector<Endpoint> running() const {
    std::vector<Endpoint> running;
    for (std::size_t i = 0; i < masters_.size(); ++i) {
      if (masters_[i]) running.push_back(endpoints_[i]);
    }
    return running;
  }

  // Callers that send changes to the leader. Each sends the next one when it has the answer, until
  // it is told to stop.
  class Load {
   public:
    struct Measured {
      double rate = 0;   // Commits per second.
      double pause = 0;  // The longest time without a commit.
    };

    explicit Load(Cluster& cluster)
        : cluster_(cluster), client_(cluster.runtime_.host(), cluster.running()) {
      for (int i = 0; i < cluster.settings_.callers; ++i) call();
    }
    ~Load() {
      is_over_ = true;
      while (open_ > 0) ::usleep(1000);
    }
    // Measures for the given time or until `is_enough`.
    Measured measure(
        double at_most, const std::function<bool()>& is_enough = [] { return false; }) {
      const std::uint64_t before = count_;
      const auto begun = Clock::now();
      Measured measured;
      std::uint64_t seen = before;
      auto seen_at = begun;
      while (since(begun) < at_most && !is_enough()) {
        ::usleep(5000);
        measured.pause = std::max(measured.pause, since(seen_at));
        if (const std::uint64_t now = count_; now != seen) {
          seen = now;
          seen_at = Clock::now();
        }
      }
      measured.rate = static_cast<double>(count_ - before) / since(begun);
      return measured;
    }

   private:
    void call() {
      ++open_;
      client_.ask(cluster_.next_change(), 60s).then([this](const Result<wire::AdminBody>& answer) {
        if (answer && answer->is<wire::Done>()) ++count_;
        if (!is_over_) call();
        --open_;
      });
    }
    Cluster& cluster_;
    admin::Client client_;
    std::atomic<bool> is_over_{false};
    std::atomic<int> open_{0};
    std::atomic<std::uint64_t> count_{0};
  };

  void join(std::size_t i) {
    const std::size_t leads = leader();
    auto added =
        ask<wire::JoinTokenAnswer>(leads, wire::AddMemberRequest{{.endpoint = endpoints_[i]}});
    if (!added) give_up(added.error().message());
    {
      Load load(*this);
      load.measure(0.5);
      figures_.commits_before.push_back(load.measure(3).rate);
      auto now = ask<wire::MasterStatus>(leads, wire::GetStatus{});
      if (!now) give_up(now.error().message());
      const auto begun = Clock::now();
      start(i, to_string(added->token));
      if (settings_.nice != 0) set_nice(masters_[i]->id(), settings_.nice);
      std::atomic<double> joined{0};
      std::thread watcher([&] {
        wait_for<wire::MasterStatus>(i, wire::GetStatus{}, "a newcomer has the state",
                                     [&](const auto& its) { return its.applied >= now->applied; });
        joined = since(begun);
      });
      const Load::Measured meanwhile = load.measure(120, [&] { return joined > 0; });
      figures_.commits_meanwhile.push_back(meanwhile.rate);
      figures_.pauses.push_back(meanwhile.pause);
      watcher.join();
      figures_.joined.push_back(joined);
      if (settings_.nice != 0) set_nice(masters_[i]->id(), 0);
      figures_.commits_after.push_back(load.measure(3).rate);
    }
    const wire::AdminBody promote =
        wire::ChangeMembersRequest{{SetMemberRole{.id = added->token.id}}};
    wait_for<wire::MembersAnswer>(leads, promote, "it may vote", [](const auto&) { return true; });
  }

  void kill_leader(int trial) {
    const std::size_t leads = leader();
    ::usleep(static_cast<useconds_t>(700'000 + (trial * 37'123) % 200'000));
    std::vector<std::size_t> others;
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != leads) others.push_back(i);
    }
    const auto killed = Clock::now();
    ::kill(masters_[leads]->id(), SIGKILL);
    figures_.failovers.push_back(first_commit(others, killed));
    masters_[leads].reset();
    auto now = ask<wire::MasterStatus>(leader(), wire::GetStatus{});
    if (!now) give_up(now.error().message());
    const auto begun = Clock::now();
    start(leads);
    wait_for<wire::MasterStatus>(leads, wire::GetStatus{}, "the killed one is back",
                                 [&](const auto& its) { return its.applied >= now->applied; });
    figures_.back.push_back(since(begun));
  }

  const Settings& settings_;
  const std::uint32_t tasks_;
  const std::string base_;
  Runtime runtime_;
  admin::Client client_;
  std::vector<Endpoint> endpoints_;
  std::vector<std::unique_ptr<Process>> masters_;
  Figures figures_;
  std::uint32_t jobs_ = 0;
  std::atomic<std::uint32_t> changes_{0};
};

void tell(const char* name, const Settings& settings, const std::vector<double>& seconds_taken,
          const std::vector<double>& without, const std::string& more = {}) {
  std::printf(
      "{\"bench\":\"%s\",\"tasks\":%u,\"times\":%zu,\"median_s\":%.3f,\"max_s\":%.3f%s,"
      "\"limit\":{\"median_s\":%.3f,\"max_s\":%.3f}}\n",
      name, settings.tasks, seconds_taken.size(), median(seconds_taken),
      *std::max_element(seconds_taken.begin(), seconds_taken.end()), more.c_str(), median(without),
      *std::max_element(without.begin(), without.end()));
  std::fflush(stdout);
}

Settings settings_of(int argc, char** argv) {
  Settings settings;
  const std::map<std::string, std::function<void(const char*)>> flags = {
      {"--tasks", [&](auto v) { settings.tasks = static_cast<std::uint32_t>(std::atoi(v)); }},
      {"--kills", [&](auto v) { settings.kills = std::atoi(v); }},
      {"--callers", [&](auto v) { settings.callers = std::atoi(v); }},
      {"--nice", [&](auto v) { settings.nice = std::atoi(v); }},
      {"--dir", [&](auto v) { settings.directory = v; }}};
  for (int i = 1; i < argc; i += 2) {
    auto flag = flags.find(argv[i]);
    if (flag == flags.end() || i + 1 == argc) give_up(std::string("what is ") + argv[i] + "?");
    flag->second(argv[i + 1]);
  }
  if (settings.kills < 1 || settings.tasks < 1) give_up("--tasks and --kills: at least 1");
  return settings;
}

}  // namespace

int main(int argc, char** argv) {
  if (auto done = run_role(argc, argv)) return *done;
  Settings settings = settings_of(argc, argv);
  settings.directory = make_run_directory(settings.directory, "master_bench");
  clean_up_on_signals(settings.directory);
  const Figures small = Cluster(settings, 1000).run();
  const Figures large = Cluster(settings, settings.tasks).run();
  std::filesystem::remove_all(settings.directory);
  tell("master_restart", settings, {large.restart}, {small.restart});
  char rates[300];
  std::snprintf(rates, sizeof rates,
                ",\"commits_per_s_before\":[%.0f,%.0f],\"commits_per_s_meanwhile\":[%.0f,%.0f],"
                "\"commits_per_s_after\":[%.0f,%.0f],\"longest_pause_s\":[%.3f,%.3f]",
                large.commits_before[0], large.commits_before[1], large.commits_meanwhile[0],
                large.commits_meanwhile[1], large.commits_after[0], large.commits_after[1],
                large.pauses[0], large.pauses[1]);
  tell("master_joined", settings, large.joined, small.joined, rates);
  tell("master_failover", settings, large.failovers, small.failovers);
  tell("master_back", settings, large.back, small.back);
  return 0;
}
