#include <chrono>
#include <utility>

#include "api/model/session_tokens.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/start.hpp"

namespace cluster {
namespace calls {
namespace {

constexpr Duration login_link_lifetime = std::chrono::minutes(5);

Op<LoginLink> make_login_link(Call call, LoginLinkOptions options) {
  const wire::CheckAccess check{};
  const auto caller = co_await call.ask<wire::AccessAnswer>(check);
  if (!caller) co_return caller.error();
  // Any master will do, because it redirects the browser to the leader.
  const auto status = co_await call.ask<wire::MasterStatus>(wire::GetStatus());
  if (!status) co_return status.error();
  if (status->http.empty())
    co_return Error{Errc::not_found, "the master serves no web UI; start it with --http"};
  const std::string origin = (status->is_https ? "https://" : "http://") + status->http;
  if (!caller->is_enforced) co_return LoginLink{.url = origin + "/ui/"};

  wire::MakeTokenRequest request{.principal = options.principal,
                                 .groups = {},
                                 .lifetime = login_link_lifetime,
                                 .description = login_link_description};
  if (request.principal.empty()) request.principal = caller->principal;
  if (request.principal == caller->principal) request.groups = caller->groups;
  if (request.principal.empty())
    co_return Error{Errc::invalid_argument, "say as which user to log in: the caller has no name"};
  const ChangeOptions unconditional;
  const auto token = co_await call.change<wire::TokenAnswer>(request, unconditional);
  if (!token) co_return token.error();
  co_return LoginLink{.url = origin + "/cluster/v1/login/link?code=" + token->token,
                      .principal = request.principal};
}

}  // namespace
}  // namespace calls

Op<LoginLink> Client::AccessApi::create_login_link(LoginLinkOptions options) const {
  return calls::start(client_, calls::make_login_link, std::move(options));
}

}  // namespace cluster
