// link: cluster::ecs
// runs: 10000
// Reads the headers and bodies of ECS requests, and the notes of services, which users can write.
// A form feed separates a task definition from the parameters with which it is used.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/ecs/definition/placement.hpp"
#include "adapters/ecs/descriptions.hpp"
#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/signature.hpp"
#include "api/model/aws_access_key.hpp"
#include "base/check.hpp"
#include "runtime/net/tls/secret_keys.hpp"

using namespace cluster;
using namespace cluster::ecs;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  const std::string first = text.substr(0, text.find('\f'));
  const std::string second = text.substr(text.find('\f') + 1);
  static_cast<void>(parse_expression(first));
  if (const auto given = parse_authorization(first)) {
    const auto box = net::open_secret_keys("", true).value();
    CLUSTER_CHECK(token_of_aws_key(box.get(), given->key_id).empty(), "the box has no key");
    CLUSTER_CHECK(!verify_signature({{{"x-amz-date", second}}, text}, *given, "secret", {}),
                  "nobody has signed it");
  }
  const ServiceInfo service{.versions = {{.settings = {.notes = {{ecs_note, second}}}}}};
  const TaskDescription running{.info = {.state = TaskState::running}};
  service_json({}, service);
  task_json({}, "t", running, task_of_version(service.versions.front()));

  const auto definition = registered_definition(parse_object(first));
  if (!definition) return 0;
  const Json parameters = parse_object(second);
  for (const auto convert : {task_launch, service_launch}) {
    Findings findings;
    ObjectReader in(parameters, "", findings);
    Launch launch = convert(*definition, in);
    bind_ports(launch, "shop", "seed");
    task_json({}, "t", running, launch.task);
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const std::string definition = R"({"family":"a","memory":"1 GB","containerDefinitions":[
    {"name":"b","image":"c","portMappings":[{"containerPort":80}],
     "dependsOn":[{"containerName":"d","condition":"HEALTHY"}]},
    {"name":"d","image":"c","healthCheck":{"command":["CMD","x"]}}]})";
  return {"(attribute:a =~ (b|c).*) and ec2InstanceId !in ['d', e]",
          ".:run_min=300 .:final_code=0 a:time_max=3",
          "AWS4-HMAC-SHA256 Credential=CLUSTER" + std::string(80, 'A') +
              "/19700101/r/ecs/aws4_request, SignedHeaders=host;x-amz-target, "
              "Signature=00\f19700101T000000Z",
          R"({"service":{"events":1},"task":{"containers":[{"ports":[{"hostPort":0}]}]}})",
          definition + "\f" +
              R"({"overrides":{"containerOverrides":[{"name":"b","environment":[{"name":"A"}]}]}})",
          definition + "\f" +
              R"({"serviceName":"s","deploymentConfiguration":{"maximumPercent":150}})"};
}
