#include "agentlib/volumes/csi/volume_steps.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

VolumeSteps::VolumeSteps(const CsiPlugin& plugin, const std::string& directory, VolumeRecord record,
                         Save save)
    : plugin_(plugin),
      can_(plugin.info()),
      places_(places_in(directory)),
      record_(std::move(record)),
      save_(std::move(save)) {}

MountPlaces VolumeSteps::places_in(const std::string& directory) {
  return {.staging = directory + "/staging", .target = directory + "/mount"};
}

template <class Call>
auto VolumeSteps::as_only_machine(const AttachOrder& order, Call call) -> decltype(call()) {
  const auto is_elsewhere = [](const auto& result) {
    return !result && result.error().code == Errc::fenced;
  };
  auto result = call();
  if (!is_elsewhere(result) || !can_.attaches) return result;
  // Other clusters and services may use a volume with a given id, and we know nothing of them.
  if (record_.access == VolumeAccess::one_writer && !record_.is_given && order.may_fence()) {
    // Some plug-ins detach only from a named node. The task then waits until the volume is free.
    auto fenced = plugin_.detach(record_, {});
    if (!fenced && fenced.error().code != Errc::invalid_argument) return std::move(fenced).error();
    result = call();
    if (!is_elsewhere(result)) return result;
  }
  return Error{Errc::overloaded, "another machine has it: " + result.error().context};
}

template <class Call>
auto VolumeSteps::advance(AttachStep step, Call call) -> decltype(call()) {
  if (record_.step >= step) return call();
  const AttachStep before = std::exchange(record_.step, step);
  if (auto saved = save_(record_); !saved) return std::move(saved).error();
  auto result = call();
  // A plug-in that refuses a call may well refuse its opposite, and the task could never end.
  if (!result && result.error().outcome == Outcome::not_applied) {
    record_.step = before;
    static_cast<void>(save_(record_));
  }
  return result;
}

Result<void> VolumeSteps::attach(const AttachOrder& order) {
  if (record_.id.empty()) {
    if (auto created = create(order); !created) return created;
  }
  if (auto saved = save_(record_); !saved) return saved;
  if (auto fenced = fence_last_node(order); !fenced) return fenced;
  if (order.bytes > record_.bytes) {
    if (auto expanded = expand(order); !expanded) return expanded;
  }
  if (!can_.attaches) return mount({});
  if (record_.step == AttachStep::detached) record_.node = can_.node.id;
  const auto context = as_only_machine(order, [this] {
    return advance(AttachStep::attached, [this] { return plugin_.attach(record_); });
  });
  return context ? mount(*context) : context.error();
}

// Plug-ins differ in how they say that a volume is attached elsewhere, so this does not ask first.
Result<void> VolumeSteps::fence_last_node(const AttachOrder& order) {
  const bool is_elsewhere = can_.attaches && !order.last_node.empty() &&
                            order.last_node != can_.node.id && record_.step <= AttachStep::attached;
  if (!is_elsewhere || !order.may_fence()) return {};
  // NOT_FOUND is a failure too: by CSI's table of errors, the volume may then still be attached.
  return plugin_.detach(record_, order.last_node);
}

// The name is always the same, so a call whose response was lost creates no second volume.
Result<void> VolumeSteps::create(const AttachOrder& order) {
  if (!can_.creates) {
    return Error{Errc::unsupported, "the plug-in " + can_.name +
                                        " creates no volumes; name one that exists in csi.id"};
  }
  auto volume = plugin_.create(order.name, record_, order.settings, order.bytes);
  // After this refusal, some plug-ins answer another call with a new, empty volume.
  if (!volume && volume.error().code == Errc::already_exists) {
    return Error{Errc::already_exists, volume.error().context + "; the storage system has it as " +
                                           order.name +
                                           "; start it once with the size and parameters with "
                                           "which it was created, or name it in csi.id"};
  }
  if (!volume) return std::move(volume).error();
  record_.id = volume->id;
  record_.context = volume->context;
  record_.topology = volume->topology;
  record_.bytes = std::max(volume->bytes, order.bytes);
  return {};
}

Result<void> VolumeSteps::expand(const AttachOrder& order) {
  if (record_.access == VolumeAccess::readers) return {};
  if (!can_.expands && !can_.expands_on_node) {
    if (record_.bytes == 0) return {};  // It may be large enough.
    return Error{Errc::unsupported, "it has " + std::to_string(record_.bytes >> 20) +
                                        " MiB, and the plug-in " + can_.name +
                                        " cannot expand volumes; leave its size as it was"};
  }
  CsiExpansion expansion{.needs_node = true};
  if (can_.expands) {
    const auto call = [&] { return plugin_.expand(record_, order.bytes); };
    const auto expanded =
        record_.step == AttachStep::detached && record_.access != VolumeAccess::writers
            ? as_only_machine(order, call)
            : call();
    if (!expanded) return expanded.error();
    expansion = *expanded;
  }
  record_.bytes = std::max(expansion.bytes, order.bytes);
  record_.needs_node_expansion |= expansion.needs_node && can_.expands_on_node;
  return save_(record_);
}

Result<void> VolumeSteps::mount(const TextMap& context) {
  if (can_.stages) {
    if (::mkdir(places_.staging.c_str(), 0755) != 0 && errno != EEXIST) {
      return system_error("create " + places_.staging, errno);
    }
    auto staged =
        advance(AttachStep::staged, [&] { return plugin_.stage(record_, places_, context); });
    if (!staged) return staged;
  }
  auto published =
      advance(AttachStep::published, [&] { return plugin_.publish(record_, places_, context); });
  if (!published) return published;
  // A plain directory would take the task's data to the agent's own disk.
  struct statx info {};
  if (::statx(AT_FDCWD, places_.target.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &info) != 0 ||
      !S_ISDIR(info.stx_mode) || (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) {
    return Error{Errc::failed,
                 "the plug-in has left no mounted directory at " + places_.target +
                     "; it must see this path as the agent does, and share its mounts"};
  }
  if (!record_.needs_node_expansion || record_.access == VolumeAccess::readers) return {};
  if (auto expanded = plugin_.expand_on_node(record_, places_); !expanded) return expanded;
  record_.needs_node_expansion = false;
  return save_(record_);
}

Result<void> VolumeSteps::detach() {
  Result<void> done;
  if (record_.step == AttachStep::published) {
    done = go_back(AttachStep::staged, plugin_.unpublish(record_, places_), places_.target);
  }
  if (done && record_.step == AttachStep::staged) {
    done =
        go_back(AttachStep::attached,
                can_.stages ? plugin_.unstage(record_, places_) : Result<void>(), places_.staging);
  }
  if (done && record_.step == AttachStep::attached) {
    // Without an id of this machine, the call would take the volume from all others.
    const bool is_attached = can_.attaches && !record_.node.empty();
    done = go_back(AttachStep::detached,
                   is_attached ? plugin_.detach(record_, record_.node) : Result<void>(), {});
  }
  return done;
}

// Removing the place also ends the copies of its mount that other tasks' namespaces have.
Result<void> VolumeSteps::go_back(AttachStep step, Result<void> undone, const std::string& place) {
  if (!undone && undone.error().code != Errc::not_found) return undone;
  if (!place.empty() && ::rmdir(place.c_str()) != 0 && errno == EBUSY) {
    return undone ? Error{Errc::failed, "the plug-in has left a mount at " + place} : undone;
  }
  record_.step = step;
  // The record may lag behind on a full disk: the next agent then repeats the call.
  static_cast<void>(save_(record_));
  return {};
}

}  // namespace cluster::agentlib
