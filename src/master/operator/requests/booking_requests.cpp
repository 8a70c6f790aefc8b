// Changes of bookings: roles get whole agents for a time. The job scheduler (src/master/jobs)
// carries them out.
#include <algorithm>
#include <utility>

#include "api/lists/amounts.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/bookings/booking_choice.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

Error wrong_booking(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

std::string problem_of_booking(const BookingRecord& booking, WallTime now) {
  const std::string& role = booking.role;
  if (std::string problem = rules::problem_of_role(role); !problem.empty()) return problem;
  if (role == "*") return "'*' is everyone; name the role for which agents are reserved";
  if (std::string problem = rules::problem_of_id("the reservation's name", booking.name);
      !problem.empty()) {
    return problem;
  }
  if ((booking.count > 0) != booking.resources.empty()) {
    return "say how many agents, or which resources they must have together";
  }
  if (booking.count == 0) {
    const auto amounts = parse_amounts(booking.resources);
    if (!amounts) return "the resources: " + amounts.error().context;
    if (amounts->empty()) return "the resources: write amounts such as 'cpus:40;gpus:8'";
  }
  if (booking.until == WallTime()) return {};
  if (booking.until <= now) return "the reservation would end in the past";
  return booking.until <= booking.from ? "the reservation would end before it begins" : "";
}

// Returns a name that no reservation has: "eng-search", "eng-search-2".
std::string free_name(const ClusterState& state, std::string role) {
  std::ranges::replace(role, '/', '-');
  std::string name = role;
  for (int i = 2; state.documents().contains(document_of_booking(name)); ++i) {
    name = role + "-" + std::to_string(i);
  }
  return name;
}

Result<ChangedDocument> make_booking(const ClusterState& state, const DocumentRecord* known,
                                     BookingRecord booking, WallTime now,
                                     const std::string& managed, bool wants_record) {
  if (known != nullptr) {
    const auto old = documents::bookings.read(known);
    if (!old || old->state != BookingState::ended) {
      return wrong_booking("there is a reservation " + booking.name +
                           " already; remove it first, or choose another name");
    }
  }
  booking.from = std::max(booking.from, now);
  booking.state = booking.from > now ? BookingState::planned : BookingState::active;
  jobs::AgentChoice choice = jobs::choose_agents(state, booking, now);
  if (!choice.problem.empty()) return wrong_booking(std::move(choice.problem));
  booking.agents = std::move(choice.agents);
  std::string problem = jobs::problem_of_shares(state, booking);
  if (!problem.empty()) return wrong_booking(std::move(problem));
  if (!managed.empty()) problem = jobs::problem_of_allowance(state, booking, managed);
  if (!problem.empty()) return Error{Errc::permission, std::move(problem)};
  ChangedDocument made{.value = Bytes(to_json(booking))};
  if (wants_record) made.response = wire::BookingRows{.rows = {std::move(booking)}};
  return made;
}

std::string audit_text(const wire::ChangeBookingRequest& change) {
  const BookingRecord& booking = change.booking;
  if (change.is_removal) return "remove reservation " + booking.name;
  return "reserve " +
         (booking.count > 0 ? std::to_string(booking.count) + " agents" : booking.resources) +
         " for role " + booking.role;
}

RequestNeeds needs_for(const Context& context, const wire::ChangeBookingRequest& change) {
  std::string role = change.booking.role;
  if (change.is_removal) {
    role = documents::bookings.find(context.state, change.booking.name).or_empty().role;
  }
  return needs(audit_text(change), Right::agents, {.role = std::move(role)});
}

// Returns the outermost role around this one that the caller manages; empty: the whole cluster.
std::string managed_role(const Call& call, std::string role) {
  const registry::AccessControl access(call.state);
  while (!role.empty()) {
    std::string parent(rules::role_around(role));
    if (!access.allows(call.request.caller, Right::agents, {.role = parent})) break;
    role = std::move(parent);
  }
  return role;
}

void change_booking(const Call& call, const wire::ChangeBookingRequest& change) {
  if (!call.has_room()) return;
  if (change.is_removal) {
    const std::string& name = change.booking.name;
    return call.change_document(document_of_booking(name), audit_text(change),
                                [name](const DocumentRecord* known) -> Result<ChangedDocument> {
                                  if (known != nullptr) return ChangedDocument();
                                  return reasons::not_found("reservation", name,
                                                            "no reservation " + name +
                                                                "; `cluster reservations` lists "
                                                                "them");
                                });
  }
  BookingRecord booking{.name = change.booking.name,
                        .role = change.booking.role,
                        .from = change.booking.from,
                        .until = change.booking.until,
                        .count = change.booking.count,
                        .resources = change.booking.resources,
                        .attributes = change.booking.attributes,
                        .made_at = call.at.wall,
                        .made_by = call.request.who};
  if (booking.name.empty()) booking.name = free_name(call.state, booking.role);
  if (!call.is_valid(problem_of_booking(booking, call.at.wall))) return;
  const std::string managed = managed_role(call, booking.role);
  const std::string document = document_of_booking(booking.name);
  call.change_document(document, audit_text(change),
                       [&state = call.state, booking = std::move(booking), now = call.at.wall,
                        managed, wants_record = change.wants_record](const DocumentRecord* known) {
                         return make_booking(state, known, booking, now, managed, wants_record);
                       });
}

}  // namespace

RequestKind handle_with(Handler<wire::ChangeBookingRequest> handler) {
  return handler.needs<needs_for>().performs<change_booking>();
}

}  // namespace cluster::operators
