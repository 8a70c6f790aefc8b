#include "adapters/chronos/request_path.hpp"

#include <algorithm>
#include <array>

namespace cluster::chronos {
namespace {

constexpr std::array<std::string_view, 2> api_paths = {"/v1/scheduler/", "/scheduler/"};
// The name of a job follows these.
constexpr std::array<std::string_view, 4> kinds_of_jobs = {"job/success", "job/stat", "job",
                                                           "task/kill"};

}  // namespace

bool is_chronos_path(std::string_view path) {
  return path == "/leader" || std::ranges::any_of(api_paths, [&](std::string_view one) {
           return path.starts_with(one);
         });
}

RequestPath read_path(std::string_view path) {
  if (path == "/leader") return {.kind = "leader"};
  for (const std::string_view one : api_paths) {
    if (!path.starts_with(one)) continue;
    path.remove_prefix(one.size());
    break;
  }
  for (const std::string_view kind : kinds_of_jobs) {
    const bool is_kind =
        path.size() > kind.size() + 1 && path.starts_with(kind) && path[kind.size()] == '/';
    if (is_kind) {
      return {.kind = std::string(kind), .job = std::string(path.substr(kind.size() + 1))};
    }
  }
  while (path.ends_with('/')) path.remove_suffix(1);
  return {.kind = std::string(path)};
}

}  // namespace cluster::chronos
