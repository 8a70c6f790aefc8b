// `cluster import`: converts files of other systems to job files.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <set>

#include "cli.hpp"
#include "cluster/import.hpp"
#include "input_file.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ImportOptions {
  std::vector<std::string> files;           // Folders, too; "-": standard input.
  std::vector<std::string> variables;       // NAME=VALUE
  std::vector<std::string> variable_files;  // As Nomad has them.
  std::string format;                       // Empty: the files' contents say it.
  std::string directory;                    // For a file of each job; empty: standard output.
};

namespace fs = std::filesystem;

// The folder of a file, as an absolute path.
std::string folder_of(const std::string& file) {
  std::error_code error;
  const fs::path path = fs::absolute(file == "-" ? "x" : file, error).lexically_normal();
  return path.parent_path().string();
}

// Adds a file, or all files below a folder that may describe jobs.
Result<void> add_input(const std::string& path, ImportRequest& request) {
  std::error_code error;
  if (path == "-" || !fs::is_directory(path, error)) {
    auto bytes = read_bytes(path);
    if (!bytes) return std::move(bytes).error();
    request.files.push_back(
        {.name = file_name_of(path), .bytes = *std::move(bytes), .directory = folder_of(path)});
    return {};
  }
  constexpr std::array endings = {".yaml", ".yml", ".json", ".nomad", ".hcl", ".sbatch", ".slurm"};
  std::set<std::string> found;
  fs::recursive_directory_iterator entries(path, error);
  for (; !error && entries != fs::recursive_directory_iterator(); entries.increment(error)) {
    const fs::path& one = entries->path();
    const bool is_hidden = one.filename().string().starts_with('.');
    if (is_hidden && entries->is_directory()) entries.disable_recursion_pending();
    // Cron ignores backups of editors and package managers.
    const bool is_crontab = folder_of(one.string()).ends_with("/cron.d") &&
                            one.filename().string().find_first_of(".~") == std::string::npos;
    const bool is_wanted =
        is_crontab ||
        (!is_hidden && std::ranges::find(endings, one.extension().string()) != endings.end());
    if (is_wanted && entries->is_regular_file()) found.insert(one.lexically_normal().string());
  }
  if (error) return Error{Errc::invalid_argument, path + ": cannot be read: " + error.message()};
  if (found.empty()) {
    return Error{
        Errc::invalid_argument,
        path + " has no file that ends in .yaml, .yml, .json, .nomad, .hcl, .sbatch or .slurm"};
  }
  for (const std::string& file : found) {
    auto bytes = read_bytes(file);
    if (!bytes) return std::move(bytes).error();
    request.files.push_back(
        {.name = file, .bytes = *std::move(bytes), .directory = folder_of(file), .is_found = true});
  }
  return {};
}

Result<ImportRequest> request_of(const ImportOptions& options) {
  static const std::map<std::string, ImportFormat> formats{
      {"", ImportFormat::unknown},
      {"marathon", ImportFormat::marathon},
      {"nomad", ImportFormat::nomad},
      {"kubernetes", ImportFormat::kubernetes},
      {"compose", ImportFormat::compose},
      {"crontab", ImportFormat::crontab},
      {"slurm", ImportFormat::slurm},
      {"chronos", ImportFormat::chronos},
      {"system-crontab", ImportFormat::system_crontab}};
  ImportRequest request{.format = formats.at(options.format)};
  for (const std::string& path : options.files) {
    if (auto added = add_input(path, request); !added) return std::move(added).error();
  }
  for (const std::string& variable : options.variables) {
    const std::size_t equals = variable.find('=');
    if (equals == 0 || equals == variable.npos) {
      return Error{Errc::invalid_argument, "--var takes NAME=VALUE, not '" + variable + "'"};
    }
    request.variables[variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  for (const std::string& path : options.variable_files) {
    auto bytes = read_bytes(path);
    if (!bytes) return std::move(bytes).error();
    request.variable_files.push_back({.name = file_name_of(path), .bytes = *std::move(bytes)});
  }
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::size_t equals = std::min(text.find('='), text.size());
    request.environment.emplace(text.substr(0, equals),
                                text.substr(std::min(equals + 1, text.size())));
  }
  request.read_file = [](const std::string& file, const std::string& path) {
    const fs::path folder = folder_of(file == "standard input" ? "-" : file);
    return read_text((folder / path).string());
  };
  return request;
}

// "spec.containers[0].image" -> "spec.containers[].image"
std::string without_numbers(std::string place) {
  bool is_index = false;
  std::erase_if(place, [&](char c) {
    if (c == '[' || c == ']') is_index = c == '[';
    return is_index && c != '[';
  });
  return place;
}

// Every loss has a line of its own. What has no effect is told once, with all places.
void print_remarks(const std::vector<ImportRemark>& remarks) {
  constexpr std::size_t shown_max = 20;
  std::map<std::string, std::vector<int>> repeated;
  const auto key_of = [](const ImportRemark& remark) {
    return remark.file + '\n' + without_numbers(remark.place) + '\n' + remark.what;
  };
  for (const ImportRemark& remark : remarks) {
    if (!remark.is_loss) repeated[key_of(remark)].push_back(remark.line);
  }
  for (const ImportRemark& remark : remarks) {
    std::string more;
    if (!remark.is_loss) {
      std::vector<int>& lines = repeated[key_of(remark)];
      if (lines.empty()) continue;
      for (std::size_t i = 1; i < std::min(lines.size(), shown_max); ++i) {
        more += (i == 1 ? " (also in lines " : ", ") + std::to_string(lines[i]);
      }
      if (lines.size() > shown_max) more += fmt::format(" and {} more", lines.size() - shown_max);
      if (!more.empty()) more += ")";
      lines.clear();
    }
    const std::string place = remark.place.empty() ? "" : for_terminal(remark.place) + " ";
    std::fprintf(stderr, "%s:%d: %s%s%s\n", remark.file.c_str(), remark.line, place.c_str(),
                 for_terminal(remark.what).c_str(), more.c_str());
  }
}

Result<void> write_new_file(const std::string& path, const std::string& text) {
  if (fs::exists(path)) {
    return Error{Errc::already_exists, path + " exists; remove it or choose another directory"};
  }
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (file) return {};
  return Error{Errc::failed, path + ": cannot be written: " + std::strerror(errno)};
}

// Writes the values of secrets that the imported files contain, and says how to store them.
Result<void> write_values(const std::vector<ConvertedJob>& jobs, const std::string& directory) {
  std::map<std::string, std::string> values;
  for (const ConvertedJob& job : jobs) {
    for (const StageSpec& stage : job.spec.stages) {
      for (const SecretUse& use : stage.settings.secrets) {
        const auto value = job.values.find(use.name);
        if (value != job.values.end()) values.insert(*value);
      }
    }
  }
  if (values.empty()) return {};
  const std::string folder = directory + "/values";
  std::error_code error;
  fs::create_directories(folder, error);
  std::string commands;
  for (const auto& [name, value] : values) {
    std::string path = folder + "/" + name;
    std::replace(path.begin() + static_cast<std::ptrdiff_t>(folder.size()) + 1, path.end(), '/',
                 '_');
    if (auto written = write_new_file(path, value); !written) return written;
    commands += "  cluster secrets set " + name + " --file " + path + "\n";
  }
  std::fprintf(stderr, "Store these files before you submit the jobs:\n%s", commands.c_str());
  return {};
}

// Returns the commands that start the jobs, each after those that it needs.
std::string start_commands(const std::vector<ConvertedJob>& jobs, const std::string& directory) {
  std::vector<const ConvertedJob*> rest;
  std::set<std::string> open;  // The names of these.
  std::set<std::string> awaited;
  for (const ConvertedJob& job : jobs) {
    rest.push_back(&job);
    open.insert(job.spec.name);
    awaited.insert(job.starts_after.begin(), job.starts_after.end());
  }
  std::string commands;
  while (!rest.empty()) {
    auto next = std::ranges::find_if(rest, [&](const ConvertedJob* one) {
      return std::ranges::none_of(one->starts_after,
                                  [&](const std::string& name) { return open.contains(name); });
    });
    if (next == rest.end()) next = rest.begin();  // They need each other.
    const JobSpec& job = (*next)->spec;
    commands += job.kind == JobKind::service ? "  cluster deploy " : "  cluster submit ";
    if (awaited.contains(job.name)) commands += "--wait ";
    commands += shell_word(directory + "/" + job.name + ".toml");
    for (const auto& [name, value] : (*next)->parameters) {
      if (!value) commands += " -p " + name + "=...";
    }
    commands += "\n";
    open.erase(job.name);
    rest.erase(next);
  }
  return commands;
}

int cmd_import(const ImportOptions& options) {
  const auto request = request_of(options);
  if (!request) return fail(request.error());
  const ImportResult imported = import_jobs(*request);
  print_remarks(imported.remarks);
  int code = 0;
  for (const ImportError& error : imported.errors) {
    code = fail(Error{Errc::invalid_argument, error.file + ":" + error.what});
  }
  if (imported.jobs.empty() && code != 0) return code;
  if (imported.jobs.empty()) {
    return fail(Error{Errc::invalid_argument,
                      request->files.front().name + " has no job that can be converted"});
  }
  if (!options.directory.empty()) {
    std::error_code error;
    fs::create_directories(options.directory, error);
    if (error) {
      return fail(Error{Errc::failed, options.directory + " cannot be made: " + error.message()});
    }
  }
  const bool has_several = imported.jobs.size() > 1;
  for (const ConvertedJob& job : imported.jobs) {
    const std::string& toml = job.job_file;
    const std::string file = job.spec.name + ".toml";
    if (options.directory.empty()) {
      if (has_several) std::printf("# ---- %s\n", file.c_str());
      std::printf("%s%s", toml.c_str(), has_several ? "\n" : "");
      continue;
    }
    const std::string path = options.directory + "/" + file;
    if (auto written = write_new_file(path, toml); !written) return fail(written.error());
    std::printf("%s\n", path.c_str());
  }
  if (!options.directory.empty()) {
    auto written = write_values(imported.jobs, options.directory);
    if (!written) return fail(written.error());
    std::fprintf(stderr, "Start the jobs with these commands:\n%s",
                 start_commands(imported.jobs, options.directory).c_str());
  }
  if (options.directory.empty() && has_several) {
    complain(fmt::format("these are {} job files; --dir writes each into a file of its own",
                         imported.jobs.size()));
  }
  return code;
}

}  // namespace

void add_import(CliCommand program) {
  const auto options = std::make_shared<ImportOptions>();
  const CliCommand command =
      program.add("import",
                  "Convert files of Kubernetes, Docker Compose, Nomad, Marathon, Chronos or Slurm, "
                  "and crontabs, to job files",
                  [options] { return cmd_import(*options); });
  command
      .option("files", options->files,
              "Files or folders of JSON, YAML, HCL or scripts; -: standard input")
      .required();
  command.option("--format", options->format, "Only needed if the files do not show it")
      .one_of({"marathon", "nomad", "kubernetes", "compose", "crontab", "system-crontab", "slurm",
               "chronos"});
  command
      .option("--var", options->variables,
              "Value of a variable in files of Nomad or Docker Compose: NAME=VALUE")
      .one_at_a_time();
  command.option("--var-file", options->variable_files, "File with values of Nomad's variables")
      .one_at_a_time();
  command.option("--dir", options->directory, "Write a file for each job into this directory");
  command.footer(
      "Examples:\n"
      "  cluster import app.json > web.toml\n"
      "  cluster import --dir jobs deployment.yaml config.yaml\n"
      "  cluster import --var tag=1.25 web.nomad\n"
      "  cluster import simulation.sh > simulation.toml\n\n"
      "What could not be converted appears on standard error, with its line. docs/marathon.md "
      "says\n"
      "what is converted.");
}

}  // namespace cluster::app
