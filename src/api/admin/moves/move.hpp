// A move of volumes as `MoveMachine` sees it, and the interface to whoever stores the move: the
// record of a service's volumes, that of an evacuated agent, or the two records of a migration.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/volume_identity.hpp"
#include "api/wire/monitor_messages.hpp"

namespace cluster::admin {

enum class MovePhase : std::uint8_t {
  copying,     // The tasks run, and the target copies the volumes.
  stopping,    // The tasks are ended, and none may start until `retiring` or `discarding`.
  finishing,   // The target copies the last difference.
  adopting,    // The copies become the target's volumes.
  switching,   // The records that place the tasks get the new agent.
  retiring,    // The tasks start on the target, and the source marks its copies as stale.
  discarding,  // The move was given up, and the target deletes its copies.
  ended,
};

struct MovedVolume {
  std::string name{};
  AgentId from{};
  AgentId to{};
  std::string from_address{};                // The target fetches the files there.
  std::optional<VolumeIdentity> identity{};  // The adopted copy gets this.
  std::string role{};                        // Not empty: the adopted copy gets this role.
  std::uint64_t generation = 0;              // Not 0: this generation makes the source stale.
};

struct Move {
  std::uint64_t number = 0;  // Agents ignore the requests of moves with lower numbers.
  MovePhase phase = MovePhase::copying;
  std::vector<MovedVolume> volumes{};
  // True if a task could start on an adopted copy before the switch. Such a move is committed when
  // it enters `adopting`, so that giving up leaves no usable copy. Others commit with the switch.
  bool commits_before_adoption = false;
  bool has_both_agents = true;  // False: the source or the target is unreachable or gone.
  std::string obstacle{};       // Not empty: the move is given up, unless it is committed.
  std::string target_loss{};    // Not empty: the target is gone for good.
};

struct MoveRequest {
  AgentId agent{};
  wire::ChangeVolume change{};
  friend bool operator==(const MoveRequest&, const MoveRequest&) = default;
};

enum class StopPermission : std::uint8_t {
  not_yet,
  after_small_pass,  // The tasks will stand still for what they write during the latest pass.
  at_once,
};

// A method that returns false ends `MoveMachine::advance`. The owner calls that again when the
// reason may have passed.
class MoveOwner {
 public:
  virtual ~MoveOwner() = default;

  virtual Move describe() const = 0;    // Returns the move as it is stored.
  virtual bool prepare(MovePhase) = 0;  // True if the requests of this phase may be sent.
  virtual StopPermission may_stop() = 0;
  virtual bool stop_tasks() = 0;    // True if no task is left, not even one that was given up.
  virtual bool switch_homes() = 0;  // True if all records name the target.
  // Begins to store the next phase, on condition that the record is unchanged, or declines it.
  // Returns true only if its record has one value for both phases, so that nothing must be stored.
  virtual bool enter(MovePhase) = 0;
  virtual void give_up(std::string why) = 0;  // Begins to store `discarding`.
  // The requests have one action. Their responses go to the machine, inside this call or later.
  virtual void send(const std::vector<MoveRequest>&) = 0;
};

}  // namespace cluster::admin
