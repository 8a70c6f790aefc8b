// Decides which member should have which piece. This is a pure function of the members, the kinds
// and the current owners: the same input gives the same plan.
//
// A waiting piece goes to the member with the fewest pieces of its kind. If the kind is spread over
// an attribute, the attribute's value with the fewest pieces is chosen first. Running pieces move
// only away from leaving members and for balance. Balancing stops when no two members (or values)
// that could exchange pieces differ by more than one piece of the kind nor, once that is so for all
// kinds, by more than one piece in total. So a joining member gets its share, and no pieces move
// between the others.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/work.hpp"

namespace cluster::work {

// The planner identifies members by their index in its input list.
inline constexpr int nobody = -1;

struct PlanMember {
  std::map<std::string, std::string> attributes;
  Resources capacity;
  bool is_leaving = false;
  std::uint32_t version = 0;
};

struct PlanPiece {
  enum class Phase : std::uint8_t {
    waiting,    // It has no owner.
    held_back,  // It has no owner and may not start yet, because it failed.
    starting,
    settled,
    going,  // Its owner was told to give it up, or it has an successor.
  };

  Phase phase = Phase::waiting;
  int owner = nobody;
  int successor = nobody;
  int avoided = nobody;       // The member where it failed last.
  std::uint32_t version = 0;  // It may go only to members that have at least this one.
};

struct PlanKind {
  std::string name;
  WorkSpec spec;
  std::vector<bool> offers;  // For each member: whether it runs pieces of this kind.
  std::vector<PlanPiece> pieces;
  bool has_begun = false;  // A piece has had an owner, so `members_min` no longer applies.
};

struct Plan {
  struct Step {
    std::uint32_t piece = 0;
    int to = nobody;

    friend bool operator==(const Step&, const Step&) = default;
  };
  struct Kind {
    std::vector<Step> starts;  // Assignments of waiting pieces.
    // Pieces that their owners must give up; `to` is `nobody` if no other member can take them.
    std::vector<Step> moves;
    std::vector<WorkStatus::Wait> waits;
  };
  std::vector<Kind> kinds;  // In the order of the input.
};

Plan make_plan(const std::vector<PlanMember>&, const std::vector<PlanKind>&);

}  // namespace cluster::work
