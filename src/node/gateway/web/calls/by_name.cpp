#include "node/gateway/web/calls/by_name.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include "base/field_json.hpp"
#include "node/gateway/web/calls/arguments.hpp"

namespace cluster::gateway {
namespace {

constexpr std::uint64_t exec_output_size_max = 8u << 20;

struct NamedMethod {
  std::string_view name{};
  std::string_view refusal{};        // Why it is not offered.
  std::string_view local_options{};  // They name files. Spaces separate them.
  std::string_view job_argument{};   // This argument is a `JobSpec`.
};

constexpr NamedMethod named_methods[] = {
#include "client/json/generated/http_methods.inc"
};

const NamedMethod* find_named_method(std::string_view name) {
  const auto* found = std::ranges::find(named_methods, name, &NamedMethod::name);
  return found == std::end(named_methods) ? nullptr : found;
}

Result<void> expect_stored_uploads(const fields::Json& given) {
  if (given.is_null()) return {};
  const auto spec = record_from_json<JobSpec>(printed(given));
  if (!spec) return spec.error();
  for (const StageSpec& stage : spec->stages) {
    for (const Upload& upload : stage.settings.uploads) {
      if (!upload.digest.empty()) continue;
      return Error{
          Errc::invalid_argument,
          "over HTTP, the upload \"" + upload.source +
              "\" needs a digest; store the file first, with `store_upload` or POST uploads"};
    }
  }
  return {};
}

}  // namespace

Result<WebRoute> route_of_named_method(WebRoute route, const WebCall& call) {
  const std::string& name = call.path.back();
  const NamedMethod* method = find_named_method(name);
  if (method == nullptr)
    return Error{Errc::unsupported, "this version of the master has no method \"" + name + "\""};
  if (!method->refusal.empty()) {
    return Error{Errc::unsupported, name + " is not available over HTTP, because " +
                                        std::string(method->refusal) +
                                        "; use the native client or the command line"};
  }
  route.id = method->name;
  // Only who may run jobs makes the master read a spec.
  if (!method->job_argument.empty()) route.right = Right::run;
  for (const WebRoute& own : web_routes()) {
    if (own.id != route.id || own.handler != WebHandler::method) continue;
    route.right = own.right;
    route.is_cluster_wide = own.is_cluster_wide;
    route.other_right = own.other_right;
    route.needs_leader = own.needs_leader;
  }
  return route;
}

Result<std::string> arguments_of_named_method(const WebRoute& route, const WebCall& call) {
  if (auto fits = check_size_of_arguments(call); !fits) return std::move(fits).error();
  const std::string_view body = call.request.body;
  auto given = fields::parse_object(body.empty() ? "{}" : body, "the arguments");
  if (!given) return std::move(given).error();
  const NamedMethod& method = *find_named_method(route.id);
  for (const std::string& name : route_words(method.local_options)) {
    const auto value = given->find(name);
    if (value == given->end() || value->empty()) continue;
    if (value->is_string() && value->get<std::string>().empty()) continue;
    return Error{Errc::unsupported, name +
                                        " names files, so it is not available over HTTP; use "
                                        "the native client or the command line"};
  }
  if (const std::string name(method.job_argument); !name.empty() && given->contains(name)) {
    if (auto stored = expect_stored_uploads((*given)[name]); !stored)
      return std::move(stored).error();
  }
  if (method.name == "exec") {
    fields::Json& size = (*given)["output_size_max"];
    if (!size.is_number_unsigned() || size.get<std::uint64_t>() > exec_output_size_max)
      size = exec_output_size_max;
  }
  return printed(*given);
}

}  // namespace cluster::gateway
