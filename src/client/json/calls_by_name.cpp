// Calls the methods of `Client` by name.
#include <algorithm>
#include <utility>

#include "client/json/table.hpp"
#include "client/start.hpp"
#include "cluster/client/json.hpp"
#include "cluster/text.hpp"

namespace cluster::client_json {
namespace {

struct Invocation {
  const Method* method;
  Arguments arguments;
};

Error unknown_method(std::string_view name) {
  std::vector<std::string> names;
  for (const Method& method : methods()) names.emplace_back(method.name);
  const std::string meant = nearest(name, names);
  return {Errc::unsupported, "this version of the library has no method \"" + std::string(name) +
                                 "\"" + (meant.empty() ? "" : "; did you mean " + meant + "?")};
}

Result<Invocation> prepare(std::string_view name, std::string_view json, bool is_stream) {
  const auto method = std::ranges::find(methods(), name, &Method::name);
  if (method == methods().end()) return unknown_method(name);
  if (is_stream != (method->open != nullptr)) {
    return Error{Errc::invalid_argument,
                 std::string(name) + (is_stream ? " has one result; call it instead of streaming"
                                                : " returns a stream; open it as one")};
  }
  auto arguments = read_arguments(*method, json);
  if (!arguments) return std::move(arguments).error();
  return Invocation{&*method, *std::move(arguments)};
}

}  // namespace
}  // namespace cluster::client_json

namespace cluster {

Op<std::string> call_json(const Client& client, std::string_view method,
                          std::string_view arguments) {
  runtime::Host& host = ClientAccess::host_of(client);
  if (host.is_forked()) return Op<std::string>::ready(runtime::forked_error());
  Promise<std::string> promise(host.delivery());
  Op<std::string> op = promise.op();
  if (auto prepared = client_json::prepare(method, arguments, false)) {
    prepared->method->call(client, prepared->arguments, promise);
  } else {
    promise.complete(std::move(prepared).error());
  }
  return op;
}

Result<Stream<std::string>> stream_json(const Client& client, std::string_view method,
                                        std::string_view arguments) {
  auto prepared = client_json::prepare(method, arguments, true);
  if (!prepared) return std::move(prepared).error();
  return Stream<std::string>([next = prepared->method->open(client, prepared->arguments),
                              delivery = ClientAccess::host_of(client).delivery()] {
    Promise<std::optional<std::string>> promise(delivery);
    auto op = promise.op();
    next(promise);
    return op;
  });
}

}  // namespace cluster
