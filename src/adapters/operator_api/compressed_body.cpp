#include "adapters/operator_api/compressed_body.hpp"

#include <google/protobuf/io/gzip_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <cstdint>
#include <string_view>
#include <utility>

#include "adapters/operator_api/api_request.hpp"
#include "runtime/http/limits.hpp"

namespace cluster::gateway {
namespace {

// The last four bytes say how long the contents are. Without them, the end of the data could be
// missing unnoticed.
std::uint32_t length_at_end(const std::string& compressed) {
  std::uint32_t length = 0;
  for (std::size_t i = 1; i <= 4 && i <= compressed.size(); ++i) {
    length = length << 8 | static_cast<unsigned char>(compressed[compressed.size() - i]);
  }
  return length;
}

}  // namespace

bool is_compressed(const HttpRequest& request) {
  const std::string_view encoding = request.header("content-encoding");
  return !encoding.empty() && encoding != "identity" && !request.incoming;
}

std::optional<HttpResponse> decompress_body(HttpRequest& request) {
  if (!is_compressed(request)) return std::nullopt;
  const std::string_view encoding = request.header("content-encoding");
  if (encoding != "gzip" && encoding != "x-gzip") {
    return refusal(415, "Expecting 'Content-Encoding' of gzip, or none");
  }
  using google::protobuf::io::GzipInputStream;
  google::protobuf::io::ArrayInputStream compressed(request.body.data(),
                                                    static_cast<int>(request.body.size()));
  GzipInputStream contents(&compressed, GzipInputStream::GZIP);
  const std::size_t size_max = http::HttpLimits().body_size_max;
  std::string body;
  const void* data = nullptr;
  int size = 0;
  while (contents.Next(&data, &size)) {
    if (body.size() + static_cast<std::size_t>(size) > size_max) {
      return refusal(413, "The body has more than 32 MiB without its compression");
    }
    body.append(static_cast<const char*>(data), static_cast<std::size_t>(size));
  }
  const bool is_complete = contents.ZlibErrorMessage() == nullptr &&
                           length_at_end(request.body) == static_cast<std::uint32_t>(body.size());
  if (!is_complete) return refusal(400, "The body is not valid gzip, or not complete");
  request.body = std::move(body);
  std::erase_if(request.headers, [](const auto& one) { return one.first == "content-encoding"; });
  return std::nullopt;
}

}  // namespace cluster::gateway
