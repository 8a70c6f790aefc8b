// Converts files of other systems to jobs: apps, pods and groups of Marathon, jobs of Nomad,
// manifests of Kubernetes, services of Docker Compose, crontabs, scripts of Slurm, jobs of
// Chronos and Aurora, and task definitions of Amazon ECS. docs/applications/import.md describes
// them.
//
// A field of such a file is converted, or a remark names it with its line. Every job that is
// returned can be submitted.
//
// Link `cluster::import`, which needs libyaml, and is missing in builds without adapters.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/applications.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster {

enum class ImportFormat {
  unknown,
  marathon,
  nomad,
  kubernetes,
  compose,
  crontab,
  slurm,
  chronos,
  system_crontab,  // It has a column of users, as in /etc/cron.d.
  ecs,
  aurora,
};

struct ImportFile {
  std::string name;
  std::string bytes;
  std::string directory{};  // Its absolute path, to which the file's own paths are relative.
  bool is_found = false;    // It was found in a folder, where other files may be as well.
};

struct ImportRequest {
  std::vector<ImportFile> files{};
  ImportFormat format = ImportFormat::unknown;  // Usually the files' contents say it.
  // Values for the variables that Nomad's and Compose's files use, by name.
  std::map<std::string, std::string> variables{};
  std::map<std::string, std::string> environment{};  // This program's; it has the same purpose.
  std::vector<ImportFile> variable_files{};          // As `nomad job run -var-file` reads them.
  // Reads what a file refers to, relative to that file. Missing: nothing can be read.
  std::function<Result<std::string>(const std::string& file, const std::string& path)> read_file{};
  // Default: the name in the files, or that of their directory. `import_jobs` has this default only
  // for Docker Compose.
  std::string project{};
  std::vector<std::string> profiles{};  // Active profiles of Docker Compose; "*" means all.
  std::vector<ImportFile> env_files{};  // They replace Docker Compose's `.env`.
  // Adds compose.override.yaml if the only file of Docker Compose has a default name.
  bool finds_override = true;
  std::string
      directory{};  // The absolute path of the application. Default: that of the first file.
  // Returns the manifests for the kustomization among `files` that has this name. If it is missing
  // or fails with `unsupported`, only lists of local files and literal values are accepted.
  std::function<Result<std::string>(const std::string& file)> kustomize{};
  std::string time_zone{};  // For crontabs without CRON_TZ: "Europe/Berlin". Default: UTC.
};

// Something that was not converted, or only in part.
struct ImportRemark {
  std::string file{};
  int line = 1;
  std::string place{};  // "spec.template.spec.containers[0].lifecycle"
  std::string what{};
  bool is_loss = true;    // False: the field has no effect here.
  bool is_fatal = false;  // The loss would break or expose the application.
};

struct ImportError {
  std::string file{};
  std::string what{};  // Begins with "LINE:COLUMN: ".
};

struct ConvertedJob {
  JobSpec spec{};          // If it has parameters, parse `job_file` with their values instead.
  std::string job_file{};  // The same in TOML, with the declarations of its parameters.
  // Values of its secrets that the files contain, because the other system does not keep them
  // secret: files of ConfigMaps, configs and templates.
  std::map<std::string, std::string> values{};
  std::vector<std::string> starts_after{};  // Jobs of the same file; a batch must have ended.
  // Values that are given when it is submitted, with their defaults. None: it must be given. Texts
  // of the job name them as {{NAME}}.
  std::map<std::string, std::optional<std::string>> parameters{};
  std::map<std::string, std::string> secret_files{};  // The paths of the values of other secrets.
  bool is_active = true;  // False: it belongs to a profile that is not active.
};

struct ImportResult {
  std::vector<ConvertedJob> jobs{};     // Their names differ.
  std::vector<ImportRemark> remarks{};  // In the order of the files and lines.
  std::vector<ImportError> errors{};  // Files, or parts of them, from which nothing was converted.
};

// Reads files in any common encoding, whose objects may refer to each other.
ImportResult import_jobs(const ImportRequest&);

struct ImportedApplication {
  ApplicationSpec spec{};  // Deploy it only if there is no error and no fatal remark.
  std::vector<ImportRemark> remarks{};
  std::vector<ImportError> errors{};
};

// Converts the files for `ApplicationApi::deploy`. It also takes job files that end in ".toml".
ImportedApplication import_application(const ImportRequest&);

// Makes a request with these files and folders of this machine, and with this program's
// environment and time zone. A folder that has a compose.yaml stands for that file alone.
// Importing the request runs `kustomize` or `kubectl` for the kustomizations among these files,
// which may download what they list. Clear its member `kustomize` to prevent that.
Result<ImportRequest> read_import_files(const std::vector<std::string>& paths);

// Replaces the contents of the request's ".aurora" files by the JSON of their jobs. These files are
// Python programs, which this call runs, so use it only for trusted ones. It needs `python3` with
// pystachio in PATH. `variables` are bound as by Aurora's `--bind`.
Result<void> evaluate_aurora_files(ImportRequest&);

}  // namespace cluster
