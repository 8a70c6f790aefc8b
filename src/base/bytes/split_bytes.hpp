// A message in two buffers. Its body is shared with other messages and with a write to the disk, so
// none of them has to copy it or to compute its checksum again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "cluster/types.hpp"

namespace cluster {

struct SplitBytes {
  Bytes head;
  Bytes body{};
  std::uint32_t body_checksum = 0;  // CRC-32C.

  std::size_t size() const { return head.size() + body.size(); }

  Bytes joined() const {
    if (body.empty()) return head;
    std::string whole;
    whole.reserve(size());
    return Bytes(std::move(whole.append(head.view()).append(body.view())));
  }
};

}  // namespace cluster
