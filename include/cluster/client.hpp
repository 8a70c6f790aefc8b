// `Client` manages a cluster: it deploys services, runs jobs, reads their logs, and does whatever
// else the command line does. docs/library/client.md is its guide.
//
//   auto client = node.client();  // Or `Client::connect`, in a program that is no member.
//   auto services = client.service_api();
//   auto deployment = services.deploy(JobSpec::parse(text).value()).get().value();
//   services.wait(deployment).get().value();
//   services.scale("web", 5).get().value();
//
// cluster/client/groups.hpp declares the class. Its calls are in groups, such as `job_api()` and
// `agent_api()`, each of which has a header in cluster/client/groups.
//
// Calls find the leader and continue after a failover. A change takes effect at most once.
//
// Threads: every method may be called from any thread, and returns at once. Continuations run where
// the runtime delivers. Copies share their connections. When the last copy and its groups and
// streams are destroyed, open calls fail with `closed`.
#pragma once

#include "cluster/client/groups.hpp"
#include "cluster/client/groups/access_api.hpp"
#include "cluster/client/groups/agent_api.hpp"
#include "cluster/client/groups/application_api.hpp"
#include "cluster/client/groups/authority_api.hpp"
#include "cluster/client/groups/backup_api.hpp"
#include "cluster/client/groups/exec_api.hpp"
#include "cluster/client/groups/framework_api.hpp"
#include "cluster/client/groups/image_api.hpp"
#include "cluster/client/groups/job_api.hpp"
#include "cluster/client/groups/master_api.hpp"
#include "cluster/client/groups/migration_api.hpp"
#include "cluster/client/groups/monitoring_api.hpp"
#include "cluster/client/groups/network_api.hpp"
#include "cluster/client/groups/pool_api.hpp"
#include "cluster/client/groups/project_api.hpp"
#include "cluster/client/groups/role_api.hpp"
#include "cluster/client/groups/schedule_api.hpp"
#include "cluster/client/groups/secret_api.hpp"
#include "cluster/client/groups/service_api.hpp"
#include "cluster/client/groups/task_api.hpp"
#include "cluster/client/groups/volume_api.hpp"
#include "cluster/client/records.hpp"
