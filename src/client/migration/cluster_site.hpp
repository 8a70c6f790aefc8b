// A real cluster as one side of a migration. Its methods block (`Call::blocking`).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/call.hpp"
#include "client/migration/coordinator.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::calls {

// Returns the files of one of the project's uploads as a stream (base/files/file_stream.hpp).
Result<std::string> read_upload(const Call&, const std::string& project, const std::string& role,
                                const std::string& digest);
// Returns the chunks of one of the project's uploads. The first is its manifest.
Result<std::vector<Bytes>> read_upload_chunks(const Call&, const std::string& project,
                                              const std::string& role, const std::string& digest);

class ClusterSite final : public MigrationSite {
 public:
  // The scope of both calls is the project. The host must outlive this object.
  ClusterSite(MigrationHost&, const Call& own, const Call& other);

  Result<wire::AdminBody> ask(wire::AdminBody, bool is_urgent) override;
  Result<wire::AdminBody> ask_agent(const std::string& agent, wire::AdminBody) override;
  std::vector<MigrationEvent> describe_volumes(const std::vector<MigratedVolume>&) override;
  Result<void> send_uploads(const wire::ProjectContents&) override;
  Result<void> send_built_images(const wire::ProjectContents&) override;
  Result<backups::SyncTotals> send_volumes(const MigrationRecord& target, bool is_last) override;
  Result<std::string> find_unready_service() override;
  Result<void> in_parallel(std::size_t count,
                           const std::function<Result<void>(std::size_t)>& work) override;

 private:
  Result<void> send_upload(const JobSpec&, const Upload&);
  Result<void> open_volumes(const MigrationRecord& target);

  MigrationHost& host_;
  const Call own_;
  const Call other_;
  backups::Agents own_agents_;
  backups::Agents other_agents_;
  std::optional<backups::VolumeSync> sync_;
  MigrationRecord opened_;  // `sync_` has its volumes.
  std::set<std::string> sent_inputs_;
};

}  // namespace cluster::calls
