#include "adapters/ecs/api.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "adapters/ecs/expiry.hpp"
#include "adapters/ecs/operations.hpp"
#include "adapters/ecs/signature.hpp"
#include "api/model/aws_access_key.hpp"
#include "api/model/hidden_values.hpp"
#include "base/bytes/sha256.hpp"
#include "base/random.hpp"
#include "base/text/hex.hpp"

namespace cluster::ecs {
namespace {

constexpr const char* ecs_content_type = "application/x-amz-json-1.1";
constexpr std::string_view target_prefix = "AmazonEC2ContainerServiceV20141113.";
constexpr std::size_t request_size_max = 128u << 10;
constexpr int conflicts_max = 20;
constexpr std::chrono::hours expiry_interval{1};

using Operation = Result<Json> (*)(const Call&);

Operation find_operation(std::string_view target) {
  static const std::map<std::string_view, Operation> all{
      {"CreateCluster", create_cluster},
      {"DeleteCluster", delete_cluster},
      {"DescribeClusters", describe_clusters},
      {"ListClusters", list_clusters},
      {"RegisterTaskDefinition", register_task_definition},
      {"DeregisterTaskDefinition", deregister_task_definition},
      {"DescribeTaskDefinition", describe_task_definition},
      {"ListTaskDefinitions", list_task_definitions},
      {"ListTaskDefinitionFamilies", list_task_definition_families},
      {"DeleteTaskDefinitions", delete_task_definitions},
      {"RunTask", run_task},
      {"StartTask", start_task},
      {"StopTask", stop_task},
      {"DescribeTasks", describe_tasks},
      {"ListTasks", list_tasks},
      {"CreateService", create_service},
      {"UpdateService", update_service},
      {"DeleteService", delete_service},
      {"DescribeServices", describe_services},
      {"ListServices", list_services},
      {"ListServiceDeployments", list_service_deployments},
      {"DescribeServiceDeployments", describe_service_deployments},
      {"DescribeContainerInstances", describe_container_instances},
      {"ListContainerInstances", list_container_instances},
      {"UpdateContainerInstancesState", update_container_instances_state},
      {"ListAttributes", list_attributes},
      {"PutAttributes", put_attributes},
      {"DeleteAttributes", delete_attributes},
      {"TagResource", tag_resource},
      {"UntagResource", untag_resource},
      {"ListTagsForResource", list_tags_for_resource}};
  const auto found =
      target.starts_with(target_prefix) ? all.find(target.substr(target_prefix.size())) : all.end();
  return found == all.end() ? nullptr : found->second;
}

WallTime wall_clock() {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

Result<Json> serve(hosting::Exchange& exchange, const Client& client,
                   const std::string& request_id) {
  const http::HttpRequest& request = exchange.request();
  const std::string target(request.header("x-amz-target"));
  const Operation operation = find_operation(target);
  if (request.method != "POST" || target.empty())
    return fault("UnknownOperationException",
                 "this port serves only ECS: POST / with X-Amz-Target");
  if (operation == nullptr) return fault("UnknownOperationException", target + " is not supported");
  if (request.body.size() > request_size_max) return invalid("the request exceeds 128 KiB");
  const auto body = parse_json(request.body);
  if (!body || !body->is_object())
    return fault("SerializationException",
                 body ? "the body is a JSON object" : body.error().context);
  const auto authorization = parse_authorization(request.header("authorization"));
  const std::string retried(request.header("amz-sdk-invocation-id"));
  const std::string invocation =
      sha256_hex((retried.empty() ? request_id : retried) + target + request.body);
  for (int conflicts = 0;; ++conflicts) {
    Findings findings;
    ObjectReader in(*body, "", findings);
    auto response =
        operation({exchange, client, *body, in, authorization ? authorization->region : "us-east-1",
                   invocation, wall_clock()});
    if (response || response.error().code != Errc::conflict || conflicts == conflicts_max)
      return response;
  }
}

class EcsApi final : public hosting::OptionalApi {
 public:
  Result<hosting::RequestIdentity> identify(const http::HttpRequest& request,
                                            const hosting::AccessKeyLookup& token_of) override {
    const std::string_view header = request.header("authorization");
    if (!header.starts_with("AWS")) return hosting::RequestIdentity{.is_unscoped = true};
    const auto given = parse_authorization(header);
    if (!given) return given.error();
    // AWS clients do not work without keys, so foreign ones stand for an anonymous caller.
    if (!given->key_id.starts_with(aws_key_prefix))
      return hosting::RequestIdentity{.token = "", .is_unscoped = true};
    const auto token = token_of(given->key_id);
    if (!token) return token.error();
    if (token->empty())
      return fault("UnrecognizedClientException",
                   "the access key has expired or was revoked, or this master lacks its secrets "
                   "key; `cluster tokens make --aws` creates one");
    if (auto verified =
            verify_signature({request.headers, request.body}, *given, *token, wall_clock());
        !verified)
      return verified.error();
    return hosting::RequestIdentity{.token = *token, .is_unscoped = true};
  }

  void handle(hosting::Exchange& exchange, const hosting::Scope& scope) override {
    const std::string id = hex_of(system_random()) + hex_of(system_random());
    const auto body = serve(exchange, scope.client, id);
    http::HttpResponse response =
        body ? http::HttpResponse{.content_type = ecs_content_type, .body = printed(*body)}
             : error_response(0, body.error());
    if (body && !exchange.has_right(Right::exec))
      response.body = json_without_values(response.body);
    response.headers.emplace_back("x-amzn-RequestId", id);
    exchange.respond(std::move(response));
  }

  http::HttpResponse error_response(int /*status*/, const Error& error) const override {
    const ErrorResponse response = response_of(error);
    return {.status = response.status,
            .content_type = ecs_content_type,
            .body = printed(Json{{"__type", response.type}, {"message", response.message}})};
  }

  void clean_up(const hosting::Scope& scope) override {
    const WallTime now = wall_clock();
    {
      const std::scoped_lock lock(mutex_);
      std::erase_if(cleaned_, [&](const auto& one) { return now - one.second > expiry_interval; });
      if (!cleaned_.emplace(scope.project, now).second) return;
    }
    expire_records(scope.records, now,
                   [&](const std::string& key) { return may_exist(scope.client, key); });
  }

 private:
  std::mutex mutex_;
  std::map<std::string, WallTime> cleaned_;  // Maps projects to their latest expiry of records.
};

}  // namespace

std::unique_ptr<hosting::OptionalApi> make_api() { return std::make_unique<EcsApi>(); }

}  // namespace cluster::ecs
