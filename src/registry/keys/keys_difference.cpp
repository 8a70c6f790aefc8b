#include "registry/keys/keys_difference.hpp"

#include <set>

namespace cluster::registry {
namespace {

std::string both_sides(const std::string& name, const std::string& here, const std::string& there) {
  return name + "\nhere:  " + here + "\nthere: " + there + "\n";
}

std::string text_of(const KeyRecord* record) {
  if (!record) return "nothing";
  const RecordFields& fields = record->fields();
  return std::to_string(record->value().size()) + " bytes, created " +
         std::to_string(fields.created.value()) + ", modified " +
         std::to_string(fields.modified.value()) + ", version " + std::to_string(fields.version) +
         ", lease " + std::to_string(fields.lease.value());
}

std::string text_of(const KeyLease* lease) {
  if (!lease) return "nothing";
  return "ttl " + std::to_string(lease->ttl.count()) + " us, renewed " +
         std::to_string(lease->renewals) + " times";
}

std::string text_of(const KeysState& keys) {
  return "revision " + std::to_string(keys.revision().value()) + ", compacted " +
         std::to_string(keys.compacted().value());
}

std::string difference_of_space(const KeySpace* here, const KeySpace* there) {
  static const KeyTree nothing;
  auto ours = (here ? here->live : nothing).begin();
  auto theirs = (there ? there->live : nothing).begin();
  while (!ours.at_end() || !theirs.at_end()) {
    const KeyRecord* mine = ours.at_end() ? nullptr : (*ours).get();
    const KeyRecord* other = theirs.at_end() ? nullptr : (*theirs).get();
    if (mine && other && mine->key() != other->key()) {
      (mine->key() < other->key() ? other : mine) = nullptr;
    }
    if (!mine || !other || mine->row() != other->row()) {
      return both_sides("key " + std::string((mine ? mine : other)->key()), text_of(mine),
                        text_of(other));
    }
    ours.next();
    theirs.next();
  }
  return {};
}

}  // namespace

std::string first_difference(const KeysState& here, const KeysState& there) {
  if (text_of(here) != text_of(there)) return both_sides("the keys", text_of(here), text_of(there));
  std::set<SpaceId> spaces;
  for (const KeysState* state : {&here, &there}) {
    state->each_space([&](const KeySpace& space) { spaces.insert(space.id); });
  }
  for (SpaceId space : spaces) {
    auto found = difference_of_space(here.find_space(space), there.find_space(space));
    if (!found.empty()) return found;
  }
  std::set<LeaseId> leases;
  for (const auto& [id, lease] : here.leases()) leases.insert(id);
  for (const auto& [id, lease] : there.leases()) leases.insert(id);
  for (LeaseId id : leases) {
    const std::string ours = text_of(here.find_lease(id));
    const std::string theirs = text_of(there.find_lease(id));
    if (ours != theirs) return both_sides("lease " + std::to_string(id.value()), ours, theirs);
  }
  return here.digest() == there.digest()
             ? std::string()
             : both_sides("the keys", "another history, or other answers of sessions", "");
}

}  // namespace cluster::registry
