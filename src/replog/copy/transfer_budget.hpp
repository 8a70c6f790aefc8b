// Limits the number and the rate of a host's transfers in one direction. Node thread only.
//
// Places are given in the order of asking. A transfer that has moved nothing for a while does not
// count, so neither a hung one nor hosts that wait for each other can block the rest.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include "runtime/host.hpp"

namespace cluster::replog {

// Spreads bytes over time.
class BytePacer {
 public:
  explicit BytePacer(std::size_t bytes_per_second) : rate_(bytes_per_second) {}  // 0: no limit.

  void charge(Time now, std::size_t bytes);
  Time paid_at() const { return paid_at_; }  // More bytes may follow from then on.
  std::size_t rate() const { return rate_; }

 private:
  std::size_t rate_;
  Time paid_at_ = Time::min();
};

class TransferBudget {
 public:
  // One transfer, from its wait for a place to its end.
  class Ticket {
   public:
    // Calls `on_due` when it is worth repeating a refused `may_move`.
    Ticket(TransferBudget&, std::function<void()> on_due);
    ~Ticket();
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    bool has_place() const { return has_place_; }
    bool may_move();
    void charge(std::size_t bytes);
    void note_work();  // The transfer advances without moving bytes.

   private:
    friend class TransferBudget;
    TransferBudget& budget_;
    std::unique_ptr<runtime::Alarm> alarm_;
    bool has_place_ = false;
    Time due_at_{};
  };

  // 0: no limit.
  TransferBudget(runtime::Host& host, std::size_t transfers_max, std::size_t bytes_per_second)
      : host_(host), transfers_max_(transfers_max), pacer_(bytes_per_second) {}

  std::size_t rate() const { return pacer_.rate(); }

 private:
  void give_places();

  runtime::Host& host_;
  const std::size_t transfers_max_;
  BytePacer pacer_;
  std::list<Ticket*> tickets_;  // Oldest first, so those with a place precede the others.
  std::unique_ptr<runtime::Alarm> alarm_;
};

// A copy has at most this many chunks in flight, and pauses while so many bytes wait for its link.
inline constexpr std::size_t copy_window_chunks = 16;
inline constexpr std::size_t copy_link_bytes_max = 2u << 20;

struct TransferBudgets {
  explicit TransferBudgets(runtime::Host& host, std::size_t transfers_max = 0,
                           std::size_t bytes_per_second = 0)
      : sending(host, transfers_max, bytes_per_second),
        receiving(host, transfers_max, bytes_per_second) {}

  TransferBudget sending;
  TransferBudget receiving;
};

}  // namespace cluster::replog
