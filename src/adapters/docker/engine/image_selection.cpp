#include "adapters/docker/engine/image_selection.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <iterator>

namespace cluster::docker {
namespace {

bool matches_reference(const std::string& pattern, const Json& image) {
  const std::string name = text_in(image, "name");
  return name != untagged_name(image) &&
         (::fnmatch(pattern.c_str(), name.c_str(), FNM_PATHNAME) == 0 ||
          ::fnmatch(pattern.c_str(), repository_of(name).c_str(), FNM_PATHNAME) == 0);
}

// Both limits are excluded.
struct CreationPeriod {
  WallTime after = WallTime::min();
  WallTime before{};
};

Result<CreationPeriod> creation_period_of(const ImagesByDigest& images, const Filters& filters,
                                          WallTime now) {
  const auto until = filters.until(now);
  if (!until) return until.error();
  CreationPeriod period{.before = *until};
  for (const std::string& name : filters.values("before")) {
    const auto image = select_image(images, name);
    if (!image) return image.error();
    period.before = std::min(period.before, creation_of(*image));
  }
  for (const std::string& name : filters.values("since")) {
    const auto image = select_image(images, name);
    if (!image) return image.error();
    period.after = std::max(period.after, creation_of(*image));
  }
  return period;
}

}  // namespace

Result<Json> select_image(const ImagesByDigest& images, const std::string& name) {
  const std::string familiar = familiar_image_name(name);
  for (const auto& [digest, names] : images) {
    for (const Json& one : names) {
      if (text_in(one, "name") == familiar) return one;
    }
  }
  std::string id = name.substr(name.find('@') + 1);
  if (!id.starts_with("sha256:")) id.insert(0, "sha256:");
  const auto found = images.lower_bound(id);
  constexpr std::size_t id_size_min = 13;  // Shorter ones, such as "db", are more likely names.
  const auto fits = [&](auto at) { return at != images.end() && at->first.starts_with(id); };
  if (id.size() < id_size_min || !fits(found))
    return Error{Errc::not_found, "No such image: " + familiar};
  if (fits(std::next(found)))
    return Error{Errc::invalid_argument,
                 "several images have the prefix " + name + "; use more of the id"};
  return found->second.front();
}

Result<Json> select_images(const ImagesByDigest& images, const Query& query, WallTime now) {
  const auto filters =
      Filters::parse(query, {"before", "dangling", "label", "reference", "since", "until"});
  if (!filters) return filters.error();
  const auto period = creation_period_of(images, *filters, now);
  if (!period) return period.error();
  std::vector<std::string> patterns = filters->values("reference");
  // Clients of the API 1.40 and earlier may send this parameter.
  if (const std::string pattern = query_text(query, "filter"); !pattern.empty())
    patterns.push_back(pattern);
  Json rows = Json::array();
  for (std::vector<Json>& names : newest_images_first(images)) {
    const WallTime created = creation_of(names.back());
    std::erase_if(names, [&](const Json& one) {
      const auto fits = [&](const std::string& pattern) { return matches_reference(pattern, one); };
      return !patterns.empty() && std::ranges::none_of(patterns, fits);
    });
    if (names.empty() || created <= period->after || created >= period->before) continue;
    const Json row = image_summary(names);
    if (filters->equals("dangling", row["RepoTags"].empty() ? "true" : "false") &&
        filters->match_labels(map_in(row, "Labels")))
      rows.push_back(row);
  }
  return rows;
}

std::set<std::string> with_descendants(const ImagesByDigest& images,
                                       const std::vector<std::string>& names) {
  std::set<std::string> ids;
  for (const std::string& name : names) {
    if (const auto image = select_image(images, name)) ids.insert(text_in(*image, "digest"));
  }
  for (std::size_t known = 0; known < ids.size();) {
    known = ids.size();
    for (const auto& [digest, records] : images) {
      if (ids.contains(text_in(field_in(records.back(), "origin"), "Parent"))) ids.insert(digest);
    }
  }
  return ids;
}

}  // namespace cluster::docker
