// Turns the buckets that an agent receives into changes of groups and of the task network. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/discovery_messages.hpp"

namespace cluster::dns {

class DiscoveryView {
 public:
  // Returns all rows for the first update, and later only what differs. After an error, the view
  // must be replaced by a new one.
  Result<wire::InstanceRows> apply(const wire::DiscoveryUpdate&);

 private:
  using Tasks = std::multimap<std::uint32_t, wire::NetworkTask>;  // By address.
  using Network = std::map<std::string, wire::NetworkRow>;
  struct Contents;
  std::vector<wire::NetworkRow> change_network(const Contents& before, const Contents& after);

  std::map<std::uint64_t, std::map<std::uint8_t, Bytes>> topics_;
  Tasks tasks_;
  Network network_;
  bool has_begun_ = false;
};

}  // namespace cluster::dns
