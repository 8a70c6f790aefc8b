// Adds the feature "backups" to a master.
#include "master/controllers/backups/backup_scheduler.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_backups(Composition& parts) {
  parts.add(FeatureId::backups, {{"backups", with_tasks<master::BackupScheduler>}});
  parts.requests.add(RequestsOfBackups());
}

}  // namespace cluster::operators
