// Responses in Marathon's format.
#pragma once

#include <string>

#include "adapters/json/object_reader.hpp"
#include "api/model/access.hpp"
#include "node/gateway/http.hpp"

namespace cluster::marathon {

using namespace json;
using json::Finding;  // Not `cluster::Finding`.

using gateway::HttpResponse;

HttpResponse answer(const Json& page, int status = 200);
HttpResponse refusal(int status, const std::string& message);
// Says that there is no app, group or the like with this name.
HttpResponse unknown(const std::string& kind, const std::string& name);
// Lists the refusals among the findings: {"message": ..., "details": [{"path", "errors"}]}.
HttpResponse invalid(const Findings&);
// Whoever has not proved who they are gets status 401 where a right is missing.
HttpResponse refusal(const Error&, const Caller&);

bool has_refusal(const Findings&);
// Adds a header for each finding that is no refusal, so that clients see what has no effect.
void add_warnings(const Findings&, HttpResponse&);

}  // namespace cluster::marathon
