// Finds out who sends an HTTP request, and whether a foreign web page makes a browser send it.
// Every endpoint of a master or agent uses this.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

// The cookie with the token of somebody who has logged in to the web UI.
inline constexpr std::string_view session_cookie = "cluster-session";

// A body is often parsed before the permission is checked, because it names the object.
// So this limits the body of a login, and that of a sender without any permission.
inline constexpr std::size_t strangers_body_max = 64u << 10;

// A follower names the client in this header when it passes a request to the leader. Over plain
// HTTP it sends this token for its own account, which counts only from the leader's own account.
inline constexpr std::string_view forwarded_for_header = "cluster-forwarded-for";
inline constexpr const char* forwarded_owner_token = "owner";

// Sets `is_from_owner` if a process of this account sends the request over loopback, from outside
// containers, and in nobody else's name. For the server's thread.
void recognize_owner(HttpRequest&);

// Returns the sender as the request shows it: with the token of "Authorization: Bearer", of the
// password in "Authorization: Basic" with any user, or of the cookie. Without a token it is the
// holder of the client's certificate, the node's owner, or nobody. Nothing is verified yet.
Caller caller_of(const HttpRequest&);

// True if the client has chosen to send a token, which a password or a cookie need not be.
bool has_bearer_token(const HttpRequest&);

// Removes what `caller_of` takes for a token.
void remove_credentials(HttpRequest&);

// Returns the value of a cookie; empty: there is none.
std::string cookie_of(const HttpRequest&, std::string_view name);

// The names under which users reach a server.
struct OwnNames {
  std::vector<std::string> hosts{};
  std::string advertised{};  // "ui.example.com:443", where a proxy makes it available; or empty.
  // The server listens in plain text for this machine only. Then a foreign web page could give its
  // own host name the address 127.0.0.1 and so read everything (DNS rebinding), so only `hosts`,
  // addresses and names without a dot are accepted.
  bool is_local = false;
};

// Returns why the request may be the work of a foreign web page; empty if it is not.
std::string problem_of_origin(const HttpRequest&, const OwnNames&);

}  // namespace cluster::gateway
