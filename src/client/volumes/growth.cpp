// `VolumeApi::grow`: deploys a version of a service in which a volume is larger.
#include "client/receipts.hpp"
#include "client/services/deployments.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

Result<Deployment> grow_volume_call(const Call& call, const std::string& volume,
                                    const std::uint64_t& bytes, const VolumeLookupOptions& options,
                                    const ChangeOptions& change) {
  const CallKey key =
      call_key(change.idempotency_key, "grow_volume", volume, bytes, options.agent, change.force);
  const auto first = recall(call, key).get();
  if (!first) return first.error();
  if (first->is_same_call)
    return deployment_in(call, std::string(first->note.view()), *first).get();
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  const auto place = find_volume(*known, options.agent, volume);
  if (!place) return place.error();
  if (!place->user) {
    return Error{Errc::invalid_argument,
                 "the volume gets its size from a job file, and no completely deployed "
                 "service has it; change the size in that file"};
  }
  const std::string& service = place->user->service;
  const wire::ChangeServiceRequest request{.name = service,
                                           .action = wire::ServiceAction::grow_volume,
                                           .volume = place->user->home,
                                           .size = bytes,
                                           .wants_version = true};
  return commit_service_change(call, request, change, {.call = key.call, .note = Bytes(service)})
      .get();
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<Deployment> Client::VolumeApi::grow(std::string volume, std::uint64_t bytes,
                                       VolumeLookupOptions lookup, ChangeOptions options) const {
  volume = qualified_name(client_.project_, volume);
  if (options.idempotency_key.empty()) options.idempotency_key = lookup.idempotency_key;
  return calls::start_on_thread(client_, calls::grow_volume_call, std::move(volume), bytes,
                                std::move(lookup), std::move(options));
}

}  // namespace cluster
