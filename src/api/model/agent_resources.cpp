#include "api/model/agent_resources.hpp"

#include <algorithm>
#include <utility>

namespace cluster {
namespace {

std::string place_text(const Holders& holders) {
  return holders.empty() ? "what is not reserved" : "what is reserved for " + holders.back().role;
}

Resources disk_of(const Volume& volume) {
  Resources disk;
  disk.set("disk", volume.disk);
  return disk;
}

Resources disk_of(const OperationRecord& operation) {
  Resources disk;
  disk.set("disk", operation.reservation.resources.scalar("disk"));
  return disk;
}

Holders around(const Holders& holders) {
  return holders.empty() ? Holders() : Holders(holders.begin(), holders.end() - 1);
}

}  // namespace

Resources AgentResources::total() const {
  Resources all = unreserved;
  for (const Reservation& one : reserved) {
    if (all.compatible(one.resources)) all += one.resources;
  }
  return all;
}

void AgentResources::add(const AgentResources& more) {
  if (unreserved.compatible(more.unreserved)) unreserved += more.unreserved;
  for (const Reservation& one : more.reserved) add(one);
  for (const Volume& one : more.volumes) add(one);
}

void AgentResources::add(const Reservation& more) { give(more.holders, more.resources); }

void AgentResources::add(const Volume& volume) {
  const auto place = std::ranges::lower_bound(volumes, volume.id, {}, &Volume::id);
  if (place == volumes.end() || place->id != volume.id) volumes.insert(place, volume);
}

void AgentResources::remove(const TaskDetails& used) {
  for (const Reservation& one : used.reserved) {
    Resources* held = find(one.holders);
    if (held != nullptr && held->compatible(one.resources)) *held -= one.resources;
  }
  std::erase_if(reserved, [](const Reservation& one) { return one.resources.empty(); });
  std::erase_if(volumes, [&](const Volume& one) {
    return !one.is_shared && std::ranges::find(used.volumes, one.id) != used.volumes.end();
  });
}

Resources* AgentResources::find(const Holders& holders) {
  if (holders.empty()) return &unreserved;
  const auto found = std::ranges::find(reserved, holders, &Reservation::holders);
  return found == reserved.end() ? nullptr : &found->resources;
}

std::string AgentResources::take(const Holders& holders, const Resources& part) {
  if (part.empty()) return {};
  Resources* held = find(holders);
  if (held == nullptr || !held->contains(part)) {
    return part.to_string() + " is more than is left of " + place_text(holders) + ": " +
           (held == nullptr || held->empty() ? "nothing" : held->to_string());
  }
  *held -= part;
  if (held->empty()) std::erase_if(reserved, [](auto& one) { return one.resources.empty(); });
  return {};
}

void AgentResources::give(const Holders& holders, const Resources& part) {
  if (part.empty()) return;
  if (Resources* held = find(holders)) {
    if (held->compatible(part)) *held += part;
    return;
  }
  reserved.insert(std::ranges::lower_bound(reserved, holders, {}, &Reservation::holders),
                  {holders, part});
}

std::string AgentResources::take(const AgentResources& part) {
  if (!unreserved.contains(part.unreserved)) return take({}, part.unreserved);  // Says why.
  if (!part.has_reserved()) {
    unreserved -= part.unreserved;
    return {};
  }
  AgentResources rest = *this;
  rest.unreserved -= part.unreserved;
  for (const Reservation& one : part.reserved) {
    if (std::string problem = rest.take(one.holders, one.resources); !problem.empty()) {
      return problem;
    }
  }
  for (const Volume& one : part.volumes) {
    const auto its = std::ranges::find(rest.volumes, one.id, &Volume::id);
    if (its == rest.volumes.end()) return "there is no volume " + one.id.value();
    if (!its->is_shared) rest.volumes.erase(its);
  }
  *this = std::move(rest);
  return {};
}

std::string AgentResources::perform(const OperationRecord& operation) {
  const auto& [holders, resources] = operation.reservation;
  switch (operation.kind) {
    case OperationRecord::Kind::create_volume: return create(operation.volume);
    case OperationRecord::Kind::destroy_volume: return destroy(operation.volume.id);
    case OperationRecord::Kind::grow_volume:
    case OperationRecord::Kind::shrink_volume: return resize(operation);
    case OperationRecord::Kind::reserve:
    case OperationRecord::Kind::unreserve: break;
  }
  if (holders.empty() || resources.empty()) return "a reservation is of something, for somebody";
  const bool is_reserved = operation.kind == OperationRecord::Kind::reserve;
  const Holders outer = around(holders);
  if (std::string problem = take(is_reserved ? outer : holders, resources); !problem.empty()) {
    return problem;
  }
  give(is_reserved ? holders : outer, resources);
  return {};
}

std::string AgentResources::create(const Volume& volume) {
  if (!volume.id || volume.disk <= Scalar()) return "a volume has an id and room";
  if (volume.holders.empty()) return "a volume lies in reserved disk";
  if (std::ranges::find(volumes, volume.id, &Volume::id) != volumes.end()) {
    return "there is a volume " + volume.id.value() + " already";
  }
  if (std::string problem = take(volume.holders, disk_of(volume)); !problem.empty()) return problem;
  add(volume);
  return {};
}

std::string AgentResources::destroy(const VolumeId& id) {
  const auto known = std::ranges::find(volumes, id, &Volume::id);
  if (known == volumes.end()) return "there is no volume " + id.value();
  const Volume volume = std::move(*known);
  volumes.erase(known);
  give(volume.holders, disk_of(volume));
  return {};
}

std::string AgentResources::resize(const OperationRecord& operation) {
  const VolumeId& id = operation.volume.id;
  const auto volume = std::ranges::find(volumes, id, &Volume::id);
  if (volume == volumes.end()) return "there is no volume " + id.value();
  std::string problem = problem_of_resize(operation, *volume);
  if (!problem.empty()) return problem;
  const Resources disk = disk_of(operation);
  if (operation.kind == OperationRecord::Kind::grow_volume) {
    problem = take(volume->holders, disk);
    if (problem.empty()) volume->disk = volume->disk + disk.scalar("disk");
    return problem;
  }
  volume->disk = volume->disk - disk.scalar("disk");
  give(volume->holders, disk);
  return {};
}

std::string problem_of_resize(const OperationRecord& operation, const Volume& volume) {
  const Scalar change = operation.reservation.resources.scalar("disk");
  if (volume.is_shared) return "the size of a shared volume cannot be changed";
  if (operation.volume.disk != volume.disk) {
    return "the volume has " + volume.disk.to_string() + " MiB, not " +
           operation.volume.disk.to_string();
  }
  if (change <= Scalar()) return "the size of a volume changes by more than 0 MiB";
  const bool is_end = operation.kind == OperationRecord::Kind::shrink_volume;
  return is_end && change >= volume.disk ? "a volume keeps more than 0 MiB" : "";
}

std::map<std::string, Resources> sum_by_role(const std::vector<Reservation>& reserved,
                                             const std::vector<Volume>& volumes) {
  std::map<std::string, Resources> by_role;
  const auto add = [&](const Holders& holders, const Resources& more) {
    Resources& sum = by_role[holders.back().role];
    if (sum.compatible(more)) sum += more;
  };
  for (const Reservation& one : reserved) add(one.holders, one.resources);
  for (const Volume& volume : volumes) add(volume.holders, disk_of(volume));
  return by_role;
}

TaskDetails details_of(const AgentResources& resources) {
  TaskDetails details{.reserved = resources.reserved};
  for (const Volume& volume : resources.volumes) details.volumes.push_back(volume.id);
  return details;
}

}  // namespace cluster
