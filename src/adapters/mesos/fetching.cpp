#include "adapters/mesos/fetching.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace cluster::mesos {
namespace {

// The fetcher unpacks files with these endings, and ".gz", which is a single file unless it is one
// of these.
constexpr std::array<std::string_view, 8> archive_endings = {".tar",     ".tgz", ".tar.gz", ".tbz2",
                                                             ".tar.bz2", ".txz", ".tar.xz", ".zip"};

bool is_archive(std::string_view name) {
  return std::ranges::any_of(archive_endings, [&](auto ending) { return name.ends_with(ending); });
}

std::string_view last_part(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

void append_downloads(const FetchedFile& file, std::vector<Download>& to) {
  Download plain{.url = file.url,
                 .path = file.output_file,
                 .executable = file.executable,
                 .cache = file.cache};
  // The fetcher takes a query for a part of the name.
  if (plain.path.empty() && file.url.find('?') != std::string::npos) {
    plain.path = last_part(file.url);
  }
  // The cache keeps a file under its name in the URL, and that name decides what it is.
  const bool has_own_name = !file.output_file.empty() && !file.cache;
  const std::string_view name = last_part(has_own_name ? file.output_file : file.url);
  const bool is_renamed = has_own_name && file.output_file != last_part(file.url);
  // An agent names a decompressed file after its URL.
  const bool is_unpacked = is_archive(name) || (name.ends_with(".gz") && !is_renamed);
  if (file.executable || !file.extract || !is_unpacked) return to.push_back(std::move(plain));
  // Mesos keeps the archive beside its contents, unless it is cached.
  if (!file.cache) to.push_back(std::move(plain));
  to.push_back({.url = file.url, .extract = true, .cache = file.cache});
}

}  // namespace cluster::mesos
