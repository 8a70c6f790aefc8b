// Says for each kind of request how a project's developer sends it, and what must come of it.
#pragma once

#include <string>
#include <vector>

#include "api/model/job_network.hpp"
#include "api/wire/search_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "tests/unit/operator/request_table.hpp"

namespace cluster::test {

// Names the objects that each team has.
struct MatrixTeam {
  std::string project;
  std::string role;
  std::uint64_t session = 0;  // It numbers a command and a volume operation.

  std::string operator()(const char* name) const { return project + "~" + name; }
  TaskId task() const { return TaskId((*this)("web.1.s.0.1")); }
  std::string digest() const { return "sha256:" + sha256_hex(project); }
  std::string image() const { return "cluster://app@" + digest(); }
  wire::RecordVolumeBackupsRequest backup() const {
    return {.added = {{.name = (*this)("data"), .place = "/backups/data.tar.zst"}}};
  }
  wire::StartExec command() const {
    return {
        .session = session, .framework = jobs_framework(), .task = task(), .arguments = {"cat"}};
  }

  // No agent has room for it.
  JobSpec batch(const char* name) const {
    JobSpec job = operators::test::table_job((*this)(name).c_str());
    job.name = job.id.value();
    job.stages[0].resources.set("cpus", Scalar::whole(1000));
    job.stages[0].settings.project = project;
    job.stages[0].settings.network.mode = NetworkMode::cluster;
    return job;
  }
  wire::DeployRequest schedule() const {
    return {.job = batch("yearly"), .schedule = {.times = "0 0 29 2 *"}};
  }
  wire::DeployRequest service() const {
    JobSpec job = batch("web");
    job.kind = JobKind::service;
    StageSpec& stage = job.stages[0];
    stage.resources.set("cpus", Scalar::whole(1));
    stage.command.argv = {"sh", "-c", "echo rows > data/rows; echo ready; exec sleep 600"};
    stage.settings.network = {};
    stage.settings.volumes = {
        {.kind = VolumeKind::persistent, .source = (*this)("data"), .target = "/data"}};
    wire::DeployRequest deploy{.job = job};
    deploy.settings.deployment.healthy_for = Duration();
    return deploy;
  }
};

enum class MemberRule {
  own,     // It succeeds for the own team. For another, the response is as if that did not exist.
  listed,  // The response names the own team, and no other.
  common,  // It succeeds, and the response names no other team.
  denied,  // It is refused alike for every team.
};

struct MemberRow {
  MemberRule rule;
  wire::AdminBody request;
  std::optional<Errc> error{};  // The own request is permitted, and then fails in this way.
};
using MemberRows = std::vector<MemberRow>;

inline MemberRows member_lists() {
  using enum MemberRule;
  const auto now =
      std::chrono::time_point_cast<WallTime::duration>(std::chrono::system_clock::now());
  const auto hour = std::chrono::hours(1);
  return {{listed, wire::GetJobs{}},
          {listed, wire::SearchJobs{}},
          {listed, wire::GetTasks{}},
          {listed, wire::SearchTasks{}},
          {common, wire::GetSummary{}},
          {listed, wire::GetServices{.volumes = true}},
          {listed, wire::GetInstances{}},
          {listed, wire::GetSchedules{}},
          {listed, wire::GetSecrets{}},
          {listed, wire::GetProjects{}},
          {listed, wire::GetTeams{}},
          {listed, wire::GetProjects{.having = "web"}},
          {listed, wire::GetRoles{}},
          {listed, wire::GetAccess{}},
          {listed, wire::GetChanges{}},
          {listed, wire::GetEventHistory{}},
          {listed, wire::GetVolumeBackups{}},
          {listed, wire::GetVolumeProtection{}},
          {common, wire::GetVolumeRestores{}},  // restores_test.cpp checks its filter.
          {common, wire::GetJobFiles{}},        // test_job_file_moves.py checks its filter.
          {listed, wire::GetUsage{}},
          {listed, wire::GetVolumes{}},
          {listed, wire::ListLoggedTasks{}},
          {common, wire::GetUsageHistory{.since = now - hour, .until = now + hour}},
          {common, wire::GetHostPrivileges{}},
          {common, wire::GetLapsedWorkloads{}},
          {common, wire::GetLimits{}},
          {common, wire::GetStatus{}},
          {common, wire::GetMembers{}},
          {common, wire::GetAgents{}},
          {common, wire::GetFrameworks{}},
          {common, wire::GetBookings{}},
          {common, wire::GetMigrations{}},
          {common, wire::GetAuthority{}, Errc::not_found},  // The test brings its own CA.
          {common, wire::GetHostPaths{}},
          {common, wire::GetNode{}, Errc::protocol},  // Only the socket of a node serves it.
          {common, wire::RemoveFrameworkRequest{FrameworkId("none")}, Errc::not_found},
          {common, wire::MakeTokenRequest{.principal = "alice", .lifetime = hour}},
          {common, wire::GetReceipt{.key = "release"}},
          {common, wire::KeepNote{}},
          {denied, wire::GetMetrics{}},
          {denied, wire::GetAudit{}},
          {denied, wire::GetPools{}},
          {denied, wire::GetBackupSchedule{}},
          {denied, wire::GetAcmeSecret{"account"}},
          {denied, wire::ChangeAuthorityRequest{.reseals = true}},
          {denied, wire::AskKeys{}},
          {denied, wire::WatchKeys{}},
          {denied, wire::GetNames{"*"}},
          {denied, wire::StopAgent{}}};
}

inline MemberRows member_requests_to_agents(const MatrixTeam& team) {
  using enum MemberRule;
  using Kind = wire::VolumeOperationKind;
  const FrameworkId& jobs = jobs_framework();
  const auto operation = [&](Kind kind, const wire::VolumePart& part) {
    return wire::StartVolumeOperation{.operation = team.session + static_cast<unsigned>(kind),
                                      .kind = kind,
                                      .parts = {part},
                                      .replaces = true};
  };
  return {{own, wire::ReadTaskLog{.framework = jobs, .task = team.task()}},
          {own, wire::ListFiles{.framework = jobs, .task = team.task()}},
          {own, wire::ReadFile{.framework = jobs, .task = team.task(), .path = "stdout"}},
          {own, wire::ListLoggedTasks{{.project = team.project}}},
          {own, wire::SearchLogs{.cursors = {{.source = {jobs, team.task(), team.role}}}}},
          {own, wire::SearchLogs{.cursors = {{.source = {jobs, team.task(), "team-a"}}}}},
          {own, wire::GetNames{team("web")}},
          {own, team.command()},
          {own, wire::WriteExec{.session = team.session, .data = Bytes("x")}},
          {own, wire::ReadExec{.session = team.session}},
          {own, wire::ControlExec{.session = team.session, .close = true}},
          {own, operation(Kind::copy, {.volume = team("data"), .target = "shop~copy"})},
          {own, operation(Kind::copy, {.volume = "shop~data", .target = team("spare")})},
          {own, operation(Kind::backup, {.volume = team("data")})},
          {own, operation(Kind::snapshot_backup, {.volume = team("data")})},
          {own, operation(Kind::restore, {.volume = team("data"), .role = "team-a"})},
          {own, operation(Kind::restore, {.volume = team("new"), .role = "team-a"})},
          {own, operation(Kind::restore, {.volume = "shop~new", .role = team.role})},
          {own, wire::StepVolumeOperation{.operation = team.session}},
          {own, wire::RemoveVolume{team("spare")}},
          // Only external volumes have such snapshots.
          {own, wire::ChangeVolume{.name = team("data"), .action = wire::VolumeAction::snapshot},
           Errc::not_found},
          {own, wire::KeepImage{team.image()}, Errc::not_found},
          {own, wire::PutImageBlob{.digest = team.digest()}},
          {denied, wire::FetchJobFiles{.tasks = {{.task = team.task().value()}}}},
          {denied, wire::StartExec{.session = 77,
                                   .kind = wire::ExecKind::read_job_files,
                                   .arguments = {team.task().value()}}},
          {denied, wire::ReadImageBlob{.digest = team.digest()}},
          {denied, wire::ResolveImage{.image = team.image(), .task = team.task().value()}},
          {denied,
           wire::ChangeVolume{
               .name = team("data"), .action = wire::VolumeAction::assign, .other = "team-a"}},
          {denied, operation(Kind::send_changes, {.volume = team("data")})}};
}

// The requests that remove something come last.
inline MemberRows member_requests_to_masters(const MatrixTeam& team) {
  using enum MemberRule;
  const JobId job(team("batch"));
  JobSpec follower = MatrixTeam{.project = "shop"}.batch("follower");
  follower.settings.after_jobs = {job.value()};
  return {
      {own, wire::GetJob{.job = job}},
      {own, wire::GetJob{.job = JobId(team("none"))}, Errc::not_found},
      {own, wire::GetTask{{jobs_framework(), team.task()}}},
      {own, wire::GetTasks{.job = job}},
      {own, wire::SearchTasks{.job = job}},
      {own, wire::ResolveTask{.name = team("web")}},
      {own, wire::GetServices{.name = team("web")}},
      {own, wire::GetSchedules{team("yearly")}},
      {own, wire::GetExplanation{team("web")}},
      {own, wire::GetVersionDiff{.service = team("web"), .from = 1, .to = 1}},
      {own, wire::CheckAccess{.right = Right::run, .object = {.job = team("web")}}},
      {own, wire::DescribeProject{.project = team.project}},
      {own, wire::PlanRequest{.deploy = team.service()}},
      {own, team.service()},
      {own, team.schedule()},
      {own, wire::SubmitJobRequest{team.batch("second")}},
      {own, wire::SubmitJobRequest{follower}},
      {own, wire::SetJobNetwork{job, to_json(JobNetworkRecord{.network = {.aliases = {"b"}}})}},
      {own, wire::PutUploadChunk{.job = job.value(), .data = Bytes("chunk")}},
      {own, wire::ReadTaskInput{.task = team.task().value(), .name = sha256_hex("chunk")}},
      {own, wire::LocateImages{{team.image()}}},
      {own, wire::HoldImage{.project = team.project, .image = team.image()}},
      {own, wire::RecoverVolumeRequest{.volume = team("data")}, Errc::not_found},
      {own, wire::GetVolumeRecovery{team("data")}, Errc::not_found},
      {own, wire::PlanVolumeRecovery{{.volume = team("data")}}, Errc::not_found},
      {own, wire::CancelVolumeRestore{team("data") + "/1"}, Errc::not_found},
      {own, wire::RemoveRecoveryPointsRequest{.volume = team("data")}, Errc::not_found},
      {own, team.backup()},
      {own, wire::RecordVolumeBackupsRequest{.removed = team.backup().added}},
      {own, wire::SetSecretRequest{team("key"), Bytes("changed")}},
      {own, wire::ResealSecretRequest{team("key")}},
      {own, wire::RemoveSecretRequest{team("key")}},
      {own, wire::ChangeScheduleRequest{.name = team("yearly")}},
      {own, wire::PaceJobRequest{{.job = job}}},
      {own, wire::NoteDownloadRequest{{.job = job}}},
      {own, wire::RerunJobRequest{.job = job}, Errc::invalid_argument},
      {own, wire::RerunJobRequest{.job = job, .spec = team.batch("batch")}, Errc::invalid_argument},
      {own, wire::RetryJobRequest{.job = job}, Errc::invalid_argument},  // It has not failed.
      {own, wire::StopJobRequest{job}},
      {own, wire::AbortJobRequest{job}},
      {own, wire::KillTaskRequest{jobs_framework(), team.task()}},
      {own, wire::ChangeServiceRequest{.action = wire::ServiceAction::forget_volume,
                                       .volume = {.volume = team("spare")}}},
      {own, wire::ChangeServiceRequest{.name = team("web"), .action = wire::ServiceAction::remove}},
      {own, wire::ChangeProjectRequest{.name = team.project,
                                       .action = wire::ProjectAction::change,
                                       .change = {.allow = {"*"}}}},
      {own,
       wire::ChangeProjectRequest{.name = team.project, .action = wire::ProjectAction::remove}}};
}

// Includes the rows of the request table that no developer may send.
inline MemberRows member_requests(const MatrixTeam& team) {
  MemberRows rows = member_lists();
  for (const operators::test::TableRow& row : operators::test::request_table()) {
    if (row.allowed.find("dev ") == std::string::npos)
      rows.push_back({MemberRule::denied, row.request});
  }
  for (const MemberRows& more : {member_requests_to_agents(team), member_requests_to_masters(team)})
    rows.insert(rows.end(), more.begin(), more.end());
  return rows;
}

}  // namespace cluster::test
