// A program with a node that is master and agent, for tests of what embedders get by default:
//   embedded_node DIRECTORY CERTIFICATES SUPERVISOR PORT HTTP_PORT HOST_PATH
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "cluster/certificates.hpp"
#include "cluster/gateway.hpp"
#include "cluster/node.hpp"

int main(int argc, char** argv) {
  using namespace cluster;
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() != 6) return 2;
  const auto local = [](const std::string& port) {
    return Endpoint{"127.0.0.1", static_cast<std::uint16_t>(std::stoul(port))};
  };
  Runtime runtime =
      Runtime::threads({.security = Tls{certificate_files(certificates_in(arguments[1]))}});
  NodeOptions options{.directory = arguments[0]};
  options.agent = AgentOptions{.supervisor = arguments[2], .host_paths = {arguments[5]}};
  options.log = {
      .cluster = ClusterUid(7), .self = NodeId(1), .members = {{NodeId(1), local(arguments[3])}}};
  options.gateway = web_gateway({.listen = local(arguments[4])});
  const auto node = Node::open(runtime, options);
  if (!node) {
    std::fprintf(stderr, "%s\n", node.error().message().c_str());
    return 1;
  }
  ::pause();
  return 0;
}
