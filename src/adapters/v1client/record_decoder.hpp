// Decodes the records in the body of a response, from pieces of any size.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::v1client {

// Decodes RecordIO: each record is its size as decimal text, a line feed, and that many bytes.
class RecordDecoder {
 public:
  // Appends the records that are complete now. Fails with `protocol`.
  Result<void> push(std::string_view data, std::vector<std::string>& records);

 private:
  std::string size_text_;
  std::string record_;
  std::uint64_t left_ = 0;  // Bytes of the record that are still to come; 0: a size comes next.
};

}  // namespace cluster::v1client
