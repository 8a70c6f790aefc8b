#include "jobs/job_file.hpp"

#include <filesystem>
#include <utility>

#include "cluster/setting_text.hpp"
#include "input_file.hpp"
#include "jobs/run_settings.hpp"
#include "text.hpp"

namespace cluster::app {

void add_parameters(CliCommand command, JobFileOptions& given) {
  const auto take = [&given](const std::string& text) {
    const std::size_t equals = text.find('=');
    given.parameters[text.substr(0, equals)] = text.substr(equals + 1);
  };
  command.each("-p,--param", take, "NAME=VALUE of a parameter of the file; may be repeated")
      .assignment();
}

Result<std::vector<Upload>> uploads_of_option(const std::vector<std::string>& values) {
  std::vector<SettingOption> options;
  options.reserve(values.size());
  for (const std::string& value : values) options.push_back({"--upload", "uploads", value, true});
  auto given = settings_of(options);
  if (!given) return std::move(given).error();
  for (Upload& upload : given->uploads) {
    const std::string path = sandbox_path(upload);
    std::error_code ignored;
    upload = {.source = std::filesystem::absolute(upload.source, ignored).string(), .path = path};
  }
  return std::move(given->uploads);
}

Result<JobSpec> read_job_file(const std::string& path, JobFileOptions options,
                              const std::optional<std::string>& piped) {
  options.file_name = file_name_of(path);
  const auto input =
      path == "-" && !piped ? read_bytes(path) : Result<std::string>(piped.value_or(""));
  if (!input) return input.error();
  auto spec = path == "-" ? JobSpec::parse(*input, options) : JobSpec::read(path, options);
  if (!spec) return spec;
  for (const std::string& warning : spec->warnings) complain(warning);
  return spec;
}

}  // namespace cluster::app
