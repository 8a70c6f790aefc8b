#include "node/gateway/authentication.hpp"

#include "base/text/base64.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

HttpRequest with_headers(HttpHeaders headers) {
  return {.method = "GET", .path = "/", .headers = std::move(headers), .address = "10.0.0.7"};
}

HttpRequest with_basic(std::string_view credentials) {
  std::string encoded;
  append_base64(credentials, encoded);
  return with_headers({{"authorization", "Basic " + encoded}});
}

}  // namespace

TEST_CASE("a caller shows its token as Bearer, as the password of Basic, or in a cookie",
          "[gateway][authentication]") {
  CHECK(caller_of(with_headers({{"authorization", "Bearer  cluster_a_b "}})).token ==
        "cluster_a_b");
  CHECK(caller_of(with_headers({{"authorization", "bearer cluster_a_b"}})).token == "cluster_a_b");
  CHECK(caller_of(with_basic("marathon:cluster_a_b")).token == "cluster_a_b");
  CHECK(caller_of(with_basic(":")).token.empty());
  CHECK(caller_of(with_basic("no colon")).token.empty());
  CHECK(caller_of(with_headers({{"authorization", "Basic !"}})).token.empty());
  const auto cookies = with_headers({{"cookie", "cluster-sessions=no; cluster-session=yes; a=b"}});
  CHECK(caller_of(cookies).token == "yes");
  CHECK(cookie_of(cookies, "a") == "b");
  CHECK(caller_of(with_headers({})).from == "10.0.0.7");
}

TEST_CASE("without a token, the certificate says who a caller is", "[gateway][authentication]") {
  HttpRequest request = with_headers({});
  request.names = {"cluster:client:alice"};
  CHECK(caller_of(request).name == "alice");
  CHECK(!caller_of(request).is_trusted);
  request.names = {"cluster:member:3", "10.0.0.3"};
  CHECK(caller_of(request).is_trusted);
}

TEST_CASE("requests that a foreign web page makes are refused", "[gateway][authentication]") {
  const OwnNames own{.hosts = {"web-1"}, .advertised = "ui.example.com:443", .is_local = true};
  const auto is_foreign = [&](HttpHeaders headers) {
    return !problem_of_origin(with_headers(std::move(headers)), own).empty();
  };
  SECTION("by their origin") {
    CHECK(!is_foreign({{"host", "127.0.0.1:5050"}}));
    CHECK(!is_foreign({{"host", "127.0.0.1:5050"}, {"origin", "http://127.0.0.1:5050"}}));
    CHECK(!is_foreign({{"host", "localhost"}, {"origin", "http://localhost"}}));
    CHECK(!is_foreign({{"host", "127.0.0.1:5050"}, {"origin", "https://UI.example.com"}}));
    CHECK(is_foreign({{"host", "127.0.0.1:5050"}, {"origin", "http://127.0.0.1:8080"}}));
    CHECK(is_foreign({{"host", "127.0.0.1:5050"}, {"origin", "https://evil.example"}}));
    CHECK(is_foreign({{"host", "127.0.0.1:5050"}, {"origin", "null"}}));
  }
  SECTION("by a host name that was given this machine's address") {
    CHECK(!is_foreign({}));
    CHECK(!is_foreign({{"host", "[::1]:5050"}}));
    CHECK(!is_foreign({{"host", "mesos-master:5050"}}));
    CHECK(!is_foreign({{"host", "Web-1:5050"}}));
    CHECK(is_foreign({{"host", "evil.example:5050"}}));
    CHECK(is_foreign({{"host", "127.0.0.1.evil.example:5050"}}));
  }
  SECTION("by what browsers say of scripts and images") {
    const HttpHeaders script = {{"host", "127.0.0.1:5050"},
                                {"sec-fetch-site", "cross-site"},
                                {"sec-fetch-mode", "no-cors"}};
    CHECK(is_foreign(script));
    HttpHeaders link = script;
    link.back().second = "navigate";
    CHECK(!is_foreign(link));
  }
}

}  // namespace cluster::gateway
