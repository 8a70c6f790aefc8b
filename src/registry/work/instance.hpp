// The object behind a `Piece`: one assignment of a piece to this copy. The program holds it and
// responds through it; the responses are passed to the keeper.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cluster/work.hpp"

namespace cluster {

class PieceInstance : public std::enable_shared_from_this<PieceInstance> {
 public:
  enum class Word : std::uint8_t { ready, healthy, stopped, failed, idle };
  // Called from any thread.
  using Tell = std::function<void(const PieceInstance&, Word, std::string why)>;

  // The lease under which this copy got the piece.
  struct Lease {
    LeaseId id;
    // No other copy starts the piece before the returned time. Called from any thread.
    std::function<Time()> sure_until;
  };

  PieceInstance(std::string its_kind, std::uint32_t its_number, Revision its_token,
                std::string its_former, Lease its_lease, std::shared_ptr<Executor> delivery,
                Tell tell)
      : kind(std::move(its_kind)),
        number(its_number),
        token(its_token),
        former(std::move(its_former)),
        lease(std::move(its_lease)),
        delivery_(std::move(delivery)),
        tell_(std::move(tell)) {}

  void say(Word word, std::string why = {}) {
    if (word == Word::ready) is_ready_ = true;
    if (word == Word::stopped || word == Word::failed) is_draining_ = true;
    tell_(*this, word, std::move(why));
  }
  bool is_held() const { return is_held_.load(std::memory_order_acquire); }

  // True if no other copy can have the piece at this time.
  bool is_certain(Time now) const { return is_held() && now < lease.sure_until(); }

  // Calls of other copies. A piece that drains takes no new ones, and says `idle` after the last.
  bool takes_calls(Time now) const { return is_ready_ && !is_draining_ && is_certain(now); }
  void begin_call() { calls_ += 1; }
  void end_call() {
    if (--calls_ == 0 && is_draining_) say(Word::idle);
  }
  void drain() { is_draining_ = true; }
  bool has_calls() const { return calls_ > 0; }
  std::stop_token stop_token() const { return stop_source_.get_token(); }  // `stop` triggers it.

  // Tells the program to stop. `closed` means that no reason will follow, because the `Work` was
  // destroyed.
  void stop(Result<StopReason> reason) {
    is_held_.store(false, std::memory_order_release);
    stop_source_.request_stop();
    std::vector<Promise<StopReason>> asked;
    {
      std::lock_guard lock(mutex_);
      reason_ = reason;
      asked = std::exchange(asked_, {});
    }
    for (Promise<StopReason>& one : asked) one.complete(reason);
  }
  Op<StopReason> stopping() {
    std::lock_guard lock(mutex_);
    if (reason_) return Op<StopReason>::ready(*reason_);
    return asked_.emplace_back(delivery_).op();
  }

  const std::string kind;
  const std::uint32_t number;
  const Revision token;
  const std::string former;
  const Lease lease;

 private:
  const std::shared_ptr<Executor> delivery_;
  const Tell tell_;
  std::atomic<bool> is_held_{true};
  std::atomic<bool> is_ready_ = false;
  std::atomic<bool> is_draining_ = false;
  std::atomic<std::size_t> calls_ = 0;
  std::stop_source stop_source_;
  std::mutex mutex_;
  std::optional<Result<StopReason>> reason_;  // Guarded by `mutex_`, like `asked_`.
  std::vector<Promise<StopReason>> asked_;
};

namespace work {
class CallPort;
using Instance = PieceInstance;
}  // namespace work

struct WorkAccess {
  // With a port, the copy makes and takes calls.
  static Result<Work> open(Registry&, WorkOptions, std::shared_ptr<work::CallPort>);
  static const std::shared_ptr<WorkKeeper>& keeper(const Work& work) { return work.keeper_; }
  static Piece piece(std::shared_ptr<PieceInstance> instance) { return Piece(std::move(instance)); }
  static const PieceInstance& instance(const Piece& piece) { return *piece.instance_; }
};

}  // namespace cluster
