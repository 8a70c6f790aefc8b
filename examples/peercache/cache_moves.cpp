// Moves shards to and from this copy. Several threads do it, because it needs requests to other
// copies.
#include <algorithm>
#include <iterator>
#include <sstream>
#include <thread>

#include "cache.hpp"

using Said = Answer::Said;
using Verb = Request::Verb;

namespace {

// The number of threads, so that one silent copy does not block all shards.
constexpr std::uint32_t tenders = 4;

std::string row_of(std::uint32_t number) { return "shard/" + std::to_string(number); }

}  // namespace

Cache::Cache(cluster::Registry& registry, cluster::Work& work, std::string name)
    : registry_(registry), work_(work), name_(std::move(name)) {
  using Response = cluster::Op<cluster::Bytes>;
  work.serve("owner", [this](const auto& call) { return on_client_request(call); }).value();
  work.serve("second",
             [this](const auto& call) { return Response::ready(encode(on_owner_request(call))); })
      .value();
  cluster::WorkHandlers handlers;
  handlers.start = [this](cluster::Piece piece) {
    Shard& shard = shards_[piece.number()];
    std::unique_lock lock(shard.mutex);
    shard.piece = piece;
    shard.patience = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    lock.unlock();
    tell_news();
  };
  handlers.stop = [this](const cluster::Piece&, cluster::StopReason) { tell_news(); };
  owners_ = work.provide("shard", {.count = shard_count, .members_min = 2}, handlers).value();
  for (std::uint32_t i = 0; i < tenders; ++i) std::thread([this, i] { tend_shards(i); }).detach();
}

void Cache::tell_news() {
  std::lock_guard lock(mutex_);
  ++news_count_;
  news_.notify_all();
}

bool Cache::has_all(const std::string& copy, std::uint32_t number, std::uint64_t token) {
  const Request question{.verb = Verb::check, .shard = number, .token = token, .item = {}};
  return ask_copy(copy, question).is_yes();
}

bool Cache::is_up(const std::string& copy) const {
  const std::vector<cluster::WorkMember> members = work_.members();
  return std::any_of(members.begin(), members.end(),
                     [&](const cluster::WorkMember& member) { return member.name == copy; });
}

void Cache::tend_shards(std::uint32_t first) {
  bool is_quiet = false;
  for (std::uint64_t seen = 0;;) {
    for (std::uint32_t i = first; i < shard_count; i += tenders) tend(i, is_quiet);
    std::unique_lock lock(mutex_);
    is_quiet =
        !news_.wait_for(lock, std::chrono::milliseconds(500), [&] { return news_count_ != seen; });
    seen = news_count_;
  }
}

void Cache::tend(std::uint32_t number, bool asks_second) {
  Shard& shard = shards_[number];
  std::lock_guard nobody_writes(shard.writing);
  std::unique_lock lock(shard.mutex);
  if (!shard.piece) return;
  cluster::Piece piece = *shard.piece;
  const std::uint64_t token = piece.token().value();
  if (!piece.is_held()) {
    shard.piece.reset();
    shard.open = 0;
    lock.unlock();
    return piece.stopped();  // Another copy may take over now.
  }
  const bool is_open = shard.serves();
  const std::string second = shard.second;
  lock.unlock();

  if (is_open && (!asks_second || has_all(second, number, token))) return;
  const bool is_here = is_open || take_over(number, token);
  const bool is_safe = is_here && copy_to_second(number, token);
  lock.lock();
  shard.open = is_safe ? token : 0;
  if (is_safe) shard.whole = token;
  lock.unlock();
  if (is_safe) piece.ready();
}

// Gets the whole shard from a copy that has it. Returns false if that is not possible now.
bool Cache::take_over(std::uint32_t number, std::uint64_t token) {
  Shard& shard = shards_[number];
  std::unique_lock lock(shard.mutex);
  if (token < shard.newest) return false;
  // Set before the row is read, so that no earlier owner can write here afterwards.
  shard.newest = token;
  lock.unlock();

  auto row = registry_.get(row_of(number)).get();
  if (!row) return false;
  shard.row = *row ? (*row)->modified : cluster::Revision();
  std::istringstream text(*row ? std::string((*row)->value.view()) : "0");
  Request take{.verb = Verb::take, .shard = number, .token = token, .item = {}};
  text >> take.item.version;
  if (take.item.version > token) return false;  // There is already a newer owner.
  std::vector<std::string> copies{std::istream_iterator<std::string>(text), {}};
  Answer all{.said = Said::missing, .item = {}};
  bool is_anyone_silent = false;
  for (std::size_t i = 0; i < copies.size() && !all.is_yes(); ++i) {
    all = copies[i] == name_ ? give(shard, take) : ask_copy(copies[i], take);
    if (all.said == Said::refused) return false;  // There is already a newer owner.
    is_anyone_silent |= all.said == Said::unsure || all.said == Said::unreachable;
  }
  if (!all.is_yes() && is_anyone_silent && std::chrono::steady_clock::now() < shard.patience) {
    return false;
  }
  if (!all.is_yes() && *row) ++lost_;  // Both copies are lost, so the shard starts empty.
  lock.lock();
  shard.items.unpack(std::move(all.item.value));
  shard.version = std::max(all.item.version, token << 20);  // Never a version that was used before.
  if (all.is_yes() || !*row) shard.whole = token;
  return true;
}

// Copies the whole shard to another copy and records it in the row for the next owner. Returns
// false if that is not possible now.
bool Cache::copy_to_second(std::uint32_t number, std::uint64_t token) {
  Shard& shard = shards_[number];
  Request all{.verb = Verb::keep, .shard = number, .token = token, .item = {}};
  std::unique_lock lock(shard.mutex);
  all.item.value = shard.items.pack();
  all.item.version = shard.version;
  lock.unlock();
  const std::vector<cluster::WorkMember> members = work_.members();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const cluster::WorkMember& other = members[(number + i) % members.size()];
    // Compares names, because the cluster may still list this copy from before a crash.
    if (other.name == name_ || other.is_leaving) continue;
    if (!ask_copy(other.name, all).is_yes()) continue;

    const std::string row = std::to_string(token) + ' ' + name_ + ' ' + other.name;
    cluster::Transaction change;
    change.when = {
        cluster::Compare::to_modified(row_of(number), cluster::Compare::Is::equal, shard.row)};
    change.then = {cluster::PutKey{.key = row_of(number), .value = cluster::Bytes(row.c_str())}};
    lock.lock();
    shard.second.clear();  // Writes stop until it is certain which copy has the shard.
    lock.unlock();
    auto changed = registry_.transact(change).get();
    if (!changed || !changed->succeeded) return false;
    lock.lock();
    shard.row = changed->revision;
    shard.second = other.name;
    return true;
  }
  return false;
}

Answer Cache::give(Shard& shard, const Request& request) {
  std::lock_guard lock(shard.mutex);
  const bool has_all = shard.whole != 0 && shard.whole >= request.item.version;
  if (request.token < shard.newest) return {.said = Said::refused, .item = {}};
  if (!has_all) return {.said = Said::missing, .item = {}};
  shard.newest = request.token;
  Answer all{.said = Said::yes, .item = {}};
  all.item.value = shard.items.pack();
  all.item.version = shard.version;
  return all;
}

bool Cache::keep(Shard& shard, const Request& all) {
  std::lock_guard lock(shard.mutex);
  if (all.token < shard.newest) return false;
  shard.newest = shard.whole = all.token;
  shard.version = all.item.version;
  shard.items.unpack(all.item.value);
  return true;
}
