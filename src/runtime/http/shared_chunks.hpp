// Chunks that many streams send: encoded once, and sent from the same memory.
#pragma once

#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::http {

class SharedChunks {
 public:
  // None of them may be empty, because an empty chunk ends a response.
  explicit SharedChunks(const std::vector<std::string>& chunks);

  const Bytes& encoded() const { return encoded_; }  // Each chunk with its size.
  const Bytes& plain() const { return plain_; }      // For clients that do not know chunks.

 private:
  Bytes encoded_;
  Bytes plain_;
};

}  // namespace cluster::http
