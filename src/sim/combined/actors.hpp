// The actors of the combined workload. Each has a file, which says what it does and checks.
#pragma once

#include <memory>

#include "sim/combined/scene.hpp"

namespace cluster::sim {

class VolumeContents;

std::unique_ptr<Actor> make_authority_actor(Scene&);
std::unique_ptr<Actor> make_backup_actor(Scene&);
std::unique_ptr<Actor> make_booking_actor(Scene&);
std::unique_ptr<Actor> make_clock_actor(Scene&);
std::unique_ptr<Actor> make_drain_actor(Scene&);
std::unique_ptr<Actor> make_evacuation_actor(Scene&, VolumeContents&);
std::unique_ptr<Actor> make_gang_actor(Scene&);
std::unique_ptr<Actor> make_limit_actor(Scene&);
std::unique_ptr<Actor> make_migration_actor(Scene&, VolumeContents&);
std::unique_ptr<Actor> make_placement_actor(Scene&);
std::unique_ptr<Actor> make_pool_actor(Scene&, VolumeContents&);
std::unique_ptr<Actor> make_project_actor(Scene&);
std::unique_ptr<Actor> make_reservation_actor(Scene&);
std::unique_ptr<Actor> make_schedule_actor(Scene&);
std::unique_ptr<Actor> make_service_actor(Scene&);
std::unique_ptr<Actor> make_upload_actor(Scene&);
std::unique_ptr<Actor> make_volume_job_actor(Scene&);

}  // namespace cluster::sim
