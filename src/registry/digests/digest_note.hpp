// Log entries that compare the replicas' states without changing them. The leader periodically
// appends a `CompareDigests`, whose position defines the state to compare. Every replica then
// appends a `ReportDigest` with its digest at that position and the newest format that it reads.
// See digest_check.hpp and format_agreement.hpp.
//
// A replica that does not know these entries cannot decode them, and skips them.
#pragma once

#include <cstdint>
#include <variant>

#include "base/bytes/row_hash.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::registry {

struct CompareDigests {
  std::uint64_t term = 0;  // Term of the leader that asks.
  friend bool operator==(const CompareDigests&, const CompareDigests&) = default;
};
struct ReportDigest {
  Position at;  // Position of the CompareDigests.
  NodeId member;
  std::uint32_t version = 0;  // `digest_version`.
  Digest digest{};
  std::uint32_t reads = 0;  // The newest format of the state that the member reads.
  friend bool operator==(const ReportDigest&, const ReportDigest&) = default;
};
using DigestNote = std::variant<CompareDigests, ReportDigest>;

Bytes encode(const DigestNote&);
Result<DigestNote> decode_digest_note(ByteView);

}  // namespace cluster::registry
