// Remembers which entries are on their way to each member, so that none is sent twice at once.
//
// The protocol repeats whatever is not answered within a few heartbeats. On a narrow link a large
// message needs longer than that, and its repetitions would fill the link for good. Dropping them
// is safe, because any message may be lost. See docs/PROTOCOL.md, "Narrow links". Node thread only.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>

#include "replog/ports.hpp"

namespace cluster::replog {

class Transit {
 public:
  enum class Content : std::uint8_t { accepted, learned, promised, forwarded, snapshot, copy };
  // Names a position, the tag of an append, an offset or a chunk.
  struct Key {
    Content content{};
    std::uint64_t series = 0;  // The term of a ballot, or the id of a snapshot or a copy.
    std::uint64_t first = 0;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  // A message carries what lies between its key and `end`.
  struct Load {
    Key key;
    std::uint64_t end = 0;
  };
  static std::optional<Load> load_of(const Message&);  // None: the message carries no data.

  // A slow message counts for up to `linger` after its arrival, while the member reads and stores
  // it.
  Transit(const Ports& ports, Duration linger) : ports_(ports), linger_(linger) {}

  // Returns false if the message would only repeat one that is in transit. Removes such appends
  // from a `Forward`.
  bool admit(Time now, NodeId to, Message&);
  // `sent_bytes` is the result of `Ports::send`.
  void on_sent(Time now, NodeId to, const Load&, std::uint64_t sent_bytes);

 private:
  struct Parcel {
    std::uint64_t end = 0;
    std::uint64_t sent_bytes = 0;  // It has arrived when this many bytes have departed.
    Time sent_at;
    Time seen_at;  // When it was last seen in transit.
  };
  struct Link {
    std::map<Key, Parcel> parcels;
    std::uint64_t accepted_term = 0;  // The term of the latest `Accept`.
    Time looked_at = Time::min();
  };

  void look(Time now, NodeId, Link&) const;
  bool carries(Time now, NodeId, Link&, const Key&) const;

  const Ports& ports_;
  const Duration linger_;
  std::map<NodeId, Link> links_;
};

}  // namespace cluster::replog
