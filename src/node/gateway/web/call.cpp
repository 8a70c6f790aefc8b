#include "node/gateway/web/call.hpp"

#include <algorithm>
#include <utility>
#include "cluster/client/json.hpp"

#include "base/text/parse.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/admission.hpp"

namespace cluster::gateway {
namespace {

int status_of(Errc code, bool is_anonymous) {
  switch (code) {
    case Errc::invalid_argument:
    case Errc::too_large:
    case Errc::protocol: return 400;
    case Errc::permission: return is_anonymous ? 401 : 403;
    case Errc::not_found: return 404;
    case Errc::already_exists:
    case Errc::insufficient:
    case Errc::failed: return 409;
    case Errc::truncated: return 410;
    case Errc::conflict: return 412;
    case Errc::unsupported: return 501;
    case Errc::unreachable: return 502;
    case Errc::timed_out: return 504;
    default: return 503;
  }
}

std::string_view without_quotes(std::string_view text) {
  const bool is_quoted = text.size() > 1 && text.front() == '"' && text.back() == '"';
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

}  // namespace

HttpResponse json_response(std::string json, int status) {
  return {
      .status = status,
      .content_type = "application/json",
      .body = std::move(json),
      .headers = {{"Cache-Control", "private, no-cache"}, {"X-Content-Type-Options", "nosniff"}}};
}

HttpResponse json_refusal(const Error& error, const Caller& caller) {
  const bool is_anonymous = caller.name.empty() && !caller.is_trusted;
  HttpResponse response = json_response(error_to_json(error), status_of(error.code, is_anonymous));
  // "Basic" would make browsers ask for a password by themselves.
  if (response.status == 401) response.headers.emplace_back("WWW-Authenticate", "Bearer");
  return response;
}

bool WebCall::is(std::initializer_list<std::string_view> parts) const {
  return std::ranges::equal(path, parts, [](const std::string& part, std::string_view wanted) {
    return wanted == "*" || part == wanted;
  });
}

std::string WebCall::parameter(const std::string& name) const {
  const auto found = request.parameters.find(name);
  return found == request.parameters.end() ? std::string() : found->second;
}

Result<wire::ChangeGuard> WebCall::guard() const {
  wire::ChangeGuard wanted{.key = std::string(without_quotes(request.header("idempotency-key"))),
                           .is_users_key = request.has_header("idempotency-key"),
                           .has_revision = request.has_header("if-match")};
  const bool is_ascii =
      std::ranges::all_of(wanted.key, [](char c) { return c >= ' ' && c <= '~'; });
  if (wanted.is_users_key && (wanted.key.empty() || wanted.key.size() > 255 || !is_ascii)) {
    return Error{Errc::invalid_argument, "an Idempotency-Key has 1 to 255 ASCII characters"};
  }
  if (!wanted.has_revision) return wanted;
  if (const auto revision = to_number<std::uint64_t>(without_quotes(request.header("if-match")))) {
    wanted.revision = *revision;
    return wanted;
  }
  return Error{Errc::invalid_argument,
               "If-Match takes the field `revision` of the object, such as \"17\", or \"0\" if the "
               "object must not exist"};
}

operators::Request WebCall::request_for(wire::AdminBody body, std::stop_token cancel) const {
  const auto token = registry::parse_token(sender.token);
  // The token of a waiting query is checked again with the response.
  const bool waits = wire::describe_request(body).is_waiting_query();
  return {.body = std::move(body),
          .who = audit_name(caller),
          .cancel = std::move(cancel),
          .caller = waits ? sender : caller,
          .token = token ? std::string(token->id) : std::string()};
}

}  // namespace cluster::gateway
