#include "cluster/job_spec.hpp"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "api/jobfile/job_defaults.hpp"
#include "api/jobfile/job_file.hpp"
#include "api/jobfile/job_toml.hpp"

namespace cluster {
namespace {

constexpr std::size_t job_file_size_max = 256u << 20;

Result<std::string> read_job_text(const std::string& path) {
  const auto unreadable = [&](int why) {
    return Error{Errc::invalid_argument,
                 fmt::format("{}: cannot be read: {}", path, std::generic_category().message(why))};
  };
  std::FILE* file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return unreadable(errno);
  std::string text;
  std::array<char, 4096> part{};
  int why = 0;
  while (why == 0 && std::feof(file) == 0) {
    std::clearerr(file);
    const std::size_t size = std::fread(part.data(), 1, part.size(), file);
    if (std::ferror(file) != 0 && errno != EINTR) why = errno;
    if (text.size() + size > job_file_size_max) why = EFBIG;
    if (why == 0) text.append(part.data(), size);
  }
  static_cast<void>(std::fclose(file));
  if (why != 0) return unreadable(why);
  return text;
}

}  // namespace

Result<JobSpec> JobSpec::parse(std::string_view text, const JobFileOptions& options) {
  auto file = jobfile::parse_job_file(
      text, options.file_name.empty() ? "job" : options.file_name,
      options.any_service_name ? jobfile::JobUse::submit : jobfile::JobUse::deploy,
      options.parameters);
  if (!file && (text.starts_with("#!") || text.find("#SBATCH") != text.npos)) {
    return Error{file.error().code, file.error().context +
                                        "; if this is a script, convert it with `cluster import` "
                                        "(Slurm) or start it with `cluster run --upload`"};
  }
  if (!file) return std::move(file).error();
  JobSpec spec = std::move(file->job);
  // Each submission gets its own id and deadline.
  spec.id = {};
  spec.settings.deadline = std::move(file->deadline);
  spec.service_settings = std::move(file->service);
  spec.schedule = std::move(file->schedule);
  spec.schedule.time_zone = std::move(file->time_zone);
  spec.warnings = std::move(file->warnings);
  spec.host_network_stages = std::move(file->host_network_stages);
  return spec;
}

Result<JobSpec> JobSpec::read(const std::string& path, const JobFileOptions& options) {
  const auto text = read_job_text(path);
  if (!text) return text.error();
  JobFileOptions with_name = options;
  if (with_name.file_name.empty()) with_name.file_name = path;
  auto spec = parse(*text, with_name);
  std::error_code ignored;
  if (spec && std::filesystem::is_regular_file(path, ignored) && path != "/dev/stdin") {
    spec->upload_directory = std::filesystem::absolute(path, ignored).parent_path().string();
  }
  return spec;
}

Result<JobSpec> JobSpec::normalized() const {
  return jobfile::normalize(*this, jobfile::system_time());
}

std::string JobSpec::to_toml() const {
  return jobfile::job_toml(*this, service_settings, schedule);
}

}  // namespace cluster
