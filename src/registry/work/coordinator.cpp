#include "registry/work/coordinator.hpp"

#include <algorithm>
#include <optional>
#include <unordered_map>

namespace cluster::work {
namespace {

using Phase = PlanPiece::Phase;

constexpr std::size_t reasons_max = 8;  // Maximum number of failure reasons in a table's `waits`.
// Maximum number of pieces with a reason, because a table is one log entry.
constexpr std::size_t whys_max = 500;

Duration pause_after(std::uint32_t times, const WorkSpec& spec) {
  Duration pause = spec.retry_min;
  for (std::uint32_t i = 1; i < times && pause < spec.retry_max; ++i) pause *= 2;
  return std::min(pause, spec.retry_max);
}

// The current members, in the order in which they joined.
class Members {
 public:
  explicit Members(const View& view) {
    for (const auto& [id, row] : view.members()) ids_.push_back(id);
    std::sort(ids_.begin(), ids_.end(), [&](LeaseId a, LeaseId b) {
      return view.members().at(a).since < view.members().at(b).since;
    });
    for (LeaseId id : ids_) {
      const Member& member = *view.member(id);
      places_.emplace(id, static_cast<int>(members_.size()));
      members_.push_back({.attributes = member.attributes,
                          .capacity = member.capacity,
                          .is_leaving = member.is_leaving,
                          .version = view.version_of(id)});
    }
  }

  int place(LeaseId id) const {
    auto found = places_.find(id);
    return found == places_.end() ? nobody : found->second;
  }
  bool has(LeaseId id) const { return places_.contains(id); }
  LeaseId id(int place) const { return ids_[static_cast<std::size_t>(place)]; }
  const std::vector<LeaseId>& ids() const { return ids_; }
  const std::vector<PlanMember>& list() const { return members_; }

 private:
  std::vector<LeaseId> ids_;
  std::vector<PlanMember> members_;
  std::unordered_map<LeaseId, int> places_;
};

}  // namespace

// Builds the next table of a kind from the current one.
class Coordinator::Draft {
 public:
  Draft(Coordinator& of, Time now, const View& view, const Members& members,
        const std::string& name, const KindView& kind)
      : of_(of),
        now_(now),
        view_(view),
        members_(members),
        name_(name),
        kind_(kind),
        spec_(*kind.spec),
        next_(kind.table) {}

  PlanKind settle() {
    if (next_.rows.size() < spec_.count) next_.rows.resize(spec_.count);
    note_failures();
    PlanKind plan{.name = name_, .spec = spec_, .offers = {}, .pieces = {}};
    for (LeaseId id : members_.ids()) {
      plan.offers.push_back(view_.member(id)->kinds.contains(name_));
    }
    for (std::uint32_t piece = 0; piece < next_.rows.size(); ++piece) settle_row(piece);
    auto is_over = [this] {
      return next_.rows.size() > spec_.count && !next_.rows.back().owner &&
             !next_.rows.back().successor;
    };
    while (is_over()) next_.rows.pop_back();
    std::erase_if(next_.failures, [this](const auto& one) { return one.first >= spec_.count; });
    for (std::uint32_t piece = 0; piece < next_.rows.size(); ++piece) {
      plan.pieces.push_back(to_piece(piece));
      if (next_.rows[piece].token) plan.has_begun = true;
    }
    look_after_failures(plan);
    return plan;
  }

  std::optional<Change> finish(const Plan::Kind& plan) {
    for (const Plan::Step& start : plan.starts) {
      Row& row = next_.rows[start.piece];
      row.owner = members_.id(start.to);
      row.token = view_.upto();
    }
    for (const Plan::Step& move : plan.moves) {
      Row& row = next_.rows[move.piece];
      if (spec_.may_overlap && move.to != nobody) {
        row.successor = members_.id(move.to);
        row.successor_token = view_.upto();
      } else {
        row.leaving = view_.upto();
      }
    }
    next_.waits = plan.waits;
    for (auto& [why, pieces] : failed_) next_.waits.push_back({.pieces = pieces, .why = why});
    std::vector<std::uint32_t> versions = next_versions();
    if (versions == kind_.versions) versions.clear();
    if (next_ == kind_.table && versions.empty()) return std::nullopt;
    return Change{name_, std::move(next_), kind_.table_modified, std::move(versions)};
  }

 private:
  std::uint32_t version_of(std::uint32_t piece) const {
    if (name_ == keyed_calls_kind) return 0;
    const Row& row = next_.rows[piece];
    return std::max({piece < kind_.versions.size() ? kind_.versions[piece] : 0,
                     view_.version_of(row.owner), view_.version_of(row.successor)});
  }

  // A withdrawn piece keeps its version, because its data may outlast it.
  std::vector<std::uint32_t> next_versions() const {
    std::vector<std::uint32_t> versions = kind_.versions;
    for (std::uint32_t piece = 0; piece < next_.rows.size(); ++piece) {
      const std::uint32_t now = version_of(piece);
      if (now == 0) continue;
      if (versions.size() <= piece) versions.resize(piece + 1);
      versions[piece] = now;
    }
    return versions;
  }

  void note_failures() {
    for (const auto& [member, report] : kind_.reports) {
      for (const Report::Failed& failed : report.failed) {
        if (failed.piece >= next_.rows.size()) continue;
        Row& row = next_.rows[failed.piece];
        if (row.owner == member && row.token == failed.token) {
          row.owner = {};
          row.leaving = {};
          row.former = {};
        } else if (row.successor == member && row.successor_token == failed.token) {
          row.successor = {};
          row.successor_token = {};
        } else {
          continue;
        }
        Failure& failure = next_.failures[failed.piece];
        ++failure.times;
        failure.at = member;
        failure.why = next_.failures.size() > whys_max ? std::string() : failed.why;
      }
    }
  }

  bool has_given_up(const Row& row, std::uint32_t piece) const {
    auto report = kind_.reports.find(row.owner);
    return report != kind_.reports.end() && report->second.seen > row.leaving &&
           !kind_.held_by(row.owner, piece, row.token);
  }

  void settle_row(std::uint32_t piece) {
    Row& row = next_.rows[piece];
    if (row.former && !members_.has(row.former)) row.former = {};
    if (row.owner && !members_.has(row.owner)) {
      row.owner = {};
      row.leaving = {};
    }
    if (row.owner && row.leaving && has_given_up(row, piece)) {
      row.former = std::exchange(row.owner, LeaseId());
      row.leaving = {};
    }
    const int successor = members_.place(row.successor);
    const bool is_wanted = successor != nobody && piece < spec_.count;
    if (row.successor && is_wanted) {
      const Report::Held* held = kind_.held_by(row.successor, piece, row.successor_token);
      if (!row.owner || (held && held->is_ready)) {
        if (row.owner) row.former = row.owner;
        row.owner = row.successor;
        row.token = row.successor_token;
        row.leaving = {};
        row.successor = {};
        row.successor_token = {};
      }
    }
    const bool is_heir_going =
        successor != nobody && members_.list()[static_cast<std::size_t>(successor)].is_leaving;
    if (row.successor && (!is_wanted || is_heir_going)) {
      row.successor = {};
      row.successor_token = {};
    }
    if (piece >= spec_.count && row.owner && !row.leaving) row.leaving = view_.upto();
  }

  PlanPiece to_piece(std::uint32_t piece) const {
    const Row& row = next_.rows[piece];
    PlanPiece to{.owner = members_.place(row.owner), .successor = members_.place(row.successor)};
    to.version = version_of(piece);
    const Report::Held* held = kind_.held_by(row.owner, piece, row.token);
    if (!row.owner) {
      to.phase = Phase::waiting;
    } else if (row.leaving || row.successor) {
      to.phase = Phase::going;
    } else {
      to.phase = held && held->is_ready ? Phase::settled : Phase::starting;
    }
    return to;
  }

  void look_after_failures(PlanKind& plan) {
    std::vector<std::uint32_t> forgotten;
    for (const auto& [piece, failure] : next_.failures) {
      PlanPiece& planned = plan.pieces[piece];
      planned.avoided = members_.place(failure.at);
      const bool is_ready = planned.phase == Phase::settled;
      auto [found, is_new] = of_.cares_.try_emplace({name_, piece});
      Care& care = found->second;
      if (is_new || care.times != failure.times || care.is_ready != is_ready) {
        const Duration wait = is_ready ? spec_.retry_max : pause_after(failure.times, spec_);
        care = {.times = failure.times, .is_ready = is_ready, .until = now_ + wait};
      }
      const bool is_over = now_ >= care.until;
      if (is_ready && is_over) forgotten.push_back(piece);
      if (planned.phase == Phase::waiting && !is_over) {
        planned.phase = Phase::held_back;
        note_wait(failure);
      }
      if (!is_over) of_.deadline_ = std::min(of_.deadline_, care.until);
    }
    for (std::uint32_t piece : forgotten) {
      next_.failures.erase(piece);
      of_.cares_.erase({name_, piece});
    }
  }

  void note_wait(const Failure& failure) {
    const Member* at = view_.member(failure.at);
    std::string why = "failed" + (at ? " on " + at->name : "") + ": " + failure.why;
    if (failed_.size() >= reasons_max && !failed_.contains(why)) why = "failed for other reasons";
    ++failed_[why];
  }

  Coordinator& of_;
  const Time now_;
  const View& view_;
  const Members& members_;
  const std::string& name_;
  const KindView& kind_;
  const WorkSpec& spec_;
  Table next_;
  // Number of pieces that may not start yet, for each failure reason.
  std::map<std::string, std::uint32_t> failed_;
};

std::vector<Coordinator::Change> Coordinator::decide(Time now, const View& view) {
  deadline_ = time_never;
  const Members members(view);
  std::vector<Draft> drafts;
  std::vector<PlanKind> questions;
  for (const auto& [name, kind] : view.kinds()) {
    if (!kind.spec || kind.is_unreadable) continue;
    drafts.emplace_back(*this, now, view, members, name, kind);
    questions.push_back(drafts.back().settle());
  }
  const Plan plan = make_plan(members.list(), questions);
  std::vector<Change> changes;
  for (std::size_t i = 0; i < drafts.size(); ++i) {
    if (auto change = drafts[i].finish(plan.kinds[i])) changes.push_back(*std::move(change));
  }
  return changes;
}

}  // namespace cluster::work
