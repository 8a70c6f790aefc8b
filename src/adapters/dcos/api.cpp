#include "adapters/dcos/api.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "adapters/dcos/package.hpp"
#include "adapters/dcos/package_service.hpp"
#include "adapters/dcos/router.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::dcos {
namespace {

using hosting::Exchange;
using hosting::Scope;
using http::HttpRequest;
using http::HttpResponse;

constexpr const char* login_path = "/acs/api/v1/auth/login";
constexpr std::string_view hosts_path = "/mesos_dns/v1/hosts/";

HttpResponse json_response(const Json& body, const char* type = "application/json") {
  return {.content_type = type, .body = printed(body)};
}

// The password is an access token, which also serves as the session's token.
std::string login_token(const HttpRequest& request) {
  if (request.body.size() > gateway::strangers_body_max) return {};
  const auto body = parse_json(request.body);
  return body ? text_in(*body, body->contains("password") ? "password" : "token") : std::string();
}

Result<HttpResponse> metadata(const Scope& scope) {
  const auto masters = scope.client.master_api().list().get();
  if (!masters) return masters.error();
  const auto master = std::ranges::find_if(*masters, &MasterInfo::is_up);
  if (master == masters->end()) return Error{Errc::unreachable, "no master responds"};
  const std::string id = fmt::format("{:016x}", master->cluster.value());
  return json_response({{"CLUSTER_ID", id.substr(0, 8) + "-0000-4000-8000-0000" + id.substr(8)}});
}

// The CLI recognizes the leader by the host name in Mesos' state.
Result<std::vector<std::string>> master_hosts(Exchange& exchange, const Scope& scope,
                                              bool only_leader) {
  const auto summary =
      ask_leader(exchange, {.method = "GET", .target = "/state-summary"}, scope.stop);
  if (!summary) return summary.error();
  const auto state = parse_json(summary->body);
  const auto members = scope.client.master_api().members().get();
  if (!members) return members.error();
  const std::string leader = state ? text_in(*state, "hostname") : std::string();
  std::vector<std::string> hosts;
  for (const auto& member : members->members) {
    const bool leads = member.id == members->leader;
    if (leads || !only_leader)
      hosts.push_back(leads && !only_leader && !leader.empty() ? leader : member.endpoint.host);
  }
  return hosts;
}

Result<HttpResponse> dns_hosts(Exchange& exchange, const Scope& scope) {
  std::string name = exchange.request().path.substr(hosts_path.size());
  if (!name.ends_with('.')) name += '.';
  if (name != "master.mesos." && name != "leader.mesos." && name != "marathon.mesos.")
    return Error{Errc::not_found,
                 "only master.mesos, leader.mesos and marathon.mesos are served here; `cluster "
                 "dns` resolves services"};
  const auto hosts = master_hosts(exchange, scope, name != "master.mesos.");
  if (!hosts) return hosts.error();
  Json all = Json::array();
  for (const std::string& host : *hosts) all.push_back({{"host", name}, {"ip", host}});
  return json_response(all);
}

Result<HttpResponse> respond_here(Exchange& exchange, const Scope& scope) {
  const std::string& path = exchange.request().path;
  if (path.starts_with("/package/")) return serve_packages(exchange, scope);
  if (path.starts_with(hosts_path)) return dns_hosts(exchange, scope);
  if (path == login_path) return json_response({{"token", login_token(exchange.request())}});
  if (path == "/metadata") return metadata(scope);
  if (path == "/capabilities") {
    return json_response({{"capabilities", Json::array({{{"name", "PACKAGE_MANAGEMENT"}}})}},
                         "application/vnd.dcos.capabilities+json;charset=utf-8;version=v1");
  }
  if (path == "/pkgpanda/active.buildinfo.full.json") {  // Clients learn here whether to log in.
    if (const auto members = scope.client.master_api().members().get(); !members)
      return members.error();
    return json_response(Json::object());
  }
  return Error{Errc::not_found,
               "there is no " + path +
                   "; the API of DC/OS has /mesos/, /service/marathon/, /agent/ID/ and /package/"};
}

class DcosApi final : public hosting::OptionalApi {
 public:
  bool is_streamed(const HttpRequest& head) const override {
    return head.header("content-type") == "application/recordio";
  }

  std::optional<HttpResponse> respond_to_anyone(const HttpRequest& request) override {
    if (request.path == "/dcos-metadata/dcos-version.json")
      return json_response({{"version", "1.11.0"},
                            {"dcos-variant", "open"},
                            {"dcos-image-commit", "libcluster"},
                            {"bootstrap-id", "libcluster"}});
    if (request.path != "/acs/api/v1/auth/providers") return std::nullopt;
    return json_response({{"dcos-users",
                           {{"authentication-type", "dcos-uid-password"},
                            {"client-method", "dcos-usercredential-post-receive-authtoken"},
                            {"description", "The password is an access token"},
                            {"config", {{"start_flow_url", login_path}}}}}});
  }

  Result<hosting::RequestIdentity> identify(const HttpRequest& request,
                                            const hosting::AccessKeyLookup&) override {
    constexpr std::string_view scheme = "token=";
    hosting::RequestIdentity identity{.is_unscoped = true};
    if (request.path == login_path) {
      identity.token = login_token(request);
      if (identity.token->find_first_not_of(' ') == std::string::npos)
        return Error{Errc::permission, "send JSON with an access token as `password`"};
    } else if (const auto header = request.header("authorization"); header.starts_with(scheme)) {
      identity.token = header.substr(scheme.size());
    }
    return identity;
  }

  void handle(Exchange& exchange, const Scope& scope) override {
    const HttpRequest& request = exchange.request();
    const auto fail = [&](const Error& error) {
      const bool needs_login =
          error.code == Errc::permission && !request.has_header("authorization");
      exchange.respond(error_response(needs_login ? 401 : hosting::http_status_of(error), error));
    };
    if (const auto destination = destination_of(request)) {
      if (const auto done = forward(exchange, *destination, scope.stop); !done) fail(done.error());
      return;
    }
    auto response = respond_here(exchange, scope);
    response ? exchange.respond(*std::move(response)) : fail(response.error());
  }

  HttpResponse error_response(int status, const Error& error) const override {
    HttpResponse response =
        json_response({{"message", error.message()}, {"description", error.context}});
    response.status = status;
    if (status == 401) response.headers.emplace_back("WWW-Authenticate", "acsjwt");
    return response;
  }
};

}  // namespace

std::unique_ptr<hosting::OptionalApi> make_api() { return std::make_unique<DcosApi>(); }

}  // namespace cluster::dcos
