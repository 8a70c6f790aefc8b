#include "master/state/receipt_index.hpp"

namespace cluster {
namespace {

// Estimates the memory without `sizeof`, because all masters must get the same number.
std::size_t receipt_bytes(const ReceiptRecord& receipt) {
  constexpr std::size_t record = 512;
  constexpr std::size_t item = 128;
  const ChangedRow& row = receipt.row;
  std::size_t bytes = record * (receipt.terms.subject ? 2 : 1) + receipt.change.response.size() +
                      receipt.terms.note.size();
  for (const DocumentRecord& document : row.documents) bytes += document.value.size();
  for (const GrantRecord& grant : row.grants)
    bytes += item * (grant.rights.size() + grant.users.size());
  for (const RoleRecord& role : row.roles)
    bytes += item * (role.guarantee.size() + role.limit.size());
  for (const AgentRecord& agent : row.agents) {
    bytes += record * (1 + agent.reservations.size() + agent.volumes.size());
    for (const auto& [name, text] : agent.attributes) bytes += item + name.size() + text.size();
    for (const auto& [name, text] : agent.labels) bytes += item + name.size() + text.size();
  }
  return bytes;
}

}  // namespace

void ReceiptIndex::insert(const ReceiptRecord& receipt) { update(receipt, true); }
void ReceiptIndex::erase(const ReceiptRecord& receipt) { update(receipt, false); }

std::optional<std::uint64_t> ReceiptIndex::expired(WallTime now) const {
  if (oldest_.empty() || std::get<WallTime>(*oldest_.begin()) >= now) return std::nullopt;
  return std::get<2>(*oldest_.begin());
}

std::optional<std::uint64_t> ReceiptIndex::surplus(std::size_t bytes_max) const {
  if (bytes_ <= bytes_max) return std::nullopt;
  return std::get<2>(*owners_.at(owners_by_size_.rbegin()->second).receipts.begin());
}

void ReceiptIndex::update(const ReceiptRecord& receipt, bool is_added) {
  const std::uint64_t id = receipt.terms.owner;
  Owner& owner = owners_[id];
  if (!owner.receipts.empty()) oldest_.erase(*owner.receipts.begin());
  owners_by_size_.erase({owner.bytes, id});
  bytes_ -= owner.bytes;

  const Age age{receipt.terms.expires_at, receipt.position, receipt.change.key};
  if (is_added) {
    owner.receipts.insert(age);
    owner.bytes += receipt_bytes(receipt);
  } else {
    owner.receipts.erase(age);
    owner.bytes -= receipt_bytes(receipt);
  }

  if (owner.receipts.empty()) {
    owners_.erase(id);
    return;
  }
  oldest_.insert(*owner.receipts.begin());
  owners_by_size_.emplace(owner.bytes, id);
  bytes_ += owner.bytes;
}

}  // namespace cluster
