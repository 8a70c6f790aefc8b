// Decodes HTTP/1.1 responses with llhttp, from pieces of any size.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::http {

struct HttpHead {
  int status = 0;
  std::vector<std::pair<std::string, std::string>> headers{};  // Names are in lower case.

  std::string_view header(std::string_view name) const;  // Empty if there is none.
};

// Decodes one response. Interim responses (1xx) before it are skipped.
class ResponseDecoder {
 public:
  ResponseDecoder();
  ResponseDecoder& operator=(ResponseDecoder&&) noexcept;
  ~ResponseDecoder();

  // Appends the part of the body that `data` contains to `body`. Fails with `protocol`.
  // `chunk_ends` gets the size of `body` at the end of each chunk.
  Result<void> push(std::string_view data, std::string& body,
                    std::vector<std::size_t>* chunk_ends = nullptr);
  // The server has closed the connection. Fails unless the response is complete now.
  Result<void> end();

  bool has_head() const;
  const HttpHead& head() const;
  bool is_complete() const;

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
};

}  // namespace cluster::http
