// Resources of one agent with the reservations from which they come: what offers of it have, or
// what a task uses. Operations on them can be tried out here before they are committed.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "api/model/reservations.hpp"
#include "cluster/resources.hpp"

namespace cluster {

struct AgentResources {
  Resources unreserved{};
  std::vector<Reservation> reserved{};  // Ordered by their holders; each has something.
  std::vector<Volume> volumes{};        // Ordered by their ids.

  bool empty() const { return unreserved.empty() && reserved.empty() && volumes.empty(); }
  bool has_reserved() const { return !reserved.empty() || !volumes.empty(); }
  Resources total() const;  // Without the volumes.

  void add(const AgentResources&);
  void add(const Reservation&);
  void add(const Volume&);
  // Removes what a task uses, as far as it is here. Shared volumes stay.
  void remove(const TaskDetails&);

  // These two return why they cannot be done, and change nothing then; otherwise "".
  // Takes a part away. Volumes are compared by their ids.
  std::string take(const AgentResources& part);
  // Changes what the operation changes in the state.
  std::string perform(const OperationRecord&);

  friend bool operator==(const AgentResources&, const AgentResources&) = default;

 private:
  Resources* find(const Holders&);  // Null if nothing comes from this reservation.
  std::string take(const Holders&, const Resources&);
  void give(const Holders&, const Resources&);
  std::string create(const Volume&);
  std::string destroy(const VolumeId&);
  std::string resize(const OperationRecord&);
};

// Says why the operation cannot change the size of this volume; "" if it can. There must also be
// enough free disk.
std::string problem_of_resize(const OperationRecord&, const Volume&);

// Sums reservations by the role that they are for, and adds the disk of volumes.
std::map<std::string, Resources> sum_by_role(const std::vector<Reservation>&,
                                             const std::vector<Volume>&);

// Returns the details that a task which uses these resources stores.
TaskDetails details_of(const AgentResources&);

}  // namespace cluster
