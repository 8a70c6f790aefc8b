#include "registry/work/calls/routes.hpp"

namespace cluster::work {
namespace {

Result<Route> route_to_member(const View& view, LeaseId member) {
  const std::string& name = view.member(member)->name;
  const auto contact = view.contacts().find(member);
  if (contact != view.contacts().end() && contact->second.copy)
    return Route{.contact = contact->second, .copy_name = name};
  return Error{Errc::unsupported, "the copy \"" + name +
                                      "\" takes no calls: it runs version 1.1.0, or its `Work` is "
                                      "not from `Node::open_work`"};
}

Result<Route> route_to_owner(const View& view, const std::string& name, ByteView key) {
  const KindView* kind = view.kind(name);
  if (kind == nullptr || !kind->spec || kind->spec->count == 0)
    return Error{Errc::unreachable, "no pieces of the kind \"" + name + "\" are declared"};
  const std::uint32_t piece = piece_of(key, kind->spec->count);
  if (const auto state = view.state(*kind, piece); state != PieceOwner::State::ready) {
    std::string why = state == PieceOwner::State::starting   ? "is starting"
                      : state == PieceOwner::State::stopping ? "is stopping"
                                                             : "has no owner";
    if (state == PieceOwner::State::waiting && !kind->table.waits.empty())
      why += ": " + kind->table.waits.front().why;
    return Error{Errc::unreachable,
                 "piece " + std::to_string(piece) + " of \"" + name + "\" " + why};
  }
  const Row& row = kind->table.rows[piece];
  auto route = route_to_member(view, row.owner);
  if (route) {
    route->piece = piece;
    route->token = row.token;
  }
  return route;
}

}  // namespace

Result<Route> route_to(const View& view, const Target& target) {
  if (!view.upto()) return Error{Errc::unreachable, "the registry has not answered yet"};
  if (target.kind) return route_to_owner(view, *target.kind, target.name);
  if (const LeaseId member = view.member_named(target.name)) return route_to_member(view, member);
  return Error{Errc::unreachable, "no copy is named \"" + target.name + "\""};
}

}  // namespace cluster::work
