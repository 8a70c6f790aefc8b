// The options of `cluster ingress`, which `create` and `join` have with a prefix.
#pragma once

#include <string>

#include "cli.hpp"
#include "cluster/ingress_options.hpp"

namespace cluster::app {

struct IngressSettings {
  std::string prefix = "--";  // The names of the options begin with this.
  std::string http = ":80";
  std::string https{};
  std::string certificates{};
  std::string tcp = "1024-65535";
  std::string metrics{};
  AcmeOptions acme{};
  IngressOptions plain{};  // These need no conversion.
};

void add_ingress_settings(CliCommand, IngressSettings&);
Result<IngressOptions> ingress_options_of(const IngressSettings&, const std::string& directory);

}  // namespace cluster::app
