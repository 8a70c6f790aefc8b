#include "agentlib/volumes/arrivals.hpp"

#include <algorithm>
#include <utility>

#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration arrival_wait_max = std::chrono::seconds(30);

// Later steps compare greater.
std::pair<std::uint64_t, wire::VolumeAction> order_of_step(const wire::ChangeVolume& request) {
  return {request.move, request.action};
}

Error overtaken_move(const wire::ChangeVolume& request) {
  return {Errc::cancelled, "move " + std::to_string(request.move) + " of the volume " +
                               request.name + " is over for this agent"};
}

Result<wire::VolumeProgress> progress_after(const Result<void>& result) {
  if (!result) return result.error();
  return wire::VolumeProgress{.is_done = true};
}

}  // namespace

VolumeArrivals::VolumeArrivals(runtime::Host& host, ArrivalDisk& disk)
    : host_(host), disk_(disk), alarm_(host.make_alarm([this] { answer_late_ones(); })) {}

void VolumeArrivals::serve(const wire::ChangeVolume& request, Answer answer) {
  if (!rules::is_scoped_id(request.name) || request.move == 0) {
    return answer(Error{Errc::invalid_argument, "name a volume, and the number of its move"});
  }
  if (const auto ended = steps_.find(request.name); ended != steps_.end() && ended->second.result) {
    const Step step = std::move(steps_.extract(ended).mapped());
    if (order_of_step(step.request) == order_of_step(request)) {
      return answer(progress_after(*step.result));
    }
  }
  const auto [known, is_new] = steps_.try_emplace(request.name, Step{.request = request});
  Step& step = known->second;
  if (order_of_step(request) < order_of_step(step.request)) return answer(overtaken_move(request));
  const bool is_next = order_of_step(request) > order_of_step(step.request);
  const Duration wait = std::clamp(request.wait, Duration::zero(), arrival_wait_max);
  step.waiters.push_back({std::move(answer), host_.now() + wait, is_next});
  if (is_next && !std::exchange(step.is_cancelled, true)) disk_.cancel_copy(request.name);
  if (is_new) {
    disk_.read_note(request.name, lifeline_.guard([this, request](Result<ArrivalNote> note) {
      note ? begin(request, *note) : end(request.name, std::move(note).error());
    }));
  }
  answer_late_ones();
}

void VolumeArrivals::begin(const wire::ChangeVolume& request, ArrivalNote note) {
  using State = ArrivalNote::State;
  const std::string& volume = request.name;
  if (request.move < note.move) return end(volume, overtaken_move(request));
  const bool is_known = request.move == note.move;
  if (request.action == wire::VolumeAction::discard) {
    return disk_.write_note(volume, {request.move, State::discarded}, then(volume, [this, volume] {
                              disk_.remove_copy(volume, last(volume));
                            }));
  }
  if (is_known && note.state == State::discarded) return end(volume, overtaken_move(request));
  if (request.action == wire::VolumeAction::adopt) {
    return adopt(request, is_known ? note.state : State::copying);
  }
  if (!is_known) {
    return disk_.write_note(volume, {request.move, State::copying},
                            then(volume, [this, request] { fetch(request); }));
  }
  note.state == State::copying ? fetch(request) : end(volume, {});
}

void VolumeArrivals::fetch(const wire::ChangeVolume& request) {
  const std::string& volume = request.name;
  if (steps_.at(volume).is_cancelled) return end(volume, overtaken_move(request));
  const auto from = parse_endpoint(request.other);
  if (!from) return end(volume, from.error());
  const bool is_last = request.action == wire::VolumeAction::fetch_rest;
  disk_.copy(
      volume, {AgentId(request.other_agent), *from}, is_last,
      lifeline_.guard([this, volume, is_last, move = request.move](Result<void> copied) {
        const bool is_unused = !copied && copied.error().code == volume_is_unused;
        if (!copied && !is_unused) return end(volume, std::move(copied));
        if (!is_last) return end(volume, {});
        using State = ArrivalNote::State;
        disk_.write_note(volume, {move, is_unused ? State::unused : State::complete}, last(volume));
      }));
}

void VolumeArrivals::adopt(const wire::ChangeVolume& request, ArrivalNote::State state) {
  const std::string& volume = request.name;
  const auto take = [this, volume] { disk_.take_copy(volume, last(volume)); };
  if (state == ArrivalNote::State::unused) return end(volume, {});  // Its first task creates it.
  if (state == ArrivalNote::State::adopting) return take();
  if (state != ArrivalNote::State::complete) {
    return end(volume, Error{Errc::not_found, "there is no complete copy of it"});
  }
  disk_.find_copy(
      volume, then(volume, [this, volume, take, move = request.move] {
        disk_.write_note(volume, {move, ArrivalNote::State::adopting}, then(volume, take));
      }));
}

ArrivalDisk::Done VolumeArrivals::then(const std::string& volume, std::function<void()> next) {
  return lifeline_.guard([this, volume, next = std::move(next)](Result<void> result) {
    result ? next() : end(volume, std::move(result));
  });
}

ArrivalDisk::Done VolumeArrivals::last(const std::string& volume) {
  return then(volume, [this, volume] { end(volume, {}); });
}

void VolumeArrivals::end(const std::string& volume, Result<void> result) {
  Step& step = steps_.at(volume);
  if (step.waiters.empty()) {
    step.result = std::move(result);
    return;
  }
  const std::vector<Waiter> waiters = std::move(step.waiters);
  steps_.erase(volume);
  for (const Waiter& waiter : waiters) {
    waiter.answer(waiter.is_next ? wire::VolumeProgress{} : progress_after(result));
  }
}

void VolumeArrivals::answer_late_ones() {
  std::vector<Answer> late;
  Time next = time_never;
  for (auto& [volume, step] : steps_) {
    std::erase_if(step.waiters, [&](const Waiter& waiter) {
      const bool is_late = waiter.until <= host_.now();
      if (is_late) late.push_back(waiter.answer);
      if (!is_late) next = std::min(next, waiter.until);
      return is_late;
    });
  }
  alarm_->set(next);
  for (const Answer& answer : late) answer(wire::VolumeProgress{});
}

}  // namespace cluster::agentlib
