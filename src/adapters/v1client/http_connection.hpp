// One HTTP/1.1 connection, used by one thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "adapters/v1client/channel.hpp"
#include "cluster/types.hpp"
#include "runtime/http/response_decoder.hpp"

namespace cluster::v1client {

using http::HttpHead;
using HttpHeaders = decltype(HttpHead::headers);

class HttpConnection {
 public:
  // `dialer` and `interrupt` must outlive the connection.
  static Result<std::unique_ptr<HttpConnection>> open(Dialer& dialer, const Endpoint& server,
                                                      Deadline, const Interrupt& interrupt);

  // Sends a request and returns the head of its response. Read the whole body before the next
  // request.
  Result<HttpHead> post(const std::string& path, const HttpHeaders& headers, std::string_view body,
                        Deadline);
  // Returns the next part of the body; empty at its end.
  Result<std::string> read(Deadline);
  Result<std::string> read_all(Deadline);

  // True if the connection can take a request. The server may have closed it meanwhile.
  bool is_ready();

 private:
  HttpConnection(std::unique_ptr<Channel> channel, const Endpoint& server)
      : channel_(std::move(channel)), server_(server) {}
  Result<void> receive(Deadline);  // Decodes what arrives next.

  const std::unique_ptr<Channel> channel_;
  const Endpoint server_;
  http::ResponseDecoder decoder_;
  std::string body_;  // Received, but not yet read.
  bool is_first_ = true;
};

}  // namespace cluster::v1client
