#include "node/gateway/authentication.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "api/model/caller.hpp"
#include "base/files/client_socket.hpp"
#include "base/text/base64.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::gateway {
namespace {

std::string in_small_letters(std::string_view text) {
  std::string small(text);
  for (char& c : small) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return small;
}

std::string_view without_spaces(std::string_view text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

// Returns what follows the scheme in the header "Authorization"; none for another scheme.
std::optional<std::string_view> credentials(const HttpRequest& request, std::string_view scheme) {
  const std::string_view header = without_spaces(request.header("authorization"));
  const std::size_t space = std::min(header.find(' '), header.size());
  if (in_small_letters(header.substr(0, space)) != scheme) return std::nullopt;
  return without_spaces(header.substr(space));
}

// Returns the password of "Authorization: Basic"; none for another scheme.
std::optional<std::string> basic_password(const HttpRequest& request) {
  const auto encoded = credentials(request, "basic");
  if (!encoded) return std::nullopt;
  const auto text = from_base64(*encoded);
  const std::size_t colon = text ? text->find(':') : std::string::npos;
  return colon == std::string::npos ? std::nullopt : std::optional(text->substr(colon + 1));
}

// Removes the port: "[::1]:5050" becomes "[::1]".
std::string_view host_in(std::string_view authority) {
  const std::size_t bracket = authority.rfind(']');
  const std::size_t colon = authority.rfind(':');
  const bool has_port =
      colon != std::string_view::npos && (bracket == std::string_view::npos || colon > bracket);
  return has_port ? authority.substr(0, colon) : authority;
}

std::string with_port(std::string_view authority, std::string_view url) {
  std::string whole(authority);
  if (host_in(authority) == authority) whole += url.starts_with("https:") ? ":443" : ":80";
  return whole;
}

// Returns "host:80" for "http://host"; empty if the origin is hidden ("null").
std::string authority_in(std::string_view origin) {
  const std::size_t scheme = origin.find("://");
  if (scheme == std::string_view::npos) return {};
  return with_port(origin.substr(scheme + 3), origin);
}

bool is_address(std::string_view host) {
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool is_among(const std::vector<std::string>& names, std::string_view host) {
  return std::ranges::any_of(
      names, [&](const std::string& name) { return in_small_letters(name) == host; });
}

// Nobody can register a public name without a dot, or below "localhost".
bool is_local_name(std::string_view host) {
  return is_address(host) || host.find('.') == std::string_view::npos ||
         host.ends_with(".localhost");
}

// A proxy of the same account connects for others, and says so.
bool is_passed_on(const HttpRequest& request, const std::string& token) {
  constexpr std::array<std::string_view, 4> of_proxies{"forwarded", "via", "x-forwarded-for",
                                                       "x-real-ip"};
  return std::ranges::any_of(of_proxies, [&](auto name) { return request.has_header(name); }) ||
         (request.has_header(forwarded_for_header) && token != forwarded_owner_token) ||
         impersonated_caller({.token = token, .is_trusted = true}).has_value();
}

// A socket that listens for both families has IPv4 addresses in this form.
Endpoint without_mapping(Endpoint end) {
  constexpr std::string_view mapped = "::ffff:";
  if (end.host.starts_with(mapped)) end.host.erase(0, mapped.size());
  return end;
}

}  // namespace

// The cluster's own processes reach other addresses of the machine for confined tasks.
void recognize_owner(HttpRequest& request) {
  if (!request.is_own_client || !request.names.empty()) return;
  const std::string token = caller_of(request).token;
  // A program that passes on its users' tokens must not become the owner through an invalid one.
  const bool names_a_user =
      has_bearer_token(request)
          ? token != forwarded_owner_token || !request.has_header(forwarded_for_header)
          : is_cluster_token(token) && request.has_header("authorization");
  if (names_a_user || is_passed_on(request, token)) return;
  std::optional<bool>& is_own = *request.is_own_client;
  if (!is_own) {
    const Endpoint client = without_mapping(request.client_end);
    const Endpoint server = without_mapping(request.server_end);
    is_own = is_loopback(client) && is_loopback(server) && agentlib::is_own_client(client, server);
  }
  request.is_from_owner = *is_own;
}

Caller caller_of(const HttpRequest& request) {
  const bool is_master = std::ranges::any_of(
      request.names, [](const std::string& name) { return name.starts_with("cluster:member:"); });
  Caller caller = cluster::caller_of(request.names, is_master, request.address);
  if (const auto token = credentials(request, "bearer")) {
    caller.token = *token;
  } else if (const auto header = request.header("authorization"); header.starts_with("token=")) {
    caller.token =
        without_spaces(header.substr(header.find('=') + 1));  // DC/OS' clients write this.
  } else if (auto password = basic_password(request)) {
    caller.token = *std::move(password);
  } else {
    caller.token = cookie_of(request, session_cookie);
  }
  if (request.is_from_owner) {
    caller.name = local_owner;
    caller.is_trusted = true;
    // Clients of Mesos send whatever password they were given.
    if (!is_cluster_token(caller.token)) caller.token.clear();
  }
  return caller;
}

bool has_bearer_token(const HttpRequest& request) {
  return credentials(request, "bearer").has_value();
}

void remove_credentials(HttpRequest& request) {
  std::erase_if(request.headers, [](const auto& header) {
    return header.first == "authorization" || header.first == "cookie";
  });
}

std::string cookie_of(const HttpRequest& request, std::string_view name) {
  for (const auto& [header, value] : request.headers) {
    if (header != "cookie") continue;
    for (const std::string_view written : split(value, ";")) {
      const std::string_view one = without_spaces(written);
      if (one.starts_with(name) && one.substr(name.size()).starts_with('=')) {
        return std::string(one.substr(name.size() + 1));
      }
    }
  }
  return {};
}

std::string problem_of_origin(const HttpRequest& request, const OwnNames& own) {
  const std::string authority = in_small_letters(without_spaces(request.header("host")));
  const std::string_view host = host_in(authority);
  if (own.is_local && !is_local_name(host) && !is_among(own.hosts, host)) {
    return "This address serves only this machine, and '" + std::string(host) +
           "' is no name of it; use 127.0.0.1, or start the process with --http-advertise";
  }
  if (request.has_header("origin")) {
    // The port matters: another program on this machine may serve pages too.
    const std::string origin = in_small_letters(without_spaces(request.header("origin")));
    const std::string from = authority_in(origin);
    const bool is_own = !from.empty() && (from == with_port(authority, origin) ||
                                          from == in_small_letters(own.advertised));
    if (!is_own) return "A web page of another origin (" + origin + ") may not use this address";
  }
  // Browsers send these with every request to this machine or over TLS, also for scripts and
  // images, which have no origin. Whoever follows a link navigates.
  const bool is_foreign = request.header("sec-fetch-site") == "cross-site";
  const bool is_link = request.header("sec-fetch-mode") == "navigate" && request.method == "GET";
  if (is_foreign && !is_link) return "A web page of another site may not use this address";
  return {};
}

}  // namespace cluster::gateway
