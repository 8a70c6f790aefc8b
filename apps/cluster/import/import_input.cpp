#include "import/import_input.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <set>
#include <utility>

#include "input_file.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

Result<void> add_import_files(const std::vector<std::string>& paths,
                              std::vector<ImportFile>& files) {
  for (const std::string& path : paths) {
    auto bytes = read_bytes(path);
    if (!bytes) return std::move(bytes).error();
    files.push_back({.name = file_name_of(path), .bytes = *std::move(bytes)});
  }
  return {};
}

void print_remark(const ImportRemark& remark) {
  const std::string line =
      fmt::format("{}: {}:{}: {}{}{}", remark.is_fatal ? "error" : "warning", remark.file,
                  remark.line, remark.place, remark.place.empty() ? "" : " ", remark.what);
  std::fprintf(stderr, "%s\n", for_terminal(line).c_str());
}

}  // namespace

Result<ImportRequest> import_request_of(const ImportInput& input) {
  std::vector<std::string> paths = input.files;
  const bool has_standard_input = std::erase(paths, "-") > 0;
  auto request = read_import_files(paths);
  if (!request) return request;
  if (has_standard_input) {
    auto bytes = input.piped ? Result<std::string>(*input.piped) : read_bytes("-");
    if (!bytes) return std::move(bytes).error();
    std::error_code ignored;
    request->files.insert(
        input.files.front() == "-" ? request->files.begin() : request->files.end(),
        {.name = file_name_of("-"),
         .bytes = *std::move(bytes),
         .directory = std::filesystem::current_path(ignored).string()});
  }
  for (const std::string& variable : input.variables) {
    const std::size_t equals = variable.find('=');
    if (equals == 0 || equals == variable.npos) {
      return Error{Errc::invalid_argument, "--var takes NAME=VALUE, not '" + variable + "'"};
    }
    request->variables[variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  if (auto added = add_import_files(input.variable_files, request->variable_files); !added)
    return added.error();
  if (auto added = add_import_files(input.env_files, request->env_files); !added)
    return added.error();
  request->profiles = input.profiles;
  request->finds_override = !input.no_override;
  return request;
}

bool print_remarks(const std::vector<ImportRemark>& remarks) {
  for (const ImportRemark& remark : remarks) {
    if (remark.is_fatal) print_remark(remark);
  }
  std::set<std::string> harmless;
  for (const ImportRemark& remark : remarks) {
    if (remark.is_fatal) continue;
    if (remark.is_loss) {
      print_remark(remark);
    } else {
      const std::string field = remark.place.substr(remark.place.rfind('.') + 1);
      const bool has_no_effect = remark.what.starts_with("has no effect");
      harmless.insert(has_no_effect
                          ? field + " has no effect"
                          : field + ": " + remark.what.substr(0, remark.what.find_first_of(":;")));
    }
  }
  if (!harmless.empty())
    std::fprintf(stderr, "note: %s\n",
                 for_terminal(fmt::format("{}", fmt::join(harmless, "; "))).c_str());
  return std::ranges::none_of(remarks, &ImportRemark::is_fatal);
}

int print_import_errors(const std::vector<ImportError>& errors) {
  int code = 0;
  for (const ImportError& error : errors)
    code = fail(Error{Errc::invalid_argument, error.file + ":" + error.what});
  return code;
}

}  // namespace cluster::app
