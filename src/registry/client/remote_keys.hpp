// The encoding of requests and responses about users' keys for clients that are not members of the
// log. They are sent on the admin lane (api/wire/admin_body.hpp) of masters, and of registry
// members that serve clients.
//
// A command is sent as its log entry (keys_command.hpp), with its session's stamp and a request id
// that is ignored. A request for a list is sent in the same way, and begins with a byte that no
// command begins with. A watch is a sequence of requests; each starts at the revision after the
// last response. So no change is omitted or repeated, whichever member answers.
//
// All decoders accept arbitrary bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/keys.hpp"
#include "registry/keys/keys_command.hpp"

namespace cluster::registry {

// Requests the changes of a range from a revision on.
struct KeyWatchRequest {
  std::string space;
  KeyRange range;
  Revision from;  // Must not be 0.
  bool puts = true;
  bool deletes = true;
  bool wants_previous = false;

  friend bool operator==(const KeyWatchRequest&, const KeyWatchRequest&) = default;
};

// The changes, and the reason if the watch cannot continue.
struct KeyNews {
  WatchBatch batch;  // The next request continues after `upto`.
  std::optional<WatchEnd> end;

  friend bool operator==(const KeyNews&, const KeyNews&) = default;
};

// Maximum size of one response to a watch; the rest waits for the next request. A revision is never
// split.
inline constexpr std::size_t watch_answer_bytes = 4u << 20;

Bytes encode(const KeyWatchRequest&);
Result<KeyWatchRequest> decode_key_watch_request(ByteView);

Bytes encode(const KeyNews&);
Result<KeyNews> decode_key_news(ByteView);

// Requests the namespaces or the leases with a linearizable read. Leases are returned in parts,
// ordered by id, starting after `after`.
struct KeyListRequest {
  enum class Of : std::uint8_t { namespaces = 0, leases = 1 };

  Of of = Of::namespaces;
  LeaseId after;

  friend bool operator==(const KeyListRequest&, const KeyListRequest&) = default;
};
struct KeyListing {
  std::vector<NamespaceInfo> namespaces;
  std::vector<LeaseInfo> leases;
  bool has_more = false;

  friend bool operator==(const KeyListing&, const KeyListing&) = default;
};

Bytes encode(const KeyListRequest&);
bool is_key_list_request(ByteView);
Result<KeyListRequest> decode_key_list_request(ByteView);
Bytes encode(const KeyListing&);
Result<KeyListing> decode_key_listing(ByteView);

// Encodes the state's response; a refusal is a response too.
Bytes encode_answer(const Result<KeyAnswer>&);
Result<Result<KeyAnswer>> decode_answer(ByteView);

}  // namespace cluster::registry
