// Tests requests to web servers on loopback.
#include "runtime/net/web_request.hpp"

#include <cstdlib>
#include <stop_token>

#include "tests/catch.hpp"
#include "tests/web_server.hpp"

namespace cluster::net {
namespace {

using test::WebServer;
using Asked = test::WebRequest;
using Response = test::WebResponse;

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("a request has its method, headers and credentials, and the answer its headers",
          "[net][web]") {
  Asked last;
  const WebServer server([&](const Asked& asked) {
    last = asked;
    return Response{.status = 404, .body = "none", .headers = "ETag:  \"a\" \r\nEmpty:\r\n"};
  });
  const auto got = send({.url = server.url("/a?b"),
                         .headers = {"Accept: x/y"},
                         .user = "alice",
                         .password = "secret",
                         .uses_proxies = false});
  REQUIRE(got);
  CHECK(got->status == 404);
  CHECK(got->body == "none");
  CHECK(got->header("etag") == "\"a\"");
  CHECK(got->header("empty").empty());
  CHECK(last.method == "GET");
  CHECK(last.path == "/a?b");
  CHECK(has(last.headers, "accept: x/y\r\n"));
  CHECK(has(last.headers, "authorization: basic ywxpy2u6c2vjcmv0\r\n"));  // In small letters.

  CHECK(send({.url = server.url("/"), .wants_only_head = true, .bearer = "t"})->body.empty());
  CHECK(last.method == "HEAD");
  CHECK(has(last.headers, "authorization: bearer t\r\n"));
  CHECK(send({.url = server.url("/"), .body = "x"}));
  CHECK(last.method == "POST");
  CHECK(send({.url = server.url("/a b")}));
  CHECK(last.path == "/a%20b");
}

TEST_CASE("a redirect is followed only on demand, and credentials stay with the first server",
          "[net][web]") {
  std::string seen;
  const WebServer other([&](const Asked& asked) {
    seen = asked.headers;
    return Response{.body = "other"};
  });
  const WebServer server([&](const Asked& asked) {
    const std::string place = asked.path == "/file" ? "file:///etc/passwd" : other.url("/");
    return Response{.status = 302, .body = "moved", .headers = "Location: " + place + "\r\n"};
  });
  CHECK(send({.url = server.url("/")})->status == 302);
  for (const bool is_basic : {true, false}) {
    const auto got = send({.url = server.url("/"),
                           .user = is_basic ? "alice" : "",
                           .password = "secret",
                           .bearer = is_basic ? "" : "token",
                           .redirects_max = 3});
    REQUIRE(got);
    CHECK(got->status == 200);
    CHECK(got->body == "other");
    CHECK(!has(seen, "authorization"));
  }
  CHECK(!send({.url = server.url("/file"), .redirects_max = 3}));
  CHECK(!send({.url = "file:///etc/passwd"}));
}

TEST_CASE("a request ends at its limits", "[net][web]") {
  const WebServer server([](const Asked& asked) {
    return Response{.body = std::string(asked.path == "/large" ? 2000 : 1000, 'x')};
  });
  CHECK(send({.url = server.url("/"), .body_size_max = 1000})->body.size() == 1000);
  CHECK(send({.url = server.url("/large"), .body_size_max = 1000}).error().code == Errc::too_large);
  std::size_t received = 0;
  const auto streamed = send({.url = server.url("/large"),
                              .body_size_max = 0,
                              .take = [&](std::string_view part, const WebAnswer& head) {
                                CHECK(head.header("content-length") == "2000");
                                received += part.size();
                                return Result<void>();
                              }});
  CHECK(received == 2000);
  CHECK(streamed->body.empty());
  const auto refused = send({.url = server.url("/"), .take = [](auto, const auto&) -> Result<void> {
                               return Error{Errc::disk_full, "no room"};
                             }});
  CHECK(refused.error().code == Errc::disk_full);
  CHECK(send({.url = server.url("/"), .headers = {"A: b\r\nC: d"}}).error().code ==
        Errc::invalid_argument);
}

TEST_CASE("a proxy that refuses to connect is told apart from one that is broken", "[net][web]") {
  int status = 403;
  std::string method;
  const WebServer proxy([&](const Asked& asked) {
    method = asked.method;
    return Response{.status = status};
  });
  ::setenv("https_proxy", proxy.url("").c_str(), 1);
  ::setenv("no_proxy", "", 1);
  const WebRequest request{.url = "https://" + proxy.host() + "/"};
  CHECK(send(request).error().code == Errc::not_found);
  CHECK(method == "CONNECT");
  status = 503;
  CHECK(send(request).error().code == Errc::unreachable);
  ::unsetenv("https_proxy");
  ::unsetenv("no_proxy");
}

TEST_CASE("a silent server is left after the time limit, or when the request is cancelled",
          "[net][web]") {
  std::stop_source cancel;
  const WebServer* itself = nullptr;
  const WebServer server([&](const Asked& asked) {
    if (asked.path == "/cancel") cancel.request_stop();
    return itself->never();
  });
  itself = &server;
  const auto late = send({.url = server.url("/"), .time_max = std::chrono::milliseconds(50)});
  CHECK(late.error().code == Errc::unreachable);
  CHECK(send({.url = server.url("/cancel")}, cancel.get_token()).error().code == Errc::cancelled);
}

}  // namespace cluster::net
