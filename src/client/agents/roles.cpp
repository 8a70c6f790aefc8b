// The calls of `Client` for roles: their weights, quotas and reserved agents.
#include <algorithm>
#include <utility>

#include "api/calendar/deadline.hpp"
#include "api/lists/amounts.hpp"
#include "api/rules/row_digests.hpp"
#include "base/reasons/reasons.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "cluster/rules.hpp"

namespace cluster::calls {
namespace {

constexpr std::uint32_t role_priority_max = 1'000'000;

Op<std::vector<RoleInfo>> list_roles(Call call, std::string within) {
  auto roles = co_await call.ask<wire::RoleRows>(wire::GetRoles());
  if (!roles) co_return std::move(roles).error();
  std::erase_if(roles->rows, [&](const wire::RoleRow& row) {
    return !rules::is_role_within(row.record.name, within);
  });
  co_return public_records(std::move(roles->rows));
}

Op<RoleInfo> get_role(Call call, std::string name) {
  auto roles = co_await list_roles(call, name);
  if (!roles) co_return std::move(roles).error();
  const auto role = std::ranges::find(*roles, name, &RoleInfo::name);
  if (role != roles->end()) co_return std::move(*role);
  co_return reasons::not_found(
      "role", name, "role " + name + " has no weight, no quota, no framework and no task");
}

Op<RoleInfo> with_present_use(Call call, RoleRecord own) {
  const auto roles = co_await call.ask<wire::RoleRows>(wire::GetRoles());
  if (!roles) co_return unreadable_result(roles.error());
  wire::RoleRow row;
  for (const wire::RoleRow& now : roles->rows) {
    if (now.record.name == own.name) row = now;
  }
  row.record = std::move(own);
  co_return operators::info_of(std::move(row));
}

// Yields `requested` if the caller may change the role but not view it.
Op<RoleInfo> change_role(Call call, Result<wire::AdminBody> request, RoleInfo requested,
                         ChangeOptions options) {
  if (!request) co_return request.error();
  const auto done = co_await commit_with_row(call, *request, options);
  if (!done) co_return done.error();
  if (!done->row.roles.empty()) co_return co_await with_present_use(call, done->row.roles.front());
  auto role = co_await get_role(call, requested.name);
  if (role) co_return role;
  const Errc code = role.error().code;
  if (code == Errc::not_found || code == Errc::permission) co_return requested;
  co_return unreadable_result(role.error());
}

wire::SetQuotaRequest quota_removal(std::string role) {
  return {.role = std::move(role), .sets_class = true, .sets_priority = true};
}

Op<void> reset_role(Call call, std::string name, ChangeOptions options) {
  const auto first = co_await commit_with_row(call, quota_removal(name), options);
  if (!first) co_return first.error();
  // A weight needs more permissions than a quota, so it is set only if that is necessary.
  const wire::SetWeightRequest request{name, RoleInfo().weight};
  options.expected_revision.reset();
  if (first->row.roles.empty()) {
    const auto role = co_await get_role(call, name);
    if (role ? role->weight == request.weight : role.error().code == Errc::not_found)
      co_return Result<void>();
  } else if (first->row.roles.front().weight == request.weight) {
    co_return Result<void>();
  } else if (first->is_repeated) {  // It must not undo what others have set since.
    options.expected_revision = registry::revision_of(first->row.roles.front());
  }
  if (!options.idempotency_key.empty()) options.idempotency_key += "/weight";
  auto done = co_await call.change<void>(request, options);
  if (done) co_return done;
  co_return Error{done.error().code,
                  "the quota is removed, but not the weight: " + done.error().context,
                  Outcome::maybe, done.error().reason};
}

Result<wire::AdminBody> weight_request(const RoleInfo& role) {
  if (role.weight <= Scalar() || role.weight > rules::weight_max) {
    return Error{Errc::invalid_argument,
                 "a weight is a number from 0.001 to " + rules::weight_max.to_string()};
  }
  return wire::AdminBody(wire::SetWeightRequest{role.name, role.weight});
}

Result<wire::AdminBody> quota_request(const RoleInfo& role, const QuotaChange& change, bool force) {
  const bool sets_priority = change.priority_max || change.remove_priority_max;
  const bool sets_limit = change.limit || !change.unlimited.empty();
  if (!change.guarantee && !sets_limit && !change.class_max && !sets_priority) {
    return Error{Errc::invalid_argument,
                 "the change is empty; set guarantee, limit, class_max or priority_max"};
  }
  if (change.priority_max && change.remove_priority_max) {
    return Error{Errc::invalid_argument, "set either priority_max or remove_priority_max"};
  }
  if (change.priority_max > role_priority_max) {
    return Error{Errc::invalid_argument,
                 "priority_max is at most " + std::to_string(role_priority_max)};
  }
  operators::Amounts limit = role.limit;
  for (const std::string& name : change.unlimited) {
    if (!change.keep_others) return Error{Errc::invalid_argument, "unlimited needs keep_others"};
    if (role.limit.contains(name))
      return Error{Errc::invalid_argument, name + " cannot both have a limit and be unlimited"};
    if (!change.limit || !role.limit.empty()) limit[name] = Scalar::max();
  }
  const bool has_amounts = !role.guarantee.empty() || !limit.empty();
  return wire::AdminBody(
      wire::SetQuotaRequest{.role = role.name,
                            .guarantee = role.guarantee,
                            .limit = std::move(limit),
                            .keeps_guarantee = !change.guarantee,
                            .keeps_limit = !sets_limit,
                            .is_forced = force,
                            .importance = {.task_class = role.class_max,
                                           .has_priority = role.priority_max.has_value(),
                                           .priority = role.priority_max.value_or(0)},
                            .sets_class = change.class_max.has_value(),
                            .sets_priority = sets_priority,
                            .keeps_others = change.keep_others && has_amounts});
}

Op<std::vector<AgentReservation>> list_reservations(Call call, std::string within) {
  const wire::GetBookings query{.role = within};
  auto bookings = co_await call.ask<wire::BookingRows>(query);
  if (!bookings) co_return std::move(bookings).error();
  co_return public_records(std::move(bookings->rows));
}

Op<AgentReservation> create_reservation(Call call, BookingRecord booking, ChangeOptions options) {
  const wire::ChangeBookingRequest request{.booking = booking, .wants_record = true};
  const auto created = co_await call.change<wire::BookingRows>(request, options);
  if (!created) co_return created.error();
  if (created->rows.empty()) co_return Error{Errc::protocol, "the response has no reservation"};
  co_return operators::info_of(created->rows.front());
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<RoleInfo>> Client::RoleApi::list(RoleListOptions filter) const {
  return calls::start(client_, calls::list_roles, std::move(filter.role));
}

Op<RoleInfo> Client::RoleApi::get(std::string role) const {
  return calls::start(client_, calls::get_role, std::move(role));
}

Op<RoleInfo> Client::RoleApi::set_weight(std::string role, double weight,
                                         ChangeOptions options) const {
  const RoleInfo requested{.name = std::move(role), .weight = Scalar::from_double(weight)};
  return calls::start(client_, calls::change_role, calls::weight_request(requested), requested,
                      std::move(options));
}

Op<RoleInfo> Client::RoleApi::set_quota(std::string role, QuotaChange quota,
                                        ChangeOptions options) const {
  RoleInfo requested{.name = std::move(role),
                     .class_max = quota.class_max.value_or(TaskClass::standard),
                     .priority_max = quota.priority_max};
  if (quota.guarantee) requested.guarantee = std::move(*quota.guarantee);
  if (quota.limit) requested.limit = std::move(*quota.limit);
  auto request = calls::quota_request(requested, quota, options.force);
  return calls::start(client_, calls::change_role, std::move(request), std::move(requested),
                      std::move(options));
}

Op<void> Client::RoleApi::remove_quota(std::string role, ChangeOptions options) const {
  return calls::start(client_, calls::apply_change, calls::quota_removal(std::move(role)),
                      std::move(options));
}

Op<void> Client::RoleApi::remove(std::string role, ChangeOptions options) const {
  return calls::start(client_, calls::reset_role, std::move(role), std::move(options));
}

Op<std::vector<AgentReservation>> Client::RoleApi::list_reservations(RoleListOptions filter) const {
  return calls::start(client_, calls::list_reservations, std::move(filter.role));
}

Op<AgentReservation> Client::RoleApi::reserve_agents(AgentReservationSpec spec,
                                                     ChangeOptions options) const {
  BookingRecord booking{.name = std::move(spec.name),
                        .role = std::move(spec.role),
                        .from = spec.begins.value_or(WallTime()),
                        .until = spec.ends.value_or(WallTime()),
                        .count = spec.count,
                        .resources = spec.resources.to_string(),
                        .attributes = std::move(spec.attributes)};
  return calls::start(client_, calls::create_reservation, std::move(booking), std::move(options));
}

Op<void> Client::RoleApi::remove_reservation(std::string name, ChangeOptions options) const {
  wire::ChangeBookingRequest request{.booking = {.name = std::move(name)}, .is_removal = true};
  return calls::start(client_, calls::apply_change, std::move(request), std::move(options));
}

Result<WallTime> parse_future_time(const std::string& text, const std::string& time_zone,
                                   WallTime after) {
  return schedules::resolve_time(text, time_zone, after);
}

}  // namespace cluster
