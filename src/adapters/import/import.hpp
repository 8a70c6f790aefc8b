// The converters behind cluster/import.hpp.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service.hpp"
#include "cluster/import.hpp"
#include "cluster/result.hpp"

namespace cluster::importing {

using Format = ImportFormat;
using InputFile = ImportFile;
using Remark = ImportRemark;
using FileError = ImportError;
using cluster::ImportRequest;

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
  // Values of its secrets that must not be printed or written to files.
  std::map<std::string, std::string> private_values{};
  std::map<std::string, std::string> secret_files{};  // The paths of some of those values.
  std::vector<ApplicationDependency> conditions{};    // They refine entries of `starts_after`.
  std::optional<ImageBuild> build{};
  std::vector<std::string> entrypoint{};   // As in `ApplicationJob`.
  std::vector<std::string> build_tags{};   // Further names of the built image.
  std::vector<std::string> local_paths{};  // Sources of host volumes that were written as relative.
  bool is_active = true;
  bool install_only = false;  // This and the following are as in `ApplicationJob`.
  bool upgrade_only = false;
  bool keeps_image = false;
  bool runs_again = false;
  bool fails_early = false;
  bool stops_early = false;
};

struct Imported {
  std::vector<ImportedJob> jobs{};  // Their names differ.
  std::vector<Remark> remarks{};    // In the order of the files and lines.
  std::vector<FileError> errors{};  // Files, or parts of them, from which nothing was converted.
  std::string project{};            // The first one that the files name.
  std::string application{};        // The `name` in a Compose file.
};

// Returns the end of the job file, which declares the job's parameters. Empty: it has none.
std::string parameters_toml(const ImportedJob&);

// Reads files in any common encoding, whose objects may refer to each other. An application
// may include job files, and its inactive jobs get no remarks.
Imported import_files(const ImportRequest&, bool is_application = false);

// The same for one file without a name. The error begins with "LINE:COLUMN: ".
Result<Imported> import_text(std::string_view bytes, Format = Format::unknown);

}  // namespace cluster::importing
