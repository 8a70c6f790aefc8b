// Sends this copy's calls to the copies that run them.
//
// A call goes to an idle copy if there is one, preferably one that has its arguments. Otherwise
// each copy gets a window of calls that lasts a few milliseconds. When a copy becomes idle while
// others have a backlog, unstarted calls are taken back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

#include "functions/future_state.hpp"
#include "functions/mean_times.hpp"
#include "functions/messages.hpp"

namespace cluster::functions {

Error out_of_attempts(const std::string& name, const Error& last);

class Dispatcher {
 public:
  struct Order {
    CallNumber number = 0;
    Rank rank{};
    RecipeRef recipe{};
    Completer future{};  // None: `OwnedValues` has lost the result.
    // For a keyed call: its owner counts the attempts, and this names the call to itself.
    std::uint64_t subject = 0;
    bool is_patient = false;                  // It waits without limit for a copy that can run it.
    std::optional<std::uint32_t> checksum{};  // See `Run`.
  };

  explicit Dispatcher(Parts& parts) : parts_(parts) {}
  ~Dispatcher();

  void begin(Order);
  void cancel(CallNumber);
  // Cancels it unless it has started, and then drops the promise.
  void withdraw(CallNumber, std::promise<void>);
  void end_patience(CallNumber);
  void dispatch();

  void on(LinkId, const Offer&);
  void on(LinkId, const Load&);
  void on(LinkId, const Returned&);
  void on(LinkId, const Started&);
  void on(LinkId, const Done&);
  void on(LinkId, const Progress&);
  void on_lost(LinkId, const Error& why);
  void on_tick();

 private:
  // Calls of one kind can run on the same copies.
  struct Kind {
    Rank rank;
    std::uint64_t function = 0;
    std::uint32_t version = 0;
    std::uint32_t slots = 0;
    std::string needs;
    friend auto operator<=>(const Kind&, const Kind&) = default;
  };
  struct Group {
    Resources needs;
    std::deque<CallNumber> queue;  // It may name calls that have ended.
    std::map<LinkId, std::size_t> sent;
    std::size_t calls = 0;
    int unserved_ticks = 0;
  };
  using Groups = std::map<Kind, Group>;
  struct ByKind {
    bool operator()(Groups::iterator a, Groups::iterator b) const { return a->first < b->first; }
  };
  struct OwnCall {
    Order order;
    Groups::iterator group;
    LinkId link{};
    std::uint32_t losses = 0;
    bool was_reclaimed = false;  // Since it was sent.
    std::optional<std::promise<void>> withdrawal{};
  };
  struct Helper {
    const Offer* offer = nullptr;
    Resources resources{};
    Load load{};
    bool is_asked = false;  // A `Reclaim` is not answered yet.
    int shunned_ticks = 0;  // It has interrupted a call, perhaps because its disk is full.
    std::set<CallNumber> sent{};
  };

  static bool can_run(const Helper&, Groups::iterator);
  static bool is_willing(const Helper&);
  bool is_served(Groups::iterator, bool by_willing) const;
  bool has_room(LinkId, const Helper&, const OwnCall&) const;
  LinkId choose(const OwnCall&) const;
  void send(OwnCall&, LinkId);
  void steal();
  void count_slots();
  OwnCall* sent_call(LinkId, CallNumber);
  void take_back(OwnCall&);
  void queue_first(OwnCall&);
  void retry(OwnCall&, const Error& why);
  void end(OwnCall&, const Result<Bytes>&);
  void forget(OwnCall&);

  Parts& parts_;
  std::unordered_map<CallNumber, OwnCall> calls_;
  Groups groups_;
  std::set<Groups::iterator, ByKind> queued_;
  std::map<LinkId, Helper> helpers_;
  MeanTimes mean_times_;
};

}  // namespace cluster::functions
