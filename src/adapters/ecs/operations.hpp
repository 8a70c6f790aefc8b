// The operations of the ECS API. Each returns the body of its response.
#pragma once

#include "adapters/ecs/call.hpp"

namespace cluster::ecs {

Result<Json> create_cluster(const Call&);
Result<Json> delete_cluster(const Call&);
Result<Json> describe_clusters(const Call&);
Result<Json> list_clusters(const Call&);

Result<Json> register_task_definition(const Call&);
Result<Json> deregister_task_definition(const Call&);
Result<Json> describe_task_definition(const Call&);
Result<Json> list_task_definitions(const Call&);
Result<Json> list_task_definition_families(const Call&);
Result<Json> delete_task_definitions(const Call&);

Result<Json> run_task(const Call&);
Result<Json> start_task(const Call&);

Result<Json> stop_task(const Call&);
Result<Json> describe_tasks(const Call&);
Result<Json> list_tasks(const Call&);

Result<Json> create_service(const Call&);
Result<Json> update_service(const Call&);
Result<Json> delete_service(const Call&);
Result<Json> describe_services(const Call&);
Result<Json> list_services(const Call&);
Result<Json> list_service_deployments(const Call&);
Result<Json> describe_service_deployments(const Call&);

Result<Json> describe_container_instances(const Call&);
Result<Json> list_container_instances(const Call&);
Result<Json> update_container_instances_state(const Call&);
Result<Json> list_attributes(const Call&);
Result<Json> put_attributes(const Call&);
Result<Json> delete_attributes(const Call&);

Result<Json> tag_resource(const Call&);
Result<Json> untag_resource(const Call&);
Result<Json> list_tags_for_resource(const Call&);

}  // namespace cluster::ecs
