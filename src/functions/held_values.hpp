// The large values that this copy holds for their owners. It fetches one from the holder that its
// owner names, serves it to others, and drops it when the owner says so or is lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/calls.hpp"
#include "functions/engine.hpp"
#include "functions/messages.hpp"

namespace cluster::functions {

inline constexpr const char* value_handler = "cluster.values";
inline constexpr const char* place_handler = "cluster.places";

class HeldValues {
 public:
  explicit HeldValues(Parts& parts) : parts_(parts) {}

  void add(LinkId owner, CallNumber, std::shared_ptr<StoredValue>);
  std::shared_ptr<StoredValue> find(const ValueRef&) const;
  void load(const ValueRef&, Promise<Payload>);
  void serve(IncomingCall, Promise<Bytes> end);
  Bytes place_of(const IncomingCall&) const;
  void fetch();  // Begins the transfers for which there is room.
  bool holds_for_others() const;

  void on(LinkId, const Located&);
  void on(LinkId, const Free&);
  void on_lost(LinkId);
  void on_tick();

 private:
  using Key = std::pair<std::uint64_t, CallNumber>;  // The owner's copy comes first.
  struct Held {
    std::shared_ptr<StoredValue> value;
    LinkId owner;
  };
  struct Transfer {
    std::optional<OutgoingCall> call{};  // None while it asks for the value's place.
    std::shared_ptr<StoredValue> value{};
    int silent_ticks = 0;
    bool has_begun = false;
  };
  struct Wanted {
    ValueRef ref{};
    std::vector<Promise<Payload>> waiters{};
    LinkId owner{};  // 0: it is asked after the next tick.
    int ownerless_ticks = 0;
    std::string holder{};  // Empty while the owner has not answered.
    std::string failed{};
    std::shared_ptr<Transfer> transfer{};
  };

  void ask(Wanted&, bool is_missing = false);
  void stop_transfer(Wanted&);
  void on_place(const Key&, const Result<Bytes>&);
  void stream(const Key&);
  void hold(const Key&, std::shared_ptr<StoredValue>);
  void read(const Key&, const std::shared_ptr<Transfer>&);
  void on_part(const Key&, const std::weak_ptr<Transfer>&, Result<std::optional<Bytes>>);
  void on_stored(const Key&, const std::weak_ptr<Transfer>&, const Result<void>&);
  void end(const Key&, const Result<Payload>&);

  Parts& parts_;
  std::map<Key, Held> held_;
  std::map<Key, Wanted> wanted_;
  std::deque<Key> located_;  // They wait for room. It may name some that no longer do.
  std::size_t transfers_ = 0;
  std::shared_ptr<runtime::WorkQueue> disk_;
};

}  // namespace cluster::functions
