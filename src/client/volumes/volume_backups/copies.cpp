#include <utility>

#include "client/volumes/volume_backups/backups.hpp"

namespace cluster::backups {

Result<void> take_snapshots(Agents& agents, const std::vector<Part>& parts,
                            const std::string& suffix) {
  using Phase = wire::VolumePhase;
  std::vector<Group> groups = group_parts(parts, GroupBy::agent);
  for (Group& group : groups) {
    wire::StartVolumeOperation start{.kind = wire::VolumeOperationKind::copy};
    for (const std::size_t i : group.parts) {
      start.parts.push_back({.volume = parts[i].name, .target = parts[i].name + suffix});
    }
    auto operation = agents.start(parts[group.parts.front()], std::move(start));
    if (!operation) return operation.error();
    group.operation = *std::move(operation);
  }
  Result<void> done = advance(groups, {Phase::prepared, Phase::frozen, Phase::captured});
  if (done) done = agents.commit();
  return done ? advance(groups, {Phase::finished}) : done;
}

Result<void> copy_volume(Agents& agents, const CopyRequest& request) {
  using Kind = wire::VolumeOperationKind;
  using Phase = wire::VolumePhase;
  const Part& from = request.from;
  const bool is_local = from.agent.id == request.to.agent.id && from.task.empty();
  const wire::VolumePart part =
      is_local ? wire::VolumePart{.volume = from.name, .target = request.to.name}
               : wire::VolumePart{
                     .volume = request.to.name, .disk_bytes = from.disk_bytes, .role = from.role};
  const auto target = agents.start(request.to, {.kind = is_local ? Kind::copy : Kind::restore,
                                                .parts = {part},
                                                .replaces = request.replaces,
                                                .stops_tasks = request.replaces});
  if (!target) return target.error();
  if (!is_local) {
    const auto source =
        agents.start(from, {.kind = request.is_in_use ? Kind::snapshot_backup : Kind::backup,
                            .parts = {{.volume = from.name, .target = request.directory}}});
    if (!source) return source.error();
    Result<void> done = advance(**source, {Phase::prepared, Phase::captured});
    for (bool has_ended = false; done && !has_ended;) {
      const auto data = (*source)->read();
      if (!data) return data.error();
      has_ended = data->empty();
      done = (*target)->write(*data);
    }
    if (done) done = advance(**source, {Phase::finished});
    if (!done) return done;
  }
  Result<void> done = advance(**target, {Phase::prepared, Phase::captured});
  if (done) done = agents.commit();
  return done ? advance(**target, {Phase::finished}) : done;
}

}  // namespace cluster::backups
