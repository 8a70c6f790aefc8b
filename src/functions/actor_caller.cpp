#include "functions/actor_caller.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t batch_calls_max = 256;
constexpr std::size_t batch_bytes_max = 1 << 20;
constexpr int batch_attempts_max = 4;  // A method may crash its process.
constexpr Duration hostless_time_max = std::chrono::seconds(30);
constexpr Duration first_batch_timeout = std::chrono::years(1);

bool may_repeat(const Error& error) {
  using enum Errc;
  return std::ranges::contains(
      std::array{fenced, conflict, no_leader, timed_out, unreachable, overloaded, closed},
      error.code);
}

}  // namespace

void ActorCaller::add_type(const std::string& type, WorkKind kind, WorkSpec spec) {
  kinds_.try_emplace(type, std::move(kind), std::move(spec));
}

void ActorCaller::reserve(const Name& name, const FutureRef& state) {
  Line& line = lines_[name];
  line.places[state->number] = ++reserved_;
  line.calls.emplace(reserved_, Queued{state});
  state->listen([raw = state.get(), name] {
    if (raw->answer()) return;
    raw->engine->soon([name](Parts& parts) { parts.actor_caller.changed_.insert(name); });
  });
}

void ActorCaller::fill(const Name& name, Completer future, Batch::Entry entry) {
  if (future->is_done()) return;
  Line& line = lines_.at(name);
  Queued& queued = line.calls.at(line.places.at(future->number));
  queued.future = std::move(future);
  queued.entry = std::move(entry);
  changed_.insert(name);
}

void ActorCaller::send() {
  for (const Name& name : std::exchange(changed_, {})) {
    const auto line = lines_.find(name);
    if (line == lines_.end() || line->second.in_flight > 0) continue;
    send_batch(name, line->second);
    if (line->second.calls.empty()) lines_.erase(line);
  }
}

void ActorCaller::send_batch(const Name& name, Line& line) {
  Batch batch{name.first, parts_.engine.copy, parts_.engine.next_number()};
  if (const auto known = tokens_.find(name); known != tokens_.end()) batch.token = known->second;
  std::size_t size = 0;
  for (auto at = line.calls.begin();
       at != line.calls.end() && batch.calls.size() < batch_calls_max && size < batch_bytes_max;) {
    const Queued& queued = at->second;
    if (queued.state->is_done()) {
      line.places.erase(queued.state->number);
      at = line.calls.erase(at);
      continue;
    }
    if (!queued.future || !queued.future->mark_sent()) break;
    for (const Input& input : queued.entry.inputs) size += input.data.size();
    batch.calls.push_back(queued.entry);
    ++at;
  }
  if (batch.calls.empty()) return;
  line.in_flight = batch.calls.size();
  line.batch = Bytes(encode_value(batch));
  line.sent_at = parts_.engine.host.now();
  line.losses = 0;
  line.stop = {};
  watch(name);
  call(name, first_batch_timeout);
}

// A method may take any time, but a call does not wait for ever for a copy that may host its actor.
void ActorCaller::watch(const Name& name) {
  lines_.at(name).watch = parts_.engine.loop->after(hostless_time_max, [this, name] {
    const LateKind& kind = kinds_.at(name.first);
    const WorkStatus status = kind->status();
    if (kind->owner(name.second).state != PieceOwner::State::waiting || status.waits.empty())
      return watch(name);
    lines_.at(name).obstacle = "no copy can host the actor's shard: " + status.waits.front().why;
    lines_.at(name).stop.request_stop();
  });
}

void ActorCaller::call(const Name& name, Duration timeout) {
  LateKind& kind = kinds_.at(name.first);
  kind.declare(parts_);
  const Line& line = lines_.at(name);
  parts_.engine.loop->then(
      parts_.closed
          ? Op<Bytes>::ready(*parts_.closed)
          : kind->call(name.second, actor_handler, line.batch, {timeout, line.stop.get_token()}),
      [this, name](const Result<Bytes>& response) { on_response(name, response); });
}

bool ActorCaller::repeats(Line& line, const Error& why) const {
  if (why.code == Errc::unreachable && ++line.losses >= batch_attempts_max) return false;
  const auto is_done = [](const auto& call) { return call.second.state->is_done(); };
  return may_repeat(why) && !parts_.closed &&
         parts_.engine.host.now() + tick_interval < line.sent_at + batch_repetition_time &&
         !std::ranges::all_of(line.calls | std::views::take(line.in_flight), is_done);
}

void ActorCaller::on_response(const Name& name, const Result<Bytes>& response) {
  Line& line = lines_.at(name);
  if (!response && repeats(line, response.error())) {
    parts_.engine.loop->after(tick_interval,
                              [this, name, until = line.sent_at + batch_repetition_time] {
                                call(name, std::max(until - parts_.engine.host.now(), Duration(1)));
                              });
    return;
  }
  parts_.engine.loop->cancel(line.watch);
  auto got = response ? decode_value<BatchResponse>(response->view()) : response.error();
  if (!got && line.stop.stop_requested()) got = Error{Errc::unreachable, line.obstacle};
  if (got && (got->endings.empty() || got->endings.size() > line.in_flight))
    got = Error{Errc::protocol, "an actor has answered other calls"};
  if (got && got->token != 0) tokens_[name] = got->token;
  for (std::size_t i = 0; i < (got ? got->endings.size() : line.in_flight); ++i) {
    const auto held = line.calls.extract(line.calls.begin());
    line.places.erase(held.mapped().state->number);
    held.mapped().future.complete(
        got ? got->endings[i].result()
            : Error{got.error().code, got.error().context, Outcome::maybe});
  }
  line.in_flight = 0;
  line.batch = {};
  changed_.insert(name);
}

void ActorCaller::on_rows() {
  for (auto& [type, kind] : kinds_) {
    const auto line = lines_.lower_bound({type, ""});
    if (line != lines_.end() && line->first.first == type) kind.declare(parts_);
  }
}

}  // namespace cluster::functions
