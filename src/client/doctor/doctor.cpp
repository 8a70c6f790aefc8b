// `MonitoringApi::diagnose`: collects evidence from the masters that respond. It changes nothing.
#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/pool.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/migration_messages.hpp"
#include "api/wire/protection_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "client/access/lapsed_workloads.hpp"
#include "client/advice/diagnosis.hpp"
#include "client/advice/disk_findings.hpp"
#include "client/agents/job_files.hpp"
#include "client/backups/backup_schedule.hpp"
#include "client/doctor/acme_findings.hpp"
#include "client/doctor/directories.hpp"
#include "client/doctor/ingress_findings.hpp"
#include "client/doctor/limit_findings.hpp"
#include "client/doctor/migration_findings.hpp"
#include "client/doctor/pool_findings.hpp"
#include "client/doctor/quota_findings.hpp"
#include "client/doctor/team_findings.hpp"
#include "client/doctor/trouble_findings.hpp"
#include "client/history/size_advice.hpp"
#include "client/jobs/outputs.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/masters/reports.hpp"
#include "client/recovery/machine_finder.hpp"
#include "client/start.hpp"
#include "client/volumes/protection.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "runtime/transport.hpp"

namespace cluster::calls {
namespace {

constexpr Duration lag_poll_interval = std::chrono::milliseconds(100);
constexpr Duration full_agent_timeout = std::chrono::seconds(10);

// These collect their own evidence, and need a leader.
struct ClusterCheck {
  const char* subject;
  Op<std::vector<Finding>> (*run)(Call);
};
constexpr ClusterCheck cluster_checks[] = {
    {"the orders of certificates", check_acme_orders},
    {"the migrations", check_migrations},
    {"the identities of workloads", check_lapsed_workloads},
    {"the sizes of services", advise_sizes},
    {"the pools", check_pools},
    {"the limits", check_shared_limits},
    {"the quotas", check_quota_names},
    {"the ports of teams", check_team_ports},
    {"the recent events", check_recent_trouble},
    {"the disks of absent agents", check_disks_of_absent_agents},
    {"the waiting jobs", check_long_waits},
    {"the schedules", check_failing_schedules},
    {"the ingresses", check_ingresses},
    {"the ports of services", check_ports_of_old_services},
    {"the teams", check_team_removals},
};

// Masters that are too old for a request have none of its objects. A missing feature and a limited
// view have findings of their own.
void note_failed_check(const char* subject, const Error& error, Evidence& seen) {
  if (error.code == Errc::unsupported || is_feature_missing(error)) return;
  if (error.code != Errc::permission || seen.refusal.empty())
    seen.failed_checks.emplace(subject, error);
}

// True if this member reports that it reaches too few voters.
bool misses_quorum(const MasterInfo& member, const std::vector<MemberInfo>& members) {
  std::size_t voters = 0, reachable = 0;
  for (const MemberInfo& one : members) {
    if (one.role == MemberRole::learner) continue;
    ++voters;
    reachable += std::any_of(member.members.begin(), member.members.end(),
                             [&](const auto& row) { return row.id == one.id && row.is_reachable; })
                     ? 1
                     : 0;
  }
  return !is_majority(reachable, voters);
}

// A healthy member is behind for a moment after each entry or election, so it is asked repeatedly.
Op<void> compare_with_leader(Call call, MasterInfo leader, MasterReport report,
                             SeenMember* member) {
  const Time deadline = call.host().now() + report_timeout;
  MasterInfo& status = report.info;
  while (true) {
    const auto row = std::ranges::find(status.members, leader.id, &MasterPeer::id);
    const bool reaches_leader = row == status.members.end() || row->is_reachable;
    member->is_cut_off = !status.leader || status.term < leader.term ||
                         (status.term == leader.term && !reaches_leader);
    member->behind = leader.log_end - std::min(leader.log_end, status.log_end);
    if ((!member->is_cut_off && member->behind == 0) || call.host().now() >= deadline) break;
    auto slept = co_await call.sleep(lag_poll_interval);
    if (!slept) co_return slept;
    const auto again =
        co_await call.ask_at<wire::MasterStatus>(report.address, wire::GetStatus(), report_timeout);
    if (!again) break;
    status = master_info(member->endpoint, *again);
  }
  co_return Result<void>();
}

// `source` is the best informed master.
void add_master_report(const MasterReport& report, const MasterInfo& source, SeenMember& one,
                       Evidence& seen) {
  if (const auto& expiry = report.info.certificate) {
    seen.certificates.push_back({"member " + std::to_string(one.id.value()), *expiry});
  }
  one.log_end = report.info.log_end;
  one.is_up = report.info.is_up;
  one.problem = report.info.problem;
  one.version = report.info.version;
  one.missing_keys = report.info.missing_keys;
  one.needed_features = report.info.needed_features;
  one.forwarder = report.status.forwarder;
  one.failure = report.status.failure;
  one.disk_problem = report.info.disk_problem;
  one.is_disk_full = report.status.is_disk_full;
  if (report.status.now != WallTime())
    one.clock_offset = std::chrono::seconds(report.info.clock_offset_seconds);
  const auto peer = std::ranges::find(source.members, one.id, &MasterPeer::id);
  if (peer != source.members.end()) one.moved_to = peer->seen_at;
}

// The text of a version cannot tell this, because a program that embeds a node reports its own.
bool reads_fewer_formats(const Metrics& metrics) {
  const auto newest = std::ranges::find(metrics, "cluster_registry_format_newest", &Metric::name);
  return newest != metrics.end() && newest->value < registry::format_newest();
}

// Collects what the members report about themselves and each other.
Op<void> examine_masters(Call call, Evidence* seen) {
  const auto reports = co_await ask_until_leader_is_certain(call, report_timeout);
  const MasterReport* source = reports ? best_informed(*reports) : nullptr;
  if (source == nullptr) {
    seen->unreachable = reports ? reports->back().error : reports.error();
    co_return Result<void>();
  }
  for (const MasterReport& report : *reports) {
    auto supported = check_master_release(report.status, call.socket());
    if (report.info.is_up && !supported) co_return supported;
  }
  if (source->info.is_leader) {
    seen->leader = source->info.id;
    seen->now = source->status.now;
    const wire::CheckAccess query{.right = Right::view};
    const auto access = co_await call.ask<wire::AccessAnswer>(query);
    if (access) seen->refusal = access->refusal;
    if (!access && access.error().code == Errc::permission) seen->refusal = access.error().context;
  }
  const auto known = co_await call.ask_at<wire::MembersAnswer>(source->address, wire::GetMembers(),
                                                               report_timeout);
  if (!known) co_return known.error();
  for (const MasterReport& report : *reports) {
    seen->is_loss_confirmed |=
        report.info.is_up && misses_quorum(report.info, known->members.members);
  }
  for (const MemberInfo& member : known->members.members) {
    if (!member.has_joined) continue;
    seen->members.push_back({.id = member.id, .endpoint = member.endpoint, .role = member.role});
    SeenMember& one = seen->members.back();
    const auto report = std::ranges::find(
        *reports, member.endpoint, [](const MasterReport& each) { return each.info.endpoint; });
    if (report == reports->end()) continue;
    add_master_report(*report, source->info, one, *seen);
    one.is_unreached_leader = &*report == unreached_leader(*reports);
    if (one.is_up) {
      const auto metrics = co_await call.ask_at<wire::MetricsAnswer>(
          report->address, wire::GetMetrics(), report_timeout);
      one.is_outdated = metrics && reads_fewer_formats(metrics->metrics);
    }
    if (!one.is_up || !seen->leader || !one.failure.empty()) continue;
    auto compared = co_await compare_with_leader(call, source->info, *report, &one);
    if (!compared) co_return compared;
  }
  co_return Result<void>();
}

bool is_in_service(const wire::AgentRow& row) {
  return row.record.state == AgentRecord::State::registered &&
         row.record.service == AgentRecord::Service::active;
}

bool may_leave_soon(const wire::AgentRow& row) {
  return row.record.service >= AgentRecord::Service::draining ||
         row.record.attributes.contains(pool_machine_attribute);
}

bool has_project(const SeenService& service) { return !project_of_name(service.name).empty(); }

Op<void> examine_workloads(Call call, Evidence* seen) {
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  add_answer(*seen, *agents);
  if (!std::ranges::all_of(agents->rows, is_in_service)) {
    const auto needed = co_await needed_outputs(call);
    if (!needed) note_failed_check("the outputs of tasks", needed.error(), *seen);
    for (const wire::AgentRow& row : agents->rows) {
      const AgentId& id = row.record.id;
      if (!needed || !needed->contains(id) || is_in_service(row)) continue;
      seen->outputs_at_risk[id.value()] = needed->at(id);
    }
  }
  if (std::ranges::any_of(agents->rows, may_leave_soon)) {
    const auto files = co_await get_job_files(call, std::string());
    if (files) seen->job_files = files->rows;
    if (!files) note_failed_check("the files of jobs", files.error(), *seen);
  }
  const auto backups = co_await get_backup_schedule(call);
  if (backups) seen->master_backups = *backups;
  if (!backups && backups.error().code != Errc::not_found)
    note_failed_check("the backups of the masters", backups.error(), *seen);
  const wire::GetServices query{.volumes = true};
  const auto services = co_await select_services(call, query);
  if (services) add_answer(*seen, *services);
  if (!services) note_failed_check("the services", services.error(), *seen);
  // Only masters that know projects understand the next request.
  if (std::ranges::none_of(seen->unready_services, has_project)) co_return Result<void>();
  const auto migrations = co_await call.ask<wire::MigrationRows>(wire::GetMigrations());
  if (migrations) add_answer(*seen, *migrations);
  co_return Result<void>();
}

Op<void> examine_volumes(Call call, Evidence* seen) {
  const std::string all;
  const auto protection = co_await get_volume_protection(call, all);
  if (protection) seen->protection = *protection;
  if (!protection) note_failed_check("the backups of volumes", protection.error(), *seen);
  const wire::GetVolumeRestores query;
  if (protection) {
    const auto restores = co_await call.ask<VolumeRestoreList>(query);
    if (restores) seen->restores = *restores;
    if (!restores) note_failed_check("the restores", restores.error(), *seen);
  }
  const std::vector<AgentRecord> full = agents_with_full_disks(*seen);
  for (const AgentRecord& agent : full) {
    auto asked = call.ask_agent<wire::VolumeRows>({agent.id, agent.endpoint}, wire::GetVolumes(),
                                                  full_agent_timeout);
    const auto volumes = co_await asked;
    if (volumes) seen->volumes_on_full_disks[agent.id.value()] = volumes->rows;
    if (!volumes) note_failed_check("the volumes on a full disk", volumes.error(), *seen);
  }
  co_return Result<void>();
}

// The replacement of a master's machine also concerns the volumes of its agent.
Op<void> find_agents_of_masters(Call call, Evidence* seen) {
  if (!seen->is_joined || std::ranges::all_of(seen->members, &SeenMember::is_up))
    co_return Result<void>();
  const wire::GetAuthority query{.wants_identities = true};
  const auto authority = co_await call.ask<wire::AuthorityAnswer>(query);
  KnownMachines known{.agents = seen->agent_list};
  if (authority) known.authority = *authority;
  seen->is_partial |= !authority && authority.error().code != Errc::not_found;
  for (const SeenMember& member : seen->members)
    known.members.push_back({.id = member.id, .endpoint = member.endpoint});
  for (SeenMember& member : seen->members) {
    const auto machine = find_machine(known, std::to_string(member.id.value()));
    if (machine && machine->agent) member.agent = machine->agent->record.id.value();
  }
  co_return Result<void>();
}

Op<std::vector<Finding>> diagnose_cluster(Call call, DiagnoseOptions query) {
  Evidence seen{.now = call.host().wall_now()};
  if (const auto own = call.host().transport().certificate_expiry(seen.now)) {
    seen.certificates.push_back({"this client", *own});
  }
  const auto certificates = call.host().transport().certificate_source();
  seen.is_joined = certificates && certificates->revokes_connections();
  if (const auto socket = unix_path(call.socket().value_or(Endpoint()))) {
    const std::string node = socket->substr(0, socket->rfind('/'));
    if (query.directories.empty() && is_joined_directory(node)) query.directories = {node};
  }
  for (const std::string& path : query.directories) {
    auto reading = call.blocking([&] {
      inspect_node_directory(path, seen);
      return Result<void>();
    });
    const auto read = co_await reading;
    if (!read) co_return read.error();
  }
  auto examined = co_await examine_masters(call, &seen);
  // All other findings would be its consequences, and their advice would be wrong.
  if (!examined && examined.error().code == Errc::unsupported) co_return examined.error();
  if (examined && seen.leader) examined = co_await examine_workloads(call, &seen);
  if (examined && seen.leader) examined = co_await examine_volumes(call, &seen);
  if (examined && seen.leader) examined = co_await find_agents_of_masters(call, &seen);
  seen.is_partial |= !examined || !seen.refusal.empty() || !call.project().empty();
  std::vector<Finding> findings;
  for (const ClusterCheck& check : cluster_checks) {
    if (!examined || !seen.leader) break;
    const auto found = co_await check.run(call);
    if (found) findings.insert(findings.end(), found->begin(), found->end());
    if (found) continue;
    // Without a leader, each further check would wait for its timeout.
    if (found.error().code == Errc::no_leader) examined = found.error();
    if (examined) note_failed_check(check.subject, found.error(), seen);
  }
  if (auto ended = call.ended()) co_return *ended;
  if (!examined && (seen.refusal.empty() || examined.error().code != Errc::permission))
    seen.interruption = examined.error().context;
  take_members_from_directories(seen);
  take_addresses_from_nodes(seen);
  const bool is_filtered = examined && !std::exchange(seen.refusal, {}).empty();
  if (is_filtered) {
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = "Only the masters, the agents and the services that you may see were examined.",
         .todo = {"An operator's `cluster doctor` also examines the rest."}});
  }
  co_return diagnose(seen, std::move(findings));
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<Finding>> Client::MonitoringApi::diagnose(DiagnoseOptions query) const {
  return calls::start(client_, calls::diagnose_cluster, std::move(query));
}

}  // namespace cluster
