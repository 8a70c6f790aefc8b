// Converts files of other systems to jobs: apps, pods and groups of Marathon, jobs of Nomad,
// manifests of Kubernetes, services of Docker Compose, crontabs, scripts of Slurm, and jobs of
// Chronos. docs/marathon.md describes them.
//
// A field of such a file is converted, or a remark names it with its line. Every job that is
// returned can be submitted.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"
#include "model/job.hpp"
#include "model/schedule.hpp"
#include "model/service.hpp"

namespace cluster::importing {

enum class Format {
  unknown,
  marathon,
  nomad,
  kubernetes,
  compose,
  crontab,
  slurm,
  chronos,
  system_crontab,  // It has a column of users, as in /etc/cron.d.
};

struct InputFile {
  std::string name;
  std::string bytes;
  std::string directory{};  // Its absolute path, to which the file's own paths are relative.
  bool is_found = false;    // It was found in a folder, where other files may be as well.
};

struct ImportRequest {
  std::vector<InputFile> files{};
  Format format = Format::unknown;  // Usually the files' contents say it.
  // Values for the variables that Nomad's and Compose's files use, by name.
  std::map<std::string, std::string> variables{};
  std::map<std::string, std::string> environment{};  // This program's; it has the same purpose.
  std::vector<InputFile> variable_files{};           // As `nomad job run -var-file` reads them.
  // Reads what a file refers to, relative to that file. Missing: nothing can be read.
  std::function<Result<std::string>(const std::string& file, const std::string& path)> read_file{};
};

struct ImportedJob {
  JobSpec job{};  // Without an id.
  ServiceSettings settings{};
  ScheduleSettings schedule{};  // Without `times`, there is none.
  // Values of its secrets that the files contain, because the other system does not keep them
  // secret: files of ConfigMaps, configs and templates.
  std::map<std::string, std::string> values{};
  std::vector<std::string> starts_after{};  // Jobs of the same file; a batch must have ended.
  // Values that are given when it is submitted, with their defaults. None: it must be given. Texts
  // of the job name them as {{NAME}}.
  std::map<std::string, std::optional<std::string>> parameters{};
  // Where it was described.
  std::string file{};
  int line = 1;
};

// Something that was not converted, or only in part.
struct Remark {
  std::string file{};
  int line = 1;
  std::string place{};  // "spec.template.spec.containers[0].lifecycle"
  std::string what{};
  bool is_loss = true;  // False: the field has no effect here.
};

struct FileError {
  std::string file{};
  std::string what{};  // Begins with "LINE:COLUMN: ".
};

struct Imported {
  std::vector<ImportedJob> jobs{};  // Their names differ.
  std::vector<Remark> remarks{};    // In the order of the files and lines.
  std::vector<FileError> errors{};  // Files, or parts of them, from which nothing was converted.
};

// Returns the end of the job file, which declares the job's parameters. Empty: it has none.
std::string parameters_toml(const ImportedJob&);

// Reads files in any common encoding, whose objects may refer to each other.
Imported import_files(const ImportRequest&);

// The same for one file without a name. The error begins with "LINE:COLUMN: ".
Result<Imported> import_text(std::string_view bytes, Format = Format::unknown);

}  // namespace cluster::importing
