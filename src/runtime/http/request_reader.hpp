// Turns received bytes into HTTP/1.x requests. Uses no socket.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/types.hpp"
#include "runtime/http/http.hpp"
#include "runtime/http/limits.hpp"

namespace cluster::http {

// A body that is passed on while it arrives. The reader adds to it.
struct IncomingBody {
  std::string bytes{};  // Received, and not yet taken.
  HttpBodyState state = HttpBodyState::open;
};

struct ReceivedRequest {
  HttpRequest request;
  bool keeps_alive = true;                   // The connection may be used for further requests.
  bool takes_chunks = true;                  // False for HTTP/1.0.
  bool wants_only_head = false;              // The method is HEAD.
  std::shared_ptr<IncomingBody> incoming{};  // Null: the request contains its whole body.
  bool is_expecting = false;  // The client waits for permission to send the incoming body.
  bool is_upgrade = false;    // `incoming` has all input after the request and its body.
};

class RequestReader {
 public:
  // `is_streamed` selects the requests that are returned before their bodies; none: no request.
  explicit RequestReader(const HttpLimits&,
                         std::function<bool(const HttpRequest&)> is_streamed = {},
                         std::function<bool(const HttpRequest&)> has_raw_input = {});
  ~RequestReader();
  RequestReader(const RequestReader&) = delete;
  RequestReader& operator=(const RequestReader&) = delete;

  // Reads the next bytes, which may end anywhere in a request.
  void read(ByteView bytes);
  // The client sends nothing more.
  void end();
  // Returns the next request.
  std::optional<ReceivedRequest> next();
  // Returns the response to invalid input, after which nothing more is read.
  const std::optional<HttpResponse>& refusal() const { return refusal_; }

  // True while there is a part of a request that `next` will return when it is complete.
  bool is_within_request() const { return is_within_; }
  // True once for a client that waits for permission to send its body (Expect: 100-continue).
  bool take_expectation();

 private:
  friend struct ReaderCallbacks;
  struct Parser;

  void read_line(ByteView);     // The target or headers: a line, or a part of one.
  std::size_t parse(ByteView);  // Returns how much was read: all, or up to the end of a request.
  void refuse(int status, std::string why);
  bool add_to_header(std::size_t size);  // Returns false if the headers are too long.
  bool on_headers();
  bool on_body(ByteView);
  void on_complete();
  void lose_body();

  const HttpLimits& limits_;
  const std::function<bool(const HttpRequest&)> is_streamed_;
  const std::function<bool(const HttpRequest&)> has_raw_input_;
  std::unique_ptr<Parser> parser_;
  ReceivedRequest current_;
  std::size_t header_size_ = 0;
  bool is_in_first_line_ = true;  // Its end was not read, or no request has begun.
  bool has_plain_ends_ = false;   // The first line ended with LF alone.
  bool is_after_cr_ = false;      // The last byte that `read_line` got was a CR.
  bool is_in_value_ = false;      // The last part of a header was of its value.
  bool has_headers_ = false;      // All headers of `current_` were read.
  bool is_within_ = false;
  bool is_expecting_ = false;
  bool is_upgraded_ = false;
  std::shared_ptr<IncomingBody> incoming_;  // The body that arrives now, if `next` returned it.
  std::deque<ReceivedRequest> complete_;
  std::optional<HttpResponse> refusal_;
};

}  // namespace cluster::http
