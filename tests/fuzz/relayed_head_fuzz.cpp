// link: cluster::http
// Whatever a task sends to its Docker socket, the master reads at most one request, with its token.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "runtime/http/relayed_head.hpp"
#include "runtime/http/request_reader.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster::http;
  const std::string input(reinterpret_cast<const char*>(data), size);
  const HttpLimits limits{.allows_upgrades = true};
  for (const char* start : {"", "POST / HTTP/1.0\r\n", "POST / HTTP/1.1\r\n"}) {
    const std::string sent = start + input + "\r\n\r\nGET / HTTP/1.1\r\n\r\n";
    const std::size_t end = sent.find("\r\n\r\n") + 4;
    const auto head = relayed_head(sent.substr(0, end), "own");
    if (!head) continue;
    RequestReader reader(limits, {}, {});
    reader.read(*head + sent.substr(end));
    const auto first = reader.next();
    if ((first && first->request.header("authorization") != "Bearer own") || reader.next())
      std::abort();
  }
  return 0;
}
