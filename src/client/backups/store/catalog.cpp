#include "client/backups/store/catalog.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "client/backups/store/manifest.hpp"

namespace cluster::backups {
namespace {

constexpr std::string_view time_pattern = "00000000T000000Z";

bool is_time(std::string_view text) {
  return std::ranges::equal(text, time_pattern, [](char one, char wanted) {
    return wanted == '0' ? one >= '0' && one <= '9' : one == wanted;
  });
}

}  // namespace

Catalog::Catalog(FileSizes files, std::vector<std::string> parts, std::string extension)
    : files_(std::move(files)), parts_(std::move(parts)), extension_(std::move(extension)) {
  CLUSTER_CHECK(!parts_.empty(), "a backup has a part");
}

std::string Catalog::file_of(const std::string& part, const std::string& time) const {
  return part + "-" + time + "." + extension_;
}

std::set<std::string> Catalog::times(const std::string& suffix) const {
  std::set<std::string> found;
  for (const std::string& part : parts_) {
    const std::string prefix = part + "-";
    for (auto file = files_.lower_bound(prefix);
         file != files_.end() && file->first.starts_with(prefix); ++file) {
      const std::string time = file->first.substr(prefix.size(), time_pattern.size());
      if (is_time(time) && file->first == file_of(part, time) + suffix) found.insert(time);
    }
  }
  return found;
}

std::string Catalog::missing_part(const std::string& time) const {
  for (const std::string& part : parts_) {
    if (!files_.contains(file_of(part, time))) return part;
  }
  return {};
}

Result<Choice> Catalog::choose(const std::string& at, const std::string& now) const {
  const std::set<std::string> all = times();
  Choice choice;
  for (const std::string& time : all) {
    if (!missing_part(time).empty()) continue;
    if (time == at) return Choice{.time = at};
    if (time <= now || choice.time.empty() || choice.time > now) choice.time = time;
  }
  if (choice.time.empty()) {
    return Error{
        Errc::not_found,
        "no complete backup; " +
            (all.empty() ? "its files have names like " + file_of(parts_.front(), "TIME")
                         : "that of " + *all.rbegin() + " lacks " + missing_part(*all.rbegin()))};
  }
  if (!at.empty()) {
    return Error{Errc::not_found, "no complete backup at " + at + "; the latest is " + choice.time};
  }
  for (auto time = all.upper_bound(choice.time); time != all.end(); ++time) {
    const std::string missing = missing_part(*time);
    choice.skipped.push_back(
        "skipping the newer backup of " + *time + ", which " +
        (missing.empty() ? "is dated in the future; --at chooses it" : "lacks " + missing));
  }
  return choice;
}

std::vector<std::string> Catalog::expired(
    const std::string& newest, std::uint32_t keep,
    const std::function<bool(const std::string&)>& is_usable) const {
  CLUSTER_CHECK(keep > 0, "the new backup stays");
  const std::set<std::string> all = times();
  std::vector<std::string> names;
  std::uint32_t complete = 1;
  std::uint32_t usable = 1;
  for (auto time = std::make_reverse_iterator(all.lower_bound(newest)); time != all.rend();
       ++time) {
    const bool is_complete = missing_part(*time).empty();
    if ((is_complete ? usable : complete) < keep) {
      if (is_complete) complete += 1;
      if (is_complete && is_usable(*time)) usable += 1;
      continue;
    }
    CLUSTER_CHECK(*time < newest, "only backups before the new one expire", *time, newest);
    CLUSTER_CHECK(complete >= keep, "enough complete backups stay", complete, keep);
    // A manifest outlives its file, which would otherwise be restored without verification.
    for (const std::string& part : parts_) {
      for (const char* suffix : {"", manifest_suffix}) {
        const std::string name = file_of(part, *time) + suffix;
        if (files_.contains(name)) names.push_back(name);
      }
    }
  }
  return names;
}

std::vector<std::string> Catalog::leftovers(const std::string& newest) const {
  std::vector<std::string> names;
  for (const std::string& time : times(unfinished_suffix)) {
    if (time >= newest) break;
    for (const std::string& part : parts_) {
      const std::string file = file_of(part, time);
      const std::string manifest = file + manifest_suffix;
      for (const std::string& name :
           {manifest + unfinished_suffix, manifest, file + unfinished_suffix}) {
        if (files_.contains(name) && (name != manifest || !files_.contains(file)))
          names.push_back(name);
      }
    }
  }
  return names;
}

}  // namespace cluster::backups
