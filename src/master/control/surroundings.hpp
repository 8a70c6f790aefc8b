// Everything outside the replicated state that controllers use. A node supplies the real world
// (node/master_surroundings.hpp), and the simulator a deterministic one.
//
// The functions are called on the node thread. They call `Done` once, there, and never inside the
// call. A request whose function is empty fails with `Errc::unsupported`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "api/model/pool.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/client/backup_schedule.hpp"
#include "cluster/size_limits.hpp"
#include "master/control/http.hpp"

namespace cluster {
struct StoredVolumeBackup;
}
namespace cluster::admin {
struct VolumeBackupTask;
}
namespace cluster::pki {
class Signer;
}
namespace cluster::pools {
struct ProviderCall;
}
namespace cluster::services {
struct ServiceTuning;
}

namespace cluster::master {

struct BackupOrder {
  BackupSchedule schedule;
  std::map<std::string, std::string> s3_variables;
  std::stop_token stop;  // It is requested before the next order, also after a success.
};

struct Surroundings {
  template <class T>
  using Done = std::function<void(const Result<T>&)>;
  using AskAgent = std::function<void(admin::Envelope, Done<wire::AdminBody>)>;

  services::HttpClient http{};
  AskAgent ask_agent{};  // The envelope names the agent.
  std::function<void(const pools::ProviderCall&, std::stop_token, Done<ProviderOutput>)>
      call_provider{};
  // Yields the schedule with the new file.
  std::function<void(const BackupOrder&, Done<BackupSchedule>)> write_backup{};
  // A backup yields one record for each part. Request the stop also after the result.
  std::function<void(const admin::VolumeBackupTask&, std::stop_token,
                     Done<std::vector<StoredVolumeBackup>>)>
      run_backup_task{};
  // Runs a long computation on any thread, and then `done`. Empty: it runs on the node thread.
  std::function<void(std::function<void()> work, std::function<void()> done)> compute{};
  std::function<Result<std::string>(std::size_t size)> random_bytes{};  // For secrets.
  std::shared_ptr<pki::Signer> signer{};                                // Null: there is no CA.
  std::shared_ptr<SecretBox> secrets{};                                 // May be null.

  // The numbers of a service's instances have changed.
  std::function<void(const std::string& service)> on_counts = [](const std::string&) {};
  // This master cannot continue.
  std::function<void(const Error&)> on_failed = [](const Error&) {};

  bool leads_tasks = true;                                  // See `NodeOptions`.
  std::uint32_t job_history = 0;                            // See `NodeOptions`.
  Duration job_age_max{};                                   // See `NodeOptions`.
  ClusterSizeLimits size_limits{};                          // See `NodeOptions`.
  const services::ServiceTuning* service_tuning = nullptr;  // Null: the defaults.
};

}  // namespace cluster::master
