// The agent's end of the discovery protocol (api/wire/discovery_messages.hpp). It keeps only
// digests; `DiscoveryView` keeps the rows. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "api/wire/discovery_messages.hpp"

namespace cluster::dns {

class DiscoveryCursor {
 public:
  // Sets the fields of the next request that describe what the agent has.
  void describe(wire::GetInstances&) const;
  // Takes the response to that request. After an error, the cursor must be replaced by a new one.
  Result<void> on(const wire::DiscoveryUpdate&);

  // True if the last response has brought the agent up to date.
  bool is_current() const { return is_current_; }
  std::uint64_t digest() const { return digest_; }

 private:
  struct Topic {
    std::uint64_t digest = 0;
    std::vector<std::pair<std::uint8_t, std::uint64_t>> buckets{};
    bool is_unknown = false;  // The leader has asked for `buckets`.
  };

  std::map<std::uint64_t, Topic> topics_;
  std::uint64_t digest_ = 0;
  bool is_current_ = false;
};

}  // namespace cluster::dns
