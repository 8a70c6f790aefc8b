// link: cluster::gateway
// runs: 20000
// Whatever a browser or a login provider sends, it is read without harm: credentials, cookies,
// origins, selections of lists, changes, keys and ID tokens.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/text/base64.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/calls/by_name.hpp"
#include "node/gateway/web/lists/selection.hpp"
#include "node/gateway/web/login/id_token.hpp"
#include "node/gateway/web/routes.hpp"
#include "runtime/http/target.hpp"

namespace {

using namespace cluster;

void read_headers(const std::string& text) {
  gateway::HttpRequest request{
      .method = "GET",
      .headers = {{"authorization", text}, {"cookie", text}, {"host", text}, {"origin", text}}};
  static_cast<void>(gateway::problem_of_origin(request, {.advertised = text, .is_local = true}));
  static_cast<void>(gateway::caller_of(request));
  gateway::remove_credentials(request);
  CLUSTER_CHECK(gateway::caller_of(request).token.empty(), "no credentials are left");
}

void choose(std::string_view text) {
  const std::vector<std::string_view> columns = {"id", "a"};
  const auto wanted = gateway::read_selection(http::parse_form(text), columns);
  if (!wanted) return;
  const auto chosen = gateway::choose_rows(
      *wanted, 5, columns.size(), [&](std::size_t row, std::size_t column) -> gateway::FieldValue {
        if (column == 0) return text.substr(0, row);
        return static_cast<double>(row);
      });
  CLUSTER_CHECK(chosen.page.size() <= chosen.matched && chosen.matched <= 5, "no row is made up");
}

// The first line is the path.
void change(const std::string& text) {
  const std::size_t end = std::min(text.find('\n'), text.size());
  gateway::WebCall call;
  call.request = {.method = "POST", .target = text.substr(0, end), .body = text.substr(end)};
  http::split_target(call.request);
  call.path = http::parts_of_path(call.request.target);
  const auto change = gateway::read_change(call, [](std::string_view file, const auto&) {
    wire::DeployRequest made;
    made.job.name = file;
    return Result<wire::DeployRequest>(std::move(made));
  });
  CLUSTER_CHECK(change || !change.error().context.empty(), "a refusal says why");
  for (const char* method : {"GET", "POST"}) {
    call.request.method = method;
    if (const auto route = gateway::find_route(call))
      static_cast<void>(gateway::arguments_of(**route, call));
  }
  for (const char* name : {"deploy", "diagnose", "exec"}) {
    call.path = {"calls", name};
    const auto route = gateway::route_of_named_method({}, call);
    static_cast<void>(gateway::arguments_of_named_method(*route, call));
  }
  call.request.headers = {{"if-match", text}, {"idempotency-key", text}};
  static_cast<void>(call.guard());
}

void read_identity(std::string_view text) {
  const auto keys = gateway::read_provider_keys(text);
  const auto identity = gateway::read_id_token(text, keys, {.nonce = "n"});
  CLUSTER_CHECK(!identity, "nobody can sign by accident");
  const std::string encoded = to_base64url(text);
  CLUSTER_CHECK(from_base64url(encoded) == text, "the encoding keeps all bytes");
  const std::string token = encoded + "." + encoded + "." + encoded;
  CLUSTER_CHECK(!gateway::read_id_token(token, keys, {.nonce = "n"}), "nor with valid parts");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  read_headers(text);
  choose(text);
  change(text);
  read_identity(text);
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"Bearer cluster_a_b",
          "Basic YTpi",
          "http://[::1]:80",
          "cluster-session=x; a=b",
          "search=a&sort=a&order=desc&limit=2&offset=1&id=x,y&fields=id",
          "services/web/scale\n{\"instances\":3}",
          "jobs/a/retry\n{\"stage\":\"b\"}",
          "schedules/a/run",
          "exec-sessions/1/resize\n{\"size\":{\"rows\":1}}",
          "logs/a?follow&tail=1",
          "members/change\n{\"remove\":[1]}",
          "\"17\"",
          "services/a/remove?check=TRUE&check=0",
          "grants\n{\"principal\":\"a\",\"rights\":[\"run\"],\"users\":[]}",
          "tokens\n{\"groups\":[\"a\"],\"lifetime\":\"2h\"}",
          "roles/a%2Fb/weight\n{\"weight\":1e9}",
          "plan?drain=a,b=c",
          R"({"keys":[{"kty":"EC","kid":"e","crv":"P-256","x":"AAAA","y":"AAAA"}]})",
          R"({"alg":"ES256","kid":"e","iss":"","aud":"","nonce":"n","exp":9e9,"email":"a"})"};
}
