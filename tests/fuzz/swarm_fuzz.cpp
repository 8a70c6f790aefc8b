// link: cluster::docker
// runs: 2000
// Any spec of a Swarm service, and any note of a native one, is converted or refused without harm.
//
// An input is used as JSON. Its first bytes also choose a place in a valid note, and its new value.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>

#include "adapters/docker/swarm/service_conversion.hpp"
#include "adapters/docker/swarm/service_state.hpp"

using namespace cluster;
using namespace cluster::docker;

namespace {

constexpr const char* valid_note = R"({"ID":"a","Version":{"Index":1},"Native":{"After":1},"Spec":{
  "Name":"web","Mode":{"Replicated":{"Replicas":2}},"UpdateConfig":{"Parallelism":1,"Delay":1},
  "EndpointSpec":{"Ports":[{"TargetPort":80}]},
  "TaskTemplate":{"Networks":[{"Target":"n","Aliases":["a"]}],"RestartPolicy":{"Condition":"any"},
    "Placement":{"Constraints":["node.id!=a"]},"Resources":{"Limits":{"NanoCPUs":1}},
    "ContainerSpec":{"Image":"a","Hostname":"{{.Service.Name}}","Hosts":["10.0.0.1 a"],
      "Mounts":[{"Source":"a","Target":"/a"}],"Secrets":[{"SecretID":"a","File":{"Name":"a"}}]}}}})";

void read_note(const std::string& note) {
  const auto service =
      swarm_service_of({.name = "web",
                        .instances = 2,
                        .deployment = ServiceDeployment{.to = 1},
                        .versions = {{.number = 1, .settings = {.notes = {{swarm_note, note}}}}}});
  if (!service) return;
  swarm_task_json(*service, {}, nullptr);
  const auto converted = convert_service(service->spec(), {.networks = {{.name = "n"}}});
  if (converted) static_cast<void>(converted->job.normalized());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  read_note(std::string(data, data + size));
  if (size < 3) return 0;
  static const Json valid = json::parse_json(valid_note).value();
  static const Json leaves = valid.flatten();
  Json::json_pointer place(
      std::next(leaves.begin(), data[0] % static_cast<int>(leaves.size())).key());
  for (int up = data[1] % 3; up > 0; --up) place = place.parent_pointer();
  const std::string text(data + 3, data + size);
  const Json values = {nullptr, true, -1, 1e300, text, Json::array({text}), {{text, text}}};
  Json note = valid;
  note[place] = values[data[2] % values.size()];
  read_note(printed(note));
  return 0;
}
