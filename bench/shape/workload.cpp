#include "bench/shape/workload.hpp"

#include <numeric>

#include "api/wire/access_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/project_names.hpp"

namespace bench {
namespace {

JobSpec project_job(const std::string& project, const std::string& name,
                    const std::string& resources) {
  StageSpec stage{.name = "main", .instances = 1};
  stage.command.argv = {"/usr/bin/server"};
  stage.resources = *Resources::parse(resources + ";disk:1024");
  stage.settings.project = project;
  stage.settings.network.mode = NetworkMode::cluster;
  const std::string id = qualified_name(project, name);
  return {.id = JobId(id), .name = id, .kind = JobKind::batch, .stages = {stage}};
}

wire::DeployRequest project_service(const std::string& project, const std::string& name,
                                    std::uint32_t instances) {
  wire::DeployRequest request{.job = project_job(project, name, "cpus:1;mem:2048")};
  request.job.kind = JobKind::service;
  StageSpec& stage = request.job.stages.front();
  stage.instances = instances;
  stage.settings.network.ports = {{.name = "http", .port = 80}};
  stage.settings.checks = {{.kind = CheckKind::http, .purpose = CheckPurpose::readiness}};
  request.settings.deployment.healthy_for = std::chrono::microseconds(1);
  return request;
}

wire::DeployRequest standing_service(const std::string& project, std::size_t index) {
  const bool is_stateful = index < stateful_services;
  const std::string name = (is_stateful ? "db" : "app") + std::to_string(index);
  wire::DeployRequest request = project_service(project, name, service_sizes.at(index));
  if (is_stateful) {
    TaskSettings& settings = request.job.stages.front().settings;
    settings.ordered = true;
    settings.volumes = {{.kind = VolumeKind::persistent,
                         .source = qualified_name(project, "data"),
                         .target = "/data"}};
  }
  if (index % 5 == 4)
    add_ingress_route(request.settings, {.hosts = {name + "." + project + ".example.org"}});
  return request;
}

}  // namespace

Workload::Workload(ServedCluster& cluster, std::uint32_t projects)
    : cluster_(cluster), projects_(projects), tokens_(projects) {
  cluster.change_all(projects, [&](std::size_t i) {
    return wire::ChangeProjectRequest{.name = project_for(i), .role = project_for(i)};
  });
  cluster.change_all(projects, [&](std::size_t i) {
    return wire::SetQuotaRequest{.role = project_for(i),
                                 .limit = {{"cpus", Scalar::whole(600)},
                                           {"mem", Scalar::whole(1'200'000)},
                                           {"disk", Scalar::whole(1'000'000)}}};
  });
  if (!uses_tls()) return;
  const auto token_with = [&](const GrantRecord& grant) {
    cluster.ask<wire::Done>(wire::SetGrantRequest{grant});
    const wire::MakeTokenRequest request{.principal = grant.principal,
                                         .lifetime = std::chrono::hours(24)};
    return cluster.ask<wire::TokenAnswer>(request).token;
  };
  cluster.ask<wire::Done>(
      wire::SetGrantRequest{{.principal = ServedCluster::principal, .rights = {"admin"}}});
  viewer_token_ = token_with({.principal = "monitor", .rights = {"viewer"}});
  for (std::uint32_t i = 0; i < projects; ++i) {
    const std::string name = project_for(i);
    tokens_[i] = token_with({.principal = name,
                             .role = name,
                             .job = qualified_name(name, "*"),
                             .rights = {"developer"}});
  }
}

std::int64_t Workload::deploy_services(Fleet& fleet) {
  cluster_.change_all(projects_ * service_sizes.size(), [&](std::size_t i) {
    return standing_service(project_for(i / service_sizes.size()), i % service_sizes.size());
  });
  const auto instances =
      projects_ * std::accumulate(service_sizes.begin(), service_sizes.end(), std::int64_t{0});
  wait_until("all instances are healthy",
             [&] { return fleet.tasks("app").running + fleet.tasks("db").running >= instances; });
  return instances;
}

void Workload::queue_jobs(Fleet& fleet) {
  cluster_.change_all(fleet.gpus() + projects_ * waiting_jobs_per_project, [&](std::size_t i) {
    const std::string resources = "gpus:1;cpus:1;mem:" + std::to_string(256 << (i / projects_ % 5));
    return wire::SubmitJobRequest{
        project_job(project_for(i), "train" + std::to_string(i), resources)};
  });
}

void Workload::deploy_small(const std::string& stem, std::size_t number) {
  change_as_member(number, project_service(project_for(number), stem + std::to_string(number),
                                           small_service_size));
}

void Workload::remove(const std::string& stem, std::size_t number) {
  const JobId id(qualified_name(project_for(number), stem + std::to_string(number)));
  change_as_member(number, wire::StopJobRequest{id});
}

void Workload::submit_small(const std::string& stem, std::size_t number) {
  change_as_member(
      number, wire::SubmitJobRequest{project_job(project_for(number), stem + std::to_string(number),
                                                 "cpus:1;mem:512")});
}

void Workload::change_as_member(std::size_t number, wire::AdminBody request) {
  // A removal that is repeated after a failover may find nothing.
  const bool is_removal = request.is<wire::StopJobRequest>();
  const auto done = cluster_.try_ask(std::move(request), tokens_[number % projects_]);
  if (!done && !(is_removal && done.error().code == Errc::not_found))
    give_up(done.error().message());
}

std::string Workload::project_for(std::size_t number) const {
  return "team" + std::to_string(number % projects_);
}

}  // namespace bench
