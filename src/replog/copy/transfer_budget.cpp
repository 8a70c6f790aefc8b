#include "replog/copy/transfer_budget.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cluster::replog {
namespace {

constexpr Duration transfer_idle_max = std::chrono::seconds(3);
constexpr Duration transfer_burst = std::chrono::milliseconds(50);

}  // namespace

void BytePacer::charge(Time now, std::size_t bytes) {
  if (rate_ != 0)
    paid_at_ = std::max(paid_at_, now - transfer_burst) +
               Duration(std::uint64_t{bytes} * 1'000'000 / rate_);
}

TransferBudget::Ticket::Ticket(TransferBudget& budget, std::function<void()> on_due)
    : budget_(budget), alarm_(budget.host_.make_alarm(std::move(on_due))) {
  budget_.tickets_.push_back(this);
  budget_.give_places();
}

TransferBudget::Ticket::~Ticket() {
  budget_.tickets_.remove(this);
  budget_.give_places();
}

bool TransferBudget::Ticket::may_move() {
  if (!has_place_) return false;
  if (due_at_ <= budget_.host_.now()) return true;
  alarm_->set(due_at_);
  return false;
}

void TransferBudget::Ticket::charge(std::size_t bytes) {
  budget_.pacer_.charge(budget_.host_.now(), bytes);
  due_at_ = std::max(budget_.host_.now(), budget_.pacer_.paid_at());
}

void TransferBudget::Ticket::note_work() { due_at_ = std::max(due_at_, budget_.host_.now()); }

void TransferBudget::give_places() {
  const Time now = host_.now();
  std::size_t active = 0;
  Time next = time_never;
  for (Ticket* ticket : tickets_) {
    if (!ticket->has_place_) {
      if (transfers_max_ != 0 && active >= transfers_max_) {
        if (!alarm_) alarm_ = host_.make_alarm([this] { give_places(); });
        return alarm_->set(next);
      }
      ticket->has_place_ = true;
      ticket->charge(0);
      ticket->alarm_->set(ticket->due_at_);
    }
    const Time idle_at = ticket->due_at_ + transfer_idle_max;
    if (idle_at <= now) continue;
    active += 1;
    next = std::min(next, idle_at);
  }
}

}  // namespace cluster::replog
