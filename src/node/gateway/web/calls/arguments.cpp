#include "node/gateway/web/calls/arguments.hpp"

#include <algorithm>
#include <utility>
#include "base/check.hpp"
#include "base/field_json.hpp"

namespace cluster::gateway {
namespace {

// They are parsed on the node thread.
constexpr std::size_t arguments_size_max = 4u << 20;

std::vector<ApiParameter> members_of_record(const ApiParameter& record) {
  const std::string reference = json_from<fields::Json>(record.schema).value("$ref", "");
  const auto schema = json_from<fields::Json>(
      api_description().schemas.at(reference.substr(reference.rfind('/') + 1)));
  std::vector<ApiParameter> members;
  for (const auto& [name, member] : schema["properties"].items()) {
    members.push_back(
        {.name = name, .description = member.value("description", ""), .schema = printed(member)});
  }
  return members;
}

Result<fields::Json> fields_in_body(const WebCall& call, const std::vector<RouteInput>& inputs) {
  const std::string& body = call.request.body;
  if (call.is_get() || body.empty()) return fields::Json::object();
  if (auto fits = check_size_of_arguments(call); !fits) return std::move(fits).error();
  auto given = fields::parse_object(body, "the request's fields");
  if (!given) return given;
  for (const auto& field : given->items()) {
    const auto input = std::ranges::find(inputs, field.key(), &RouteInput::name);
    if (input != inputs.end() && !input->segment) continue;
    std::string known;
    for (const RouteInput& one : inputs) {
      if (!one.segment) known.append(known.empty() ? "" : ", ").append(one.name);
    }
    return Error{Errc::invalid_argument, field.key() +
                                             ": there is no such field; this request takes " +
                                             (known.empty() ? "none" : known)};
  }
  return given;
}

}  // namespace

const ApiMethod* method_of(const WebRoute& route) {
  if (route.handler != WebHandler::method) return nullptr;
  const ApiMethod* method = api_description().find(route.id);
  CLUSTER_CHECK(method != nullptr, "a route names a method of Client", route.id);
  return method;
}

std::vector<RouteInput> inputs_of(const WebRoute& route) {
  const ApiMethod* method = method_of(route);
  if (method == nullptr) return {};
  const auto segments = route_words(route.path, '/');
  const auto options = route_words(route.options);
  std::vector<RouteInput> inputs;
  const auto add = [&](const ApiParameter& parameter, bool is_member) {
    RouteInput input{parameter};
    const auto segment = std::ranges::find(segments, "{" + parameter.name + "}");
    if (segment != segments.end())
      input.segment = static_cast<std::size_t>(segment - segments.begin());
    input.is_flag = json_from<fields::Json>(parameter.schema).value("type", "") == "boolean";
    input.is_member = is_member;
    input.is_required |= std::ranges::count(route_words(route.required), input.name) > 0;
    if (input.is_required || input.segment || std::ranges::count(options, input.name) > 0)
      inputs.push_back(std::move(input));
  };
  for (const ApiParameter& parameter : method->parameters) {
    if (parameter.name == route.spread) {
      for (const ApiParameter& member : members_of_record(parameter)) add(member, true);
    } else {
      add(parameter, false);
    }
  }
  return inputs;
}

Result<void> check_size_of_arguments(const WebCall& call) {
  if (call.request.body.size() > arguments_size_max)
    return Error{Errc::too_large, "the body of this request has at most 4 MiB"};
  return {};
}

Result<std::string> arguments_of(const WebRoute& route, const WebCall& call) {
  const std::vector<RouteInput> inputs = inputs_of(route);
  auto given = fields_in_body(call, inputs);
  if (!given) return std::move(given).error();
  auto arguments = json_from<fields::Json>(route.fixed);
  const std::string record(route.spread);
  if (!record.empty()) arguments[record] = fields::Json::object();
  for (const RouteInput& input : inputs) {
    const std::string& name = input.name;
    fields::Json& into = input.is_member ? arguments[record] : arguments;
    if (input.segment) {
      into[name] = call.path[*input.segment];
    } else if (given->contains(name)) {
      into[name] = std::move((*given)[name]);
    } else if (call.request.parameters.contains(name)) {
      into[name] = input.is_flag ? fields::Json(http::flag_of(call.request, name))
                                 : fields::Json(call.parameter(name));
    } else if (input.is_required) {
      return Error{Errc::invalid_argument, name + " is required"};
    }
  }
  if (!call.is_get()) {
    const wire::ChangeGuard guard = *call.guard();
    if (guard.is_users_key) arguments["idempotency_key"] = guard.key;
    if (guard.has_revision) arguments["expected_revision"] = guard.revision;
  }
  return printed(arguments);
}

}  // namespace cluster::gateway
