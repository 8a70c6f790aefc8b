// The part of HAProxy's configuration that applies one route's settings to its requests. Pure.
#pragma once

#include <string>
#include <string_view>

#include "agentlib/network/proxy/ingress/route_selection.hpp"

namespace cluster::proxy {

// "service:web" for a first route; "service2:shop:web" for the second of web in the project shop.
std::string backend_of(const IngressService&);
std::string cookie_of(const IngressService&);
// The name of the file in the directory "ca" that must hold `tls_ca`.
std::string ca_file_of(const ExposeSettings&);

// True if the route has a hash that is too slow for HAProxy's threads. Its rules then need
// `PasswordChecker::lua_script` in this file.
bool needs_password_checker(const IngressService&);
constexpr const char* password_script_file = "passwords.lua";

// These return whole sections, which the lines of the servers must follow.
std::string http_backend(const IngressService&, const IngressPlaces&);
std::string tcp_backend(const IngressService&);
extern const std::string_view login_tables;  // Backends with passwords need these sections.

}  // namespace cluster::proxy
