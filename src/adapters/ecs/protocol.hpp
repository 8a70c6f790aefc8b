// The conventions that all operations of ECS share: errors, ARNs, times, pages and tags. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/ecs/definition/conversion.hpp"
#include "base/text/json_text.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::ecs {

using Tags = std::map<std::string, std::string>;

// Returns an error that clients get with this type, such as "ClusterNotFoundException".
Error fault(std::string_view type, const std::string& message);
inline Error invalid(const std::string& message) { return {Errc::invalid_argument, message}; }
// Fails with all findings that are refusals.
Result<void> check_findings(const Findings&);

struct ErrorResponse {
  int status = 400;
  std::string type{};
  std::string message{};
};
// Errors that may pass get a status with which SDKs retry.
ErrorResponse response_of(const Error&);

// Returns an object with these fields, whose names are separated by spaces, as far as they are set.
Json pick(const Json&, std::string_view names);

std::string last_part(const std::string& name_or_arn);
double seconds_of(WallTime);
std::int64_t cpu_units(const Resources&);
std::int64_t mebibytes(const Resources&);
Json failure(const std::string& arn, const std::string& reason = "MISSING");

// Returns the page of `items` that `maxResults` and `nextToken` select, as the field `name`. A
// token is the key of the last item, so pages are valid on every master and while items come and
// go.
struct PageOptions {
  std::uint32_t size = 100;
  bool is_descending = false;
};
Result<Json> page(ObjectReader& request, const char* name, const std::map<std::string, Json>& items,
                  PageOptions = {});

// Reads a field that is missing or one of the `words`, which are separated by spaces.
std::string read_choice(ObjectReader&, std::string_view name, std::string_view words,
                        const std::string& otherwise = {});

Tags read_tags(ObjectReader&);
Tags tags_in(const Json& object);
Json json_of(const Tags&);

}  // namespace cluster::ecs
