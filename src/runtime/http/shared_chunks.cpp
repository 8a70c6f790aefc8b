#include "runtime/http/shared_chunks.hpp"

#include <utility>

#include "runtime/http/response_text.hpp"

namespace cluster::http {

SharedChunks::SharedChunks(const std::vector<std::string>& chunks) {
  std::string encoded;
  std::string plain;
  for (const std::string& chunk : chunks) {
    encoded.append(chunk_head_text(chunk.size())).append(chunk).append("\r\n");
    plain += chunk;
  }
  encoded_ = Bytes(std::move(encoded));
  plain_ = Bytes(std::move(plain));
}

}  // namespace cluster::http
