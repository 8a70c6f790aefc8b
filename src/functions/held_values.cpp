#include "functions/held_values.hpp"

#include <algorithm>
#include <ranges>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t transfers_max = 16;
constexpr std::size_t transfer_part_size = 512 << 10;
constexpr int silent_ticks_max = std::chrono::seconds(10) / tick_interval;
constexpr int ownerless_ticks_max = std::chrono::seconds(10) / tick_interval;

Op<Bytes> send_value(IncomingCall call, std::shared_ptr<StoredValue> value) {
  for (ByteView rest = value->view(); !rest.empty();) {
    const Bytes part(rest.substr(0, transfer_part_size));
    rest.remove_prefix(part.size());
    if (auto written = co_await call.write(part); !written) co_return written.error();
  }
  co_return Bytes();
}

}  // namespace

void HeldValues::add(LinkId owner, CallNumber number, std::shared_ptr<StoredValue> value) {
  const Key key(parts_.mesh.peer(owner).offer->copy, number);
  held_[key] = {value, owner};
  if (wanted_.contains(key)) end(key, Payload{.large = std::move(value)});
}

std::shared_ptr<StoredValue> HeldValues::find(const ValueRef& ref) const {
  const auto found = held_.find({ref.copy, ref.number});
  return found == held_.end() ? nullptr : found->second.value;
}

bool HeldValues::holds_for_others() const {
  return std::ranges::any_of(held_ | std::views::values,
                             [](const Held& held) { return !Mesh::is_own(held.owner); });
}

void HeldValues::load(const ValueRef& ref, Promise<Payload> waiter) {
  if (auto value = find(ref)) return waiter.complete(Payload{.large = std::move(value)});
  const auto [wanted, is_new] = wanted_.try_emplace({ref.copy, ref.number}, ref);
  wanted->second.waiters.push_back(std::move(waiter));
  if (is_new) ask(wanted->second);
}

void HeldValues::ask(Wanted& wanted, bool is_missing) {
  stop_transfer(wanted);
  parts_.want_tick();
  if (!wanted.owner) wanted.owner = parts_.mesh.link_to(wanted.ref.copy);
  if (!wanted.owner) wanted.owner = parts_.mesh.reach(wanted.ref.owner);
  if (!wanted.owner) return;
  parts_.mesh.send(wanted.owner, Locate{wanted.ref.copy, wanted.ref.number,
                                        std::exchange(wanted.failed, {}), is_missing});
}

void HeldValues::stop_transfer(Wanted& wanted) {
  wanted.holder.clear();
  if (std::exchange(wanted.transfer, nullptr)) --transfers_;
}

void HeldValues::on(LinkId link, const Located& located) {
  const Key key(located.copy, located.number);
  const auto found = wanted_.find(key);
  if (found == wanted_.end() || found->second.owner != link) return;
  if (located.failure) return end(key, located.failure->error());
  Wanted& wanted = found->second;
  // The owner also repeats its answer when another holder is lost.
  if (wanted.transfer && wanted.transfer->has_begun) return;
  stop_transfer(wanted);
  wanted.ownerless_ticks = 0;
  wanted.failed.clear();
  wanted.holder = located.holder;
  wanted.ref.size = located.size;
  located_.push_back(key);
}

void HeldValues::fetch() {
  for (; !located_.empty() && transfers_ < transfers_max; located_.pop_front()) {
    const auto found = wanted_.find(located_.front());
    if (found == wanted_.end() || found->second.holder.empty() || found->second.transfer) continue;
    Wanted& wanted = found->second;
    ++transfers_;
    wanted.transfer = std::make_shared<Transfer>();
    Engine& engine = parts_.engine;
    if (wanted.ref.size < shared_value_size_min || engine.space->descriptors_max == 0) {
      stream(found->first);
      continue;
    }
    engine.loop->then(
        engine.work->call(wanted.holder, place_handler, Bytes(encode_value(wanted.ref))),
        [this, key = found->first,
         weak = std::weak_ptr(wanted.transfer)](const Result<Bytes>& got) {
          if (!weak.expired()) on_place(key, got);
        });
  }
}

void HeldValues::on_place(const Key& key, const Result<Bytes>& response) {
  const auto place = response ? decode_value<ValuePlace>(response->view()) : response.error();
  auto value =
      place ? StoredValue::open(parts_.engine.space, *place, wanted_.at(key).ref.size) : nullptr;
  if (!value) return stream(key);
  parts_.engine.counts.mapped_bytes += value->view().size();
  hold(key, std::move(value));
}

void HeldValues::stream(const Key& key) {
  const Wanted& wanted = wanted_.at(key);
  wanted.transfer->call =
      parts_.engine.work->open_call(wanted.holder, value_handler, Bytes(encode_value(wanted.ref)));
  wanted.transfer->value = std::make_shared<StoredValue>(parts_.engine.space, wanted.ref.size);
  read(key, wanted.transfer);
}

void HeldValues::read(const Key& key, const std::shared_ptr<Transfer>& transfer) {
  parts_.engine.loop->then(transfer->call->read(), [this, key, weak = std::weak_ptr(transfer)](
                                                       Result<std::optional<Bytes>> part) {
    on_part(key, weak, std::move(part));
  });
}

void HeldValues::on_part(const Key& key, const std::weak_ptr<Transfer>& weak,
                         Result<std::optional<Bytes>> part) {
  const auto transfer = weak.lock();
  if (!transfer) return;
  transfer->silent_ticks = 0;
  transfer->has_begun = true;
  if (!part || !*part) {
    Wanted& wanted = wanted_.at(key);
    wanted.failed = wanted.holder;
    // After other failures the next tick asks, when the owner may have noticed a loss too.
    if (!part && part.error().code == Errc::result_lost) return ask(wanted, true);
    return stop_transfer(wanted);
  }
  if (!transfer->value->is_spilled())
    return on_stored(key, weak, transfer->value->append((*part)->view()));
  Promise<void> stored;
  parts_.engine.loop->then(
      stored.op(), [this, key, weak](const Result<void>& done) { on_stored(key, weak, done); });
  if (!disk_) disk_ = parts_.engine.host.make_queue(runtime::WorkKind::background);
  disk_->post([value = transfer->value, data = **part, stored = std::move(stored)]() mutable {
    stored.complete(value->append(data.view()));
  });
}

void HeldValues::on_stored(const Key& key, const std::weak_ptr<Transfer>& weak,
                           const Result<void>& stored) {
  const auto transfer = weak.lock();
  if (!transfer) return;
  if (!stored) return end(key, stored.error());
  if (transfer->value->missing() > 0) return read(key, transfer);
  parts_.engine.counts.fetched_bytes += transfer->value->view().size();
  hold(key, transfer->value);
}

void HeldValues::hold(const Key& key, std::shared_ptr<StoredValue> value) {
  const LinkId owner = wanted_.at(key).owner;
  parts_.mesh.send(owner, Holds{key.second});
  add(owner, key.second, std::move(value));
}

void HeldValues::end(const Key& key, const Result<Payload>& result) {
  auto held = wanted_.extract(key);
  stop_transfer(held.mapped());
  for (Promise<Payload>& waiter : held.mapped().waiters) waiter.complete(result);
}

void HeldValues::serve(IncomingCall call, Promise<Bytes> end) {
  const auto ref = decode_value<ValueRef>(call.body().view());
  auto value = ref ? find(*ref) : nullptr;
  if (!value || value->view().size() != ref->size)
    return end.complete(Error{Errc::result_lost, "this copy does not hold the value"});
  send_value(std::move(call), std::move(value))
      .then([end = std::move(end)](Result<Bytes> sent) mutable { end.complete(std::move(sent)); });
}

Bytes HeldValues::place_of(const IncomingCall& call) const {
  const auto ref = decode_value<ValueRef>(call.body().view());
  const auto value = ref ? find(*ref) : nullptr;
  return Bytes(encode_value(value ? value->place() : ValuePlace()));
}

void HeldValues::on(LinkId link, const Free& free) {
  const Key key(parts_.mesh.peer(link).offer->copy, free.number);
  held_.erase(key);
  // It may be needed again by now. If not, the owner says so.
  if (const auto wanted = wanted_.find(key); wanted != wanted_.end()) ask(wanted->second);
}

void HeldValues::on_lost(LinkId link) {
  std::erase_if(held_, [link](const auto& one) { return one.second.owner == link; });
  for (Wanted& wanted : wanted_ | std::views::values) {
    if (wanted.owner != link) continue;
    wanted.owner = {};
    stop_transfer(wanted);
  }
}

void HeldValues::on_tick() {
  std::vector<Key> ownerless;
  for (auto& [key, wanted] : wanted_) {
    if (wanted.transfer && ++wanted.transfer->silent_ticks >= silent_ticks_max)
      wanted.failed = wanted.holder;
    const bool has_owner = wanted.owner && parts_.mesh.peer(wanted.owner).offer;
    if (!has_owner && ++wanted.ownerless_ticks >= ownerless_ticks_max) {
      ownerless.push_back(key);
    } else if (!wanted.owner || !wanted.failed.empty()) {
      ask(wanted);
    }
  }
  for (const Key& key : ownerless)
    end(key, Error{Errc::unreachable,
                   "cannot reach \"" + wanted_.at(key).ref.owner + "\", which owns an argument"});
  if (!wanted_.empty()) parts_.want_tick();
}

}  // namespace cluster::functions
