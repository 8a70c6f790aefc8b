// A request to the web API, and the ways to respond to it.
#pragma once

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/access.hpp"
#include "cluster/result.hpp"
#include "master/operator/request.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

inline constexpr std::string_view web_api_path = "/cluster/v1/";

HttpResponse json_response(std::string json, int status = 200);
// {"error": "...", "code": "permission", "right": "kill"}. Whoever has not logged in gets status
// 401 where a right is missing.
HttpResponse json_refusal(const Error&, const Caller&);

struct WebCall {
  HttpRequest request{};
  std::vector<std::string> path{};  // Below `web_api_path`: {"tasks", "FRAMEWORK", "TASK"}.
  Caller caller{};                  // As its token or certificate proves.
  Caller sender{};                  // As the request shows it, with its token.
  bool is_admitted = true;          // False: the caller may do nothing but log in.
  std::shared_ptr<HttpReply> reply{};

  bool is_get() const { return request.method == "GET" || request.method == "HEAD"; }
  // True for "tasks/F/T/kill" if the parts are "tasks", "*", "*" and "kill".
  bool is(std::initializer_list<std::string_view> parts) const;
  std::string parameter(const std::string& name) const;  // Empty: it is not there.
  // Reads the headers Idempotency-Key and If-Match.
  Result<wire::ChangeGuard> guard() const;
  // Returns the request of an operator's tool with which this call goes on. It names the token of
  // the caller, because a token may do less than a certificate.
  operators::Request request_for(wire::AdminBody, std::stop_token cancel = {}) const;
  void respond(std::string json) const { reply->respond(json_response(std::move(json))); }
  void refuse(const Error& error) const { reply->respond(json_refusal(error, caller)); }
  void refuse(Errc code, std::string why) const { refuse(Error{code, std::move(why)}); }
};

}  // namespace cluster::gateway
