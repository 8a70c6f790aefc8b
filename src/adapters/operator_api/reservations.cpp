#include "adapters/operator_api/reservations.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "api/model/holdings.hpp"

namespace cluster::gateway {
namespace {

using Info = mesos::Resource::ReservationInfo;
using Kind = OperationRecord::Kind;

Error refuse_resource(const mesos::Resource& resource, const std::string& why) {
  return {Errc::invalid_argument, "Resource '" + resource.name() + "' " + why};
}

void write_maker(const Holder& holder, Info& to) {
  if (!holder.principal.empty()) to.set_principal(holder.principal);
  for (const auto& [key, value] : holder.labels) {
    mesos::Label& label = *to.mutable_labels()->add_labels();
    label.set_key(key);
    label.set_value(value);
  }
}

void write_holders(const Holders& holders, ReservationForm form, mesos::Resource& to) {
  if (form != ReservationForm::older) {
    for (const Holder& holder : holders) {
      Info& info = *to.add_reservations();
      info.set_type(holder.is_static ? Info::STATIC : Info::DYNAMIC);
      info.set_role(holder.role);
      write_maker(holder, info);
    }
  }
  to.clear_role();
  if (form == ReservationForm::newer || holders.size() != 1) return;
  to.set_role(holders.front().role);
  if (!holders.front().is_static) write_maker(holders.front(), *to.mutable_reservation());
}

void append_volume(const Volume& volume, ResourceList& to, ReservationForm form,
                   const std::string& allocated_to) {
  mesos::Resource& resource = *to.Add();
  resource.set_name("disk");
  resource.set_type(mesos::Value::SCALAR);
  resource.mutable_scalar()->set_value(volume.disk.to_double());
  if (!allocated_to.empty()) resource.mutable_allocation_info()->set_role(allocated_to);
  write_holders(volume.holders, form, resource);
  if (volume.is_shared) resource.mutable_shared();
  auto& persistence = *resource.mutable_disk()->mutable_persistence();
  persistence.set_id(mesos::persistence_id_of(volume.id.value()));
  if (!volume.holders.empty() && !volume.holders.back().principal.empty()) {
    persistence.set_principal(volume.holders.back().principal);
  }
  resource.mutable_disk()->mutable_volume()->set_container_path(volume.target);
  resource.mutable_disk()->mutable_volume()->set_mode(mesos::Volume::RW);
}

Result<ResourceValue> read_value(const mesos::Resource& resource) {
  switch (resource.type()) {
    case mesos::Value::SCALAR: {
      const double value = resource.scalar().value();
      if (!std::isfinite(value) || value < 0) {
        return refuse_resource(resource, "must be a number from 0 on");
      }
      return ResourceValue(Scalar::from_double(value));
    }
    case mesos::Value::RANGES: {
      Ranges ranges;
      for (const auto& range : resource.ranges().range()) {
        if (range.end() < range.begin() || range.end() == UINT64_MAX) {
          return refuse_resource(resource, "has a range whose end is before its begin");
        }
        ranges.push_back({.first = range.begin(), .end = range.end() + 1});
      }
      return ResourceValue(std::move(ranges));
    }
    case mesos::Value::SET:
      return ResourceValue(Items(resource.set().item().begin(), resource.set().item().end()));
    default: return refuse_resource(resource, "must be a SCALAR, RANGES or SET");
  }
}

Holder read_holder(const Info& info, const std::string& role, bool is_static) {
  Holder holder{.role = role, .is_static = is_static, .principal = info.principal()};
  for (const mesos::Label& label : info.labels().labels()) {
    holder.labels[label.key()] = label.value();
  }
  return holder;
}

Holders read_holders(const mesos::Resource& resource) {
  Holders holders;
  for (const Info& info : resource.reservations()) {
    holders.push_back(read_holder(info, info.role(), info.type() == Info::STATIC));
  }
  const bool has_role = !resource.role().empty() && resource.role() != "*";
  if (holders.empty() && (has_role || resource.has_reservation())) {
    holders.push_back(
        read_holder(resource.reservation(), resource.role(), !resource.has_reservation()));
  }
  return holders;
}

// Returns what the cluster does not have, for the error.
std::string unsupported_part(const mesos::Resource& resource) {
  if (resource.disk().has_source()) return "is of a separate disk, which is not supported";
  if (resource.has_shared() && !resource.disk().has_persistence()) {
    return "is shared, which only persistent volumes can be";
  }
  if (resource.has_provider_id()) return "is of a resource provider, which is not supported";
  return {};
}

Result<Volume> read_persistent(const mesos::Resource& resource, const Resources& value,
                               Holders holders) {
  if (holders.empty()) return refuse_resource(resource, "is a persistent volume without a role");
  if (resource.name() != "disk" || value.scalar("disk") <= Scalar()) {
    return refuse_resource(resource, "is a persistent volume, but no disk");
  }
  const auto& disk = resource.disk();
  const std::string id = mesos::volume_id(holders.back().role, disk.persistence().id());
  if (disk.volume().has_host_path()) {
    return refuse_resource(resource, "is a persistent volume, and must not have a host path");
  }
  return Volume{.id = VolumeId(id),
                .holders = std::move(holders),
                .disk = value.scalar("disk"),
                .is_shared = resource.has_shared(),
                .target = disk.volume().container_path()};
}

}  // namespace

void append(const AgentResources& resources, ResourceList& to, ReservationForm form,
            const std::string& allocated_to) {
  const int first = to.size();
  append(resources.unreserved, to, allocated_to);
  if (form == ReservationForm::newer) {
    for (int i = first; i < to.size(); ++i) to.Mutable(i)->clear_role();
  }
  for (const Reservation& one : resources.reserved) {
    const int begin = to.size();
    append(one.resources, to, allocated_to);
    for (int i = begin; i < to.size(); ++i) write_holders(one.holders, form, *to.Mutable(i));
  }
  for (const Volume& volume : resources.volumes) append_volume(volume, to, form, allocated_to);
}

void remove_refined(AgentResources& resources) {
  std::erase_if(resources.reserved, [](const auto& one) { return one.holders.size() > 1; });
  std::erase_if(resources.volumes, [](const auto& one) { return one.holders.size() > 1; });
}

AgentResources all_of(const AgentRecord& agent) {
  AgentResources all{.unreserved = registry::left_within(agent, {})};
  for (const Reservation& one : agent.reservations) {
    all.add(Reservation{one.holders, registry::left_within(agent, one.holders)});
  }
  for (const Volume& volume : agent.volumes) {
    if (volume.state != Volume::State::destroying) all.add(volume);
  }
  return all;
}

Result<AgentResources> read_resources(const ResourceList& list) {
  AgentResources all;
  for (const mesos::Resource& resource : list) {
    if (std::string part = unsupported_part(resource); !part.empty()) {
      return refuse_resource(resource, part);
    }
    auto value = read_value(resource);
    if (!value) return std::move(value).error();
    Holders holders = read_holders(resource);
    const bool is_revocable = resource.has_revocable();
    if (is_revocable && (!holders.empty() || resource.disk().has_persistence())) {
      return refuse_resource(resource, "is revocable, and cannot be reserved or hold a volume");
    }
    Resources one;
    one.set(std::string(is_revocable ? revocable_prefix : "") + resource.name(), *std::move(value));
    if (resource.disk().has_persistence()) {
      auto volume = read_persistent(resource, one, std::move(holders));
      if (!volume) return std::move(volume).error();
      all.add(*volume);
      continue;
    }
    if (!all.total().compatible(one)) return refuse_resource(resource, "has several types");
    if (holders.empty()) {
      all.unreserved += one;
    } else {
      all.add(Reservation{std::move(holders), std::move(one)});
    }
  }
  return all;
}

bool has_reserved(const ResourceList& list) {
  return std::ranges::any_of(list, [](const mesos::Resource& one) {
    return one.reservations_size() > 0 || one.has_reservation() || one.disk().has_persistence() ||
           (!one.role().empty() && one.role() != "*");
  });
}

namespace {

// Reads resources that all have the same reservation, or none.
Result<Reservation> read_only_part(const ResourceList& list) {
  auto all = read_resources(list);
  if (!all) return std::move(all).error();
  const std::size_t parts = all->reserved.size() + (all->unreserved.empty() ? 0 : 1);
  if (parts != 1 || !all->volumes.empty()) {
    return Error{Errc::invalid_argument,
                 "Invalid resources: all must have the same reservations, and be no volumes"};
  }
  if (!all->reserved.empty()) return std::move(all->reserved.front());
  return Reservation{.holders = {}, .resources = std::move(all->unreserved)};
}

Result<Volume> read_only_volume(const mesos::Resource& resource) {
  ResourceList list;
  *list.Add() = resource;
  auto all = read_resources(list);
  if (!all) return std::move(all).error();
  if (all->volumes.size() == 1) return std::move(all->volumes.front());
  return refuse_resource(resource, "is no persistent volume");
}

}  // namespace

Result<Operations> operations_on(const ResourceList& list, Kind kind) {
  auto resources = read_resources(list);
  if (!resources) return std::move(resources).error();
  const bool is_of_volumes = kind == Kind::create_volume || kind == Kind::destroy_volume;
  Operations operations;
  if (is_of_volumes) {
    for (Volume& volume : resources->volumes) {
      operations.push_back({.kind = kind, .volume = std::move(volume)});
    }
  } else {
    for (Reservation& one : resources->reserved) {
      if (one.holders.back().is_static) {
        return Error{Errc::invalid_argument, "Invalid resources: " + one.resources.to_string() +
                                                 " for the role '" + one.holders.back().role +
                                                 "' is not dynamically reserved"};
      }
      operations.push_back({.kind = kind, .reservation = std::move(one)});
    }
  }
  const bool has_others =
      !resources->unreserved.empty() ||
      (is_of_volumes ? !resources->reserved.empty() : !resources->volumes.empty());
  if (!has_others && !operations.empty()) return operations;
  return Error{Errc::invalid_argument, is_of_volumes
                                           ? "Invalid volumes: each must be a persistent volume"
                                           : "Invalid resources: each must be reserved for a role, "
                                             "and none may be a persistent volume"};
}

Result<Operations> operations_to_reserve(const ResourceList& source, const ResourceList& target) {
  if (source.empty()) return operations_on(target, Kind::reserve);
  const auto before = read_only_part(source);
  if (!before) return before.error();
  const auto after = read_only_part(target);
  if (!after) return after.error();
  if (after->holders.empty()) {
    return Error{Errc::invalid_argument, "Invalid resources: " + after->resources.to_string() +
                                             " is not reserved; use UNRESERVE to return it"};
  }
  if (before->resources != after->resources) {
    return Error{Errc::invalid_argument, "The source has " + before->resources.to_string() +
                                             ", and the resources are " +
                                             after->resources.to_string()};
  }
  const Holders& from = before->holders;
  const Holders& to = after->holders;
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(from, to).in1 -
                                               from.begin());  // Both lie within this reservation.
  Operations operations;
  const auto add = [&](Kind kind, const Holders& all, std::size_t size) {
    operations.push_back(
        {.kind = kind,
         .reservation = {Holders(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(size)),
                         before->resources}});
  };
  for (std::size_t size = from.size(); size > common; --size) add(Kind::unreserve, from, size);
  for (std::size_t size = common + 1; size <= to.size(); ++size) add(Kind::reserve, to, size);
  const bool is_fixed = std::ranges::any_of(
      operations, [](const auto& one) { return one.reservation.holders.back().is_static; });
  if (!operations.empty() && !is_fixed) return operations;
  return Error{Errc::invalid_argument, is_fixed ? "Static reservations cannot be changed"
                                                : "The source is reserved in this way already"};
}

Result<Operations> operations_to_grow(const mesos::Resource& volume,
                                      const mesos::Resource& addition) {
  auto known = read_only_volume(volume);
  if (!known) return std::move(known).error();
  ResourceList list;
  *list.Add() = addition;
  auto more = read_only_part(list);
  if (!more) return std::move(more).error();
  if (addition.name() != "disk" || more->holders != known->holders) {
    return Error{Errc::invalid_argument,
                 "The addition must be disk of the same reservation as the volume"};
  }
  return Operations{
      {.kind = Kind::grow_volume, .reservation = *std::move(more), .volume = *std::move(known)}};
}

Result<Operations> operations_to_shrink(const mesos::Resource& volume,
                                        const mesos::Value::Scalar& subtract) {
  auto known = read_only_volume(volume);
  if (!known) return std::move(known).error();
  Reservation less{.holders = known->holders, .resources = {}};
  less.resources.set("disk", Scalar::from_double(subtract.value()));
  return Operations{
      {.kind = Kind::shrink_volume, .reservation = std::move(less), .volume = *std::move(known)}};
}

}  // namespace cluster::gateway
