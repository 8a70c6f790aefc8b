#include "node/gateway/web/login/fetch.hpp"

#include <chrono>
#include <string_view>
#include <utility>

#include "cluster/text.hpp"
#include "runtime/net/web_request.hpp"

namespace cluster::gateway {
namespace {

Result<FetchedPage> fetch(const FetchRequest& request, const std::string& authorities) {
  if (!is_private_url(request.url)) {
    return Error{Errc::unreachable, request.url + ": the address must begin with https://"};
  }
  auto answer = net::send({.url = request.url,
                           .body = request.form,
                           .user = request.user,
                           .password = request.password,
                           .bearer = request.bearer,
                           .authorities_file = authorities,
                           .time_max = std::chrono::seconds(10)});
  if (!answer) return Error{Errc::unreachable, request.url + ": " + answer.error().context};
  return FetchedPage{answer->status, std::move(answer->body)};
}

}  // namespace

bool is_private_url(const std::string& url) {
  constexpr std::string_view plain = "http://";
  if (url.starts_with("https://")) return true;
  if (!url.starts_with(plain)) return false;
  const std::string_view rest = std::string_view(url).substr(plain.size());
  const std::string authority(rest.substr(0, rest.find_first_of("/?#")));
  // "user@host" and the like would hide the host.
  if (authority.find('@') != std::string::npos) return false;
  const auto endpoint = parse_endpoint(authority);
  return endpoint && is_loopback(*endpoint);
}

Fetch make_fetch(std::string authorities_file) {
  return [authorities = std::move(authorities_file)](const FetchRequest& request) {
    return fetch(request, authorities);
  };
}

}  // namespace cluster::gateway
