// A request to Docker's API, as its handler sees it, and the tables that lead to handlers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/docker/common/formats.hpp"
#include "adapters/hosting/optional_api.hpp"
#include "agentlib/files/byte_source.hpp"

namespace cluster::docker {

using hosting::Scope;

class AttachedStreams;

struct Request : Scope {
  hosting::Exchange& exchange;
  AttachedStreams& attached;
  const Query& query;
  std::string name{};  // The part of the path that the route's "*" stands for.
  Json body{};         // An object, also if the request has none.
};

std::vector<std::string> query_values(const Request&,
                                      const std::string& name);  // It may be repeated.
agentlib::ByteSource streamed_body(Request&);
// A client that is still sending would see a broken connection instead of an error.
void discard_body(Request&);

using Reply = http::HttpResponse;
Reply json_reply(const Json&, int status = 200);
Reply error_reply(int status, const std::string& message);
inline Reply empty_reply(int status = 204) { return {.status = status}; }
inline Reply streamed_reply() { return {.status = 0}; }  // The handler has used the exchange.
int status_of(const Error&);

struct Route {
  std::string_view method;
  std::string_view path;  // Without the version: "/containers/*/json". "*" may span slashes.
  std::function<Result<Reply>(Request&)> handle;
};
using Routes = std::vector<Route>;  // The first one that matches counts.

std::string_view without_version(std::string_view path);
// Returns the text of the pattern's "*" if the path matches.
std::optional<std::string> match_path(std::string_view pattern, std::string_view path);

// Returns a client whose calls continue after the HTTP client has left.
Client lasting_client(const Scope&);

WallTime wall_now();
std::string random_id();                 // 64 hexadecimal digits.
bool pause_for(const Scope&, Duration);  // Returns false if the scope was stopped.
Result<Json> read_record(const Scope&, const std::string& key);  // Null if there is none.

inline constexpr const char* event_records = "events/";
// Returns the write that adds an event to /events. Commit it together with the change.
hosting::RecordWrite event_record(std::string_view type, const std::string& action,
                                  const std::string& id, const Labels& attributes);

}  // namespace cluster::docker
