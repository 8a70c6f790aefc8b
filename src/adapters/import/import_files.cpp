// Finds and reads the files of an import on this machine.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kustomization_files.hpp"
#include "adapters/import/kubernetes/kustomize_program.hpp"
#include "cluster/import.hpp"

namespace cluster {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t imported_file_size_max = 256u << 20;

// Resolves symbolic links, so that an application has one origin.
std::string directory_of_file(const fs::path& file) {
  std::error_code error;
  const fs::path directory = fs::absolute(file, error).parent_path();
  const fs::path resolved = fs::canonical(directory, error);
  return (error ? directory : resolved).string();
}

Result<std::string> read_imported_file(const std::string& path) {
  std::FILE* file = std::fopen(path.c_str(), "rbe");
  int why = file == nullptr ? errno : 0;
  std::string bytes;
  std::array<char, 4096> part{};
  while (file != nullptr && why == 0 && std::feof(file) == 0) {
    std::clearerr(file);
    const std::size_t size = std::fread(part.data(), 1, part.size(), file);
    if (std::ferror(file) != 0 && errno != EINTR) why = errno;
    bytes.append(part.data(), size);
    if (bytes.size() > imported_file_size_max) why = EFBIG;
  }
  if (file != nullptr) static_cast<void>(std::fclose(file));
  if (why == 0) return bytes;
  return Error{why == EACCES ? Errc::permission : Errc::invalid_argument,
               path + ": cannot be read: " + std::generic_category().message(why)};
}

bool may_describe_jobs(const fs::path& file) {
  constexpr std::array endings = {".yaml", ".yml",    ".json",  ".nomad",
                                  ".hcl",  ".sbatch", ".slurm", ".toml"};
  if (std::ranges::count(endings, file.extension().string()) > 0) return true;
  if (importing::kubernetes::has_kustomization_name(file.string())) return true;
  // Cron ignores backups of editors and package managers.
  return file.filename().string().find_first_of(".~") == std::string::npos &&
         directory_of_file(file).ends_with("/cron.d");
}

Result<void> find_imported_files(const fs::path& folder, std::set<std::string>& found) {
  std::error_code ignored;
  for (const std::string_view name : importing::default_compose_names) {
    if (!fs::is_regular_file(folder / name, ignored)) continue;
    found.insert((folder / name).lexically_normal().string());
    return {};
  }
  std::error_code error;
  for (fs::directory_iterator entry(folder, error); !error && entry != fs::directory_iterator();
       entry.increment(error)) {
    const fs::path& path = entry->path();
    if (path.filename().string().starts_with('.')) continue;
    if (entry->is_directory(ignored) && !entry->is_symlink(ignored)) {
      if (auto done = find_imported_files(path, found); !done) return done;
    } else if (entry->is_regular_file(ignored) && may_describe_jobs(path)) {
      found.insert(path.lexically_normal().string());
    }
  }
  if (!error) return {};
  return Error{Errc::invalid_argument, folder.string() + ": cannot be read: " + error.message()};
}

// Returns "localtime" for a zone without a name, which the import then reports.
std::string local_time_zone(const std::map<std::string, std::string>& environment) {
  const auto variable = environment.find("TZ");
  std::string zone = variable == environment.end() ? "/etc/localtime" : variable->second;
  if (zone.starts_with(':')) zone.erase(0, 1);
  if (zone.starts_with('/')) {
    constexpr std::string_view folder = "/zoneinfo/";
    std::error_code error;
    if (!fs::exists(zone, error)) return {};
    // A link within the folder may lead to an older name, so the first one counts.
    for (int links = 0; zone.find(folder) == zone.npos && fs::is_symlink(zone, error) && links < 8;
         ++links)
      zone = (fs::path(zone).parent_path() / fs::read_symlink(zone, error)).string();
    if (const std::size_t at = zone.find(folder); at != zone.npos) {
      zone.erase(0, at + folder.size());
    } else {
      const auto name = read_imported_file("/etc/timezone");
      zone =
          name && variable == environment.end() ? name->substr(0, name->find('\n')) : "localtime";
    }
  }
  if (zone.starts_with("posix/")) zone.erase(0, zone.find('/') + 1);
  return zone == "Etc/UTC" || zone == "UTC" || zone == "UTC0" ? "" : zone;
}

}  // namespace

Result<ImportRequest> read_import_files(const std::vector<std::string>& paths) {
  ImportRequest request;
  for (const std::string& path : paths) {
    std::error_code ignored;
    const bool is_folder = fs::is_directory(path, ignored);
    std::set<std::string> files;
    if (!is_folder) {
      files.insert(path);
    } else if (auto found = find_imported_files(path, files); !found) {
      return std::move(found).error();
    }
    if (files.empty()) {
      return Error{Errc::invalid_argument, path +
                                               " has no file that ends in .yaml, .yml, .json, "
                                               ".nomad, .hcl, .sbatch, .slurm or .toml"};
    }
    for (const std::string& file : files) {
      auto bytes = read_imported_file(file);
      if (!bytes) return Error{Errc::invalid_argument, bytes.error().context};
      request.files.push_back({.name = file,
                               .bytes = *std::move(bytes),
                               .directory = directory_of_file(file),
                               .is_found = is_folder});
    }
    if (request.directory.empty())
      request.directory = directory_of_file(is_folder ? path + "/file" : path);
  }
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::size_t equals = std::min(text.find('='), text.size());
    request.environment.emplace(text.substr(0, equals),
                                text.substr(std::min(equals + 1, text.size())));
  }
  request.time_zone = local_time_zone(request.environment);
  request.read_file = [](const std::string& file, const std::string& path) {
    return read_imported_file((fs::path(file).parent_path() / path).string());
  };
  importing::kubernetes::enable_kustomize(request);
  return request;
}

}  // namespace cluster
