#include "functions/keyed_caller.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "functions/parts.hpp"

namespace cluster::functions {

KeyedCaller::KeyedCaller(Parts& parts) : parts_(parts) {
  if (parts.engine.work) kind_.emplace(parts.engine.work->kind(work::keyed_calls_kind), keyed_spec);
}

void KeyedCaller::begin(Completer future, std::string key, RecipeRef recipe) {
  const bool is_cancelled = future->is_done() && future->answer().error().code == Errc::cancelled;
  if (future->is_done() && !is_cancelled) return;
  if (parts_.closed) return future.complete(*parts_.closed);
  const CallNumber number = future->number;
  Asked asked{{number, std::move(key), is_cancelled, std::move(recipe)}, std::move(future)};
  send(calls_.emplace(number, std::move(asked)).first->second);
}

void KeyedCaller::abandon(CallNumber number, Errc why) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  if (why != Errc::cancelled) return void(calls_.erase(found));
  found->second.request.cancels = true;
  found->second.is_stored = false;
  send(found->second);
}

void KeyedCaller::send(Asked& asked) {
  kind_->declare(parts_);
  const PieceOwner owner = (*kind_)->owner(asked.request.key);
  asked.link = owner.state == PieceOwner::State::ready ? parts_.mesh.reach(owner.member) : LinkId();
  if (!asked.link) return wait(asked);
  waiting_.erase(asked.request.number);
  asked.future->mark_sent();
  parts_.mesh.send(asked.link, asked.request);
}

void KeyedCaller::wait(Asked& asked) {
  asked.link = {};
  waiting_.insert(asked.request.number);
  parts_.want_tick();
}

void KeyedCaller::send_waiting() {
  for (const CallNumber number : std::exchange(waiting_, {})) {
    if (const auto found = calls_.find(number); found != calls_.end()) send(found->second);
  }
}

bool KeyedCaller::has_unstored() const {
  return !std::ranges::all_of(calls_ | std::views::values, &Asked::is_stored);
}

void KeyedCaller::on(LinkId link, const KeyedNews& news) {
  const auto found = calls_.find(news.number);
  if (found == calls_.end() || found->second.link != link) return;
  Asked& asked = found->second;
  if (news.ending) {
    asked.future.complete(news.ending->result());
    calls_.erase(found);
  } else if (news.is_stored) {
    asked.is_stored = !asked.request.cancels;
  } else {
    wait(asked);
  }
}

void KeyedCaller::on_closed() {
  for (const auto& [number, asked] : std::exchange(calls_, {}))
    asked.future.complete(*parts_.closed);
}

void KeyedCaller::on_lost(LinkId link) {
  for (Asked& asked : calls_ | std::views::values) {
    if (asked.link == link) wait(asked);
  }
}

}  // namespace cluster::functions
