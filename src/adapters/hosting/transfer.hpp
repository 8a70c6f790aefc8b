// Turns the callbacks of the HTTP server into the blocking calls of an `Exchange`.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "runtime/http/http.hpp"

namespace cluster::hosting {

class Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  // `body` may be null. `stop` ends all waiting.
  Transfer(std::shared_ptr<http::HttpReply>, std::shared_ptr<http::HttpBody> body,
           std::stop_source stop);

  // A response after the beginning of a stream is an error, so it aborts the stream.
  void respond(http::HttpResponse);
  void begin_stream(http::HttpResponse head, bool is_raw);
  bool write(std::string_view);
  Result<std::string> read(const std::stop_token& cancel);
  void abort();
  void finish();

 private:
  std::stop_source stop_;

  std::mutex writing_;  // It keeps each write in one piece, and guards the next three members.
  std::shared_ptr<http::HttpReply> reply_;  // Null once it is used.
  std::shared_ptr<http::HttpStream> stream_;
  std::size_t undrained_ = 0;

  std::mutex mutex_;  // The server's thread takes it too.
  std::condition_variable_any changed_;
  std::shared_ptr<http::HttpBody> body_;  // Null after its end.
  std::optional<http::HttpPart> part_;
  bool is_reading_ = false;
  bool is_drained_ = false;
};

}  // namespace cluster::hosting
