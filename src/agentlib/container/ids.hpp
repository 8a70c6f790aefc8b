// The user ids of tasks that run in an image.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "agentlib/container/plan.hpp"

namespace cluster::agentlib {

// systemd reserves this range for containers, so no account has these ids.
inline constexpr IdRange root_image_ids{.inside = 0, .outside = 0x3b9a0000, .count = 131072};

// The user of a rootless agent stands for the task's user if it owns the volume, and else for the
// image's root. Copies that leave the machine say so: see `portable_own_id`. A root agent gives the
// files with this id to the next task, and a rootless one takes both ids as its own.
inline constexpr std::uint32_t id_of_next_user = root_image_ids.outside + root_image_ids.count;
inline std::uint32_t portable_own_id(std::uint32_t owner_of_volume) {
  return owner_of_volume == ::geteuid() ? id_of_next_user : root_image_ids.outside;
}

// Returns which ids of this machine the ids in an image stand for: an image's root is no root
// outside. Files of image layers must belong to these ids: see `outside_id`.
//
// For an ordinary user this is only the own id; rootless_ids.hpp adds the subordinate ones.
inline IdRange image_ids() {
  if (::geteuid() != 0) return {.inside = 0, .outside = ::geteuid(), .count = 1};
  return root_image_ids;
}

// Returns the id of this machine that the files of an image's user have. Ids above the range of
// images, which some build machines leave in them, share the upper half of the range.
inline std::uint32_t outside_id(const IdRange& image, std::uint64_t id) {
  if (id < image.count || image.count == 1) {
    return image.outside + (image.count == 1 ? 0 : static_cast<std::uint32_t>(id));
  }
  const std::uint32_t half = image.count / 2;
  return image.outside + half + static_cast<std::uint32_t>(id % half);
}

// Returns the ids of a container's user namespace, within the range `image`. All files of an
// image have an owner there, and `users` have their own numbers, however high.
inline std::vector<IdRange> map_image_ids(const std::vector<std::uint32_t>& users,
                                          const IdRange& image = image_ids()) {
  std::map<std::uint32_t, std::uint32_t> high;  // From the distance in the range to the user.
  for (const std::uint32_t user : users) {
    if (user >= image.count) high.emplace(outside_id(image, user) - image.outside, user);
  }
  std::vector<IdRange> ranges;
  std::uint32_t next = 0;
  const auto add_until = [&](std::uint32_t end) {
    if (end > next) {
      ranges.push_back({.inside = next, .outside = image.outside + next, .count = end - next});
    }
    next = end + 1;
  };
  for (const auto& [distance, user] : high) {
    add_until(distance);
    ranges.push_back({.inside = user, .outside = image.outside + distance});
  }
  add_until(image.count);
  return ranges;
}

// Returns what `id` in a user namespace with these ranges is outside. Without ranges: the same.
inline std::uint32_t outside_id(const std::vector<IdRange>& ranges, std::uint32_t id) {
  for (const IdRange& range : ranges) {
    if (id >= range.inside && id - range.inside < range.count) {
      return id - range.inside + range.outside;
    }
  }
  return id;
}

inline bool has_id(const std::vector<IdRange>& ranges, std::uint32_t id) {
  return ranges.empty() || std::any_of(ranges.begin(), ranges.end(), [&](const IdRange& range) {
           return id >= range.inside && id - range.inside < range.count;
         });
}

inline std::uint32_t count_ids(const std::vector<IdRange>& ranges) {
  std::uint32_t count = 0;
  for (const IdRange& range : ranges) count += range.count;
  return count;
}

inline std::vector<IdRange> reverse_ids(std::vector<IdRange> ranges) {
  for (IdRange& range : ranges) std::swap(range.inside, range.outside);
  return ranges;
}

// Returns the map that applies `inner` and then `outer`. No range of it spans two of `outer`.
inline std::vector<IdRange> compose_ids(const std::vector<IdRange>& inner,
                                        const std::vector<IdRange>& outer) {
  std::vector<IdRange> ranges;
  for (const IdRange& from : inner) {
    for (const IdRange& to : outer) {
      const std::uint32_t first = std::max(from.outside, to.inside);
      const std::uint32_t end = std::min(from.outside + from.count, to.inside + to.count);
      if (first >= end) continue;
      ranges.push_back({.inside = from.inside + (first - from.outside),
                        .outside = to.outside + (first - to.inside),
                        .count = end - first});
    }
  }
  return ranges;
}

}  // namespace cluster::agentlib
