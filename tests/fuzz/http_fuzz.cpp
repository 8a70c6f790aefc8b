// link: cluster::http
// runs: 50000
// Reads HTTP requests. However the bytes are split, the same requests are understood. The bodies of
// requests for /stream are passed on while they arrive.
//
// The first byte of an input says where it is split.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "runtime/http/request_reader.hpp"

namespace {

using namespace cluster;

std::string read_parts(ByteView first, ByteView second) {
  const http::HttpLimits limits{
      .header_size_max = 1000, .body_size_max = 1000, .allows_upgrades = true};
  http::RequestReader reader(limits,
                             [](const http::HttpRequest& head) { return head.path == "/stream"; });
  std::vector<http::ReceivedRequest> requests;
  for (ByteView part : {first, second}) {
    reader.read(part);
    while (auto one = reader.next()) requests.push_back(*std::move(one));
  }
  std::string understood;
  for (const auto& one : requests) {
    understood += one.request.method + one.request.path + one.request.body + '\n';
    for (const auto& [name, value] : one.request.headers) understood += name + value;
    if (!one.incoming) continue;
    understood += one.incoming->bytes + std::to_string(static_cast<int>(one.incoming->state));
  }
  if (reader.refusal()) CLUSTER_CHECK(reader.refusal()->status >= 400, "a refusal is an error");
  return understood;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const ByteView text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::size_t split = text.empty() ? 0 : data[0] % text.size();
  CLUSTER_CHECK(read_parts(text, {}) == read_parts(text.substr(0, split), text.substr(split)),
                "the place of the split has no effect");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"\nGET /a%20b?x=1&y=%zz HTTP/1.1\r\nHost: h\r\n\r\nGET /2 HTTP/1.0\r\n\r\n",
          "0POST / HTTP/1.1\r\nContent-Length: 4\r\n\r\nbody",
          "PPOST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n",
          "SPOST /stream HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\nGET "
          "/stream "
          "HTTP/1.1\r\n\r\n",
          "0GET /\xc3\xa4 HTTP/1.1\r\nA: b\r\n c\r\n\r\n\r\nGET / HTTP/1.1\r\nConnection: "
          "close\r\n\r\nx",
          ",POST / HTTP/1.1\nA: b\nContent-Length: 2\r\n\n\nxGET / HTTP/1.0\r\nA: b\n\n",
          "@POST / HTTP/1.1\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}raw\r\n",
          " CONNECT h:1 HTTP/1.1\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n"};
}
