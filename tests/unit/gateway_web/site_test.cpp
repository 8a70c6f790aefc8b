#include "node/gateway/web/site.hpp"

#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

HttpRequest get(const char* path, HttpHeaders headers = {}) {
  return {.method = "GET", .path = path, .headers = std::move(headers)};
}

}  // namespace

TEST_CASE("browsers are sent to the web UI, and tools are not", "[gateway][web]") {
  const auto response = site_response(get("/", {{"accept", "text/html,*/*"}}));
  REQUIRE(response);
  CHECK(response->status == 302);
  CHECK(response->headers == HttpHeaders{{"Location", "/ui/"}});
  CHECK(!site_response(get("/", {{"accept", "*/*"}})));
  CHECK(!site_response(get("/state")));
}

TEST_CASE("every path of the web UI shows its first page, once", "[gateway][web]") {
  if (site_files().empty()) {
    MARK_SKIPPED("this build has no web/");
    return;
  }
  const auto first = site_response(get("/ui/"));
  const auto deep = site_response(get("/ui/tasks/f/web.1"));
  REQUIRE((first && deep));
  CHECK(first->status == 200);
  CHECK(first->body.find("<html") != std::string::npos);
  CHECK(deep->body == first->body);
  std::string tag;
  for (const auto& [name, value] : first->headers) {
    if (name == "ETag") tag = value;
  }
  const auto known = site_response(get("/ui/", {{"if-none-match", tag}}));
  REQUIRE(known);
  CHECK(known->status == 304);
  CHECK(known->body.empty());
}

}  // namespace cluster::gateway
