// `cluster openapi` prints the description of the masters' HTTP API.
#include "cli.hpp"
#include "cluster/gateway.hpp"
#include "json.hpp"

namespace cluster::app {

void add_openapi(CliCommand program) {
  CliCommand command = program.add("openapi", "Print the OpenAPI document of the HTTP API", [] {
    print_json(parse_json(openapi_document()));
    return 0;
  });
  command.footer(
      "Examples:\n  cluster openapi > openapi.json\n\nIt needs no cluster. Masters serve their own "
      "version at /cluster/v1/openapi.json.");
}

}  // namespace cluster::app
