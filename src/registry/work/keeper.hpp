// The implementation of `Work`: this copy's membership, the rows that it follows, its pieces and,
// while it coordinates, the decisions.
//
// All work happens in `look`, which runs where the runtime delivers, one call at a time. Every
// event is put into the inbox and schedules a `look`, so many events share one call. `look`
// compares the wanted state with the rows and writes the differences; a lost write is therefore
// repeated by a later call. The mutex guards the data that other threads read; no callback runs
// while it is held.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/work.hpp"
#include "registry/recipes/deadline.hpp"
#include "registry/recipes/follower.hpp"
#include "registry/work/coordinator.hpp"
#include "registry/work/holder.hpp"
#include "registry/work/instance.hpp"
#include "registry/work/view.hpp"
#include "runtime/host.hpp"

namespace cluster::work {

struct Claim;
class Exchange;

// A part of the library that builds on a `Work`. It is called where the runtime delivers.
struct Extension {
  std::function<void()> on_rows;                // The members or the owners may have changed.
  std::function<void(const Error&)> on_closed;  // The registry is out of reach for good.
  std::function<Op<void>(Duration)> leave;      // Hands its work over, before the pieces move.
};

class Keeper : public std::enable_shared_from_this<Keeper> {
 public:
  Keeper(Registry&, WorkOptions, std::shared_ptr<CallPort>);

  bool is_forked() const { return host_.is_forked(); }
  bool is_over() const { return is_over_; }

  // May be called from any thread.
  void begin();
  void end();
  Result<void> provide(const std::string& kind, WorkSpec, WorkHandlers);
  Op<Revision> declare(const std::string& kind, const WorkSpec&, const CallOptions&);
  Op<void> leave(const CallOptions&);
  void watch(const std::string& kind, std::function<void(const std::vector<PieceOwner>&)>);
  Exchange& exchange() const { return *exchange_; }
  void extend(Extension);
  const std::shared_ptr<Registry>& registry() const { return registry_; }
  const WorkOptions& options() const { return options_; }
  // Calls `read(const View&, LeaseId self)`.
  template <class Read>
  auto look_up(Read read) const {
    std::lock_guard lock(mutex_);
    return read(view_, self_);
  }

 private:
  struct Offer {
    WorkHandlers handlers;
    std::optional<WorkSpec> declared;  // Set until the declaration is written.
    bool is_declaring = false;         // The declaration is being written.
    bool is_superseded = false;        // The program has called `declare` since.
    Holder holder;
    std::map<std::uint32_t, std::shared_ptr<Instance>> instances;
    bool is_stale = true;  // The holder has not processed the current view.
  };
  struct Watcher {
    struct Seen {
      LeaseId owner;
      Revision token;
      PieceOwner::State state;
      friend bool operator==(const Seen&, const Seen&) = default;
    };
    std::string kind;
    std::function<void(const std::vector<PieceOwner>&)> observer;
    std::optional<std::vector<Seen>> seen;
  };
  // Allows one write at a time of each kind. The next one may start when the view includes the
  // previous one.
  struct Writer {
    bool is_busy = false;
    Revision known_at;
    bool is_free(const View& view) const { return !is_busy && view.upto() >= known_at; }
  };
  struct Departure {
    Promise<void> promise;
    std::unique_ptr<registry::Deadline> patience;
  };
  // A piece that must stop, and whose handlers are still answering calls.
  struct Drain {
    std::shared_ptr<Instance> instance;
    StopReason reason{};
    Time until;
  };
  // A lease that this copy could no longer rely on. It may still exist; it can be ended once no
  // piece runs here under it.
  struct Lost {
    Registry::Session session;
    Time until;  // It has ended by then, unless it is renewed.
  };

  void soon(Callback);
  void look();
  void on_news(Result<registry::Follower::News>);
  void note(const registry::Follower::News&);
  void close(const Error& why);

  // Membership.
  void join();
  void open_session();
  void on_session(Result<Registry::Session>);
  void lose(LeaseId);
  void end_lost_leases(Time now);
  void begin_to_leave(std::uint64_t number, Promise<void>, const CallOptions&);
  void give_up_leaving(std::uint64_t number, Errc why);
  void look_at_departure();
  bool is_named() const;

  // Pieces.
  void follow_tables(Time now);
  void act(const std::string& kind, Offer&, const Holder::Actions&);
  void stop_all(StopReason);
  bool has_pieces() const;
  void on_word(const std::string& kind, std::uint32_t piece, Revision token, Instance::Word,
               std::string why);

  // Calls, in keeper_calls.cpp.
  void begin_calls();
  Result<std::shared_ptr<Instance>> admit(const Claim&) const;
  void stop_after_calls(const std::shared_ptr<Instance>&, StopReason);
  void end_drains(Time now);
  void tell_stop(const std::shared_ptr<Instance>&, StopReason);

  // Rows.
  void write_own_rows();
  void coordinate(Time now);
  Member own_row() const;
  Contact own_contact() const;
  void write(Writer Keeper::*writer, Transaction);
  void on_written(Writer Keeper::*writer, const Result<TransactionResult>&);
  void tell(Watcher&);

  void retry_soon();
  void arm();

  const std::shared_ptr<Registry> registry_;
  runtime::Host& host_;
  const Logger logger_;
  const WorkOptions options_;
  const std::shared_ptr<Exchange> exchange_;
  std::shared_ptr<registry::Follower> follower_;

  mutable std::mutex mutex_;
  View view_;                 // `view_` and `self_` are guarded, because other threads read them.
  LeaseId self_;              // 0 while this copy is not a member.
  std::string view_problem_;  // Says why the rows cannot be read; only `look` changes it.
  std::deque<Callback> inbox_;
  bool is_look_due_ = false;
  std::set<std::string> provided_;
  std::atomic<bool> is_over_{false};

  // The members below are used only by `look`.
  bool has_ended_ = false;  // The work of `end` is complete.
  std::map<std::string, Offer> offers_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::optional<Extension> extension_;
  bool has_view_ = false;
  bool has_news_ = false;     // Observers must be informed.
  bool has_changed_ = false;  // Something has changed that affects decisions.
  bool is_joining_ = false;
  std::optional<Registry::Session> session_;
  std::vector<Lost> lost_;
  std::vector<Drain> drains_;
  bool is_leaving_ = false;
  bool has_given_up_ = false;    // Leaving took too long.
  std::optional<Error> closed_;  // Set when the registry was closed or this copy has left.
  std::map<std::uint64_t, Departure> departures_;
  std::atomic<std::uint64_t> departures_begun_{0};
  Coordinator coordinator_;
  Writer own_writer_;
  Writer table_writer_;
  Time retry_at_ = time_never;
  Time follow_at_ = time_never;
  Time armed_ = time_never;
  std::shared_ptr<std::unique_ptr<runtime::Alarm>> alarm_ =
      std::make_shared<std::unique_ptr<runtime::Alarm>>();
};

}  // namespace cluster::work

namespace cluster {

// Gives the public header a name that is not in an internal namespace.
class WorkKeeper final : public work::Keeper {
 public:
  using Keeper::Keeper;
};

}  // namespace cluster
