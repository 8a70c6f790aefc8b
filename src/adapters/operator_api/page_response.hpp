// The responses of the older endpoints that masters and agents share.
#pragma once

#include <map>
#include <string>

#include "node/gateway/http.hpp"

namespace cluster::gateway {

// Returns JSON or, if the request names a function in `jsonp`, a script that calls it.
HttpResponse page_response(const HttpRequest&, std::string json);

std::string version_page();
std::string flags_page(const std::map<std::string, std::string>& flags);

}  // namespace cluster::gateway
