#include "replog/driver/transit.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <variant>
#include <vector>

namespace cluster::replog {
namespace {

constexpr Duration transit_look_interval = std::chrono::milliseconds(10);

}  // namespace

// A response is repeated only for the same request, so it is known by its start alone.
std::optional<Transit::Load> Transit::load_of(const Message& message) {
  const auto starting_at = [](Key key) { return Load{key, key.first + 1}; };
  if (const auto* accept = std::get_if<Accept>(&message)) {
    return Load{{Content::accepted, term_of(accept->ballot), accept->first.value()},
                accept->first.value() + accept->values.size()};
  }
  if (const auto* forward = std::get_if<Forward>(&message); forward && !forward->items.empty()) {
    const auto [first, last] = std::ranges::minmax_element(forward->items, {}, &Forward::Item::tag);
    return Load{{Content::forwarded, term_of(forward->ballot), first->tag}, last->tag + 1};
  }
  if (const auto* told = std::get_if<LearnResponse>(&message); told && !told->entries.empty())
    return starting_at({Content::learned, 0, told->entries.front().position.value()});
  if (const auto* promised = std::get_if<Promised>(&message); promised && promised->granted)
    return starting_at({Content::promised, term_of(promised->ballot), promised->first.value()});
  if (const auto* chunk = std::get_if<SnapshotChunk>(&message); chunk && !chunk->data.empty())
    return starting_at({Content::snapshot, chunk->id, chunk->offset});
  if (const auto* copy = std::get_if<CopyMessage>(&message)) {
    if (const auto* chunk = std::get_if<CopyChunk>(&copy->body))
      return starting_at({Content::copy, copy->id, chunk->index});
  }
  return std::nullopt;
}

bool Transit::admit(Time now, NodeId to, Message& message) {
  const auto found = links_.find(to);
  if (found == links_.end() || found->second.parcels.empty()) return true;
  Link& link = found->second;
  if (link.looked_at + transit_look_interval <= now) look(now, to, link);
  if (auto* forward = std::get_if<Forward>(&message)) {
    std::erase_if(forward->items, [&](const Forward::Item& item) {
      return carries(now, to, link, {Content::forwarded, term_of(forward->ballot), item.tag});
    });
    return !forward->items.empty();
  }
  const auto load = load_of(message);
  if (!load) return true;
  // The news that an entry is chosen overtakes its Accept, and the member then asks for the entry.
  const Key as_accepted{Content::accepted, link.accepted_term, load->key.first};
  if (load->key.content == Content::learned && carries(now, to, link, as_accepted)) return false;
  return !carries(now, to, link, load->key);
}

void Transit::on_sent(Time now, NodeId to, const Load& load, std::uint64_t sent_bytes) {
  Link& link = links_[to];
  if (load.key.content == Content::accepted) link.accepted_term = load.key.series;
  link.parcels.insert_or_assign(load.key, Parcel{load.end, sent_bytes, now, now});
}

// A parcel lingers no longer than it has travelled, so a fast link holds no repetition back.
void Transit::look(Time now, NodeId to, Link& link) const {
  link.looked_at = now;
  const std::uint64_t departed = ports_.departed_bytes(to);
  for (auto at = link.parcels.begin(); at != link.parcels.end();) {
    Parcel& parcel = at->second;
    const bool has_arrived = parcel.sent_bytes <= departed;
    if (!has_arrived) parcel.seen_at = now;
    const Duration linger = std::min<Duration>(parcel.seen_at - parcel.sent_at, linger_);
    at = has_arrived && parcel.seen_at + linger <= now ? link.parcels.erase(at) : std::next(at);
  }
}

bool Transit::carries(Time now, NodeId to, Link& link, const Key& key) const {
  const auto is_listed = [&] {
    const auto after = link.parcels.upper_bound(key);
    if (after == link.parcels.begin()) return false;
    const auto& [start, parcel] = *std::prev(after);
    return start.content == key.content && start.series == key.series && key.first < parcel.end;
  };
  if (!is_listed()) return false;
  if (link.looked_at != now) look(now, to, link);
  return is_listed();
}

}  // namespace cluster::replog
