#include "runtime/http/response_decoder.hpp"
#include "adapters/v1client/record_decoder.hpp"

#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::v1client;
using cluster::http::ResponseDecoder;

namespace {

// Decodes a response that arrives in pieces of `size` bytes.
std::string decode(const std::string& response, std::size_t size, ResponseDecoder& decoder) {
  std::string body;
  for (std::size_t at = 0; at < response.size(); at += size) {
    REQUIRE(decoder.push(std::string_view(response).substr(at, size), body).has_value());
  }
  return body;
}

std::string refusal_of(const std::string& response) {
  ResponseDecoder decoder;
  std::string body;
  const auto decoded = decoder.push(response, body);
  return decoded ? "accepted" : decoded.error().context;
}

}  // namespace

TEST_CASE("an HTTP response is decoded from pieces of any size", "[v1client][http]") {
  const std::string chunked =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nMesos-Stream-Id:  abc \r\n"
      "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\nA;x=y\r\n wonderful\r\n0\r\nTrailer: "
      "1\r\n\r\n";
  for (const std::size_t size : {1u, 2u, 7u, 1000u}) {
    ResponseDecoder decoder;
    CHECK(decode(chunked, size, decoder) == "hello wonderful");
    CHECK(decoder.is_complete());
    CHECK(decoder.head().status == 200);
    CHECK(decoder.head().header("mesos-stream-id") == "abc");
  }
  ResponseDecoder sized;
  CHECK(decode("HTTP/1.1 400 Bad Request\nContent-Length: 3\n\nbad", 4, sized) == "bad");
  CHECK(sized.is_complete());

  ResponseDecoder until_end;
  CHECK(decode("HTTP/1.0 200 OK\r\n\r\nall", 3, until_end) == "all");
  CHECK_FALSE(until_end.is_complete());
  CHECK(until_end.end().has_value());
  CHECK(until_end.is_complete());

  ResponseDecoder broken;
  decode("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nal", 3, broken);
  CHECK(broken.end().error().code == Errc::unreachable);
}

TEST_CASE("what is no HTTP response is refused with a reason", "[v1client][http]") {
  CHECK_THAT(refusal_of("SSH-2.0-OpenSSH_9.2\r\n"), Catch::Contains("SSH-2.0"));
  CHECK_THAT(refusal_of("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n"),
             Catch::Contains("Content-Length"));
  CHECK_THAT(refusal_of("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n"),
             Catch::Contains("chunk"));
  CHECK_THAT(refusal_of("HTTP/1.1 200 OK\r\n" + std::string(70000, 'a')),
             Catch::Contains("64 KiB"));
}

TEST_CASE("a response has one unambiguous end", "[v1client][http]") {
  for (const char* head : {"204 No Content", "304 Not Modified\r\nContent-Length: 5",
                           "202\r\nEmpty:\r\nConnection: close\r\nContent-Length: 0"}) {
    const std::string response = std::string("HTTP/1.1 ") + head + "\r\n\r\n";
    ResponseDecoder decoder;
    CHECK(decode(response, 5, decoder).empty());
    CHECK(decoder.is_complete());
    CHECK(decoder.end().has_value());
    CHECK_THAT(refusal_of(response + "x"), Catch::Contains("bytes follow"));
  }
  CHECK_THAT(refusal_of("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab"),
             Catch::Contains("bytes follow"));
  CHECK_THAT(refusal_of("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n"),
             Catch::Contains("Content-Length"));
}

TEST_CASE("records are decoded from pieces of any size", "[v1client][http]") {
  for (const std::size_t size : {1u, 3u, 100u}) {
    RecordDecoder decoder;
    std::vector<std::string> records;
    const std::string stream = "5\nhello0\n11\nhello\nworld";
    for (std::size_t at = 0; at < stream.size(); at += size) {
      REQUIRE(decoder.push(std::string_view(stream).substr(at, size), records).has_value());
    }
    CHECK(records == std::vector<std::string>{"hello", "", "hello\nworld"});
  }
  for (const char* stream : {"x\n", "-5\n", "99999999999\n", "1234567890123456789012345"}) {
    RecordDecoder decoder;
    std::vector<std::string> records;
    CHECK(decoder.push(stream, records).error().code == Errc::protocol);
  }
}
