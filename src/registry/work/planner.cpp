#include "registry/work/planner.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <numeric>
#include <optional>
#include <set>
#include <tuple>

#include "base/check.hpp"

namespace cluster::work {
namespace {

using Phase = PlanPiece::Phase;

std::string copies(std::size_t n) { return std::to_string(n) + (n == 1 ? " copy" : " copies"); }

int stays_with(const PlanPiece& piece) {
  return piece.phase == Phase::going ? piece.successor : piece.owner;
}

// The members' free amounts of all resources that some kind uses.
class Room {
 public:
  Room(const std::vector<PlanMember>& members, const std::vector<PlanKind>& kinds) {
    for (const PlanKind& kind : kinds) {
      for (const auto& [name, value] : kind.spec.each.values()) names_.push_back(name);
    }
    std::sort(names_.begin(), names_.end());
    names_.erase(std::unique(names_.begin(), names_.end()), names_.end());
    for (const PlanMember& member : members) free_.push_back(amounts(member.capacity));
    for (const PlanKind& kind : kinds) {
      each_.push_back(amounts(kind.spec.each));
      for (const PlanPiece& piece : kind.pieces) {
        for (int holder : {piece.owner, piece.successor}) {
          if (holder != nobody) take(each_.size() - 1, holder);
        }
      }
    }
  }

  void take(std::size_t kind, int member) {
    auto& free = free_[static_cast<std::size_t>(member)];
    for (std::size_t i = 0; i < free.size(); ++i) free[i] -= each_[kind][i];
  }

  // Returns how many more pieces of `kind` fit on the member.
  std::int64_t pieces(std::size_t kind, std::size_t member) const {
    std::int64_t least = work_pieces_max;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const std::int64_t each = each_[kind][i];
      if (each > 0) least = std::min(least, std::max<std::int64_t>(free_[member][i], 0) / each);
    }
    return least;
  }

 private:
  std::vector<std::int64_t> amounts(const Resources& of) const {
    std::vector<std::int64_t> amounts;
    for (const std::string& name : names_) amounts.push_back(of.scalar(name).in_thousandths());
    return amounts;
  }

  std::vector<std::string> names_;
  std::vector<std::vector<std::int64_t>> free_;  // Indexed by member.
  std::vector<std::vector<std::int64_t>> each_;  // Indexed by kind.
};

// Plans one kind.
class KindPlanner {
 public:
  KindPlanner(const std::vector<PlanMember>& members, const PlanKind& kind, std::size_t index,
              Room& room, std::vector<std::int64_t>& totals)
      : kind_(kind), index_(index), room_(room), totals_(totals), seats_(members.size()) {
    std::map<std::string, std::size_t> values;
    for (std::size_t i = 0; i < members.size(); ++i) {
      Seat& seat = seats_[i];
      auto found = members[i].attributes.find(kind.spec.spread_over);
      const bool has_value = !kind.spec.spread_over.empty() && found != members[i].attributes.end();
      seat.value = values.try_emplace(has_value ? found->second : std::string(), values.size())
                       .first->second;
      seat.is_open = kind.offers[i] && !members[i].is_leaving;
      seat.is_leaving = members[i].is_leaving;
      seat.version = members[i].version;
      if (seat.is_open) open_.push_back(i);
      if (seat.is_open) newest_ = std::max(newest_, seat.version);
      if (kind.offers[i]) ++offering_;
    }
    value_shares_.resize(values.size());
    for (std::uint32_t piece = 0; piece < kind.pieces.size(); ++piece) count(piece);
    for (std::size_t i : open_) {
      seats_[i].room = room_.pieces(index_, i);
      if (kind.spec.per_member_max > 0) {
        seats_[i].room = std::min(seats_[i].room, kind.spec.per_member_max - seats_[i].used);
      }
    }
  }

  // With `levels_totals`, pieces also move to balance the pieces of all kinds together.
  Plan::Kind make(bool levels_totals) {
    levels_totals_ = levels_totals;
    place_waiting();
    const std::int64_t pieces = std::max<std::int64_t>(kind_.spec.count, 1);
    const std::int64_t most =
        kind_.spec.moves_max > 0 ? kind_.spec.moves_max : std::max<std::int64_t>(pieces / 10, 1);
    budget_ = most - on_their_way_;
    empty_leaving();
    if (!kind_.spec.is_sticky) balance();
    return plan_;
  }

  // Called after `make`: true if the members' totals will still change because of this kind.
  bool is_changing() const {
    if (!plan_.starts.empty() || !plan_.moves.empty()) return true;
    if (std::ranges::count(kind_.pieces, Phase::going, &PlanPiece::phase) > 0) return true;
    if (budget_ > 0 || kind_.spec.is_sticky || open_.empty()) return false;
    const auto share_of = [this](std::size_t member) { return seats_[member].share; };
    const auto [least, most] = std::ranges::minmax(open_, {}, share_of);
    return share_of(most) - share_of(least) > 1;
  }

 private:
  struct Seat {
    bool is_open = false;  // It may get more pieces.
    bool is_leaving = false;
    std::uint32_t version = 0;
    std::size_t value = 0;   // Index of its value of the attribute that the kind is spread over.
    std::int64_t room = 0;   // How many more pieces fit.
    std::int64_t used = 0;   // Pieces that run here, including those that will leave.
    std::int64_t share = 0;  // Pieces that will stay here.
    std::vector<std::uint32_t> movable;
  };

  Seat& seat(int member) { return seats_[static_cast<std::size_t>(member)]; }

  void count(std::uint32_t index) {
    const PlanPiece& piece = kind_.pieces[index];
    if (piece.phase == Phase::starting || piece.phase == Phase::going) ++on_their_way_;
    if (piece.owner != nobody) ++seat(piece.owner).used;
    if (piece.successor != nobody) ++seat(piece.successor).used;
    const int stays = stays_with(piece);
    if (stays != nobody) {
      ++seat(stays).share;
      ++value_shares_[seat(stays).value];
    }
    const bool can_move = piece.phase == Phase::settled ||
                          (piece.phase == Phase::starting && seat(piece.owner).is_leaving);
    if (can_move) seat(piece.owner).movable.push_back(index);
  }

  void share(int member, std::int64_t change) {
    seat(member).share += change;
    value_shares_[seat(member).value] += change;
    totals_[static_cast<std::size_t>(member)] += change;
  }

  void give(int member) {
    share(member, 1);
    --seat(member).room;
    ++seat(member).used;
    room_.take(index_, member);
  }

  auto load(std::size_t member) const {
    const Seat& seat = seats_[member];
    return std::tuple(value_shares_[seat.value], seat.share, totals_[member]);
  }

  // Returns the member that should get the next piece.
  int best(int avoided, std::uint32_t version) const {
    int best = nobody;
    for (std::size_t i : open_) {
      if (seats_[i].room <= 0 || static_cast<int>(i) == avoided || seats_[i].version < version)
        continue;
      if (best == nobody || load(i) < load(static_cast<std::size_t>(best))) {
        best = static_cast<int>(i);
      }
    }
    return best;
  }

  void wait(std::uint32_t pieces, std::string why) {
    if (pieces > 0) plan_.waits.push_back({.pieces = pieces, .why = std::move(why)});
  }

  void place_waiting() {
    std::vector<std::uint32_t> waiting;
    bool has_begun = kind_.has_begun;
    for (std::uint32_t i = 0; i < kind_.pieces.size(); ++i) {
      if (kind_.pieces[i].phase == Phase::waiting) waiting.push_back(i);
      if (kind_.pieces[i].owner != nobody) has_begun = true;
    }
    const auto count = static_cast<std::uint32_t>(waiting.size());
    if (open_.empty()) {
      return wait(count, offering_ == 0 ? "no copy offers to run it"
                                        : "every copy that offers to run it is leaving");
    }
    if (!has_begun && open_.size() < kind_.spec.members_min) {
      return wait(count, copies(open_.size()) + " of " + std::to_string(kind_.spec.members_min) +
                             " that must offer to run it before any is started");
    }
    std::uint32_t without_room = 0;
    std::uint32_t too_new = 0;
    std::uint32_t needed = 0;
    std::optional<std::uint32_t> full_from;  // No member with at least this version has room.
    for (std::uint32_t piece : waiting) {
      const PlanPiece& planned = kind_.pieces[piece];
      if (planned.version > newest_) {
        ++too_new;
        needed = std::max(needed, planned.version);
        continue;
      }
      const bool has_room = !full_from || planned.version < *full_from;
      int to = has_room ? best(planned.avoided, planned.version) : nobody;
      if (to == nobody && has_room) to = best(nobody, planned.version);
      if (to == nobody) {
        if (has_room) full_from = planned.version;
        ++without_room;
        continue;
      }
      plan_.starts.push_back({piece, to});
      give(to);
      ++on_their_way_;
    }
    if (without_room > 0) wait(without_room, why_no_room());
    wait(too_new, "it has run on version " + std::to_string(needed) +
                      ", and the newest copy that offers to run it has " + std::to_string(newest_));
  }

  std::string why_no_room() const {
    std::size_t full = 0;
    for (std::size_t i : open_) {
      const bool has_most =
          kind_.spec.per_member_max > 0 && seats_[i].used >= kind_.spec.per_member_max;
      full += has_most ? 1 : 0;
    }
    std::string why = "no room: of " + copies(open_.size()) + " that offer to run it ";
    if (full > 0) {
      why += std::to_string(full) + " may have no more than " +
             std::to_string(kind_.spec.per_member_max);
    }
    if (full < open_.size()) {
      why += (full > 0 ? ", " : "") + std::to_string(open_.size() - full) + " lack " +
             kind_.spec.each.to_string();
    }
    return why;
  }

  void move(int from, std::uint32_t piece, int to) {
    plan_.moves.push_back({piece, to});
    share(from, -1);
    if (to != nobody) give(to);
    --budget_;
  }

  void empty_leaving() {
    std::uint32_t stay = 0;
    std::uint32_t too_new = 0;
    for (std::size_t i = 0; i < seats_.size(); ++i) {
      if (!seats_[i].is_leaving) continue;
      for (std::uint32_t piece : seats_[i].movable) {
        // A piece that is still starting does not count towards the limit of moves.
        const bool is_free = kind_.pieces[piece].phase == Phase::starting;
        if (budget_ <= 0 && !is_free) break;
        const std::uint32_t version = kind_.pieces[piece].version;
        const int to = best(nobody, version);
        if (to == nobody && !open_.empty()) {
          ++(version > newest_ ? too_new : stay);
          continue;
        }
        move(static_cast<int>(i), piece, to);
        if (is_free) ++budget_;
      }
    }
    if (stay > 0) wait(stay, "runs on a copy that leaves; " + why_no_room());
    wait(too_new, "runs on a copy that leaves; all others have an older version");
  }

  // Among the members with one value of the attribute: the one to take a piece from, and the one to
  // give it to. The first has at most this version, and the second at least.
  struct Ends {
    int fullest = nobody;
    int emptiest = nobody;
  };
  std::vector<Ends> ends_by_value(std::uint32_t version) const {
    std::vector<Ends> ends(value_shares_.size());
    for (std::size_t i : open_) {
      Ends& of = ends[seats_[i].value];
      const bool can_give = !seats_[i].movable.empty() && seats_[i].version <= version;
      const bool can_take = seats_[i].room > 0 && seats_[i].version >= version;
      if (can_give &&
          (of.fullest == nobody || load(i) > load(static_cast<std::size_t>(of.fullest)))) {
        of.fullest = static_cast<int>(i);
      }
      if (can_take &&
          (of.emptiest == nobody || load(i) < load(static_cast<std::size_t>(of.emptiest)))) {
        of.emptiest = static_cast<int>(i);
      }
    }
    return ends;
  }

  void balance() {
    std::set<std::uint32_t> versions;
    for (const std::size_t i : open_) versions.insert(seats_[i].version);
    const auto move_up_to = [this](std::uint32_t version) {
      const std::vector<Ends> ends = ends_by_value(version);
      return move_between_values(ends) || move_within_values(ends);
    };
    while (budget_ > 0 && std::ranges::any_of(versions, move_up_to)) {
    }
  }

  // Moves a piece for balance, but never back to the member where it has just failed.
  bool exchange(int from, int to) {
    std::vector<std::uint32_t>& movable = seat(from).movable;
    for (std::size_t i = movable.size(); i-- > 0;) {
      const std::uint32_t piece = movable[i];
      if (kind_.pieces[piece].avoided == to || kind_.pieces[piece].version > seat(to).version)
        continue;
      movable.erase(movable.begin() + static_cast<std::ptrdiff_t>(i));
      move(from, piece, to);
      return true;
    }
    return false;
  }

  bool move_between_values(const std::vector<Ends>& ends) {
    int from = nobody;
    for (std::size_t value = 0; value < value_shares_.size(); ++value) {
      const int one = ends[value].fullest;
      if (one == nobody) continue;
      if (from == nobody || value_shares_[value] > value_shares_[seat(from).value]) from = one;
    }
    const int to = from == nobody ? nobody : best(nobody, seat(from).version);
    if (from == nobody || to == nobody) return false;
    const bool is_better = value_shares_[seat(from).value] > value_shares_[seat(to).value] + 1;
    return is_better && exchange(from, to);
  }

  bool move_within_values(const std::vector<Ends>& ends) {
    for (const auto& [from, to] : ends) {
      if (from == nobody || to == nobody) continue;
      const std::int64_t more = seat(from).share - seat(to).share;
      const std::int64_t more_of_all =
          totals_[static_cast<std::size_t>(from)] - totals_[static_cast<std::size_t>(to)];
      if ((more > 1 || (levels_totals_ && more == 1 && more_of_all > 1)) && exchange(from, to))
        return true;
    }
    return false;
  }

  const PlanKind& kind_;
  const std::size_t index_;
  Room& room_;
  std::vector<std::int64_t>& totals_;  // Pieces of all kinds, indexed by member.
  std::vector<Seat> seats_;            // Indexed by member.
  std::vector<std::size_t> open_;
  std::uint32_t newest_ = 0;  // The highest version among `open_`.
  std::size_t offering_ = 0;
  std::vector<std::int64_t> value_shares_;
  std::int64_t on_their_way_ = 0;
  std::int64_t budget_ = 0;
  bool levels_totals_ = false;
  Plan::Kind plan_;
};

}  // namespace

Plan make_plan(const std::vector<PlanMember>& members, const std::vector<PlanKind>& kinds) {
  Room room(members, kinds);
  std::vector<std::int64_t> totals(members.size());
  for (const PlanKind& kind : kinds) {
    CLUSTER_CHECK(kind.offers.size() == members.size(), "each member offers a kind or does not");
    for (const PlanPiece& piece : kind.pieces) {
      const int stays = stays_with(piece);
      if (stays != nobody) ++totals[static_cast<std::size_t>(stays)];
    }
  }
  Plan plan;
  bool is_changing = false;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    KindPlanner planner(members, kinds[i], i, room, totals);
    plan.kinds.push_back(planner.make(false));
    is_changing = is_changing || planner.is_changing();
  }
  if (is_changing) return plan;
  // A piece of a numerous kind is probably the cheapest to move.
  std::vector<std::size_t> order(kinds.size());
  std::ranges::iota(order, 0);
  std::ranges::stable_sort(order, std::greater(),
                           [&](std::size_t i) { return kinds[i].spec.count; });
  for (const std::size_t i : order)
    plan.kinds[i] = KindPlanner(members, kinds[i], i, room, totals).make(true);
  return plan;
}

}  // namespace cluster::work
