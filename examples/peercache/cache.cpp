// Reads and writes. cache_moves.cpp handles the moves of shards.
#include "cache.hpp"

#include <thread>

using cluster::Bytes;
using Said = Answer::Said;
using Verb = Request::Verb;
using namespace std::chrono_literals;

namespace {

constexpr auto client_timeout = 10s;
constexpr auto change_timeout = 2s;
constexpr auto whole_shard_timeout = 5s;

Answer answer_of(const cluster::Result<Bytes>& response) {
  if (!response && response.error().outcome == cluster::Outcome::not_applied) {
    return {.said = Said::unreachable, .item = {}};
  }
  Answer answer;
  return response && decode(*response, answer) ? std::move(answer) : Answer();
}

}  // namespace

Answer Cache::ask(const Request& request) {
  const Bytes body = encode(request);
  const auto deadline = std::chrono::steady_clock::now() + client_timeout;
  for (;;) {
    // The call waits for an owner, and follows the shard if it moves.
    Answer said = answer_of(
        owners_->call(request.item.key, "owner", body, {.timeout = client_timeout}).get());
    // The owner may be looking for a second copy. A read is also repeated if the owner was lost.
    const bool is_repeated =
        said.said == Said::elsewhere || (said.said == Said::unsure && request.verb == Verb::get);
    if (!is_repeated || std::chrono::steady_clock::now() > deadline) return said;
    std::this_thread::sleep_for(20ms);
  }
}

Answer Cache::ask_copy(const std::string& copy, const Request& request) {
  // A call would wait for an absent copy to return.
  if (!is_up(copy)) return {.said = Said::unreachable, .item = {}};
  const bool is_whole = request.verb == Verb::take || request.verb == Verb::keep;
  const cluster::CallOptions options{.timeout = is_whole ? whole_shard_timeout : change_timeout};
  return answer_of(work_.call(copy, "second", encode(request), options).get());
}

cluster::Op<Bytes> Cache::on_client_request(const cluster::IncomingCall& call) {
  Request request;
  if (!decode(call.body(), request) || call.piece() >= shard_count) {
    return cluster::Op<Bytes>::ready(encode(Answer{.said = Said::refused, .item = {}}));
  }
  request.shard = call.piece();
  if (request.verb == Verb::get) return cluster::Op<Bytes>::ready(encode(read(request)));
  // A handler must not block, but a write waits for earlier ones and for the second copy.
  cluster::Promise<Bytes> promise;
  cluster::Op<Bytes> response = promise.op();
  std::thread([this, request = std::move(request), promise = std::move(promise)]() mutable {
    promise.complete(encode(write(request)));
  }).detach();
  return response;
}

Answer Cache::on_owner_request(const cluster::IncomingCall& call) {
  Request request;
  if (!decode(call.body(), request) || request.shard >= shard_count) {
    return {.said = Said::refused, .item = {}};
  }
  Shard& shard = shards_[request.shard];
  auto say = [](bool is_done) {
    return Answer{.said = is_done ? Said::yes : Said::refused, .item = {}};
  };
  switch (request.verb) {
    case Verb::take: return give(shard, request);
    case Verb::keep: return say(keep(shard, request));
    case Verb::put:
    case Verb::drop: return say(apply(shard, request));
    case Verb::check: {
      std::lock_guard lock(shard.mutex);
      return say(request.token == shard.whole && request.token == shard.newest);
    }
    default: return say(false);
  }
}

Answer Cache::read(const Request& request) {
  Shard& shard = shards_[request.shard];
  std::lock_guard lock(shard.mutex);
  if (!shard.serves()) return {.said = Said::elsewhere, .item = {}};
  ++gets_;
  const Item* item = shard.items.find(request.item.key);
  if (!item) return {.said = Said::missing, .item = {}};
  ++hits_;
  return {.said = Said::yes, .item = *item};
}

// The other copy gets the change first, so that a value that was read here survives the loss of
// this copy.
Answer Cache::write(const Request& request) {
  Shard& shard = shards_[request.shard];
  std::lock_guard one_at_a_time(shard.writing);
  Request change{.verb = request.verb == Verb::erase ? Verb::drop : Verb::put,
                 .shard = request.shard,
                 .item = request.item};
  std::string second;
  {
    std::lock_guard lock(shard.mutex);
    if (!shard.serves()) return {.said = Said::elsewhere, .item = {}};
    const Said may = shard.items.judge(request);
    if (may != Said::yes) return {.said = may, .item = {}};
    change.token = shard.open;
    change.item.version = shard.version + 1;
    second = shard.second;
  }
  bool is_there = ask_copy(second, change).is_yes();
  if (!is_there && copy_to_second(change.shard, change.token)) {
    std::unique_lock lock(shard.mutex);
    second = shard.second;
    lock.unlock();
    is_there = ask_copy(second, change).is_yes();
  }
  if (!is_there || !apply(shard, change)) return {.said = Said::unsure, .item = {}};
  ++sets_;
  return {.said = Said::yes, .item = {}};
}

// Applies a change only if it is the next one and comes from the current owner.
bool Cache::apply(Shard& shard, const Request& change) {
  std::lock_guard lock(shard.mutex);
  const bool is_next = change.item.version == shard.version + 1;
  if (change.token != shard.whole || change.token != shard.newest || !is_next) return false;
  shard.version = change.item.version;
  if (change.verb == Verb::put) {
    shard.items.put(change.item);
  } else {
    shard.items.erase(change.item.key);
  }
  return true;
}

std::vector<std::pair<std::string, std::uint64_t>> Cache::stats() {
  std::uint64_t here = 0, single = 0, items = 0, bytes = 0;
  for (std::uint32_t number = 0; number < shard_count; ++number) {
    Shard& shard = shards_[number];
    std::unique_lock lock(shard.mutex);
    if (!shard.serves()) continue;
    ++here;
    items += shard.items.size();
    bytes += shard.items.bytes();
    const std::string second = shard.second;
    const std::uint64_t token = shard.open;
    lock.unlock();
    if (!has_all(second, number, token)) ++single;
  }
  return {{"cmd_get", gets_},
          {"cmd_set", sets_},
          {"get_hits", hits_},
          {"get_misses", gets_ - hits_},
          {"curr_items", items},
          {"bytes", bytes},
          {"copies", work_.members().size()},
          {"shards_here", here},
          {"shards_ready", owners_->status().ready},  // On all copies.
          {"shards_on_one_copy", single},
          {"shards_lost", lost_}};
}
