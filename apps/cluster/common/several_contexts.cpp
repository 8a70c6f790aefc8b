#include "several_contexts.hpp"

#include <algorithm>
#include <sstream>
#include <variant>

#include "contexts.hpp"
#include "json.hpp"
#include "system.hpp"

namespace cluster::app {

bool names_several_contexts(const ConnectOptions& options) {
  return options.context.find(',') != std::string::npos;
}

Result<std::vector<ConnectOptions>> split_contexts(const ConnectOptions& options) {
  const auto security = named_security(options.security);
  if (!security || !std::holds_alternative<std::monostate>(*security) || !options.masters.empty() ||
      !options.token.empty() || !environment_variable("CLUSTER_TOKEN").empty()) {
    return Error{
        Errc::invalid_argument,
        "each of several contexts has its own address and credentials; leave out --master, "
        "--certs, --insecure, --token and CLUSTER_TOKEN"};
  }
  std::vector<ConnectOptions> all;
  std::istringstream names(options.context + ",");
  for (std::string name; std::getline(names, name, ',');) {
    if (name != Contexts::local) {
      if (const auto known = Contexts::open(name); !known) return known.error();
    }
    if (std::ranges::count(all, name, &ConnectOptions::context) == 0)
      all.emplace_back(options).context = name;
  }
  return all;
}

std::string with_context(const std::string& json, const std::string& context) {
  if (context.empty()) return json;
  Json object = {{"context", context}};
  object.update(parse_json(json));
  return dump_json(object);
}

}  // namespace cluster::app
