#include "runtime/net/name_lookups.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "runtime/net/threads/thread.hpp"

namespace cluster::net {

struct NameLookups::Mailbox {
  std::mutex mutex;
  asio::io_context* io;  // None once the owner is destroyed.
  NameLookups* owner;    // Used only on the node thread, where it is valid while `io` is set.
};

NameLookups::NameLookups(asio::io_context& io, std::shared_ptr<Resolver> resolver, Limits limits)
    : resolver_(resolver ? std::move(resolver) : system_resolver()),
      limits_(limits),
      mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->io = &io;
  mailbox_->owner = this;
}

NameLookups::~NameLookups() {
  std::lock_guard lock(mailbox_->mutex);
  mailbox_->io = nullptr;
  mailbox_->owner = nullptr;
}

Result<NameLookups::Wish> NameLookups::find(const std::string& host, OnAnswer on_answer) {
  auto found = wishes_.find(host);
  if (found == wishes_.end()) {
    if (running_ >= limits_.running_max) {
      std::erase_if(waiting_, [this](const std::string& name) {
        if (is_wanted(wishes_[name])) return false;
        wishes_.erase(name);
        return true;
      });
      if (waiting_.size() >= limits_.waiting_max) {
        return Error{Errc::overloaded, std::to_string(running_ + waiting_.size()) +
                                           " names are being looked up; does the name server "
                                           "answer?"};
      }
      waiting_.push_back(host);
    } else {
      start(host);
    }
    found = wishes_.emplace(host, Wishes()).first;
  }
  auto wish = std::make_shared<const OnAnswer>(std::move(on_answer));
  is_wanted(found->second);
  found->second.push_back(wish);
  return wish;
}

void NameLookups::start(const std::string& host) {
  ++running_;
  auto tell = [host, mailbox = mailbox_](Answer answer) {
    std::lock_guard lock(mailbox->mutex);
    if (mailbox->io == nullptr) return;
    asio::post(*mailbox->io, [host, mailbox, answer = std::move(answer)] {
      if (mailbox->owner != nullptr) mailbox->owner->on_answer(host, answer);
    });
  };
  auto started = start_detached_thread(
      "cluster-lookup", [host, resolver = resolver_, tell] { tell(resolver->resolve(host)); });
  if (!started) tell(std::move(started).error());
}

void NameLookups::on_answer(const std::string& host, const Answer& answer) {
  --running_;
  auto wishes = wishes_.extract(host);
  while (!waiting_.empty() && running_ < limits_.running_max) {
    std::string next = std::move(waiting_.front());
    waiting_.pop_front();
    if (is_wanted(wishes_[next])) {
      start(next);
    } else {
      wishes_.erase(next);
    }
  }
  for (const auto& one : wishes.mapped()) {
    if (auto wish = one.lock()) (*wish)(answer);
  }
}

bool NameLookups::is_wanted(Wishes& wishes) {
  std::erase_if(wishes, [](const auto& wish) { return wish.expired(); });
  return !wishes.empty();
}

}  // namespace cluster::net
