// link: cluster::v1client
// Reads arbitrary bytes as the response of a Mesos master. They are refused, or mean the same
// however the network cuts them into pieces.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/v1client/protobuf.hpp"
#include "adapters/v1client/record_decoder.hpp"
#include "base/check.hpp"
#include "runtime/http/response_decoder.hpp"

namespace {

using namespace cluster;
using namespace cluster::v1client;

struct DecodedResponse {
  bool is_valid = true;
  std::string body;
  std::vector<std::string> records;
  friend bool operator==(const DecodedResponse&, const DecodedResponse&) = default;
};

DecodedResponse decode_pieces(std::string_view bytes, std::size_t size) {
  DecodedResponse decoded;
  cluster::http::ResponseDecoder response;
  RecordDecoder records;
  for (std::size_t at = 0; at < bytes.size() && decoded.is_valid; at += size) {
    std::string part;
    decoded.is_valid = response.push(bytes.substr(at, size), part).has_value();
    decoded.body += part;
  }
  if (!decoded.is_valid) return {.is_valid = false, .body = {}, .records = {}};
  for (std::size_t at = 0; at < decoded.body.size(); at += size) {
    if (!records.push(std::string_view(decoded.body).substr(at, size), decoded.records)) break;
  }
  return decoded;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const DecodedResponse whole = decode_pieces(bytes, size + 1);
  CLUSTER_CHECK(decode_pieces(bytes, 1) == whole, "pieces mean the same as the whole");
  for (const auto& record : whole.records) without(record, 1);

  const std::string rest = without(bytes, 1);
  CLUSTER_CHECK(!find_bytes(rest, 1) && without(rest, 1) == rest, "a removed field is gone");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const std::string event = MessageWriter()
                                .number(1, 2)
                                .bytes(3,
                                       "\x0a\x01"
                                       "a")
                                .take();
  const std::string record = std::to_string(event.size()) + "\n" + event;
  return {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + std::to_string(record.size()) +
              "\r\n" + record + "\r\n0\r\n\r\n",
          "HTTP/1.1 307 Temporary Redirect\r\nLocation: //a:1/\r\nContent-Length: 2\r\n\r\nab",
          event};
}
