// Operations on reservations and persistent volumes, which frameworks perform on accepted offers.
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/scheduler_api/session.hpp"
#include "adapters/scheduler_api/stream_id.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::gateway {
namespace {

using Offered = mesos::Offer::Operation;
using Kind = OperationRecord::Kind;

Result<Operations> read_operation(const Offered& operation) {
  switch (operation.type()) {
    case Offered::RESERVE:
      return operations_to_reserve(operation.reserve().source(), operation.reserve().resources());
    case Offered::UNRESERVE:
      return operations_on(operation.unreserve().resources(), Kind::unreserve);
    case Offered::CREATE: return operations_on(operation.create().volumes(), Kind::create_volume);
    case Offered::DESTROY:
      return operations_on(operation.destroy().volumes(), Kind::destroy_volume);
    case Offered::GROW_VOLUME:
      return operations_to_grow(operation.grow_volume().volume(),
                                operation.grow_volume().addition());
    case Offered::SHRINK_VOLUME:
      return operations_to_shrink(operation.shrink_volume().volume(),
                                  operation.shrink_volume().subtract());
    default:
      return Error{Errc::unsupported, "This cluster has no operation " +
                                          Offered::Type_Name(operation.type()) + " for frameworks"};
  }
}

}  // namespace

void SchedulerSession::operate(const Offered& operation, OfferNote& offer,
                               std::vector<MasterLink::Launch>& launches) {
  const std::string problem = try_operate(operation, offer, launches);
  if (!problem.empty()) refuse_operation(operation, problem);
}

std::string SchedulerSession::try_operate(const Offered& operation, OfferNote& offer,
                                          std::vector<MasterLink::Launch>& launches) {
  auto records = read_operation(operation);
  if (!records) return records.error().context;
  AgentResources rest = offer.resources;
  for (OperationRecord& record : *records) {
    record.agent = offer.agent;
    record.id = OperationId(make_stream_id());
    std::string problem = problem_of_operation(record, offer);
    if (problem.empty()) problem = rest.perform(record);
    if (!problem.empty()) return problem;
  }
  const std::string& id = operation.id().value();
  if (operation.has_id()) {
    // The last one stands for all of them, which are performed in order.
    records->back().id = OperationId(mesos::operation_record_id(framework_.value(), id));
    if (!rules::is_id(records->back().id.value())) {
      return "The operation's id is too long for this cluster: " + id;
    }
  }
  offer.resources = std::move(rest);
  for (OperationRecord& record : *records) {
    const bool is_told = operation.has_id() && &record == &records->back();
    launches.push_back(
        {.operation = wire::OfferOperation{.is_told = is_told, .operation = std::move(record)}});
  }
  return {};
}

std::string SchedulerSession::problem_of_operation(const OperationRecord& operation,
                                                   const OfferNote& offer) const {
  if (operation.kind == Kind::create_volume && operation.volume.target.empty()) {
    return "Expecting 'volume' to be set for persistent volume";
  }
  if (operation.volume.is_shared && !traits_.takes_shared_volumes) {
    return "A shared volume needs a framework with the capability SHARED_RESOURCES";
  }
  if (operation.kind != Kind::reserve) return {};
  const Holder& holder = operation.reservation.holders.back();
  if (holder.role != offer.role) {
    return "A reserve operation was attempted for a resource allocated to role '" + offer.role +
           "' to role '" + holder.role + "'";
  }
  if (info_.has_principal() && holder.principal != info_.principal()) {
    return "A reserve operation was attempted by principal '" + info_.principal() +
           "', but the reservation names the principal '" + holder.principal + "'";
  }
  return {};
}

}  // namespace cluster::gateway
