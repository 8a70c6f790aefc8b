// Tests which requests are understood, however their bytes arrive, and which are refused.
#include "runtime/http/request_reader.hpp"

#include "tests/catch.hpp"

namespace cluster::http {
namespace {

constexpr std::string_view post =
    "POST /a%20b?x=1&y=a+b%26 HTTP/1.1\r\nHost: h\r\nAccept: one\r\nACCEPT: two\r\n"
    "Content-Length: 4\r\n\r\nbody";

int refusal_of(const HttpLimits& limits, std::string_view bytes) {
  RequestReader reader(limits);
  reader.read(bytes);
  return reader.refusal() ? reader.refusal()->status : 0;
}

}  // namespace

TEST_CASE("a request is read whole, wherever its bytes are split", "[http]") {
  const HttpLimits limits;
  for (std::size_t split = 0; split <= post.size(); ++split) {
    RequestReader reader(limits);
    reader.read(post.substr(0, split));
    reader.read(post.substr(split));
    const auto received = reader.next();
    REQUIRE(received);
    const HttpRequest& request = received->request;
    CHECK(request.method == "POST");
    CHECK(request.path == "/a b");
    CHECK(request.target == "/a%20b?x=1&y=a+b%26");
    CHECK(request.parameters == std::map<std::string, std::string>{{"x", "1"}, {"y", "a b&"}});
    CHECK(request.header("accept") == "two");
    CHECK(request.body == "body");
    CHECK(received->keeps_alive);
    CHECK(!reader.next());
  }
}

TEST_CASE("requests may follow each other without a pause", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read("GET /1 HTTP/1.1\r\n\r\nGET http://host:1/2 HTTP/1.1\r\nConnection: close\r\n\r\n");
  CHECK(reader.next()->request.path == "/1");
  const auto second = reader.next();
  CHECK(second->request.target == "/2");
  CHECK(!second->keeps_alive);
}

TEST_CASE("a body may come in chunks", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n");
  CHECK(reader.is_within_request());
  reader.read("2\r\nde\r\n0\r\nTrailer: x\r\n\r\n");
  CHECK(reader.next()->request.body == "abcde");
}

TEST_CASE("what is no HTTP or too large is refused with the fitting status", "[http]") {
  const HttpLimits limits{.header_size_max = 100, .body_size_max = 10};
  CHECK(refusal_of(limits, "hello\r\n\r\n") == 400);
  CHECK(refusal_of(limits, "GET / HTTP/1.1\r\nA: " + std::string(100, 'x')) == 431);
  CHECK(refusal_of(limits, "POST / HTTP/1.1\r\nContent-Length: 11\r\n\r\n") == 413);
  CHECK(refusal_of(limits,
                   "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nb\r\n12345678901") == 413);
  // Two lengths would let a proxy and this server disagree where the next request begins.
  CHECK(refusal_of(limits,
                   "POST / HTTP/1.1\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n") ==
        400);
}

TEST_CASE("what another server may read differently is refused", "[http]") {
  const std::string_view request = GENERATE(
      // Which bytes are the body?
      "Content-Length: 1\r\nContent-Length: 1\r\n\r\nx",
      "Content-Length: 1\r\nContent-Length: 2\r\n\r\nx", "Content-Length: 1, 1\r\n\r\nx",
      "Content-Length: +1\r\n\r\nx", "Content-Length : 1\r\n\r\nx",
      "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n0\r\n\r\n",
      "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", "Transfer-Encoding: gzip\r\n\r\n",
      "Transfer-Encoding: chunked, gzip\r\n\r\n0\r\n\r\n",
      "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
      // Where does a line end?
      "A: b\nB: c\r\n\r\n", "A: b\rB: c\r\n\r\n", "A:\rB: c\r\n\r\n",
      // What is a header?
      " A: b\r\n\r\n", "A B: c\r\n\r\n", ": b\r\n\r\n", "A\r\n\r\n", "A: \x01\r\n\r\n",
      // Where does a chunk end?
      "Transfer-Encoding: chunked\r\n\r\n1\r\nxyz0\r\n\r\n",
      "Transfer-Encoding: chunked\r\n\r\n1\nx\r\n0\r\n\r\n",
      "Transfer-Encoding: chunked\r\n\r\n1;a\nx\r\n0\r\n\r\n",
      "Transfer-Encoding: chunked\r\n\r\n0x1\r\nx\r\n0\r\n\r\n",
      "Transfer-Encoding: chunked\r\n\r\n10000000000000001\r\nx\r\n0\r\n\r\n");
  CAPTURE(request);
  CHECK(refusal_of({}, "POST / HTTP/1.1\r\n" + std::string(request)) == 400);
}

TEST_CASE("all lines before a body may end with LF alone, as people write them by hand", "[http]") {
  const HttpLimits limits;
  const std::string_view text =
      "\nPOST /1 HTTP/1.1\nA: b\nC:\nContent-Length: 4\r\n\na\nb\n"
      "GET /2 HTTP/1.1\r\nA: b\r\n\r\n"
      "GET /3 HTTP/1.0\n\n";
  for (std::size_t split = 0; split <= text.size(); ++split) {
    CAPTURE(split);
    RequestReader reader(limits);
    reader.read(text.substr(0, split));
    reader.read(text.substr(split));
    const auto first = reader.next();
    REQUIRE(first);
    CHECK(first->request.header("a") == "b");
    CHECK(first->request.body == "a\nb\n");
    const auto second = reader.next();
    REQUIRE(second);
    CHECK(second->request.path == "/2");
    const auto third = reader.next();
    REQUIRE(third);
    CHECK(third->request.path == "/3");
    CHECK(!third->keeps_alive);
    CHECK(!reader.refusal());
  }
  CHECK(refusal_of(limits, "GET / HTTP/1.1\nA: b\rB: c\n\n") == 400);
  // The first line of each request decides.
  CHECK(refusal_of(limits, "GET / HTTP/1.1\n\nGET / HTTP/1.1\r\nA: b\nB: c\r\n\r\n") == 400);
}

// RFC 9112, section 5.2, allows both.
TEST_CASE("folded lines are understood by llhttp 8, and rejected by llhttp 9", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read(
      "POST /1 HTTP/1.1\r\nA: b\r\n c\r\nTransfer-Encoding:\r\n "
      "chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n");
  const auto received = reader.next();
  if (CLUSTER_LLHTTP_MAJOR < 9) {
    REQUIRE(received);
    CHECK(received->request.header("a") == "b c");
    CHECK(received->request.body == "x");
  } else {
    CHECK(!received);
    REQUIRE(reader.refusal());
    CHECK(reader.refusal()->status == 400);
  }
}

TEST_CASE("extensions of chunks and offers of other protocols are understood", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read(
      "POST /1 HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
      "1;a=b\r\nx\r\n0\r\n\r\n"
      "GET /2 HTTP/1.1\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n"
      "CONNECT h:1 HTTP/1.1\r\n\r\nGET /4 HTTP/1.1\r\n\r\n");
  const auto first = reader.next();
  REQUIRE(first);
  CHECK(first->request.body == "x");
  CHECK(reader.next()->request.path == "/2");
  CHECK(reader.next()->request.method == "CONNECT");
  CHECK(reader.next()->request.path == "/4");
  CHECK(!reader.refusal());
}

TEST_CASE("a target may have any characters, also without encoding", "[http]") {
  const HttpLimits limits;
  const std::string_view text = "\r\nGET /\u00e4?x=\u00f6 HTTP/1.1\r\nA: \u00fc\r\n\r\n";
  for (std::size_t split = 0; split <= text.size(); ++split) {
    RequestReader reader(limits);
    reader.read(text.substr(0, split));
    reader.read(text.substr(split));
    reader.read(text);
    for (int i = 0; i < 2; ++i) {
      const auto received = reader.next();
      REQUIRE(received);
      CHECK(received->request.path == "/\u00e4");
      CHECK(received->request.parameters.at("x") == "\u00f6");
      CHECK(received->request.header("a") == "\u00fc");
    }
  }
}

TEST_CASE("nothing counts after a request that ends the connection", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read("GET /1 HTTP/1.1\r\nConnection: close\r\n\r\nGET /2 HTTP/1.1\r\n\r\n");
  reader.read("GET /3 HTTP/1.1\r\n\r\n");
  CHECK(reader.next()->request.path == "/1");
  CHECK(!reader.next());
  CHECK(!reader.refusal());
}

TEST_CASE("a selected request is returned before its body, which may be longer than others",
          "[http]") {
  const HttpLimits limits{.body_size_max = 3};
  RequestReader reader(limits, [](const HttpRequest& head) { return head.path == "/stream"; });
  reader.read("POST /stream HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
  const auto received = reader.next();
  REQUIRE(received);
  CHECK(received->request.method == "POST");
  CHECK(!reader.is_within_request());
  const auto body = received->incoming;
  REQUIRE(body);

  reader.read("3\r\nabc\r\n2\r\nd");
  CHECK(body->bytes == "abcd");
  CHECK(body->state == HttpBodyState::open);
  reader.read("e\r\n0\r\n\r\nPOST / HTTP/1.1\r\nContent-Length: 1\r\n\r\nx");
  CHECK(body->bytes == "abcde");
  CHECK(body->state == HttpBodyState::complete);
  const auto next = reader.next();
  CHECK(next->request.body == "x");
  CHECK(!next->incoming);
}

TEST_CASE("the rest of an incoming body is lost with the client, and after invalid bytes",
          "[http]") {
  const HttpLimits limits;
  const auto all = [](const HttpRequest&) { return true; };
  const std::string_view head = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  RequestReader left(limits, all);
  left.read(head);
  left.end();
  CHECK(left.next()->incoming->state == HttpBodyState::lost);
  RequestReader invalid(limits, all);
  invalid.read(head);
  invalid.read("no size\r\n");
  CHECK(invalid.refusal()->status == 400);
  CHECK(invalid.next()->incoming->state == HttpBodyState::lost);
}

TEST_CASE("a client that waits for permission to send a body gets it once", "[http]") {
  const HttpLimits limits;
  RequestReader reader(limits);
  reader.read("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n");
  CHECK(reader.take_expectation());
  CHECK(!reader.take_expectation());
  reader.read("x");
  CHECK(reader.next()->request.body == "x");
}

}  // namespace cluster::http
