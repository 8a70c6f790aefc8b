// The calls of `Client` that choose the copy of a volume that an instance starts on, and that give
// a volume to a role.
#include <fmt/format.h>

#include "api/wire/service_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/keyed_volumes.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

// Services that are not ordered may have volumes of the same name.
Result<VolumeUser> find_choosing_instance(const KnownVolumes& known, const std::string& volume,
                                          const UseVolumeOptions& options) {
  std::vector<VolumeUser> users;
  std::string names;
  for (const VolumeUser& user : known.users) {
    if (user.home.volume != volume) continue;
    if (!options.instance.empty() && options.instance != instance_name(user)) continue;
    if (!users.empty() && users.front().is_needed && !user.is_needed) continue;
    names += (users.empty() ? "" : ", ") + instance_name(user);
    users.push_back(user);
  }
  if (users.size() == 1) return users.front();
  if (users.empty()) {
    return Error{
        Errc::not_found,
        fmt::format("no such instance has a volume '{}'; `cluster volumes` lists them", volume)};
  }
  return Error{Errc::invalid_argument,
               fmt::format("several instances have a volume '{}': choose one with --instance ({})",
                           volume, names)};
}

Result<VolumeRef> use_volume_call(const Call& call, const std::string& volume,
                                  const UseVolumeOptions& options, const ChangeOptions& change) {
  if (options.agent.empty() != options.empty) {
    return Error{Errc::invalid_argument, "choose a copy with --on AGENT, or write --empty"};
  }
  const CallKey key = call_key(change.idempotency_key, "use_volume", volume, options.agent,
                               options.empty, options.instance);
  if (auto earlier = earlier_result<VolumeRef>(recall(call, key).get())) return *std::move(earlier);
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  const auto user = find_choosing_instance(*known, volume, options);
  if (!user) return user.error();
  wire::ChangeServiceRequest request{
      .name = user->service,
      .action = wire::ServiceAction::use_volume,
      .volume = {
          .instance = user->home.instance, .volume = volume, .generation = user->home.generation}};
  const auto place = find_volume(*known, options.empty ? user->home.agent : options.agent, volume);
  if (!options.empty) {
    if (!place)
      return Error{
          Errc::not_found,
          fmt::format("no connected agent {} has a copy of {}; `cluster volumes` lists the copies",
                      options.agent, volume)};
    request.volume.agent = place->agent.id.value();
  } else if (place && place->user && place->row.generation == 0 && place->row.driver.empty() &&
             user->home.id.empty() && user->home.problem.empty() && place->row.problem.empty()) {
    return Error{Errc::unsupported, fmt::format("agent {} has not reported the identity of {} yet",
                                                user->home.agent, volume)};
  }
  const VolumeRef used = options.empty ? VolumeRef{.name = volume, .instance = instance_name(*user)}
                                       : ref_of({place->row, place->agent, *user});
  return commit_with_result(call, request, change, key, used).get();
}

// Each agent that has used an external volume stores its role.
Result<std::vector<VolumePlace>> find_assigned_copies(const KnownVolumes& known,
                                                      const std::string& agent,
                                                      const std::string& volume) {
  const auto meant = find_volume(known, agent, volume);
  std::vector<VolumePlace> copies;
  if (meant && meant->row.driver.empty()) return std::vector{*meant};
  for (const auto& answer : known.answers) {
    const auto place = find_volume(known, answer.agent.id.value(), volume);
    if (place && !place->row.driver.empty()) copies.push_back(*place);
  }
  if (copies.empty()) return meant.error();
  return copies;
}

// Without a role, all roles may use the volume.
Result<std::vector<VolumeRef>> assign_volume_call(const std::string& volume,
                                                  const std::optional<std::string>& role,
                                                  const VolumeLookupOptions& options,
                                                  const Call& call, const CallKey& key) {
  if (role) {
    std::string problem = role->empty() ? "name a role with --role, or write --all-roles"
                                        : rules::problem_of_role(*role);
    if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  }
  auto known = learn_volumes(call);
  if (!known) return known.error();
  // Other teams may have volumes of this name on other agents, so only an instance's own is
  // implied.
  if (!owner_of_volume(volume)) known->users.clear();
  const auto copies = find_assigned_copies(*known, options.agent, volume);
  if (!copies) return copies.error();
  if (auto same = pin_volumes(call, key, *copies); !same) return same.error();
  const wire::ChangeVolume request{.name = volume,
                                   .action = wire::VolumeAction::assign,
                                   .other = role.value_or(std::string(all_roles))};
  std::vector<VolumeRef> assigned;
  for (const VolumePlace& copy : *copies) {
    const auto done = call.ask_agent<void>({copy.agent.id, copy.agent.endpoint}, request).get();
    if (!done) return done.error();
    assigned.push_back(ref_of(copy));
  }
  return assigned;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<VolumeRef> Client::VolumeApi::use(std::string volume, UseVolumeOptions choice,
                                     ChangeOptions options) const {
  volume = qualified_name(client_.project_, volume);
  choice.instance = qualified_name(client_.project_, choice.instance);
  return calls::start_on_thread(client_, calls::use_volume_call, std::move(volume),
                                std::move(choice), std::move(options));
}

Op<std::vector<VolumeRef>> Client::VolumeApi::assign(std::string volume, std::string role,
                                                     VolumeLookupOptions options) const {
  volume = qualified_name(client_.project_, volume);
  const auto key =
      calls::call_key(options.idempotency_key, "assign_volume", volume, role, options.agent);
  return calls::change_volumes_once(client_, key,
                                    std::bind_front(calls::assign_volume_call, std::move(volume),
                                                    std::move(role), std::move(options)));
}

Op<std::vector<VolumeRef>> Client::VolumeApi::share(std::string volume,
                                                    VolumeLookupOptions options) const {
  volume = qualified_name(client_.project_, volume);
  const auto key = calls::call_key(options.idempotency_key, "share_volume", volume, options.agent);
  return calls::change_volumes_once(client_, key,
                                    std::bind_front(calls::assign_volume_call, std::move(volume),
                                                    std::nullopt, std::move(options)));
}

}  // namespace cluster
