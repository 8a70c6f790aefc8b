// All methods of `Client` by name. The build generates the entries from the public headers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/json/api_types.hpp"
#include "cluster/client.hpp"

namespace cluster::client_json {

using Argument = std::unique_ptr<void, void (*)(void*)>;
using Arguments = std::vector<Argument>;  // One for each parameter.

struct Parameter {
  std::string_view name;  // Empty for options, whose members are optional arguments.
  const Type* type;
  Argument (*make)();
};

// Requests the next value of a stream, and completes the promise with its JSON.
using NextValue = std::function<void(Promise<std::optional<std::string>>&)>;

struct Method {
  std::string_view name{};
  std::string_view subject{};
  std::string_view description{};
  std::vector<Parameter> parameters{};
  const Type* result = nullptr;
  // Exactly one of these is set.
  void (*call)(const Client&, Arguments&, Promise<std::string>&) = nullptr;
  NextValue (*open)(const Client&, Arguments&) = nullptr;
};

const std::vector<Method>& methods();

// Reads one object with the required parameters and the members of the options.
Result<Arguments> read_arguments(const Method&, std::string_view json);

}  // namespace cluster::client_json
