#include "replog/protocol/acceptor.hpp"

#include <algorithm>

namespace cluster::replog {

Acceptor::Acceptor(NodeId self, const Recovered& recovered, std::size_t answer_bytes_max)
    : self_(self),
      promised_(recovered.promised),
      window_(recovered.first),
      answer_bytes_max_(answer_bytes_max) {
  for (const LogEntry& entry : recovered.entries) window_.put(entry);
}

void Acceptor::on(NodeId from, const Prepare& prepare, Position chosen_end, Effects& effects) {
  if (prepare.ballot < promised_) {
    effects.now.push_back(Send{from, Promised{.ballot = prepare.ballot, .promised = promised_}});
    return;
  }
  if (prepare.ballot > promised_) {
    promised_ = prepare.ballot;
    effects.changes.push_back(SetPromise{promised_});
  }
  Promised response{.ballot = prepare.ballot,
                    .granted = true,
                    .promised = promised_,
                    .chosen_end = chosen_end,
                    .first = prepare.from,
                    .next = prepare.from,
                    .end = std::max(prepare.from, end())};
  if (prepare.from < window_.first()) {
    Position end = window_.first();
    effects.then.push_back(SendStored{from, std::move(response), prepare.from, end});
    return;
  }
  response.entries = window_.range(response.first, response.end, answer_bytes_max_, response.next);
  effects.then.push_back(Send{from, std::move(response)});
}

void Acceptor::on(NodeId from, const Accept& accept, Position chosen_end, Effects& effects) {
  Position end = accept.first.plus(accept.values.size());
  if (accept.ballot < promised_) {
    effects.now.push_back(Send{
        from,
        Accepted{
            .ballot = accept.ballot, .promised = promised_, .first = accept.first, .end = end}});
    return;
  }
  if (accept.ballot > promised_) {
    promised_ = accept.ballot;
    effects.changes.push_back(SetPromise{promised_});
  }
  const EntryGroup offered{accept.first, accept.ballot,
                           is_witness_ ? accept.values.bare() : accept.values};
  Position new_from = std::max(accept.first, chosen_end);
  for (Position at = new_from; at < std::min(end, window_.end()); at = at.next()) {
    const EntryGroup* held = window_.group_at(at);
    if (held == nullptr || held->ballot < accept.ballot) continue;
    if (new_from < at) keep(offered.slice(new_from, at), effects);
    new_from = at.next();
  }
  if (new_from < end) keep(offered.slice(new_from, end), effects);
  effects.then.push_back(Send{from, Accepted{.ballot = accept.ballot,
                                             .granted = true,
                                             .promised = promised_,
                                             .first = accept.first,
                                             .end = end}});
}

void Acceptor::keep(EntryGroup group, Effects& effects) {
  CLUSTER_CHECK(group.ballot == promised_, "values are accepted only at the promised ballot",
                group.ballot, promised_);
  effects.changes.emplace_back(std::in_place_type<PutGroup>, PutGroup{group});
  window_.put_group(std::move(group));
}

void Acceptor::restore(const LogEntry& entry, Effects& effects) {
  LogEntry restored{.position = entry.position, .ballot = entry.ballot, .value = kept(entry.value)};
  effects.changes.push_back(PutEntry{restored});
  if (restored.position >= window_.first()) window_.put(restored);
}

bool Acceptor::keep_chosen(const LogEntry& entry, Effects& effects) {
  const auto held = window_.find(entry.position);
  // An entry accepted at the ballot of the choice or a later one has the chosen value: P2c.
  bool is_held = held && held->ballot >= entry.ballot;
  if (is_held && !held->value.is_same_as(entry.value)) return false;
  bool is_whole =
      is_held && (!held->value.is_payload_omitted || is_witness_ || entry.value.is_payload_omitted);
  if (is_whole) return true;
  LogEntry chosen{.position = entry.position,
                  .ballot = is_held ? held->ballot : entry.ballot,
                  .value = kept(entry.value)};
  effects.changes.push_back(PutEntry{chosen});
  window_.put(chosen);
  return true;
}

}  // namespace cluster::replog
