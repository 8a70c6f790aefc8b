// Adds the feature "volumes" to a master.
#include "master/controllers/volume_backups/restorer.hpp"
#include "master/controllers/volume_backups/scheduler.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_volumes(Composition& parts) {
  parts.add(FeatureId::volumes, {{"volume backups", with_tasks<protection::VolumeBackupScheduler>},
                                 {"volume restores", with_tasks<protection::VolumeRestorer>}});
  parts.requests.add(RequestsOfVolumes());
}

}  // namespace cluster::operators
