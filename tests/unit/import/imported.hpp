// Imports texts for tests, and checks what holds for every import: each job file is accepted and
// says what was converted.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "adapters/import/import.hpp"
#include "api/jobfile/job_file.hpp"
#include "api/jobfile/job_toml.hpp"
#include "tests/catch.hpp"

namespace cluster::importing {

using Lines = std::vector<std::string>;

struct Converted {
  Imported imported;
  std::vector<jobfile::JobFile> files;

  const jobfile::JobFile& file(std::string_view name) const {
    const auto found = std::ranges::find_if(
        files, [&](const jobfile::JobFile& one) { return one.job.name == name; });
    INFO("the job " << name);
    REQUIRE(found != files.end());
    return *found;
  }
  const StageSpec& stage(std::string_view name) const { return file(name).job.stages.front(); }
  const StageSpec& only() const {
    REQUIRE(files.size() == 1);
    return files.front().job.stages.front();
  }

  // "31: spec.replicas" for each loss.
  Lines losses() const {
    Lines lines;
    for (const Remark& one : imported.remarks) {
      if (one.is_loss) lines.push_back(std::to_string(one.line) + ": " + one.place);
    }
    return lines;
  }
  // True if a remark says this.
  bool says(std::string_view text) const {
    return std::ranges::any_of(imported.remarks, [&](const Remark& one) {
      return (one.place + " " + one.what).find(text) != std::string::npos;
    });
  }
};

inline Converted convert(const ImportRequest& request) {
  Converted result{.imported = import_files(request), .files = {}};
  for (const ImportedJob& job : result.imported.jobs) {
    const std::string toml = jobfile::job_toml(job.job, job.settings, job.schedule);
    auto file = jobfile::parse_job_file(toml, job.job.name + ".toml");
    INFO(toml << "\n" << (file ? "" : file.error().context));
    REQUIRE(file);
    CHECK(file->job.stages == job.job.stages);
    CHECK(file->service == job.settings);
    CHECK(file->schedule == job.schedule);
    result.files.push_back(*std::move(file));
  }
  return result;
}

inline Converted convert(const std::string& text) {
  Converted result = convert(ImportRequest{.files = {{.name = "", .bytes = text}}});
  INFO((result.imported.errors.empty() ? "" : result.imported.errors.front().what));
  CHECK(result.imported.errors.empty());
  return result;
}

}  // namespace cluster::importing
