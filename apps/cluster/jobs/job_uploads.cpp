#include "jobs/job_uploads.hpp"

#include <filesystem>

#include "transfers/uploads.hpp"

namespace cluster::app {

Result<std::vector<Bytes>> pack_files(JobSpec& job, const std::string& job_file) {
  std::error_code ignored;
  const bool is_file =
      std::filesystem::is_regular_file(job_file, ignored) && job_file != "/dev/stdin";
  return transfers::pack_uploads(
      job, is_file ? std::filesystem::path(job_file).parent_path().string() : "");
}

Result<void> upload_files(CliClient& client, JobSpec& job, const std::string& name,
                          const std::string& job_file) {
  const auto chunks = pack_files(job, job_file);
  if (!chunks) return chunks.error();
  return transfers::send_uploads(
      [&](const wire::AdminBody& request) { return ask_any_when_able(client, request); }, job, name,
      *chunks);
}

}  // namespace cluster::app
