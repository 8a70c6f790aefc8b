#include "functions/dispatcher.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

constexpr int shunned_ticks_max = std::chrono::seconds(10) / tick_interval;
constexpr int unserved_ticks_max = std::chrono::seconds(30) / tick_interval;

}  // namespace

Error out_of_attempts(const std::string& name, const Error& last) {
  return {last.code, "\"" + name + "\" has used all its attempts; the last: " + last.context,
          Outcome::maybe};
}

// The order of a hash table would differ between builds, and so would a simulation.
Dispatcher::~Dispatcher() {
  for (const CallNumber number : std::set(std::from_range, std::views::keys(calls_)))
    calls_.erase(number);
}

void Dispatcher::begin(Order order) {
  parts_.mesh.reach_all();
  const Recipe& recipe = *order.recipe;
  parts_.owned.pin_inputs(recipe, !order.future);
  const auto [group, is_new] = groups_.try_emplace(
      {order.rank, recipe.function, recipe.version, recipe.slots, recipe.needs});
  if (is_new && !recipe.needs.empty()) {
    if (auto needs = Resources::parse(recipe.needs)) group->second.needs = *std::move(needs);
  }
  ++group->second.calls;
  if (group->second.queue.empty()) queued_.insert(group);
  const CallNumber number = order.number;
  group->second.queue.push_back(number);
  calls_.emplace(number, OwnCall{std::move(order), group});
}

void Dispatcher::cancel(CallNumber number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  if (found->second.link) parts_.mesh.send(found->second.link, Cancel{number});
  forget(found->second);
}

void Dispatcher::withdraw(CallNumber number, std::promise<void> unanswered) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  OwnCall& call = found->second;
  if (!call.link) return call.order.future->abandon(Errc::cancelled), forget(call);
  call.withdrawal = std::move(unanswered);
  parts_.mesh.send(call.link, Cancel{number, true});
}

void Dispatcher::end_patience(CallNumber number) {
  if (const auto found = calls_.find(number); found != calls_.end())
    found->second.order.is_patient = false;
}

void Dispatcher::dispatch() {
  for (auto at = queued_.begin(); at != queued_.end();) {
    auto& queue = (*at)->second.queue;
    for (; !queue.empty(); queue.pop_front()) {
      const auto found = calls_.find(queue.front());
      if (found == calls_.end()) continue;
      const LinkId link = choose(found->second);
      if (!link) break;
      const Completer& future = found->second.order.future;
      if (future && !future->mark_sent()) continue;  // `cancel` follows.
      send(found->second, link);
    }
    at = queue.empty() ? queued_.erase(at) : std::next(at);
  }
  if (!queued_.empty()) parts_.want_tick();
  steal();
}

bool Dispatcher::can_run(const Helper& helper, Groups::iterator group) {
  const auto& [kind, state] = *group;
  return helper.offer->slots >= kind.slots && helper.offer->version >= kind.version &&
         std::ranges::binary_search(helper.offer->functions, kind.function) &&
         (state.needs.empty() || helper.resources.contains(state.needs));
}

bool Dispatcher::is_willing(const Helper& helper) {
  return !helper.offer->is_leaving && helper.shunned_ticks == 0;
}

// A leaving copy still runs its own calls.
bool Dispatcher::is_served(Groups::iterator group, bool by_willing) const {
  return std::ranges::any_of(helpers_, [&](const auto& one) {
    const auto& [link, helper] = one;
    const bool counts =
        by_willing ? is_willing(helper) : !helper.offer->is_leaving || Mesh::is_own(link);
    return counts && can_run(helper, group);
  });
}

// A loss also counts for the calls that have not started, so a last attempt does not queue.
bool Dispatcher::has_room(LinkId link, const Helper& helper, const OwnCall& call) const {
  const auto& [kind, group] = *call.group;
  const auto sent = group.sent.find(link);
  if (sent == group.sent.end() || sent->second < helper.offer->slots) return true;
  if (call.losses + 1 >= call.order.recipe->attempts_max) return false;
  const std::size_t per_slot =
      std::max(mean_times_.calls_in(parts_.engine.window_time, call.order.recipe->name), 2UZ);
  return helper.load.idle >= kind.slots || sent->second < per_slot * helper.offer->slots;
}

LinkId Dispatcher::choose(const OwnCall& call) const {
  LinkId best;
  std::tuple<bool, std::uint64_t, bool, double> best_score;
  for (const auto& [link, helper] : helpers_) {
    if (!has_room(link, helper, call) || !can_run(helper, call.group)) continue;
    if (helper.offer->is_leaving && !Mesh::is_own(link)) continue;
    if (!is_willing(helper) && is_served(call.group, true)) continue;
    const bool is_idle = helper.load.idle >= call.group->first.slots;
    const std::tuple score(is_idle, parts_.owned.bytes_at(helper.offer->copy, *call.order.recipe),
                           is_idle && Mesh::is_own(link),
                           -static_cast<double>(helper.sent.size()) / helper.offer->slots);
    if (best && score <= best_score) continue;
    best = link;
    best_score = score;
  }
  return best;
}

void Dispatcher::send(OwnCall& call, LinkId link) {
  const Order& order = call.order;
  Helper& helper = helpers_.at(link);
  helper.load.idle -= std::min(helper.load.idle, order.recipe->slots);
  helper.sent.insert(helper.sent.end(), order.number);
  ++call.group->second.sent[link];
  call.link = link;
  call.was_reclaimed = false;
  parts_.mesh.send(link, Run{order.number, order.rank, !order.future, order.subject, order.recipe,
                             order.checksum});
}

void Dispatcher::steal() {
  // Any other rule than that of `choose` could send a call back and forth for ever.
  const auto has_thief = [this](const OwnCall& call) {
    const LinkId link = choose(call);
    return link && link != call.link && helpers_.at(link).load.idle >= call.group->first.slots;
  };
  if (std::ranges::none_of(helpers_ | std::views::values, [](const Helper& helper) {
        return helper.load.idle > 0 && is_willing(helper);
      }))
    return;
  for (auto& [link, victim] : helpers_) {
    if (!victim.load.has_backlog || victim.is_asked) continue;
    Reclaim reclaim;
    for (const CallNumber number : victim.sent | std::views::reverse) {
      OwnCall& call = calls_.at(number);
      if (call.was_reclaimed || !has_thief(call)) continue;
      call.was_reclaimed = true;
      reclaim.numbers.push_back(number);
      if (2 * reclaim.numbers.size() + victim.offer->slots >= victim.sent.size()) break;
    }
    victim.is_asked = !reclaim.numbers.empty();
    if (victim.is_asked) parts_.mesh.send(link, std::move(reclaim));
  }
}

void Dispatcher::on(LinkId link, const Offer&) {
  const Mesh::Peer& peer = parts_.mesh.peer(link);
  if (!peer.is_dialed) return;
  Helper& helper = helpers_[link];
  helper.offer = &*peer.offer;
  if (auto resources = Resources::parse(peer.offer->resources))
    helper.resources = *std::move(resources);
  count_slots();
}

void Dispatcher::count_slots() {
  std::uint64_t slots = 0;
  for (const Helper& helper : helpers_ | std::views::values) slots += helper.offer->slots;
  parts_.engine.known_slots = slots;
}

void Dispatcher::on(LinkId link, const Load& load) {
  if (const auto helper = helpers_.find(link); helper != helpers_.end()) helper->second.load = load;
}

Dispatcher::OwnCall* Dispatcher::sent_call(LinkId link, CallNumber number) {
  const auto found = calls_.find(number);
  return found != calls_.end() && found->second.link == link ? &found->second : nullptr;
}

void Dispatcher::on(LinkId link, const Returned& returned) {
  if (const auto helper = helpers_.find(link); helper != helpers_.end() && returned.answers_reclaim)
    helper->second.is_asked = false;
  for (const CallNumber number : returned.numbers) {
    OwnCall* const call = sent_call(link, number);
    if (call == nullptr) continue;
    if (call->withdrawal) {
      call->order.future->abandon(Errc::cancelled);
      forget(*call);
    } else {
      ++parts_.engine.counts.stolen;
      queue_first(*call);
    }
  }
}

void Dispatcher::on(LinkId link, const Started& started) {
  if (OwnCall* call = sent_call(link, started.number)) call->withdrawal.reset();
}

void Dispatcher::on(LinkId link, const Done& done) {
  OwnCall* call = sent_call(link, done.number);
  if (call == nullptr) {
    if (done.kept_size) parts_.mesh.send(link, Free{done.number});
    return;
  }
  const Result<Bytes> result = done.ending.result();
  if (!result && done.blame != Blame::function) {
    if (done.blame == Blame::copy) helpers_.at(link).shunned_ticks = shunned_ticks_max;
    parts_.want_tick();
    return retry(*call, result.error());
  }
  mean_times_.add(call->order.recipe->name, std::min(done.took, parts_.engine.window_time));
  if (call->order.future) parts_.owned.note_use(*call->order.recipe);
  if (!result || !done.kept_size) return end(*call, result);
  const Order& order = call->order;
  if (order.future) {
    const ValueRef ref =
        parts_.owned.add(order.number, *done.kept_size, link,
                         parts_.engine.work ? order.recipe : RecipeRef(), done.checksum);
    // If it was cancelled meanwhile, nobody has the value.
    order.future->pins_value = order.future->complete(Answer{.ref = ref});
    if (!order.future->pins_value) parts_.owned.unpin(order.number);
  } else {
    parts_.owned.on_recomputed(order.number, *done.kept_size, done.checksum, link);
  }
  forget(*call);
}

void Dispatcher::on(LinkId link, const Progress& progress) {
  if (const OwnCall* call = sent_call(link, progress.number); call != nullptr && call->order.future)
    call->order.future->tell_progress(progress.fraction);
}

void Dispatcher::on_lost(LinkId link, const Error& why) {
  const auto helper = helpers_.find(link);
  if (helper == helpers_.end()) return;
  for (const CallNumber number : auto(helper->second.sent) | std::views::reverse)
    retry(calls_.at(number), why);
  helpers_.erase(helper);
  count_slots();
}

void Dispatcher::on_tick() {
  for (Helper& helper : helpers_ | std::views::values) {
    if (helper.shunned_ticks > 0 && --helper.shunned_ticks > 0) parts_.want_tick();
  }
  std::vector<CallNumber> unserved;
  for (const Groups::iterator group : queued_) {
    int& ticks = group->second.unserved_ticks;
    ticks = is_served(group, false) ? 0 : ticks + 1;
    if (ticks < unserved_ticks_max) continue;
    ticks = 0;
    unserved.append_range(group->second.queue);
  }
  for (const CallNumber number : unserved) {
    const auto found = calls_.find(number);
    if (found == calls_.end() || found->second.order.is_patient) continue;
    const Recipe& recipe = *found->second.order.recipe;
    end(found->second,
        Error{Errc::not_found,
              "for 30 s no copy has defined \"" + recipe.name +
                  "\" with these types, and had version " + std::to_string(recipe.version) +
                  " or newer and " + std::to_string(recipe.slots) + " slots" +
                  (recipe.needs.empty() ? "" : " and " + recipe.needs),
              found->second.losses > 0 ? Outcome::maybe : Outcome::not_applied});
  }
}

void Dispatcher::take_back(OwnCall& call) {
  const LinkId link = std::exchange(call.link, {});
  if (!link) return;
  helpers_.at(link).sent.erase(call.order.number);
  auto& sent = call.group->second.sent;
  if (const auto count = sent.find(link); --count->second == 0) sent.erase(count);
}

void Dispatcher::queue_first(OwnCall& call) {
  take_back(call);
  call.group->second.queue.push_front(call.order.number);
  queued_.insert(call.group);
}

void Dispatcher::retry(OwnCall& call, const Error& why) {
  const Recipe& recipe = *call.order.recipe;
  call.withdrawal.reset();
  if (call.order.subject != 0) {
    call.order.future->is_interrupted = true;
    return end(call, why);
  }
  if (++call.losses >= recipe.attempts_max) return end(call, out_of_attempts(recipe.name, why));
  ++parts_.engine.counts.retried;
  queue_first(call);
}

void Dispatcher::end(OwnCall& call, const Result<Bytes>& result) {
  if (call.order.future) {
    call.order.future.complete(result);
  } else {
    parts_.owned.fail(call.order.number,
                      result ? "it has come back as a small one" : result.error().context);
  }
  forget(call);
}

void Dispatcher::forget(OwnCall& call) {
  take_back(call);
  if (--call.group->second.calls == 0) {
    queued_.erase(call.group);
    groups_.erase(call.group);
  }
  const auto held = calls_.extract(call.order.number);
  parts_.owned.unpin_inputs(*call.order.recipe, !call.order.future);
}

}  // namespace cluster::functions
