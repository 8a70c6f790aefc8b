// `cluster import`: converts files of other systems to job files.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <map>
#include <memory>
#include <set>

#include "cli.hpp"
#include "cluster/import.hpp"
#include "import/import_input.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ImportOptions {
  ImportInput input;
  std::string project;
  std::string format;     // Empty: the files' contents say it.
  std::string directory;  // For a file of each job; empty: standard output.
  bool runs_aurora = false;
};

namespace fs = std::filesystem;

Result<ImportRequest> request_of(const ImportOptions& options) {
  static const std::map<std::string, ImportFormat> formats{
      {"", ImportFormat::unknown},
      {"marathon", ImportFormat::marathon},
      {"nomad", ImportFormat::nomad},
      {"kubernetes", ImportFormat::kubernetes},
      {"compose", ImportFormat::compose},
      {"crontab", ImportFormat::crontab},
      {"ecs", ImportFormat::ecs},
      {"aurora", ImportFormat::aurora},
      {"slurm", ImportFormat::slurm},
      {"chronos", ImportFormat::chronos},
      {"system-crontab", ImportFormat::system_crontab}};
  auto request = import_request_of(options.input);
  if (!request) return request;
  if (options.runs_aurora) {
    if (auto evaluated = evaluate_aurora_files(*request); !evaluated) return evaluated.error();
  }
  request->format = formats.at(options.format);
  request->project = options.project;
  if (request->project.empty() || is_project_name(request->project)) return request;
  return Error{Errc::invalid_argument,
               "--project takes 1 to 63 of a-z, 0-9 and '-', not '" + options.project + "'"};
}

Result<void> write_new_file(const std::string& path, const std::string& text) {
  // Job files have the values of variables, which may come from private files.
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0 && errno == EEXIST) {
    return Error{Errc::already_exists, path + " exists; remove it or choose another directory"};
  }
  if (std::FILE* const stream = file < 0 ? nullptr : ::fdopen(file, "w")) {
    const bool is_written = std::fwrite(text.data(), 1, text.size(), stream) == text.size();
    if (std::fclose(stream) == 0 && is_written) return {};
  }
  return Error{Errc::failed, path + ": cannot be written: " + std::strerror(errno)};
}

// Writes the values of secrets that the imported files contain, and says how to create the projects
// and to store all secrets.
Result<void> write_values(const std::vector<ConvertedJob>& jobs, const std::string& directory) {
  std::set<std::string> lines;
  for (const ConvertedJob& job : jobs) {
    const std::string project = job.spec.project == default_project ? "" : job.spec.project;
    if (!project.empty()) {
      lines.insert("  cluster projects create " + project);
      lines.insert(
          "A new project has empty volumes; --project default uses those outside of projects.");
    }
    for (const StageSpec& stage : job.spec.stages) {
      for (const SecretUse& use : stage.settings.secrets) {
        std::string name = qualified_name(project, use.name);
        const std::string command = "cluster secrets set " + name;
        if (job.secret_files.contains(use.name)) {
          lines.insert("  " + command + " --file " + shell_word(job.secret_files.at(use.name)));
        } else if (!job.values.contains(use.name)) {
          lines.insert("Enter this value yourself: " + command);
        } else {
          std::ranges::replace(name, '/', '_');
          const std::string path = directory + "/values/" + name;
          if (!lines.insert("  " + command + " --file " + shell_word(path)).second) continue;
          std::error_code ignored;
          fs::create_directories(directory + "/values", ignored);
          if (auto written = write_new_file(path, job.values.at(use.name)); !written)
            return written;
        }
      }
    }
  }
  if (!lines.empty()) std::fprintf(stderr, "Prepare the cluster with these commands:\n");
  for (const std::string& line : lines) std::fprintf(stderr, "%s\n", line.c_str());
  return {};
}

// Returns the commands that start the jobs, each after those that it needs.
std::string start_commands(const std::vector<ConvertedJob>& jobs, const std::string& directory) {
  std::vector<const ConvertedJob*> rest;
  std::set<std::string> open;  // The names of these.
  std::set<std::string> awaited;
  for (const ConvertedJob& job : jobs) {
    if (!job.is_active) continue;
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
  int code = print_import_errors(imported.errors);
  if (!print_remarks(imported.remarks) && code == 0) code = 2;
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
  const CliCommand command = program.add("import",
                                         "Convert files of Kubernetes, Docker Compose, Nomad, "
                                         "Marathon, Chronos, Aurora, ECS or Slurm, "
                                         "and crontabs, to job files",
                                         [options] { return cmd_import(*options); });
  command
      .option("files", options->input.files,
              "Files or folders of JSON, YAML, HCL or scripts; -: standard input")
      .required();
  command.option("--format", options->format, "Only needed if the files do not show it")
      .one_of({"marathon", "nomad", "kubernetes", "compose", "crontab", "system-crontab", "slurm",
               "chronos", "ecs", "aurora"});
  command.flag("--run-aurora", options->runs_aurora,
               "Run .aurora files, which are Python programs; needs pystachio");
  add_import_input(command, options->input);
  command
      .option("--project", options->project,
              "The project of the jobs; default: that of Docker Compose, or none")
      .not_empty();
  command.option("--dir", options->directory, "Write a file for each job into this directory");
  command.footer(
      "Examples:\n"
      "  cluster import app.json > web.toml\n"
      "  cluster import --dir jobs deployment.yaml config.yaml\n"
      "  cluster import --var tag=1.25 web.nomad\n"
      "  cluster import simulation.sh > simulation.toml\n\n"
      "What could not be converted appears on standard error, with its line. "
      "docs/applications/import.md "
      "says\n"
      "what is converted.");
}

}  // namespace cluster::app
