// The parts of the job scheduler that last from round to round. Each owns its data.
#pragma once

#include <cstdint>

#include "master/jobs/failures.hpp"
#include "master/jobs/group_demand.hpp"
#include "master/jobs/held/backfill.hpp"
#include "master/jobs/held/gathering.hpp"
#include "master/jobs/held/kept_rooms.hpp"
#include "master/jobs/held/room_maker.hpp"
#include "master/jobs/held/volume_reservations.hpp"
#include "master/jobs/inventory.hpp"
#include "master/jobs/task_addresses.hpp"

namespace cluster::jobs {

struct Parts : Inventory {
  Failures failures{*this};
  GroupSizer groups{state, instances, homes};
  TaskAddresses addresses{};

  // The policies that write into the ledger.
  RoomMaker room_maker{*this};
  VolumeReservations reservations{state, homes, instances, ledger};
  KeptRooms kept{*this};
  Backfill backfill{*this, failures, room_maker};
  Gathering gathering{*this, failures, room_maker, kept};

  bool is_connected = false;
  JobQueueKey served{};  // The job that was served last; the next round starts after it.
  struct Counts {
    std::uint64_t placed = 0;
    std::uint64_t refused = 0;
    std::uint64_t kills = 0;
    std::uint64_t visited = 0;
  } counts{};
};

}  // namespace cluster::jobs
