// The calls of `Client` that take snapshots and copies of volumes.
#include <fmt/format.h>

#include "base/files/volume_names.hpp"
#include "client/volumes/keyed_volumes.hpp"
#include "client/volumes/migration_guard.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "client/volumes/volume_work.hpp"
#include "cluster/rules.hpp"

namespace cluster::calls {
namespace {

constexpr Duration snapshot_wait = std::chrono::seconds(10);

Result<void> check_unreserved(const std::string& name) {
  std::string problem = agentlib::problem_of_copy_name(name);
  return problem.empty() ? Result<void>() : Error{Errc::invalid_argument, std::move(problem)};
}

Result<void> check_name_of_copy(const std::string& name) {
  // The agent adds to the names of unfinished and replaced copies.
  constexpr std::size_t length_max = 200;
  if (rules::is_scoped_id(name) && name.size() <= length_max) return {};
  return Error{
      Errc::invalid_argument,
      fmt::format("'{}' is no name for a volume: use up to {} letters, digits, '.', '_' and '-'",
                  name, length_max)};
}

Result<std::string> snapshot_by_plugin(const Call& call, const VolumePlace& place,
                                       const std::string& name) {
  const wire::ChangeVolume request{.name = place.row.name,
                                   .action = wire::VolumeAction::snapshot,
                                   .other = name,
                                   .wait = snapshot_wait};
  for (;;) {
    const auto progress = call.ask_agent<wire::VolumeProgress>(
                                  {place.agent.id, place.agent.endpoint}, request, measuring_max)
                              .get();
    if (!progress) return progress.error();
    if (progress->is_done) return progress->id;
  }
}

VolumeRef snapshot_ref_of(const backups::Part& part, const std::string& suffix,
                          const std::string& id) {
  return {.name = part.name + suffix,
          .agent = part.agent.id.value(),
          .hostname = part.hostname,
          .snapshot_id = id};
}

Result<void> snapshot_volumes_work(const std::string& volume, const SnapshotVolumeOptions& options,
                                   const VolumeContext& context) {
  const Call& call = context.call;
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  auto places = find_volumes(*known, options.agent, volume);
  if (!places) return places.error();
  if (auto same = pin_volumes(call, context.key, *places); !same) return same;
  const std::string suffix =
      "." + (options.name.empty() ? "snapshot-" + agentlib::time_in_names() : options.name);
  std::vector<backups::Part> local;
  for (const VolumePlace& place : *places) {
    if (auto named = check_name_of_copy(place.row.name + suffix); !named) return named.error();
    if (place.row.driver.empty()) {
      if (auto allowed = check_unreserved(place.row.name + suffix); !allowed)
        return allowed.error();
      // A taken name fails before any volume is copied.
      if (!options.name.empty() &&
          find_volume(*known, place.agent.id.value(), place.row.name + suffix)) {
        return Error{Errc::invalid_argument,
                     "there is a volume " + place.row.name + suffix + " already"};
      }
      local.push_back(part_of(place));
      continue;
    }
    const auto id = snapshot_by_plugin(call, place, place.row.name + suffix);
    if (!id) return id.error();
    context.report({.volumes = {snapshot_ref_of(part_of(place), suffix, *id)}});
  }
  if (auto done = backups::take_snapshots(context.agents, local, suffix); !done)
    return done.error();
  for (const backups::Part& part : local)
    context.report({.volumes = {snapshot_ref_of(part, suffix, {})}});
  return {};
}

Result<void> copy_volume_work(const std::string& volume, const std::string& copy,
                              const CopyVolumeOptions& options, const VolumeContext& context) {
  const Call& call = context.call;
  if (auto named = check_name_of_copy(copy); !named) return named.error();
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  const auto from = find_volume(*known, options.agent, volume);
  if (!from) return from.error();
  if (auto local = check_local(*from); !local) return local.error();
  Result<AgentRecord> agent =
      options.to.empty() ? from->agent : find_target_agent(call, options.to);
  if (!agent) return agent.error();
  // The volume of an instance is replaced where the instance will look for it.
  const auto replaced = find_volume(*known, options.to.empty() ? "" : agent->id.value(), copy);
  if (!replaced && replaced.error().code == Errc::unreachable) return replaced.error();
  if (replaced && replaced->user) agent = replaced->agent;
  const bool exists = replaced && replaced->agent.id == agent->id;
  if (exists) {
    if (auto local = check_local(*replaced); !local) return local.error();
    const bool is_itself = agent->id == from->agent.id && copy == from->row.name;
    if (is_itself || !options.force) {
      return Error{
          Errc::invalid_argument,
          fmt::format("{} has a volume {} already; {}", agent->hostname, copy,
                      is_itself ? "give the copy another name, or name another agent with --to"
                                : "--force replaces it, and ends the tasks that use it")};
    }
  }
  if (auto allowed = check_unreserved(copy); !allowed && !exists) return allowed.error();
  std::vector<VolumePlace> meant{*from};
  if (exists) meant.push_back(*replaced);
  if (auto same = pin_volumes(call, context.key, meant); !same) return same;
  const backups::Part to{
      .name = copy, .agent = {agent->id, agent->endpoint}, .hostname = agent->hostname};
  const auto write = [&] {
    return backups::copy_volume(context.agents, {.from = part_of(*from),
                                                 .to = to,
                                                 .is_in_use = from->row.tasks > 0,
                                                 .replaces = options.force});
  };
  auto done = exists ? unless_migrating(context, copy, write) : write();
  if (done) context.report({.volumes = {exists ? ref_of(*replaced) : ref_of(to)}});
  return done;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<VolumeResult> Client::VolumeApi::snapshot(std::string source,
                                             SnapshotVolumeOptions options) const {
  source = qualified_name(client_.project_, source);
  const auto key = calls::call_key(options.idempotency_key, "snapshot_volumes", source,
                                   options.name, options.agent);
  return calls::run_volume_work(
      client_, calls::keyed_work(key, std::bind_front(calls::snapshot_volumes_work,
                                                      std::move(source), std::move(options))));
}

Op<VolumeResult> Client::VolumeApi::copy(std::string volume, std::string copy,
                                         CopyVolumeOptions options) const {
  volume = qualified_name(client_.project_, volume);
  copy = qualified_name(project_of_name(volume), copy);
  const auto key = calls::call_key(options.idempotency_key, "copy_volume", volume, copy, options.to,
                                   options.force, options.agent);
  return calls::run_volume_work(
      client_, calls::keyed_work(key, std::bind_front(calls::copy_volume_work, std::move(volume),
                                                      std::move(copy), std::move(options))));
}

}  // namespace cluster
