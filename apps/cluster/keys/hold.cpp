// `cluster lock` and `cluster elect`: run a command while this process holds a lock or leads.
#include <fmt/format.h>
#include <unistd.h>
#include <memory>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <mutex>
#include <optional>
#include <utility>

#include "child_process.hpp"
#include "cli.hpp"
#include "cluster/recipes.hpp"
#include "key_session.hpp"
#include "key_text.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// `lock` and `elect`: run a command while this process holds the lock or leads.
struct HoldOptions {
  KeyOptions keys;
  bool is_election = false;
  std::string name;
  std::vector<std::string> command;
  Duration ttl = std::chrono::seconds(10);
  Duration wait{};  // How long to wait for the lock. 0: no limit.
  bool shared = false;
  std::string value;  // The candidate's value. Empty: host and process.
};

using Clock = std::chrono::steady_clock;

// The lease counts as lost when it has not been renewed for three quarters of its time. The command
// is then told to end. It has the last quarter, less the possible drift of the clocks, to do so.
constexpr std::uint32_t doubt_permille = 250;
constexpr std::uint32_t drift_permille = 10;
// Signals within this time count as one: `timeout` signals the process and then its group.
constexpr Duration signal_repeat_time = std::chrono::milliseconds(500);
// The time that the command gets if its lease ended without a warning.
constexpr Duration kill_grace = std::chrono::seconds(2);
constexpr Duration release_timeout = std::chrono::seconds(5);

std::string own_value(const HoldOptions& options) {
  if (!options.value.empty()) return options.value;
  char host[256] = "";
  ::gethostname(host, sizeof host - 1);
  return fmt::format("{}:{}", host, ::getpid());
}

// The result of an operation. Signals are handled while it is in progress.
template <class T>
class Awaited {
 public:
  Awaited(Op<T> op, SignalWait& signals) {
    std::move(op).then([&signals, state = state_](Result<T> result) {
      {
        std::lock_guard lock(state->mutex);
        state->result.emplace(std::move(result));
      }
      signals.wake();
    });
  }
  std::optional<Result<T>> take() {
    std::lock_guard lock(state_->mutex);
    return std::exchange(state_->result, std::nullopt);
  }

 private:
  struct State {
    std::mutex mutex;
    std::optional<Result<T>> result;
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

// A lock or an election that this process holds.
struct Held {
  Revision token;
  std::function<Op<LeaseLoss>()> lost;
  std::function<Op<Revision>()> release;
};

Held held_of(Lock lock) {
  auto kept = std::make_shared<Lock>(std::move(lock));
  return {kept->token(), [kept] { return kept->lost(); }, [kept] { return kept->release(); }};
}
Held held_of(Election election) {
  auto kept = std::make_shared<Election>(std::move(election));
  return {kept->token(), [kept] { return kept->lost(); }, [kept] { return kept->resign(); }};
}

class Hold {
 public:
  Hold(const HoldOptions& options, KeySession& session, SignalWait& signals)
      : options_(options),
        session_(session),
        signals_(signals),
        what_((options.is_election ? "the leadership of " : "the lock ") + word_of(options.name)) {}

  int run() {
    auto held = wait_for_turn();
    if (signal_ != 0) return 128 + signal_;
    if (!held) return fail(held.error());
    const int code = run_command(*held);
    Awaited released(held->release(), signals_);
    const auto until = Clock::now() + release_timeout;
    while (!released.take() && Clock::now() < until) {
      signals_.wait(std::chrono::ceil<Duration>(until - Clock::now()));
    }
    return code;
  }

 private:
  Result<Held> wait_for_turn() {
    const auto begun = Clock::now();
    for (;;) {
      RecipeOptions recipe{.space = session_.call().space, .ttl = options_.ttl};
      if (options_.wait > Duration{}) {
        const auto left = options_.wait - std::chrono::floor<Duration>(Clock::now() - begun);
        recipe.patience = std::max<Duration>(left, std::chrono::milliseconds(1));
      }
      const auto kind = options_.shared ? Lock::Kind::shared : Lock::Kind::exclusive;
      auto held = options_.is_election
                      ? take(recipe,
                             [&] {
                               return Election::win(session_.keys(), options_.name,
                                                    Bytes(own_value(options_)), recipe);
                             })
                      : take(recipe, [&] {
                          return Lock::acquire(session_.keys(), options_.name, kind, recipe);
                        });
      if (held || signal_ != 0 || held.error().code != Errc::not_found) return held;
      complain(held.error().context + "; asking again");
    }
  }

  // Waits for `ask`. A signal cancels it.
  template <class Ask>
  Result<Held> take(RecipeOptions& recipe, Ask ask) {
    std::stop_source stop;
    recipe.cancel = stop.get_token();
    Awaited turn(ask(), signals_);
    for (;;) {
      if (auto held = turn.take()) {
        if (*held) return held_of(**std::move(held));
        const bool is_late = held->error().code == Errc::timed_out && options_.wait > Duration{};
        if (is_late) return Error{Errc::timed_out, "the time to wait for " + what_ + " is over"};
        return std::move(*held).error();
      }
      if (const int signal = signals_.wait(); signal != 0) {
        signal_ = signal;
        stop.request_stop();
      }
    }
  }

  int run_command(Held& held) {
    auto child = ChildProcess::start(options_.command,
                                     {{"CLUSTER_FENCE", std::to_string(held.token.value())}},
                                     [this] { signals_.wake(); });
    if (!child) {
      complain(child.error().context);
      return child.error().code == Errc::not_found ? 127 : 126;
    }
    Awaited lost(held.lost(), signals_);
    bool is_lost = false;
    auto kill_at = Clock::time_point::max();
    Clock::time_point repeats_until;
    while (!(*child)->has_ended()) {
      if (auto loss = lost.take()) {
        is_lost = true;
        const bool has_ended = !*loss || (*loss)->has_ended;
        complain(fmt::format(
            "{} is not kept: its lease {}; ending the command", what_,
            has_ended ? "has ended" : "could not be renewed for three quarters of its time"));
        (*child)->terminate();
        kill_at =
            Clock::now() +
            (has_ended ? kill_grace : options_.ttl * (doubt_permille - drift_permille) / 1000);
      }
      if (Clock::now() >= kill_at) {
        (*child)->kill();
        kill_at = Clock::time_point::max();
      }
      std::optional<Duration> patience;
      if (kill_at != Clock::time_point::max()) {
        patience = std::max(Duration{}, std::chrono::ceil<Duration>(kill_at - Clock::now()));
      }
      const int signal = signals_.wait(patience);
      if (signal == 0) continue;
      if (signal_ == 0) {
        (*child)->terminate();
        signal_ = signal;
        repeats_until = Clock::now() + signal_repeat_time;
      } else if (Clock::now() >= repeats_until) {
        (*child)->kill();
      }
    }
    if (is_lost) return 1;
    // The command always gets SIGTERM, but the exit code shows the signal that this process got.
    const int code = (*child)->exit_code();
    return signal_ != 0 && code == 128 + SIGTERM ? 128 + signal_ : code;
  }

  const HoldOptions& options_;
  KeySession& session_;
  SignalWait& signals_;
  const std::string what_;
  int signal_ = 0;
};

int cmd_hold(const HoldOptions& options) {
  SignalWait signals;
  auto session = KeySession::open(options.keys, doubt_permille);
  if (!session) return fail(session.error());
  return Hold(options, **session, signals).run();
}

// Adds the options that `lock` and `elect` share.
void add_hold(CliCommand command, HoldOptions& options) {
  command.option("command", options.command, "The program, and all words after it").required();
  command.duration("--ttl", options.ttl,
                   "How long others wait after this process has died or lost its connection",
                   {.least = KeyLimits{}.lease_ttl_min, .most = KeyLimits{}.lease_ttl_max});
  command.wait(options.wait, "Give up after waiting this long; 0s: never");
  add_keys(command, options.keys, false);
}

}  // namespace

void add_lock(CliCommand program) {
  const auto options = std::make_shared<HoldOptions>();
  const CliCommand command = program.add("lock", "Run a command while holding a lock",
                                         [options] { return cmd_hold(*options); });
  command.option("name", options->name, "The lock's name").required();
  command.flag("--shared", options->shared, "Hold it together with others that use --shared");
  add_hold(command, *options);
  command.footer(
      "Examples:\n"
      "  cluster lock nightly -- ./report.sh\n"
      "  cluster lock --ttl 30s --wait 5m disk-7 -- sh -c 'move-data --fence $CLUSTER_FENCE'\n"
      "  cluster kv range lock/nightly/          # who holds it, and who waits\n\n"
      "Waiting processes get the lock in the order in which they asked. The exit code is the\n"
      "command's. Its environment has CLUSTER_FENCE, a fencing token that grows with each holder:\n"
      "storage that remembers the highest one can reject writes of earlier holders.\n\n"
      "The lock is free once the command and everything that it left in the background have "
      "ended;\n"
      "only what moved to a session of its own (setsid) may stay. Any signal that ends this "
      "program\n"
      "sends SIGTERM to the command, a second one SIGKILL. If the lock cannot be kept, the "
      "command\n"
      "gets SIGTERM, then SIGKILL before anybody else can have the lock, and the exit code is 1.\n"
      "cluster::Lock in the library uses the same names.");
}

void add_elect(CliCommand program) {
  const auto options = std::make_shared<HoldOptions>();
  options->is_election = true;
  const CliCommand command =
      program.add("elect", "Leader election: run a command in one of several copies",
                  [options] { return cmd_hold(*options); });
  command.option("name", options->name, "The election's name").required();
  command.option("--value", options->value,
                 "What others see of this candidate; default: its host and process id");
  add_hold(command, *options);
  command.footer(
      "Examples:\n"
      "  cluster elect scheduler -- ./scheduler      # on each of three machines\n"
      "  cluster kv range election/scheduler/        # who leads: the lowest \"created\" of "
      "--json\n\n"
      "When the leader ends or dies, the copy that has waited longest leads. Signals, exit codes "
      "and\n"
      "CLUSTER_FENCE work as for `cluster lock`. cluster::Election in the library uses the same "
      "names.");
}

}  // namespace cluster::app
