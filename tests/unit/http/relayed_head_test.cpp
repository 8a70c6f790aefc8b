#include "runtime/http/relayed_head.hpp"

#include "runtime/http/request_reader.hpp"
#include "tests/catch.hpp"

namespace cluster::http {

TEST_CASE("a relayed connection has one request, with the relay's token", "[http][relay]") {
  const std::string version = GENERATE("1.0", "1.1");
  const std::string header =
      GENERATE("Connection: keep-alive", "Proxy-Connection: keep-alive",
               "AUTHORIZATION: Bearer other", "Upgrade: h2c", "Upgrade: tcp", "X: y\r\n folded");
  CAPTURE(version, header);
  const HttpLimits limits{.allows_upgrades = true};
  RequestReader reader(limits, {}, {});

  reader.read(
      relayed_head("POST /a HTTP/" + version + "\r\n" + header + "\r\nContent-Length: 2\r\n\r\n",
                   "own")
          .value());
  reader.read("{}GET /b HTTP/1.1\r\n\r\n");
  reader.read("GET /c HTTP/1.1\r\n\r\n");

  const HttpRequest request = reader.next().value().request;
  CHECK(request.header("authorization") == "Bearer own");
  CHECK(request.body == "{}");
  CHECK(!reader.next());
}

TEST_CASE("a head that a server might end elsewhere is not relayed", "[http][relay]") {
  for (const char* head :
       {"", "\r\n", "GET /\r\n\r\n", "GET / HTTP/1.1\r\n", "GET / HTTP/1.1\n\n\r\n\r\n",
        "GET / HTTP/1.1\r\nExpect: a\rb\r\n\r\n", "CONNECT / HTTP/1.1\r\n\r\n"}) {
    CAPTURE(head);
    CHECK(!relayed_head(head, "own"));
  }
}

}  // namespace cluster::http
