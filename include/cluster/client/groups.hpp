// The class `Client`, which connects and has the groups of calls. Programs include
// cluster/client.hpp.
#pragma once

#include <memory>
#include <string>

#include "cluster/client/options.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

class Client {
 public:
  class JobApi;
  class TaskApi;
  class ExecApi;
  class AgentApi;
  class FrameworkApi;
  class RoleApi;
  class AccessApi;
  class SecretApi;
  class MasterApi;
  class MonitoringApi;
  class ServiceApi;
  class ScheduleApi;
  class ImageApi;
  class BackupApi;
  class VolumeApi;
  class NetworkApi;
  class AuthorityApi;
  class PoolApi;
  class ProjectApi;
  class MigrationApi;
  class ApplicationApi;

  // Returns without waiting for the network. The runtime's `security` applies. Without `masters`
  // and `socket`, a task that has an identity uses its masters, token and project, and its CA
  // unless the runtime has a `security`.
  static Result<Client> connect(Runtime&, ClientOptions);

  // Returns a copy whose calls fail with `timed_out` after `timeout` as a whole, and with
  // `cancelled` when `cancel` is requested. For a stream, the timeout applies to each `next`.
  Client with(CallOptions) const;
  // Returns a copy that has only the permissions of this access token.
  Client with_token(std::string token) const;
  // Returns a copy for which names and specs without a project mean this one, and whose lists have
  // only its objects. Other clients list all projects, and their plain names mean the default one.
  // Results always have qualified names such as "shop~web", which every client accepts.
  Client with_project(std::string project) const;

  // Each group of calls holds a copy of its client. Its header is cluster/client/groups/NAME.hpp.
  JobApi job_api() const;
  TaskApi task_api() const;
  ExecApi exec_api() const;
  AgentApi agent_api() const;
  FrameworkApi framework_api() const;
  RoleApi role_api() const;
  AccessApi access_api() const;
  SecretApi secret_api() const;
  MasterApi master_api() const;
  MonitoringApi monitoring_api() const;
  ServiceApi service_api() const;
  ScheduleApi schedule_api() const;
  ImageApi image_api() const;
  BackupApi backup_api() const;
  VolumeApi volume_api() const;
  NetworkApi network_api() const;
  AuthorityApi authority_api() const;
  PoolApi pool_api() const;
  ProjectApi project_api() const;
  MigrationApi migration_api() const;
  ApplicationApi application_api() const;

 private:
  friend struct ClientAccess;
  struct Impl;
  explicit Client(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
  CallOptions options_;
  std::string token_;
  std::string project_;
};

class Node;
Client client_of_node(Node&);  // Implements `Node::client`.

}  // namespace cluster
