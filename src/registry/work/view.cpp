#include "registry/work/view.hpp"

#include <algorithm>

#include "base/text/hex.hpp"
#include "base/text/parse.hpp"
#include "registry/work/codec.hpp"

namespace cluster::work {
namespace {

constexpr ByteView member_part = "member/";
constexpr ByteView contact_part = "contact/";
constexpr ByteView spec_part = "spec/";
constexpr ByteView provided_part = "provided/";
constexpr ByteView table_part = "table/";
constexpr ByteView versions_part = "versions/";
constexpr ByteView report_part = "report/";
constexpr std::size_t lease_size = 16;

LeaseId lease_of(ByteView text) {
  const auto value = to_number<std::uint64_t>(text, 16);
  return value && text.size() == lease_size ? LeaseId(*value) : LeaseId();
}

// Identifies the row that a key refers to.
struct Place {
  enum class Of {
    nothing,
    member,
    contact,
    spec,
    provided,
    table,
    versions,
    report
  } of = Of::nothing;
  LeaseId member;
  std::string kind;
};

Place place_of(ByteView key) {
  const ByteView prefix = key_prefix;
  if (!key.starts_with(prefix)) return {};
  key.remove_prefix(prefix.size());
  auto take = [&key](ByteView part) {
    const bool is_it = key.starts_with(part);
    if (is_it) key.remove_prefix(part.size());
    return is_it;
  };
  const auto of_member = [&key](Place::Of what) {
    const LeaseId member = lease_of(key);
    return member ? Place{what, member, {}} : Place{};
  };
  if (take(member_part)) return of_member(Place::Of::member);
  if (take(contact_part)) return of_member(Place::Of::contact);
  if (take(spec_part)) return {Place::Of::spec, {}, std::string(key)};
  if (take(provided_part)) return {Place::Of::provided, {}, std::string(key)};
  if (take(table_part)) return {Place::Of::table, {}, std::string(key)};
  if (take(versions_part)) return {Place::Of::versions, {}, std::string(key)};
  if (!take(report_part) || key.size() <= lease_size || key[lease_size] != '/') return {};
  const LeaseId member = lease_of(key.substr(0, lease_size));
  if (!member) return {};
  return {Place::Of::report, member, std::string(key.substr(lease_size + 1))};
}

}  // namespace

std::string member_key(LeaseId member) {
  return key_prefix + std::string(member_part) + hex_of(member.value());
}
std::string contact_key(LeaseId member) {
  return key_prefix + std::string(contact_part) + hex_of(member.value());
}
std::string spec_key(const std::string& kind) { return key_prefix + std::string(spec_part) + kind; }
std::string provided_key(const std::string& kind) {
  return key_prefix + std::string(provided_part) + kind;
}
std::string table_key(const std::string& kind) {
  return key_prefix + std::string(table_part) + kind;
}
std::string versions_key(const std::string& kind) {
  return key_prefix + std::string(versions_part) + kind;
}
std::string report_key(LeaseId member, const std::string& kind) {
  return key_prefix + std::string(report_part) + hex_of(member.value()) + "/" + kind;
}

const Report::Held* KindView::held_by(LeaseId member, std::uint32_t piece, Revision token) const {
  auto report = reports.find(member);
  if (report == reports.end()) return nullptr;
  const auto& held = report->second.held;
  auto found = std::lower_bound(
      held.begin(), held.end(), piece,
      [](const Report::Held& one, std::uint32_t wanted) { return one.piece < wanted; });
  const bool is_there = found != held.end() && found->piece == piece && found->token == token;
  return is_there ? &*found : nullptr;
}

void View::put(const KeyValue& row, const Logger& logger) {
  const Place place = place_of(row.key);
  auto take = [&](auto decoded, auto& into) {
    if (decoded) {
      into = *std::move(decoded);
      return true;
    }
    logger.error("cannot read", "key", row.key, "why", decoded.error().message());
    return false;
  };
  switch (place.of) {
    case Place::Of::nothing: break;
    case Place::Of::member: {
      // A member whose row cannot be read still exists, and its pieces are not free.
      forget_name(place.member);
      MemberRow& member = members_[place.member];
      member.since = row.created;
      take(decode_member(row.value.view()), member.member);
      by_name_[member.member.name][member.since] = place.member;
      break;
    }
    case Place::Of::contact: {
      if (!take(decode_contact(row.value.view()), contacts_[place.member]))
        contacts_.erase(place.member);
      break;
    }
    case Place::Of::spec: {
      KindView& kind = kinds_[place.kind];
      if (!take(decode_spec(row.value.view()), kind.spec)) kind.spec.reset();
      kind.spec_modified = row.modified;
      break;
    }
    case Place::Of::provided: {
      KindView& kind = kinds_[place.kind];
      if (!take(decode_provided(row.value.view()), kind.provided)) kind.provided.clear();
      kind.provided_modified = row.modified;
      break;
    }
    case Place::Of::table: {
      KindView& kind = kinds_[place.kind];
      kind.is_unreadable = !take(decode_table(row.value.view()), kind.table);
      kind.table_modified = row.modified;
      break;
    }
    case Place::Of::versions:
      take(decode_versions(row.value.view()), kinds_[place.kind].versions);
      break;
    case Place::Of::report: {
      KindView& kind = kinds_[place.kind];
      take(decode_report(row.value.view()), kind.reports[place.member]);
      break;
    }
  }
}

void View::erase(const std::string& key) {
  const Place place = place_of(key);
  if (place.of == Place::Of::member) {
    forget_name(place.member);
    members_.erase(place.member);
  }
  if (place.of == Place::Of::contact) contacts_.erase(place.member);
  auto kind = kinds_.find(place.kind);
  if (kind == kinds_.end()) return;
  if (place.of == Place::Of::spec) {
    kind->second.spec.reset();
    kind->second.spec_modified = {};
  }
  if (place.of == Place::Of::provided) {
    kind->second.provided.clear();
    kind->second.provided_modified = {};
  }
  if (place.of == Place::Of::versions) kind->second.versions.clear();
  if (place.of == Place::Of::report) kind->second.reports.erase(place.member);
  if (place.of == Place::Of::table) {
    kind->second.table = {};
    kind->second.table_modified = {};
    kind->second.is_unreadable = false;
  }
}

const KindView* View::kind(const std::string& name) const {
  auto found = kinds_.find(name);
  return found == kinds_.end() ? nullptr : &found->second;
}

const Member* View::member(LeaseId id) const {
  auto found = members_.find(id);
  return found == members_.end() ? nullptr : &found->second.member;
}

std::uint32_t View::version_of(LeaseId member) const {
  const auto found = contacts_.find(member);
  return found == contacts_.end() ? 0 : found->second.version;
}

LeaseId View::member_named(const std::string& name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? LeaseId() : found->second.rbegin()->second;
}

void View::forget_name(LeaseId id) {
  const auto row = members_.find(id);
  if (row == members_.end()) return;
  const std::string& name = row->second.member.name;
  by_name_[name].erase(row->second.since);
  if (by_name_[name].empty()) by_name_.erase(name);
}

LeaseId View::coordinator() const {
  auto first = std::min_element(members_.begin(), members_.end(), [](const auto& a, const auto& b) {
    return a.second.since < b.second.since;
  });
  return first == members_.end() ? LeaseId() : first->first;
}

PieceOwner::State View::state(const KindView& kind, std::uint32_t piece) const {
  if (piece >= kind.table.rows.size()) return PieceOwner::State::waiting;
  const Row& row = kind.table.rows[piece];
  if (!members_.contains(row.owner)) return PieceOwner::State::waiting;
  const Report::Held* held = kind.held_by(row.owner, piece, row.token);
  // A piece that is no longer held was given up.
  if (row.leaving) return held ? PieceOwner::State::stopping : PieceOwner::State::waiting;
  return held && held->is_ready ? PieceOwner::State::ready : PieceOwner::State::starting;
}

PieceOwner View::owner(const KindView& kind, std::uint32_t piece, LeaseId self) const {
  PieceOwner owner{.piece = piece, .state = state(kind, piece), .member = {}, .address = {}};
  if (owner.state == PieceOwner::State::waiting) return owner;
  const Row& row = kind.table.rows[piece];
  const Member& member = members_.at(row.owner).member;
  owner.is_self = row.owner == self;
  owner.member = member.name;
  owner.address = member.address;
  owner.token = row.token;
  return owner;
}

WorkStatus View::status(const std::string& name) const {
  WorkStatus status;
  const KindView* kind = this->kind(name);
  if (!kind || !kind->spec) return status;
  status.is_known = true;
  status.spec = *kind->spec;
  status.waits = kind->table.waits;
  for (std::uint32_t piece = 0; piece < kind->spec->count; ++piece) {
    switch (state(*kind, piece)) {
      case PieceOwner::State::waiting: ++status.waiting; break;
      case PieceOwner::State::starting: ++status.starting; break;
      case PieceOwner::State::ready: ++status.ready; break;
      case PieceOwner::State::stopping: ++status.stopping; break;
    }
  }
  return status;
}

}  // namespace cluster::work
