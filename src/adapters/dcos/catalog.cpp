#include "adapters/dcos/catalog.hpp"

#include <algorithm>
#include <filesystem>
#include <tuple>
#include <utility>

#include "adapters/dcos/built_in.hpp"
#include "base/text/parse.hpp"
#include "runtime/net/text_file.hpp"

namespace cluster::dcos {
namespace {

namespace fs = std::filesystem;

constexpr int catalog_depth_max = 5;  // Universe has repo/packages/K/kafka/3/package.json.
constexpr std::size_t catalog_entries_max = 100'000;

// Returns "" for a file that does not exist.
Result<std::string> read_package_file(const std::string& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored) ? net::read_file(path) : std::string();
}

Result<Json> read_package_json(const std::string& path) {
  const auto text = read_package_file(path);
  if (!text) return text.error();
  auto json = parse_json(text->empty() ? "{}" : *text);
  if (json && json->is_object()) return json;
  return Error{Errc::invalid_argument,
               path + ": " + (json ? "it must be a JSON object" : json.error().context)};
}

Result<Package> read_definition(const fs::path& file) {
  const auto fields = read_package_json(file);
  if (!fields) return fields.error();
  Package package{.definition = {{"description", ""},
                                 {"framework", false},
                                 {"selected", false},
                                 {"tags", Json::array()}},
                  .directory = file.parent_path()};
  package.definition.update(*fields);
  if (package.name().empty() || package.version().empty())
    return Error{Errc::invalid_argument, file.string() + " needs the strings name and version"};
  const std::string folder = file.parent_path().filename();
  std::string_view digits = folder;
  package.definition["releaseVersion"] = take_number<std::uint32_t>(digits).value_or(0);
  return package;
}

}  // namespace

Result<std::vector<Package>> read_catalog(const std::string& directory) {
  std::vector<Package> all = built_in_packages();
  if (directory.empty()) return all;
  std::error_code error;
  std::size_t entries = 0;
  for (fs::recursive_directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    if (++entries > catalog_entries_max)
      return Error{Errc::too_large, directory + " has too many files for a directory of packages"};
    const std::string name = at->path().filename();
    if (at.depth() >= catalog_depth_max || name.starts_with('.')) at.disable_recursion_pending();
    if (name != "package.json") continue;
    auto package = read_definition(at->path());
    if (!package) return package.error();
    all.push_back(*std::move(package));
  }
  if (error)
    return Error{Errc::failed, "cannot read the packages in " + directory + ": " + error.message()};
  std::ranges::sort(all, {}, [](const Package& one) {
    return std::tuple(one.name(), !one.directory.empty(),
                      -one.definition.at("releaseVersion").get<std::int64_t>(), one.directory);
  });
  return all;
}

Result<Package> load_package(Package package) {
  if (package.directory.empty()) return package;
  for (const std::string part : {"config", "resource", "command"}) {
    auto json = read_package_json(package.directory + '/' + part + ".json");
    if (!json) return json.error();
    if (!json->empty()) package.definition[part] = *std::move(json);
  }
  auto text = read_package_file(package.directory + "/marathon.json.mustache");
  if (!text) return text.error();
  package.app_template = *std::move(text);
  return package;
}

}  // namespace cluster::dcos
