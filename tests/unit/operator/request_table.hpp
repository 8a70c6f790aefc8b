// Every request of an operator's tool, and who may send it. Tests compare the table with what
// masters do, in memory and over the native protocol.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "api/model/access.hpp"
#include "api/wire/admin_messages.hpp"
#include "api/wire/maintenance_messages.hpp"
#include "api/wire/search_messages.hpp"

namespace cluster::operators::test {

// The grants of the table's principals. "nobody" has no login, "agent" the certificate of an agent,
// and "master" that of a master.
inline std::vector<GrantRecord> table_grants() {
  return {{.principal = "admin", .rights = {"admin"}},
          {.principal = "op", .rights = {"operator"}},
          {.principal = "viewer", .rights = {"viewer"}},
          {.principal = "dev", .rights = {"developer"}},
          // These two have their rights for a part of the cluster only.
          {.principal = "web", .role = "web", .rights = {"developer"}},
          {.principal = "front", .job = "front-*", .rights = {"developer"}}};
}

inline const std::vector<std::string>& table_principals() {
  static const std::vector<std::string> all = {"nobody", "agent", "viewer", "dev",   "web",
                                               "front",  "op",    "admin",  "master"};
  return all;
}

struct TableRow {
  const char* name;
  wire::AdminBody request;
  std::string allowed;  // The principals that may send it, with a space after each.
};

inline JobSpec table_job(const char* id, const char* user = "", const char* secret = "") {
  StageSpec stage{.name = "s"};
  stage.command.argv = {"true"};
  stage.resources.set("cpus", Scalar::whole(1));
  stage.settings.user = user;
  if (*secret != '\0') stage.settings.secrets = {{.name = secret, .variable = "S"}};
  return {.id = JobId(id), .name = "job", .stages = {stage}};
}

inline JobSpec table_service(const char* name) {
  JobSpec job = table_job("");
  job.name = name;
  job.kind = JobKind::service;
  return job;
}

inline std::vector<TableRow> request_table() {
  using Service = AgentRecord::Service;
  const std::string all = "nobody agent viewer dev web front op admin master ";
  const std::string viewers = "viewer dev web front op admin master ";
  const std::string whole_viewers = "viewer dev op admin master ";
  const std::string developers = "dev op admin master ";
  const std::string of_front = "dev front op admin master ";
  const std::string of_web = "dev web op admin master ";
  const std::string operators = "op admin master ";
  const std::string admins = "admin master ";
  return {
      {"status", wire::GetStatus{}, all},
      {"access", wire::GetAccess{}, all},
      {"receipt", wire::GetReceipt{}, all},
      {"note", wire::KeepNote{}, developers + "web front "},
      {"check", wire::CheckAccess{}, all},
      {"lapsed workloads", wire::GetLapsedWorkloads{}, viewers},
      {"host privileges", wire::GetHostPrivileges{}, viewers},
      {"limits", wire::GetLimits{}, viewers},
      {"shares", wire::SetShares{}, admins},
      {"metrics", wire::GetMetrics{}, whole_viewers},
      {"agents", wire::GetAgents{}, viewers},
      {"frameworks", wire::GetFrameworks{}, viewers},
      {"tasks", wire::GetTasks{}, viewers},
      {"task", wire::GetTask{.task = {FrameworkId("f"), TaskId("t")}}, viewers},
      {"jobs", wire::GetJobs{}, viewers},
      {"task search", wire::SearchTasks{}, viewers},
      {"task name", wire::ResolveTask{}, viewers},
      {"summary", wire::GetSummary{}, viewers},
      {"job search", wire::SearchJobs{}, viewers},
      {"roles", wire::GetRoles{}, viewers},
      {"changes", wire::GetChanges{}, viewers},
      {"members", wire::GetMembers{}, viewers},
      {"secrets", wire::GetSecrets{}, "dev web front op admin master "},
      {"events", wire::GetEventHistory{}, viewers},
      {"diff", wire::GetVersionDiff{.service = "web"}, viewers},
      {"audit", wire::GetAudit{}, whole_viewers},
      {"job", wire::GetJob{.job = JobId("back-1")}, whole_viewers},
      {"own job", wire::GetJob{.job = JobId("front-1")}, whole_viewers + "front "},
      {"submit", wire::SubmitJobRequest{table_job("back-1")}, developers},
      {"submit own", wire::SubmitJobRequest{table_job("front-1")}, of_front},
      {"submit as a user", wire::SubmitJobRequest{table_job("front-2", "root")}, operators},
      {"submit with a secret", wire::SubmitJobRequest{table_job("front-3", "", "web/key")},
       developers},
      {"abort", wire::AbortJobRequest{JobId("back-1")}, developers},
      {"stop", wire::StopJobRequest{JobId("back-1")}, developers},
      {"stop own", wire::StopJobRequest{JobId("front-1")}, of_front},
      {"retry", wire::RetryJobRequest{.job = JobId("back-1")}, developers},
      {"job network", wire::SetJobNetwork{.job = JobId("back-1")}, developers},
      {"retry own", wire::RetryJobRequest{.job = JobId("front-1")}, of_front},
      {"rerun", wire::RerunJobRequest{.job = JobId("back-1")}, developers},
      {"rerun own", wire::RerunJobRequest{.job = JobId("front-1"), .spec = table_job("front-1")},
       of_front},
      {"rerun as a user",
       wire::RerunJobRequest{.job = JobId("front-1"), .spec = table_job("front-1", "root")},
       operators},
      {"rerun with a secret",
       wire::RerunJobRequest{.job = JobId("front-1"), .spec = table_job("front-1", "", "web/key")},
       developers},
      {"hold", wire::PaceJobRequest{{.job = JobId("back-1")}}, developers},
      {"download", wire::NoteDownloadRequest{{.job = JobId("back-1")}}, developers},
      {"download own", wire::NoteDownloadRequest{{.job = JobId("front-1")}}, of_front},
      {"hold own", wire::PaceJobRequest{{.job = JobId("front-1")}}, of_front},
      {"upload", wire::PutUploadChunk{.role = "web", .job = "back-1"}, of_web},
      {"upload own", wire::PutUploadChunk{.job = "front-1"}, of_front},
      {"hold image", wire::HoldImage{.project = "default"}, developers},
      {"locate images", wire::LocateImages{}, developers + "agent web front "},
      {"read input", wire::ReadTaskInput{.task = "none"}, developers + "agent "},
      {"services", wire::GetServices{}, viewers},
      {"instances", wire::GetInstances{}, viewers},
      {"why", wire::GetExplanation{}, viewers},
      {"plan", wire::PlanRequest{}, whole_viewers},
      {"deploy", wire::DeployRequest{.job = table_service("back")}, developers},
      {"deploy own", wire::DeployRequest{.job = table_service("front-a")}, of_front},
      {"change service", wire::ChangeServiceRequest{.name = "none"}, developers},
      {"schedules", wire::GetSchedules{}, viewers},
      {"change schedule", wire::ChangeScheduleRequest{.name = "none"}, developers},
      {"change own schedule", wire::ChangeScheduleRequest{.name = "front-none"}, of_front},
      {"kill", wire::KillTaskRequest{.framework = FrameworkId("f"), .task = TaskId("t")},
       "dev web front op admin master "},
      // People who may do it to other tasks or frameworks hear that this one does not exist.
      {"remove framework", wire::RemoveFrameworkRequest{FrameworkId("none")},
       "dev web front op admin master "},
      {"drain", wire::ChangeAgentRequest{AgentId("none"), Service::draining}, operators},
      {"weight", wire::SetWeightRequest{"web", Scalar::whole(1)}, operators},
      {"quota", wire::SetQuotaRequest{.role = "web/front"}, operators},
      {"reserve",
       wire::ChangeReservationRequest{
           .agent = AgentId("none"),
           .reservation = {.holders = {{.role = "web"}}, .resources = {}},
           .volume = {}},
       operators},
      {"maintenance", wire::ChangeMaintenance{}, operators},
      {"reservations", wire::GetBookings{}, viewers},
      {"reserve agents", wire::ChangeBookingRequest{.booking = {.role = "web", .count = 1}},
       operators},
      {"set secret", wire::SetSecretRequest{"web/key", Bytes("x")}, of_web},
      {"set other secret", wire::SetSecretRequest{"db/key", Bytes("x")}, developers},
      {"ACME secret", wire::GetAcmeSecret{"account"}, developers},
      {"reseal secret", wire::ResealSecretRequest{"web/key"}, of_web},
      {"remove secret", wire::RemoveSecretRequest{"web/key"}, of_web},
      {"ask keys", wire::AskKeys{}, developers},
      {"watch keys", wire::WatchKeys{}, developers},
      {"grant", wire::SetGrantRequest{{.principal = "zoe", .rights = {"view"}}}, admins},
      {"remove grant", wire::RemoveGrantRequest{"nobody-has-this"}, admins},
      {"make token", wire::MakeTokenRequest{.principal = "zoe", .lifetime = std::chrono::hours(1)},
       admins},
      {"make own token",
       wire::MakeTokenRequest{.principal = "web", .lifetime = std::chrono::hours(1)},
       "web admin master "},
      {"make own token for ever",
       wire::MakeTokenRequest{.principal = "web", .lifetime = std::chrono::hours(10'000)}, admins},
      {"make own token with a group",
       wire::MakeTokenRequest{
           .principal = "web", .groups = {"admins"}, .lifetime = std::chrono::hours(1)},
       admins},
      {"remove token", wire::RemoveTokenRequest{"none"}, admins},
      {"change members", wire::ChangeMembersRequest{}, operators},
      {"add member", wire::AddMemberRequest{}, operators},
      {"transfer", wire::TransferLeadershipRequest{NodeId(9)}, operators},
      {"projects", wire::GetProjects{}, viewers},
      {"teams", wire::GetTeams{}, viewers},
      {"remove team",
       wire::ChangeTeamRequest{.name = "none", .role = "none", .action = wire::TeamAction::remove},
       admins},
      {"migrations", wire::GetMigrations{}, viewers},
      {"export project", wire::DescribeProject{.project = "default"}, developers},
      {"read migrating secrets", wire::DescribeProject{.project = "none", .with_secrets = true},
       operators},
      {"plan migration", wire::PlanMigration{.project = "none"}, operators},
      {"change migration", wire::ChangeMigration{.project = "none"}, operators},
      {"create project", wire::ChangeProjectRequest{.name = "shop", .role = "web"}, of_web},
      {"change the default project",
       wire::ChangeProjectRequest{.name = "default", .action = wire::ProjectAction::change},
       developers},
      {"release project",
       wire::ChangeProjectRequest{.name = "shop", .action = wire::ProjectAction::release},
       operators},
      {"pools", wire::GetPools{}, whole_viewers},
      {"pause pool", wire::ChangePoolRequest{.action = wire::PoolAction::pause}, operators},
      {"backup schedule", wire::GetBackupSchedule{}, whole_viewers},
      {"schedule backups", wire::SetBackupScheduleRequest{.place = "/backups"}, operators},
      {"volume backups", wire::GetVolumeBackups{}, viewers},
      {"record backup", wire::RecordVolumeBackupsRequest{.added = {{.name = "data"}}}, operators},
      {"job files", wire::GetJobFiles{}, viewers},
      {"volume protection", wire::GetVolumeProtection{}, viewers},
      {"volume recovery", wire::GetVolumeRecovery{}, viewers},
      {"recover volume", wire::RecoverVolumeRequest{.volume = "data"}, operators},
      {"plan volume recovery", wire::PlanVolumeRecovery{{.volume = "data"}}, operators},
      {"volume restores", wire::GetVolumeRestores{}, viewers},
      {"cancel volume restore", wire::CancelVolumeRestore{"data/1"}, operators},
      {"remove lost agent", wire::RemoveLostAgent{"nobody"}, operators},
      {"remove recovery points", wire::RemoveRecoveryPointsRequest{.volume = "data"}, operators},
      {"disable api", wire::SetApiRequest{.name = "docker"}, operators},
      {"end backups", wire::RemoveBackupScheduleRequest{}, operators},
      {"authority", wire::GetAuthority{}, all},
      {"token for agents", wire::AddJoinTokenRequest{}, operators},
      {"token for masters", wire::AddJoinTokenRequest{.kind = IdentityKind::master}, admins},
      {"token for a user", wire::AddJoinTokenRequest{.kind = IdentityKind::user}, admins},
      {"remove join token", wire::RemoveJoinTokenRequest{}, admins},
      {"revoke", wire::RevokeIdentityRequest{}, admins},
      {"rotate", wire::ChangeAuthorityRequest{.rotates = true, .reseals = true}, admins},
      {"reseal the CA", wire::ChangeAuthorityRequest{.reseals = true}, developers},
      {"import a CA", wire::ImportAuthorityRequest{}, admins},
      {"begin backup", wire::BeginBackup{}, operators},
      {"read snapshot", wire::ReadSnapshot{}, operators},
      {"read entries", wire::ReadEntries{}, operators},
      // Masters answer these to nobody.
      {"node", wire::GetNode{}, all},
      {"log", wire::ReadTaskLog{}, all},
      {"stop agent", wire::StopAgent{}, all},
      {"start exec", wire::StartExec{}, all},
      {"write exec", wire::WriteExec{}, all},
      {"read exec", wire::ReadExec{}, all},
      {"control exec", wire::ControlExec{}, all},
      {"usage", wire::GetUsage{}, all},
      {"usage history", wire::GetUsageHistory{}, all},
      {"logged tasks", wire::ListLoggedTasks{}, all},
      {"log search", wire::SearchLogs{}, all},
      {"volumes", wire::GetVolumes{}, all},
      {"put blob", wire::PutImageBlob{}, all},
      {"read blob", wire::ReadImageBlob{}, all},
      {"keep image", wire::KeepImage{}, all},
      {"host paths", wire::GetHostPaths{}, all},
      {"fetch job files", wire::FetchJobFiles{}, all},
      {"resolve image", wire::ResolveImage{}, all},
      {"names", wire::GetNames{}, all},
      {"remove volume", wire::RemoveVolume{}, all},
      {"change volume", wire::ChangeVolume{}, all},
      {"start volume operation", wire::StartVolumeOperation{}, all},
      {"step volume operation", wire::StepVolumeOperation{}, all},
      {"list files", wire::ListFiles{}, all},
      {"read file", wire::ReadFile{}, all}};
}

}  // namespace cluster::operators::test
